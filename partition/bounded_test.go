package partition

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/keyspread/keyspread/bench/testseed"
)

// TestBoundedCapacity includes factors such as 1.1 that are inexact as float64.
func TestBoundedCapacity(t *testing.T) {
	for _, row := range []struct {
		factor float64
		total  int64
		n      int
		want   int64
	}{
		{1.10, 10_000, 100, 110}, {1.25, 10_000, 100, 125}, {1.5, 10_000, 100, 150}, {2, 10_000, 100, 200},
		{1.25, 10, 4, 4}, {1.000001, 7, 7, 2}, {1.1, 0, 3, 0}, {1000, math.MaxInt64, 1, math.MaxInt64},
	} {
		if got := (boundedLoads{Factor: row.factor, Points: 1}).Capacity(row.total, row.n); got != row.want {
			t.Errorf("%v, %d in %d buckets: capacity %d, want %d", row.factor, row.total, row.n, got, row.want)
		}
	}
}

// TestBoundedLoads checks the guarantees of Place on random inputs.
func TestBoundedLoads(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := boundedLoads{Factor: rapid.SampledFrom([]float64{1.01, 1.1, 1.25, 2}).Draw(t, "factor"), Points: rapid.IntRange(1, 5).Draw(t, "points")}
		n := rapid.IntRange(1, 12).Draw(t, "buckets")
		loads := rapid.SliceOf(rapid.OneOf(rapid.Just(int64(1)), rapid.Int64Range(0, 60))).Draw(t, "loads")
		keys := make([]uint64, len(loads))
		for i := range keys {
			keys[i] = rapid.Uint64().Draw(t, "key")
		}
		ring, err := newRing(n, b.Points)
		if err != nil {
			t.Fatal(err)
		}
		p := b.Place(ring, keys, loads)
		var total, heaviest int64
		got := make([]int64, n)
		for i, load := range loads {
			total += load
			heaviest = max(heaviest, load)
			got[p.Buckets[i]] += load
		}
		if !slices.Equal(got, p.Loads) || p.Capacity != b.Capacity(total, n) {
			t.Fatalf("loads %v, want %v; capacity %d, want %d", p.Loads, got, p.Capacity, b.Capacity(total, n))
		}
		above := map[int32]bool{}
		for _, i := range p.Over {
			above[p.Buckets[i]] = true
		}
		for bucket, load := range p.Loads {
			if load > p.Capacity && !above[int32(bucket)] {
				t.Fatalf("bucket %d has load %d, above capacity %d, without an overflow key", bucket, load, p.Capacity)
			}
		}
		if float64(heaviest) <= (b.Factor-1)*float64(total)/float64(n) && len(p.Over) > 0 {
			t.Fatalf("heaviest key has load %d of %d, but keys %v overflowed", heaviest, total, p.Over)
		}
		if forwarded := checkByLinearSearch(t, b, ring, keys, loads, p); forwarded != p.Forwarded {
			t.Fatalf("%d forwarded, want %d", p.Forwarded, forwarded)
		}
	})
}

// checkByLinearSearch compares p with a brute-force placement. It returns the number of keys that
// skipped a full bucket.
func checkByLinearSearch(t *rapid.T, b boundedLoads, ring *hashRing, keys []uint64, loads []int64, p boundedPlacement) (forwarded int) {
	order := make([]int, len(keys))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(x, y int) int { return int(loads[y] - loads[x]) })
	now := make([]int64, len(p.Loads))
	for _, i := range order {
		best, nearest := -1, uint64(math.MaxUint64)
		for bucket := range now {
			for point := range uint64(b.Points) {
				at := splitMix(splitMix(uint64(bucket)) + (point+1)*0x9E3779B97F4A7C15)
				if distance := at - splitMix(keys[i]); now[bucket]+loads[i] <= p.Capacity && (best < 0 || distance < nearest) {
					best, nearest = bucket, distance
				}
			}
		}
		if best < 0 {
			best = slices.Index(now, slices.Min(now))
			if !slices.Contains(p.Over, i) {
				t.Fatalf("key %d fits nowhere but is missing from Over", i)
			}
		} else if best != ring.Bucket(keys[i]) {
			forwarded++
		}
		if int(p.Buckets[i]) != best {
			t.Fatalf("key %d with load %d is in bucket %d, want %d", i, loads[i], p.Buckets[i], best)
		}
		now[best] += loads[i]
	}
	return forwarded
}

