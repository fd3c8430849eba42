package keyload

import (
	"iter"
	"maps"
	"math"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/keyspread/keyspread/bench/traffic"
)

// This file reduces a sample to the rate of every key in a few of its busiest windows. The mean rates alone would hide a key
// that is hot for one minute. But a pass over all records would take too long, because the planner tries thousands of
// routings. The package comment explains windows, and steady, bursty, large and small keys.

const (
	// TopKeys is the most keys in [Traffic.Top], for which the rate in every window is stored. Any other steady key has less
	// than 0.1% of the load.
	TopKeys = 1000
	// LargeKeys is the number of keys that a [Routing] places one by one. That is twice as many as a strategy salts or
	// isolates by default. Any other key has less than 0.8% of the traffic, so only the sum of those keys and its variance
	// matter. A higher value would slow down the calculation for every key set.
	LargeKeys = 128

	// WindowError is the factor by which a window can look busier in this model than it really was, because the steady keys
	// get their mean shares instead of their actual counts. The value is an allowance, and not a proven bound. With a lower
	// one, the planner could discard a plan that fits. With a higher one, it would check more candidates by a pass over all
	// records, and would count more windows as possible peaks.
	WindowError = 1.1

	// busyWindows is the number of windows that are kept just for their high total rate. Further ones rarely have other hot
	// keys.
	busyWindows = 8
	// mostWindows limits the number of windows, and so the time for each routing, if very many keys are bursty.
	mostWindows = 256
	// keyRecords is the fewest records from which a key's rate is trusted. A key with fewer can be among the largest by
	// chance.
	keyRecords = 10
	// hotShare is the share of a partition's target rate above which a key counts as hot. A smaller key fits into the spare
	// capacity between the target and 100%.
	hotShare = 0.1
)

// A Load is an estimated rate with its sampling variance. Until it has been scaled, it holds an amount of records or bytes
// instead of a rate.
type Load struct {
	Rate, Variance float64
	Unseen         float64 // the part of Rate that probably belongs to keys that the sample has missed
}

// add adds a fraction of the records of m to l.
func (l *Load) add(m Load, fraction float64) {
	// The variance is multiplied by the fraction and not by its square, because this selects fewer records: half of a Poisson
	// count has half its variance. To multiply the same records by a factor, use times.
	l.Rate += m.Rate * fraction
	l.Variance += m.Variance * fraction
	l.Unseen += m.Unseen * fraction
}

// times returns l scaled by m, whose fields are used as factors: m.Rate for the rates, and m.Variance for the variance.
func (l Load) times(m Load) Load {
	return Load{l.Rate * m.Rate, l.Variance * m.Variance, l.Unseen * m.Rate}
}

// Traffic holds the rate of every key in a few of the busiest windows. [New] and [OfStream] make one. It is read-only, and
// safe for concurrent use.
//
// A bursty key has its own rate in each window. The other keys are steady, which means that they divide the rest of each
// window in fixed proportions. Those proportions are estimated from the whole sample, so that a routing table is not fitted to
// the random noise of one window.
type Traffic struct {
	Sample
	Scale float64 // the factor that converts an amount in one window to a rate
	Sum   Load    // the amount of the whole sample

	Bursty    bool      // at least one key is bursty
	Steady    []Load    // the amount of each key in the whole sample, without its bursts
	SteadySum Load      // the sum of Steady
	Windows   []*Window // the chosen windows; the first has the highest total rate
	Mean      *Window   // the mean rates of the whole period, in the form of a window
	Top       []TopKey  // up to [TopKeys] keys with the highest peak rates, largest first

	// Large lists the large keys, sorted by key index. They are the first [LargeKeys] of Top, and any that [Traffic.WithLarge]
	// has added. An index into this list is called a position. All other keys that the client hashes are the small keys.
	Large []int

	recordsOf func(key int) float64 // a number that is proportional to the key's records, for shares of the traffic

	formula *formula // set only for generated traffic that has no rows, and whose rates change over time

	limit       float64 // the target rate, which is the most that one partition should receive
	steadyParts Window  // the sums of Steady for the small keys (Small), and for those that are not hashed (Unkeyed)
	records     Window  // the values of recordsOf, divided into large and small keys as the rates of a window are
	smallKeys   float64 // the number of distinct small keys

	latestSmall *atomic.Pointer[smallSlots] // for these large keys

	// Each of these functions takes a pass over the rows on its first call, and then remembers its result.
	burstRows     func() *burstRows
	countedTop    func() []TopKey
	peaksInThirds func() ([][]float64, []float64)
}

