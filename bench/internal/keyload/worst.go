package keyload

import (
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/metrics"
)

// This file finds the worst window of a routing. That need not be among the chosen windows. For example, if 30 equal keys get
// new names every hour, the worst hour is the one in which the most keys meet, and no choice has that hour for every count.

// Speed returns the factor by which the rates exceed the recorded ones.
func (t *Traffic) Speed() float64 { return t.Scale * float64(t.Width) / 1e9 / t.unit }

// HighestRates returns the highest rate of each owner in any window. owners gives each slot a consumer, or the slot itself.
// The slots are summed within each window, because two partitions of one consumer may peak at different times.
func (t *Traffic) HighestRates(r *Routing, owners []int) []float64 {
	peaks, highest := t.ownerPeaks(r, owners), make([]float64, slices.Max(owners)+1)
	if peaks == nil || !t.Whole {
		highest = HighestOf(t.SlotRates(r), owners)
	}
	for owner, peak := range peaks {
		highest[owner] = max(highest[owner], t.Scale*peak.Amount)
	}
	return highest
}

// HighestOf is like [Traffic.HighestRates] for rates that are given by window and slot.
func HighestOf(byWindow [][]float64, owners []int) []float64 {
	highest := make([]float64, slices.Max(owners)+1)
	for _, rates := range byWindow {
		for owner, rate := range ByOwner(rates, owners) {
			highest[owner] = max(highest[owner], rate)
		}
	}
	return highest
}

// hasOtherWindows reports whether the rows can show more than the chosen windows do.
func (t *Traffic) hasOtherWindows() bool { return t.Timed() && (t.Bursty || t.Whole) }

// ownerPeaks returns the busiest window of each owner, with the owner's amount. Unless [Sample.Whole] is set, the steady keys
// have their mean shares. The result is nil if the rows can show no more than the chosen windows do.
func (t *Traffic) ownerPeaks(r *Routing, owners []int) []Span {
	if r.SlotsOf == nil || !t.hasOtherWindows() {
		return nil
	}
	n := slices.Max(owners) + 1
	if t.Whole {
		return t.peaksOf(n, t.byOwner(r, owners), baseLoad{})
	}

	b := t.burstRows()
	peaks := b.peaksOf(n, b.divide(t.ownerParts(r, owners)), baseLoad{b.whole, t.steadyShares(r, owners)})
	for owner, peak := range peaks {
		if peak.Amount > 0 {
			peaks[owner] = b.whole[peak.to-1]
			peaks[owner].Amount = peak.Amount
		}
	}
	return peaks
}

// smallSlots holds where one routing sends the small keys. A search asks about the same ones with many groups and tables, and to
// hash each key again would take as long as the pass over the rows.
type smallSlots struct {
	shares *float64 // identifies Routing.Small, which [Traffic.Reroute] passes on
	slots  []int32  // by key; -1 unless it is a small key with one slot
}

// byOwner returns the division of the keys among the owners.
func (t *Traffic) byOwner(r *Routing, owners []int) division {
	small := t.latestSmall.Load()
	if small == nil || small.shares != &r.Small[0] {
		small = &smallSlots{&r.Small[0], slices.Repeat([]int32{-1}, t.Keys)}
		for key := range t.Small() {
			if slots := r.SlotsOf(key); len(slots) == 1 {
				small.slots[key] = int32(slots[0])
			}
		}
		t.latestSmall.Store(small)
	}
	d, partsOf := division{groups: make([]int32, t.Keys-OtherKeys)}, t.ownerParts(r, owners)
	for _, key := range t.keysWithRows() {
		if slot := small.slots[key]; slot >= 0 {
			d.groups[key-OtherKeys] = int32(owners[slot])
		} else {
			d.set(key, partsOf(int(key)))
		}
	}
	return d
}

// ownerParts returns a function that divides any key among the owners, which it gives as slots.
func (t *Traffic) ownerParts(r *Routing, owners []int) func(key int) []Part {
	whole, unkeyed := partsFrom(slices.Repeat([]float64{1}, slices.Max(owners)+1)), partsFrom(ByOwner(r.Unkeyed, owners))
	return func(key int) []Part {
		if !t.Hashed(key) {
			return unkeyed
		}
		switch slots := r.SlotsOf(key); len(slots) {
		case 0: // The key has left the topic.
			return whole[:0]
		case 1:
			return whole[owners[slots[0]]:][:1]
		default:
			return partsFrom(ByOwner(Even(len(owners), slots), owners))
		}
	}
}

// steadyShares returns each owner's share of the steady keys.
func (t *Traffic) steadyShares(r *Routing, owners []int) []float64 {
	return ByOwner(r.In(t.divided(Window{Steady: Load{Rate: 1 / max(1, t.SteadySum.Rate)}})).Slots, owners)
}

// burstRows are the rows of the bursty keys. They are usually few, so a pass over them is quick.
type burstRows struct {
	Sample
	whole []Span // by row, the window of the whole sample that ends there, with the amount of the steady keys
}

func (t *Traffic) newBurstRows() *burstRows {
	b, steady := &burstRows{Sample: t.Sample}, 0.0
	b.Rows, b.memo = nil, new(memo)
	bursty := t.burstyKeys()
	for w, rows := range t.Slide(func(key int, amount float64) {
		if !bursty[key-OtherKeys] {
			steady += amount
		}
	}) {
		for i := range rows {
			if bursty[rows[i].Key-OtherKeys] {
				b.Rows = append(b.Rows, rows[i])
				b.whole = append(b.whole, Span{w.from, w.to, steady})
			}
		}
	}
	return b
}

