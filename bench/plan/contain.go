package plan

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/sizing"
)

// This file has the plan for a key that no consumer can keep up with. Isolation cannot remove that overload, but it can keep
// the other keys out of it. A second confirmer, whose traffic has only those other keys, judges the plan as it would any other.

// A Containment describes a plan for keys that are too large for any consumer. The plan isolates each of them on a partition
// with its own consumer. Their lag still grows, but no other key waits behind them. Such a plan is feasible only if the caller
// accepts that overload, by setting Demand.Choice to [Isolated] or through the plan in Demand.Base.
//
// The plan's Utilisation is that of the largest key. Its Risk, Headroom, CarriedRate and UtilisationLimit are for the other
// keys, and a latency target and [Advice.Apply] judge only those too.
type Containment struct {
	// Keys lists the keys that each take a consumer above the target by themselves, largest first.
	Keys []HotKey `json:"keys"`

	// Lagging is how many of those keys need a whole consumer or more at today's peak, so that their lag grows.
	Lagging int `json:"lagging"`

	// OtherRate is the peak rate of all other records together.
	OtherRate float64 `json:"otherRate"`

	// OtherP99Seconds is the simulated p99 latency of those other records.
	OtherP99Seconds float64 `json:"otherLatencyP99Seconds"`
}

// partitions returns those of the keys. The containment may be nil.
func (c *Containment) partitions() (list []int) {
	for _, k := range cmp.Or(c, new(Containment)).Keys {
		list = append(list, k.Partitions...)
	}
	return list
}

// A Prospect says whether isolating a key that is too large would protect the other keys, and if not, why not. See
// [Oversized.Isolation] and [Containment].
type Prospect string

// These are the prospects. With those whose names start with Needs, isolation would work if the demand lacked the named limit.
const (
	// Contains means that isolation works. Set Demand.Choice to [Isolated] to get that plan.
	Contains Prospect = "contains"

	// MovesKeys means that isolation would move keys, which a compacted or joined topic does not allow.
	MovesKeys Prospect = "moves-keys"

	// NeedsSameCount means that Demand.To adds partitions, for which the producers would have to stop.
	NeedsSameCount Prospect = "needs-same-count"

	// NeedsConsumers means that Demand.MaxConsumers does not allow a consumer for each partition.
	NeedsConsumers Prospect = "needs-consumers"

	// AboveWriteLimit means that a partition would exceed its write limit. The records would then pile up in the producers,
	// which all keys share.
	AboveWriteLimit Prospect = "above-write-limit"

	// TooManyKeys means that more keys are too large than the topic can isolate.
	TooManyKeys Prospect = "too-many-keys"

	// OthersTooBusy means that the consumers of the other keys would be above the target.
	OthersTooBusy Prospect = "others-too-busy"

	// OthersTooSlow means that the other keys would miss the latency target, or fail in their simulation.
	OthersTooSlow Prospect = "others-too-slow"

	// NeedsSameCountAndConsumers means that both NeedsSameCount and NeedsConsumers apply.
	NeedsSameCountAndConsumers Prospect = "needs-same-count-and-consumers"
)

// A flood divides the traffic into the keys that are too large, and the others.
type flood struct {
	confirmer
	keys   []keyload.TopKey // largest first
	others confirmer
}

// flood returns nil unless a key that a table can list fills its thread today, and the traffic has other records.
func (cf confirmer) flood() *flood {
	// The peaks are those of the estimate, so that a key is a flood here only if it is one for Advice.Oversized.
	tooLarge := map[int]bool{}
	for _, k := range cf.otherKeys().TooLarge {
		tooLarge[k.Key] = true
	}
	keys := slices.DeleteFunc(slices.Clone(cf.traffic.Top), func(k keyload.TopKey) bool { return !tooLarge[k.Key] })
	if len(keys) == 0 || !cf.lagsToday(keys[0]) {
		return nil
	}
	f := &flood{confirmer: cf, keys: keys}
	others, remains := cf.without(f.has)
	if !remains {
		return nil
	}
	f.others = newConfirmer(others, cf.runs.background)
	f.others.isNew = false // Each partition has its own consumer, so there is no group to select.
	return f
}

func (m model) lagsToday(k keyload.TopKey) bool {
	return k.Peak/m.demand.growth() >= weights.fullKey*m.demand.ConsumerRate
}

func (f *flood) has(key int) bool {
	return slices.ContainsFunc(f.keys, func(k keyload.TopKey) bool { return k.Key == key })
}

