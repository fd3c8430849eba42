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
type hashRing struct {
	buckets   int
	positions []uint64 // sorted positions of the points
	owners    []int32  // bucket per point
	cells     []int32  // index of the first point at or after each position prefix
	shift     int      // position >> shift is the prefix
}

type ringPoint struct {
	position uint64
	owner    int32
}

// newRing builds a ring with the given number of points per bucket. Point r of bucket b is output
// r of SplitMix64 seeded with mix(b). If points collide, the lower bucket wins.
func newRing(buckets, points int) (*hashRing, error) {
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
	r := &hashRing{buckets: buckets, shift: 64 - bits.Len(uint(size))}
	r.cells = make([]int32, 1<<bits.Len(uint(size))+1)

	// Positions are uniform, so a bucket sort on their leading bits takes linear time. This
	// matters in a sweep, which builds a ring for every partition count.
	r.eachPoint(points, func(p ringPoint) { r.cells[p.position>>r.shift+1]++ })
	for i := 1; i < len(r.cells); i++ {
		r.cells[i] += r.cells[i-1]
	}
	sorted := make([]ringPoint, size)
	next := slices.Clone(r.cells)
	r.eachPoint(points, func(p ringPoint) {
		cell := p.position >> r.shift
		at := next[cell]
		next[cell]++
		for ; at > r.cells[cell] && sorted[at-1].position > p.position; at-- {
			sorted[at] = sorted[at-1]
		}
		sorted[at] = p
	})
	r.positions, r.owners = make([]uint64, size), make([]int32, size)
	for i, p := range sorted {
		r.positions[i], r.owners[i] = p.position, p.owner
	}
	return r, nil
}

func (r *hashRing) eachPoint(points int, use func(ringPoint)) {
	for b := range r.buckets {
		state := mix(uint64(b))
		for range points {
			state += goldenGamma
			use(ringPoint{mix(state), int32(b)})
		}
	}
}

func (r *hashRing) Bucket(key uint64) int { return int(r.owners[r.at(mix(key))]) }

// at returns the index of the first point at or after a position, wrapping around.
func (r *hashRing) at(position uint64) int {
	i := int(r.cells[position>>r.shift])
	for i < len(r.positions) && r.positions[i] < position {
		i++
	}
	if i == len(r.positions) {
		return 0
	}
	return i
}

// Shares returns the fraction of the ring that each bucket owns.
func (r *hashRing) Shares() []float64 {
	shares := make([]float64, r.buckets)
	last := r.positions[len(r.positions)-1] // the first arc wraps around
	for i, position := range r.positions {
		width := position - last // modulo 2^64
		if len(r.positions) == 1 {
			return []float64{1}
		}
		shares[r.owners[i]] += float64(width) / (1 << 64)
		last = position
	}
	return shares
}

func ringReduction(points int) Reduction {
	t := newRingCache(points)
	r := t.reduction("ring:"+strconv.Itoa(points), "first point of a ring at or after mix(u)", (*hashRing).Bucket)
	r.Shares = func(n int) []float64 { return t.get(n).Shares() }
	r.Monotone = true
	r.Moved = func(n, m int) (float64, string) {
		share := 0.0
		for _, s := range t.get(max(n, m)).Shares()[min(n, m):] {
			share += s
		}
		return share, "share of the ring owned by the added or removed partitions"
	}
	return r
}

func parseRingPoints(text string) (int, error) {
	points, err := strconv.Atoi(text)
	if err != nil || points < 1 || points > ringMaxPoints {
		return 0, fmt.Errorf("%q is not a number of points per partition: want 1 to %d", text, ringMaxPoints)
	}
	return points, nil
}

func newRingCache(points int) *tableCache[*hashRing] {
	return newTableCache(func(n int) (*hashRing, int, error) {
		r, err := newRing(n, points)
		return r, n * points, err
	})
}
