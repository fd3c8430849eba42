package bench

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file describes a replication to package keyload, for the figures that follow from the rates of the keys: the balance of
// a router without state, the bounds, and the cost of the switch from today's routing.

// groupOn returns the experiment's consumers for a layout, of which the main group has so many.
func (e *Experiment) groupOn(l routers.Layout, consumers int) keyload.Group {
	g := keyload.Group{Threads: max(1, e.Group.Threads), Rate: e.threadRate()}
	switch {
	case e.Group.ParallelPartitions:
		g.Owners = keyload.EachAlone(l.Slots()).Owners
	case len(l) == 1:
		g.Owners = e.Group.Assignor.Owners(l.Slots(), consumers)
	default:
		present := slices.Repeat([]bool{true}, consumers+separateConsumers(l))
		// The consumers without a partition get no number, because there can be very many.
		owners := ownersFunc(e.Group.Assignor, assignor.NewGroup(1))(l, consumers, present)
		busy := slices.Compact(slices.Sorted(slices.Values(owners)))
		for _, owner := range owners {
			number, _ := slices.BinarySearch(busy, owner)
			g.Owners = append(g.Owners, number)
		}
	}
	return g
}

// consumersOn returns the size of the main group for which a table on so many partitions is made. That is the smallest size
// that the experiment states while the topic has that count, or else the one that the group had before.
func (e *Experiment) consumersOn(partitions int) int {
	start := Change{Partitions: e.Topic.Partitions, Consumers: e.Group.Consumers}
	var count, before int
	var stated []int
	for _, c := range slices.Concat([]Change{start}, e.Changes) {
		count = cmp.Or(c.Partitions, count)
		switch {
		case c.Consumers == 0:
		case count == partitions:
			stated = append(stated, c.Consumers)
		case count < partitions:
			before = c.Consumers
		}
	}
	if stated == nil {
		return cmp.Or(before, start.Consumers)
	}
	return slices.Min(stated)
}

// separateConsumers counts the consumers of the topics that have a group of their own.
func separateConsumers(l routers.Layout) (consumers int) {
	for _, topic := range l[1:] {
		consumers += topic.Consumers
	}
	return consumers
}

// groupToday returns the consumers that have built the backlog at the switch.
func (e *Experiment) groupToday() keyload.Group {
	return e.groupOn(routers.Layout{{Partitions: e.PartitionsToday}}, e.consumersToday)
}

// group returns the consumers of one of the replication's phases, with what the strategy changes for them.
func (t *replication) group(phase int) keyload.Group {
	e, layout := t.spec.Experiment, t.producers.layout(phase)
	consumers := e.Group.Consumers
	for _, c := range e.Changes {
		if phase > 0 && c.Consumers > 0 {
			consumers = c.Consumers
		}
	}
	k := t.config.Kafka
	if k != nil && k.Share { // Each partition has this many members, and its records can use all of them.
		n := layout.Slots()
		g := e.groupOn(layout, min(n, t.config.Members))
		g.Threads = max(1, t.config.Members/n)
		g.Unordered = true
		return g
	}
	g := e.groupOn(layout, consumers)
	if k != nil {
		g.Threads = max(1, k.Concurrency)
	}
	g.Unordered = dropsKeys(t.strategy)
	return g
}

// hasStableGroup reports whether the group of the replication is that of [replication.group] throughout, so that its utilisation
// follows from the loads.
func (t *replication) hasStableGroup() bool {
	e, k := t.spec.Experiment, t.config.Kafka
	// Otherwise chance decides which members of a share group read two partitions.
	n := e.Topic.Partitions
	whole := k == nil || !k.Share || t.config.Members <= n || t.config.Members%n == 0
	return whole && len(e.Changes) == 0 && len(e.Group.Stops) == 0 && len(e.Group.Speeds) == 0
}

// isStateless reports whether the loads of a phase follow from the rates of the keys.
func (t *replication) isStateless(p *phase) bool {
	if p.observed != nil && hasNullKeys(t.spec.Traffic) { // A survey does not cover the records without a key.
		return false
	}
	for key := range t.stream.keys.Len() {
		if p.slotsOf(key) == nil && t.stream.hashes(t.spec.Topic.Client, key) {
			return false
		}
	}
	return true
}

