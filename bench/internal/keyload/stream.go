package keyload

import (
	"maps"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// This file finds the windows of generated records. Their keys have the indexes of the stream's table.

// OfStream returns the traffic of a stream that has the given rates. The sample has only its keys and their digests, the
// width of a window, and the units. size returns a record of a key in the unit of the rates. The limit is as in [New].
func OfStream(stream *traffic.Stream, rates *traffic.Rates, s Sample, size func(key int) float64, limit float64) *Traffic {
	mean := rates.Mean()
	s.Keys, s.Null, s.unit = len(mean), -1, 1
	if rates.Unkeyed > 0 {
		s.Null, s.Keys = s.Keys, s.Keys+1
		mean = append(mean, rates.Unkeyed)
	}
	s.Width = min(max(s.Width, int64(time.Second)), rates.Duration)
	t := &Traffic{Sample: s, limit: limit, recordsOf: func(key int) float64 { return mean[key] }}
	if rates.Counted() {
		t.count(stream)
		t.chooseWindows()
	} else {
		t.useFormula(rates, size)
	}
	return t.WithLarge(nil)
}

// count gives the traffic a timeline of about one bucket per second, for keys whose rates no formula gives.
func (t *Traffic) count(stream *traffic.Stream) {
	const listed = 4 * TopKeys             // Rows for all keys would take as much memory as the records.
	latest := map[int32]int{OtherKeys: -1} // for each key that has rows, the index of its latest
	for _, key := range traffic.Largest(listed, t.Keys, t.recordsOf) {
		latest[int32(key)] = -1
	}
	t.Bucket = (stream.Duration()-1)/max(1, stream.Duration()/int64(time.Second)) + 1
	t.Rows = traffic.Trace{{Key: OtherKeys}}
	others := make([]traffic.Row, t.Keys)
	for b := new(routers.Batch); stream.Next(b); {
		for i, key := range b.Key {
			add := func(r *traffic.Row) {
				r.Records++
				if t.InBytes {
					r.Bytes += int64(b.Bytes[i])
				}
			}
			if key == routers.NullKey {
				key = int32(t.Null)
			}
			if _, hasRows := latest[key]; !hasRows {
				add(&others[key])
				key = OtherKeys
			}
			if start := b.Time[i] - b.Time[i]%t.Bucket; latest[key] < 0 || t.Rows[latest[key]].Time != start {
				latest[key] = len(t.Rows)
				t.Rows = append(t.Rows, traffic.Row{Time: start, Key: key})
			}
			add(&t.Rows[latest[key]])
		}
	}
	t.divideOthers(others)
	t.Width = t.WholeSteps(t.Width)
	t.Scale = 1e9 / float64(t.Width)
}

// useFormula chooses the windows from the expected rates. A count would add noise to those, and would need the records.
func (t *Traffic) useFormula(rates *traffic.Rates, size func(key int) float64) {
	t.Steady = make([]Load, t.Keys)
	for key := range t.Steady {
		base := rates.Unkeyed
		if key != t.Null {
			base = rates.Base[key]
		}
		t.Steady[key].Rate = base * size(key)
		t.SteadySum.add(t.Steady[key], 1)
	}
	steps := map[int][]hotkeys.Window{}
	for _, step := range rates.Windows {
		steps[int(step.Key)] = append(steps[int(step.Key)], step)
	}
	hot := slices.Sorted(maps.Keys(steps))
	extra := func(key int, from, to int64) (rate float64) {
		for _, step := range steps[key] {
			rate += step.Rate * float64(max(0, min(to, step.To)-max(from, step.From))) / float64(to-from)
		}
		return rate * size(key)
	}
	between := func(from, to int64) *Window {
		w := &Window{Steady: Load{Rate: rates.Level(from, to)}, end: to}
		w.Sum = t.SteadySum.times(w.Steady)
		for _, key := range hot {
			if l := (Load{Rate: extra(key, from, to)}); l.Rate > 0 {
				w.Bursty = append(w.Bursty, KeyLoad{key, l})
				w.Sum.add(l, 1)
			}
		}
		return w
	}

	if !rates.Steady() {
		t.formula = &formula{rates.Duration, between}
	}

	busiest := rates.BusiestStart(t.Width)
	t.Mean, t.Windows = between(0, rates.Duration), []*Window{between(busiest, busiest+t.Width)}
	peakOf := func(key int) (start int64, peak float64) {
		start, peak = busiest, t.LoadOf(key, t.Windows[0]).Rate
		for _, step := range steps[key] { // The sum of a key's steps is highest in a window that starts or ends with one.
			for _, from := range []int64{min(step.From, rates.Duration-t.Width), max(0, step.To-t.Width)} {
				if rate := t.Steady[key].Rate*rates.Level(from, from+t.Width) + extra(key, from, from+t.Width); rate > peak {
					start, peak = from, rate
				}
			}
		}
		return start, peak
	}
	t.Top = t.largest(func(key int) float64 {
		_, peak := peakOf(key)
		return peak
	})
	t.addPeaks(t.Top, func(key int) { // The users of a hot tenant are each too small to be hot.
		start, _ := peakOf(key)
		t.Windows = append(t.Windows, between(start, start+t.Width))
	})
	t.peaksInThirds = func() (peaks [][]float64, totals []float64) { // These rates have no noise, so their means will do.
		length := max(1, rates.Duration/thirds)
		for i := range int64(thirds) {
			w := between(i*length, (i+1)*length)
			byRank := make([]float64, len(t.Top))
			for rank, k := range t.Top {
				byRank[rank] = t.LoadOf(k.Key, w).Rate
			}
			peaks = append(peaks, byRank)
			totals = append(totals, w.Sum.Rate)
		}
		return peaks, totals
	}
}
