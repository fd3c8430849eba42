package plan

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/naming"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
)

// This file collects the figures for the charts of a review. They reuse the planner's allocations and simulations, so
// that a chart and the table of remedies never show different numbers under the same name.

// Evidence holds what a design review shows besides the plans. Wherever it covers a plan, it has that plan's numbers.
type Evidence struct {
	// Hashing is the baseline: today's topic and group or, for a new topic, Formula. If a new topic has no plan, but
	// plain hashing has a size, the baseline has that size.
	Hashing *Proposal
	// Formula is plain hashing on the count for even load, Need.Partitions. It is nil for an existing topic.
	Formula *Proposal

	Keys     []HotKey  // today's largest, in order; only those that are hot
	Timeline *Timeline // nil unless the traffic covers several windows

	// Loads follows the consumers of Hashing over time, in the order of the assignor, and with today's traffic, before any
	// growth. It is nil unless the traffic has times that cover two windows, and the keys decide the loads.
	Loads *metrics.Timeline

	// Capacity has the plan's count and its neighbours, in ascending order. An existing topic starts at today's count.
	// Capacity and KeyCeiling are not set for a plan with a [Containment], whose traffic no count carries.
	Capacity []Capacity
	// KeyCeiling is the rate at which the largest key reaches the limit by itself, on its thread or its partition. No
	// count carries more while that key stays in order. It is infinite if the client hashes no frequent key.
	KeyCeiling float64

	// Resizes has every count above ResizedFrom, up to four times the first plan's, in ascending order. ResizedFrom is
	// today's count or, for a new topic, the plan's. Without a plan, the way out that reorders takes its place, or else
	// the baseline. Resizes is nil if the client hashes no key. For a large table, the shares come from a sample of the keys,
	// except at the plan's count and at the first three multiples.
	Resizes     []metrics.Resize
	ResizedFrom int

	// Before and After send the same records through the baseline, with Kafka's default settings, and through the first
	// plan. After is nil if that is infeasible. The records are the trace if Replayed, and else its worst window.
	// Both are nil for a healthy topic and for a new one with a plan, unless there is a trace to replay.
	Before, After *bench.Result
	Replayed      bool

	Tenants *TenantReview // nil with fewer than two tenants
}

// A Capacity holds the rates that one partition count carries, as in Proposal.CarriedRate.
type Capacity struct {
	Partitions int     // of the whole topic
	Formula    float64 // what the usual formula promises, which assumes even load
	Hashing    float64 // with plain hashing and plain consumers
	// Planned is for the routing and the threads of the first plan, or of the way out of a refusal. It is 0 if those are
	// the same as for Hashing, and for pools of tenants.
	Planned float64
}

// shownKeys is the highest length of Evidence.Keys. It only keeps the charts readable.
const shownKeys = 6

// evidence computes what the charts of a review show, by comparing the best remedy with a baseline. It is separate from
// the advice, because its further simulations take time that only a review needs. The advice must not be blocked.
func (p *planner) evidence(ctx context.Context, a *Advice, best *remedy, remedies []*remedy) (e *Evidence, err error) {
	e = new(Evidence)
	baseline := p.unchanged(cmp.Or(p.demand.Partitions, min(p.demand.throughputBound(), p.demand.MaxPartitions)))
	baseline = p.typical(baseline)
	surged := baseline // See Surge.Partitions.
	hashed := slices.IndexFunc(remedies, func(r *remedy) bool { return r.choice == Partitions && r.candidate != nil })
	// A review compares the plan with what would happen without it. That is today's topic or, for a new topic, the
	// count from the usual formula. A refusal shows how far plain hashing gets at its own best size, if it has one.
	switch {
	case a.Today != nil:
		e.Hashing = a.Find(Today)
		baseline = p.present().today()
	case hashed >= 0 && best.obstacle == "":
		e.Formula = p.proposal(p.formula(baseline))
		e.Hashing = e.Formula
	case hashed >= 0:
		e.Hashing = a.Find(Partitions)
		e.Formula = p.proposal(p.formula(baseline))
		baseline = remedies[hashed].allocation
	default: // The table of remedies shows the formula's count instead, so it needs all figures.
		r := p.formula(baseline)
		if r.simulated, err = p.simulate(ctx, baseline, p.demand.Seed).result(); err != nil {
			return nil, err
		}
		if p.before != nil {
			r.backtest = p.testLater(baseline)
		}
		e.Formula = p.proposal(r)
		e.Hashing = e.Formula
	}

	present := p.present()
	hot := present.Top[:min(shownKeys, len(present.HotKeys()))]
	for _, k := range hot {
		e.Keys = append(e.Keys, present.hotKey(k.Key, k.Peak, nil))
	}
	proposal := proposed(best, remedies)
	e.Timeline = present.timeline(hot)
	e.Loads = present.loadsOverTime(baseline)
	if best.flood == nil {
		p.addCapacity(ctx, e, proposal)
	}
	if proposal != nil {
		p.addResizes(e, proposal.partitions)
	} else {
		p.addResizes(e, baseline.partitions)
	}

	// The protections for tenants are routers themselves, so the surge needs a topic with plain hashing.
	if best.obstacle == "" && p.demand.remedyOf(best.choice) == "" {
		surged = best.allocation
		surged.quotas = nil
	} else if best.obstacle == "" || p.isNew && proposal != nil {
		surged = p.typical(proposal.withPlainHashing())
	} else if p.isNew {
		surged = baseline
	}
	if e.Tenants, err = p.reviewTenants(ctx, a, surged); err != nil {
		return nil, err
	}

	var planned *allocation
	if best.obstacle == "" {
		planned = &best.allocation
	}
	healthy := planned != nil && a.Plans[0].Choice == Today && a.Plans[0].Poll == nil &&
		p.demand.fullness(best.utilisation, best.written) <= 1
	if (healthy || planned != nil && a.Today == nil) && p.replay() == nil {
		return e, ctx.Err() // The runs would show only the noise of short queues.
	}
	return e, cmp.Or(p.addRuns(ctx, e, baseline, planned), ctx.Err())
}

