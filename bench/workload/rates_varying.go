package workload

import (
	"slices"
	"time"
)

// minWindow is the shortest time over which a rate is taken, in ns.
const minWindow = int64(time.Second)

// maxWindows limits memory. Beyond it, windows get longer and have their peak rate.
const maxWindows = 1 << 20

// A varying arrival process changes the base rates of all keys by the same factor.
type varying interface {
	// peak returns the highest factor between two times, in ns.
	peak(from, to int64) float64
}

// peak ignores the interval. A key can stay classified as hot between bursts, because no records
// arrive then.
func (b Bursts) peak(_, _ int64) float64 {
	period := int64(b.Period)
	on := minWindow/period*b.on() + min(minWindow%period, b.on())
	return float64(on) / float64(minWindow) / b.On
}

func (d Diurnal) peak(from, to int64) float64 {
	p := diurnalProcess{amplitude: d.Amplitude, day: int64(d.Day), shift: int64(d.Start)}
	_, high := p.bounds(from, to)
	return high
}

// RateWindows returns windows whose Rate replaces the base rate of a key. They last a second
// or more, and those of one key do not overlap. Keys whose rate varies only by chance have
// none. Keys that never exceed threshold, in records/s, may be left out.
func (r *Rates) RateWindows(threshold float64) []Window {
	switch {
	case r.counts != nil:
		return r.countedWindows(r.counts.seconds, threshold)
	case r.arrivals == nil:
		return nil
	}
	var keys []int32
	peak, boosted := max(1, r.arrivals.peak(0, r.Duration)), r.boosted()
	for key, rate := range r.Base {
		if rate*peak > threshold || boosted[key] {
			keys = append(keys, int32(key))
		}
	}
	steps := max(1, maxWindows/max(len(keys), 1000))
	length := max(minWindow, r.Duration/int64(steps)+1)
	var list []Window
	for from := int64(0); from < r.Duration; {
		to := from + length
		factor := r.arrivals.peak(from, to)
		for to < r.Duration && r.arrivals.peak(to, to+length) == factor {
			to += length
		}
		for _, key := range keys {
			list = append(list, Window{key, from, to, r.Base[key] * factor})
		}
		from = to
	}
	return list
}

// ShareWindows is like [Rates.RateWindows] for a key's share of the base traffic. Rate is that
// share times the sum of the base rates, so a burst of all keys changes nothing. The
// threshold is a share from 0 to 1.
func (r *Rates) ShareWindows(threshold float64) []Window {
	if r.counts == nil {
		return nil
	}
	list, total := r.countedWindows(r.counts.records, threshold), pairwiseSum(r.Base)
	for i := range list {
		list[i].Rate *= total
	}
	return list
}

// BasePeak returns the highest rate of the base traffic of all keys together, in records/s.
func (r *Rates) BasePeak() float64 {
	switch {
	case r.counts != nil:
		return r.counts.peak(r.counts.all)
	case r.arrivals != nil:
		return pairwiseSum(r.Base) * r.arrivals.peak(0, r.Duration)
	}
	return pairwiseSum(r.Base)
}

// TenantPeaks returns the highest rate of each tenant's base traffic, in records/s. It
// returns nil unless keys come from a trace or are sessions.
func (r *Rates) TenantPeaks() (peaks []float64) {
	if r.counts != nil {
		for _, bins := range r.counts.tenants {
			peaks = append(peaks, r.counts.peak(bins))
		}
	}
	return peaks
}

// boosted returns the keys that have traffic on top of their base rate.
func (r *Rates) boosted() map[int]bool {
	keys := map[int]bool{}
	for _, w := range r.Windows {
		keys[int(w.Key)] = true
	}
	return keys
}

func (r *Rates) countedWindows(per exposure, threshold float64) []Window {
	c, boosted := r.counts, r.boosted()
	exceeds := func(b bin) bool { return float64(b.records) > threshold*per(b.second, b.second+1) }
	var once, peaks []Window
	for key, bins := range c.keys {
		if !boosted[key] && !slices.ContainsFunc(bins, exceeds) {
			continue
		}
		segments := c.segments(bins, per)
		if len(segments) < 2 {
			continue
		}
		from, peak := int64(0), 0.0
		for _, s := range segments {
			once = append(once, Window{int32(key), from, c.time(s.end), s.rate()})
			from, peak = c.time(s.end), max(peak, s.rate())
		}
		peaks = append(peaks, Window{int32(key), 0, r.Duration, peak})
	}
	rounds := (r.Duration-1)/c.span + 1 // repetitions of the trace
	if rounds > max(1, maxWindows/int64(max(1, len(once)))) {
		return peaks
	}
	var list []Window
	for round := range rounds {
		for _, w := range once {
			w.From, w.To = w.From+round*c.span, w.To+round*c.span
			if w.From < r.Duration {
				list = append(list, w)
			}
		}
	}
	return list
}