// unkeyed returns keyload.Routing.Unkeyed for the router of a phase. Its first call routes records, and so changes the
// router's state.
func (t *replication) unkeyed(p *phase, load *keyload.Traffic) []float64 {
	if load.Mean.Unkeyed == 0 || !hasNullKeys(t.spec.Traffic) {
		return keyload.Keyless(p.slots).Unkeyed
	}
	if p.unkeyed != nil {
		return p.unkeyed
	}
	p.unkeyed = keyload.Even(p.slots, p.reached(t.unkeyedProbes(p)))
	return p.unkeyed
}

// unkeyedProbes returns enough records without a key to reach every slot that such records can have. Each call gives later times.
func (t *replication) unkeyedProbes(p *phase) routers.Batch {
	// Each record fills a batch, so that a sticky client moves on. It then misses a partition once in 160,000 cases.
	const recordsPerSlot, fullBatch = 12, 1 << 30
	b := t.stream.probes(slices.Repeat([]int32{routers.NullKey}, recordsPerSlot*p.slots), p.probes)
	b.Bytes = slices.Repeat([]int32{int32(min(t.spec.Unkeyed.BatchBytes, fullBatch))}, b.Len())
	for i := range b.Time { // Other sticky clients move on after some time.
		b.Time[i] += int64(p.probes+i) * int64(time.Minute)
	}
	p.probes += b.Len()
	return b
}

// reached routes a batch, and returns its distinct slots.
func (p *phase) reached(b routers.Batch) (reached []int) {
	slots := make([]int32, b.Len())
	p.route(&b, slots)
	slices.Sort(slots)
	for _, slot := range slices.Compact(slots) {
		reached = append(reached, int(slot))
	}
	return reached
}

// routing returns where a phase sends the keys, or nil if only the records can show that.
func (t *replication) routing(p *phase, load *keyload.Traffic) *keyload.Routing {
	switch {
	case dropsKeys(t.strategy):
		return keyload.Keyless(p.slots)
	case !t.isStateless(p), followsRates(t.strategy) && t.spec.hasOtherWindows():
		return nil
	}
	return load.Route(inStream(load, p.slotsOf), t.unkeyed(p, load))
}

// change returns the parts of a switch that do not depend on the keys.
func (t *replication) change() keyload.Change {
	if t.config.Kafka == nil {
		return keyload.Change{}
	}
	return keyload.Change{Transit: t.config.Kafka.Transit().Seconds()}
}

// switchCost returns the cost of a switch from today's routing, once the run is over. The utilisation is that of the run,
// and applies only without a routing.
func (t *replication) switchCost(load *keyload.Traffic, routing *keyload.Routing, utilisation float64) keyload.Cost {
	e, keys := t.spec.Experiment, t.producers.keys
	if routing == nil { // Otherwise the router has said where every key goes.
		keys.probe()
	}
	var moves func(key int) bool
	if keys.keys != nil || dropsKeys(t.strategy) || e.Topic.Partitions != e.PartitionsToday { // Otherwise this saves a pass.
		moves = keys.moves
	}
	return t.costOf(load, keyload.Setup{Routing: routing, Group: t.group(len(t.producers.phases) - 1)}, utilisation, moves)
}

// costOf is like switchCost for any later setup. The function reports whether a key moves, and is nil if none does.
func (t *replication) costOf(load *keyload.Traffic, later keyload.Setup, utilisation float64, moves func(key int) bool) keyload.Cost {
	e := t.spec.Experiment
	from := t.stream.hashing(load, e.Topic.Client, e.PartitionsToday)
	c := t.change()
	c.From = keyload.Setup{Routing: from, Group: e.groupToday()}
	c.To = later
	c.Moves = keyload.Moves{Large: make([]bool, len(load.Large)), Small: make([]float64, e.PartitionsToday)}
	if moves != nil {
		moves = inStream(load, moves)
		c.Moves = load.Moves(from.SlotsOf, e.PartitionsToday, moves)
	}
	c.Utilisation = utilisation
	if !e.Traffic.Replays() || !load.Whole {
		return load.Switch(c)
	}
	key := backlogKey{todayKey{load, e.Topic.Client, e.PartitionsToday}, e.consumersToday, c.From.Threads, c.From.Rate, e.Group.Assignor}
	waiting := once(t.stream, key, func() keyload.Waiting { return load.Backlog(c.From) })
	return load.Replayed(c, waiting, func(key int) bool { return moves != nil && moves(key) })
}

// These are keys for [once]. All strategies of a comparison start from the same routing and the same backlog.
type (
	todayKey struct {
		load       *keyload.Traffic
		client     *partition.Client
		partitions int
	}
	backlogKey struct {
		todayKey
		consumers, threads int
		rate               float64
		assignor           assignor.Assignor
	}
)

