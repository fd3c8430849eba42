package keyload

import (
	"iter"
	"maps"
	"math"
	"slices"
	"sort"
	"sync"

	"github.com/keyspread/keyspread/bench/traffic"
)

// This file reduces a sample to the rate of every key in a few windows. The mean shares alone would hide a key that is
// hot for one minute, and a pass over all records for each of thousands of routings would take too long.

const (
	// TopKeys get a rate in every window. Any other steady key has under 0.1% of the load.
	TopKeys = 1000
	// LargeKeys is the number of keys that are placed one by one. That is twice as many as a strategy lists by default. Any
	// other key has under 0.8% of the traffic, so only their sum and its variance matter. More would slow every key set down.
	LargeKeys = 128

	// WindowError is how much busier than it was a window can look, because steady keys get their mean share. The value is
	// an allowance, and not a proven bound. A lower one could discard a plan that fits, and a higher one sends more
	// candidates through a pass over all records, and counts more windows as possible peaks.
	WindowError = 1.1

	busyWindows = 8   // More windows with a high total rarely have other keys.
	mostWindows = 256 // This limits the time for each routing, if very many keys have bursts.
	keyRecords  = 10  // A key with fewer can be among the largest by chance.
	hotShare    = 0.1 // A key that needs less of the limit fits into the margin above that limit.
)

// A Load is an estimated rate with its variance. Before it is scaled, the "rate" is an amount of records or bytes.
type Load struct {
	Rate, Variance float64
	Unseen         float64 // part of rate that probably belongs to keys that the sample missed
}

// add adds a fraction of the records of m.
func (l *Load) add(m Load, fraction float64) {
	// The variance is multiplied by the fraction and not by its square, because fewer records are counted: half of a
	// Poisson count has half its variance. To scale the same records, use times.
	l.Rate += m.Rate * fraction
	l.Variance += m.Variance * fraction
	l.Unseen += m.Unseen * fraction
}

// times scales l by the factors in m.
func (l Load) times(m Load) Load {
	return Load{l.Rate * m.Rate, l.Variance * m.Variance, l.Unseen * m.Rate}
}

// Traffic holds the rate of every key in the busiest windows. It is read-only, and safe for concurrent use.
//
// A bursty key has its own rate in each window. The other keys are steady: they share the rest of each window in
// fixed proportions. Estimating these from the whole sample keeps a table from fitting the noise of one window.
type Traffic struct {
	Sample
	Scale float64 // converts an amount in one window to a rate
	Sum   Load    // amount of the whole sample

	Bursty    bool   // some key has bursts
	Steady    []Load // amount of each key in the whole sample, without its bursts
	SteadySum Load
	Windows   []*Window // the busiest is first
	Mean      *Window   // the whole period
	Top       []TopKey  // largest first

	// Large has the first [LargeKeys] of Top, by ascending key. An index into this list is a position. All other keys that
	// the client hashes are small.
	Large []int

	recordsOf func(key int) float64 // in any one scale; they give the shares of the traffic

	formula *formula // nil unless the traffic is a stream without rows whose rates change

	limit       float64 // the rate that one partition may receive
	steadyParts Window  // the amounts of Steady that are small, and that are not hashed
	records     Window  // recordsOf in the place of rates
	smallKeys   float64 // the number of distinct small keys

	// Each of these takes a pass over the rows on its first call.
	burstRows     func() *burstRows
	countedTop    func() []TopKey
	peaksInThirds func() ([][]float64, []float64)
}

// A Window holds the rates during one period. Variances describe the difference from another sample.
type Window struct {
	Span
	Sum    Load
	Steady Load      // converts Traffic.Steady to rates
	Bursty []KeyLoad // what keys send beyond that, sorted by key
	// Repeats is the number of periods of a measured trace that the window stands for, because they are about as busy.
	Repeats int

	// These have the same rates in the form that a [Routing] places.
	Large          []float64 // by position
	Small, Unkeyed float64
	smallBursts    []KeyLoad // a part of Small

	end int64 // in ns, for a window of a formula
}

// Total returns the rate of all records.
func (w *Window) Total() float64 { return w.Sum.Rate }

// A KeyLoad is the load of a key, which is given by its index.
type KeyLoad struct {
	Key int
	Load
}

// A TopKey is a candidate for a routing table.
type TopKey struct {
	Key   int
	Peak  float64   // highest rate in any window
	Rates []float64 // by window
}

