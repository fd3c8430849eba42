package bench

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"

	"gonum.org/v1/gonum/floats/scalar"
	"gonum.org/v1/gonum/stat"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file evaluates a strategy over many key sets, which are random renamings of the generated keys; see package keysets. A
// router without state is built for the large keys of each key set, and its loads are calculated. Any other router is given
// the actual records, which takes longer, and so gets only a few key sets. Either way, the replication is then simulated with
// a key set that is near the median.

// medians holds the figures of a strategy over all key sets, and the key set to simulate.
type medians struct {
	stream   *sharedStream     // with a key set that is near the median
	strategy strategy.Strategy // to run in place of the experiment's; see study.sized
	keySets  int
	outcomes keyload.Outcomes // over the key sets and the assignments together; nil if the group has only one assignment

	balance   *keysets.Summary // nil if the utilisation comes from the simulation
	delay     metrics.Delay    // set with the balance, and without the tenants
	median    *calculation     // set with the balance, for the key set that has the median utilisation
	imbalance *float64         // used if balance is nil; nil if the imbalance comes from the simulation too
	cost      *keyload.Cost    // nil if partitions are added, because the simulation then shows the cost of that change
	today     *keysets.Today   // set if the cost comes from the simulation, but must start from the backlog of all other strategies
	split     *float64         // nil unless the router decides at run time which keys it splits
	diverted  *float64         // the mean share of the records; nil unless the strategy is a [strategy.Diverter]
}

// renames reports whether a replication's strategy is evaluated over key sets, instead of with the keys' original names.
func (s *sharedStream) renames(spec replicationSpec) bool {
	hasOwnWindow := (spec.ofPeak > 0 || spec.inWindows()) && spec.recording().Bursty
	return s.isGenerated != nil && !spec.keepNames && !spec.KeysRenamed && !hasOwnWindow
}

// mediansFor returns the medians of a replication's strategy, or nil if the keys keep their names. They are calculated once
// for all replications of that strategy in a pass, which differ only in their timing.
func (s *sharedStream) mediansFor(ctx context.Context, spec replicationSpec) (*medians, error) {
	if !s.renames(spec) {
		return nil, nil
	}
	type key struct {
		*Experiment
		strategy int
	}
	return onceOrError(s, key{spec.Experiment, spec.strategy}, func() (*medians, error) {
		st, err := newStudy(s, spec)
		if err != nil || len(st.Large) == 0 { // Without a hashed key, no name matters.
			return nil, err
		}
		m, err := st.run(ctx)
		// A caller's partitioner may reject renamed keys, so keep the names. Any real fault will recur in the simulation.
		if _, refused := errors.AsType[*partition.Fault](err); refused {
			return nil, nil
		}
		return m, err
	})
}

// A study evaluates one strategy over the key sets.
type study struct {
	*keysets.Sets
	generated *deployment // with the keys' original names
	spec      replicationSpec

	// sized is set for a strategy that measures the tenants to find its size. That takes a pass over all records, so it
	// keeps the size that it has with the original names, unless its records are routed anyway. See also fixSize.
	sized       strategy.Strategy
	fitsLoads   bool // the strategy has asked for the loads of the partitions
	hashesNames bool // the strategy hashes the names of tenants

	rates map[int]*traffic.Rates // of the large keys and their probes, by the length of that table
}

func newStudy(s *sharedStream, spec replicationSpec) (*study, error) {
	spec.onlyRoutes = true
	st := &study{spec: spec, rates: map[int]*traffic.Rates{}}
	var named []int
	measures := false
	info := streamInfo(spec, s)
	info.OnNamedKey = func(key int) { named = append(named, key) }
	peaks := info.Peaks
	info.Peaks = sync.OnceValue(func() *traffic.Peaks {
		watched := *peaks()
		watched.Hashed = func(n int) [][]float64 {
			st.fitsLoads = true
			return peaks().Hashed(n)
		}
		return &watched
	})
	measure := info.TenantPeaks
	info.TenantPeaks = func() *strategy.TenantPeaks {
		measures = true
		return measure()
	}
	if info.Tenants != nil {
		info.Tenants = new(*info.Tenants)
		info.Tenants.Alias = func(tenant int) string {
			st.hashesNames = true
			return s.tenants.Names[tenant]
		}
	}
	var err error
	if st.generated, err = deploy(spec, s, nil, info); err != nil {
		return nil, err
	}
	if measures {
		st.sized = st.generated.strategy
	}
	slices.Sort(named)
	st.Sets = s.keySets(spec.Experiment, slices.Compact(named))
	return st, nil
}

