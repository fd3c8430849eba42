// Package orderref computes reordering metrics directly from their definitions, as a reference for tests.
// A sequence is a permutation of the send positions 1…n, listed in completion order.
package orderref

// Reordered returns the sequence numbers that follow a larger one (RFC 4737, section 3.3).
func Reordered(sequence []int) (late []int) {
	expected := 1
	for _, s := range sequence {
		if s < expected {
			late = append(late, s)
		} else {
			expected = s + 1
		}
	}
	return late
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
