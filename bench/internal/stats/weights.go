package stats

import (
	"cmp"
	"math"
	"math/bits"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/keyspread/keyspread/bench/internal/minheap"
	"github.com/keyspread/keyspread/bench/internal/splitmix"
)

// Weights summarises per-key record counts in bounded memory. It stores the [PlacementKeys]
// largest counts, and only the sums, squares and cubes of the rest. The zero value is ready to
// use.
type Weights struct {
	Concentration
	keys    int
	records int64
	max     int64 // records of the largest key
	head    minheap.Heap[int64]
	gcd     int64 // greatest common divisor of all weights
	tail    struct {
		sum            int64
		squares, cubes float64
	}
}

// Add adds a key with a non-negative record count. The total must fit in an int64.
func (w *Weights) Add(records int64) {
	w.Concentration.Add(records)
	w.keys++
	w.records += records
	w.max = max(w.max, records)
	// Loads are multiples of the divisor, which the continuity correction needs. Once it is 1, it cannot change.
	if w.gcd != 1 {
		w.gcd = greatestCommonDivisor(w.gcd, records)
	}
	if w.head.Len() < PlacementKeys {
		w.head.Less = func(a, b *int64) bool { return *a < *b } // Set here because Weights has no constructor.
		w.head.Push(records)
		return
	}
	// The top of the heap is the smallest stored key. Whichever of the two is smaller goes to the tail.
	if records > w.head.Items[0] {
		records, w.head.Items[0] = w.head.Items[0], records
		w.head.FixTop()
	}
	x := float64(records)
	w.tail.sum += records
	w.tail.squares += x * x
	w.tail.cubes += x * x * x
}

// Records returns the total record count.
func (w *Weights) Records() int64 { return w.records }

// Heaviest returns the record count of the largest key, or 0 if no key was added.
func (w *Weights) Heaviest() int64 { return w.max }

// Keys returns how many keys were added.
func (w *Weights) Keys() int { return w.keys }

// heaviest returns the individually stored weights in descending order.
func (w *Weights) heaviest() []int64 {
	return slices.SortedFunc(slices.Values(w.head.Items), func(a, b int64) int { return cmp.Compare(b, a) })
}

func greatestCommonDivisor(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// Limits of [Weights.PlacementTest].
const (
	// Placements is the number of random placements drawn. It gives a standard error of 0.001 at p = 0.01. Halving that
	// error would take four times as long.
	Placements = 10_000
	// PlacementKeys is how many of the busiest keys each get a random partition. The other keys then each have less
	// than 1/4096 of the load, and are approximated. More keys would be more exact, and each of them costs time in
	// every placement.
	PlacementKeys = 4096
	// placementPartitionsMax is the largest partition count tested. More would take seconds.
	placementPartitionsMax = 10_000
)

// placementsPerStream is the number of placements per random stream. It must divide Placements. Changing it changes the
// results for a given seed. Fixed streams, and not one stream per goroutine, make the result independent of the number
// of CPUs.
const placementsPerStream = 100

// PlacementTest estimates the probability that placing the keys at random puts at least heaviest
// records on some partition. A small value means that chance does not explain the observed
// imbalance. It returns
//
//	p = (1 + placements that reach heaviest) / (Placements + 1)
//
// which is never 0 (Davison and Hinkley, Bootstrap Methods and Their Application, 1997, section
// 4.2). The standard error is 0.001 at p = 0.01.
//
// The [PlacementKeys] largest keys are placed individually. The remaining keys (the tail) add T/n
// + X_i - mean(X) to partition i of n. T is the tail's total weight, S2 is its sum of squared
// weights, and the X_i are independent normal variables with variance S2/n. This matches the exact
// means and covariances. The tail's skewness γ is added by the Cornish-Fisher term γ/6 (z² -
// 1), and half the weights' greatest common divisor serves as a continuity correction. For 20,000
// equal keys on 50 or 500 partitions, p is within 10% of the exact value. With few keys per
// partition, p is too large.
//
// The result does not depend on GOMAXPROCS or the order of the keys. It is NaN without records or
// with more than placementPartitionsMax partitions.
func (w *Weights) PlacementTest(partitions int, heaviest int64, seed uint64) float64 {
	pValue := func(reached int64) float64 { return float64(1+reached) / (Placements + 1) }
	switch {
	case w.sum == 0 || partitions < 1 || partitions > placementPartitionsMax:
		return math.NaN()
	case partitions == 1: // One partition receives every record, so no sampling is needed.
		if heaviest > w.records {
			return pValue(0)
		}
		return pValue(Placements)
	}
	t := newPlacementSampler(w, partitions, heaviest, seed)
	const streams = Placements / placementsPerStream
	var next, all atomic.Int64
	var workers sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), streams) {
		workers.Go(func() {
			loads := make([]int64, partitions)
			for {
				i := next.Add(1) - 1
				if i >= streams {
					return
				}
				all.Add(t.stream(i, loads))
			}
		})
	}
	workers.Wait()
	return pValue(all.Load())
}

