package plan

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sort"
	"sync"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// This file reduces a sample to the rate of every key in a few windows. The mean shares alone would hide a key that is
// hot for one minute, and a pass over all records for each of thousands of candidates would take too long.

// A load is an estimated rate with its variance. Before it is scaled, the "rate" is an amount of records or bytes.
type load struct {
	rate, variance float64
	unseen         float64 // part of rate that probably belongs to keys that the sample missed
}

// add adds a fraction of the records of m.
func (l *load) add(m load, fraction float64) {
	// The variance is multiplied by the fraction and not by its square, because fewer records are counted: half of a
	// Poisson count has half its variance. To scale the same records, use times.
	l.rate += m.rate * fraction
	l.variance += m.variance * fraction
	l.unseen += m.unseen * fraction
}

// times scales l by the factors in m.
func (l load) times(m load) load {
	return load{l.rate * m.rate, l.variance * m.variance, l.unseen * m.rate}
}

// An estimate holds the rate of every key in the windows that decide a plan.
//
// A bursty key has its own rate in each window. The other keys are steady: they share the rest of each window in
// fixed proportions. Estimating these from the whole sample keeps the plan from fitting the noise of one window.
type estimate struct {
	sample
	digests   *partition.Digests
	scale     float64 // converts an amount in one window to a rate
	sum       load    // amount of the whole sample
	steadySum load    // the same for the steady keys

	bursty  bool           // some key has bursts
	steady  []load         // amount of each steady key in the whole sample; zero for bursty keys
	windows []*window      // the busiest is first
	top     []topKey       // largest first
	largest *traffic.Peaks // the same keys, in the form by which strategies are sized
	trials  func() *trials // draws them on the first call
	uniform sync.Map       // caches isUniform, by partition count

	saltTables map[[3]int][]saltTable // by partitions, consumers and the most threads

	// These calculate their results on the first call.
	keyLoad       func() *keyload.Traffic
	namings       func() *namingCache
	burstRows     func() *burstRows
	peaksInThirds func() ([][]float64, []float64) // see topPeaks

	caches     sync.Mutex            // guards the next two for simulations, which size their strategies concurrently
	steadySums map[hashing][]load    // caches steady, summed by partition
	placements []partition.Placement // the result of place
	overflow   overflowReplay
	// inBytes is for a demand in records whose partitions have a limit in bytes, and is otherwise nil. Its rates count
	// each record by its size relative to the mean.
	inBytes *estimate
}

// A hashing identifies where an allocation sends the keys that it does not list.
type hashing struct {
	partitions int
	isolation  string
}

// A window holds the rates during one span. Variances describe the difference from another sample.
type window struct {
	span
	total  load
	steady load      // converts estimate.steady to rates
	bursty []keyLoad // sorted by key
	// repeats is the number of periods of a measured trace that the window stands for, because they are about as busy.
	repeats int
}

type keyLoad struct {
	key int
	load
}

// A topKey is a candidate for a routing table.
type topKey struct {
	key   int
	peak  float64   // highest rate in any window
	rates []float64 // by window
}

// nearlyAll is the part of a peak that a window must have to stand for that peak. A rate can then be 1% too low. A higher
// value would take more windows, each of which slows every candidate down.
const nearlyAll = 0.99