// fixSize gives the strategy the size that has the median number of slots over some key sets. A result describes one consumer
// group, but a separate topic can need two consumers with one key set, and four with another.
func (st *study) fixSize() (err error) {
	const keySets = 51 // Each takes a table. With fewer, chance would more often decide between two sizes.
	var deployments []*deployment
	for i := range min(keySets, cmp.Or(st.Limit, keySets)) {
		info := st.reducedInfo(keysets.Set{Index: i}, st.Table(i), func(position int) int { return st.Large[position] })
		d, err := deploy(st.spec, st.generated.stream, nil, info)
		if err != nil {
			return err
		}
		deployments = append(deployments, d)
	}
	slices.SortStableFunc(deployments, func(a, b *deployment) int {
		return cmp.Or(a.config.Layout.Slots()-b.config.Layout.Slots(), a.producers.hotKeyCount()-b.producers.hotKeyCount())
	})
	st.sized, st.fitsLoads = deployments[len(deployments)/2].strategy, false
	st.generated, err = deployRoutes(st.spec, st.generated.stream, st.sized)
	return err
}

func (st *study) run(ctx context.Context) (m *medians, err error) {
	defer fault.Recover(&err)
	if st.fitsLoads && len(st.generated.config.Layout) > 1 {
		if err := st.fixSize(); err != nil {
			return nil, err
		}
	}
	d := st.generated
	treatsSmallKeys := d.producers.hotKeyCount() > len(st.Large)
	stateless := d.prober().isStateless(&d.producers.phases[0])
	if stateless && st.hashesNames && d.producers.observes() { // Every function gets the tenants' names, but few hash them.
		if st.hashesNames, err = st.dependsOnTenantNames(); err != nil {
			return nil, err
		}
	}
	if dropsKeys(d.strategy) || stateless && !st.hashesNames && !treatsSmallKeys {
		if m, err = st.calculate(ctx); !errors.Is(err, keysets.ErrNeedsRecords) {
			return m, err
		}
	}
	return st.route(ctx)
}

// dependsOnTenantNames reports whether a router without state puts any key elsewhere if only the tenants are renamed.
func (st *study) dependsOnTenantNames() (bool, error) {
	stream, before := st.generated.stream, &st.generated.producers.phases[0]
	after, _, err := st.build(streamInfo(st.spec, stream.named(0, stream.keys)))
	if errors.Is(err, keysets.ErrNeedsRecords) { // Even the topics differ.
		return true, nil
	} else if err != nil {
		return false, err
	}
	for key := range stream.keys.Len() {
		if !slices.Equal(before.slotsOf(key), after.slotsOf(key)) {
			return true, nil
		}
	}
	return false, nil
}

// today returns plain hashing on today's topic, from which all strategies start.
func (st *study) today() *keysets.Today {
	e, change := st.spec.Experiment, newRollout(st.generated).change
	g := e.groupToday()
	return once(st.generated.stream, [2]any{e.backlogKey(st.Traffic, g), change.Transit}, func() *keysets.Today {
		return st.StudyHashed(st.Digests, e.PartitionsToday, keysets.Most).Today(g, change)
	})
}

// under returns the stream with its keys renamed as in a key set.
func (st *study) under(m keysets.Set) *sharedStream {
	stream := st.generated.stream
	return stream.named(m.Index, st.Renamed(stream.keys, m, st.spec.maxPartitions(), nil))
}

// setup returns the first router of the strategy, which must have no state.
func (st *study) setup(ctx context.Context) (keysets.Setup, error) {
	d, first := st.generated, &st.generated.producers.phases[0]
	if dropsKeys(d.strategy) {
		return keysets.Keyless(first.slots), nil
	}
	build := func(m keysets.Set, keys *keytable.Table, keyOf func(int) int) (keysets.Placer, error) {
		p, hotKeys, err := st.build(st.reducedInfo(m, keys, keyOf))
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return keysets.Placer{}, err
		}
		return keysets.Placer{Slots: p.slotsOf, Unkeyed: d.prober().unkeyed(p, st.Traffic), HotKeys: hotKeys}, nil
	}
	generated := func(key int) int { return first.slotsOf(key)[0] }
	return st.Probed(keysets.Setup{Partitions: first.partitions, Fitted: st.fitsLoads, Generated: generated}, first.slots, build)
}