// A Window holds the rates of all keys during one period. Each variance says how much that rate would differ in another sample
// of the same traffic.
type Window struct {
	Span
	Sum    Load      // the rate of all records
	Steady Load      // the factors that convert the amounts in Traffic.Steady to rates in this window
	Bursty []KeyLoad // the rates that keys have on top of their steady rates, sorted by key
	// Repeats is the number of periods that this window represents, because they are about as busy. It can be above 1 only for
	// a trace whose rate was measured from its times.
	Repeats int

	// The following fields hold the same rates again, in the form that a [Routing] needs.
	Large          []float64 // the rate of each large key, in the order of Traffic.Large
	Small, Unkeyed float64   // the total rates of the small keys, and of the records that are not hashed
	smallBursts    []KeyLoad // the elements of Bursty that belong to small keys; Small includes them

	end int64 // the end of the window in ns; set only if it comes from Traffic.formula
}

// Total returns the rate of all records during the window.
func (w *Window) Total() float64 { return w.Sum.Rate }

// A KeyLoad is the load of the key with the index Key.
type KeyLoad struct {
	Key int
	Load
}

// A TopKey is one of the keys with the highest peak rates, and so one that a strategy might salt, pin or isolate.
type TopKey struct {
	Key   int       // its index in the table of keys
	Peak  float64   // its highest rate in any window
	Rates []float64 // its rate in each of Traffic.Windows
}

// nearlyAll is the fraction of a key's peak rate that a chosen window must reach, or else that peak gets a window of its own.
// A reported rate can therefore be 1% too low. A higher value would add windows, each of which slows down every routing.
const nearlyAll = 0.99

// New chooses the busiest windows of a sample, which must have at least one row. scale is the factor that converts an amount
// in one window to a rate. limit is the target rate, which is the most that one partition should receive.
func New(s Sample, scale, limit float64) *Traffic {
	t := &Traffic{Sample: s, Scale: scale, limit: limit}
	t.recordsOf = func(key int) float64 { return s.Weight(key) * float64(s.Table.Records(key)) }
	t.chooseWindows()
	return t.WithLarge(nil)
}

// chooseWindows separates the bursty keys from the steady ones, and then sets t.Mean, t.Windows and t.Top.
func (t *Traffic) chooseWindows() {
	t.Steady, t.Sum = t.Totals()
	bursts := t.surveyKeys().bursts
	t.Bursty = len(bursts) > 0
	perWindow := Load{Rate: t.Scale * float64(t.Width) / float64(t.Duration())}
	t.Mean = &Window{Sum: t.Sum.times(perWindow), Steady: perWindow}
	for _, key := range slices.Sorted(maps.Keys(bursts)) {
		t.Mean.Bursty = append(t.Mean.Bursty, KeyLoad{key, t.Steady[key].times(perWindow)})
		t.Steady[key] = Load{}
	}
	busiest, steadyPeak := t.busiestWindows(bursts)
	// The target rate is converted to an amount in one window, then to a share of the busiest window, and then to an amount in
	// the whole sample.
	t.SteadySum = t.discountRareKeys(t.limit / t.Scale / busiest[0].Amount * t.Sum.Rate)

	addWindow := func(at Span, repeats int) {
		if !slices.ContainsFunc(t.Windows, func(w *Window) bool { return w.to == at.to }) {
			w := t.newWindow(at)
			w.Repeats = repeats
			t.Windows = append(t.Windows, w)
		}
	}
	// A consumer can be busiest in three kinds of window: when the whole topic is busiest, when the steady keys are, or when
	// one of its own keys has a burst.
	addWindow(busiest[0], t.asBusy(busiest, busiest[0]))
	addWindow(steadyPeak, t.asBusy(busiest, steadyPeak))
	steadyScale := t.Windows[len(t.Windows)-1].Steady.Rate
	t.Top = t.largest(func(key int) float64 {
		// A key with few records may be among the largest by chance. A routing table that listed it would be overfitted to
		// this sample.
		if t.Steady[key].Unseen != 0 {
			return 0
		}
		return t.Steady[key].Rate*steadyScale + bursts[key].Amount*t.Scale // A key is steady or bursty, so one term is 0.
	})
	if t.Bursty { // Without bursts, the keys have the same shares in all windows.
		for _, at := range busiest[:min(len(busiest), busyWindows)] {
			addWindow(at, 1)
		}
	}
	t.addPeaks(t.HotKeys(), func(key int) { addWindow(bursts[key], 1) })
	t.burstRows = sync.OnceValue(t.newBurstRows)
	t.countedTop = sync.OnceValue(t.countTop)
	t.peaksInThirds = sync.OnceValues(t.topPeaks)
}

