package keyload

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/traffic"
)

// This file finds the keys that have bursts, and the busiest windows of a sample.

// burstDeviance is √(2×20), or six, standard deviations, so a million keys rarely have a false burst.
const burstDeviance = 20

// isBurst reports whether a Poisson count x is significantly above its expected value. The test is for counts, and so must
// know the size of a record if the amounts are bytes.
//
// The deviance is the log-likelihood ratio ln P(x | mean x) − ln P(x | mean expected). It is about z²/2 for a count that is z
// standard deviations too high. Unlike z, it also works for small counts, where 3 records instead of 0.1 would be nine
// standard deviations. It never exceeds z²/2, which saves nearly all logarithms.
func isBurst(x, expected, recordSize float64) bool {
	excess, limit := x-expected, burstDeviance*recordSize
	return excess*excess > 2*limit*expected && excess > 0 && x*math.Log(x/expected)-excess > limit
}

// A survey is what one pass shows about single keys, or about groups of them. It is read-only.
type survey struct {
	peaks  []float64    // the highest amount of each
	bursts map[int]Span // the busiest window of those with bursts, with their own amount
}

// surveyKeys finds the keys whose share of some window is significantly above their overall share.
func (s Sample) surveyKeys() survey {
	if !s.Timed() {
		return survey{}
	}
	return ofAmounts(&s, "survey", 8*s.Keys, func() survey {
		totals, sum := s.Totals()
		return s.surveyGroups(nil, totals, sum)
	})
}

// surveyGroups is like surveyKeys for groups with the given totals. groups has that of each key, or is nil if each key is its own.
func (s *Sample) surveyGroups(groups []int32, totals []Load, sum Load) survey {
	type state struct { // Separate slices would take a cache miss each.
		now, share, recordSize float64
		busiest                Span
		bursty                 bool
	}
	states := make([]state, len(totals))
	for i, total := range totals {
		states[i] = state{share: total.Rate / sum.Rate, recordSize: total.Variance / total.Rate}
	}
	stateOf := func(r *traffic.Row) *state {
		if groups != nil {
			return &states[groups[r.Key]]
		}
		return &states[r.Key]
	}
	from := 0
	for w, rows := range s.Slide(nil) {
		for ; from < w.from; from++ {
			if r := &s.Rows[from]; r.Key != OtherKeys {
				stateOf(r).now -= s.amount(r)
			}
		}
		for i := range rows {
			r := &rows[i]
			if r.Key == OtherKeys {
				continue
			}
			k := stateOf(r)
			if k.now += s.amount(r); k.now > k.busiest.Amount {
				k.busiest = Span{w.from, w.to, k.now}
			}
			// The key is expected to keep its overall share, so a rise of all traffic is no burst. The window that proves a
			// burst need not be the key's busiest.
			k.bursty = k.bursty || isBurst(k.now, w.Amount*k.share, k.recordSize)
		}
	}
	found := survey{peaks: make([]float64, len(states)), bursts: map[int]Span{}}
	for i, k := range states {
		if found.peaks[i] = k.busiest.Amount; k.bursty {
			found.bursts[i] = k.busiest
		}
	}
	return found
}

// busiestWindows divides the sample into periods of one window length. It returns the busiest window that ends in
// each period, busiest first, and the window in which the keys without bursts are busiest. The caller must not change them.
func (s Sample) busiestWindows(bursts map[int]Span) (busiest []Span, steady Span) {
	bursty := make([]bool, s.Keys-OtherKeys)
	for key := range bursts {
		bursty[key-OtherKeys] = true
	}
	type question struct{ bursty uint64 }
	periods := int(min(int64(len(s.Rows)), 1+s.Length()/s.Width))
	found := ofAmounts(&s, question{fingerprint(bursty)}, periods*spanBytes, func() []Span { return s.findBusiest(bursty) })
	return found[1:], found[0]
}

// findBusiest returns the results of busiestWindows, starting with the window of the steady keys.
func (s *Sample) findBusiest(bursty []bool) []Span {
	// The busiest windows overall would be nearly the same one, each shifted by a record. One for each period gives
	// different moments. The steady keys need a window of their own, because a burst can make another time the busiest.
	list, steady, highest := []Span{{}}, 0.0, -1.0
	var periodEnd int64 // in ns since the first row
	for w, rows := range s.Slide(func(key int, amount float64) {
		if !bursty[key-OtherKeys] {
			steady += amount
		}
	}) {
		if steady > highest {
			list[0], highest = w, steady
		}
		if elapsed := rows[0].Time - s.Rows[0].Time; elapsed >= periodEnd {
			periodEnd = elapsed - elapsed%s.Width + s.Width
			list = append(list, w)
		} else if last := &list[len(list)-1]; w.Amount > last.Amount {
			*last = w
		}
	}
	slices.SortStableFunc(list[1:], func(a, b Span) int { return cmp.Compare(b.Amount, a.Amount) })
	return list
}

// SlotBursts returns the slots whose share of some window is significantly above their overall share, each with its busiest
// window. It returns none for a timeline, which has times only for its hot keys.
func (t *Traffic) SlotBursts(r *Routing) map[int]Span {
	if t.others != nil || !t.Timed() {
		return nil
	}
	n := len(r.Unkeyed) // One more group has the records that are salted or have no key.
	byKey, sum := t.Totals()
	groups, totals := make([]int32, t.Keys), make([]Load, n+1)
	for key := range groups {
		groups[key] = int32(n)
		if t.Hashed(key) && len(r.SlotsOf(key)) == 1 {
			groups[key] = int32(r.SlotsOf(key)[0])
		}
		totals[groups[key]].add(byKey[key], 1)
	}
	bursts := t.surveyGroups(groups, totals, sum).bursts
	delete(bursts, n)
	return bursts
}