// calculate returns the medians of a router without state.
func (st *study) calculate(ctx context.Context) (*medians, error) {
	d, group := st.generated, st.generated.group(0)
	setup, err := st.setup(ctx)
	if err != nil {
		return nil, err
	}
	routings, err := st.Study(setup, keysets.Most)
	if err != nil {
		return nil, err
	}
	m := &medians{stream: d.stream, strategy: st.sized}
	if len(d.producers.phases) == 1 && !st.spec.loadsOnly {
		m.cost = new(st.today().Switch(routings, group))
	}
	if dropsKeys(d.strategy) { // The key sets have mattered only for today's backlog.
		return m, nil
	}
	trials, assignments := routings, d.assignments()
	if assignments != nil {
		trials = routings.Crossed(assignments)
	}
	balances := trials.Balances(group)
	if assignments != nil {
		m.outcomes = trials.Outcomes(balances)
	}
	summary := keysets.Summarise(balances)
	group = trials.GroupIn(summary.Nearest[0], group)
	for i, trial := range summary.Nearest {
		summary.Nearest[i] = trial % routings.Len()
	}
	typical, err := st.Typical(setup, group, summary)
	if err != nil {
		return nil, err
	}
	m.stream, m.keySets = st.under(typical), routings.Len()
	if d.hasStableGroup() {
		m.balance = &summary
		median := keyload.Setup{Routing: routings.Routing(summary.Nearest[0]), Group: group}
		m.median = d.stream.calculate(st.spec.Experiment, st.Traffic, median)
		if !st.spec.loadsOnly {
			m.delay = trials.Delay(d.stream.others(st.spec.Experiment, st.Traffic), group)
		}
	}
	return m, st.confirm(m.stream, group, summary)
}

// confirm returns [keysets.ErrNeedsRecords] unless the router for all keys of a typical stream is near the medians. A strategy
// that fits every key into the gaps of the others does not do for the whole table what it does for a part.
func (st *study) confirm(typical *sharedStream, g keyload.Group, s keysets.Summary) (err error) {
	p := &st.generated.producers.phases[0]
	if typical.keys != st.generated.stream.keys { // Otherwise the names cannot sway the loads, and that router is the same.
		if p, _, err = st.build(streamInfo(st.spec, typical)); err != nil {
			return err
		}
		if !(prober{st.spec.Experiment, typical}).isStateless(p) {
			return keysets.ErrNeedsRecords
		}
	}
	// The small keys can be unlucky with their original names, but hardly by this much beyond the range of all key sets.
	const slack = 1.1
	u := st.InWindows(st.Route(p.slotsOf, st.generated.prober().unkeyed(p, st.Traffic)), g)
	if u < s.Utilisation.Low/slack || u > s.Utilisation.High*slack {
		return keysets.ErrNeedsRecords
	}
	return nil
}

// build returns the first router of the strategy for a stream.
func (st *study) build(info strategy.StreamInfo) (_ *phase, hotKeys int, err error) {
	s, err := sized(cmp.Or(st.sized, st.spec.Strategies[st.spec.strategy]), info)
	if err != nil {
		return nil, 0, err
	}
	p := producers{phases: []phase{{partitions: st.spec.Topic.Partitions}}}
	if err := p.buildRouters(s, info, false, surveyor{st.generated.stream, st.spec.assumed}.observe); err != nil {
		return nil, 0, err
	}
	if !slices.Equal(p.layout(0), st.generated.producers.layout(0)) { // The group would differ between the key sets.
		return nil, 0, keysets.ErrNeedsRecords
	}
	return &p.phases[0], p.hotKeyCount(), nil
}

// reducedInfo describes a stream that has only the large keys of a key set, and some probes without records.
func (st *study) reducedInfo(m keysets.Set, keys *keytable.Table, keyOf func(i int) int) strategy.StreamInfo {
	stream := st.generated.stream
	info := streamInfo(st.spec, stream)
	info.Keys = keys
	if st.rates[keys.Len()] == nil {
		st.rates[keys.Len()] = stream.rates.Select(st.Large, keys.Len())
	}
	info.Rates = st.rates[keys.Len()]
	if info.Tenants != nil {
		info.Tenants = new(*info.Tenants)
		info.Tenants.Owner = func(i int) (int32, bool) { return stream.tenants.Owner(keyOf(i)) }
	}
	info.Peaks = sync.OnceValue(func() *traffic.Peaks { return st.PeaksUnder(m) })
	return info
}

