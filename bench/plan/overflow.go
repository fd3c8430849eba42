package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// This file calculates what [salting.Overflow] does to the loads. The real router decides record by record, which is
// too slow for 200 trials of every candidate. So the search treats traffic as a fluid (divert), and only a measured
// trace goes through the real router (overflowReplay).

// withOverflow adds the router to an allocation, with the simulator's defaults for the capacity of its partitions.
func (m model) withOverflow(a allocation) allocation {
	d := m.demand
	// The router sees partitions and not consumers, so a budget must hold even if all partitions of a consumer use
	// theirs at once. A partition gets the least of: one thread, because all its load may be one key; its part of the
	// consumer; and its write limit.
	capacity := min(d.ConsumerRate, d.ConsumerRate*float64(a.threads)/float64(a.partitionsPerConsumer()), d.writeRate())
	// The defaults aim below the default limit, so a stricter one lowers them in proportion.
	capacity *= min(1, d.consumerLimit()/d.ConsumerRate/metrics.UtilisationLimit)
	var recordBytes float64
	if d.By == placement.Bytes {
		recordBytes = d.recordBytes()
	}
	o := strategy.DefaultOverflow(capacity, recordBytes)
	o.Decay = min(o.Decay, strategy.LongestOverflowDecay(time.Duration(d.window()), o.PartitionRate/cmp.Or(recordBytes, 1)))
	a.overflow = &o
	return a
}

// decaysToSettle is the number of decay times after which the router has followed 95% of a change: 1 − e⁻³.
const decaysToSettle = 3

// overflowFullness returns the load of an allocation as a share of its limits, if the traffic grows by a factor. The
// router keeps a hot partition near its budget, so the load is not proportional to the rate.
func (m model) overflowFullness(a allocation, growth float64) float64 {
	a = a.afterGrowth(growth)
	return growth * max(m.demand.fullness(m.utilisation(a), m.writeUtilisation(a)), m.utilisationOf(a, m.unluckyConsumer(a), 0))
}

// overflowGrowth returns the highest growth from low to high at which an allocation with the router is within its limits.
//
// Each step of that search sends a trace through the router. So for a long one, an excerpt suggests the answer, which two or
// three steps on all rows then confirm or correct. The excerpt alone would miss a burst of many small keys.
func (m model) overflowGrowth(a allocation, low, high float64) float64 {
	holdsIn := func(m model) func(float64) bool {
		return func(growth float64) bool { return m.overflowFullness(a, growth) <= 1 }
	}
	if m.excerpt == nil || m.excerpt() == nil { // The estimate of a what-if has no such function.
		return highestWith(low, high, holdsIn(m))
	}
	const steps, tries = 1 << halvings, 4
	at := func(step int) float64 { return low + (high-low)*float64(step)/steps }
	guess := highestWith(low, high, holdsIn(m.withEstimate(m.excerpt(), *m.demand)))
	holds, fails, next := 0, steps, int(math.Round((guess-low)/(high-low)*steps))
	for range tries {
		if next = min(max(next, holds+1), fails-1); holdsIn(m)(at(next)) {
			holds = next
		} else {
			fails = next
		}
		if fails == holds+1 {
			return at(holds)
		}
	}
	return highestWith(low, high, holdsIn(m))
}

// The rows of two excerpts. The first suggests figures, and a search on it takes about a tenth of a second. The second only rules
// out candidates, of which a search can have a thousand.
const (
	excerptRows = 100_000
	glimpseRows = 5000
)

// newExcerpt returns the estimate for an excerpt of about so many rows, or nil if the trace is not much longer. The limit is that
// of [keyload.New].
func (t *estimate) newExcerpt(rows int, limit float64) *estimate {
	if !t.traffic.Whole || t.traffic.Aggregated() || len(t.traffic.Rows) <= 2*rows {
		return nil
	}
	s, shorter := t.traffic.Excerpt(rows)
	if !shorter {
		return nil
	}
	excerpt := newEstimate(s, t.traffic.Scale, limit, t.maxKeySets)
	excerpt.inBytes = t.inBytes
	return excerpt
}

