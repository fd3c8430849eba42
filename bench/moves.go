package bench

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// A keyTracker finds the keys that a strategy moves from today's partitions, and those that it splits.
//
// A run of a minute has records of only a few of a million keys, and mostly of the large ones. So the tracker also
// asks the router where the other keys would go. The shares are then those of all keys, as in a plan.
type keyTracker struct {
	experiment *Experiment
	stream     *sharedStream
	strategy   strategy.Strategy
	phases     []phase // of the producers
	shareGroup bool
	today      []partition.Placement // by key
	members    keyMembers

	keys     []keyState // nil for plain hashing on one count, whose records show nothing new
	entities []keyState // nil unless order matters for users or tenants that are not the key
	byEntity []int64    // their records that have a key
	firstKey []int32    // by entity, the key of its first record; nil unless consumers have threads
	records  int64      // all of the run
	finished bool       // see finishObserving

	// mayHaveMoreKeys is set by splitShare if a recorded entity has several keys. One customer with two orders shows that any
	// other customer can get a second one.
	mayHaveMoreKeys bool
}

// A keyState holds what the records of a key, or of a user or tenant, have done.
type keyState struct {
	slot         int32 // 1 + the slot of its first record under the present router; 0 without one
	records      uint8 // up to probedRecords
	moved, split bool
	splitInTest  bool // test records have split the key; see finishObserving
}

// probedRecords is the fewest records from which a key is judged. With one, round robin would leave a key in place
// whenever that record reaches its partition by chance. More would make a router that detects hot keys take it for one.
const probedRecords = 2

func newKeyTracker(d *deployment) *keyTracker {
	e := d.experiment
	k := &keyTracker{
		experiment: e, stream: d.stream, strategy: d.strategy, phases: d.producers.phases,
		shareGroup: d.config.Kafka != nil && d.config.Kafka.Share,
		today:      d.stream.placements(e.Topic.Client, e.PartitionsToday),
	}
	if shouldDiffer(k.strategy) || len(k.phases) > 1 {
		k.keys = make([]keyState, len(k.today))
		if hasMergedKeys(e.Traffic, d.stream) {
			k.members = newKeyMembers(len(k.keys), e.Traffic.Keys, nil)
		}
	}
	if n := k.stream.Entities(); n > 0 {
		k.entities = make([]keyState, n)
		k.byEntity = make([]int64, n)
		if d.group(0).Threads > 1 {
			k.firstKey = make([]int32, n)
		}
	}
	return k
}

func (k *keyTracker) last() *phase { return &k.phases[len(k.phases)-1] }

// enterPhase forgets the slots. A key that follows added partitions has moved, but is not split.
func (k *keyTracker) enterPhase() {
	for _, states := range [][]keyState{k.keys, k.entities} {
		for i := range states {
			states[i].slot = 0
		}
	}
}

// add observes records that were routed during a phase.
func (k *keyTracker) add(p *phase, b *routers.Batch, slots []int32) {
	if period := k.experiment.SplitPeriod; period > 0 {
		n, _ := slices.BinarySearch(b.Time, int64(period))
		b, slots = new(b.Part(0, n)), slots[:n]
	}
	k.records += int64(b.Len())
	k.addKeys(p, b, slots)
	if k.entities == nil {
		return
	}
	for i, entity := range b.Entity {
		if key := b.Key[i]; key != routers.NullKey && entity >= 0 {
			s := &k.entities[entity]
			s.split = s.split || s.slot != 0 && s.slot != 1+slots[i] || k.splits(int(key))
			s.slot = 1 + slots[i]
			if k.firstKey != nil { // Threads keep only each key in order, even on one partition.
				if k.byEntity[entity] == 0 {
					k.firstKey[entity] = key
				}
				s.split = s.split || key != k.firstKey[entity]
			}
			k.byEntity[entity]++
		}
	}
}

