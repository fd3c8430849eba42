package plan

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// This file takes each remedy from a ranked candidate to a verdict. Arithmetic ranks thousands of candidates, but knows
// nothing of queues, polls or locks. So the cheapest candidate of each remedy is then confirmed in a simulation.

// A Choice is one of the options that the planner compares, such as more partitions or salting. It says what kind of change a
// plan makes, and a [Proposal] adds the sizes.
type Choice string

// These are the options. From Partitions to PerTenant, a plan may also add consumers, threads or partitions.
const (
	// Today changes nothing.
	Today Choice = "today"

	// Consumers adds consumers to the group.
	Consumers Choice = "consumers"

	// Threads lets each consumer process different keys in parallel, and each key in order. It needs Demand.PerThread.
	Threads Choice = "threads"

	// Partitions creates a new topic or adds partitions to an existing one, with plain key hashing.
	Partitions Choice = "partitions"

	// Pinned sends each hot key to one chosen, lightly loaded partition, which it shares with other keys.
	Pinned Choice = "pinned"

	// Isolated gives each hot key a partition to itself.
	Isolated Choice = "isolated"

	// Salted spreads hot keys over several chosen partitions each, and so gives up their order.
	Salted Choice = "salted"

	// Overflow uses a partitioner that diverts records of large keys from a partition while that is overloaded. Any key can
	// lose its order.
	Overflow Choice = "overflow"

	// NoKey has the producers send a null key, which gives up all order.
	NoKey Choice = "no-key"

	// ShareGroup reads the topic with a share group (KIP-932), in which several consumers read each partition. That gives up
	// all order.
	ShareGroup Choice = "share-group"

	// PerTenant gives large tenants dedicated partitions, and every tenant a quota.
	PerTenant Choice = "per-tenant"

	// Quota gives every tenant a quota, which is a rate limit in the producers, and keeps today's topic and group.
	Quota Choice = "quota"
)

// NewKey is the option that changes the record key, and keeps today's topic and group. An advice has it only with
// [Demand.OldKey], and Demand.Choice cannot select it.
const NewKey Choice = "new-key"

// Choices returns the options that [Demand.Choice] can select. Of two plans with the same cost, the planner recommends the one
// that is earlier in this list.
func Choices() []Choice {
	return []Choice{Today, Consumers, Threads, Partitions, Pinned, Isolated, Salted, Overflow, NoKey, ShareGroup, PerTenant, Quota}
}

// Routes reports whether c needs custom routing in every producer, as [Pinned], [Isolated], [Salted], [Overflow] and
// [PerTenant] do.
func (c Choice) Routes() bool { return c.treatsHotKeys() || c == PerTenant }

// LimitsTenants reports whether c needs a rate limiter for each tenant in every producer, as [PerTenant] and [Quota] do.
func (c Choice) LimitsTenants() bool { return c == PerTenant || c == Quota }

// countsRecords reports whether the producers act on the number of records under c.
func (c Choice) countsRecords() bool { return c == Overflow || c.LimitsTenants() }

// checkDurations returns an error if one of the remedies counts records, while the traffic counts durations. A producer cannot
// know that some records take longer than others.
func checkDurations(t *traffic.Traffic, remedies ...Choice) error {
	if i := slices.IndexFunc(remedies, Choice.countsRecords); i >= 0 && finding.Has(t.Findings, finding.CountedDurations) {
		return finding.Invalid("Traffic.Keys", "count the records, or use another option",
			"the option %s counts records, but the counts of the input are durations", remedies[i])
	}
	return nil
}

func (c Choice) treatsHotKeys() bool { return c.ListsKeys() || c == Overflow }

// ListsKeys reports whether c routes a list of hot keys, which must be known in advance, as [Pinned], [Isolated] and [Salted]
// do.
func (c Choice) ListsKeys() bool { return c == Pinned || c == Isolated || c == Salted }

// Reorders reports whether c gives up the order of some or all keys, as [Salted], [Overflow], [NoKey] and [ShareGroup] do.
func (c Choice) Reorders() bool { return c == Salted || c == Overflow || c.IgnoresOrder() }

// IgnoresOrder reports whether c gives up the order of every key, as [NoKey] and [ShareGroup] do.
func (c Choice) IgnoresOrder() bool { return c == NoKey || c == ShareGroup }

// An Obstacle is the reason why a plan is not feasible. It is empty for a feasible plan.
type Obstacle string