// replayedAtLeast returns a lower bound for the utilisation of an allocation with the overflow router, without sending the whole
// trace through that router again. In sparse traffic, chance alone can overload hundreds of candidates that suit the fluid.
func (m model) replayedAtLeast(a allocation) float64 {
	if a.overflow == nil || !m.hasExactRates(a) {
		return 0
	}
	t, margin := m.estimate, 1.0
	if !t.overflow.isOf(a) {
		if t, margin = m.glimpse(), keyload.WindowError; t == nil { // The router draws other numbers for an excerpt.
			return 0
		}
	}
	var key float64
	if a.hasThreads() {
		key = t.busiestKey(a)
	}
	return m.utilisationOf(a, t.highestRate(a, a.eachPartition()), key) / margin
}

// afterGrowth returns an allocation whose router diverts as if the traffic had grown by a factor. More traffic is the
// same as smaller budgets.
func (a allocation) afterGrowth(growth float64) allocation {
	o := *a.overflow
	o.KeyRate /= growth
	o.PartitionRate /= growth
	a.overflow = &o
	return a
}

// splitLoads are the rates of partitions, with the part of each that the overflow router may move.
type splitLoads struct {
	rates   []float64
	movable []float64 // what the keys send that are large enough to move
	largest []float64 // what the largest of those keys sends
	sudden  []bool    // some of that is a burst, which the router must first notice
}

func newSplitLoads(n int) splitLoads {
	return splitLoads{rates: make([]float64, n), movable: make([]float64, n), largest: make([]float64, n), sudden: make([]bool, n)}
}

// markMovable notes that the router may move a key.
func (l splitLoads) markMovable(partition int, rate float64, sudden bool) {
	l.movable[partition] += rate
	l.largest[partition] = max(l.largest[partition], rate)
	l.sudden[partition] = l.sudden[partition] || sudden
}

// splitLoads finds the movable part of the partition loads of one window. The router diverts only large keys, so a partition
// that is overloaded by small keys stays overloaded.
func (t *estimate) splitLoads(rates []float64, a allocation, window int) splitLoads {
	l := newSplitLoads(len(rates))
	l.rates = rates
	movableRate := a.overflow.MovableRate(floats.Sum(rates), a.partitions)
	for _, k := range t.traffic.Top {
		if rate := k.Rates[window]; rate > movableRate {
			l.markMovable(a.home(t.traffic.Digests, k.Key)[0], rate, t.traffic.IsBursty(k.Key))
		}
	}
	return l
}

// divert applies the router to the rates of a window with the given width in ns, as if traffic were a fluid. Each
// partition sheds what its large keys send above the budget, and that fills the emptiest partitions to one level.
// It returns the rate that was shed.
func (l splitLoads) divert(o *salting.Overflow, width int64) (shed float64) {
	for p, rate := range l.rates {
		if rate <= o.PartitionRate {
			continue
		}
		rest := rate - l.movable[p]
		// Small keys never move, so a partition keeps them even if they exceed its budget.
		kept := max(rest, o.PartitionRate)
		if l.sudden[p] {
			// The measured rate starts at rest, and reaches the budget only after about (budget − rest) × Decay further
			// records. Those stay on the partition, and are averaged over the window here.
			kept += (kept - rest) * min(1, float64(o.Decay)/float64(width))
		}
		shed += max(0, rate-kept)
		l.rates[p] = min(rate, kept)
	}
	if shed == 0 {
		return 0
	}
	// The router prefers the less loaded of two partitions, which in the long run fills them like water. For example,
	// 30 shed onto rates of 10, 20 and 70 raises the first two to 30, and leaves the third.
	level := waterLevel(l.rates, shed)
	for p, rate := range l.rates {
		l.rates[p] = max(rate, level)
	}
	return shed
}

// waterLevel returns the level to which an added rate fills the lowest of some rates. Each pass levels the rates that are
// not above the previous result. A few passes are enough, and take far less time than sorting.
func waterLevel(rates []float64, added float64) float64 {
	level := (added + floats.Sum(rates)) / float64(len(rates))
	for {
		sum, filled := added, 0
		for _, rate := range rates {
			if rate <= level {
				sum += rate
				filled++
			}
		}
		lower := sum / float64(filled)
		if lower >= level {
			return level
		}
		level = lower
	}
}

