package plan

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
)

// A Choice is a kind of remedy.
type Choice string

// The choices. See [Choices] for their order.
const (
	Unchanged  Choice = "unchanged"   // today's topic and producers, with more consumers if needed
	Threads    Choice = "threads"     // each consumer processes different keys in parallel
	Partitions Choice = "partitions"  // a new topic, or more partitions
	Pinned     Choice = "pinned"      // each hot key goes to one chosen partition, which it may have to itself
	Overflow   Choice = "overflow"    // a large key leaves its partition only while that is overloaded
	Salted     Choice = "salted"      // listed hot keys use several partitions
	ShareGroup Choice = "share-group" // several consumers read each partition (KIP-932)
	PerTenant  Choice = "per-tenant"  // large tenants have dedicated partitions, and every tenant has a quota
)

// Choices lists the choices from the least to the most change. A new topic has nothing to migrate, so its partition
// count comes first.
func Choices(newTopic bool) []Choice {
	if newTopic {
		return []Choice{Partitions, Threads, Pinned, Overflow, Salted, ShareGroup, PerTenant}
	}
	return []Choice{Unchanged, Threads, Partitions, Pinned, Overflow, Salted, ShareGroup, PerTenant}
}

// Routes reports whether c changes the partitioner of every producer.
func (c Choice) Routes() bool { return c == Pinned || c == Overflow || c == Salted || c == PerTenant }

// Reorders reports whether c gives up the order of a key's records, whatever the traffic.
func (c Choice) Reorders() bool { return c == Overflow || c == Salted || c == ShareGroup }

// An Obstacle is the reason why a plan is not feasible.
type Obstacle string

// These obstacles mean that a remedy has no size.
const (
	KeyTooLarge         Obstacle = "key-too-large"         // see Advice.Oversized
	NeedsPartitions     Obstacle = "needs-partitions"      // no partition count that the remedy may use fits
	NeedsProcessingTime Obstacle = "needs-processing-time" // Demand.PerThread is not set
	NotNeeded           Obstacle = "not-needed"            // a simpler remedy does the same
)

// These obstacles rule out a remedy that has a size. If there are several, a plan has the first.
const (
	Blocked          Obstacle = "blocked"            // Advice.Findings has a blocker
	OtherCount       Obstacle = "other-count"        // it keeps today's partition count, and Demand.To is another
	KeysMustStay     Obstacle = "keys-must-stay"     // it moves keys of a compacted or joined topic
	NeedsConsumers   Obstacle = "needs-consumers"    // it exceeds Demand.MaxConsumers
	SlowProcessing   Obstacle = "slow-processing"    // even an idle consumer misses the latency target
	SlowQueues       Obstacle = "slow-queues"        // every size that was tried misses the latency target
	TooManyProducers Obstacle = "too-many-producers" // each producer sees too few records to detect an overload
	Contradicted     Obstacle = "contradicted"       // the simulation fails, although the arithmetic fits
	BacktestFailed   Obstacle = "backtest-failed"    // see Proposal.Backtest
	StaleTable       Obstacle = "stale-table"        // the largest key of its table is hot for only part of the time
	BreaksOrder      Obstacle = "breaks-order"       // it reorders records, and Demand.AllowReorder is not set
	NotSelected      Obstacle = "not-selected"       // it is used only if it is Demand.Choice
)

// A remedy is one choice with its size, and with what the tests of that size have shown.
type remedy struct {
	choice      Choice
	*allocation        // nil if no size fits
	limits      fitter // those that the size meets
	obstacle    Obstacle

	slow      bool // it misses the latency target
	simulated *bench.Result
	backtest  *Backtest
}

// remedies sizes and tests every choice that applies to the topic, from the least to the most change.
func (p *Planner) remedies(ctx context.Context) (list []*remedy, err error) {
	d := p.demand
	groupSuffices := false
	for _, choice := range Choices(d.Partitions == 0) {
		if choice == PerTenant && !p.source.Keys.HasTenants() {
			continue
		}
		limits := p.fitter
		if groupSuffices && choice != d.Choice && choice != Overflow {
			limits.minConsumers = 1 // The remedy will not be recommended, but shows what it could save.
		}
		r := &remedy{choice: choice, limits: limits}
		if err := p.try(ctx, r); err != nil {
			return nil, err
		}
		if choice == Unchanged {
			groupSuffices = r.obstacle == "" && !p.aboveLimit(r) && r.consumers <= p.minConsumers
		}
		list = append(list, r)
	}
	return list, ctx.Err()
}

// maxUnselectedTenantKeys limits the keys for which a per-tenant plan is sized only to be shown. Each large tenant
// takes a pass over all keys.
const maxUnselectedTenantKeys = 100_000

