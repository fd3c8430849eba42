package plan

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// This file says what a plan gives up, and what its rollout costs. Package keyload has the arithmetic, which a
// simulation and the churn of package placement use too.

// splitShare returns the share of all records whose keys have no order under an allocation. For the overflow router,
// only a simulation can show that.
func (t *estimate) splitShare(a allocation) float64 {
	partitionsOf := a.router(t.Digests)
	listed := a.table != nil || a.fixed != nil
	return t.Share(func(key int) bool {
		switch {
		case a.shared:
			return true
		case a.keyless || !t.Digests.Rule(key).Decides():
			return a.partitions > 1
		case a.hasPools() && ofOtherTenants(t.Table, key) > 0:
			return true
		}
		return listed && len(partitionsOf(key)) > 1
	})
}

// group returns the consumers of an allocation.
func (r ranker) group(a allocation) keyload.Group {
	return keyload.Group{Owners: r.owners(a), Threads: a.threads, Rate: r.demand.ConsumerRate, Unordered: a.shared || a.keyless}
}

// rolloutCost returns the cost of the change from today's topic to an allocation, at today's rate. The lag may be nil.
func (p *planner) rolloutCost(to allocation, lag []float64) keyload.Cost {
	routed := p.routingCost(to, lag)
	if p.old == nil {
		return routed
	}
	// The waiting records have the old key, so only the new group decides how long they take.
	group := withGroup(to.partitions, to.consumers)
	group.threads, group.shared = to.threads, to.shared
	now := p.beforeGrowth()
	cost := p.old.routingCost(group, lag).DrainingAt(now.utilisation(now.typical(to)))

	// A record stays if neither the new key nor the allocation moves it. The two are taken to be independent.
	either := func(a, b float64) float64 { return a + (1-a)*b }
	cost.KeysMoved = either(p.demand.OldKey.KeysMovedShare, routed.KeysMoved)
	cost.RecordsMoved = either(p.demand.OldKey.RecordsMovedShare, routed.RecordsMoved)
	// One hot key can have the whole backlog, so a share of that backlog could be far too low. Without keys, all of it moves.
	group.keyless = cost.RecordsMoved > 0
	cost.Overtaken = p.old.routingCost(group, lag).Overtaken
	return cost
}

// routingCost is like rolloutCost if the key stays the same.
func (p *planner) routingCost(to allocation, lag []float64) keyload.Cost {
	r, from := p.beforeGrowth(), p.today()
	change := keyload.Change{Transit: p.kafka(from).Transit().Seconds(), Lag: lag}
	variesByKeySet := func(a allocation) bool { return a.keyless || r.dependsOnKeySet(a) && a.overflow == nil }
	if !r.Origin.HasGeneratedKeys() || !variesByKeySet(from) {
		return p.costUnderOneKeySet(to, change)
	}
	if p.todayByKeySet == nil || !slices.Equal(lag, p.todayByKeySetLag) {
		p.todayByKeySet, p.todayByKeySetLag = r.study(from, keysets.Most).Today(r.group(from), change), lag
	}
	if !variesByKeySet(to) {
		return p.todayByKeySet.WithBacklog(p.costUnderOneKeySet(to, change))
	}
	return p.todayByKeySet.Switch(r.study(to, keysets.Most), r.group(to))
}

// costUnderOneKeySet is like routingCost for real keys, or for the key set of today's allocation.
func (p *planner) costUnderOneKeySet(to allocation, change keyload.Change) keyload.Cost {
	r, from := p.beforeGrowth(), p.today()
	// A key must have the same name before and after.
	to.keySet = nil
	if from.keySet != nil && r.dependsOnKeySet(to) {
		to = r.underKeySet(to, from.keySet.Set)
	} else {
		from.keySet = nil
	}
	today := from.router(r.Digests)
	moves := r.moves(from, to)
	change.From = keyload.Setup{Routing: r.routing(from), Group: r.group(from)}
	change.To = keyload.Setup{Routing: r.routing(to), Group: r.group(to)}
	change.Moves = r.Moves(today, from.partitions, moves)
	if from.overflow != nil { // Today's router levels the partitions.
		change.From.Routing = keyload.Keyless(from.partitions)
	}
	if to.overflow != nil {
		change.To.Routing = nil
		change.Utilisation = r.utilisation(r.typical(to))
	}
	if change.Lag != nil || !p.Replayable() || from.overflow != nil {
		return r.Switch(change)
	}
	if p.waiting.ByKey == nil {
		p.waiting = r.Backlog(change.From)
	}
	return r.Replayed(change, p.waiting, moves)
}

