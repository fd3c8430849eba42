package partition

import (
	"fmt"
	"math/bits"
	"slices"
	"strconv"
)

const (
	ringMaxPoints = 10_000  // for each bucket
	ringMaxSize   = 1 << 20 // of all points
)

// A Ring is a circle of 2^64 places on which every bucket has a number of points. A
// key belongs to the bucket of the first point at or after its own place, clockwise.
// When a bucket comes or goes, whichever it is, only keys move that it gets or had.
// How much a bucket gets is left to chance: with V points the standard deviation is
// about 1/√V of the mean.
//
// Source: Karger et al., "Consistent hashing and random trees", STOC 1997.
type Ring struct {
	buckets int
	places  []uint64 // of the points, ascending
	owners  []int32  // bucket of each
	cells   []int32  // first point whose place has these leading bits, or more
	shift   int      // from a place to its leading bits
}

// A ringPoint is a point with its bucket.
type ringPoint struct {
	place uint64
	owner int32
}

// NewRing returns the ring of buckets 0 to buckets-1, which each have so many
// points: 1 to 10,000, and up to 1,048,576 together.
//
// Point r of bucket b is at number r of SplitMix64 (see [Draw]) that starts at the
// mixed b. Where two coincide the lower bucket has the place.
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

	// Places are uniform: sorted by their leading bits they are nearly sorted.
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

// each calls use with every point, bucket after bucket.
func (r *Ring) each(points int, use func(ringPoint)) {
	for b := range r.buckets {
		state := mix(uint64(b))
		for range points {
			state += goldenGamma
			use(ringPoint{mix(state), int32(b)})
		}
	}
}

// Bucket returns the bucket of a hashed key, whose place is the mixed key.
func (r *Ring) Bucket(key uint64) int { return int(r.owners[r.at(mix(key))]) }

// at returns the index of the first point at or after a place.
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

// Shares returns the part of the circle that each bucket has.
func (r *Ring) Shares() []float64 {
	shares := make([]float64, r.buckets)
	last := r.places[len(r.places)-1] // the first point also has what is after the last one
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

// ringReduction is that to a ring with so many points for each partition.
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
