package metrics

import "slices"

// A Reordered is a record that a later one overtook.
type Reordered struct {
	Sequence int // 1-based send position
	Position int // 1-based completion position
	Earliest int // completion position of the first record that overtook it
	Degree   int // how many records directly before have larger numbers; RFC 4737 calls the record n-reordered up to this n
}

// Extent returns the distance from the first record that overtook r.
func (r Reordered) Extent() int { return r.Position - r.Earliest }

// LateTime returns the time by which r trails the first record that overtook it. times holds the
// completion times.
func (r Reordered) LateTime(times []int64) int64 { return times[r.Position-1] - times[r.Earliest-1] }

// ByteOffset returns the bytes of records done before with larger numbers, which
// whoever restores the order has to store, given the sizes of the sequence.
func (r Reordered) ByteOffset(sequence []int, bytes []int64) int64 {
	var sum int64
	for i, s := range sequence[:r.Position-1] {
		if s > r.Sequence {
			sum += bytes[i]
		}
	}
	return sum
}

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
		for j := i - 1; j >= 0 && sequence[j] > s; j-- {
			r.Degree++
		}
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

// Displacements returns how many records are so many positions late, or early if
// that is negative: the reorder density of RFC 5236, section 5.1, without its
// threshold, of a sequence in which every number from 1 on stands once.
func Displacements(sequence []int) map[int]int {
	density := map[int]int{}
	for i, s := range sequence {
		density[i+1-s]++
	}
	return density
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

// Inversions returns the pairs of records of which the one with the larger number
// stands first.
func Inversions(sequence []int) int64 {
	_, inversions := mergeSorted(slices.Clone(sequence))
	return inversions
}

// mergeSorted sorts a sequence and counts its inversions.
func mergeSorted(s []int) (sorted []int, inversions int64) {
	if len(s) < 2 {
		return s, 0
	}
	left, a := mergeSorted(s[:len(s)/2])
	right, b := mergeSorted(s[len(s)/2:])
	inversions = a + b
	sorted = make([]int, 0, len(s))
	for len(left) > 0 && len(right) > 0 {
		if left[0] <= right[0] {
			sorted, left = append(sorted, left[0]), left[1:]
			continue
		}
		inversions += int64(len(left))
		sorted, right = append(sorted, right[0]), right[1:]
	}
	return append(append(sorted, left...), right...), inversions
}

// Tau returns Kendall's rank correlation between the orders of sending and of
// being done, 1 if they are the same and -1 if reversed; NaN below two records.
func Tau(sequence []int) float64 {
	n := float64(len(sequence))
	return 1 - 2*float64(Inversions(sequence))/(n*(n-1)/2)
}
