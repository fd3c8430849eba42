package traffic

import (
	"cmp"
	"time"
)

// This file averages [Rates] over a window, such as the minute by which utilisation is judged. Times are in ns since the
// start of the run.

// Counted reports whether the rates come from counting the records, because no formula gives them.
func (r *Rates) Counted() bool { return r.counts != nil }

// Level returns what the arrival process multiplies all base rates by between two times.
func (r *Rates) Level(from, to int64) float64 {
	if r.arrivals == nil {
		return 1
	}
	return r.arrivals.mean(from, to)
}

// BusiestStart returns the start of the period of the given length that has the highest [Rates.Level].
func (r *Rates) BusiestStart(length int64) (start int64) {
	// An arrival process is periodic, so more steps would find hardly a higher peak.
	const steps = 1000
	for from := int64(0); from+length <= r.Duration; from += r.Duration/steps + 1 {
		if r.Level(from, from+length) > r.Level(start, start+length) {
			start = from
		}
	}
	return start
}

// ShortestPeak returns how long the briefest peak that the traffic describes lasts: that of a hot key, a trend or the
// arrival process. It returns the limit if that is shorter, and at least a second. A longer window would average the
// peak away, and a shorter one would only add noise.
func (t *Traffic) ShortestPeak(limit time.Duration) time.Duration {
	for _, h := range t.Hot {
		if plateau := cmp.Or(h.To, t.Length()) - h.From - h.Rise - h.Fade; plateau < t.Length() {
			limit = min(limit, plateau)
		}
	}
	if t.Trends.Duration > 0 {
		limit = min(limit, t.Trends.Duration/3) // A trend rises, peaks and fades for a third each.
	}
	switch a := t.arrivals().(type) {
	case Bursts:
		limit = min(limit, time.Duration(a.on()))
	case Diurnal:
		limit = min(limit, a.Day/24) // The busiest hour is within 0.3% of the peak.
	}
	return max(limit.Truncate(time.Second), time.Second)
}

// Peaks describes the largest keys of some traffic in its busiest windows. Rates are per second, in records or in
// bytes, whichever limits the consumers.
type Peaks struct {
	Total  float64   // of all records, including those without a key, in the busiest window
	Totals []float64 // the same in each window
	Keys   []Peak    // largest first; only keys that the client hashes
	// Hashed returns the rate of each of n partitions in each window, with plain hashing. The caller may change the result.
	Hashed func(n int) [][]float64
	// Worst searches all windows of a trace for the one in which a consumer is busiest under a table. The table has the
	// partitions of some keys, by their index in Keys, and none for a key that leaves the topic. If it isolates, the other
	// keys leave those partitions. owners has the consumer of each partition. ignored marks the consumers that do not count,
	// and may be nil. Worst is nil if no window can be worse than those of Hashed.
	Worst func(table map[int][]int, isolates bool, owners []int, ignored []bool) WorstWindow
}

// A WorstWindow holds the rates in the window that [Peaks.Worst] has found.
type WorstWindow struct {
	Busiest float64   // of the busiest consumer, under the table
	Hashed  []float64 // of each partition, with plain hashing
	Keys    []float64 // of each of [Peaks.Keys]
	// KeyPeaks has the highest rate of each of those keys in any window. Unlike [Peak.Rate], it includes chance.
	KeyPeaks []float64
}

// A Peak is one of the largest keys.
type Peak struct {
	Key   []byte    // serialised
	Rate  float64   // in the key's own busiest window
	Rates []float64 // in each window of [Peaks.Hashed]

	Bursty   bool // the key is hot in only some windows
	Reliable bool // the key would have about the same share in another sample, so a table may list it even if it is small
}