// addPeaks calls addWindowOf for each of the keys whose peak is not yet in any chosen window. It then moves the busiest window
// to the front, and sets the Rates of t.Top. The windows for single keys are added last, so that a higher rate, which makes
// more keys hot, only adds windows and never replaces one.
func (t *Traffic) addPeaks(keys []TopKey, addWindowOf func(key int)) {
	for _, k := range keys {
		if len(t.Windows) < mostWindows && slices.Max(t.Rates(k.Key)) < nearlyAll*k.Peak {
			addWindowOf(k.Key)
		}
	}
	busiest := slices.Index(t.Windows, t.HighestWindow((*Window).Total))
	if t.Windows[busiest].Total() > t.PeakRate()*(1+roundingSlack) {
		t.Windows[0], t.Windows[busiest] = t.Windows[busiest], t.Windows[0]
	}
	for i, k := range t.Top {
		t.Top[i].Rates = t.Rates(k.Key)
	}
}

// asBusy returns the number of periods in busiest that are about as busy as w, or busier. "About" means within [WindowError],
// where the model cannot tell them apart. busiest must be sorted, starting with the busiest period.
func (s Sample) asBusy(busiest []Span, w Span) int {
	// A day of even traffic has 1,440 minutes in which random fluctuation can overload a consumer, whereas a day with one
	// sharp peak has one such minute. The planner's Monte Carlo trials therefore draw that fluctuation this many times, and
	// take the worst. A sample that is scaled to a stated peak rate has only that one peak.
	if !s.Measured {
		return 1
	}
	return max(1, sort.Search(len(busiest), func(i int) bool { return busiest[i].Amount*WindowError < w.Amount }))
}

// discountRareKeys corrects for the skew that a small sample only seems to have. It sets Unseen for the steady keys that have
// few records, and returns the sum of all steady keys. limit is the amount in the whole sample that would bring one partition
// to its target rate.
func (t *Traffic) discountRareKeys(limit float64) (sum Load) {
	// A small sample exaggerates skew. If 1,000 records come from a million equally busy keys, each key in the sample seems to
	// have 0.1% of the load, and all others none.
	//
	// The imbalance depends on the sum of the squared rates. A Poisson count n with the mean m has E[n²] = m² + m, so the true
	// sum of squares is that of the sample minus its variance. All rare keys are shrunk by the one factor that gives this sum.
	// The planner's Monte Carlo trials treat the part that they lose as evenly spread load.
	const (
		// A key with at least this fraction of limit never counts as rare, because a routing table must be able to list it.
		nearLimit = 0.75
		// The counts may be complete and not a sample. So a key keeps at least half of its rate, which is a quarter of its
		// square. This errs towards more skew.
		keptSquare = 0.25
	)
	// Rate²/Variance is the key's number of records. Comparing it with half a record less than keyRecords keeps rounding
	// errors from deciding for a key with exactly that many.
	rare := func(l Load) bool {
		return l.Rate*l.Rate < (keyRecords-0.5)*l.Variance && l.Rate < nearLimit*limit
	}
	var squares, variance float64
	for _, l := range t.Steady {
		if rare(l) {
			squares += l.Rate * l.Rate
			variance += l.Variance
		}
	}
	merged := t.Sampled != nil && t.Origin.HasGeneratedKeys()
	for key, l := range t.Steady {
		switch {
		case merged && t.Sampled.Extra[key].Records > 0: // That part belongs to the keys that were merged into this one.
			t.Steady[key].Unseen = l.Rate * float64(t.Sampled.Extra[key].Records) / float64(t.Table.Records(key))
		case rare(l):
			t.Steady[key].Unseen = l.Rate * (1 - math.Sqrt(max(keptSquare, 1-variance/squares)))
		}
		sum.add(t.Steady[key], 1)
	}
	return sum
}