// countTop is like Traffic.Top with the highest count of each key, whether or not that is a burst.
func (t *Traffic) countTop() []TopKey {
	peaks := t.surveyKeys().peaks
	return t.largest(func(key int) float64 { return t.Scale * peaks[key] })
}

// keyPeaks returns the largest keys with the peaks by which their threads are judged.
func (t *Traffic) keyPeaks() []TopKey {
	if t.Whole {
		return t.countedTop()
	}
	return t.Top
}

// KeyRates returns the highest rate that one key sends to each of so many slots, where the key has one thread.
func (t *Traffic) KeyRates(slots int, slotsOf func(key int) []int) []float64 {
	rates := make([]float64, slots)
	for slot, k := range t.largestBySlot(slots, slotsOf) {
		rates[slot] = k.Rate
	}
	return rates
}

// largestBySlot is like [Traffic.KeyRates], and also has those keys.
func (t *Traffic) largestBySlot(slots int, slotsOf func(key int) []int) []KeyLoad {
	largest, parts := make([]KeyLoad, slots), make([]float64, slots)
	for _, k := range t.keyPeaks() {
		own := slotsOf(k.Key)
		for _, slot := range own { // Salts that collide share a thread.
			parts[slot] += k.Peak / float64(len(own))
		}
		for _, slot := range own {
			if parts[slot] > largest[slot].Rate {
				largest[slot] = KeyLoad{k.Key, Load{Rate: parts[slot]}}
			}
			parts[slot] = 0
		}
	}
	return largest
}

// Utilisation returns that of the busiest consumer, or of the one thread that a key can use, in the worst of all windows.
func (t *Traffic) Utilisation(s Setup) float64 { return floats.Max(t.Utilisations(s)) }

// Utilisations is like [Traffic.Utilisation] for each consumer.
func (t *Traffic) Utilisations(s Setup) []float64 {
	utilisations := t.HighestRates(s.Routing, s.Owners)
	for consumer := range utilisations {
		utilisations[consumer] /= s.capacity()
	}
	if s.limitsKeys() && s.SlotsOf != nil {
		for slot, rate := range t.KeyRates(len(s.Owners), s.SlotsOf) {
			utilisations[s.Owners[slot]] = max(utilisations[s.Owners[slot]], rate/s.Rate)
		}
	}
	return utilisations
}

// Imbalance compares the busiest slot in any window with the mean at the topic's peak, for which the consumers are sized.
// With the mean of the slot's own window, one user at night would give the highest imbalance.
func (t *Traffic) Imbalance(r *Routing) float64 {
	n := len(r.Unkeyed)
	return metrics.OverMean(floats.Max(t.HighestRates(r, EachAlone(n).Owners)), t.PeakRate(), n)
}

// UtilisationIn is like [Traffic.Utilisation] for one window.
func (s Setup) UtilisationIn(w *Window) float64 { return s.In(w).utilisation(s.Group) }

// WorstWindow returns the window in which a setup has its highest utilisation.
func (t *Traffic) WorstWindow(s Setup) *Window {
	worst := t.HighestWindow(s.UtilisationIn)
	if !t.Bursty { // All windows have the same shares.
		return worst
	}
	var burst Span
	for _, peak := range t.ownerPeaks(s.Routing, s.Owners) {
		if peak.Amount > burst.Amount {
			burst = peak
		}
	}
	if burst.Amount == 0 {
		return worst
	}
	if other := t.divided(*t.newWindow(burst)); nearlyAll*s.UtilisationIn(other) > s.UtilisationIn(worst) {
		return other
	}
	return worst
}

// HighestWindow returns the first of the chosen windows that has the highest score.
func (t *Traffic) HighestWindow(score func(*Window) float64) *Window {
	if len(t.Windows) == 1 {
		return t.Windows[0]
	}
	scores := make([]float64, len(t.Windows))
	for i, w := range t.Windows {
		scores[i] = score(w)
	}
	return t.Windows[floats.MaxIdx(scores)]
}

// Count returns the amount that each slot gets from the rows of a window. The traffic must be a trace.
func (t *Traffic) Count(r *Routing, at Span) []float64 {
	amounts := make([]float64, len(r.Unkeyed))
	for _, row := range t.Rows[at.from:at.to] {
		if key := int(row.Key); t.Hashed(key) {
			Divide(amounts, r.SlotsOf(key), t.amount(&row))
		} else {
			floats.AddScaled(amounts, t.amount(&row), r.Unkeyed)
		}
	}
	return amounts
}

// A Reading says how a trace is used at some rate: slowed down as a sample, counted exactly, or scaled up in wider windows.
type Reading int

// ReadingAt returns the reading that the traffic would have at so many times its rate. It is 0 for traffic without recorded times.
func (t *Traffic) ReadingAt(factor float64) Reading {
	switch speed := factor * t.Speed(); {
	case !t.RecordedInTime():
		return 0
	case speed < 1/NearFactor:
		return -1
	case speed > NearFactor:
		return 1
	}
	return 0
}