// proposed returns the best remedy or, if that is infeasible, the cheapest that only the order of hot keys rules out.
// It may return nil.
func proposed(best *remedy, remedies []*remedy) *remedy {
	if best.obstacle == "" {
		return best
	}
	for _, r := range slices.SortedStableFunc(slices.Values(remedies), cheaperFirst) {
		if r.obstacle == BreaksOrder && !r.choice.IgnoresOrder() {
			return r
		}
	}
	return nil
}

// withPlainHashing returns the same topic and group without a router. A share group becomes one consumer per partition.
func (a allocation) withPlainHashing() allocation {
	if a.shared {
		return keyHash(a.partitions)
	}
	plain := withGroup(a.partitions, a.consumers)
	plain.threads = a.threads
	return plain
}

// formula describes plain hashing on the count for even load, whether or not that fits. It is never feasible.
func (p *planner) formula(a allocation) *remedy {
	return &remedy{choice: Partitions, candidate: p.judge(Partitions, a), ceiling: p.ceiling, obstacle: Overloaded}
}

// addCapacity sets Evidence.Capacity. The proposal may be nil.
func (p *planner) addCapacity(ctx context.Context, e *Evidence, proposal *remedy) {
	d := p.demand
	planned := p.evenCount()
	if proposal != nil {
		planned = proposal.partitions
	}
	counts := within(append(d.listedCounts(), d.Partitions, planned), 1, MaxPartitions)
	const beyond = 2 // So many larger counts show whether more partitions would help.
	counts = counts[:min(len(counts), slices.Index(counts, planned)+1+beyond)]
	const below = 3 // Still smaller counts would leave less of the chart to those that are in question.
	for p.isNew && slices.Index(counts, planned) > below && counts[1] <= p.evenCount() {
		counts = counts[1:]
	}

	differs := proposal != nil && !proposal.hasPools() && (proposal.threads > 1 || d.remedyOf(proposal.choice) != "")
	for _, n := range counts {
		c := Capacity{Partitions: n, Formula: float64(n) * d.partitionLimit(), Hashing: p.carried(keyHash(n))}
		if differs && ctx.Err() == nil {
			c.Planned = p.capacityOf(proposal.candidate, n)
		}
		e.Capacity = append(e.Capacity, c)
	}
	e.KeyCeiling = p.keyCeiling(Partitions)
}

// addResizes covers the counts up to four times the planned one.
func (p *planner) addResizes(e *Evidence, planned int) {
	e.ResizedFrom = cmp.Or(p.demand.Partitions, planned)
	namings := func(n int) *naming.Namings {
		if n > max(MaxPartitions, e.ResizedFrom) || !p.dependsOnLuck(keyHash(n)) {
			return nil
		}
		return p.namings().Namings
	}
	g := naming.Growth{From: e.ResizedFrom, Last: naming.Multiples * planned, Planned: planned, Namings: namings}
	e.Resizes = naming.Resizes(p.Traffic, g)
}

// comparedTraffic returns the records for Evidence.Before and Evidence.After.
func (p *planner) comparedTraffic(baseline allocation) (*traffic.Traffic, error) {
	// These runs are drawn over time, and one stray timestamp would squeeze the whole replay into a corner.
	if t := p.replay(); t != nil && len(p.Rows) <= keyload.MaxReplayedRecords && !p.HasStrayTimes() {
		return new(*t), nil
	}
	t, err := p.During(p.worstWindow(baseline))
	if err != nil {
		return nil, err
	}
	t.Duration = p.ComparedTime(baseline.partitions, p.demand.ConsumerRate, p.demand.MaxSimulatedRecords)
	return t, nil
}

// addRuns simulates the baseline, and the plan unless that is nil.
func (p *planner) addRuns(ctx context.Context, e *Evidence, baseline allocation, planned *allocation) error {
	t, err := p.present().comparedTraffic(baseline)
	if err != nil {
		return err
	}
	e.Replayed = t.Replays()
	before := p.present().experiment(baseline, t, p.demand.Seed)
	if p.old != nil {
		if t, err = p.comparedTraffic(p.today()); err != nil {
			return err
		}
	}
	if p.demand.Partitions > 0 || planned != nil { // Otherwise no group has, or is told to change, the default settings.
		before.Kafka = nil
	}
	started := p.background.start(ctx, Runner(), before)
	if planned != nil {
		if e.After, err = p.runOn(ctx, *planned, t); err != nil {
			return err
		}
	}
	e.Before, err = started.result()
	return err
}

// runOn simulates a plan with the given traffic. As in the plan's own figures, the router has time to settle.
func (p *planner) runOn(ctx context.Context, a allocation, t *traffic.Traffic) (*bench.Result, error) {
	if t.Replays() {
		return p.simulate(ctx, a, p.demand.Seed).result()
	}
	e := p.experiment(a, t, p.demand.Seed)
	e.Warmup = min(a.settling(), t.Duration/2)
	return p.run(ctx, e)
}