// These are the obstacles. A plan with one of the first two usually has no size, unless it is for [Today] or for the count
// Demand.To.
const (
	// KeyTooLarge means that one key needs all that a thread or a partition can do, and the option does not split it. See
	// [Advice.Oversized] and [Advice.ReorderingWayOut].
	KeyTooLarge Obstacle = "key-too-large"

	// Overloaded means that no size within the limits of the demand keeps up with the traffic and can clear a backlog. See
	// [Advice.Binding].
	Overloaded Obstacle = "overloaded"

	// OtherCount means that the option does not lead to the partition count in Demand.To.
	OtherCount Obstacle = "other-count"

	// KeysMustStay means that the option would move keys of a compacted or joined topic.
	KeysMustStay Obstacle = "keys-must-stay"

	// OtherClient means that the client library of the producers or the consumers cannot run the option; see [Choice.RunsOn].
	OtherClient Obstacle = "other-client"

	// BreaksOrder means that the option gives up order, and needs Demand.AllowReorder or Demand.Unordered.
	BreaksOrder Obstacle = "breaks-order"

	// TooSlow means that the plan misses the latency target.
	TooSlow Obstacle = "too-slow"

	// Contradicted means that the plan fails in its simulation, although its calculated loads fit.
	Contradicted Obstacle = "contradicted"

	// Outgrown means that the plan keeps the quotas of Demand.Base, which now throttle a tenant.
	Outgrown Obstacle = "outgrown"

	// NotRanked occurs only in [Advice.Unfit]. The planner left the option out, and would size it if Demand.Choice selected it.
	NotRanked Obstacle = "not-ranked"

	// Blocked means that [Advice.Findings] has a blocker, so that no figure can be trusted.
	Blocked Obstacle = "blocked"
)

// A remedy is the planner's result for one option: its cheapest candidate, with what the simulation and the back-test have
// shown.
type remedy struct {
	choice     Choice
	*candidate // nil if none meets the constraints
	obstacle   Obstacle
	ceiling    float64 // the highest utilisation that its candidates could have

	simulated *bench.Result
	backtest  *Backtest

	// These are nil unless the remedy only contains an overload. others has its figures for the keys outside the flood.
	flood  *flood
	others *remedy

	throttled *throttled // only for Quota
}

// choices lists the remedies that have any candidate for this topic and traffic.
func (p *planner) choices() []Choice {
	// A remedy is left out if it could change nothing, such as more consumers when every partition already has its own.
	// A remedy that could help but is forbidden stays, so that the advice can say why. PerTenant is about protection
	// and not about capacity, so it competes only if the user asks for it.
	d := p.demand
	return slices.DeleteFunc(Choices(), func(c Choice) bool {
		if !d.canFollow(c) || p.onlyToday && c != Today || checkDurations(p.Counted, c) != nil {
			return true
		}
		switch c {
		case Today:
			return d.Partitions == 0
		case Consumers:
			return d.groupToday() == d.Partitions
		case Threads:
			return d.mostThreads() == d.threadsToday()
		case Partitions:
			return d.To > 0 && d.To == d.Partitions || d.LimitsCount() && d.MaxPartitions == d.Partitions
		case NoKey:
			return p.client.IgnoresKey() && d.Choice != NoKey
		case PerTenant:
			return d.Choice != PerTenant
		case Quota: // See quota.go.
			return true
		case Pinned, Isolated, Salted:
			// A list of keys that have expired balances only the past. The trials give such a list the risk of plain
			// hashing, but the list could still win by its utilisation.
			if c != d.Choice && p.KeysExpire() {
				return true
			}
		}
		return c.treatsHotKeys() && len(p.Top) == 0
	})
}

// forbids returns the constraint that rules out every candidate of a remedy, or "". To select a remedy is to accept
// what it does to the order of records.
func (p *planner) forbids(c Choice) Obstacle {
	d := p.demand
	selected := c == d.Choice || d.AllowSalting && d.remedyOf(c) == Salted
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
	case !c.RunsOn(p.client, d.Consumer()):
		return OtherClient
	case d.remedyOf(c).Reorders() && !allowsReordering:
		return BreaksOrder
	}
	return ""
}

// RunsOn reports whether c can be carried out with the given producer client and consumer library, neither of which may be nil.
// Any client can name the partition for a listed key or a tenant. But [Overflow] needs keyspread's own partitioner, [NoKey] a
// client that spreads null keys, [ShareGroup] a library with a share consumer, and [Threads] a library other than Kafka
// Streams.
func (c Choice) RunsOn(producer *partition.Client, consumer *clientlib.Library) bool {
	switch c {
	case Overflow:
		return clientlib.Of(producer).Overflow && !producer.Explicit
	case NoKey:
		// Some clients send all null keys to one partition, which would be the hottest key of all.
		return !producer.Null.Decides() && producer.Null != partition.Refused
	case ShareGroup:
		return consumer.Share != nil
	case Threads:
		// A stream thread processes each of its partitions in order, so it is a consumer of its own.
		return consumer.Threads != clientlib.StreamThreads
	}
	return true
}

