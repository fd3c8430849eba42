package plan

import (
	"cmp"
	"context"
	"math"
	"slices"
)

// A chooser compares the remedies: which of them apply, which the demand forbids, and which is the one to recommend.
type chooser struct {
	ranker
	onlyToday bool // quotas are for a topic that needs no other remedy, so the search for one is saved
}

// choices lists the remedies that have any candidate for this topic and traffic.
func (ch chooser) choices() []Choice {
	// A remedy is left out if it could change nothing, such as more consumers when every partition already has its own.
	// A remedy that could help but is forbidden stays, so that the advice can say why. PerTenant is about protection
	// and not about capacity, so it competes only if the user asks for it.
	d := ch.demand
	return slices.DeleteFunc(Choices(), func(c Choice) bool {
		if !d.canFollow(c) || ch.onlyToday && c != Today || checkDurations(ch.traffic.Counted, c) != nil {
			return true
		}
		switch c {
		case Today:
			return d.Partitions == 0
		case Consumers:
			return d.groupToday() == d.Partitions && !d.wastesConsumers()
		case Threads:
			return d.mostThreads() == d.threadsToday()
		case Partitions:
			return d.To > 0 && d.To == d.Partitions || d.LimitsCount() && d.MaxPartitions == d.Partitions
		case NoKey:
			return ch.client.IgnoresKey() && d.Choice != NoKey
		case PerTenant:
			return d.Choice != PerTenant
		case Quota: // See quota.go.
			return true
		case Pinned, Isolated, Salted:
			// A list of keys that have expired balances only the past. The trials give such a list the risk of plain
			// hashing, but the list could still win by its utilisation.
			if c != d.Choice && ch.traffic.KeysExpire() {
				return true
			}
		}
		return c.treatsHotKeys() && len(ch.traffic.Top) == 0
	})
}

// forbids returns the constraint that rules out every candidate of a remedy, or "". To select a remedy is to accept
// what it does to the order of records.
func (ch chooser) forbids(c Choice) Obstacle {
	d := ch.demand
	selected := c == d.Choice || d.AllowSalting && d.remedyOf(c) == Salted || d.AllowSharing && d.remedyOf(c) == ShareGroup
	allowsReordering := d.Unordered || selected || d.AllowReorder && !c.IgnoresOrder()
	// Compaction keeps the latest record of a key within one partition, and a join pairs partitions of the same number.
	// A key that moves leaves its old value or its state behind, and any change to the count or the routing moves keys.
	grows := c == Partitions || d.To > d.Partitions
	switch {
	case (c == Today || c == Consumers) && d.To > d.Partitions:
		return OtherCount
	case d.KeysMustStay() && (c.Routes() || c == NoKey || grows && d.Partitions > 0):
		return KeysMustStay
	case d.KeysMustStay() && d.deployedRemedy() != d.keeps(c): // To remove a routing moves keys too.
		return KeysMustStay
	case d.Joined && c == ShareGroup: // Any member may get a key, and only one has its state.
		return KeysMustStay
	case !c.RunsOn(ch.client, d.Consumer()):
		return OtherClient
	case d.remedyOf(c).Reorders() && !allowsReordering:
		return BreaksOrder
	}
	return ""
}

// allowed lists the remedies among which the cost decides.
func (ch chooser) allowed() []Choice {
	return slices.DeleteFunc(ch.choices(), func(c Choice) bool { return ch.forbids(c) != "" || !ch.demand.selects(c) })
}

