package keyload

import (
	"iter"
	"math"
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/traffic"
)

// This file slides a window over the rows of a sample. Fixed minutes would cut a burst in two, and could halve its rate.
//
// An amount rises only when a row enters, so every peak is in a window that ends at some row. Each row enters and leaves once,
// so the time does not depend on the width. Rows with the same time enter together, because their order means nothing.

// A Span is a window of a sample: rows[from:to].
type Span struct {
	from, to int
	Amount   float64 // records or bytes
}

// spanBytes is the size of a Span.
const spanBytes = 24

// Slide moves a window over the sample, and stops at each distinct time. Unless change is nil, it is called with the amount of
// each row that enters, and with the negative amount of each row that leaves. Slide yields the window and its new rows.
func (s *Sample) Slide(change func(key int, amount float64)) iter.Seq2[Span, []traffic.Row] {
	return func(yield func(Span, []traffic.Row) bool) {
		var w Span
		for rows := s.Rows; w.to < len(rows); {
			first, now := w.to, rows[w.to].Time
			for ; rows[w.from].Time <= now-s.Width; w.from++ {
				amount := s.amount(&rows[w.from])
				if w.Amount -= amount; change != nil {
					change(int(rows[w.from].Key), -amount)
				}
			}
			for ; w.to < len(rows) && rows[w.to].Time == now; w.to++ {
				amount := s.amount(&rows[w.to])
				if w.Amount += amount; change != nil {
					change(int(rows[w.to].Key), amount)
				}
			}
			if !yield(w, rows[first:w.to]) {
				return
			}
		}
	}
}

// Peak returns the amount in the busiest window.
func (s Sample) Peak() float64 {
	return ofAmounts(&s, "peak", 0, func() (highest float64) {
		for w := range s.Slide(nil) {
			if w.Amount > highest {
				highest = w.Amount
			}
		}
		return highest
	})
}

// keysWithRows returns the keys of the rows in ascending order, with [OtherKeys] if that has any.
func (s *Sample) keysWithRows() []int32 {
	return ofRows(s, "keys", 4*min(s.Keys, len(s.Rows)), func() (keys []int32) {
		has := make([]bool, s.Keys-OtherKeys)
		for i := range s.Rows {
			has[s.keyOf(i)-OtherKeys] = true
		}
		for i := range has {
			if has[i] {
				keys = append(keys, int32(i+OtherKeys))
			}
		}
		return keys
	})
}

// A division says which groups, such as consumers, get the rows of each key. Nearly all keys have one group, and four bytes
// for each keep the table in the cache of a core, which decides the time of a pass.
type division struct {
	groups []int32  // by key - OtherKeys; ^i stands for split[i]
	split  [][]Part // of the keys that have several groups, or none
}

// divide returns the division of the keys that have rows. partsOf gives the groups of a key as slots.
func (s *Sample) divide(partsOf func(key int) []Part) division {
	d := division{groups: make([]int32, s.Keys-OtherKeys)}
	for _, key := range s.keysWithRows() {
		d.set(key, partsOf(int(key)))
	}
	return d
}

func (d *division) set(key int32, parts []Part) {
	if len(parts) == 1 && parts[0].Share == 1 {
		d.groups[key-OtherKeys] = int32(parts[0].Slot)
	} else {
		d.groups[key-OtherKeys] = ^int32(len(d.split))
		d.split = append(d.split, parts)
	}
}

// add divides an amount of a key among its groups.
func (d *division) add(amounts []float64, key int32, amount float64) {
	if group := d.groups[key-OtherKeys]; group >= 0 {
		amounts[group] += amount
	} else {
		for _, p := range d.split[^group] {
			amounts[p.Slot] += p.Share * amount
		}
	}
}

// each calls visit with each group of a key.
func (d *division) each(key int32, visit func(group int)) {
	if group := d.groups[key-OtherKeys]; group >= 0 {
		visit(int(group))
	} else {
		for _, p := range d.split[^group] {
			visit(p.Slot)
		}
	}
}

// id is equal for equal divisions.
func (d *division) id() [2]uint64 {
	split := make([]uint64, len(d.split))
	for i, parts := range d.split {
		split[i] = fingerprint(parts)
	}
	return [2]uint64{fingerprint(d.groups), fingerprint(split)}
}

// An event says that the next row enters the sliding window, or that the oldest leaves it. It includes the key of that row.
type event uint32

// The kinds of event.
const (
	enters = iota
	leaves
)

var signs = [...]float64{enters: 1, leaves: -1}

func newEvent(kind int, key int32) event { return event(key-OtherKeys)<<1 | event(kind) }

func (e event) kind() int  { return int(e & 1) }
func (e event) key() int32 { return int32(e>>1) + OtherKeys }

