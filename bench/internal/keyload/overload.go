package keyload

import (
	"slices"

	"gonum.org/v1/gonum/floats"
)

// This file finds the consumers that are overloaded at the same time. If one bot is busy in the morning and another in the
// evening, each delays the keys of one consumer, and no window has both.

// An Overload says which consumers of a group are above 100%, and when.
type Overload struct {
	Owners       []int     // by slot, its consumer
	Utilisations []float64 // by consumer, in its own worst window
	// Windows says for each consumer whether it is overloaded. A window is left out if another has all of its consumers.
	Windows [][]bool
}

// Add notes which consumers are overloaded in one window. It does not keep the slice.
func (o *Overload) Add(overloaded []bool) {
	known := slices.ContainsFunc(o.Windows, func(other []bool) bool { return includes(other, overloaded) })
	if known || !slices.Contains(overloaded, true) {
		return
	}
	o.Windows = slices.DeleteFunc(o.Windows, func(other []bool) bool { return includes(overloaded, other) })
	o.Windows = append(o.Windows, slices.Clone(overloaded))
}

// Set makes a consumer overloaded in all windows, or in none.
func (o *Overload) Set(consumer int, overloaded bool) {
	if o.Windows == nil {
		o.Windows = [][]bool{make([]bool, len(o.Utilisations))}
	}
	for _, w := range o.Windows {
		w[consumer] = overloaded
	}
}

func includes(set, subset []bool) bool {
	for i, has := range subset {
		if has && !set[i] {
			return false
		}
	}
	return true
}

func isOverloaded(utilisation float64) bool { return utilisation > 1+roundingSlack }

// overload returns the overload of a setup in all windows.
func (t *Traffic) overload(s Setup) Overload {
	o := Overload{Owners: s.Owners, Utilisations: make([]float64, s.consumers())}
	if s.SlotsOf != nil && t.hasOtherWindows() {
		o.Utilisations = t.Utilisations(s)
		t.addRows(&o, s)
		return o
	}
	overloaded := make([]bool, len(o.Utilisations))
	for _, w := range t.Windows {
		for consumer, u := range t.utilisationsIn(s, w) {
			o.Utilisations[consumer] = max(o.Utilisations[consumer], u)
			overloaded[consumer] = isOverloaded(u)
		}
		o.Add(overloaded)
	}
	return o
}

// utilisationsIn returns that of each consumer during a window. A key that exceeds its one thread fills the buffer of its
// consumer, which then stops fetching for all keys. So a consumer is as busy as its busiest thread.
func (t *Traffic) utilisationsIn(s Setup, w *Window) []float64 {
	if s.SlotsOf != nil && len(t.Windows) == 1 { // This also knows the threads of keys beyond the large ones.
		return t.Utilisations(s)
	}
	utilisations := ByOwner(s.In(w).Slots, s.Owners)
	floats.Scale(1/s.capacity(), utilisations)
	if s.limitsKeys() {
		for _, p := range s.Parts {
			consumer := s.Owners[p.Slot]
			utilisations[consumer] = max(utilisations[consumer], p.Share*w.Large[p.Position]/s.Rate)
		}
	}
	return utilisations
}

// A gauge follows the amount of a consumer, or of one key's thread, while a window slides over the rows.
type gauge struct {
	consumer int
	capacity float64 // as an amount in one window
	amount   float64 // of the rows that are counted one by one
	steady   float64 // its share of the other rows
}

// addRows adds every sliding window. As in ownerPeaks, the steady keys have their mean shares unless the trace is counted
// exactly.
func (t *Traffic) addRows(o *Overload, s Setup) {
	gauges, partsOf := t.gauges(s)
	var watched []*gauge // Usually few consumers are ever overloaded, and each window looks only at those.
	for i, g := range gauges {
		if isOverloaded(o.Utilisations[g.consumer]) {
			watched = append(watched, &gauges[i])
		}
	}
	if watched == nil {
		return
	}
	var steady float64
	parts := make([][]Part, t.Keys)
	change := func(key int, amount float64) {
		if !t.Whole && !t.IsBursty(key) {
			steady += amount
			return
		}
		if parts[key] == nil {
			parts[key] = partsOf(key)
		}
		for _, p := range parts[key] {
			gauges[p.Slot].amount += p.Share * amount
		}
	}
	before, now := make([]bool, len(o.Utilisations)), make([]bool, len(o.Utilisations))
	for range t.Slide(change) {
		clear(now)
		grown := false
		for _, g := range watched {
			if isOverloaded((g.amount + g.steady*steady) / g.capacity) {
				now[g.consumer] = true
				grown = grown || !before[g.consumer]
			}
		}
		if grown {
			o.Add(now)
		}
		before, now = now, before
	}
}

// gauges returns a gauge for each consumer, and for each thread that one key can overload. partsOf gives the gauges of a
// key as slots.
func (t *Traffic) gauges(s Setup) (gauges []gauge, partsOf func(key int) []Part) {
	for consumer, share := range t.steadyShares(s.Routing, s.Owners) {
		gauges = append(gauges, gauge{consumer: consumer, capacity: s.capacity() / t.Scale, steady: share})
	}
	threads := map[int][]Part{}
	for _, k := range t.keyPeaks() {
		if !s.limitsKeys() || !isOverloaded(k.Peak/s.Rate) {
			break
		}
		for _, p := range partsFrom(Even(len(s.Owners), s.SlotsOf(k.Key))) {
			threads[k.Key] = append(threads[k.Key], Part{Slot: len(gauges), Share: p.Share})
			share := p.Share * ratio(t.Steady[k.Key].Rate, t.SteadySum.Rate)
			gauges = append(gauges, gauge{consumer: s.Owners[p.Slot], capacity: s.Rate / t.Scale, steady: share})
		}
	}
	consumersOf := t.ownerParts(s.Routing, s.Owners)
	return gauges, func(key int) []Part { return append(slices.Clip(consumersOf(key)), threads[key]...) }
}