// size finds the cheapest candidate of a remedy.
func (ch chooser) size(ctx context.Context, choice Choice) *remedy {
	d := ch.demand
	r := &remedy{choice: choice, ceiling: ch.ceiling, obstacle: ch.forbids(choice)}
	r.candidate = ch.cheapest(ctx, choice, math.Inf(1))
	if r.candidate != nil {
		if d.keeps(choice) == PerTenant && (limiter{ch.model}).throttle(r.allocation).Quotas.HeldBack() != nil {
			r.obstacle = cmp.Or(r.obstacle, Outgrown)
		}
		return r
	}
	r.obstacle = ch.whyNoSize(choice)
	largest := min(d.Partitions, cmp.Or(d.MaxConsumers, d.Partitions))
	switch { // The user has asked about these sizes, so the advice shows how far they are from fitting.
	case choice == Today:
		r.candidate = ch.judge(Today, ch.today())
	case choice == Consumers && d.LimitsCount() && largest > d.groupToday(): // This is as far as today's topic goes.
		r.candidate = ch.judge(Consumers, ch.today().resized(largest))
	case choice == Partitions && d.To > 0:
		proposed := withGroup(d.To, min(d.To, cmp.Or(d.MaxConsumers, d.To)))
		proposed.threads = d.threadsToday()
		r.candidate = ch.judge(Partitions, proposed)
	case r.obstacle == Overloaded && ch.forbids(choice) == "": // A refusal must say so if only the waits rule out every size.
		r.candidate = ch.withoutWaits().cheapest(ctx, choice, math.Inf(1))
	}
	return r
}

// whyNoSize returns the obstacle of a remedy that has no candidate. The two obstacles lead to different actions: more
// capacity helps an overload, but no number of consumers helps a key that is too large for one.
func (ch chooser) whyNoSize(choice Choice) Obstacle {
	key, utilisation, _ := ch.largestKeyLoad()
	remedy := ch.demand.remedyOf(choice)
	// Salting and overflow never move records without a key, even if the client sends them all to one partition.
	canSplit := remedy.IgnoresOrder() || remedy.Reorders() && key != ch.traffic.Null
	if utilisation >= weights.fullKey && !canSplit {
		return KeyTooLarge
	}
	return Overloaded
}

// withoutIdleRouters leaves out the routers for hot keys if no key is hot, unless one is cheapest or selected. Such a
// row would be plain hashing at a higher cost, and takes time to simulate. For a new topic that is sound with plain
// hashing, the same goes for a router that saves less than one consumer.
func (ch chooser) withoutIdleRouters(list []*remedy) []*remedy {
	best := ch.recommend(list)
	// With a latency target, the simulation may yet enlarge the best plan, or reject it.
	sound := ch.isNew && best.obstacle == "" && !best.choice.Routes() && ch.withinLimit(best.candidate) &&
		ch.demand.LatencyP99Seconds == 0
	return slices.DeleteFunc(list, func(r *remedy) bool {
		savesNothing := sound && r.candidate != nil && r.cost-weights.router > best.cost-1
		return r.choice.treatsHotKeys() && r != best && (len(ch.traffic.HotKeys()) == 0 || savesNothing)
	})
}

// feasible returns the candidates of the remedies that could be recommended, as far as is known yet.
func (ch chooser) feasible(list []*remedy) (candidates []*candidate) {
	for _, r := range list {
		if r.obstacle == "" && ch.demand.selects(r.choice) {
			candidates = append(candidates, r.candidate)
		}
	}
	return candidates
}

// cheaperFirst orders remedies by their cost. Those without a size come last.
func cheaperFirst(a, b *remedy) int {
	cost := func(r *remedy) float64 { return cmp.Or(r.candidate, &candidate{cost: math.Inf(1)}).cost }
	return cmp.Compare(cost(a), cost(b))
}

// recommend returns the cheapest feasible remedy that the demand selects, and that need not give way to another. If
// none is feasible, it returns the one that best explains why: the cheapest that failed in its simulation, or else the
// topic as the user has described it.
func (ch chooser) recommend(list []*remedy) *remedy {
	list = slices.DeleteFunc(slices.Clone(list), func(r *remedy) bool { return !ch.demand.selects(r.choice) })
	for _, obstacle := range []Obstacle{"", TooSlow, Contradicted} {
		matching := slices.DeleteFunc(slices.Clone(list), func(r *remedy) bool {
			return r.obstacle != obstacle || ch.forbids(r.choice) != "" || ch.givesWay(r.candidate, ch.feasible(list))
		})
		if len(matching) > 0 {
			return slices.MinFunc(matching, cheaperFirst)
		}
	}
	described := Today
	if d := ch.demand; d.Partitions == 0 || d.To > d.Partitions {
		described = Partitions
	}
	return list[max(0, slices.IndexFunc(list, func(r *remedy) bool { return r.choice == described }))]
}
