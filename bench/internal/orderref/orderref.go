// Package orderref computes reordering metrics directly from their definitions, as a reference for tests.
// A sequence is a permutation of the send positions 1…n, listed in completion order.
package orderref

import "slices"

// A Reordered is a record that was overtaken: a record that was sent later completed before it.
type Reordered struct {
	Sequence int // 1-based send position
	Position int // 1-based completion position
	Earliest int // completion position of the first record that overtook it
}

// Extent returns how many positions r completed after the first record that overtook it.
func (r Reordered) Extent() int { return r.Position - r.Earliest }

// LateTime returns the time by which r trails the first record that overtook it. times holds the
// completion times.
func (r Reordered) LateTime(times []int64) int64 { return times[r.Position-1] - times[r.Earliest-1] }

// Reordering returns the records that follow a larger sequence number (RFC 4737, sections 3.3 and
// 4.2).
func Reordering(sequence []int) []Reordered {
	var all []Reordered
	expected := 1
	for i, s := range sequence {
		if s >= expected {
			expected = s + 1
			continue
		}
		r := Reordered{Sequence: s, Position: i + 1}
		r.Earliest = 1 + slices.IndexFunc(sequence, func(other int) bool { return other > s })
		all = append(all, r)
	}
	return all
}

// FreeRuns returns the length of the in-order run before each reordered record, and of the final
// run (RFC 4737, section 4.5).
func FreeRuns(sequence []int) (runs []int, open int) {
	expected := 1
	for _, s := range sequence {
		if s < expected {
			runs = append(runs, open)
			open = 0
			continue
		}
		expected = s + 1
		open++
	}
	return runs, open
}

// BufferOccupancy returns a histogram of the resequencing buffer's size after each record (RFC
// 5236, section 5.2).
func BufferOccupancy(sequence []int) map[int]int {
	density := map[int]int{}
	held := map[int]bool{}
	next := 1
	for _, s := range sequence {
		for held[s] = true; held[next]; next++ {
			delete(held, next)
		}
		density[len(held)]++
	}
	return density
}
