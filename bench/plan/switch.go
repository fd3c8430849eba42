package plan

import (
	"cmp"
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

// A rollout calculates the cost of a change from today's topic. A plan is sized for the horizon, but carried out at today's rate.
type rollout struct {
	model
	old *rollout // for Demand.OldKey; may be nil

	now              *model          // caches beforeGrowth
	waiting          keyload.Waiting // at the worst moment of a replay today; nil until it is needed
	todayByKeySet    *keysets.Today  // see routingCost
	todayByKeySetLag []float64       // of todayByKeySet
}

// splitShare returns the share of all records whose keys have no order under an allocation. For the overflow router,
// only a simulation can show that.
func (t *estimate) splitShare(a allocation) float64 {
	partitionsOf := a.router(t.traffic.Digests)
	listed := a.table != nil || a.fixed != nil
	return t.traffic.Share(func(key int) bool {
		switch {
		case a.shared:
			return true
		case a.keyless || !t.traffic.Digests.Rule(key).Decides():
			return a.partitions > 1
		case a.hasPools() && ofOtherTenants(t.traffic.Table, key) > 0:
			return true
		}
		return listed && len(partitionsOf(key)) > 1
	})
}

// rolloutCost returns the cost of the change from today's topic to an allocation, at today's rate. The lag may be nil.
func (ro *rollout) rolloutCost(to allocation, lag []float64) keyload.Cost {
	routed := ro.routingCost(to, lag)
	if ro.old == nil {
		return routed
	}
	// The waiting records have the old key, so only the new group decides how long they take.
	group := withGroup(to.partitions, to.consumers)
	group.threads, group.shared = to.threads, to.shared
	now := ro.beforeGrowth()
	cost := ro.old.routingCost(group, lag).DrainingAt(now.utilisation(now.typical(to)))

	// A record stays if neither the new key nor the allocation moves it. The two are taken to be independent.
	either := func(a, b float64) float64 { return a + (1-a)*b }
	cost.KeysMoved = either(ro.demand.OldKey.KeysMovedShare, routed.KeysMoved)
	cost.RecordsMoved = either(ro.demand.OldKey.RecordsMovedShare, routed.RecordsMoved)
	// One hot key can have the whole backlog, so a share of that backlog could be far too low. Without keys, all of it moves.
	group.keyless = cost.RecordsMoved > 0
	cost.Overtaken = ro.old.routingCost(group, lag).Overtaken
	return cost
}

// routingCost is like rolloutCost if the key stays the same.
func (ro *rollout) routingCost(to allocation, lag []float64) keyload.Cost {
	r, from := ro.beforeGrowth(), ro.today()
	change := keyload.Change{Transit: polls{ro.model}.kafka(from).Transit().Seconds(), Lag: lag}
	variesByKeySet := func(a allocation) bool { return a.keyless || r.dependsOnKeySet(a) && a.overflow == nil }
	if !r.traffic.Origin.HasGeneratedKeys() || !variesByKeySet(from) {
		return ro.costUnderOneKeySet(to, change)
	}
	if ro.todayByKeySet == nil || !slices.Equal(lag, ro.todayByKeySetLag) {
		ro.todayByKeySet, ro.todayByKeySetLag = r.study(from, keysets.Most).Today(r.group(from), change), lag
	}
	if !variesByKeySet(to) {
		return ro.todayByKeySet.WithBacklog(ro.costUnderOneKeySet(to, change))
	}
	return ro.todayByKeySet.Switch(r.study(to, keysets.Most), r.group(to))
}

// costUnderOneKeySet is like routingCost for real keys, or for the key set of today's allocation.
func (ro *rollout) costUnderOneKeySet(to allocation, change keyload.Change) keyload.Cost {
	r, from := ro.beforeGrowth(), ro.today()
	// A key must have the same name before and after.
	to.keySet = nil
	if from.keySet != nil && r.dependsOnKeySet(to) {
		to = r.underKeySet(to, from.keySet.Set)
	} else {
		from.keySet = nil
	}
	today := from.router(r.traffic.Digests)
	moves := r.moves(from, to)
	change.From = keyload.Setup{Routing: r.routing(from), Group: r.group(from)}
	change.To = keyload.Setup{Routing: r.routing(to), Group: r.group(to)}
	change.Moves = r.traffic.Moves(today, from.partitions, moves)
	if from.overflow != nil { // Today's router levels the partitions.
		change.From.Routing = keyload.Keyless(from.partitions)
	}
	if to.overflow != nil {
		change.To.Routing = nil
		change.Utilisation = r.utilisation(r.typical(to))
	}
	if change.Lag != nil || !ro.traffic.Replayable() || from.overflow != nil {
		return r.traffic.Switch(change)
	}
	if ro.waiting.ByKey == nil {
		ro.waiting = r.traffic.Backlog(change.From)
	}
	return r.traffic.Replayed(change, ro.waiting, moves)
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
			for _, k := range t.traffic.Top {
				home := to.home(t.traffic.Digests, k.Key)[0]
				if k.Rates[window] > movableRate && rates[home] > o.PartitionRate {
					diverted[k.Key] = true
				}
			}
		}
	}
	before, after := from.router(t.traffic.Digests), to.router(t.traffic.Digests)
	return func(key int) bool {
		switch {
		case from.keyless || !t.traffic.Hashed(key): // Without keys today, no key has a partition to leave.
			return false
		case to.keyless || diverted[key]:
			return true
		}
		return keyload.Differs(before(key), after(key), to.partitions)
	}
}

