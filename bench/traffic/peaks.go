package traffic

import (
	"cmp"
	"math"
	"sort"
	"time"

	"github.com/keyspread/keyspread/salting/hotkeys"
)

// This file averages [Rates] over a window, such as the minute by which utilisation is judged. Times are in ns since the
// start of the run.

// Between returns the mean rate of each key from one time to a later one, in records/s. Counted keys use whole seconds.
func (r *Rates) Between(from, to int64) []float64 {
	rates := make([]float64, len(r.Base))
	factor := r.factor(from, to)
	for key := range rates {
		rates[key] = r.base(key, from, to) * factor
	}
	for _, w := range r.Windows {
		rates[w.Key] += extraBetween(w, from, to)
	}
	return rates
}

// Of is like [Rates.Between] for one key.
func (r *Rates) Of(key int, from, to int64) float64 {
	rate := r.base(key, from, to) * r.factor(from, to)
	for _, w := range r.Windows {
		if int(w.Key) == key {
			rate += extraBetween(w, from, to)
		}
	}
	return rate
}

// UnkeyedBetween is like [Rates.Between] for the records without a key. In a trace, they have their mean rate.
func (r *Rates) UnkeyedBetween(from, to int64) float64 { return r.Unkeyed * r.factor(from, to) }

// extraBetween returns what a window adds to the mean rate between two times.
func extraBetween(w hotkeys.Window, from, to int64) float64 {
	return w.Rate * float64(max(0, min(to, w.To)-max(from, w.From))) / float64(to-from)
}

// factor returns what the arrival process multiplies all base rates by between two times.
func (r *Rates) factor(from, to int64) float64 {
	if r.arrivals == nil {
		return 1
	}
	return r.arrivals.mean(from, to)
}

// base returns the rate of a key between two times, without windows and the arrival process.
func (r *Rates) base(key int, from, to int64) float64 {
	if r.counts == nil {
		return r.Base[key]
	}
	bins, records := r.counts.keys[key], 0.0
	first := sort.Search(len(bins), func(i int) bool { return int64(bins[i].second) >= from/minWindow })
	for _, b := range bins[first:] {
		if int64(b.second) >= max(to, from+minWindow)/minWindow {
			break
		}
		records += float64(b.records)
	}
	return records * second / float64(to-from)
}

// Peaks returns the busiest window of the given width for each of the n keys with the highest rates in any such window,
// largest first. The Rate of a window is the key's whole rate times its weight, and keys for which that is 0 are left
// out. Peaks also returns the window in which the base traffic of all keys is busiest, which has only its times.
func (r *Rates) Peaks(n int, width time.Duration, weight func(key int) float64) (
	keys []hotkeys.Window, busiest hotkeys.Window,
) {
	length := min(max(int64(width), minWindow), r.Duration)
	at := func(key int32, start int64) hotkeys.Window {
		start = max(0, min(start, r.Duration-length))
		return hotkeys.Window{Key: key, From: start, To: start + length}
	}
	busiest = at(0, r.busiestStart(length))
	factor := r.factor(busiest.From, busiest.To)
	if mean := pairwiseSum(r.Base) + r.Unkeyed; r.counts != nil && mean > 0 { // A steady key has its share of the peak.
		from, to := uint32(busiest.From/minWindow), min(uint32(busiest.To/minWindow), r.counts.end)
		factor = max(1, r.counts.records(from, max(from, to))*second/float64(length)/mean)
	}
	extra := map[int32][]hotkeys.Window{}
	for _, w := range r.Windows {
		extra[w.Key] = append(extra[w.Key], w)
	}
	peakOf := func(key int) hotkeys.Window {
		peak := at(int32(key), busiest.From)
		peak.Rate = r.Base[key] * factor
		if r.counts != nil {
			burst := at(peak.Key, busiestStart(r.counts.keys[key], length))
			burst.Rate = r.base(key, burst.From, burst.To)
			if exceedsChance(burst.Rate*float64(length)/second, peak.Rate*float64(length)/second) {
				peak = burst
			}
		}
		// The sum of a key's windows is highest in a period that starts or ends with one of them.
		for _, w := range extra[peak.Key] {
			for _, other := range []hotkeys.Window{at(w.Key, w.From), at(w.Key, w.To-length)} {
				other.Rate = r.base(key, other.From, other.To) * r.factor(other.From, other.To)
				for _, part := range extra[w.Key] {
					other.Rate += extraBetween(part, other.From, other.To)
				}
				if other.Rate > peak.Rate {
					peak = other
				}
			}
		}
		peak.Rate *= weight(key)
		return peak
	}
	for _, key := range Largest(n, len(r.Base), func(key int) float64 { return peakOf(key).Rate }) {
		if peak := peakOf(key); peak.Rate > 0 {
			keys = append(keys, peak)
		}
	}
	return keys, busiest
}

// exceedsChance reports whether a count is a burst beside the expected one, by the test that separates segments. On a
// slow topic, some window of every key would otherwise make that key look hot.
func exceedsChance(records, expected float64) bool {
	return records >= minBurst && records > expected && records*math.Log(records/expected)-(records-expected) > significant
}

// busiestStart returns the start of the period of the given length that has the most base traffic.
func (r *Rates) busiestStart(length int64) (start int64) {
	if r.counts != nil {
		return busiestStart(r.counts.all, length)
	}
	// An arrival process is periodic, so more steps would find hardly a higher peak.
	const steps = 1000
	for from := int64(0); from+length <= r.Duration; from += r.Duration/steps + 1 {
		if r.factor(from, from+length) > r.factor(start, start+length) {
			start = from
		}
	}
	return start
}

// busiestStart returns the start of the period of the given length in which the bins have the most records.
func busiestStart(bins []bin, length int64) (start int64) {
	var records, most int64
	first := 0
	for _, b := range bins {
		records += int64(b.records)
		for int64(b.second-bins[first].second)*minWindow >= length {
			records -= int64(bins[first].records)
			first++
		}
		if records > most {
			most = records
			start = int64(bins[first].second) * minWindow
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
}

// A Peak is one of the largest keys.
type Peak struct {
	Key   []byte    // serialised
	Rate  float64   // in the key's own busiest window
	Rates []float64 // in each window of [Peaks.Hashed]
}