// try sizes a remedy, simulates it, back-tests it, and sets its obstacle.
func (p *Planner) try(ctx context.Context, r *remedy) (err error) {
	switch {
	case r.choice == Threads && !p.demand.PerThread:
		r.obstacle = NeedsProcessingTime
		return nil
	case r.choice == PerTenant && p.demand.Choice != PerTenant && p.keys > maxUnselectedTenantKeys:
		r.obstacle = NotSelected
		return nil
	}
	p.size(ctx, r)
	if r.allocation == nil {
		r.obstacle = p.whyNoSize(r)
		return nil
	}
	if err := p.meetLatency(ctx, r); err != nil {
		return err
	}
	if p.isRedundant(r) {
		r.allocation = nil
		r.obstacle = NotNeeded
		return nil
	}
	if r.simulated, err = p.simulate(ctx, *r.allocation, p.demand.Seed); err != nil {
		return err
	}
	r.backtest = p.backtest(ctx, r)
	r.obstacle = p.obstacle(r)
	return nil
}

// higherLimits are the utilisations that a remedy may use if it keeps order and cannot stay within the limit.
var higherLimits = []float64{0.9, 0.96, 0.999}

// size sets the smallest allocation of a remedy. If it must, it exceeds the limit for the utilisation, or else the
// limit for the number of consumers.
func (p *Planner) size(ctx context.Context, r *remedy) {
	attempts := []fitter{r.limits}
	for _, utilisation := range higherLimits {
		if !r.choice.Reorders() && utilisation > r.limits.demand.Utilisation {
			attempts = append(attempts, r.limits.with(func(d *Demand) { d.Utilisation = utilisation }))
		}
	}
	if r.limits.demand.MaxConsumers > 0 {
		attempts = append(attempts, r.limits.with(func(d *Demand) { d.MaxConsumers = 0 }))
	}
	for _, f := range attempts {
		if r.allocation = p.smallest(ctx, f, r.choice); r.allocation != nil {
			r.limits = f
			p.relaxNearLimit(ctx, r)
			return
		}
	}
}

// relaxNearLimit accepts a slightly higher utilisation if that saves most consumers. A key just below the limit leaves
// no room for other keys, so that hashing needs a huge topic to gain the last points.
func (p *Planner) relaxNearLimit(ctx context.Context, r *remedy) {
	const step = 0.1
	limit := r.limits.demand.Utilisation
	if _, key, _ := p.largestKeyLoad(); r.choice.Reorders() || key < limit-step || limit+step >= 1 {
		return
	}
	f := r.limits.with(func(d *Demand) { d.Utilisation += step })
	if a := p.smallest(ctx, f, r.choice); a != nil && savesEnough(a.members(), r.members()) {
		r.allocation = a
		r.limits = f
	}
}

// meetLatency enlarges a remedy that misses the latency target. A bisection finds how much capacity it can use.
func (p *Planner) meetLatency(ctx context.Context, r *remedy) error {
	const steps = 5
	fast, err := p.meetsLatency(ctx, *r.allocation)
	r.slow = !fast
	if err != nil || fast || p.demand.tooSlow() {
		return err
	}
	f := r.limits
	low, high := 0.0, 1.0
	for range steps {
		f.usable = (low + high) / 2
		a := p.smallest(ctx, f, r.choice)
		if a == nil {
			low = f.usable
			continue
		}
		fast, err := p.meetsLatency(ctx, *a)
		if err != nil {
			return err
		}
		if !fast {
			high = f.usable
			continue
		}
		low = f.usable
		r.allocation = a
		r.limits = f
		r.slow = false
	}
	return nil
}

// isRedundant reports whether a remedy has turned out to be plain hashing with plain consumers.
func (p *Planner) isRedundant(r *remedy) bool {
	switch r.choice {
	case Threads, ShareGroup:
		return r.threads == 1
	case Partitions:
		return r.partitions == p.demand.Partitions
	case Pinned:
		return r.table == nil
	case Salted:
		return !r.salts()
	}
	return false
}

func (p *Planner) whyNoSize(r *remedy) Obstacle {
	if r.choice == Overflow && p.demand.Producers > p.maxProducers(p.overflowFor(keyHash(1))) {
		return TooManyProducers
	}
	key, utilisation, _ := p.largestKeyLoad()
	canSplit := r.choice.Reorders() && key != p.null
	if !canSplit && utilisation > 1 {
		return KeyTooLarge
	}
	return NeedsPartitions
}

