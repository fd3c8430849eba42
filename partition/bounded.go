package partition

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
)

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
	r := rings.reduction("bounded:"+b.String(), "first ring point at or after mix(u) whose partition has room, heaviest keys first", (*hashRing).Bucket)
	r.Assign = func(hashes []uint32, loads []int64, n int) []int32 {
		keys := make([]uint64, len(hashes))
		for i, h := range hashes {
			keys[i] = uint64(h)
		}
		return b.Place(rings.get(n), keys, loads).Buckets
	}
	return r
}
