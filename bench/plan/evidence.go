package plan

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/traffic"
)

// Evidence holds what a design review shows besides the plans. Wherever it covers a plan, it has that plan's numbers.
type Evidence struct {
	// Hashing is the baseline: today's topic and group or, for a new topic, the size for plain hashing.
	Hashing *Proposal
	// These treat the hot keys. Each is the plan of its remedy. Where salting or isolation has none, it is applied to
	// the baseline's topic or, if that is too small for even load, to that of overflow. All are nil if no key is hot,
	// and each if it is impossible.
	Salting, Isolation, Overflow *Proposal

	Keys     []HotKey  // the largest, in order; only those that are hot
	Timeline *Timeline // nil unless the traffic covers several windows

	// Counts holds the utilisation of plain hashing with one consumer per partition, for every count from FirstCount.
	// If a partition fills up before its consumer, CountsWrites is true, and they are write utilisations.
	Counts       []float64
	CountsWrites bool
	FirstCount   int
	Resizes      []Resize // in ascending order; nil for a new topic

	// Before and After send the same records through the baseline, with Kafka's default settings, and through the first
	// plan. After is nil if that is infeasible. The records are the trace if Replayed, and else its worst window.
	Before, After *bench.Result
	Replayed      bool

	Tenants *TenantReview // nil with fewer than two tenants
}

// A Resize is the share of the keys that move if today's topic grows, with unchanged producers.
type Resize struct {
	Partitions     int
	KeysMovedShare float64
}

// shownKeys is the highest length of Evidence.Keys.
const shownKeys = 6

// evidence needs the remedies behind an advice that is not blocked.
func (p *Planner) evidence(ctx context.Context, a *Advice, remedies []*remedy) (e *Evidence, err error) {
	sized := map[Choice]*allocation{}
	for _, r := range remedies {
		if r.candidate != nil {
			sized[r.choice] = &r.allocation
		}
	}
	baseline := p.unchanged(cmp.Or(p.demand.Partitions, p.evenCount()))
	e = new(Evidence)
	switch {
	case a.Today != nil:
		e.Hashing = a.Find(Today)
	case sized[Partitions] != nil:
		baseline = *sized[Partitions]
		e.Hashing = a.Find(Partitions)
	default:
		if e.Hashing, err = p.treatment(ctx, Partitions, baseline, (*Planner).untreated); err != nil {
			return nil, err
		}
	}
	hot := p.top[:min(shownKeys, p.hotKeys())]
	for _, k := range hot {
		e.Keys = append(e.Keys, p.hotKey(k.key, k.peak, nil))
	}
	if len(hot) > 0 {
		if err := p.addTreatments(ctx, e, a, baseline); err != nil {
			return nil, err
		}
	}
	e.Timeline = p.timeline(hot)
	p.addCounts(ctx, e, a)
	p.addResizes(e, a)

	var planned *allocation
	if best := a.Plans[0]; best.Feasible {
		planned = sized[best.Choice]
	}
	hashed := *cmp.Or(sized[Partitions], &baseline)
	if planned != nil && !a.Plans[0].Choice.Routes() && !a.Plans[0].Choice.IgnoresOrder() {
		hashed = *planned
	}
	if e.Tenants, err = p.reviewTenants(ctx, a, hashed); err != nil {
		return nil, err
	}
	return e, cmp.Or(p.addRuns(ctx, e, baseline, planned), ctx.Err())
}

func (p *Planner) addTreatments(ctx context.Context, e *Evidence, a *Advice, baseline allocation) (err error) {
	if overflow := a.Find(Overflow); overflow.Consumers > 0 {
		e.Overflow = overflow
		if p.evenRate(baseline) > p.demand.consumerLimit() { // No routing could help on it.
			baseline = keyHash(overflow.Partitions)
		}
	}
	if salted := a.Find(Salted); salted.Consumers > 0 {
		e.Salting = salted
	} else if baseline.partitions > 1 {
		if e.Salting, err = p.treatment(ctx, Salted, baseline, (*Planner).salted); err != nil {
			return err
		}
	}
	if isolated := a.Find(Isolated); isolated.Consumers > 0 {
		e.Isolation = isolated
	} else if baseline.partitions > 1 {
		e.Isolation, err = p.treatment(ctx, Isolated, baseline, (*Planner).isolated)
	}
	return err
}