// addKeys panics with a fault if a router splits a key after promising not to; see guarded.
func (k *keyTracker) addKeys(p *phase, b *routers.Batch, slots []int32) {
	if k.keys == nil {
		return
	}
	for i, key := range b.Key {
		// A merged key is judged by one of its members. With the records of all, it would be more likely to move than they are.
		if key == routers.NullKey || k.members.memberOf(key, b.Time[i]) > 0 {
			continue
		}
		s, slot := &k.keys[key], slots[i]
		if p.observed != nil {
			p.observed.real.add(key, slot)
		}
		s.records = min(s.records+1, probedRecords)
		if s.slot == 1+slot || s.split && s.moved && s.slot != 0 {
			continue
		}
		s.moved = s.moved || k.differs(p, int(key), []int{int(slot)})
		if s.slot == 0 {
			s.slot = 1 + slot
			continue
		}
		if _, fixed := routers.FixedSlot(p.router, int(key)); fixed || !routers.SplitsKey(p.router, int(key)) {
			const problem = "the key goes to partitions %d and %d, although the router has promised not to split it: " +
				"let Splits return true for such a key, and Fixed false"
			panic(p.fault(key, fmt.Sprintf(problem, s.slot-1, slot)))
		}
		s.split = true
	}
}

// differs reports whether slots are another place than a key has today.
func (k *keyTracker) differs(p *phase, key int, slots []int) bool {
	home, hashed := k.today[key].Partition()
	return hashed && keyload.Differs([]int{home}, slots, p.partitions)
}

// probe routes further records of the keys that have had too few. It changes the state of the last router, so the run
// must be over.
func (k *keyTracker) probe() {
	stream, p := k.stream, k.last()
	if k.keys == nil || dropsKeys(k.strategy) {
		return
	}
	if p.observed != nil {
		k.finishObserving()
		return
	}
	var keys []int32
	var first int
	flush := func() {
		b := stream.probes(keys, first)
		slots := make([]int32, len(keys))
		p.route(&b, slots)
		// These records are not part of the run, so they show only where a key can go.
		for i, key := range keys {
			k.keys[key].moved = k.keys[key].moved || k.differs(p, int(key), []int{int(slots[i])})
		}
		first += len(keys)
		keys = keys[:0]
	}
	for key, s := range k.keys {
		if s.moved || s.records == probedRecords || !k.today[key].Decided() || p.slotsOf(key) != nil {
			continue
		}
		for range probedRecords - s.records {
			keys = append(keys, int32(key))
		}
		if len(keys) >= traffic.DefaultBatchSize {
			flush()
		}
	}
	if len(keys) > 0 {
		flush()
	}
}

// finishObserving completes what the records have shown about a router that promises nothing. The run must be over.
//
// Without this, round robin would seem to keep the order of every key that has had only one record.
func (k *keyTracker) finishObserving() {
	p := k.last()
	if p.observed == nil || k.finished {
		return
	}
	k.finished = true
	if p.observed.Adapts() {
		k.testSmallKeys(p)
		return
	}
	for _, earlier := range k.phases {
		if earlier.observed != nil { // A strategy can have another kind of router on each count.
			earlier.observed.checkSplitKeys()
		}
	}
	for key := range k.keys { // The survey has covered every key.
		k.keys[key].moved = k.keys[key].moved || p.observed.Splits(key)
	}
}

// testSmallKeys sends test records of the keys that have had few real ones, through a router that decides at run time. Their
// result counts only if the real records confirm it.
func (k *keyTracker) testSmallKeys(p *phase) {
	actual := p.observed.real
	info := strategy.StreamInfo{RecordBytes: k.experiment.Traffic.MeanSize(), Tenants: k.stream.tenants}
	tester := newTester(k.stream, info, k.stream.Duration())
	tested := actual.clone()

	// Whether a key moves is judged from as many records as with any other router, so that the churn is comparable.
	missingForChurn := func(key int) int {
		if k.keys[key].moved {
			return 0
		}
		return probedRecords - int(k.keys[key].records)
	}
	movedInTest := make([]bool, len(k.keys))
	tester.testAll(p, missingForChurn, func(key, slot int32) {
		movedInTest[key] = movedInTest[key] || k.differs(p, int(key), []int{int(slot)})
		tested.add(key, slot)
	})

	missingForOrder := func(key int) int { return testRecords - max(probedRecords, actual.records(key)) }
	tester.producers = max(1, k.experiment.Traffic.Producers) // Producers that disagree split a key too.
	tester.testAll(p, missingForOrder, tested.add)

	if actual.confirm(tested) {
		p.observed.tested = tested
		for key := range k.keys {
			k.keys[key].moved = k.keys[key].moved || movedInTest[key]
			k.keys[key].splitInTest = tested.split(key)
		}
	} else {
		k.extrapolateMoves()
	}

	// A router that picks the less loaded of two partitions can use the same one for a whole run, only because the other has a
	// hot key. The survey has no hot key, and so shows that such a key has no guarantee either.
	if surveyed := p.observed.survey().seen; actual.confirm(surveyed) {
		for key := range k.keys {
			k.keys[key].splitInTest = k.keys[key].splitInTest || surveyed.split(key) && !actual.keepsInOrder(key)
		}
	}
}