// fillCalculated sets the figures that follow from the rates, once the simulation has set its own.
func (t *replication) fillCalculated(r *Result) {
	load := t.stream.load(t.spec.Experiment, nil)
	r.Bound = t.bound(load)
	r.LargestKey = t.largestKey(load)
	r.SplitShare = t.producers.keys.splitShare(load)
	r.SplitObserved = t.producers.observes()
	t.extendOrder(r)
	if r.HotKeys != nil {
		r.HotKeys = new(max(*r.HotKeys, t.spec.followed.hot))
	}

	var cost keyload.Cost
	calculated := t.medians != nil && t.medians.balance != nil
	if m := t.medians; m != nil && m.cost != nil {
		cost = *m.cost
	} else {
		routing := t.routing(t.producers.last(), load)
		cost = t.switchCost(load, routing, r.Utilisation)
		// The noise of a run would set a row apart from a plan with the same routing, and could take it below the bound.
		if routing != nil && !routing.Keyless && load.HasKeys() && t.hasStableGroup() && !t.spec.keepNames && !t.holdsBack() {
			calculated = t.calculateBalance(r, load, keyload.Setup{Routing: routing, Group: t.group(0)})
		}
	}
	t.medians.fill(t, r)
	r.SplitsAnyKey = t.splitsAnyKey(r)
	if t.admitted != nil {
		r.Quotas = t.admitted.Quotas
	}
	if t.holdsBack() {
		calculated = t.calculateAdmitted(r, load)
		cost = cost.DrainingAt(r.Utilisation) // By the routing alone, the overload would go on.
	}
	if k := t.producers.keys; k.adapts() && t.spec.ofPeak > 0 { // Both shares are then of one window.
		cost.RecordsMoved = max(cost.RecordsMoved, k.shareInRun(k.splitByRecords))
	}
	t.raiseToBound(r)
	t.fillDelay(r, load, calculated)
	if load.HasKeys() {
		r.setCost(cost)
	}
}

// splitsAnyKey returns [Result.SplitsAnyKey], once the result has its SplitShare.
func (t *replication) splitsAnyKey(r *Result) bool {
	k := t.producers.keys
	if k.mayHaveMoreKeys && r.SplitShare < 1 {
		return true
	}
	// An observed router may decide at run time only where a new key goes, and then keep that key there.
	return k.adapts() && (!r.SplitObserved || r.SplitShare > 0)
}

// calculateBalance sets the balance of a routing, if the model has the period of the run.
func (t *replication) calculateBalance(r *Result, load *keyload.Traffic, s keyload.Setup) (done bool) {
	switch e := t.spec.Experiment; {
	case e.Traffic.Replays() && load.Whole && e.Warmup == 0:
		t.calculation = t.stream.calculate(e, load, s)
		b := load.Balance(s.Routing, s.Group)
		b.Utilisation = keyload.Highest(t.calculation.usages)
		t.setBalance(r, b)
	case t.stream.rates.Steady():
		t.calculation = t.stream.calculate(e, load, s)
		worst := keyload.Highest(t.calculation.usages)
		t.setBalance(r, keyload.Balance{Utilisation: worst, MeanUtilisation: worst, Imbalance: load.Imbalance(s.Routing)})
	default:
		return false
	}
	return true
}

func (r *Result) setCost(cost keyload.Cost) {
	r.KeysMovedShare, r.RecordsMovedShare = &cost.KeysMoved, &cost.RecordsMoved
	r.OvertakenRecords = new(int(math.Round(cost.Overtaken)))
	r.Switch = cost.Switch()
}

// raiseToBound corrects a simulated balance that is below the bound, although the bound applies. Only the noise of a run
// can do that: a key of 212% may send a little less, or its records may happen to take less time.
func (t *replication) raiseToBound(r *Result) {
	e, g := t.spec.Experiment, t.group(0)
	sameGroup := t.hasStableGroup() && r.ExtraPartitions == 0 && g.Threads == max(1, e.Group.Threads) && !g.Unordered
	if !sameGroup || r.SplitShare > 0 || r.SplitsAnyKey || t.holdsBack() || t.spec.keepNames || r.Imbalance == nil {
		return
	}
	raised := func(simulated, bound float64) float64 {
		const noise = 1.1 // A wider gap would be a fault, and must stay visible.
		if bound > noise*simulated {
			return simulated
		}
		return max(simulated, bound)
	}
	r.Utilisation = raised(r.Utilisation, r.Bound.Utilisation)
	if !t.config.Service.PerByte {
		r.Imbalance = new(raised(*r.Imbalance, r.Bound.Imbalance))
	}
}