func (*Planner) untreated(hashed allocation) allocation { return hashed }

// treatment describes a routing that keeps the size of the baseline, whether or not that fits. It is never feasible.
func (p *Planner) treatment(
	ctx context.Context, c Choice, baseline allocation, treat func(*Planner, allocation) allocation,
) (_ *Proposal, err error) {
	r := &remedy{choice: c, candidate: p.judge(c, treat(p, baseline)), ceiling: p.ceiling, obstacle: Overloaded}
	if r.simulated, err = p.simulate(ctx, r.allocation, p.demand.Seed); err != nil {
		return nil, err
	}
	if p.before != nil {
		r.backtest = p.testLater(treat(p.before, baseline))
	}
	return p.proposal(r)
}

// maxCountWork limits the rows or keys that are placed for all of Evidence.Counts together.
const maxCountWork = 500_000_000

// addCounts covers today's count and those around the size of a group for plain hashing. Below half the count for even load, none comes close.
func (p *Planner) addCounts(ctx context.Context, e *Evidence, a *Advice) {
	d := p.demand
	fitting := p.evenCount()
	if hashing := a.Find(Partitions); hashing.Threads == 1 {
		fitting = max(fitting, hashing.Consumers)
	}
	first := max(1, d.Partitions, min(d.throughputBound(), fitting)/2)
	last := max(2*fitting, min(4*fitting, 48))
	last = min(max(last, first*5/4), d.MaxPartitions)

	work := p.keys
	if p.measured {
		work = len(p.rows)
	}
	if most := max(24, maxCountWork/work); last-first > most {
		first = max(first, fitting-most/2)
		last = min(last, first+most)
	}
	ofPartition := func(a allocation) float64 { return p.written(a) / d.writeRate() }
	utilisation := p.utilisation
	if ofPartition(keyHash(first)) > p.utilisation(keyHash(first)) {
		e.CountsWrites = true
		utilisation = ofPartition
	}
	e.FirstCount = first
	for n := first; n <= last && ctx.Err() == nil; n++ {
		e.Counts = append(e.Counts, utilisation(keyHash(n)))
		delete(p.steadyByCount, n) // Thousands of counts would take much memory.
	}
}

func (p *Planner) addResizes(e *Evidence, a *Advice) {
	n := p.demand.Partitions
	if n == 0 || a.IgnoresKeys {
		return
	}
	counts := []int{n + 1, n + (n+1)/2, 2 * n, min(3*n, 2*MaxPartitions)}
	if grown := a.Find(Partitions); grown.Consumers > 0 && grown.Partitions > n {
		counts = append(counts, grown.Partitions)
	}
	slices.Sort(counts)
	for _, to := range slices.Compact(counts) {
		moved, _ := p.churn(keyHash(to))
		e.Resizes = append(e.Resizes, Resize{to, *moved})
	}
}

// addRuns simulates the baseline, and the plan unless that is nil.
func (p *Planner) addRuns(ctx context.Context, e *Evidence, baseline allocation, planned *allocation) error {
	t, err := p.comparedTraffic(baseline)
	if err == nil && t.Replays() && p.hasStrayTimes() {
		t, err = p.constantTraffic(p.worstWindow(baseline), baseline.partitions)
	}
	if err != nil {
		return err
	}
	e.Replayed = t.Replays()
	before := p.experiment(baseline, t, p.demand.Seed)
	if p.demand.Partitions > 0 || planned != nil { // Otherwise no group has, or is told to change, the default settings.
		before.Kafka = nil
	}
	if e.Before, err = run(ctx, before); err != nil {
		return err
	}
	if planned != nil {
		e.After, err = p.runOn(ctx, *planned, t)
	}
	return err
}

// runOn simulates a plan with the given traffic. As in the plan's own figures, the router has time to settle.
func (p *Planner) runOn(ctx context.Context, a allocation, t *traffic.Traffic) (*bench.Result, error) {
	if t.Replays() {
		return p.simulate(ctx, a, p.demand.Seed)
	}
	if a.overflow != nil {
		a = hastened(a, t.Duration/6)
	}
	e := p.experiment(a, t, p.demand.Seed)
	e.Warmup = min(a.settling(), t.Duration/2)
	return run(ctx, e)
}
