package bench

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file finds out what a router does if that router promises nothing, as with strategy.FromFunc.
//
// Our own routers declare where each key goes, so their load can be calculated: without the noise of a simulation, in every
// window of a trace, and for a thousand key sets. To compete on equal terms, a caller's router needs the same. So a second
// copy of that router first gets a few test records of every key, which is called the survey. The run then assumes that the
// real records go where the test records went, and checks that assumption on every record. If a record contradicts it, the
// run starts again and assumes less. Splits that only test records show count if the real records support them; see
// sightings.confirm.

// An assumption says how much of a survey is taken to hold for the real records.
type assumption int

const (
	// assumeNothing treats the router as one that decides at run time. Only the simulation then gives its load.
	assumeNothing assumption = iota
	// assumeSameKeys takes the survey's word for which keys are split, and for the partition of every other key.
	assumeSameKeys
	// assumeSameCycles also expects a split key to go through its partitions in the same cycle, if it has had one.
	assumeSameCycles
)

// A contradiction is the value with which an observedRouter panics if a record refutes its assumption.
type contradiction struct{ stillAssumed assumption }

// runObserving is like runBatch, but starts with the strongest assumption for every strategy, and weakens it as needed.
func (o Runner) runObserving(ctx context.Context, b batch) ([]*Result, error) {
	o.Progress = atMost(o.steps(b), o.Progress)
	specs := b.specs
	for i := range specs {
		specs[i].assumed = assumeSameCycles
	}
	for {
		b.specs = slices.Clone(specs) // runWindows changes them.
		results, err := o.runBatch(ctx, b)
		failed, refuted, isRefuted := asContradiction(err)
		if !isRefuted {
			return results, err
		}
		for i, spec := range specs {
			if spec.index == failed.Experiment && spec.strategy == failed.Strategy {
				specs[i].assumed = refuted.stillAssumed
			}
		}
	}
}

func asContradiction(err error) (*StrategyError, contradiction, bool) {
	failed, ofStrategy := errors.AsType[*StrategyError](err)
	panicked, isPanic := errors.AsType[*partition.PanicError](err)
	if !ofStrategy || !isPanic {
		return nil, contradiction{}, false
	}
	refuted, isRefuted := panicked.Value.(contradiction)
	return failed, refuted, isRefuted
}

// atMost returns a function that passes on only its first n calls, or nil if f is nil.
func atMost(n int, f func()) func() {
	if f == nil {
		return nil
	}
	var calls atomic.Int64
	return func() {
		if calls.Add(1) <= int64(n) {
			f()
		}
	}
}

// promisesNothing reports whether a router has none of the interfaces that say which keys keep their order.
func promisesNothing(r routers.Router) bool {
	switch r.(type) {
	case routers.Splitter, routers.FixedRouter, routers.AdaptiveRouter:
		return false
	}
	return true
}

// A surveyor gives a router that promises nothing the promises that its survey suggests.
type surveyor struct {
	stream  *sharedStream
	assumed assumption
}

// observe wraps the router of a phase in an observedRouter, if the router promises nothing.
func (v surveyor) observe(p *phase, s strategy.Strategy, info strategy.StreamInfo) {
	if !promisesNothing(p.router) || dropsKeys(s) || keepsPartitioner(s) { // Those strategies have said it for their router.
		return
	}
	r := &observedRouter{Router: p.router, layout: routers.LayoutOf(p.router, p.partitions), assumed: v.assumed}
	if followsRates(s) {
		r.assumed = assumeNothing
	}
	second := *p
	r.survey = sync.OnceValue(func() *survey {
		info.OnHotKeys, info.OnFinding = nil, nil // The test records must leave no trace in the result.
		second.router = mustBuildAgain(s, info, second.partitions)
		return takeSurvey(&second, newTester(v.stream, info, 0))
	})
	r.real = newSightings(info.Keys.Len())
	if r.assumed >= assumeSameKeys {
		r.tested = r.survey().seen
	}
	if r.assumed == assumeSameCycles {
		r.cycles = r.survey().cycles
		r.sent = map[keyOfProducer]int{}
	}
	p.router, p.observed = r, r
}

// mustBuildAgain returns a router that shares no state with the one of the run. The same calls have succeeded before, so an
// error is the strategy's fault.
func mustBuildAgain(s strategy.Strategy, info strategy.StreamInfo, partitions int) routers.Router {
	build, err := s.Builder(info)
	var r routers.Router
	if err == nil {
		r, err = build(info.Keys, partitions)
	}
	if err != nil {
		panic(&partition.Fault{Partitioner: strategy.Label(s), Partitions: partitions, Problem: err.Error()})
	}
	return r
}