// moves returns a function that reports whether a key has a record on another partition after the change.
func (t *estimate) moves(from, to allocation) func(key int) bool {
	// The router diverts the large keys of the partitions that would exceed their budget.
	diverted := map[int]bool{}
	if o := to.overflow; o != nil && to.deployed == nil {
		hashed := to
		hashed.overflow = nil
		for window, rates := range t.partitionRates(hashed) {
			movableRate := o.MovableRate(floats.Sum(rates), to.partitions)
			for _, k := range t.Top {
				home := to.home(t.Digests, k.Key)[0]
				if k.Rates[window] > movableRate && rates[home] > o.PartitionRate {
					diverted[k.Key] = true
				}
			}
		}
	}
	before, after := from.router(t.Digests), to.router(t.Digests)
	return func(key int) bool {
		switch {
		case from.keyless || !t.Hashed(key): // Without keys today, no key has a partition to leave.
			return false
		case to.keyless || diverted[key]:
			return true
		}
		return keyload.Differs(before(key), after(key), to.partitions)
	}
}

// movedByList returns the share of the records that a new list of keys moves on today's count, and otherwise 0. Unlike
// rolloutCost, it visits only the top keys, and so is quick enough for every candidate.
func (r ranker) movedByList(to allocation) float64 {
	from := r.layoutToday
	if to.table == nil || to.deployed != nil || to.partitions != from.partitions {
		return 0
	}
	if to.keySet != nil && r.dependsOnKeySet(from) {
		from = r.underKeySet(from, to.keySet.Set)
	}
	moves := r.moves(from, to)
	total, _ := r.Table.Total()
	moved, rest := 0.0, 1.0
	for _, k := range r.Top {
		share := float64(r.Table.Records(k.Key)) / float64(total)
		rest -= share
		if moves(k.Key) {
			moved += share
		}
	}
	// The other keys move only if their partition becomes isolated, or ceases to be.
	changed := math.Abs(float64(len(from.hashed) - len(to.hashed)))
	return moved + max(0, rest)*changed/float64(to.partitions)
}

// addSwitch sets what the rollout of a plan costs. The allocation has the group that the plan starts with.
func (p *planner) addSwitch(out *Proposal, a allocation) {
	var lag []float64
	for at := 0; at < p.demand.Partitions && p.demand.Lag != nil; at++ {
		lag = append(lag, float64(p.demand.Lag.Records[at]))
	}
	cost := p.rolloutCost(a, lag)
	if out.Quotas.HeldBack() != nil {
		cost = cost.DrainingAt(p.throttle(a).relieved())
	}
	switch s := out.Simulation; {
	case out.Choice != Overflow || s == nil || s.KeysMovedShare == nil:
	case s.KeySets > 0 && p.layoutToday.onlyHashes(): // The run has the mean over key sets, and the calculation only one.
		cost.KeysMoved, cost.RecordsMoved = *s.KeysMovedShare, *s.RecordsMovedShare
	default: // A run diverts further keys, but has only some of the windows.
		cost.KeysMoved = max(cost.KeysMoved, *s.KeysMovedShare)
		cost.RecordsMoved = max(cost.RecordsMoved, s.SplitShare)
	}
	out.KeysMovedShare, out.RecordsMovedShare = &cost.KeysMoved, &cost.RecordsMoved
	out.Switch = cost.Slowed(p.beforeGrowth().slowdown(a)).Switch()
	if a.partitions <= p.demand.Partitions {
		out.OvertakenRecords = new(int(math.Round(cost.Overtaken)))
	} else {
		out.AtRisk = p.present().atRisk(a.partitions, lag)
	}
}

// atRisk returns the risk of adding partitions without any other step, so with plain hashing and today's group.
func (p *planner) atRisk(partitions int, lag []float64) *metrics.AtRisk {
	cost := p.rolloutCost(p.unchanged(partitions), lag)
	if cost.KeysMoved == 0 {
		return nil
	}
	d := p.beforeGrowth().demand
	rate := d.recordRate()
	if d.By == placement.Bytes && d.RecordBytes == 0 { // An assumed size gives no limit.
		rate = 0
	}
	return cost.AtRisk(keyload.Refresh(clientlib.Of(p.Digests.Client()), d.Consumer()), rate)
}
