package partition

import "slices"

// A multiple groups partition counts that all divide bins. One histogram of hashes modulo bins
// yields the histogram for each count.
type multiple struct {
	bins   int
	counts []int
}

// commonMultiples groups the counts under a few common multiples no larger than limit. A count
// above the limit forms its own group. For example, the counts 1 to 1000 need 262 multiples with a
// limit of 2^14.
func commonMultiples(counts []int, limit int) []multiple {
	counts = slices.Compact(slices.Sorted(slices.Values(counts)))
	above, _ := slices.BinarySearch(counts, limit+1)
	chosen := cover(counts[:above], limit)
	multiples := make([]multiple, 0, len(chosen)+len(counts)-above)
	at := make([]int, limit+1) // 1 + index in multiples, by bin count
	for _, bins := range chosen {
		multiples = append(multiples, multiple{bins: bins})
		at[bins] = len(multiples)
	}
	for _, n := range counts[:above] {
		bins := n
		for at[bins] == 0 {
			bins += n
		}
		m := &multiples[at[bins]-1]
		m.counts = append(m.counts, n)
	}
	for _, n := range counts[above:] {
		multiples = append(multiples, multiple{n, []int{n}})
	}
	return multiples
}

// cover returns a sorted set of numbers up to limit that includes a multiple of every count. It
// solves this set cover problem greedily.
func cover(counts []int, limit int) []int {
	left := make([]bool, limit+1) // counts that still need a multiple
	for _, n := range counts {
		left[n] = true
	}
	gain := make([]int, limit+1) // gain[m] is the number of those counts that divide m
	most := 0
	for _, n := range counts {
		for m := 2 * n; m <= limit && left[n]; m += n {
			left[n] = !left[m] // covering the count m also covers n
		}
		for m := n; m <= limit && left[n]; m += n {
			gain[m]++
			most = max(most, gain[m])
		}
	}
	markCovered := func(n int) {
		for m := n; m <= limit && left[n]; m += n {
			gain[m]--
		}
		left[n] = false
	}
	var chosen []int
	for ; most > 0; most-- { // gains never increase
		for bins := range gain {
			if gain[bins] < most {
				continue
			}
			chosen = append(chosen, bins)
			for d := 1; d*d <= bins; d++ {
				if bins%d == 0 {
					markCovered(d)
					markCovered(bins / d)
				}
			}
		}
	}
	slices.Sort(chosen)
	return chosen
}