// An observedRouter makes the promises that a survey suggests for a caller's router, and checks them on every record.
type observedRouter struct {
	routers.Router
	layout  routers.Layout
	assumed assumption
	survey  func() *survey // is taken at the first call

	real   *sightings // of the records of the run
	tested *sightings // of the test records that count; if nothing is assumed, nil until the run has confirmed some

	cycles map[int][]int         // nil unless those are assumed
	sent   map[keyOfProducer]int // counts the records of the keys that have a cycle
}

type keyOfProducer struct{ key, producer int32 }

// Route implements routers.Router. It panics with a contradiction if a record refutes the assumption.
func (r *observedRouter) Route(b *routers.Batch, slots []int32) {
	r.Router.Route(b, slots)
	if r.Adapts() {
		return
	}
	for i, key := range b.Key {
		if key == routers.NullKey {
			continue
		}
		if slot, fixed := r.Fixed(int(key)); fixed {
			if slots[i] != slot {
				panic(contradiction{assumeNothing})
			}
		} else if !r.continuesCycle(b, i, slots[i]) {
			panic(contradiction{assumeSameKeys})
		}
	}
}

// checkSplitKeys panics with a contradiction if the survey has split keys that the real records have not. The run must be over.
func (r *observedRouter) checkSplitKeys() {
	if !r.real.confirm(r.tested) {
		panic(contradiction{assumeNothing})
	}
	for key := range r.real.keys {
		if r.tested.split(key) && r.real.keepsInOrder(key) {
			panic(contradiction{assumeNothing})
		}
	}
}

// seen returns the best knowledge of where each key goes.
func (r *observedRouter) seen() *sightings { return cmp.Or(r.tested, r.real) }

// continuesCycle reports whether a record has the next slot in the cycle of its key. That is true for a key without a cycle.
func (r *observedRouter) continuesCycle(b *routers.Batch, i int, slot int32) bool {
	cycle := r.cycles[int(b.Key[i])]
	if cycle == nil {
		return true
	}
	sender := keyOfProducer{key: b.Key[i]}
	if b.Source != nil {
		sender.producer = b.Source[i]
	}
	expected := cycle[r.sent[sender]%len(cycle)]
	r.sent[sender]++
	return int(slot) == expected
}

// Adapts implements routers.AdaptiveRouter.
func (r *observedRouter) Adapts() bool { return r.assumed == assumeNothing }

// Splits implements routers.Splitter.
func (r *observedRouter) Splits(key int) bool { return r.Adapts() || r.tested.split(key) }

// Fixed implements routers.FixedRouter.
func (r *observedRouter) Fixed(key int) (slot int32, ok bool) {
	if r.Splits(key) {
		return 0, false
	}
	return r.tested.keys[key].first, true
}

// Layout implements routers.LayoutRouter.
func (r *observedRouter) Layout() routers.Layout { return r.layout }

// Inherit implements routers.StatefulRouter.
func (r *observedRouter) Inherit(from routers.Router) {
	if earlier, ok := from.(*observedRouter); ok {
		from = earlier.Router
	}
	routers.TransferState(from, r.Router)
}

// A survey holds where a router has sent the test records.
type survey struct {
	seen *sightings

	// These are by key, and only for the split keys. They are empty if there are too many of those.
	samples map[int][]int // the slots of many further records
	cycles  map[int][]int // the slots through which a key goes in turn, from its first record; missing if it has no cycle
}

// takeSurvey sends test records of every key through the router of a phase, which must be new.
func takeSurvey(p *phase, tester *tester) *survey {
	s := &survey{seen: newSightings(p.keys.Len()), samples: map[int][]int{}, cycles: map[int][]int{}}
	forEveryKey := func(int) int { return testRecords }
	tester.testAll(p, forEveryKey, s.seen.add)
	if len(s.seen.lists) > keyload.LargeKeys { // The model of the load can divide only its large keys.
		return s
	}
	for key := range p.keys.Len() {
		if s.seen.split(key) {
			s.findCycle(p, tester, key)
		}
	}
	return s
}

