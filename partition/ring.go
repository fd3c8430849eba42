package partition

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"slices"
	"strconv"
	"strings"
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
	cells     []int32  // lookup table from a position's leading bits to the first point to check
	shift     int      // position >> shift is the index into cells
}

type ringPoint struct {
	position uint64
	owner    int32
}

// newRing builds a ring with the given number of points per bucket. The positions of bucket b are
// successive outputs of SplitMix64 seeded with mix(b). If points collide, the lower bucket wins.
func newRing(buckets, points int) (*hashRing, error) {
	if err := CheckCount(buckets); err != nil {
		return nil, fmt.Errorf("ring: %w", err)
	}
	if points < 1 || points > ringMaxPoints {
		return nil, fmt.Errorf("ring: %d points per partition: want 1 to %d", points, ringMaxPoints)
	}
	if buckets > ringMaxSize/points {
		return nil, fmt.Errorf("ring: %d partitions with %d points each exceed the limit of %d points",
			buckets, points, ringMaxSize)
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
		width := position - last // Unsigned overflow handles the wrap-around.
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

// boundedLoads configures consistent hashing with bounded loads, in which keys skip full buckets
// on a hash ring. Placement depends on the loads of all keys, so producers must share a table of
// those loads.
//
// Source: Mirrokni, Thorup and Zadimoghaddam, "Consistent hashing with bounded loads", SODA 2018
// (arXiv 1608.01350). The paper covers keys with equal loads.
type boundedLoads struct {
	// Factor is the bucket capacity as a multiple of the mean load. It is in (1, 1000] and is
	// rounded to six decimal places.
	Factor float64

	// Points is the number of ring points per bucket.
	Points int
}

const defaultRingPoints = 100

// parseBoundedLoads parses FACTOR or FACTOR/POINTS, such as 1.25/100.
func parseBoundedLoads(text string) (b boundedLoads, err error) {
	factor, points, given := strings.Cut(text, "/")
	if b.Factor, err = strconv.ParseFloat(factor, 64); err != nil {
		return b, fmt.Errorf("%q is not a factor: use a multiple of the mean partition load, such as 1.25", factor)
	}
	if b.Points = defaultRingPoints; given {
		if b.Points, err = parseRingPoints(points); err != nil {
			return b, err
		}
	}
	if !(b.Factor > 1 && b.Factor <= 1000) {
		return b, fmt.Errorf("factor %v is out of range: want above 1, up to 1000, as in 1.25", b.Factor)
	}
	return b, nil
}

func (b boundedLoads) String() string {
	text := strconv.FormatFloat(b.Factor, 'f', -1, 64)
	if b.Points != defaultRingPoints {
		text += "/" + strconv.Itoa(b.Points)
	}
	return text
}

// Capacity returns ⌈Factor·total/n⌉. It uses integers to avoid rounding errors.
func (b boundedLoads) Capacity(total int64, n int) int64 {
	const steps = 1_000_000
	all := new(big.Int).Mul(big.NewInt(int64(math.Round(b.Factor*steps))), big.NewInt(total))
	each := big.NewInt(int64(n) * steps)
	all.Add(all, each).Sub(all, big.NewInt(1)).Div(all, each)
	if !all.IsInt64() {
		return math.MaxInt64
	}
	return all.Int64()
}

type boundedPlacement struct {
	Buckets   []int32 // bucket per key
	Loads     []int64 // load per bucket
	Capacity  int64
	Forwarded int   // number of keys that skipped their first bucket
	Over      []int // indexes of the keys that fit in no bucket, heaviest first
}

// Place assigns hashed keys, heaviest first, to the next bucket on the ring that has room. Loads
// must not be negative.
//
// A key that fits nowhere goes to the emptiest bucket, which then exceeds its capacity. This can
// happen only if a key is heavier than (Factor-1) times the mean bucket load.
func (b boundedLoads) Place(ring *hashRing, keys []uint64, loads []int64) boundedPlacement {
	var total int64
	for _, load := range loads {
		total += load
	}
	p := boundedPlacement{
		Buckets: make([]int32, len(keys)), Loads: make([]int64, ring.buckets), Capacity: b.Capacity(total, ring.buckets),
	}
	order := make([]int32, len(keys))
	for i := range order {
		order[i] = int32(i)
	}
	slices.SortStableFunc(order, func(x, y int32) int { return cmp.Compare(loads[y], loads[x]) })
	for _, i := range order {
		bucket, ok := p.findBucket(ring, keys[i], loads[i])
		if !ok {
			p.Over = append(p.Over, int(i))
		}
		p.Buckets[i] = bucket
		p.Loads[bucket] += loads[i]
	}
	return p
}

// findBucket returns the next bucket with room. If all are full, it returns the emptiest bucket
// and false.
func (p *boundedPlacement) findBucket(ring *hashRing, key uint64, load int64) (bucket int32, ok bool) {
	first := ring.at(mix(key))
	for probe := range len(ring.owners) {
		bucket = ring.owners[(first+probe)%len(ring.owners)]
		if p.Loads[bucket] <= p.Capacity-load {
			if bucket != ring.owners[first] {
				p.Forwarded++
			}
			return bucket, true
		}
	}
	return int32(slices.Index(p.Loads, slices.Min(p.Loads))), false
}

// boundedReduction places whole key tables with bounded loads. Keys outside the table use the
// plain ring.
func boundedReduction(b boundedLoads) Reduction {
	rings := newRingCache(b.Points)
	r := rings.reduction("bounded:"+b.String(),
		"first ring point at or after mix(u) whose partition has room, heaviest keys first", (*hashRing).Bucket)
	r.Assign = func(hashes []uint32, loads []int64, n int) []int32 {
		keys := make([]uint64, len(hashes))
		for i, h := range hashes {
			keys[i] = uint64(h)
		}
		return b.Place(rings.get(n), keys, loads).Buckets
	}
	return r
}