// nearlyAll is the part of a peak that a window must have to stand for that peak. A rate can then be 1% too low. A higher
// value would take more windows, each of which slows every candidate down.
const nearlyAll = 0.99

// New chooses the windows of a sample that has at least one row. The scale converts an amount in one window to a rate,
// and the limit is the rate that one partition may receive.
func New(s Sample, scale, limit float64) *Traffic {
	t := &Traffic{Sample: s, Scale: scale, limit: limit}
	t.recordsOf = func(key int) float64 { return s.Weight(key) * float64(s.Table.Records(key)) }
	t.chooseWindows()
	return t.WithLarge(nil)
}

func (t *Traffic) chooseWindows() {
	t.Steady, t.Sum = t.Totals()
	bursts := t.bursts(t.Steady, t.Sum)
	t.Bursty = len(bursts) > 0
	perWindow := Load{Rate: t.Scale * float64(t.Width) / float64(t.Duration())}
	t.Mean = &Window{Sum: t.Sum.times(perWindow), Steady: perWindow}
	for _, key := range slices.Sorted(maps.Keys(bursts)) {
		t.Mean.Bursty = append(t.Mean.Bursty, KeyLoad{key, t.Steady[key].times(perWindow)})
		t.Steady[key] = Load{}
	}
	busiest, steadyPeak := t.busiestWindows(bursts)
	// The limit is converted from a rate to an amount in one window, and then to an amount in the whole sample.
	t.SteadySum = t.discountRareKeys(t.limit / t.Scale / busiest[0].Amount * t.Sum.Rate)

	addWindow := func(at Span, repeats int) {
		if !slices.ContainsFunc(t.Windows, func(w *Window) bool { return w.to == at.to }) {
			w := t.newWindow(at)
			w.Repeats = repeats
			t.Windows = append(t.Windows, w)
		}
	}
	// A consumer can have its worst time in three kinds of window: when the topic is busiest, when the steady keys are,
	// or when one of its own keys has a burst.
	addWindow(busiest[0], t.asBusy(busiest, busiest[0]))
	addWindow(steadyPeak, t.asBusy(busiest, steadyPeak))
	steadyScale := t.Windows[len(t.Windows)-1].Steady.Rate
	t.Top = t.largest(func(key int) float64 {
		// A rare key may be among the largest by chance, and a table that listed it would be fitted to this sample.
		if t.Steady[key].Unseen != 0 {
			return 0
		}
		return t.Steady[key].Rate*steadyScale + bursts[key].Amount*t.Scale // One of the two terms is 0.
	})
	if t.Bursty { // Otherwise all windows have the same key shares.
		for _, at := range busiest[:min(len(busiest), busyWindows)] {
			addWindow(at, 1)
		}
	}
	t.addPeaks(t.HotKeys(), func(key int) { addWindow(bursts[key], 1) })
	t.burstRows = sync.OnceValue(t.newBurstRows)
	t.countedTop = sync.OnceValue(t.countTop)
	t.peaksInThirds = sync.OnceValues(t.topPeaks)
}

// addPeaks has a window added for each of some keys whose peak is in none so far, and then sets the rates of the top keys. These
// windows come last, so that a higher rate only adds windows, and never replaces one.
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

// asBusy counts the periods that are so nearly as busy as w that the estimate cannot tell them apart. The list must be
// sorted, busiest first.
func (s Sample) asBusy(busiest []Span, w Span) int {
	// A day of even traffic has 1,440 minutes in which noise can overload a consumer, and a day with one sharp peak has
	// one. The trials therefore take the worst of this many draws. A sample that is scaled to a stated peak has only
	// that one peak.
	if !s.Measured {
		return 1
	}
	return max(1, sort.Search(len(busiest), func(i int) bool { return busiest[i].Amount*WindowError < w.Amount }))
}

// discountRareKeys sets the unseen part of keys with few records, and returns the sum of the steady keys. The limit
// is the amount that fills a partition.
func (t *Traffic) discountRareKeys(limit float64) (sum Load) {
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
	for key, l := range t.Steady {
		if rare(l) {
			t.Steady[key].Unseen = l.Rate * (1 - math.Sqrt(max(keptSquare, 1-variance/squares)))
		}
		sum.add(t.Steady[key], 1)
	}
	return sum
}

