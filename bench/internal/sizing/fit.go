package sizing

import (
	"math"
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/traffic"
)

// A Fit makes routing tables that are fitted to one topic and its consumer group: it knows the load that every consumer gets
// from hashing, and puts the large keys where there is room. [Fit.Salt], [Fit.Pin] and [Fit.Isolate] each return such a table.
//
// The limit and the target load, like any other load here, are rates for one thread, in the unit of the peaks. The load of a
// consumer is its rate in its busiest window divided by its threads, or the rate of its largest key if that is higher.
type Fit struct {
	AtLeast int // so many keys are split or isolated, even if the target load needs fewer
	AtMost  int // no more keys are split, unless this is 0
	// Capacity is the rate that overloads a thread. It may be 0 for a caller that has no use for a table with an overload.
	Capacity float64

	peaks   *traffic.Peaks
	home    func(rank int) int
	hashed  [][]float64 // by window and partition
	owners  []int
	threads float64

	partitionsOf [][]int // by consumer
}

// NewFit returns a Fit for the keys in p. home returns the partition to which the client hashes p.Keys[rank]. owners has the
// consumer of each partition, and threads is the number of threads in each consumer.
func NewFit(p *traffic.Peaks, home func(rank int) int, owners []int, threads int) *Fit {
	f := &Fit{peaks: p, home: home, hashed: p.Hashed(len(owners)), threads: float64(max(1, threads))}
	// A consumer without a partition must not lower the mean, so only the others get a number.
	numbers := make([]int, slices.Max(owners)+1)
	for partition, owner := range owners {
		if numbers[owner] == 0 {
			f.partitionsOf = append(f.partitionsOf, nil)
			numbers[owner] = len(f.partitionsOf)
		}
		consumer := numbers[owner] - 1
		f.owners = append(f.owners, consumer)
		f.partitionsOf[consumer] = append(f.partitionsOf[consumer], partition)
	}
	return f
}

// mean returns the load that each thread would have at the peak with a perfect balance.
func (f *Fit) mean() float64 { return f.peaks.Total / float64(len(f.partitionsOf)) / f.threads }

// fewest returns the table of the first size up to most that reaches the target load. If none does, it returns the first that
// is near the best. No size gets below floor, and none before start(target) reaches a target.
func fewest(most int, targetLoad, floor float64, start func(target float64) int, ofSize func(size int) table) table {
	known, best := map[int]table{}, math.Inf(1)
	reaches := func(size int, target float64) bool {
		if _, ok := known[size]; !ok {
			t := ofSize(size)
			t.floor = floor
			known[size] = t
			best = min(best, t.load)
		}
		return known[size].load <= target*slack
	}
	// The answer is nearly always among the first few sizes. After those, the steps grow, because trying all 64 sizes
	// made plans for traces many times slower. The last step is then searched by halves.
	first := func(target float64) (size int, found bool) {
		const singleSteps = 4
		from := min(start(target), most)
		missed := from - 1
		for size = from; !reaches(size, target); size = min(most, size+1+(size-from)/singleSteps*2) {
			if size == most {
				return 0, false
			}
			missed = size
		}
		return missed + 1 + sort.Search(size-missed-1, func(i int) bool { return reaches(missed+1+i, target) }), true
	}
	if size, found := first(max(targetLoad, floor)); found && floor <= targetLoad {
		return known[size]
	}
	nearly := nearBest * best
	size, found := first(nearly)
	for other, t := range known { // The steps may have passed over a size that is known to do.
		if t.load <= nearly*slack && (!found || other < size) {
			size, found = other, true
		}
	}
	return known[size]
}

// peak returns the rate of the key with a rank in its own busiest window, or 0 if there is no such key.
func (f *Fit) peak(rank int) float64 {
	if rank >= len(f.peaks.Keys) {
		return 0
	}
	return f.peaks.Keys[rank].Rate
}

// large returns the number of keys that a table may list, which are at least so many if there are enough keys.
func (f *Fit) large(atLeast int) int {
	return min(max(atLeast, above(f.peaks, largeLoad, len(f.owners))), len(f.peaks.Keys))
}