// keyRates returns the highest rate that one movable key sends to each partition, after divert. staying holds the load that
// could not move.
//
// For example, the router levels 24 partitions at 375/s, which is too much for a thread of 250/s. But on the partition of the
// hottest key, 140/s are small keys, and the rest is divided between that key and the records from other partitions.
func (l splitLoads) keyRates(staying []float64) []float64 {
	var moved, mostOfOneKey float64
	for p, movable := range l.movable {
		if left := staying[p] + movable - l.rates[p]; left > 0 && movable > 0 {
			moved += left
			mostOfOneKey = max(mostOfOneKey, left*l.largest[p]/movable)
		}
	}
	// The router draws two partitions for each record that it may move, so each partition is offered twice its part of those.
	// With three times, the estimate would be below what the real router leaves on a hot key's own partition.
	const draws = 2
	offered := draws * moved / float64(len(l.rates))
	rates := make([]float64, len(l.rates))
	for p, movable := range l.movable {
		room := l.rates[p] - staying[p]
		switch {
		case moved == 0:
			rates[p] = l.largest[p]
		case room >= movable: // The partition keeps its own keys, and gets a part of all that moves.
			rates[p] = max(l.largest[p], (room-movable)*mostOfOneKey/moved)
		case l.sudden[p]: // A burst has the room to itself until the router notices.
			rates[p] = room * l.largest[p] / movable
		default:
			rates[p] = room * l.largest[p] / (movable + offered)
		}
	}
	return rates
}

// sharesPartitions reports whether an allocation with the overflow router has more than one thread for each partition. Those
// threads are for partitions above their budgets, which the router levels.
func (a allocation) sharesPartitions() bool {
	return a.overflow != nil && a.threads > a.partitionsPerConsumer()
}

// overflowKeyRates is like largestKeyRates for the overflow router.
func (t *estimate) overflowKeyRates(a allocation) []float64 {
	var filled float64
	if !a.sharesPartitions() { // Such a group is sized so that any key may fill the budget of a partition.
		filled = a.overflow.PartitionRate
	}
	rates := t.highestRates(a, a.eachPartition())
	if floats.Max(rates) <= filled {
		return rates
	}
	keyRates := t.fluidKeyRates
	if t.hasExactRates(a) {
		keyRates = t.replayedKeyRates
	}
	for p, rate := range keyRates(a) {
		rates[p] = min(rates[p], max(filled, rate))
	}
	return rates
}

// fluidKeyRates returns the highest rate that one key sends to each partition in any window, as if traffic were a fluid.
func (t *estimate) fluidKeyRates(a allocation) []float64 {
	highest, staying := make([]float64, a.partitions), make([]float64, a.partitions)
	raise := func(p int, rate float64) { highest[p] = max(highest[p], rate) }
	for window, rates := range t.traffic.SlotRates(t.routing(a)) {
		movableRate := a.overflow.MovableRate(floats.Sum(rates), a.partitions)
		for _, k := range t.traffic.Top {
			if rate := k.Rates[window]; rate <= movableRate {
				raise(a.home(t.traffic.Digests, k.Key)[0], rate)
			}
		}
		if t.traffic.HashesNull() { // The router never moves those records.
			raise(a.home(t.traffic.Digests, t.traffic.Null)[0], t.traffic.Rates(t.traffic.Null)[window])
		}
		l := t.splitLoads(rates, a, window)
		floats.SubTo(staying, l.rates, l.movable)
		l.divert(a.overflow, t.traffic.Width)
		for p, rate := range l.keyRates(staying) {
			raise(p, rate)
		}
	}
	return highest
}

// divertedRate returns the highest rate that the router sheds in any window.
func (t *estimate) divertedRate(a allocation) float64 { return t.hashedFluid(a).shed }

// A fluid is the result of divert for all windows. It is read-only.
type fluid struct {
	router     salting.Overflow
	partitions int
	rates      [][]float64 // by window and partition
	shed       float64     // the highest of any window
}

// newFluid applies the router of an allocation to the loads of a routing.
func (t *estimate) newFluid(a allocation, start *keyload.Routing) fluid {
	f := fluid{router: *a.overflow, partitions: a.partitions, rates: t.traffic.SlotRates(start)}
	for i, rates := range f.rates {
		f.shed = max(f.shed, t.splitLoads(rates, a, i).divert(a.overflow, t.traffic.Width))
	}
	return f
}