// events lists the steps of [Sample.Slide]. The caller must not change the result.
func (s *Sample) events() []event {
	type question struct{ width int64 }
	const bytesPerRow = 8
	if s.isPart { // A part gets only a pass or two.
		s = new(*s)
		s.memo = nil
	}
	return ofRows(s, question{s.Width}, bytesPerRow*len(s.Rows), func() []event {
		events, from := make([]event, 0, 2*len(s.Rows)), 0
		for w, rows := range s.Slide(nil) {
			for ; from < w.from; from++ {
				events = append(events, newEvent(leaves, s.keyOf(from)))
			}
			for row := w.to - len(rows); row < w.to; row++ {
				events = append(events, newEvent(enters, s.keyOf(row)))
			}
		}
		return events
	})
}

// A baseLoad is what the groups have apart from the rows of a pass.
type baseLoad struct {
	windows []Span // by row, with the amount of all groups in the window that ends there
	shares  []float64
}

// peaksOf is the one exact pass over the rows. It returns the busiest window of each of n groups, such as consumers, with
// the group's amount. The base may be zero.
func (s Sample) peaksOf(n int, d division, base baseLoad) []Span {
	type question struct {
		groups   int
		division [2]uint64
		base     uint64
	}
	return slices.Clone(ofAmounts(&s, question{n, d.id(), fingerprint(base.shares)}, n*spanBytes, func() []Span {
		return s.findPeaks(n, &d, base)
	}))
}

// findPeaks is the pass of peaksOf. A plan takes hundreds, so it follows a list of events instead of calling Slide. Whether a
// row enters or leaves next is a matter of chance, and a branch on that would take most of the time.
func (s *Sample) findPeaks(n int, d *division, base baseLoad) []Span {
	peaks, now := make([]Span, n), make([]float64, n)
	counts := !s.InBytes && s.weights == nil && s.others == nil && !s.Aggregated() // The rows need not be read.
	var next [2]int                                                                // the rows that enter and leave next
	for _, e := range s.events() {
		key, amount := e.key(), 1.0
		if !counts {
			amount = s.amount(&s.Rows[next[e.kind()]])
		}
		next[e.kind()]++
		d.add(now, key, signs[e.kind()]*amount)
		d.each(key, func(group int) { // Only a group that has just got a row can have a new peak.
			amount := now[group]
			if base.shares != nil {
				amount += base.shares[group] * base.windows[next[enters]-1].Amount
			}
			if amount > peaks[group].Amount && e.kind() == enters {
				peaks[group] = Span{next[leaves], next[enters], amount}
			}
		})
	}
	for group, peak := range peaks {
		if peak.Amount > 0 {
			peaks[group].to = s.endOf(peak.to - 1)
		}
	}
	return peaks
}

// endOf returns the index after the last row that has the time of a row.
func (s *Sample) endOf(row int) int {
	if next := row + 1; next == len(s.Rows) || s.Rows[next].Time > s.Rows[row].Time {
		return next
	}
	return s.firstFrom(min(s.Rows[row].Time, math.MaxInt64-1) + 1)
}

// firstFrom returns the index of the first row that is not before a time.
func (s *Sample) firstFrom(time int64) int {
	return sort.Search(len(s.Rows), func(i int) bool { return s.Rows[i].Time >= time })
}

// GroupPeaks returns the highest amount that each of n groups of keys has in any window.
func (s Sample) GroupPeaks(n int, groupOf func(key int) int) (amounts []float64) {
	whole := partsFrom(slices.Repeat([]float64{1}, n))
	partsOf := func(key int) []Part {
		if key == OtherKeys {
			return partsFrom(s.otherShares(n, groupOf))
		}
		return whole[groupOf(key):][:1]
	}
	for _, peak := range s.peaksOf(n, s.divide(partsOf), baseLoad{}) {
		amounts = append(amounts, peak.Amount)
	}
	return amounts
}

// A Rekeyed has rows whose keys are replaced, for example by the partitions that a router has chosen for them.
type Rekeyed struct{ sample Sample }

// Rekeyed returns some rows in the windows of s. keys has a number below n for each. Neither list is copied.
func (s Sample) Rekeyed(rows traffic.Trace, n int, keys []int32) Rekeyed {
	return Rekeyed{Sample{Rows: rows, rowKeys: keys, Keys: n, Null: -1, InBytes: s.InBytes, Width: s.Width, memo: new(memo)}}
}

// GroupPeaks is like [Sample.GroupPeaks] for the new keys.
func (r Rekeyed) GroupPeaks(n int, groupOf func(key int) int) []float64 {
	return r.sample.GroupPeaks(n, groupOf)
}

func (s *Sample) keyOf(row int) int32 {
	if s.rowKeys != nil {
		return s.rowKeys[row]
	}
	return s.Rows[row].Key
}
