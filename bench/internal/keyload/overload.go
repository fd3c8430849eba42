package keyload

import (
	"math"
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

// A gauge stands for a consumer, or for one key's thread, while a window slides over the rows.
type gauge struct {
	consumer int
	capacity float64 // as an amount in one window
	steady   float64 // its share of the rows that are not counted one by one
}

// addRows adds every sliding window. As in ownerPeaks, the steady keys have their mean shares unless the trace is counted
// exactly.
func (t *Traffic) addRows(o *Overload, s Setup) {
	ever := make([]bool, len(o.Utilisations))
	for consumer, u := range o.Utilisations {
		ever[consumer] = isOverloaded(u)
	}
	if floats.Count(isOverloaded, o.Utilisations) < 2 { // There is nothing that could coincide.
		o.Add(ever)
		return
	}
	gauges, partsOf := t.gauges(s)
	d := t.divide(func(key int) []Part {
		if !t.isCounted(key) {
			return nil
		}
		return partsOf(key)
	})
	amounts, steady := make([]float64, len(gauges)), 0.0
	change := func(key int, amount float64) {
		if d.add(amounts, int32(key), amount); !t.isCounted(key) {
			steady += amount
		}
	}

	// A window adds nothing unless it has a consumer that the latest added one lacks. To look at all consumers in every window
	// would be slow, so room follows the amount of the steady keys from which that can be so.
	latest, room := make([]bool, len(ever)), -math.MaxFloat64
	overloadedAt := func(i int, steady float64) bool {
		return isOverloaded((amounts[i] + gauges[i].steady*steady) / gauges[i].capacity)
	}
	watch := func(i int) {
		if g := &gauges[i]; ever[g.consumer] && !latest[g.consumer] && overloadedAt(i, room) {
			room = max(0, ratio(g.capacity-amounts[i], g.steady))
			if overloadedAt(i, 0) {
				room = -math.MaxFloat64
			}
		}
	}
	for _, rows := range t.Slide(change) {
		for i := range rows {
			d.each(rows[i].Key, watch)
		}
		if steady <= room {
			continue
		}
		clear(latest)
		for i, g := range gauges {
			latest[g.consumer] = latest[g.consumer] || ever[g.consumer] && overloadedAt(i, steady)
		}
		if o.Add(latest); slices.Equal(latest, ever) {
			return
		}
		room = math.MaxFloat64
		for i := range gauges {
			watch(i)
		}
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