// movedByList returns the share of the records that a new list of keys moves on today's count, and otherwise 0. Unlike
// rolloutCost, it visits only the top keys, and so is quick enough for every candidate.
func (p pricer) movedByList(to allocation) float64 {
	from := p.layoutToday
	if to.table == nil || to.deployed != nil || to.partitions != from.partitions {
		return 0
	}
	if to.keySet != nil && p.dependsOnKeySet(from) {
		from = p.underKeySet(from, to.keySet.Set)
	}
	moves := p.moves(from, to)
	total, _ := p.traffic.Table.Total()
	moved, rest := 0.0, 1.0
	for _, k := range p.traffic.Top {
		share := float64(p.traffic.Table.Records(k.Key)) / float64(total)
		rest -= share
		if moves(k.Key) {
			moved += share
		}
	}
	// The other keys move only if their partition becomes isolated, or ceases to be.
	changed := math.Abs(float64(len(from.hashed) - len(to.hashed)))
	return moved + max(0, rest)*changed/float64(to.partitions)
}

// addSwitch sets what the rollout of a plan costs. The allocation has the group that the plan starts with. t is the result
// of throttle for it, or nil if that is not known yet.
func (ro *rollout) addSwitch(out *Proposal, a allocation, t *throttled) {
	var lag []float64
	for at := 0; at < ro.demand.Partitions && ro.demand.Lag != nil; at++ {
		lag = append(lag, float64(ro.demand.Lag.Records[at]))
	}
	cost := ro.rolloutCost(a, lag)
	if out.Quotas.HeldBack() != nil {
		if t == nil {
			t = limiter{ro.model}.throttle(a)
		}
		cost = cost.DrainingAt(t.relieved())
	}
	switch s := out.Simulation; {
	case out.Choice != Overflow || s == nil || s.KeysMovedShare == nil:
	case s.KeySets > 0 && ro.layoutToday.onlyHashes(): // The run has the mean over key sets, and the calculation only one.
		cost.KeysMoved, cost.RecordsMoved = *s.KeysMovedShare, *s.RecordsMovedShare
	default: // A run diverts further keys, but has only some of the windows.
		cost.KeysMoved = max(cost.KeysMoved, *s.KeysMovedShare)
		cost.RecordsMoved = max(cost.RecordsMoved, s.SplitShare)
	}
	out.KeysMovedShare, out.RecordsMovedShare = &cost.KeysMoved, &cost.RecordsMoved
	out.Switch = cost.Slowed(backlogs{ro.beforeGrowth()}.slowdown(a)).Switch()
	if a.partitions <= ro.demand.Partitions {
		out.OvertakenRecords = new(int(math.Round(cost.Overtaken)))
	} else {
		out.AtRisk = cmp.Or(ro.old, ro).atRisk(a.partitions, lag)
	}
}

// atRisk returns the risk of adding partitions without any other step, so with plain hashing and today's group.
func (ro *rollout) atRisk(partitions int, lag []float64) *metrics.AtRisk {
	cost := ro.rolloutCost(ro.unchanged(partitions), lag)
	if cost.KeysMoved == 0 {
		return nil
	}
	d := ro.beforeGrowth().demand
	rate := d.recordRate()
	if d.By == placement.Bytes && d.RecordBytes == 0 { // An assumed size gives no limit.
		rate = 0
	}
	return cost.AtRisk(keyload.Refresh(clientlib.Of(ro.traffic.Digests.Client()), d.Consumer()), rate)
}