// allowed lists the remedies among which the cost decides.
func (p *planner) allowed() []Choice {
	return slices.DeleteFunc(p.choices(), func(c Choice) bool { return p.forbids(c) != "" || !p.demand.selects(c) })
}

// remedies returns the cheapest candidate of every choice, in the order of [Choices]. The remedies that the demand
// forbids have a size too, which shows what a permission would gain. They are simulated only if it would gain
// something, or for the charts of a review.
func (p *planner) remedies(ctx context.Context, review bool) (list []*remedy, err error) {
	// Simulations take most of the time. Today is always simulated, because every plan is compared with it.
	shown := func(r *remedy) bool {
		return r.candidate != nil && (r.obstacle == "" || r.choice == Today || p.suffices(r.candidate) || review && r.choice.treatsHotKeys())
	}
	for _, choice := range p.choices() {
		r := p.size(ctx, choice)
		if err := p.letBurstsWait(ctx, r); err != nil {
			return nil, err
		}
		if r.isIdle() {
			continue
		}
		list = append(list, r)
		if shown(r) && !choice.treatsHotKeys() { // This row stays in any case, so it can run beside the further searches.
			p.simulate(ctx, r.allocation, p.demand.Seed)
		}
	}
	list = p.withoutIdleRouters(list)
	for _, r := range list {
		if shown(r) {
			p.simulate(ctx, r.allocation, p.demand.Seed)
		}
	}

	// A remedy that already costs more than a feasible one is not worth enlarging to meet the latency target.
	bound := math.Inf(1)
	for _, r := range slices.SortedStableFunc(slices.Values(list), cheaperFirst) {
		if !shown(r) && r.candidate != nil && r.cost >= bound {
			continue
		}
		if err := p.confirm(ctx, r, bound); err != nil {
			return nil, err
		}
		if r.obstacle == "" && p.demand.selects(r.choice) && !p.givesWay(r.candidate, p.feasible(list)) {
			bound = min(bound, r.cost)
		}
	}
	return list, ctx.Err()
}