const (
	// routedKeySets is the number of key sets whose records are routed. Each takes about a third of a simulation.
	routedKeySets = 9
	// routedRecords limits the records of those key sets together, which then take about half a second. A comparison of the
	// usual length gets all of them, and a longer run fewer.
	routedRecords = 3_600_000
)

// route returns the medians of any router, from the records of a few key sets.
func (st *study) route(ctx context.Context) (*medians, error) {
	d, e, n := st.generated, st.spec.Experiment, st.spec.Topic.Partitions
	hashed := st.StudyHashed(st.Digests, n, keysets.Most)
	const slowPartitions = 1000 // The state of a router for so many no longer fits a cache, and a record takes twice as long.
	most := int(min(routedRecords/max(1, e.Traffic.Records()*(1+float64(n)/slowPartitions)), routedKeySets))
	if large, small := st.Matter(e.maxPartitions()); !large && !small && !st.hashesNames {
		most = 1
	}
	sample := hashed.Sample(e.groupOn(routers.Layout{{Partitions: n}}, e.Group.Consumers), most)
	if len(sample) == 1 && routers.Adapts(d.producers.last().router) && d.assignments() == nil { // The run has the same records.
		m := &medians{stream: st.under(sample[0]), keySets: 1}
		if len(d.producers.phases) == 1 {
			m.today = st.today()
		}
		return m, nil
	}
	var balances []keyload.Balance
	var costs []keyload.Cost
	var splits, diverted []float64
	var outcomes []keyload.Outcome
	for _, m := range sample {
		routed, err := deployRoutes(st.spec, st.under(m), nil)
		if err != nil {
			return nil, err
		}
		j, err := st.judge(ctx, routed)
		if err != nil {
			return nil, err
		}
		costs = append(costs, j.cost)
		balances = append(balances, j.balance)
		outcomes = append(outcomes, j.outcomes...)
		if routed.producers.keys.adapts() { // The router splits the keys that it moves, and those are a mean too.
			splits = append(splits, routed.producers.keys.splitShare(st.Traffic))
		}
		if routed.producers.diverted != nil {
			diverted = append(diverted, routed.producers.diverted.share())
		}
	}
	summary := keysets.Summarise(balances)
	m, typical := &medians{keySets: len(sample), outcomes: keyload.Sorted(outcomes)}, summary.Nearest[0]
	if len(d.producers.phases) == 1 {
		m.imbalance = &summary.Imbalance.Median
		m.cost = new(st.today().WithBacklog(keysets.MeanCost(costs)))
	}
	if splits != nil {
		m.split = new(stat.Mean(splits, nil))
	}
	if diverted != nil {
		m.diverted = new(stat.Mean(diverted, nil))
	}
	// The ordering loss of an observed router includes test records, and so does not show which of the runs is typical.
	if splits != nil && !d.producers.observes() {
		// A router that holds a budget has the same utilisation with every key set, so choose by the ordering loss as well.
		for i, b := range balances {
			asBusy := scalar.EqualWithinRel(b.Utilisation, summary.Utilisation.Median, runNoise-1)
			if asBusy && math.Abs(splits[i]-*m.split) < math.Abs(splits[typical]-*m.split) {
				typical = i
			}
		}
	}
	m.stream = st.under(sample[typical])
	return m, nil
}

// A judgement holds the figures of a strategy under one key set.
type judgement struct {
	balance  keyload.Balance  // with the median of any outcomes
	outcomes keyload.Outcomes // nil if the group has only one assignment
	cost     keyload.Cost     // of rolling out the strategy
}

func (st *study) judge(ctx context.Context, d *deployment) (j judgement, err error) {
	d.producers.keys = newKeyTracker(d)
	routing, assignments := d.routing(d.producers.last(), st.Traffic), d.assignments()
	if routing != nil && len(d.producers.phases) == 1 { // The router needs all keys or tenants, but no records.
		j.balance = st.Balance(routing, d.group(0))
		if assignments != nil {
			j.outcomes = st.Outcomes(keyload.Setup{Routing: routing, Group: d.group(0)}, assignments)
		}
	} else if j.balance, j.outcomes, err = meterRecords(ctx, d, assignments); err != nil {
		return j, err
	}
	if j.outcomes != nil {
		j.balance.Utilisation = j.outcomes.Range().Median
		d.assign(j.outcomes.Typical())
	}
	j.cost = switchCost(d, st.Traffic, routing, j.balance.Utilisation)
	return j, nil
}