// newWindow returns the rates during a span of the sample. Each bursty key gets what it really sent in that span, and the
// steady keys divide the rest in their overall proportions.
func (t *Traffic) newWindow(at Span) *Window {
	w, amounts, fraction := &Window{Span: at}, map[int]Load{}, 0.0
	for _, r := range t.Rows[at.from:at.to] {
		if t.IsBursty(int(r.Key)) {
			sum := amounts[int(r.Key)]
			sum.add(t.load(&r), 1)
			amounts[int(r.Key)] = sum
		} else {
			fraction += t.amount(&r)
		}
	}
	// Convert the amount of the steady keys in this window to a fraction of their amount in the whole sample.
	fraction /= max(1, t.SteadySum.Rate)
	// The variance of the difference between two samples has two terms: the error of this sample, and the error of the next
	// one. If the rate was measured from the trace, the consumers must cope with each single window. The second term is then
	// the noise of one window, which is larger than that of the whole sample.
	next := fraction * fraction
	if t.Measured {
		next = fraction
	}
	w.Steady = Load{Rate: t.Scale * fraction, Variance: t.Scale * t.Scale * (fraction*fraction + next)}
	w.Sum = t.SteadySum.times(w.Steady)
	for _, key := range slices.Sorted(maps.Keys(amounts)) {
		// A burst is known only from this window, so both terms are the noise of one window, and the variance doubles.
		l := amounts[key].times(Load{Rate: t.Scale, Variance: 2 * t.Scale * t.Scale})
		w.Bursty = append(w.Bursty, KeyLoad{key, l})
		w.Sum.add(l, 1)
	}
	return w
}

// largest returns up to [TopKeys] keys with the highest values of peakOf, largest first. It considers only keys that are
// [Traffic.Routable] and have a peak above 0, and leaves their Rates empty.
func (t *Traffic) largest(peakOf func(key int) float64) (top []TopKey) {
	peak := func(key int) float64 {
		if !t.Routable(key) {
			return 0
		}
		return peakOf(key)
	}
	for _, key := range traffic.Largest(TopKeys, t.Keys, peak) {
		if peak(key) > 0 {
			top = append(top, TopKey{Key: key, Peak: peak(key)})
		}
	}
	return top
}

// WithLarge returns a copy of t whose large keys are the first [LargeKeys] of t.Top and the given ones. Use it for keys that a
// routing must place one by one however small they are, such as those that a strategy lists by name. Keys that the client does
// not hash are ignored.
func (t Traffic) WithLarge(keys []int) *Traffic {
	t.Large = slices.DeleteFunc(slices.Clone(keys), func(key int) bool { return !t.Hashed(key) })
	for _, k := range t.Top[:min(len(t.Top), LargeKeys)] {
		t.Large = append(t.Large, k.Key)
	}
	t.Large = slices.Compact(slices.Sorted(slices.Values(t.Large)))

	t.latestSmall = new(atomic.Pointer[smallSlots])
	t.records, t.steadyParts, t.smallKeys = Window{}, Window{}, 0
	for key := range t.Keys {
		switch position := len(t.records.Large); {
		case position < len(t.Large) && t.Large[position] == key:
			t.records.Large = append(t.records.Large, t.recordsOf(key))
		case t.Hashed(key):
			t.records.Small += t.recordsOf(key)
			t.steadyParts.Small += t.Steady[key].Rate
			t.smallKeys += float64(t.Table.Represents(key))
		default:
			t.steadyParts.Unkeyed += t.Steady[key].Rate
		}
		t.records.Sum.Rate += t.recordsOf(key)
	}
	t.Mean, t.Windows = t.divided(*t.Mean), slices.Clone(t.Windows)
	for i, w := range t.Windows {
		t.Windows[i] = t.divided(*w)
	}
	return &t
}

