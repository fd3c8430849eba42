package metrics

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// sequences lists completion orders with their known RFC 4737 and RFC 5236 metrics.
var sequences = []struct {
	sequence   []int
	reordered  string // sequence number (extent)
	runs       []int
	open       int
	inversions int64
	tau        float64
	rd, rbd    map[int]int
	buffer     int
}{
	{[]int{1, 2, 3, 4, 5}, "", nil, 5, 0, 1, map[int]int{0: 5}, map[int]int{0: 5}, 0},
	{[]int{1, 2, 3, 5, 6, 7, 8, 4, 9, 10}, "4(4,4)", []int{7}, 2, 4, .822222,
		map[int]int{-1: 4, 0: 5, 4: 1}, map[int]int{0: 6, 1: 1, 2: 1, 3: 1, 4: 1}, 4},
	{[]int{1, 2, 3, 4, 7, 5, 6, 8, 9, 10}, "5(1,1) 6(2,0)", []int{5, 0}, 3, 2, .911111,
		map[int]int{-2: 1, 0: 7, 1: 2}, map[int]int{0: 8, 1: 2}, 1},
	{[]int{1, 2, 3, 7, 8, 9, 10, 4, 5, 6, 11}, "4(4,4) 5(5,0) 6(6,0)", []int{7, 0, 0}, 1, 12, .563636,
		map[int]int{-3: 4, 0: 4, 4: 3}, map[int]int{0: 5, 1: 1, 2: 1, 3: 1, 4: 3}, 4},
	{[]int{1, 4, 2, 5, 3, 6, 7, 8}, "2(1,1) 3(3,1)", []int{2, 1}, 3, 3, .785714,
		map[int]int{-2: 1, -1: 1, 0: 4, 1: 1, 2: 1}, map[int]int{0: 5, 1: 2, 2: 1}, 2},
	{[]int{2, 1, 4, 3, 6, 5}, "1(1,1) 3(1,1) 5(1,1)", []int{1, 1, 1}, 0, 3, .6,
		map[int]int{-1: 3, 1: 3}, map[int]int{0: 3, 1: 3}, 1},
	{[]int{5, 4, 3, 2, 1}, "4(1,1) 3(2,2) 2(3,3) 1(4,4)", []int{1, 0, 0, 0}, 0, 10, -1,
		map[int]int{-4: 1, -2: 1, 0: 1, 2: 1, 4: 1}, map[int]int{0: 1, 1: 1, 2: 1, 3: 1, 4: 1}, 4},
	{[]int{2, 3, 4, 5, 6, 1}, "1(5,5)", []int{5}, 0, 5, .333333,
		map[int]int{-1: 5, 5: 1}, map[int]int{0: 1, 1: 1, 2: 1, 3: 1, 4: 1, 5: 1}, 5},
}

func TestReorderingRows(t *testing.T) {
	for _, row := range sequences {
		var got []string
		for _, r := range Reordering(row.sequence) {
			got = append(got, fmt.Sprintf("%d(%d,%d)", r.Sequence, r.Extent(), r.Degree))
		}
		if text := strings.Join(got, " "); text != row.reordered {
			t.Errorf("%v: reordered %q, want %q", row.sequence, text, row.reordered)
		}
		runs, open := FreeRuns(row.sequence)
		if !slices.Equal(runs, row.runs) || open != row.open {
			t.Errorf("%v: free runs %v, %d, want %v, %d", row.sequence, runs, open, row.runs, row.open)
		}
		if n := Inversions(row.sequence); n != row.inversions {
			t.Errorf("%v: %d inversions, want %d", row.sequence, n, row.inversions)
		}
		if tau := Tau(row.sequence); math.Abs(tau-row.tau) > 1e-6 {
			t.Errorf("%v: tau %g, want %g", row.sequence, tau, row.tau)
		}
		if rd := Displacements(row.sequence); !maps.Equal(rd, row.rd) {
			t.Errorf("%v: displacements %v, want %v", row.sequence, rd, row.rd)
		}
		rbd := BufferOccupancy(row.sequence)
		if !maps.Equal(rbd, row.rbd) {
			t.Errorf("%v: buffer %v, want %v", row.sequence, rbd, row.rbd)
		}
		if most := slices.Max(slices.Collect(maps.Keys(rbd))); most != row.buffer {
			t.Errorf("%v: at most %d in the buffer, want %d", row.sequence, most, row.buffer)
		}
	}
}

// Record 4 completes at 210, and record 5, the first to overtake it, at 148.
func TestLateTime(t *testing.T) {
	row := sequences[1]
	r := Reordering(row.sequence)[0]
	times := []int64{68, 88, 108, 148, 168, 188, 208, 210, 228, 248}
	if late := r.LateTime(times); late != 62 {
		t.Errorf("late time %d, want 62", late)
	}
	sizes := slices.Repeat([]int64{100}, 10)
	if offset := r.ByteOffset(row.sequence, sizes); offset != 400 {
		t.Errorf("byte offset %d, want 400", offset)
	}
}

func TestReorderingProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 30).Draw(t, "n")
		numbers := make([]int, n)
		for i := range numbers {
			numbers[i] = i + 1
		}
		sequence := rapid.Permutation(numbers).Draw(t, "sequence")
		reordered := Reordering(sequence)
		pairs := int64(0)
		for i, s := range sequence {
			for _, before := range sequence[:i] {
				if before > s {
					pairs++
				}
			}
		}
		if got := Inversions(sequence); got != pairs {
			t.Fatalf("%d inversions, want %d", got, pairs)
		}
		runs, open := FreeRuns(sequence)
		sum := open + len(runs)
		for _, r := range runs {
			sum += r
		}
		if len(runs) != len(reordered) || sum != n {
			t.Fatalf("free runs %v, %d of %v", runs, open, sequence)
		}
		late := 0
		for _, r := range reordered {
			if r.Extent() < 1 || r.Degree > r.Extent() {
				t.Fatalf("%+v", r)
			}
			late = max(late, r.Position-r.Sequence)
		}
		if most := slices.Max(slices.Collect(maps.Keys(BufferOccupancy(sequence)))); most != late {
			t.Fatalf("peak buffer size %d differs from the largest displacement %d", most, late)
		}
	})
}