// TestBoundedLoadsForwardLess checks that fewer keys skip a full bucket when the capacity is
// higher.
func TestBoundedLoadsForwardLess(t *testing.T) {
	const n, items = 100, 10_000
	ring, err := newRing(n, 1)
	if err != nil {
		t.Fatal(err)
	}
	keys, loads := make([]uint64, items), slices.Repeat([]int64{1}, items)
	for i := range keys {
		keys[i] = splitMix(uint64(i) + 1)
	}
	last := items
	for _, factor := range []float64{1.1, 1.25, 1.5, 2} {
		p := boundedLoads{Factor: factor, Points: 1}.Place(ring, keys, loads)
		if most := slices.Max(p.Loads); most > p.Capacity || len(p.Over) > 0 {
			t.Errorf("factor %v: max load %d, capacity %d", factor, most, p.Capacity)
		}
		if p.Forwarded >= last || p.Forwarded < items/50 {
			t.Errorf("factor %v: forwarded %d keys; the previous factor forwarded %d", factor, p.Forwarded, last)
		}
		last = p.Forwarded
	}
}

// TestBoundedTable checks that Place, PlaceKey and the router agree, respect the capacity and
// ignore the null key's load.
func TestBoundedTable(t *testing.T) {
	c := client(t, "bounded:1.25/1")
	for _, weighted := range []bool{true, false} {
		var table KeyTable
		for i := range 300 {
			load := int64(0)
			if weighted {
				load = int64(300 - i)
			}
			if _, err := table.Add(fmt.Appendf(nil, "user-%d", i), load, 0, 0); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := table.Add(nil, 1000*table.Records(0), 0, 0); err != nil {
			t.Fatal(err)
		}
		d := NewDigests(&table, c)
		placements, loads := make([]Placement, d.Len()), make([]int64, 10)
		d.Place(placements, 10)
		for i, p := range placements {
			if d.PlaceKey(i, 10) != p {
				t.Fatalf("key %d: PlaceKey = %v, Place = %v", i, d.PlaceKey(i, 10), p)
			}
			if at, ok := p.Partition(); ok && weighted {
				loads[at] += table.Records(i)
			} else if ok {
				loads[at]++
			} else if i != 300 {
				t.Fatalf("key %d: %v", i, p)
			}
		}
		want := boundedLoads{Factor: 1.25, Points: 1}.Capacity(300, 10)
		if weighted {
			want = boundedLoads{Factor: 1.25, Points: 1}.Capacity(300*301/2, 10)
		}
		if most := slices.Max(loads); most > want {
			t.Errorf("weighted %v: max load %d exceeds capacity %d", weighted, most, want)
		}
		router, err := NewMapping(c, StickyPerBytes())(&table, 10)
		if err != nil {
			t.Fatal(err)
		}
		for i, p := range placements[:300] {
			if slot, ok := FixedSlot(router, i); !ok || slot != int32(p) {
				t.Fatalf("key %d: the router sends it to %d, want %v", i, slot, p)
			}
		}
	}
}

func TestParseBoundedLoads(t *testing.T) {
	for text, want := range map[string]string{"1.25": "1.25", "1.250/100": "1.25", "2/1": "2/1", "1.000001": "1.000001"} {
		if b, err := parseBoundedLoads(text); err != nil || b.String() != want {
			t.Errorf("%s: got %v, %v", text, b, err)
		}
	}
	for text, want := range map[string]string{"1": "want above 1", "NaN": "want above 1", "x": "not a factor", "1.2/0": "want 1 to 10000", "1.2/": "not a number of points", "": "not a factor", "1001": "up to 1000"} {
		if _, err := parseBoundedLoads(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	if c := client(t, "bounded"); c.Name != "bounded:1.25" || !c.NeedsLoads() || client(t, "ring").NeedsLoads() {
		t.Errorf("bounded resolved to %s, want bounded:1.25 with NeedsLoads", c.Name)
	}
}