// divided returns a copy of w in which the fields Large, Small, Unkeyed and smallBursts are filled in for t.Large.
func (t *Traffic) divided(w Window) *Window {
	w.Large, w.smallBursts = nil, nil
	for _, key := range t.Large {
		w.Large = append(w.Large, t.LoadOf(key, &w).Rate)
	}
	w.Small = t.steadyParts.Small * w.Steady.Rate
	w.Unkeyed = t.steadyParts.Unkeyed * w.Steady.Rate
	for _, k := range w.Bursty {
		if _, large := slices.BinarySearch(t.Large, k.Key); !t.Hashed(k.Key) {
			w.Unkeyed += k.Rate
		} else if !large {
			w.Small += k.Rate
			w.smallBursts = append(w.smallBursts, k)
		}
	}
	return &w
}

// Small yields the indexes of the small keys in ascending order. Those are the keys that the client hashes, apart from
// t.Large.
func (t *Traffic) Small() iter.Seq[int] {
	return func(yield func(int) bool) {
		large := t.Large
		for key := range t.Keys {
			if len(large) > 0 && large[0] == key {
				large = large[1:]
			} else if t.Hashed(key) && !yield(key) {
				return
			}
		}
	}
}

// Hashed reports whether the client chooses the partition of a key from its bytes. It is always false for the null key; see
// [Traffic.HashesNull].
func (t *Traffic) Hashed(key int) bool { return key != t.Null && t.Digests.Rule(key).Decides() }

// HasKeys reports whether the client hashes at least one key of the traffic.
func (t *Traffic) HasKeys() bool { return len(t.Large) > 0 || t.smallKeys > 0 }

// HashesNull reports whether some records have a null key, and the client sends all of those to the same partition.
func (t *Traffic) HashesNull() bool { return t.Null >= 0 && t.Digests.Client().Null.Decides() }

// Routable reports whether a routing table can list a key. The client must hash the key, and it must not be a placeholder for
// keys that the input does not list, because their names are unknown.
func (t *Traffic) Routable(key int) bool { return t.Hashed(key) && !t.Table.IsUnlisted(key) }

// HotKeys returns the keys of t.Top whose peak is above a tenth of the target rate of a partition, largest first.
func (t *Traffic) HotKeys() []TopKey { return t.Top[:t.KeysAbove(hotShare*t.limit)] }

// PeakRate returns the rate of all records in the busiest window.
func (t *Traffic) PeakRate() float64 { return t.Windows[0].Sum.Rate }

// KeysAbove returns the number of keys in t.Top whose peak exceeds a rate.
func (t *Traffic) KeysAbove(rate float64) int {
	return sort.Search(len(t.Top), func(i int) bool { return t.Top[i].Peak <= rate*(1+roundingSlack) })
}

// IsBursty reports whether a key is bursty, and so has its own rate in each window. The key must have records.
func (t *Traffic) IsBursty(key int) bool { return key != OtherKeys && t.Steady[key].Rate == 0 }

// burstyKeys returns [Traffic.IsBursty] at the index key - OtherKeys, which suits the cache in a pass over the rows.
func (t *Traffic) burstyKeys() []bool {
	bursty := make([]bool, t.Keys-OtherKeys)
	for key := range t.Keys {
		bursty[key-OtherKeys] = t.IsBursty(key)
	}
	return bursty
}

// Rates returns the rate of a key in each of t.Windows.
func (t *Traffic) Rates(key int) []float64 {
	rates := make([]float64, len(t.Windows))
	for i, w := range t.Windows {
		rates[i] = t.LoadOf(key, w).Rate
	}
	return rates
}

// LoadOf returns the rate of a key during a window, with its variance.
func (t *Traffic) LoadOf(key int, w *Window) Load {
	l := t.Steady[key].times(w.Steady)
	if i, ok := slices.BinarySearchFunc(w.Bursty, key, func(a KeyLoad, key int) int { return a.Key - key }); ok {
		l.add(w.Bursty[i].Load, 1)
	}
	return l
}

// Rate returns the mean rate of a key over the whole period.
func (t *Traffic) Rate(key int) float64 { return t.rateIn(key, t.Mean) }

// rateIn returns LoadOf(key, w).Rate. It is faster for a window without bursts, which matters in a pass over a million keys.
func (t *Traffic) rateIn(key int, w *Window) float64 {
	if len(w.Bursty) == 0 {
		return t.Steady[key].Rate * w.Steady.Rate
	}
	return t.LoadOf(key, w).Rate
}