// hashedFluid is like newFluid for plain hashing. Most groups on a count have the same router, so it keeps the latest result.
func (t *estimate) hashedFluid(a allocation) fluid {
	if !a.onlyHashes() {
		return t.newFluid(a, t.routing(keyHash(a.partitions)))
	}
	if t.fluid.router != *a.overflow || t.fluid.partitions != a.partitions {
		t.fluid = t.newFluid(a, t.routing(a))
	}
	return t.fluid
}

// An overflowReplay sends the records of a trace through the real router. It keeps the latest result.
type overflowReplay struct {
	router     salting.Overflow
	partitions int
	slots      []int32         // by row
	sample     keyload.Rekeyed // with those slots
	keyRates   []float64       // the result of replayedKeyRates, or nil
}

func (r *overflowReplay) isOf(a allocation) bool {
	return r.router == *a.overflow && r.partitions == a.partitions
}

// diverted returns the sample with each record's partition in the place of its key. Every row must be one record.
func (t *estimate) diverted(a allocation) keyload.Rekeyed {
	r := &t.overflow
	// The search asks for the same routing several times in a row, by consumer and by partition. One result is enough
	// to keep, and each takes 12 bytes for every row.
	if !r.isOf(a) {
		r.router = *a.overflow
		r.partitions = a.partitions
		r.keyRates = nil
		r.route(t.traffic)
		r.sample = t.traffic.Rekeyed(t.traffic.Rows, a.partitions, r.slots)
	}
	return r.sample
}

// replayedKeyRates is like fluidKeyRates for the real router. The caller must not change the result.
func (t *estimate) replayedKeyRates(a allocation) []float64 {
	t.diverted(a)
	r := &t.overflow
	if r.keyRates != nil {
		return r.keyRates
	}
	ranks := map[int]int{}
	if t.traffic.HashesNull() {
		ranks[t.traffic.Null] = 0
	}
	// The router spreads a large key over many partitions, so a smaller key that stays whole can be the busiest of all.
	for _, k := range t.traffic.Top[:min(len(t.traffic.Top), keyload.LargeKeys)] {
		ranks[k.Key] = len(ranks)
	}
	var rows traffic.Trace
	var pairOf []int32 // by those rows, the number for their key and partition
	for i, row := range t.traffic.Rows {
		if rank, counted := ranks[int(row.Key)]; counted {
			rows, pairOf = append(rows, row), append(pairOf, int32(rank*a.partitions)+r.slots[i])
		}
	}
	r.keyRates = make([]float64, a.partitions)
	pairs := len(ranks) * a.partitions
	for pair, amount := range t.traffic.Rekeyed(rows, pairs, pairOf).GroupPeaks(pairs, func(pair int) int { return pair }) {
		p := pair % a.partitions
		r.keyRates[p] = max(r.keyRates[p], amount*t.traffic.Scale)
	}
	return r.keyRates
}

// route finds the slot of each row. The budgets are for the planned rate, so the trace is sped up to that rate.
func (r *overflowReplay) route(t *keyload.Traffic) {
	trace, keys, client, speed := t.Rows, t.Table, t.Digests.Client(), t.Speed()
	hash := routers.NewMapping(client, routers.DefaultUnkeyed(client))
	fleet := r.router
	fleet.Fleet = strategy.TypicalFleet
	router, err := fleet.Builder(hash)(keys, r.partitions)
	if err != nil {
		panic(err) // The planner and deploy.Plan.Check accept only valid parameters.
	}
	start := trace[0].Time
	var b routers.Batch
	slots := make([]int32, traffic.DefaultBatchSize)
	r.slots = slices.Grow(r.slots[:0], len(trace))
	for rows := range slices.Chunk(trace, len(slots)) {
		b = routers.Batch{Slice: b.Slice + 1, Time: b.Time[:0], Key: b.Key[:0], Bytes: b.Bytes[:0]}
		for _, row := range rows {
			if int(row.Key) == keys.NullIndex() {
				row.Key = routers.NullKey
			}
			if !t.InBytes { // A trace without sizes can still have its budgets in bytes.
				row.Bytes = int64(math.Round(t.RecordSize))
			}
			b.Time = append(b.Time, int64(float64(row.Time-start)/speed))
			b.Key = append(b.Key, row.Key)
			b.Bytes = append(b.Bytes, int32(min(row.Bytes, traffic.MaxSize)))
		}
		router.Route(&b, slots[:len(rows)])
		for _, slot := range slots[:len(rows)] {
			r.slots = append(r.slots, max(0, slot))
		}
	}
}