// feasible returns the candidates of the remedies that could be recommended, as far as is known yet.
func (p *planner) feasible(list []*remedy) (candidates []*candidate) {
	for _, r := range list {
		if r.obstacle == "" && p.demand.selects(r.choice) {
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

// size finds the cheapest candidate of a remedy.
func (p *planner) size(ctx context.Context, choice Choice) *remedy {
	d := p.demand
	r := &remedy{choice: choice, ceiling: p.ceiling, obstacle: p.forbids(choice)}
	r.candidate = p.cheapest(ctx, choice, math.Inf(1))
	if r.candidate != nil {
		if d.keeps(choice) == PerTenant && p.throttle(r.allocation).Quotas.HeldBack() != nil {
			r.obstacle = cmp.Or(r.obstacle, Outgrown)
		}
		return r
	}
	r.obstacle = p.whyNoSize(choice)
	largest := min(d.Partitions, cmp.Or(d.MaxConsumers, d.Partitions))
	switch { // The user has asked about these sizes, so the advice shows how far they are from fitting.
	case choice == Today:
		r.candidate = p.judge(Today, p.today())
	case choice == Consumers && d.LimitsCount() && largest > d.groupToday(): // This is as far as today's topic goes.
		r.candidate = p.judge(Consumers, p.today().resized(largest))
	case choice == Partitions && d.To > 0:
		proposed := withGroup(d.To, min(d.To, cmp.Or(d.MaxConsumers, d.To)))
		proposed.threads = d.threadsToday()
		r.candidate = p.judge(Partitions, proposed)
	case r.obstacle == Overloaded && p.forbids(choice) == "": // A refusal must say so if only the waits rule out every size.
		r.candidate = p.withoutWaits().cheapest(ctx, choice, math.Inf(1))
	}
	return r
}

// whyNoSize returns the obstacle of a remedy that has no candidate. The two obstacles lead to different actions: more
// capacity helps an overload, but no number of consumers helps a key that is too large for one.
func (p *planner) whyNoSize(choice Choice) Obstacle {
	key, utilisation, _ := p.largestKeyLoad()
	remedy := p.demand.remedyOf(choice)
	// Salting and overflow never move records without a key, even if the client sends them all to one partition.
	canSplit := remedy.IgnoresOrder() || remedy.Reorders() && key != p.Null
	if utilisation >= weights.fullKey && !canSplit {
		return KeyTooLarge
	}
	return Overloaded
}

// withoutIdleRouters leaves out the routers for hot keys if no key is hot, unless one is cheapest or selected. Such a
// row would be plain hashing at a higher cost, and takes time to simulate. For a new topic that is sound with plain
// hashing, the same goes for a router that saves less than one consumer.
func (p *planner) withoutIdleRouters(list []*remedy) []*remedy {
	best := p.recommend(list)
	// With a latency target, the simulation may yet enlarge the best plan, or reject it.
	sound := p.isNew && best.obstacle == "" && !best.choice.Routes() && p.withinLimit(best.candidate) &&
		p.demand.LatencyP99Seconds == 0
	return slices.DeleteFunc(list, func(r *remedy) bool {
		savesNothing := sound && r.candidate != nil && r.cost-weights.router > best.cost-1
		return r.choice.treatsHotKeys() && r != best && (len(p.HotKeys()) == 0 || savesNothing)
	})
}

// confirm simulates a remedy. If it misses the latency target at a cost below the bound, a larger
// candidate takes its place.
func (p *planner) confirm(ctx context.Context, r *remedy, bound float64) (err error) {
	if r.candidate == nil {
		return nil
	}
	fast := true
	// An overloaded candidate is here only to be shown. Its queues grow without end, so it meets no latency target. One
	// that lets bursts wait has met the target already.
	if p.fits(r.candidate) && r.wait == nil {
		if fast, err = p.meetLatency(ctx, r, bound); err != nil {
			return err
		}
	}
	if r.simulated, err = p.simulate(ctx, r.allocation, p.demand.Seed).result(); err != nil {
		return err
	}
	switch { // These come before what the demand forbids, because no permission would make the remedy work.
	case !p.withoutWaits().fits(r.candidate):
	case !fast:
		r.obstacle = TooSlow
	case p.contradicts(r.simulated, r.candidate):
		r.obstacle = Contradicted
	}
	return nil
}

// meetLatency reports whether a remedy meets the latency target. Queues shorten as the utilisation falls, so a
// bisection finds the highest utilisation at which the cheapest candidate does.
func (p *planner) meetLatency(ctx context.Context, r *remedy, bound float64) (bool, error) {
	met, err := p.meetsLatency(ctx, r.allocation)
	if err != nil || met || r.cost >= bound && !p.canComeFirst(r.choice) {
		return met, err
	}
	// No size helps if the clients and the network, or the processing time alone, already miss the target.
	if lowest := max(p.idleP99, p.demand.processingP99()); lowest*weights.latencyMargin > p.demand.LatencyP99Seconds {
		return false, nil
	}
	// The bisection is over the utilisation, because the candidates differ in three sizes and have no order of their
	// own. Each step ranks them again under a lower ceiling, so the result is still the cheapest of its kind.
	calmer := p.ranker
	calmer.fewestTreated = 1 // The remedy has its row by now, and must do what its name says.
	low, high := 0.0, p.ceiling
	for range weights.latencyHalves {
		calmer.ceiling = (low + high) / 2
		c := calmer.cheapest(ctx, r.choice, math.Inf(1))
		if c == nil { // No candidate is this calm, so only a higher ceiling can give one.
			low = calmer.ceiling
			continue
		}
		fast, err := p.meetsLatency(ctx, c.allocation)
		if err != nil {
			return false, err
		}
		if !fast {
			high = calmer.ceiling
			continue
		}
		low = calmer.ceiling
		r.candidate = c
		r.ceiling = calmer.ceiling
		met = true
	}
	return met, nil
}

// keepsOrder reports whether the records of every key stay in order.
func (p *planner) keepsOrder(c Choice) bool {
	// Pools are selected by tenant, so a key that two tenants use is on two partitions. A client that ignores keys has
	// never kept their order.
	sharedKeys := c == PerTenant && finding.Has(p.tenantFindings(), finding.SharedKeys)
	if c == Quota { // One tenant's record can wait, and be overtaken by that of another tenant.
		sharedKeys = finding.Has(traffic.KeyFindings(p.Table), finding.SharedKeys)
	}
	return !p.demand.remedyOf(c).Reorders() && !sharedKeys && !p.client.IgnoresKey()
}

// recommend returns the cheapest feasible remedy that the demand selects, and that need not give way to another. If
// none is feasible, it returns the one that best explains why: the cheapest that failed in its simulation, or else the
// topic as the user has described it.
func (p *planner) recommend(list []*remedy) *remedy {
	list = slices.DeleteFunc(slices.Clone(list), func(r *remedy) bool { return !p.demand.selects(r.choice) })
	for _, obstacle := range []Obstacle{"", TooSlow, Contradicted} {
		matching := slices.DeleteFunc(slices.Clone(list), func(r *remedy) bool {
			return r.obstacle != obstacle || p.forbids(r.choice) != "" || p.givesWay(r.candidate, p.feasible(list))
		})
		if len(matching) > 0 {
			return slices.MinFunc(matching, cheaperFirst)
		}
	}
	described := Today
	if d := p.demand; d.Partitions == 0 || d.To > d.Partitions {
		described = Partitions
	}
	return list[max(0, slices.IndexFunc(list, func(r *remedy) bool { return r.choice == described }))]
}