// newWindow returns the rates during a span. Bursty keys get what they sent in it, and the steady keys share the rest.
func (t *Traffic) newWindow(at Span) *Window {
	w, amounts, fraction := &Window{Span: at}, map[int]Load{}, 0.0
	for _, r := range t.Rows[at.from:at.to] {
		if t.IsBursty(int(r.Key)) {
			sum := amounts[int(r.Key)]
			sum.add(t.load(r), 1)
			amounts[int(r.Key)] = sum
		} else {
			fraction += t.amount(r)
		}
	}
	// This is now the part of all steady traffic that falls into the window.
	fraction /= max(1, t.SteadySum.Rate)
	// Each variance has two terms: the error of this sample, and the error of the next one. A measured trace must
	// fit window by window, so its second term is the larger noise of one window.
	next := fraction * fraction
	if t.Measured {
		next = fraction
	}
	w.Steady = Load{Rate: t.Scale * fraction, Variance: t.Scale * t.Scale * (fraction*fraction + next)}
	w.Sum = t.SteadySum.times(w.Steady)
	for _, key := range slices.Sorted(maps.Keys(amounts)) {
		// A burst is known only from this window, so both terms are the noise of one window: twice its variance.
		l := amounts[key].times(Load{Rate: t.Scale, Variance: 2 * t.Scale * t.Scale})
		w.Bursty = append(w.Bursty, KeyLoad{key, l})
		w.Sum.add(l, 1)
	}
	return w
}

// largest returns the largest keys that a routing table can list, without their rates by window.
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

// WithLarge returns a copy in which some further keys are large, such as those that a strategy names.
func (t Traffic) WithLarge(keys []int) *Traffic {
	t.Large = slices.DeleteFunc(slices.Clone(keys), func(key int) bool { return !t.Hashed(key) })
	for _, k := range t.Top[:min(len(t.Top), LargeKeys)] {
		t.Large = append(t.Large, k.Key)
	}
	t.Large = slices.Compact(slices.Sorted(slices.Values(t.Large)))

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

// divided returns a window with the rates of its large keys, its small keys, and the records that are not hashed.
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

// Small yields the small keys in ascending order.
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

// Hashed reports whether the client places a key by its bytes. That is never so for the null key.
func (t *Traffic) Hashed(key int) bool { return key != t.Null && t.Digests.Rule(key).Decides() }

// HasKeys reports whether the client hashes any key.
func (t *Traffic) HasKeys() bool { return len(t.Large) > 0 || t.smallKeys > 0 }

// HashesNull reports whether some records have no key, and the client sends them all to one partition.
func (t *Traffic) HashesNull() bool { return t.Null >= 0 && t.Digests.Client().Null.Decides() }

// Routable reports whether a routing table can list a key. The name of an unlisted key is unknown.
func (t *Traffic) Routable(key int) bool { return t.Hashed(key) && !t.Table.IsUnlisted(key) }

// HotKeys returns the top keys that need a noticeable part of a consumer or a partition.
func (t *Traffic) HotKeys() []TopKey { return t.Top[:t.KeysAbove(hotShare*t.limit)] }

// PeakRate returns the total rate in the busiest window.
func (t *Traffic) PeakRate() float64 { return t.Windows[0].Sum.Rate }

// KeysAbove counts the top keys that exceed a rate.
func (t *Traffic) KeysAbove(rate float64) int {
	return sort.Search(len(t.Top), func(i int) bool { return t.Top[i].Peak <= rate*(1+roundingSlack) })
}

// IsBursty reports whether a key that has records is hot in only some windows.
func (t *Traffic) IsBursty(key int) bool { return key != OtherKeys && t.Steady[key].Rate == 0 }

// Rates returns the rate of a key in each window.
func (t *Traffic) Rates(key int) []float64 {
	rates := make([]float64, len(t.Windows))
	for i, w := range t.Windows {
		rates[i] = t.LoadOf(key, w).Rate
	}
	return rates
}

// LoadOf returns the load of a key in a window.
func (t *Traffic) LoadOf(key int, w *Window) Load {
	l := t.Steady[key].times(w.Steady)
	if i, ok := slices.BinarySearchFunc(w.Bursty, key, func(a KeyLoad, key int) int { return a.Key - key }); ok {
		l.add(w.Bursty[i].Load, 1)
	}
	return l
}

// Rate returns the mean rate of a key.
func (t *Traffic) Rate(key int) float64 { return t.rateIn(key, t.Mean) }

// rateIn is the rate of [Traffic.LoadOf]. Without bursts it is quicker, which matters in a pass over a million keys.
func (t *Traffic) rateIn(key int, w *Window) float64 {
	if len(w.Bursty) == 0 {
		return t.Steady[key].Rate * w.Steady.Rate
	}
	return t.LoadOf(key, w).Rate
}