// newEstimate analyses a sample that has at least one row. The limit is the rate that one partition may receive.
func newEstimate(s sample, digests *partition.Digests, scale, limit float64) *estimate {
	t := &estimate{sample: s, digests: digests, scale: scale, steadySums: map[hashing][]load{}}
	t.saltTables = map[[3]int][]saltTable{}
	t.trials = sync.OnceValue(t.newTrials)
	t.keyLoad = sync.OnceValue(t.newKeyLoad)
	t.namings = sync.OnceValue(t.newNamingCache)
	t.burstRows = sync.OnceValue(t.newBurstRows)
	t.peaksInThirds = sync.OnceValues(t.topPeaks)
	t.steady, t.sum = s.totals()
	bursts := s.bursts(t.steady, t.sum)
	t.bursty = len(bursts) > 0
	for key := range bursts {
		t.steady[key] = load{}
	}
	// The limit is converted from a rate to an amount in one window, and then to an amount in the whole sample.
	t.steadySum = t.discountRareKeys(limit / scale / s.peak() * t.sum.rate)
	busiest, steadyPeak := s.busiestWindows(bursts)
	addWindow := func(at span, repeats int) {
		if !slices.ContainsFunc(t.windows, func(w *window) bool { return w.to == at.to }) {
			w := t.newWindow(at)
			w.repeats = repeats
			t.windows = append(t.windows, w)
		}
	}
	// A consumer can have its worst time in three kinds of window: when the topic is busiest, when the steady keys are,
	// or when one of its own keys has a burst.
	addWindow(busiest[0], s.asBusy(busiest, busiest[0]))
	addWindow(steadyPeak, s.asBusy(busiest, steadyPeak))
	t.top = t.topKeys(bursts, t.windows[len(t.windows)-1].steady.rate)
	if t.bursty { // Otherwise all windows have the same key shares.
		for _, at := range busiest[:min(len(busiest), weights.busyWindows)] {
			addWindow(at, 1)
		}
	}
	// These come last, so that a higher rate only adds windows to the trials, and never replaces one.
	for _, k := range t.top {
		at, bursty := bursts[k.key]
		if bursty && k.peak > weights.hotKey*limit && len(t.windows) < weights.windows &&
			slices.Max(t.rates(k.key)) < nearlyAll*k.peak {
			addWindow(at, 1)
		}
	}
	t.largest = &traffic.Peaks{Total: t.peakRate(), Hashed: func(n int) [][]float64 {
		t.caches.Lock()
		defer t.caches.Unlock()
		return t.partitionRates(keyHash(n))
	}}
	for _, w := range t.windows {
		t.largest.Totals = append(t.largest.Totals, w.total.rate)
	}
	for i, k := range t.top {
		t.top[i].rates = t.rates(k.key)
		t.largest.Keys = append(t.largest.Keys, traffic.Peak{Key: s.table.Key(k.key), Rate: k.peak, Rates: t.top[i].rates})
	}
	return t
}

// asBusy counts the periods that are so nearly as busy as w that the estimate cannot tell them apart. The list must be
// sorted, busiest first.
func (s sample) asBusy(busiest []span, w span) int {
	// A day of even traffic has 1,440 minutes in which noise can overload a consumer, and a day with one sharp peak has
	// one. The trials therefore take the worst of this many draws. A sample that is scaled to a stated peak has only
	// that one peak.
	if !s.measured {
		return 1
	}
	return max(1, sort.Search(len(busiest), func(i int) bool { return busiest[i].amount*weights.estimateError < w.amount }))
}

// discountRareKeys sets the unseen part of keys with few records, and returns the sum of the steady keys. The limit
// is the amount that fills a partition.
func (t *estimate) discountRareKeys(limit float64) (sum load) {
	// A small sample exaggerates skew. If 1,000 records come from a million equally busy keys, each key in the sample
	// seems to have 0.1% of the load, and the others none. A Poisson count n with the mean m has E[n²] = m² + m, so the
	// true sum of squares is that of the sample minus its variance. All rare keys are shrunk by the one factor that
	// gives this sum, and the trials treat what they lose as even load.
	const (
		// A key near the limit is never rare, because a table must be able to list it.
		nearLimit = 0.75
		// The counts may be exact and not a sample, so a key keeps at least half its rate, which is a quarter of its
		// square. This errs towards more skew.
		keptSquare = 0.25
	)
	// rate²/variance is the key's number of records. Half a record less keeps rounding from deciding at exactly
	// keyRecords.
	rare := func(l load) bool {
		return l.rate*l.rate < (weights.keyRecords-0.5)*l.variance && l.rate < nearLimit*limit
	}
	var squares, variance float64
	for _, l := range t.steady {
		if rare(l) {
			squares += l.rate * l.rate
			variance += l.variance
		}
	}
	for key, l := range t.steady {
		if rare(l) {
			t.steady[key].unseen = l.rate * (1 - math.Sqrt(max(keptSquare, 1-variance/squares)))
		}
		sum.add(t.steady[key], 1)
	}
	return sum
}

