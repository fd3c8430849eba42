package plan

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/naming"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/salting"
)

// This file answers a question of every review: what would giving up order gain? The rows of the table cannot show
// that, because each remedy has its own size. Here the size is fixed, and only the routing changes.

// An Ordering shows what giving up order buys. It applies several routings to one topic and one group.
type Ordering struct {
	Partitions, Consumers, Threads int // the setup that all routings share; the threads are per consumer

	Bound   metrics.Bound // what no routing can beat on that setup
	Hashing Trade         // unchanged producers, with which the others are compared
	// Salting has 4 and 8 fixed suffixes. It is nil if no key is hot, or if the keys take no suffix.
	Salting []Trade
	// Others has no key and, if they can treat a hot key, isolation, chosen salts and overflow. It also has the routing of
	// the first plan, or of the way out of a refusal, if that is for the same topic and group.
	Others []Trade
}

// A Trade holds what one routing gains and what it costs. The fields mean what they do in a [Proposal], and have the
// same values as in a proposal with the same routing and size.
type Trade struct {
	Choice Choice // [Partitions] stands for plain hashing
	Salts  int    // the number of the suffixes #0, #1 and so on that each hot key has; only in Ordering.Salting

	Utilisation, WriteUtilisation, SplitShare float64 // 1 is 100%; WriteUtilisation is 0 without a write limit

	pending *simulation // will give SplitShare; see Ordering.wait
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

// orderingSetup returns plain hashing on the topic and group on which the routings are compared.
func (p *planner) orderingSetup(proposal *remedy) allocation {
	// The natural setup is the one that people start from: today's topic, or the plan for a new one. There are two
	// exceptions. If that setup is too small even for even load, every routing is overloaded, and the comparison shows
	// nothing. And a proposal that gives up order must be among the points, so its own size is used.
	d := p.demand
	start := p.unchanged(cmp.Or(d.Partitions, p.evenCount()))
	tooSmall := p.evenRate(start) > d.ConsumerRate || p.PeakRate()/float64(start.partitions) > d.writeRate()
	switch {
	case proposal != nil && (p.isNew || tooSmall || proposal.choice.Reorders() && !proposal.shared):
		return proposal.withPlainHashing()
	case tooSmall:
		return keyHash(p.evenCount())
	}
	return start
}

// startOrdering begins to compare the routings. The proposal may be nil.
func (p *planner) startOrdering(ctx context.Context, proposal *remedy, remedies []*remedy) *Ordering {
	setup := p.orderingSetup(proposal)
	o := &Ordering{Partitions: setup.partitions, Consumers: setup.consumers, Threads: setup.threads}
	o.Hashing = p.trade(ctx, Partitions, setup)
	o.Bound = p.Bound(p.group(setup), p.demand.consumerLimit()/p.demand.ConsumerRate)

	// Null keys are the far end of the trade: even load, and no order at all.
	keyless := setup
	keyless.keyless = true
	routings := map[Choice]allocation{NoKey: keyless}
	treatable := len(p.HotKeys()) > 0 && setup.partitions > 1
	if treatable {
		for _, c := range []Choice{Isolated, Salted} {
			if a := p.withTable(setup, p.fittingFor(c, setup)); a.table != nil {
				routings[c] = a
			}
		}
		// The router's budget gives each partition one thread, so it says nothing about a group with more.
		if a := p.withOverflow(setup); !a.hasThreads() {
			routings[Overflow] = a
		}
	}
	for _, r := range remedies { // The chart must not contradict the table of remedies.
		if r.candidate != nil && r.choice.Routes() &&
			r.partitions == setup.partitions && r.consumers == setup.consumers && r.threads == setup.threads {
			routings[r.choice] = r.allocation
		}
	}
	for _, c := range Choices() {
		a, possible := routings[c]
		if possible && (c == Isolated || c.Reorders() || proposal != nil && c == proposal.choice) {
			o.Others = append(o.Others, p.trade(ctx, c, a))
		}
	}
	if treatable {
		p.addSalting(ctx, o, setup)
	}
	return o
}

// wait completes the trades, once their simulations have ended.
func (o *Ordering) wait() error {
	for i, t := range o.Others {
		if t.pending == nil {
			continue
		}
		r, err := t.pending.result()
		if err != nil {
			return err
		}
		o.Others[i].SplitShare = r.SplitShare
		o.Others[i].pending = nil
	}
	return nil
}

// addSalting adds the fixed suffixes.
func (p *planner) addSalting(ctx context.Context, o *Ordering, setup allocation) {
	refusesSuffix := func(k traffic.Peak) bool { return !salting.TakesSuffix(k.Key, p.Encoding) }
	hot := sizing.Hot(p.largest, setup.partitions)
	for _, salts := range []int{4, 8} { // Two sizes show that most of the gain is in the first few salts.
		if slices.ContainsFunc(p.largest.Keys[:hot], refusesSuffix) {
			continue
		}
		a := p.withSuffixes(setup, hot, salts)
		if a.table == nil {
			continue // A function that parses its keys need not accept a suffix, which no producer sends today.
		}
		trade := p.trade(ctx, Salted, a)
		trade.Salts = salts
		o.Salting = append(o.Salting, trade)
	}
}

// withSuffixes gives so many of the largest keys the salts #0, #1 and so on. The result is zero if the client refuses those.
func (p *planner) withSuffixes(a allocation, keys, salts int) allocation {
	defer naming.IgnoreRefusal()
	a.suffixes = salts
	for _, k := range p.Top[:keys] {
		a.table = append(a.table, route{k.Key, p.suffixed(p.Table.Key(k.Key), a)})
	}
	return a
}

// trade returns the figures of one routing. Only the overflow router takes a simulation.
func (p *planner) trade(ctx context.Context, c Choice, a allocation) Trade {
	a = p.typical(a)
	trade := Trade{Choice: c, Utilisation: p.utilisation(a), WriteUtilisation: p.writeUtilisation(a)}
	if a.overflow != nil {
		trade.pending = p.simulate(ctx, a, p.demand.Seed)
	} else {
		trade.SplitShare = p.splitShare(a)
	}
	return trade
}