// extrapolateMoves lets each key without a record do what the last key with a single record did. The same share of both then moves.
func (k *keyTracker) extrapolateMoves() {
	moved := false
	for key, s := range k.keys {
		switch s.records {
		case 0:
			k.keys[key].moved = moved
		case 1:
			moved = s.moved
		}
	}
}

// probes returns a batch with a record for each of some keys, at the end of the run.
func (s *sharedStream) probes(keys []int32, first int) routers.Batch {
	n := len(keys)
	b := routers.Batch{
		First: first, Key: keys, Time: slices.Repeat([]int64{s.Duration()}, n),
		Bytes: slices.Repeat([]int32{1}, n), Source: make([]int32, n),
	}
	if s.tenants == nil {
		return b
	}
	b.Tenant = make([]int32, n)
	for i, key := range keys {
		b.Tenant[i] = int32(i % len(s.tenants.Names)) // A record without a key can have any tenant.
		if key != routers.NullKey {
			b.Tenant[i], _ = s.tenants.Owner(int(key))
		}
	}
	return b
}

// moves reports whether a key has a record on another partition than today. The keys must have been probed.
func (k *keyTracker) moves(key int) bool {
	p := k.last()
	switch {
	case !k.today[key].Decided():
		return false
	case dropsKeys(k.strategy): // Without its key, a record reaches the key's partition only by chance.
		return true
	case k.experiment.followed.split[key]:
		return true
	}
	return k.keys != nil && k.keys[key].moved || k.differs(p, key, p.slotsOf(key))
}

// splits reports whether the records of a key have no order any more.
func (k *keyTracker) splits(key int) bool {
	if k.shareGroup || k.experiment.followed.split[key] {
		return true
	}
	// Quotas and fair queues treat the tenants of a key separately. With entities, order matters only within one of them.
	if _, byTenant := k.strategy.(strategy.TenantPolicy); byTenant && k.entities == nil {
		if _, oneTenant := k.stream.tenants.Owner(key); !oneTenant {
			return true
		}
	}
	if k.adapts() {
		return k.keys[key].split || k.keys[key].splitInTest
	}
	return slices.ContainsFunc(k.phases, func(p phase) bool { return routers.SplitsKey(p.router, key) })
}

func (k *keyTracker) adapts() bool { return routers.Adapts(k.phases[0].router) }

// splitShare returns the share of all records whose key, user or tenant has no order any more.
func (k *keyTracker) splitShare(t *keyload.Traffic) float64 {
	k.finishObserving()
	if k.entities == nil && k.adapts() && k.experiment.ofPeak > 0 {
		// The router would split other keys in other windows, so the share of the whole recording would be too low.
		return k.splitInRun()
	}
	if k.entities == nil {
		return t.Share(inStream(t, k.splits))
	}
	source := k.experiment.Traffic
	hasRoom := k.last().slots > 1 || k.firstKey != nil
	if source.KeepsOrder() == keytemplate.Never && hasRoom { // The next key of any entity can land anywhere.
		return t.Share(func(int) bool { return true })
	}
	recorded := k.addPairs(hasRoom)
	if source.Ordering != nil { // The run may have only one window of the input, and few of its small entities.
		return recorded
	}
	return k.splitInRun()
}

// splitsAnyKey returns [Result.SplitsAnyKey], once the result has its SplitShare.
func (k *keyTracker) splitsAnyKey(r *Result) bool {
	if k.mayHaveMoreKeys && r.SplitShare < 1 {
		return true
	}
	// An observed router may decide at run time only where a new key goes, and then keep that key there.
	return k.adapts() && (!r.SplitObserved || r.SplitShare > 0)
}