// newWindow returns the rates during a span. Bursty keys get what they sent in it, and the steady keys share the rest.
func (t *estimate) newWindow(at span) *window {
	w, amounts, fraction := &window{span: at}, map[int]load{}, 0.0
	for _, r := range t.rows[at.from:at.to] {
		if t.isBursty(int(r.Key)) {
			sum := amounts[int(r.Key)]
			sum.add(t.load(r), 1)
			amounts[int(r.Key)] = sum
		} else {
			fraction += t.amount(r)
		}
	}
	// This is now the part of all steady traffic that falls into the window.
	fraction /= max(1, t.steadySum.rate)
	// Each variance has two terms: the error of this sample, and the error of the next one. A measured trace must
	// fit window by window, so its second term is the larger noise of one window.
	next := fraction * fraction
	if t.measured {
		next = fraction
	}
	w.steady = load{rate: t.scale * fraction, variance: t.scale * t.scale * (fraction*fraction + next)}
	w.total = t.steadySum.times(w.steady)
	for _, key := range slices.Sorted(maps.Keys(amounts)) {
		// A burst is known only from this window, so both terms are the noise of one window: twice its variance.
		l := amounts[key].times(load{rate: t.scale, variance: 2 * t.scale * t.scale})
		w.bursty = append(w.bursty, keyLoad{key, l})
		w.total.add(l, 1)
	}
	return w
}

// topKeys returns the largest keys that a routing table can list, without their rates by window.
func (t *estimate) topKeys(bursts map[int]span, steadyScale float64) (top []topKey) {
	peak := func(key int) float64 {
		// A rare key may be among the largest by chance, and a table that listed it would be fitted to this sample.
		if t.steady[key].unseen != 0 || !t.routable(key) {
			return 0
		}
		// A key is either steady or bursty, so one of the two terms is 0.
		return t.steady[key].rate*steadyScale + bursts[key].amount*t.scale
	}
	for _, key := range traffic.Largest(weights.topKeys, len(t.steady), peak) {
		if peak(key) > 0 {
			top = append(top, topKey{key: key, peak: peak(key)})
		}
	}
	return top
}

// routable reports whether a routing table can list a key. The null key has no name, and a key that the client does not
// hash has no single partition to be moved from. The name of an unlisted key is unknown.
func (t *estimate) routable(key int) bool {
	return key != t.null && t.digests.Rule(key).Decides() && !t.table.IsUnlisted(key)
}

// isInvented reports whether the partition of a key follows from a name that no real producer sends.
func (t *estimate) isInvented(key int) bool {
	return t.origin.Invents(key) && t.routable(key)
}

// peakRate returns the total rate in the busiest window.
func (t *estimate) peakRate() float64 { return t.windows[0].total.rate }

// rankOf returns the index of a key in top, or -1.
func (t *estimate) rankOf(key int) int {
	return slices.IndexFunc(t.top, func(k topKey) bool { return k.key == key })
}

// keysAbove counts the top keys that exceed a rate.
func (t *estimate) keysAbove(rate float64) int {
	return sort.Search(len(t.top), func(i int) bool { return t.top[i].peak <= rate*(1+roundingSlack) })
}

// isBursty reports whether a key that has records is hot in only some windows.
func (t *estimate) isBursty(key int) bool { return key != otherKeys && t.steady[key].rate == 0 }

