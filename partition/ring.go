package partition

import (
	"fmt"
	"math/bits"
	"slices"
	"strconv"
)

const (
	ringMaxPoints = 10_000  // per bucket
	ringMaxSize   = 1 << 20 // total points
)

// A hashRing gives each bucket several points on a circle of 2^64 positions. A key belongs to the
// first point at or after its own position. With V points per bucket, the buckets' shares have a
// coefficient of variation of about 1/√V.
//
// Source: Karger et al., "Consistent hashing and random trees", STOC 1997.
type Ring struct {
	buckets int
	places  []uint64 // sorted positions of the points
	owners  []int32  // bucket per point
	cells   []int32  // index of the first point at or after each position prefix
	shift   int      // position >> shift is the prefix
}

type ringPoint struct {
	place uint64
	owner int32
}

// newRing builds a ring with the given number of points per bucket. Point r of bucket b is output
// r of SplitMix64 seeded with mix(b). If points collide, the lower bucket wins.
func NewRing(buckets, points int) (*Ring, error) {
	if err := CheckCount(buckets); err != nil {
		return nil, fmt.Errorf("ring: %w", err)
	}
	if points < 1 || points > ringMaxPoints {
		return nil, fmt.Errorf("ring: %d points per partition: want 1 to %d", points, ringMaxPoints)
	}
	if buckets > ringMaxSize/points {
		return nil, fmt.Errorf("ring: %d partitions with %d points each exceed the limit of %d points", buckets, points, ringMaxSize)
	}
	size := buckets * points
	r := &Ring{buckets: buckets, shift: 64 - bits.Len(uint(size))}
	r.cells = make([]int32, 1<<bits.Len(uint(size))+1)

	// Positions are uniform, so a bucket sort on their leading bits takes linear time. This
	// matters in a sweep, which builds a ring for every partition count.
	r.each(points, func(p ringPoint) { r.cells[p.place>>r.shift+1]++ })
	for i := 1; i < len(r.cells); i++ {
		r.cells[i] += r.cells[i-1]
	}
	sorted := make([]ringPoint, size)
	next := slices.Clone(r.cells)
	r.each(points, func(p ringPoint) {
		cell := p.place >> r.shift
		at := next[cell]
		next[cell]++
		for ; at > r.cells[cell] && sorted[at-1].place > p.place; at-- {
			sorted[at] = sorted[at-1]
		}
		sorted[at] = p
	})
	r.places, r.owners = make([]uint64, size), make([]int32, size)
	for i, p := range sorted {
		r.places[i], r.owners[i] = p.place, p.owner
	}
	return r, nil
}

func (r *Ring) each(points int, use func(ringPoint)) {
	for b := range r.buckets {
		state := mix(uint64(b))
		for range points {
			state += goldenGamma
			use(ringPoint{mix(state), int32(b)})
		}
	}
}

func (r *Ring) Bucket(key uint64) int { return int(r.owners[r.at(mix(key))]) }

// at returns the index of the first point at or after a position, wrapping around.
func (r *Ring) at(place uint64) int {
	i := int(r.cells[place>>r.shift])
	for i < len(r.places) && r.places[i] < place {
		i++
	}
	if i == len(r.places) {
		return 0
	}
	return i
}

// Shares returns the fraction of the ring that each bucket owns.
func (r *Ring) Shares() []float64 {
	shares := make([]float64, r.buckets)
	last := r.places[len(r.places)-1] // the first arc wraps around
	for i, place := range r.places {
		width := place - last // modulo 2^64
		if len(r.places) == 1 {
			return []float64{1}
		}
		shares[r.owners[i]] += float64(width) / (1 << 64)
		last = place
	}
	return shares
}

func ringReduction(points int) Reduction {
	make := func(n int) (*Ring, int, error) {
		r, err := NewRing(n, points)
		return r, n * points, err
	}
	t := newTables(make)
	r := t.reduction("ring:"+strconv.Itoa(points), "first point of a ring at or after mix(u)", (*Ring).Bucket)
	r.Shares = func(n int) []float64 { return t.of(n).Shares() }
	r.Monotone = true
	r.Moved = func(n, m int) (float64, string) {
		share := 0.0
		for _, s := range t.of(max(n, m)).Shares()[min(n, m):] {
			share += s
		}
		return share, "share of the ring owned by the added or removed partitions"
	}
	return r
}
