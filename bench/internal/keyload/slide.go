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
			has[s.Rows[i].Key-OtherKeys] = true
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
		if parts := partsOf(int(key)); len(parts) == 1 && parts[0].Share == 1 {
			d.groups[key-OtherKeys] = int32(parts[0].Slot)
		} else {
			d.groups[key-OtherKeys] = ^int32(len(d.split))
			d.split = append(d.split, parts)
		}
	}
	return d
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

// A baseLoad is what the groups have apart from the rows of a pass.
type baseLoad struct {
	windows []Span // by row, with the amount of all groups in the window that ends there
	shares  []float64
}

// peaksOf is the one exact pass over the rows. It returns the busiest window of each of n groups, such as consumers, with
// the group's amount. partsOf divides a key among the groups, which it gives as slots. The base may be zero.
func (s Sample) peaksOf(n int, partsOf func(key int) []Part, base baseLoad) []Span {
	type question struct {
		groups   int
		division [2]uint64
		base     uint64
	}
	d := s.divide(partsOf)
	return slices.Clone(ofAmounts(&s, question{n, d.id(), fingerprint(base.shares)}, n*spanBytes, func() []Span {
		return s.findPeaks(n, &d, base)
	}))
}

// findPeaks is the pass of peaksOf. A plan takes dozens, and the calls of Slide would make each three times as slow.
func (s *Sample) findPeaks(n int, d *division, base baseLoad) []Span {
	peaks, now := make([]Span, n), make([]float64, n)
	rows, from := s.Rows, 0
	for i := range rows {
		row := &rows[i]
		for start := row.Time - s.Width; rows[from].Time <= start; from++ {
			d.add(now, rows[from].Key, -s.amount(&rows[from]))
		}
		d.add(now, row.Key, s.amount(row))
		d.each(row.Key, func(group int) { // Only a group that has just got a row can have a new peak.
			amount := now[group]
			if base.shares != nil {
				amount += base.shares[group] * base.windows[i].Amount
			}
			if amount > peaks[group].Amount {
				peaks[group] = Span{from, i + 1, amount}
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
	for _, peak := range s.peaksOf(n, partsOf, baseLoad{}) {
		amounts = append(amounts, peak.Amount)
	}
	return amounts
}