// loadOf returns the load of a key in a window. It is zero for a bursty key that sent nothing then. Only bursty keys
// are stored for each window. A steady key gets its share of the window's steady traffic, which saves memory, and keeps
// chance from looking like a burst.
func (t *estimate) loadOf(key int, w *window) load {
	if i, ok := slices.BinarySearchFunc(w.bursty, key, func(a keyLoad, key int) int { return a.key - key }); ok {
		return w.bursty[i].load
	}
	return t.steady[key].times(w.steady)
}

// rates returns the rate of a key in each window.
func (t *estimate) rates(key int) []float64 {
	rates := make([]float64, len(t.windows))
	for i, w := range t.windows {
		rates[i] = t.loadOf(key, w).rate
	}
	return rates
}

// loads returns the load of each partition in each window.
func (t *estimate) loads(a allocation) [][]load {
	loads := make([][]load, len(t.windows))
	if a.keyless {
		for i, w := range t.windows {
			loads[i] = make([]load, a.partitions)
			divide(loads[i], a.eachPartition(), w.total, 1)
		}
		return loads
	}
	// All keys are hashed first, and the few listed ones are then moved: subtracted at home, and added where the table
	// sends them. So all tables for one count share one pass over the keys.
	steady := t.hashSteadyKeys(a)
	for i, w := range t.windows {
		loads[i] = make([]load, a.partitions)
		for p, amount := range steady {
			loads[i][p] = amount.times(w.steady)
		}
		for _, k := range w.bursty {
			divide(loads[i], a.home(t.digests, k.key), k.load, 1)
		}
		for _, r := range a.table {
			divide(loads[i], a.home(t.digests, r.key), t.loadOf(r.key, w), -1)
			divide(loads[i], r.partitions, t.loadOf(r.key, w), 1)
		}
		if a.overflow != nil {
			split := t.splitLoads(loads[i], a, i)
			split.divert(a.overflow, t.width)
			for p, rate := range split.rates {
				loads[i][p].rate = rate
			}
		}
	}
	return loads
}

// hashSteadyKeys sums the steady keys by partition, as if there were no table. It dominates the time of a search.
func (t *estimate) hashSteadyKeys(a allocation) []load {
	if a.named != nil {
		return t.namedSteadyKeys(a)
	}
	// The cache is by partition count and isolated partitions, and these two place keys by more than that.
	if a.tenants != nil || a.fixed != nil {
		return t.byPartition(a, t.steady)
	}
	id := hashing{a.partitions, cmp.Or(a.isolation, new(isolation)).id}
	if sums := t.steadySums[id]; sums != nil {
		return sums
	}
	sums, placements := make([]load, a.partitions), t.place(a.partitions)
	var unkeyed load
	for key, amount := range t.steady {
		if p, ok := placements[key].Partition(); ok {
			sums[a.isolation.avoid(key, p)].add(amount, 1)
		} else {
			// The client spreads these records itself, which over a window is taken to be even.
			unkeyed.add(amount, 1)
		}
	}
	divide(sums, a.hashed, unkeyed, 1)
	t.steadySums[id] = sums
	return sums
}

// place hashes every key to one of n partitions. The next call overwrites the result. The search tries many partition
// counts, and a new slice of a million keys for each would be mostly garbage.
func (t *estimate) place(n int) []partition.Placement {
	if t.placements == nil {
		t.placements = make([]partition.Placement, t.keys)
	}
	t.digests.Place(t.placements, n)
	return t.placements
}

// byPartition sums loads that are indexed by key. The load of a salted key is divided equally among its partitions,
// because producers use them in turn.
func (t *estimate) byPartition(a allocation, byKey []load) []load {
	sums, partitionsOf := make([]load, a.partitions), a.router(t.digests)
	for key, amount := range byKey {
		if amount.rate > 0 {
			divide(sums, partitionsOf(key), amount, 1)
		}
	}
	return sums
}