// obstacle returns the reason why a remedy that has a size cannot be recommended, or "".
func (p *Planner) obstacle(r *remedy) Obstacle {
	d := p.demand
	selected := r.choice == d.Choice
	movesKeys := r.choice.Routes() || d.Partitions > 0 && r.partitions > d.Partitions
	fails := p.contradicts(r.simulated, *r.allocation)
	switch {
	case d.To > 0 && r.partitions != d.To:
		return OtherCount
	case movesKeys && d.keysMustStay():
		return KeysMustStay
	case d.MaxConsumers > 0 && r.members() > d.MaxConsumers:
		return NeedsConsumers
	case r.slow && d.tooSlow():
		return SlowProcessing
	case r.slow:
		return SlowQueues
	case fails && r.overflow != nil && d.Producers > p.maxProducers(r.overflow):
		return TooManyProducers
	case fails:
		return Contradicted
	case selected:
		return "" // The findings name the remaining risks.
	case r.backtest != nil && !r.backtest.Passed:
		return BacktestFailed
	case r.table != nil && p.surges[r.table[0].key] > 0:
		return StaleTable
	case r.choice == ShareGroup || r.choice == PerTenant:
		return NotSelected
	case r.choice.Reorders() && !d.AllowReorder:
		return BreaksOrder
	}
	return ""
}

// aboveLimit reports whether a remedy exceeds the limits of the demand.
func (p *Planner) aboveLimit(r *remedy) bool { return p.fullness(*r.allocation) > 1 }

// keepsOrder reports whether the records of every key stay in order.
func (p *Planner) keepsOrder(c Choice) bool {
	sharedKeys := c == PerTenant && finding.Has(p.tenantFindings(), finding.SharedKeys)
	return !c.Reorders() && !sharedKeys && !p.source.Client.IgnoresKey()
}

// recommend selects one of the remedies. If none is feasible, it returns the one that best explains why.
func (p *Planner) recommend(list []*remedy) *remedy {
	if p.demand.To > p.demand.Partitions {
		// The topic grows anyway, so the choices rank as for a new one.
		order := Choices(true)
		list = slices.DeleteFunc(slices.Clone(list), func(r *remedy) bool { return r.choice == Unchanged })
		slices.SortFunc(list, func(a, b *remedy) int { return slices.Index(order, a.choice) - slices.Index(order, b.choice) })
	}
	find := func(match func(*remedy) bool) *remedy {
		if i := slices.IndexFunc(list, match); i >= 0 {
			return list[i]
		}
		return nil
	}
	selected := find(func(r *remedy) bool { return r.choice == p.demand.Choice && r.obstacle != NotNeeded })
	if selected != nil {
		return selected
	}
	feasible := slices.DeleteFunc(slices.Clone(list), func(r *remedy) bool { return r.obstacle != "" })
	withinLimit := slices.DeleteFunc(slices.Clone(feasible), func(r *remedy) bool {
		return r.choice != Overflow && p.aboveLimit(r) // Overflow acts only on partitions that are nearly full.
	})
	best := cmp.Or(p.leastChange(withinLimit), p.leastChange(feasible))
	if best != nil && best.choice == Partitions && p.demand.Partitions > 0 && p.demand.To == 0 && p.aboveLimit(best) {
		// Growth cannot be undone, so it must not also be the larger and the busier plan.
		best = cmp.Or(find(func(r *remedy) bool {
			return r.choice == Pinned && r.obstacle == "" && r.partitions < best.partitions &&
				p.fullness(*r.allocation) < p.fullness(*best.allocation)
		}), best)
	}
	if best == nil {
		return cmp.Or(find(func(r *remedy) bool { return r.allocation != nil && !r.choice.Reorders() }), list[0])
	}
	if p.threatened(*best.allocation) {
		return cmp.Or(find(func(r *remedy) bool { return r.choice == Overflow && r.obstacle == "" }), best)
	}
	return best
}

// worthSaving is the number of consumers or partitions above which a saving can justify more change.
const worthSaving = 20

// savesEnough reports whether a count is so much smaller than that of a simpler plan that it is worth more change.
func savesEnough(n, simpler int) bool {
	const factor = 3
	return factor*n < simpler && simpler-n > worthSaving
}

// leastChange returns the first remedy, unless a later one needs far fewer consumers. It returns nil for no remedies.
func (p *Planner) leastChange(list []*remedy) (best *remedy) {
	for _, r := range list {
		switch {
		case best == nil, savesEnough(max(r.members(), p.minConsumers), best.members()):
			best = r
		case best.choice == Overflow && savesEnough(r.partitions, best.partitions):
			best = r // With threads, overflow has few consumers, but still needs a partition for each thread.
		}
	}
	return best
}