// extendOrder gives the reordered share of a run in one window the period of the split share, which is the whole recording.
// For example, salted keys have 60% of the window and 24% of the recording. If half of their records were reordered in the
// window, the result is 12%, and not 30%.
func (k *keyTracker) extendOrder(r *Result) {
	if k.experiment.ofPeak == 0 || len(k.phases) > 1 { // Added partitions also reorder keys that are not split.
		return
	}
	if inRun := k.splitInRun(); inRun > 0 && r.SplitShare < 1 {
		r.ReorderedShare *= r.SplitShare / inRun
	}
	// A window can span two time buckets. The run then sends the keys of both at once, although they follow each other.
	r.ReorderedUnknown = k.entities != nil && r.SplitShare > 0 && k.experiment.recording().Counted.KeyBucket > 0
	if r.ReorderedUnknown {
		r.WorstKeys = []ReorderedKey{}
	}
}

// shareInRun returns the share of the run's records whose key meets a condition.
func (k *keyTracker) shareInRun(meets func(key int) bool) float64 {
	shares, sum := k.stream.shares(), 0.0
	for key := range k.today {
		if meets(key) {
			sum += shares(key)
		}
	}
	return min(1, sum)
}

// splitByRecords is like splits, but leaves out what only test records have shown.
func (k *keyTracker) splitByRecords(key int) bool {
	onlyInTest := k.keys[key].splitInTest && !k.keys[key].split
	return k.splits(key) && !onlyInTest
}

// splitInRun is like splitShare for the records of the run alone.
func (k *keyTracker) splitInRun() float64 {
	if k.entities == nil {
		return k.shareInRun(k.splits)
	}
	var split int64
	for entity, s := range k.entities {
		if s.split {
			split += k.byEntity[entity]
		}
	}
	return float64(split) / float64(max(1, k.records))
}

// addPairs marks the entities whose keys can reach several partitions or threads, although no records of the run did. It
// returns the share of the pairs that belong to such entities. hasRoom says whether there are several.
func (k *keyTracker) addPairs(hasRoom bool) (share float64) {
	p := k.last()
	// Two generated keys share a partition only by the luck of their hashes, unless the router places whole tenants.
	_, byTenant := k.strategy.(strategy.TenantPolicy)
	apart := k.firstKey != nil || hasRoom && k.stream.isGenerated != nil && !byTenant
	slotOf := func(key int32) int32 {
		if p.observed != nil && p.observed.Adapts() {
			return p.observed.seen().keys[key].first
		}
		slot, _ := routers.FixedSlot(p.router, int(key))
		return slot
	}
	first := slices.Repeat([]int32{-1}, len(k.entities)) // by entity, one of its keys
	split := make([]bool, len(k.entities))
	for pair := range k.stream.Pairs() {
		entity := pair.Value
		if pair.Key == routers.NullKey { // The record has an order to keep, but no key that keeps it.
			split[entity] = hasRoom
			continue
		}
		if first[entity] < 0 {
			first[entity] = pair.Key
		}
		several := pair.Key != first[entity]
		k.mayHaveMoreKeys = k.mayHaveMoreKeys || several && hasRoom && k.experiment.Traffic.Ordering != nil
		if k.splits(int(pair.Key)) || several && (apart || slotOf(pair.Key) != slotOf(first[entity])) {
			split[entity] = true
		}
	}
	for pair := range k.stream.Pairs() {
		if split[pair.Value] {
			k.entities[pair.Value].split = true
			share += pair.Share
		}
	}
	const digits = 9 // The shares of all pairs must add up to exactly 1.
	return units.Round(share, digits)
}

// slotsOf returns the slots among which the router divides a key equally, or nil if they depend on its state. The result is
// valid until the next call.
func (p *phase) slotsOf(key int) []int {
	if p.fixed != nil {
		if slot, ok := p.fixed.Fixed(key); ok {
			p.check(int32(key), slot)
			p.oneSlot[0] = int(slot)
			return p.oneSlot[:]
		}
	}
	if p.observed != nil {
		return p.observed.cycles[key]
	}
	p.scratch = p.scratch[:0]
	for _, slot := range salting.EqualParts(p.router, key) {
		p.scratch = append(p.scratch, int(slot))
	}
	if len(p.scratch) == 0 {
		return nil
	}
	return p.scratch
}