// divide adds l, times sign, to the partitions in equal parts.
func divide(loads []load, partitions []int, l load, sign float64) {
	for _, p := range partitions {
		loads[p].add(l, sign/float64(len(partitions)))
	}
}

// ratesOf returns the rates of loads. Moving a key away can leave a rounding error below 0, which becomes 0.
func ratesOf(loads []load) []float64 {
	rates := make([]float64, len(loads))
	for i, l := range loads {
		rates[i] = max(0, l.rate)
	}
	return rates
}

// partitionRates returns the rate of each partition in each window.
func (t *estimate) partitionRates(a allocation) (rates [][]float64) {
	for _, loads := range t.loads(a) {
		rates = append(rates, ratesOf(loads))
	}
	return rates
}

// highestRate returns the highest rate of any owner.
func (t *estimate) highestRate(a allocation, o owners) float64 {
	return slices.Max(t.highestRates(a, o))
}

// estimatedRates returns the highest rate of each owner in the windows of the estimate. The loads are summed within
// each window before the maximum is taken, because two partitions of one consumer may peak at different times.
func (t *estimate) estimatedRates(a allocation, o owners) []float64 {
	highest := make([]float64, slices.Max(o)+1)
	for _, loads := range t.loads(a) {
		for i, l := range o.sum(loads) {
			highest[i] = max(highest[i], l.rate)
		}
	}
	return highest
}

// hasExactRates reports whether the records themselves give the rates of an allocation, in every window.
func (t *estimate) hasExactRates(a allocation) bool {
	// A scaled sample or a timeline does not have the real records. Without keys, the records do not determine their
	// partitions. And the overflow router decides for each record, so it cannot be given a row that stands for many.
	return t.measured && t.bucket == 0 && !a.keyless && (a.overflow == nil || !t.aggregated())
}

// expectedRate estimates the highest rate of any owner. For invented keys without a naming, that is the median.
func (t *estimate) expectedRate(a allocation, o owners) float64 {
	// A fitted table evens out most luck, so the search takes the generated names. A candidate that passes gets the median.
	if t.dependsOnLuck(a) && a.named == nil && a.fitting == nil {
		a = t.typicalFor(a, o)
	}
	return slices.Max(t.estimatedRates(a, o))
}

// rateAtLeast returns a lower bound for highestRate, without a pass over all records or all namings.
func (t *estimate) rateAtLeast(a allocation, o owners) float64 {
	if t.dependsOnLuck(a) && a.named == nil && a.overflow == nil && a.fitting == nil {
		// The lowest quarter of 64 namings is above the median once in 80,000 cases.
		const few, quarter = 64, 0.25
		return quantile(quarter, t.ratesByNaming(a, o, o, few))
	}
	rate := t.expectedRate(a, o)
	if a.fitting != nil || a.named != nil && t.hasPins(a) {
		// The table is for one naming. It leaves so little to luck that the median is rarely 3% lower.
		const luck = 0.97
		return luck * rate
	}
	if t.hasExactRates(a) { // The exact rate can be below the estimate, and a bound must not exceed it.
		return rate / weights.estimateError
	}
	return rate
}

// highestRates returns the highest rate of each owner in any window. For a measured trace, it is exact.
func (t *estimate) highestRates(a allocation, o owners) []float64 {
	highest := make([]float64, slices.Max(o)+1)
	var peaks []span
	switch {
	case !t.hasExactRates(a):
		highest = t.estimatedRates(a, o)
		peaks = t.burstPeaks(a, o)
	case a.overflow != nil:
		return floats.ScaleTo(highest, t.scale, t.diverted(a).peaks(len(highest), func(p int) int { return o[p] }))
	default:
		peaks = t.ownerPeaks(t.sample, a, o, func(int, span) float64 { return 0 })
	}
	for owner, peak := range peaks {
		highest[owner] = max(highest[owner], t.scale*peak.amount)
	}
	return highest
}

