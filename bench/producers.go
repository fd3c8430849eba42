package bench

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// The producers of a replication throttle and route records, and pass them to a sink.
type producers struct {
	quota *producerQuota // nil without a quota at the producers
	sink  func(b *routers.Batch, slots []int32)

	phases   []phase
	phase    int   // index into phases
	phaseEnd int64 // start time of the next phase
	staleEnd int64 // when the last producer enters the phase

	hotKeys  *int              // number of keys that the strategy has treated as hot; nil if it ignores hot keys
	sawPeaks bool              // the strategy has asked for the largest keys
	rerouted bool              // a record was placed differently than the client would
	diverted *diversions       // nil unless the strategy is a [strategy.Diverter]
	keys     *keyTracker       // nil until the replication has its collectors
	findings []finding.Finding // of the strategy

	// scratch space
	slots, clientSlots []int32
	run                routers.Batch
}

// diversions counts the records that are placed differently than the client would, and their keys.
type diversions struct {
	records, total int64
	keys           map[int32]struct{}
}

func (d *diversions) share() float64 { return float64(d.records) / float64(max(d.total, 1)) }

func (d *diversions) add(keys, slots, clientSlots []int32) {
	d.total += int64(len(keys))
	for i, key := range keys {
		if slots[i] != clientSlots[i] {
			d.records++
			d.keys[key] = struct{}{}
		}
	}
}

// A phase is the period in which one partition count is the newest that any producer knows.
type phase struct {
	from         int64
	seenBy       []int64 // when each producer learns of the count; nil if all do at the start of the phase
	partitions   int
	router       routers.Router
	fixed        routers.FixedRouter // the same router, or nil; a type assertion for each of a million keys would be slow
	observed     *observedRouter     // the same router, or nil if the strategy's own makes promises
	clientRouter routers.Router      // nil if the router is not compared with the client's
	records      int64
	bytes        int64

	slots int    // in the router's layout
	label string // of the strategy
	keys  *keytable.Table

	renumbered []int32   // once the phase is over, the number that each of its slots has in the current phase
	scratch    []int     // for slotsOf
	oneSlot    [1]int    // likewise
	unkeyed    []float64 // caches prober.unkeyed
	probes     int       // counts the records of prober.unkeyedProbes
}

// route calls the router, which may be the caller's own, and checks its slots.
func (p *phase) route(b *routers.Batch, slots []int32) {
	for i := range slots {
		slots[i] = -1 // A record that the router skips must not keep the slot of an earlier record.
	}
	p.router.Route(b, slots)
	for i, slot := range slots {
		p.check(b.Key[i], slot)
	}
}

// check panics with a fault if the router's slot for a key does not exist; see guarded.
func (p *phase) check(key, slot int32) {
	if uint(slot) >= uint(p.slots) {
		panic(p.outOfRange(key, slot))
	}
}

// outOfRange is a function of its own, so that the compiler inlines check.
func (p *phase) outOfRange(key, slot int32) *partition.Fault {
	return p.fault(key, fmt.Sprintf("partition %d is out of range: give every record one from 0 to %d", slot, p.slots-1))
}

func (p *phase) fault(key int32, problem string) *partition.Fault {
	f := &partition.Fault{Partitioner: p.label, Partitions: p.partitions, Problem: problem}
	if key != routers.NullKey {
		f.Key = p.keys.Name(int(key), partition.Raw)
	}
	return f
}

// buildRouters gives each phase its router. If compare is set, the producers also find out whether the routers
// differ from the client's.
//
// A strategy that places every record as the client does would otherwise look like evidence that it does not help.
func (p *producers) buildRouters(s strategy.Strategy, info strategy.StreamInfo, compare bool, observe observer) error {
	peaks := info.Peaks
	info.Peaks = func() *traffic.Peaks {
		p.sawPeaks = true
		return peaks()
	}
	info.OnHotKeys = func(n int) { p.hotKeys = &n }
	info.OnFinding = func(f finding.Finding) { p.findings = append(p.findings, f) }
	build, err := s.Builder(info)
	if err != nil {
		return err
	}
	label := strategy.Label(s)
	if build == nil {
		return fmt.Errorf("strategy %q returned a nil Builder and no error", label)
	}
	for i := range p.phases {
		phase := &p.phases[i]
		if phase.router, err = build(info.Keys, phase.partitions); err != nil {
			return err
		}
		if isNil(phase.router) {
			return fmt.Errorf("strategy %q returned a nil Router and no error for %d partitions", label, phase.partitions)
		}
		phase.slots = p.layout(i).Slots()
		phase.label = label
		phase.keys = info.Keys
		observe(phase, s, info)
		phase.fixed, _ = phase.router.(routers.FixedRouter)
		if !compare {
			continue
		}
		if phase.clientRouter, err = info.ClientBuilder()(info.Keys, phase.partitions); err != nil {
			return err
		}
	}
	p.enterPhase(0)
	return nil
}

// An observer may replace the router of a phase; see [surveyor.observe].
type observer func(*phase, strategy.Strategy, strategy.StreamInfo)

// observes reports whether the strategy's router promises nothing, so that only its records show which keys it splits.
func (p *producers) observes() bool { return p.last().observed != nil }