// findCycle sends more and more records of a split key, until they repeat a cycle of slots.
func (s *survey) findCycle(p *phase, tester *tester, key int) {
	// A cycle must show twice. The first try covers 16 salts. The last covers 64 salts, or a turn on each of up to 1,024
	// partitions. A wrong cycle does no harm, because the real records would contradict it.
	const firstTry = 32
	lastTry := 2 * min(max(64, p.slots), 1024)
	var sample []int
	period := 0
	for period < 2 && len(sample) < lastTry {
		more := slices.Repeat([]int32{int32(key)}, max(firstTry, len(sample)))
		for _, slot := range tester.send(p, more) {
			sample = append(sample, int(slot))
			s.seen.add(int32(key), slot)
		}
		period = periodOf(sample)
	}
	s.samples[key] = sample
	if period >= 2 {
		start := (period - testRecords%period) % period // The sample begins after the first test records.
		s.cycles[key] = sample[start : start+period]
	}
}

// periodOf returns the length of the shortest cycle that a list repeats at least twice, or 0 if there is none.
func periodOf(list []int) int {
	for period := 1; 2*period <= len(list); period++ {
		if slices.Equal(list[period:], list[:len(list)-period]) {
			return period
		}
	}
	return 0
}

// likelySlots returns slots among which the router divides a key about equally, if its real records behave as the test
// records did.
func (s *survey) likelySlots(key int) []int {
	if sample := s.samples[key]; sample != nil {
		return sample
	}
	return s.seen.appendSlots(nil, key)
}

// Each key gets its test records in rounds, with a pair of consecutive records in each. The pair shows a router that rotates
// with every record, and the rounds show one that moves on after a batch or a while.
const (
	// testRecords is the number for each key. A random choice between two partitions then goes unnoticed for 1 key in 128.
	// With 10 or more, a router could take a key for a hot one, as our own detection does; see hotkeys.MinRecords.
	testRecords     = 8
	recordsPerRound = 2
)

// A tester makes up records, and sends them through a router.
type tester struct {
	info      strategy.StreamInfo
	now       int64 // the time of the next record, in ns
	interval  int64 // between two records, in ns
	producers int   // how many producers send the records in turn
	sent      int
}

// newTester returns a tester for the keys of a stream, whose first record has the given time in ns.
func newTester(stream *sharedStream, info strategy.StreamInfo, start int64) *tester {
	const (
		// At the full rate of the topic, test records could overload a partition, and a router could react to that.
		shareOfRate = 0.1
		// With a longer interval, the times for millions of keys would overflow.
		longestInterval = 10 * time.Second
	)
	stream = stream.generated
	rate := once(stream, "total rate", func() float64 { return floats.Sum(stream.mean()) + stream.rates.Unkeyed })
	interval := min(float64(time.Second)/(shareOfRate*rate), float64(longestInterval))
	return &tester{info: info, now: start, interval: int64(interval), producers: 1}
}

// testAll sends some records of every key, and calls see for each. records gives their number, of at most testRecords.
func (t *tester) testAll(p *phase, records func(key int) int, see func(key, slot int32)) {
	var keys []int32
	flush := func() {
		for i, slot := range t.send(p, keys) {
			see(keys[i], slot)
		}
		keys = keys[:0]
	}
	for sent := 0; sent < testRecords; sent += recordsPerRound {
		for key := range p.keys.Len() {
			for range min(recordsPerRound, records(key)-sent) {
				keys = append(keys, int32(key))
			}
			if len(keys) >= traffic.DefaultBatchSize {
				flush()
			}
		}
	}
	if len(keys) > 0 {
		flush()
	}
}

// send routes one record for each element of keys, and returns their slots.
func (t *tester) send(p *phase, keys []int32) []int32 {
	n := len(keys)
	b := routers.Batch{First: t.sent, Key: keys, Time: make([]int64, n), Source: make([]int32, n)}
	for i := range b.Time {
		b.Time[i] = t.now
		t.now += t.interval
		b.Source[i] = int32((t.sent + i) % t.producers)
	}
	if t.info.RecordBytes > 0 {
		b.Bytes = slices.Repeat([]int32{int32(t.info.RecordBytes)}, n)
	}
	if t.info.Tenants != nil {
		b.Tenant = make([]int32, n)
		for i, key := range keys {
			b.Tenant[i], _ = t.info.Tenants.Owner(int(key))
		}
	}
	t.sent += n
	slots := make([]int32, n)
	p.route(&b, slots)
	return slots
}