// ownerPeaks returns the busiest window of each owner in a sample, with the owner's amount. That amount includes what
// further returns for the owner and the window.
func (t *estimate) ownerPeaks(s sample, a allocation, o owners, further func(owner int, w span) float64) []span {
	// Many small keys can be busy together on one consumer, in a window that the estimate has not selected. Only a pass
	// over the rows shows that.
	peaks, now := make([]span, slices.Max(o)+1), make([]float64, len(o))
	known, partitionsOf := make([][]int, t.keys), a.router(t.digests)
	for w, rows := range s.slide(func(key int, amount float64) {
		if known[key] == nil {
			known[key] = partitionsOf(key)
		}
		for _, p := range known[key] {
			now[o[p]] += amount / float64(len(known[key]))
		}
	}) {
		for _, r := range rows {
			for _, p := range known[r.Key] {
				if amount := now[o[p]] + further(o[p], w); amount > peaks[o[p]].amount {
					peaks[o[p]] = span{w.from, w.to, amount}
				}
			}
		}
	}
	return peaks
}

// burstRows are the rows of the bursty keys. They are usually few, so a pass over them is quick.
type burstRows struct {
	sample
	windows []span // by row, the window of the whole sample that ends there, with the amount of the steady keys
}

func (t *estimate) newBurstRows() *burstRows {
	b, steady := &burstRows{sample: t.sample}, 0.0
	b.rows = nil
	for w, rows := range t.slide(func(key int, amount float64) {
		if !t.isBursty(key) {
			steady += amount
		}
	}) {
		for _, r := range rows {
			if t.isBursty(int(r.Key)) {
				b.rows = append(b.rows, r)
				b.windows = append(b.windows, span{w.from, w.to, steady})
			}
		}
	}
	return b
}

// burstPeaks is like ownerPeaks, but gives the steady keys their mean shares. For example, if 30 equal keys get new names
// every hour, the worst hour is the one in which the most keys meet. No choice of windows has that hour for every count.
// The result is nil unless there are bursty keys whose real names decide their partitions.
func (t *estimate) burstPeaks(a allocation, o owners) []span {
	if !t.bursty || a.keyless || a.overflow != nil || t.dependsOnLuck(a) {
		return nil
	}
	b, steady := t.burstRows(), o.sum(t.byPartition(a, t.steady))
	peaks := t.ownerPeaks(b.sample, a, o, func(owner int, w span) float64 {
		return steady[owner].rate * b.windows[w.to-1].amount / max(1, t.steadySum.rate)
	})
	for owner, peak := range peaks {
		if peak.amount > 0 {
			whole := b.windows[peak.to-1]
			peaks[owner] = span{whole.from, whole.to, peak.amount}
		}
	}
	return peaks
}

// windowAbove returns the worst window of the busiest owner, which need not be among the windows of the estimate. It
// returns nil unless bursts take that owner above a rate.
func (t *estimate) windowAbove(rate float64, a allocation, o owners) *window {
	var worst span
	for _, peak := range t.burstPeaks(a, o) {
		if peak.amount > worst.amount {
			worst = peak
		}
	}
	if nearlyAll*t.scale*worst.amount <= rate {
		return nil
	}
	return t.newWindow(worst)
}

// written returns the highest rate of any partition, for a comparison with its write limit.
func (t *estimate) written(a allocation) float64 { return slices.Max(t.writeRates(a)) }

// writeRates is like written for each partition.
func (t *estimate) writeRates(a allocation) []float64 {
	w := cmp.Or(t.inBytes, t)
	// The router counts records, so it would overlook a key with few but large ones. If the largest key in bytes has
	// records far above the mean size, the write limit must therefore hold without the router. A lower factor would
	// deny the router its effect for ordinary differences in size.
	const largeRecords = 2
	if w != t && len(w.top) > 0 && w.top[0].peak > largeRecords*slices.Max(t.rates(w.top[0].key)) {
		a.overflow = nil
	}
	return w.highestRates(a.forPartitions(), a.eachPartition())
}
