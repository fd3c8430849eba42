package metrics

import (
	"math"
	"math/bits"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
)

// The size of a [Weights.PlacementTest].
const (
	// Placements is how many random placements are drawn.
	Placements = 10_000
	// PlacementKeys is how many keys, the heaviest, are placed one by one.
	PlacementKeys = 4096
	// PlacementPartitionsMax is the largest number of partitions tested. Beyond
	// it the test would take seconds, and no keys are many enough.
	PlacementPartitionsMax = 10_000
)

// placementsPerStream is how many placements share one random stream; it must
// divide Placements. Results depend on it.
const placementsPerStream = 100

// PlacementTest returns the probability that keys of these weights, each placed
// on a random partition independently of the others, load the heaviest partition
// with heaviest records or more: small if the observed imbalance needs another
// explanation than chance. It draws [Placements] placements and returns
//
//	p = (1 + placements at least as heavy) / (Placements + 1)
//
// which is never 0 and never too small on average (Davison and Hinkley, Bootstrap
// Methods and Their Application, 1997, section 4.2). Its standard error is
// sqrt(p(1-p)/10000): 0.001 at p = 0.01.
//
// The [PlacementKeys] heaviest keys are placed one by one. The others, the tail,
// load partition i with T/n + X_i - mean(X), X_i independent and normal with
// variance S2/n; T is the tail's sum of weights and S2 that of their squares. This
// gives the tail's exact means, variances S2 (1/n)(1 - 1/n) and covariances -S2/n²
// (balls into bins, as in [ExpectedCV]). Two refinements matter for the largest of
// n loads: X_i gets the tail's skewness γ by the first Cornish-Fisher term,
// z + γ/6 (z² - 1), and since the true loads are multiples of the weights'
// greatest common divisor, half of it is granted as in any continuity correction.
// Against the exact distribution for equal keys, 20,000 on 50 and on 500
// partitions, p is within a tenth; a plain normal gives 0.7 and 0.3 of it at 0.01.
// With few keys per partition p errs on the large side.
//
// The result is a function of its arguments and the weights, on any GOMAXPROCS;
// the order of [Weights.Add] does not matter. It is NaN without records and for
// more than [PlacementPartitionsMax] partitions.
func (w *Weights) PlacementTest(partitions int, heaviest int64, seed uint64) float64 {
	reached, ok := w.CountOverloads(partitions, heaviest, Placements, seed)
	if !ok {
		return math.NaN()
	}
	return float64(1+reached) / (Placements + 1)
}

// CountOverloads returns in how many of a number of random placements, a multiple of 100, a
// partition has so many records or more, as [Weights.PlacementTest] draws them. It is
// not ok where that is NaN.
func (w *Weights) CountOverloads(partitions int, heaviest, placements int64, seed uint64) (reached int64, ok bool) {
	switch {
	case w.sum == 0 || partitions < 1 || partitions > PlacementPartitionsMax:
		return 0, false
	case partitions == 1: // spares the tail's rounding
		if heaviest > w.records {
			return 0, true
		}
		return placements, true
	}
	t := newPlacements(w, partitions, heaviest, seed)
	streams := placements / placementsPerStream
	var next, all atomic.Int64
	var workers sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), int(streams)) {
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
	return all.Load(), true
}

// placements is a placement test made ready.
type placements struct {
	head     []int64
	split    []splitWeight
	heaviest int64
	seed     uint64

	tailed    bool    // is there a tail?
	threshold float64 // heaviest, less the tail's mean load and half a unit
	scale     float64 // of X, with
	skew      float64 // γ/6
}

func newPlacements(w *Weights, partitions int, heaviest int64, seed uint64) *placements {
	t := &placements{head: w.heaviest(), split: w.split, heaviest: heaviest, seed: seed, tailed: w.tail.sum > 0}
	if t.tailed {
		n := float64(partitions)
		t.threshold = float64(heaviest) - float64(w.tail.sum)/n - float64(w.unit)/2
		t.skew = w.tail.cubes * math.Sqrt(n) / math.Pow(w.tail.squares, 1.5) / 6
		t.scale = math.Sqrt(w.tail.squares / n / (1 + 2*t.skew*t.skew))
	}
	return t
}

// stream draws the placements of stream i and returns how many reach the
// heaviest load. It uses loads, one a partition, as scratch.
func (t *placements) stream(i int64, loads []int64) int64 {
	source := rand.NewPCG(t.seed, splitMix64(uint64(i)))
	normal := rand.New(source)
	var reached int64
	for range placementsPerStream {
		clear(loads)
		place(t.head, loads, source)
		for _, s := range t.split {
			s.place(loads, source)
		}
		if t.tailed && t.reachesWithTail(loads, normal) || !t.tailed && t.reaches(loads) {
			reached++
		}
	}
	return reached
}

// place adds every weight to a random load. Half a random number multiplied by
// the number of loads picks one, two for each draw; loads then differ in
// probability by less than 2^-32 · len(loads), a hundred thousandth of what
// Placements could show.
func place(weights, loads []int64, source *rand.PCG) {
	n := uint64(len(loads))
	for ; len(weights) >= 2; weights = weights[2:] {
		r := source.Uint64()
		loads[r>>32*n>>32] += weights[0]
		loads[r&math.MaxUint32*n>>32] += weights[1]
	}
	if len(weights) == 1 {
		high, _ := bits.Mul64(source.Uint64(), n)
		loads[high] += weights[0]
	}
}

func (t *placements) reaches(loads []int64) bool {
	for _, l := range loads {
		if l >= t.heaviest {
			return true
		}
	}
	return false
}

func (t *placements) reachesWithTail(loads []int64, normal *rand.Rand) bool {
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

// splitMix64 scatters neighbouring numbers, so that streams start far from one
// another: the finaliser of SplitMix64 (Steele, Lea and Flood, OOPSLA 2014).
func splitMix64(x uint64) uint64 {
	x += 0x9E3779B97F4A7C15
	x = (x ^ x>>30) * 0xBF58476D1CE4E5B9
	x = (x ^ x>>27) * 0x94D049BB133111EB
	return x ^ x>>31
}
