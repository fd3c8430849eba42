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

// BoundedLoads is consistent hashing with bounded loads: keys go around a [Ring] past
// the buckets that are full. It is no function of a key, but of a table of all keys
// with their loads, so whoever uses it must hand that table to every producer.
//
// Source: Mirrokni, Thorup and Zadimoghaddam, "Consistent hashing with bounded loads",
// SODA 2018 (arXiv 1608.01350), for keys of load 1.
type BoundedLoads struct {
	// Factor times the mean load is what a bucket takes: above 1 and up to 1000, in
	// steps of a millionth.
	Factor float64

	// Points of each bucket on the ring, see [NewRing].
	Points int
}

// boundedPoints is the number of points if none is given.
const boundedPoints = 100

// ParseBoundedLoads reads a factor, or a factor and the points of each bucket, as in
// 1.25 or 1.25/100.
func ParseBoundedLoads(text string) (b BoundedLoads, err error) {
	factor, points, given := strings.Cut(text, "/")
	if b.Factor, err = strconv.ParseFloat(factor, 64); err != nil {
		return b, fmt.Errorf("%q is not a factor: use a multiple of the mean partition load, such as 1.25", factor)
	}
	if b.Points = boundedPoints; given {
		if b.Points, err = strconv.Atoi(points); err != nil {
			return b, fmt.Errorf("%q is not a number of points per partition: want 1 to %d, as in 1.25/100", points, ringMaxPoints)
		}
	}
	return b, b.Check()
}

// Check returns an error if a field is out of range.
func (b BoundedLoads) Check() error {
	if !(b.Factor > 1 && b.Factor <= 1000) {
		return fmt.Errorf("factor %v is out of range: want above 1, up to 1000, as in 1.25", b.Factor)
	}
	if b.Points < 1 || b.Points > ringMaxPoints {
		return fmt.Errorf("%d points per partition: want 1 to %d", b.Points, ringMaxPoints)
	}
	return nil
}

// String returns what [ParseBoundedLoads] reads.
func (b BoundedLoads) String() string {
	text := strconv.FormatFloat(b.Factor, 'f', -1, 64)
	if b.Points != boundedPoints {
		text += "/" + strconv.Itoa(b.Points)
	}
	return text
}

// Capacity returns what each of n buckets takes of a total load, ⌈Factor·total/n⌉, in
// exact arithmetic. The total is that of all keys, not of those placed so far.
func (b BoundedLoads) Capacity(total int64, n int) int64 {
	const steps = 1_000_000
	all := new(big.Int).Mul(big.NewInt(int64(math.Round(b.Factor*steps))), big.NewInt(total))
	each := big.NewInt(int64(n) * steps)
	all.Add(all, each).Sub(all, big.NewInt(1)).Div(all, each)
	if !all.IsInt64() {
		return math.MaxInt64
	}
	return all.Int64()
}

// A BoundedPlacement is where [BoundedLoads.Place] put keys.
type BoundedPlacement struct {
	Buckets   []int32 // of each key
	Loads     []int64 // of each bucket
	Capacity  int64
	Forwarded int   // keys that are not in the first bucket of the ring after their place
	Probes    int64 // points that were looked at beyond each key's first
	Over      []int // keys that fitted nowhere, heaviest first
}

// Place puts hashed keys with loads, 0 or more, into n buckets: the heaviest key
// first, among equals that with the smaller index, each into the first bucket around
// the ring that it does not take above the capacity.
//
// A key that is heavier than the capacity fits nowhere, and of keys nearly as heavy
// not all may: these go to the emptiest bucket and are in Over. A bucket is above the
// capacity only if such a key is in it, and there is none as long as no key is heavier
// than Factor - 1 times the mean. Isolate heavier ones first.
//
// The ring must be that of n buckets with [BoundedLoads.Points] points.
func (b BoundedLoads) Place(ring *Ring, keys []uint64, loads []int64) BoundedPlacement {
	var total int64
	for _, load := range loads {
		total += load
	}
	p := BoundedPlacement{
		Buckets: make([]int32, len(keys)), Loads: make([]int64, ring.buckets), Capacity: b.Capacity(total, ring.buckets),
	}
	order := make([]int32, len(keys))
	for i := range order {
		order[i] = int32(i)
	}
	slices.SortStableFunc(order, func(x, y int32) int { return cmp.Compare(loads[y], loads[x]) })
	for _, i := range order {
		bucket, ok := p.room(ring, keys[i], loads[i])
		if !ok {
			p.Over = append(p.Over, int(i))
		}
		p.Buckets[i] = bucket
		p.Loads[bucket] += loads[i]
	}
	return p
}

// room returns the bucket of a key, and false if there is no room for it.
func (p *BoundedPlacement) room(ring *Ring, key uint64, load int64) (bucket int32, ok bool) {
	first := ring.at(mix(key))
	for probe := range len(ring.owners) {
		at := first + probe
		if at >= len(ring.owners) {
			at -= len(ring.owners)
		}
		bucket = ring.owners[at]
		if p.Loads[bucket] <= p.Capacity-load {
			p.Probes += int64(probe)
			if bucket != ring.owners[first] {
				p.Forwarded++
			}
			return bucket, true
		}
	}
	emptiest := 0
	for i, other := range p.Loads {
		if other < p.Loads[emptiest] {
			emptiest = i
		}
	}
	return int32(emptiest), false
}

// boundedReduction is that of a whole table of keys. A key that is in no table goes
// where an empty ring has it.
func boundedReduction(b BoundedLoads) Reduction {
	rings := newTables(func(n int) (*Ring, int, error) {
		r, err := NewRing(n, b.Points)
		return r, n * b.Points, err
	})
	r := rings.reduction("bounded:"+b.String(), "first ring point at or after mix(u) whose partition has room, heaviest keys first", (*Ring).Bucket)
	r.Assign = func(hashes []uint32, loads []int64, n int) []int32 {
		keys := make([]uint64, len(hashes))
		for i, h := range hashes {
			keys[i] = uint64(h)
		}
		return b.Place(rings.of(n), keys, loads).Buckets
	}
	return r
}