// contain is for a demand that has no other plan. It makes a remedy feasible if the user has accepted the overload, with the
// choice [Isolated] or with the deployed plan. The prospect is empty if isolation is not in question. An
// isolation that would work, but is not accepted, is returned as contained.
func (cf confirmer) contain(ctx context.Context, remedies []*remedy) (prospect Prospect, contained *remedy, err error) {
	d, f := cf.demand, cf.flood()
	if f == nil {
		return "", nil, nil
	}
	for _, r := range remedies {
		var others *remedy
		switch {
		case !d.selects(r.choice):
		case r.choice == Today && f.isContainedToday():
			others, prospect, err = f.try(ctx, Today, cf.today())
		case r.choice == Isolated:
			others, prospect, err = f.search(ctx)
		}
		if err != nil {
			return "", nil, err
		}
		if others != nil && (r.choice == Today || d.Choice == Isolated) {
			return prospect, nil, f.accept(ctx, r, others)
		}
		if others != nil {
			contained = &remedy{choice: r.choice}
			f.adopt(contained, others)
		}
	}
	return prospect, contained, nil
}

// isContainedToday reports whether the deployed plan has accepted the overload of all these keys.
func (f *flood) isContainedToday() bool {
	d := f.demand
	if d.Base == nil || d.groupToday() < d.Partitions || f.forbids(Today) != "" {
		return false
	}
	accepted := f.layoutToday.isolatedOn(d.Base.Contained)
	return !slices.ContainsFunc(f.keys, func(k keyload.TopKey) bool { return !accepted(k.Key) })
}

// isolatedOn returns a function that reports whether a deployed routing isolates a key on one of some partitions.
func (a allocation) isolatedOn(partitions []int) func(key int) bool {
	return func(key int) bool {
		if a.isolation == nil || len(a.fixed[key]) != 1 {
			return false
		}
		own := a.fixed[key][0]
		return a.isolation.isolated[own] && slices.Contains(partitions, own)
	}
}

// search returns the smallest setup that suits the other keys, with their figures. Without one, the prospect says why.
func (f *flood) search(ctx context.Context) (others *remedy, prospect Prospect, err error) {
	d := f.demand
	switch given := cmp.Or(d.Partitions, d.To); {
	case d.KeysMustStay():
		return nil, MovesKeys, nil
	case d.To > given:
		return f.searchWithout(ctx, NeedsSameCount, func(d *Demand) { d.To = 0 })
	case cmp.Or(d.MaxConsumers, given) < given:
		return f.searchWithout(ctx, NeedsConsumers, func(d *Demand) { d.MaxConsumers = 0 })
	}
	prospect = TooManyKeys
	for _, n := range f.partitionCounts() {
		for threads := range sizes(d.threadsToday(), d.mostThreads(), 1) {
			for _, a := range f.isolations(n, threads) {
				if others, prospect, err = f.try(ctx, Isolated, a); others != nil || err != nil {
					return others, prospect, err
				}
				if prospect != OthersTooBusy { // A longer list would leave the other keys fewer consumers.
					break
				}
			}
		}
	}
	return nil, prospect, nil
}

// searchWithout is for a limit of the demand that rules out isolation. It blames that limit only if there would be a plan
// without it, because the user will try that next. Otherwise it returns the reason that would remain.
func (f *flood) searchWithout(ctx context.Context, limit Prospect, lift func(*Demand)) (*remedy, Prospect, error) {
	_, remaining, err := with(f.confirmer, lift).flood().search(ctx)
	switch remaining {
	case Contains:
		return nil, limit, err
	case NeedsConsumers:
		return nil, NeedsSameCountAndConsumers, err
	}
	return nil, remaining, err
}

// partitionCounts returns today's count or, for a new topic, the count that the other keys would get in count.go. The next
// one follows, for real keys that collide and for a latency target.
func (f *flood) partitionCounts() []int {
	d := f.demand
	if given := cmp.Or(d.Partitions, d.To); given > 0 {
		return []int{given}
	}
	first := f.firstCarrying(d.threadsToday())
	if first > weights.plainPartitions && d.mostThreads() > d.threadsToday() {
		first = max(weights.threadedPartitions, f.firstCarrying(d.mostThreads()))
	}
	staffed := with(f.space, func(d *Demand) { d.MaxPartitions = min(d.MaxPartitions, cmp.Or(d.MaxConsumers, MaxPartitions)) })
	counts := staffed.countsFrom(first)
	return counts[:min(2, len(counts))]
}

