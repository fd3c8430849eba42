package keyload

import (
	"cmp"
	"slices"

	"gonum.org/v1/gonum/floats"
)

// peaksPerDivision is the number of windows that [Traffic.SlotWindows] adds for each way of dividing the slots. More would slow
// down every assignment, and a consumer that is quieter than so many others is rarely the busiest.
const peaksPerDivision = 32

// SlotWindows is like [Traffic.SlotRates], but adds the windows of a trace in which some consumer is likely to be busiest,
// whichever slots it reads. It takes a few passes over the rows, and the result serves groups of all sizes.
//
// A search of all windows for each assignment would take hundreds of passes. The windows here can miss a peak that only the
// chance fluctuation of some slots together causes, which matters only for a whole trace; see [Traffic.Recounted].
func (t *Traffic) SlotWindows(r *Routing) (byWindow [][]float64) {
	if r.SlotsOf == nil || !t.hasOtherWindows() {
		return t.SlotRates(r)
	}
	if !t.Whole { // A whole trace is judged by its counts alone.
		byWindow = t.SlotRates(r)
	}
	seen := map[[2]int]bool{}
	for _, owners := range divisions(len(r.Unkeyed)) {
		peaks := t.ownerPeaks(r, owners)
		slices.SortStableFunc(peaks, func(a, b Span) int { return cmp.Compare(b.Amount, a.Amount) })
		for _, at := range peaks[:min(len(peaks), peaksPerDivision)] {
			if key := [2]int{at.from, at.to}; at.Amount > 0 && !seen[key] {
				seen[key] = true
				byWindow = append(byWindow, t.slotRatesIn(r, at))
			}
		}
	}
	return byWindow
}

// An Effort allows as many passes over a trace as read so many rows in all, but at least so many passes.
type Effort struct{ Rows, Passes int }

// Recounted corrects rates that come from the [Traffic.SlotWindows] of a routing. It changes only those of a whole trace, in
// which every window has a fluctuation of its own, so that the rates can be several percent too low. It searches all windows
// for as many assignments as the effort allows, and raises the other rates by the mean of what that has added.
func (t *Traffic) Recounted(r *Routing, rates Outcomes, e Effort) Outcomes {
	if !t.Whole || r.SlotsOf == nil || !t.hasOtherWindows() {
		return rates
	}
	passes := min(len(rates), max(e.Passes, e.Rows/len(t.Rows)))
	exact := map[int]float64{}
	var before, after float64
	for pass := range passes {
		i := (2*pass + 1) * len(rates) / (2 * passes)
		exact[i] = floats.Max(t.HighestRates(r, rates[i].Owners))
		before += rates[i].Load
		after += exact[i]
	}
	rates = rates.changed(func(rate float64) float64 { return rate * ratio(after, before) })
	for i, rate := range exact {
		rates[i].Load, rates[i].Counted = rate, true
	}
	return Sorted(rates)
}

// divisions returns some ways to divide n slots among consumers, from one slot for each to all slots for one.
func divisions(n int) (list [][]int) {
	// With a factor of 2, there would be twice as many passes, and most of their windows would be the same.
	const factor = 3
	for consumers := n; ; consumers = (consumers + factor - 1) / factor {
		owners := make([]int, n)
		for slot := range owners {
			owners[slot] = slot % consumers
		}
		if list = append(list, owners); consumers == 1 {
			return list
		}
	}
}

// slotRatesIn returns the rate of each slot in a result of ownerPeaks, as that function has counted it.
func (t *Traffic) slotRatesIn(r *Routing, at Span) []float64 {
	if !t.Whole {
		return r.In(t.divided(*t.newWindow(at))).Slots
	}
	rates := t.Count(r, at)
	floats.Scale(t.Scale, rates)
	return rates
}
