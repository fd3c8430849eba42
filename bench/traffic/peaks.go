package traffic

import (
	"cmp"
	"time"
)

// This file averages [Rates] over a window, such as the minute by which utilisation is judged. Times are in ns since the
// start of the run.

// Counted reports whether the rates were found by counting the records, as for a replay or for session keys, instead of being
// calculated from the description.
func (r *Rates) Counted() bool { return r.counts != nil }

// Level returns the mean rate of the base traffic between two times, as a multiple of its stated mean. The times are in
// nanoseconds since the start of the run, and from must be before to. The result is 1 unless the arrivals are [Bursts] or
// [Diurnal], and is always 1 if the rates are [Rates.Counted].
func (r *Rates) Level(from, to int64) float64 {
	if r.arrivals == nil {
		return 1
	}
	return r.arrivals.mean(from, to)
}

// BusiestStart returns the start of the period of the given length that has the highest [Rates.Level]. Both are in
// nanoseconds. It tries about 1,000 evenly spaced starts.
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

// ShortestPeak returns the length of the briefest peak in the description: the time for which a hot key or a trend stays at
// its full rate, the length of a burst, or a 24th of a daily cycle. It returns limit if that is shorter, or if there is no
// peak. The result is rounded down to whole seconds, and is at least one second.
//
// This is the window over which to average utilisation. A longer one would average the peak away, and a shorter one would only
// add noise.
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

// Peaks describes the largest keys of some traffic during a few of its busiest windows. A window is a period over which rates
// are averaged, by default a minute. Simulations and plans give a Peaks to the strategies that choose which keys to salt, pin
// or isolate.
//
// All rates are in records/s, or in bytes/s if the capacity of the consumers is given in bytes. All slices with an element for
// each window have the same order.
type Peaks struct {
	// Total is the rate of all records in the busiest window, including those with a null key.
	Total float64
	// Totals is the rate of all records in each window.
	Totals []float64
	// Keys lists the largest keys, starting with the largest. It has only keys that the client hashes, and so never the null
	// key.
	Keys []Peak
	// Hashed returns the rates that the client's own partitioner gives a topic of n partitions, indexed by window and then by
	// partition. The caller may modify the result.
	Hashed func(n int) [][]float64
	// Worst searches every window of a recorded trace for the one in which a consumer is busiest, if some keys are routed by a
	// table. It is nil if no window can be worse than those of Hashed.
	//
	// table gives the partitions of those keys, by their index in Keys. A key with no partitions leaves the topic. If isolates
	// is true, all other keys avoid the listed partitions. owners gives the consumer of each partition. ignored marks the
	// consumers to leave out of the search, and may be nil.
	Worst func(table map[int][]int, isolates bool, owners []int, ignored []bool) WorstWindow
}

// A WorstWindow holds the rates during the window that [Peaks.Worst] has found, in the unit of [Peaks].
type WorstWindow struct {
	Busiest float64   // the rate of the busiest consumer, with the table applied
	Hashed  []float64 // the rate of each partition under the client's own partitioner
	Keys    []float64 // the rate of each key in [Peaks.Keys]
	// KeyPeaks is the highest rate that each of those keys has in any window. Unlike [Peak.Rate], it is a plain count, which
	// includes random fluctuation.
	KeyPeaks []float64
}

// A Peak is one of the largest keys, with its rates in the unit of [Peaks].
type Peak struct {
	Key   []byte    // the key as the producer serialises it
	Rate  float64   // its rate in the window in which this key is busiest
	Rates []float64 // its rate in each window of [Peaks.Totals]

	// Bursty is true if the key's share of the traffic is significantly higher in some windows than overall.
	Bursty bool
	// Reliable is true if the key would have about the same share in another sample of the traffic. A routing table may then
	// list it even if it is small.
	Reliable bool
}