// firstCarrying is like firstCount for the other keys.
func (f *flood) firstCarrying(threads int) int {
	for _, n := range f.demand.listedCounts() {
		for _, a := range f.isolations(n, threads) {
			if n-len(f.keys) >= f.others.demand.countCap() || (counter{f.others.space}).carried(a) >= (counter{f.others.space}).requiredRate(Isolated) {
				return n
			}
		}
	}
	return MaxPartitions
}

// isolations returns the lists of keys to try on n partitions that each have a consumer. The first is that of package
// sizing. For generated keys, its length is only the median over key sets, so longer lists follow.
func (f *flood) isolations(n, threads int) (list []allocation) {
	most := min(sizing.MostIsolated(n), sizing.MaxListed)
	if len(f.keys) > most {
		return nil
	}
	a := keyHash(n)
	a.threads = threads
	lengths := []int{max(len(f.keys), len(f.withTable(a, f.fittingFor(Isolated, a)).table))}
	if f.dependsOnKeySet(a) {
		const stepDivisor = 4 // Every length up to 8 is tried. Each takes a pass over the key sets.
		lengths = slices.Collect(sizes(lengths[0], most, stepDivisor))
	}
	ranked := slices.Concat(f.keys, slices.DeleteFunc(slices.Clone(f.traffic.Top), func(k keyload.TopKey) bool { return f.has(k.Key) }))
	for _, length := range within(lengths, 1, min(most, len(ranked))) {
		list = append(list, f.isolate(a, ranked[:length]))
	}
	return list
}

// try returns what an allocation does for the other keys, or nil with the reason why that is not enough.
func (f *flood) try(ctx context.Context, choice Choice, a allocation) (*remedy, Prospect, error) {
	a.keySet = nil // The other keys have their median under another key set.
	r := &remedy{choice: choice, candidate: f.others.judge(choice, a), ceiling: f.ceiling}
	switch {
	case !f.others.withinLimit(r.candidate):
		return nil, OthersTooBusy, ctx.Err()
	case f.writeUtilisation(a) > 1:
		return nil, AboveWriteLimit, ctx.Err()
	}
	if err := f.others.confirm(ctx, r, 0); err != nil || r.obstacle != "" {
		return nil, OthersTooSlow, err
	}
	return r, Contains, nil
}

// accept makes a remedy feasible, with the setup that has been found for the other keys.
func (f *flood) accept(ctx context.Context, r, others *remedy) (err error) {
	f.adopt(r, others)
	r.obstacle = ""
	r.simulated, err = f.simulator().simulate(ctx, r.allocation, f.demand.Seed).result()
	return err
}

// adopt gives a remedy the setup and the figures of the other keys.
func (f *flood) adopt(r, others *remedy) {
	a := others.allocation
	a.keySet = nil
	r.candidate = f.judge(r.choice, a)
	r.risk, r.cost, r.terms = others.risk, others.cost, others.terms
	r.flood, r.others = f, others
}

// describeFlood replaces those figures of a plan that are for the other keys.
func (de describer) describeFlood(out *Proposal, f *flood, others *remedy) {
	c := &Containment{OtherRate: f.others.demand.designRate(), OtherP99Seconds: p99(others.simulated)}
	a := others.allocation
	a.keySet = nil
	partitionsOf := a.router(f.traffic.Digests)
	for _, k := range f.keys {
		c.Keys = append(c.Keys, f.hotKey(k.Key, k.Peak, partitionsOf(k.Key)))
		if f.lagsToday(k) {
			c.Lagging++
		}
	}
	if f.dependsOnKeySet(a) && a.table != nil && !f.isNew {
		// In other key sets, the listed keys would keep other partitions. No consumer nears this limit, so no key is added.
		sameKeys := Fit{LimitShare: 2, Consumers: a.consumers, Threads: a.threads, AtLeast: len(a.table)}
		a.fitting = sameKeys.fitting(Isolated, f.demand, a.partitions)
		de.rollout.addSwitch(out, a, nil)
	}
	out.Containment, out.Variation = c, Variation{}
	out.OtherUtilisation = &others.utilisation
	out.Headroom = margins{f.others.model}.headroom(others.candidate)
	out.CarriedRate = counter{f.others.space}.carried(others.allocation)
	out.UtilisationLimit = f.demand.Utilisation
	out.KeepsOrder = out.RecordsMovedShare == nil || *out.RecordsMovedShare == 0
}

// others returns the model of later traffic without the keys that the first plan contains. It reports whether any key is left.
func (a *Advice) others(m model, alloc allocation) (model, bool) {
	return m.without(alloc.isolatedOn(a.Plans[0].Containment.partitions()))
}