// largestKey returns [Result.LargestKey].
func (t *replication) largestKey(load *keyload.Traffic) *KeyPeak {
	key, peak := load.Largest()
	if peak == 0 {
		return nil
	}
	return new(t.keyPeak(load, key, peak))
}

func (t *replication) keyPeak(load *keyload.Traffic, key int, peak float64) KeyPeak {
	if key == load.Null {
		return t.peakOf(partition.Name{}, load, peak)
	}
	return t.peakOf(t.stream.keyName(streamKey(load, key)), load, peak)
}

// peakOf describes the peak rate of a key or a tenant.
func (t *replication) peakOf(name partition.Name, load *keyload.Traffic, peak float64) KeyPeak {
	return KeyPeak{Key: name, Share: min(1, peak/load.PeakRate()), Utilisation: peak / t.spec.threadRate()}
}

// bound returns what no strategy can beat with the experiment's own group.
func (t *replication) bound(load *keyload.Traffic) metrics.Bound {
	e, keys := t.spec.Experiment, t.producers.keys
	g := e.groupOn(routers.Layout{{Partitions: e.Topic.Partitions}}, e.Group.Consumers)
	fastest := 1.0
	for _, s := range e.Group.Speeds { // The bound must hold whichever consumer gets the largest key.
		fastest = max(fastest, s.Factor)
	}
	g.Rate *= fastest
	b := load.MeanBound(g, e.target())
	if e.ofPeak > 0 { // The imbalance of a window is relative to the mean at the peak.
		b = load.Bound(g, e.target())
	}
	// If a user or a tenant has several keys, all of its records must share a thread to stay in order.
	var split int64
	for _, records := range keys.byEntity {
		share := float64(records) / float64(keys.records)
		utilisation := share * max(load.Mean.Total(), e.ofPeak*load.PeakRate()) / g.Rate
		b.Utilisation = max(b.Utilisation, utilisation)
		b.Imbalance = max(b.Imbalance, share*float64(e.Topic.Partitions))
		if utilisation > e.target() {
			split += records
		}
	}
	b.SplitShare = max(b.SplitShare, float64(split)/float64(max(1, keys.records)))
	return b
}

// setBalance replaces the balance of the run by a calculated one, and lets the findings about overload follow.
func (t *replication) setBalance(r *Result, b keyload.Balance) {
	r.Utilisation, r.MeanUtilisation = b.Utilisation, b.MeanUtilisation
	if t.config.Kafka != nil { // Only the simulation knows of fetches that are too small.
		r.MeanUtilisation = max(r.MeanUtilisation, float64(t.sim.KafkaStats().FetchBoundMax)/float64(t.config.Duration))
	}
	r.Utilisation = max(r.Utilisation, r.MeanUtilisation)
	t.setImbalance(r, b.Imbalance)

	explained := slices.ContainsFunc(r.Findings, func(f finding.Finding) bool {
		return f.Code == finding.FallsBehind || f.Code == finding.KeyExceedsThread || f.Code == finding.SmallFetches
	})
	if r.KeepsUp() {
		r.Findings = slices.DeleteFunc(r.Findings, func(f finding.Finding) bool {
			return f.Code == finding.FallsBehind || f.Code == finding.KeyExceedsThread && r.Utilisation <= 1
		})
	} else if !explained && !r.Livelock {
		r.add(finding.Finding{Code: finding.FallsBehind})
	}
}

// setImbalance sets the imbalance in the unit of the consumers, and in the other unit if all keys have the same sizes.
func (t *replication) setImbalance(r *Result, imbalance float64) {
	if r.Imbalance == nil { // The run had no records.
		return
	}
	sameSizes := t.spec.Traffic.Sizes != nil || t.stream.isGenerated != nil
	inBytes := t.config.Service.PerByte
	if r.BytesImbalance != nil && (inBytes || sameSizes) {
		r.BytesImbalance = &imbalance
	}
	if !inBytes || sameSizes {
		r.Imbalance = &imbalance
	}
	if r.ImbalanceFloor != nil {
		r.ImbalanceFloor = new(min(*r.ImbalanceFloor, *r.Imbalance))
	}
}