// A placementSampler holds the precomputed parameters of [Weights.PlacementTest].
type placementSampler struct {
	head     []int64
	heaviest int64
	seed     uint64

	hasTail   bool
	threshold float64 // heaviest minus the tail's mean load and the continuity correction
	scale     float64 // scales the skewed normal variable to the tail's variance
	skew      float64 // the tail's skewness divided by 6
}

func newPlacementSampler(w *Weights, partitions int, heaviest int64, seed uint64) *placementSampler {
	t := &placementSampler{head: w.heaviest(), heaviest: heaviest, seed: seed, hasTail: w.tail.sum > 0}
	if t.hasTail {
		n := float64(partitions)
		// The approximation is continuous, but real loads move in steps of gcd. A load of at least heaviest therefore
		// corresponds to a continuous one of at least half a step less.
		t.threshold = float64(heaviest) - float64(w.tail.sum)/n - float64(w.gcd)/2
		// The tail's load on one partition has a variance of about squares/n and a third cumulant of about cubes/n. Its
		// skewness is that cumulant divided by the variance to the power 1.5. A plain normal variable would understate
		// the chance of a high load.
		t.skew = w.tail.cubes * math.Sqrt(n) / math.Pow(w.tail.squares, 1.5) / 6
		// z + skew·(z² − 1) has the variance 1 + 2·skew², which the scale divides out.
		t.scale = math.Sqrt(w.tail.squares / n / (1 + 2*t.skew*t.skew))
	}
	return t
}

// stream draws random placements with the i-th random generator and counts those that put at least
// t.heaviest records on some partition. loads is scratch space.
func (t *placementSampler) stream(i int64, loads []int64) int64 {
	source := rand.NewPCG(t.seed, splitmix.Mix(uint64(i)+splitmix.Gamma))
	normal := rand.New(source)
	var reached int64
	for range placementsPerStream {
		clear(loads)
		place(t.head, loads, source)
		if t.hasTail && t.reachesWithTail(loads, normal) || !t.hasTail && slices.Max(loads) >= t.heaviest {
			reached++
		}
	}
	return reached
}

// place adds each weight to a random partition, using 32 random bits per weight. The relative bias
// is below len(loads)/2³², far less than the sampling error.
func place(weights, loads []int64, source *rand.PCG) {
	n := uint64(len(loads))
	for ; len(weights) >= 2; weights = weights[2:] {
		// Each half of r places one key: the top 32 bits of its product with n are a partition.
		r := source.Uint64()
		loads[r>>32*n>>32] += weights[0]
		loads[r&math.MaxUint32*n>>32] += weights[1]
	}
	if len(weights) == 1 {
		high, _ := bits.Mul64(source.Uint64(), n)
		loads[high] += weights[0]
	}
}

// reachesWithTail adds a random part of the tail to each load, and reports whether any partition reaches the observed
// load. The parts are drawn independently, but the tail's total is fixed, so their mean is subtracted at the end.
func (t *placementSampler) reachesWithTail(loads []int64, normal *rand.Rand) bool {
	var sum float64
	heaviest := math.Inf(-1)
	for _, l := range loads {
		z := normal.NormFloat64()
		x := t.scale * (z + t.skew*(z*z-1))
		sum += x
		heaviest = max(heaviest, float64(l)+x)
	}
	return heaviest-sum/float64(len(loads)) >= t.threshold
}
