package metrics

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/internal/orderref"
	"pgregory.net/rapid"
)

// sequences lists completion orders with their known RFC 4737 and RFC 5236 metrics.
var sequences = []struct {
	sequence  []int
	reordered string // sequence number (extent)
	runs      []int
	open      int
	occupancy map[int]int
	buffer    int
}{
	{[]int{1, 2, 3, 4, 5}, "", nil, 5, map[int]int{0: 5}, 0},
	{[]int{1, 2, 3, 5, 6, 7, 8, 4, 9, 10}, "4(4)", []int{7}, 2,
		map[int]int{0: 6, 1: 1, 2: 1, 3: 1, 4: 1}, 4},
	{[]int{1, 2, 3, 4, 7, 5, 6, 8, 9, 10}, "5(1) 6(2)", []int{5, 0}, 3,
		map[int]int{0: 8, 1: 2}, 1},
	{[]int{1, 2, 3, 7, 8, 9, 10, 4, 5, 6, 11}, "4(4) 5(5) 6(6)", []int{7, 0, 0}, 1,
		map[int]int{0: 5, 1: 1, 2: 1, 3: 1, 4: 3}, 4},
	{[]int{1, 4, 2, 5, 3, 6, 7, 8}, "2(1) 3(3)", []int{2, 1}, 3,
		map[int]int{0: 5, 1: 2, 2: 1}, 2},
	{[]int{2, 1, 4, 3, 6, 5}, "1(1) 3(1) 5(1)", []int{1, 1, 1}, 0,
		map[int]int{0: 3, 1: 3}, 1},
	{[]int{5, 4, 3, 2, 1}, "4(1) 3(2) 2(3) 1(4)", []int{1, 0, 0, 0}, 0,
		map[int]int{0: 1, 1: 1, 2: 1, 3: 1, 4: 1}, 4},
	{[]int{2, 3, 4, 5, 6, 1}, "1(5)", []int{5}, 0,
		map[int]int{0: 1, 1: 1, 2: 1, 3: 1, 4: 1, 5: 1}, 5},
}

func TestReferenceKnownSequences(t *testing.T) {
	for _, row := range sequences {
		var got []string
		for _, r := range orderref.Reordering(row.sequence) {
			got = append(got, fmt.Sprintf("%d(%d)", r.Sequence, r.Extent()))
		}
		if text := strings.Join(got, " "); text != row.reordered {
			t.Errorf("%v: reordered %q, want %q", row.sequence, text, row.reordered)
		}
		runs, open := orderref.FreeRuns(row.sequence)
		if !slices.Equal(runs, row.runs) || open != row.open {
			t.Errorf("%v: free runs %v, %d, want %v, %d", row.sequence, runs, open, row.runs, row.open)
		}
		occupancy := orderref.BufferOccupancy(row.sequence)
		if !maps.Equal(occupancy, row.occupancy) {
			t.Errorf("%v: buffer %v, want %v", row.sequence, occupancy, row.occupancy)
		}
		if largest := slices.Max(slices.Collect(maps.Keys(occupancy))); largest != row.buffer {
			t.Errorf("%v: at most %d in the buffer, want %d", row.sequence, largest, row.buffer)
		}
	}
}

// Record 4 completes at 210, and record 5, the first to overtake it, at 148.
func TestLateTime(t *testing.T) {
	row := sequences[1]
	r := orderref.Reordering(row.sequence)[0]
	times := []int64{68, 88, 108, 148, 168, 188, 208, 210, 228, 248}
	if late := r.LateTime(times); late != 62 {
		t.Errorf("late time %d, want 62", late)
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
		reordered := orderref.Reordering(sequence)
		runs, open := orderref.FreeRuns(sequence)
		sum := open + len(runs)
		for _, r := range runs {
			sum += r
		}
		if len(runs) != len(reordered) || sum != n {
			t.Fatalf("free runs %v, %d of %v", runs, open, sequence)
		}
		late := 0
		for _, r := range reordered {
			if r.Extent() < 1 {
				t.Fatalf("%+v", r)
			}
			late = max(late, r.Position-r.Sequence)
		}
		if largest := slices.Max(slices.Collect(maps.Keys(orderref.BufferOccupancy(sequence)))); largest != late {
			t.Fatalf("peak buffer size %d differs from the largest displacement %d", largest, late)
		}
	})
}