func (p *producers) hotKeyCount() int { return *cmp.Or(p.hotKeys, new(0)) }

func (p *producers) last() *phase { return &p.phases[len(p.phases)-1] }

func (p *producers) layout(phase int) routers.Layout {
	return routers.LayoutOf(p.phases[phase].router, p.phases[phase].partitions)
}

// enterPhase switches to the routers of the given phase, which inherit the state of the previous ones.
//
// Real producers keep running when partitions are added, so they do not forget which keys are hot.
func (p *producers) enterPhase(next int) {
	if next > 0 {
		from, to := p.phases[p.phase], p.phases[next]
		routers.TransferState(from.router, to.router)
		if to.clientRouter != nil {
			routers.TransferState(from.clientRouter, to.clientRouter)
		}
	}
	if next > 0 && p.keys != nil {
		p.keys.enterPhase()
	}
	for i := range next {
		p.phases[i].renumbered = p.layout(i).SlotsIn(p.layout(next))
	}
	p.phase = next
	p.staleEnd = 0
	for _, seen := range p.phases[next].seenBy {
		p.staleEnd = max(p.staleEnd, seen)
	}
	p.phaseEnd = math.MaxInt64
	if next+1 < len(p.phases) {
		p.phaseEnd = p.phases[next+1].from
	}
}

// push passes records through the quota, if any, and routes them.
func (p *producers) push(b *routers.Batch) {
	if p.quota != nil {
		p.quota.pass(b, p.route)
		return
	}
	p.route(b)
}

// drain passes a whole stream through the producers to sink, instead of the simulator.
func (p *producers) drain(ctx context.Context, stream *traffic.Stream, sink func(b *routers.Batch, slots []int32) error) error {
	var failure error
	p.sink = func(b *routers.Batch, slots []int32) {
		if failure == nil {
			failure = sink(b, slots)
		}
	}
	var b routers.Batch
	for failure == nil && stream.Next(&b) {
		if err := ctx.Err(); err != nil {
			return err
		}
		p.push(&b)
	}
	p.close()
	return failure
}

// close sends the records that the quota admits after the last batch.
func (p *producers) close() {
	if p.quota != nil {
		p.quota.close(p.route)
	}
}

// route splits a batch at the ends of phases, and routes each part.
func (p *producers) route(b *routers.Batch) {
	for from, n := 0, b.Len(); from < n; {
		for b.Time[from] >= p.phaseEnd {
			p.enterPhase(p.phase + 1)
		}
		to, _ := slices.BinarySearch(b.Time, p.phaseEnd)
		part := b.Part(from, to)
		p.routeInPhase(&part)
		from = to
	}
}

// routeInPhase routes records that are all sent during the current phase, and passes them to the sink.
//
// A producer that has not refreshed its metadata yet still has the router of an earlier phase. A moved key then
// alternates between its old and its new partition, which is how adding partitions reorders a healthy topic.
func (p *producers) routeInPhase(b *routers.Batch) {
	p.slots = resized(p.slots, b.Len())
	for from := 0; from < b.Len(); {
		known, to := p.nextRun(b, from)
		p.run = b.Part(from, to) // Unlike a filtered copy, a run keeps the IDs of its records.
		p.routeAs(known, &p.run, p.slots[from:to])
		from = to
	}
	p.sink(b, p.slots)
}

// nextRun returns the phase that the producer of a record knows, and the end of the run of such records.
func (p *producers) nextRun(b *routers.Batch, from int) (known, to int) {
	if b.Time[from] >= p.staleEnd {
		return p.phase, b.Len()
	}
	known = p.knownPhase(b, from)
	to = from + 1
	for to < b.Len() && p.knownPhase(b, to) == known {
		to++
	}
	return known, to
}

// knownPhase returns the newest phase of which the producer of record i has learned.
func (p *producers) knownPhase(b *routers.Batch, i int) int {
	known := p.phase
	for known > 0 && b.Time[i] < p.phases[known].seenBy[b.Source[i]] {
		known--
	}
	return known
}

// routeAs routes records with the router of the given phase, and numbers their slots as in the current phase.
func (p *producers) routeAs(known int, b *routers.Batch, slots []int32) {
	phase := &p.phases[known]
	phase.route(b, slots)
	// Routing twice is expensive, so the comparison ends at the first difference, unless differences are counted.
	if phase.clientRouter != nil && (!p.rerouted || p.diverted != nil) {
		p.clientSlots = resized(p.clientSlots, b.Len())
		phase.clientRouter.Route(b, p.clientSlots)
		p.rerouted = p.rerouted || !slices.Equal(slots, p.clientSlots)
		if p.diverted != nil {
			p.diverted.add(b.Key, slots, p.clientSlots)
		}
	}
	phase.records += int64(b.Len())
	for _, bytes := range b.Bytes {
		phase.bytes += int64(bytes)
	}
	if known < p.phase {
		for i, slot := range slots {
			slots[i] = phase.renumbered[slot]
		}
	} else if p.keys != nil { // With the records of a second router, the tracker would take every moved key for split.
		p.keys.add(phase, b, slots)
	}
}

func resized(slots []int32, n int) []int32 { return slices.Grow(slots[:0], n)[:n] }
