package sizing

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sort"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
)

// This file makes the table for chosen salts. Only a split key loses its order, so the rule splits as few as it can, and
// first moves whole keys out of each other's way:
//
//  1. The k largest keys are set aside.
//  2. The other large keys are placed, from the largest down. A key stays where it hashes if it fits within the target
//     load there, and otherwise takes the least loaded partition.
//  3. Each of the k keys is then divided equally among the least loaded partitions.
//
// If that misses the target load, step 2 is tried again with room for the k keys. The table is that of the first k
// that reaches the target load.

// salted splits the fewest keys for a target load.
func (f *Fit) salted(targetLoad float64) table {
	start := func(target float64) int { return max(f.AtLeast, f.tooLarge(target)) }
	large := f.large(start(targetLoad))
	rest := f.without(large)
	floor := max(f.mean(), rest.highest(), f.peak(large), f.peak(0)/float64(len(f.owners)))
	t := fewest(min(large, cmp.Or(f.AtMost, large)), targetLoad, floor, start, func(split int) table {
		routes, highest := rest.arrange(split, large, targetLoad)
		return table{routes: routes, load: highest}
	})
	for _, r := range t.routes {
		slices.Sort(r.Partitions)
	}
	return t
}

// tooLarge counts the keys that exceed a target load by themselves, up to [keyload.LargeKeys]. With many threads, that includes
// keys that are small beside their partition, because a key has only one thread there.
func (f *Fit) tooLarge(targetLoad float64) int {
	return sort.Search(min(len(f.peaks.Keys), keyload.LargeKeys), func(rank int) bool { return f.peak(rank) <= targetLoad*slack })
}

// Spread divides each of some keys among the least loaded partitions, and moves no other key. A key gets so many salts,
// or as many as serve it best if that is 0. It returns the partitions of each key.
func (f *Fit) Spread(keys []traffic.Peak, homes []int, salts int) (partitions [][]int) {
	loads := f.without(0)
	for i, k := range keys {
		loads.add(k, -1, homes[i])
	}
	for _, k := range keys {
		// A user who names a key wants it salted, so a tie must not leave that key on one partition.
		own := loads.split(k, cmp.Or(salts, 2), cmp.Or(salts, len(f.owners)))
		slices.Sort(own)
		partitions = append(partitions, own)
	}
	return partitions
}

// A layout holds the rates while keys are being placed.
type layout struct {
	*Fit
	rates       [][]float64 // by window and consumer
	byPartition []float64   // summed over the windows; they only decide among the partitions of one consumer
	largestPart float64     // the highest rate that a split key sends to one partition

	sums         []float64 // the latest result of with
	order, spare []uint64  // the latest result of ascending, and room for the next
}

// without returns the layout of plain hashing, without so many of the largest keys.
func (f *Fit) without(keys int) *layout {
	l := &layout{Fit: f, byPartition: make([]float64, len(f.owners))}
	for _, hashed := range f.hashed {
		l.rates = append(l.rates, keyload.ByOwner(hashed, f.owners))
		floats.Add(l.byPartition, hashed)
	}
	for rank, k := range f.peaks.Keys[:keys] {
		l.add(k, -1, f.home(rank))
	}
	return l
}

func (l *layout) clone() *layout {
	other := &layout{Fit: l.Fit, byPartition: slices.Clone(l.byPartition)}
	for _, rates := range l.rates {
		other.rates = append(other.rates, slices.Clone(rates))
	}
	return other
}

// add adds a share of a key to each of some partitions.
func (l *layout) add(k traffic.Peak, share float64, partitions ...int) {
	for w, rate := range activeWindows(k) {
		for _, partition := range partitions {
			l.rates[w][l.owners[partition]] += share * rate
			l.byPartition[partition] += share * rate
		}
	}
}

// activeWindows yields the rate of a key in each window in which it sends anything. Only those windows decide where the key
// goes, so two keys that are hot at different times can share a consumer.
func activeWindows(k traffic.Peak) iter.Seq2[int, float64] {
	return func(yield func(int, float64) bool) {
		for w, rate := range k.Rates {
			if rate > 0 && !yield(w, rate) {
				return
			}
		}
	}
}

// highest returns the load of the busiest consumer, or of the thread of the largest part.
func (l *layout) highest() float64 {
	highest := l.largestPart
	for _, rates := range l.rates {
		highest = max(highest, floats.Max(rates)/l.threads)
	}
	return highest
}

// with returns the highest rate that each consumer would have with a share of a key. The result is valid until the next call.
func (l *layout) with(k traffic.Peak, share float64) []float64 {
	l.sums = append(l.sums[:0], make([]float64, len(l.partitionsOf))...)
	highest := l.sums
	for w, added := range activeWindows(k) {
		for consumer, rate := range l.rates[w] {
			if sum := rate + share*added; sum > highest[consumer] {
				highest[consumer] = sum
			}
		}
	}
	return highest
}

// arrange returns the routes for the keys up to a rank, of which it splits the largest, and the highest load. The layout
// does not change.
func (l *layout) arrange(split, large int, targetLoad float64) (routes []Route, highest float64) {
	try := func(room float64) ([]Route, float64) {
		placed := l.clone()
		routes := placed.place(split, large, room)
		return routes, max(placed.highest(), l.peak(split))
	}
	routes, highest = try(targetLoad)
	if split == 0 || highest <= max(targetLoad, l.peak(split))*slack {
		return routes, highest
	}
	// A key with half of the traffic needs a part of every consumer, so the whole keys must not fill any. To move more of
	// those costs no order, unlike the next k.
	reserved := 0.0
	for w := range l.rates {
		sum := 0.0
		for _, k := range l.peaks.Keys[:split] {
			sum += k.Rates[w]
		}
		reserved = max(reserved, sum/float64(len(l.partitionsOf))/l.threads)
	}
	if others, lower := try(targetLoad - reserved); lower <= targetLoad*slack || lower*nearBest < highest {
		return others, lower
	}
	return routes, highest
}

// place adds the keys up to a rank, of which it splits the largest, and returns the routes of those that leave their homes.
// A whole key stays at home if its consumer then has at most the given load.
func (l *layout) place(split, large int, load float64) (routes []Route) {
	var moved []Route
	for rank := split; rank < large; rank++ {
		k, partition := l.peaks.Keys[rank], l.home(rank)
		if !l.fits(k, partition, load) {
			partition, _ = l.leastLoaded(k, partition)
		}
		l.add(k, 1, partition)
		if partition != l.home(rank) {
			moved = append(moved, Route{rank, []int{partition}})
		}
	}
	for rank := range split {
		fewest := 1
		if rank == 0 { // Otherwise a plan that the user has asked to salt could split no key at all.
			fewest = 2
		}
		partitions := l.split(l.peaks.Keys[rank], fewest, len(l.owners))
		if len(partitions) > 1 || partitions[0] != l.home(rank) {
			routes = append(routes, Route{rank, partitions})
		}
	}
	return append(routes, moved...)
}

// fits reports whether the consumer of a partition stays within a load with a whole key.
func (l *layout) fits(k traffic.Peak, partition int, load float64) bool {
	for w, rate := range activeWindows(k) {
		if l.rates[w][l.owners[partition]]+rate > load*l.threads*slack {
			return false
		}
	}
	return true
}

// leastLoaded returns the partition on which a whole key gives the lowest rate, and that rate. A key does not leave its
// home for a consumer that is no better.
func (l *layout) leastLoaded(k traffic.Peak, home int) (partition int, rate float64) {
	best, rates := l.owners[home], l.with(k, 1)
	for consumer, rate := range rates {
		if rate*slack < rates[best] {
			best = consumer
		}
	}
	if best == l.owners[home] {
		return home, rates[best]
	}
	return slices.MinFunc(l.partitionsOf[best], l.emptierFirst), rates[best]
}

func (l *layout) emptierFirst(p, q int) int { return cmp.Compare(l.byPartition[p], l.byPartition[q]) }

// split divides a key equally among the least loaded partitions, and returns those in any order. Of the numbers from fewest to most,
// it takes the one that makes the highest of their loads lowest.
func (l *layout) split(k traffic.Peak, fewest, most int) []int {
	most = min(most, len(l.owners))
	rounds := l.rounds(k)
	loads := make([]float64, most+1) // by number of salts
	for w, rate := range activeWindows(k) {
		l.raise(loads, rounds, l.rates[w], rate)
	}
	best := min(fewest, most)
	for salts := best; salts <= most; salts++ {
		loads[salts] = max(loads[salts]/l.threads, k.Rate/float64(salts)) // Each part has only one thread.
		if loads[salts]*slack < loads[best] {
			best = salts
		}
	}

	partitions := slices.Concat(rounds...)[:best:best]
	l.add(k, 1/float64(best), partitions...)
	l.largestPart = max(l.largestPart, k.Rate/float64(best))
	return partitions
}

// raise raises highest[n] to the rate that the busiest of its consumers has in one window, if a key takes the first n
// partitions of the rounds. The consumers have the given rates without the key.
func (l *layout) raise(highest []float64, rounds [][]int, rates []float64, key float64) {
	busiest := make([]float64, len(rounds)) // among the consumers of each round; those of round i have i+1 parts or more
	first := 0                              // No earlier round matters, because this one has as busy a consumer, with more parts.
	salts := 0
	for round, partitions := range rounds {
		for _, partition := range partitions {
			if salts++; salts == len(highest) {
				return
			}
			if rate := rates[l.owners[partition]]; rate > busiest[round] {
				busiest[round] = rate
				if rate >= busiest[first] {
					first = round
				}
			}
			part := key / float64(salts)
			for i := first; i <= round; i++ {
				if sum := busiest[i] + float64(i+1)*part; sum > highest[salts] {
					highest[salts] = sum
				}
			}
		}
	}
}

// rounds returns all partitions in the order in which a split key takes them. Each consumer has its emptiest partition in
// the first round, its next in the second, and so on. Within a round, the least loaded consumer is first.
func (l *layout) rounds(k traffic.Peak) (rounds [][]int) {
	// The size of a part is not known yet. It matters only for the window by which two consumers are compared.
	for _, number := range l.ascending(l.with(k, 1/float64(len(l.partitionsOf)))) {
		partitions := l.partitionsOf[uint32(number)]
		if len(partitions) > 1 {
			partitions = slices.Clone(partitions)
			slices.SortStableFunc(partitions, l.emptierFirst)
		}
		for round, partition := range partitions {
			if round == len(rounds) {
				rounds = append(rounds, make([]int, 0, len(l.partitionsOf)))
			}
			rounds[round] = append(rounds[round], partition)
		}
	}
	return rounds
}

// ascending sorts the consumers by some rates, and those whose rates agree to nine digits by their index. The result is valid
// until the next call.
//
// A table spends most of its time here, and plain integers sort several times as fast as pairs. So each number has the
// rate in its upper half, as a fraction of the highest, and the consumer in its lower half.
func (l *layout) ascending(rates []float64) []uint64 {
	for consumer := len(l.order); consumer < len(rates); consumer++ {
		l.order = append(l.order, uint64(consumer))
	}
	// The previous key has raised the least loaded consumers alike, so its order usually has two sorted parts to merge.
	scale, second := math.MaxInt32/cmp.Or(floats.Max(rates), 1), 0
	for i, number := range l.order {
		consumer := number & math.MaxUint32
		l.order[i] = uint64(rates[consumer]*scale+0.5)<<32 | consumer
		if i > 0 && l.order[i]>>32 < l.order[i-1]>>32 {
			second = i
		}
	}
	a, b, merged := l.order[:second], l.order[second:], slices.Grow(l.spare[:0], len(rates))
	slices.Sort(a)
	slices.Sort(b)
	for len(a) > 0 && len(b) > 0 {
		if b[0] < a[0] {
			a, b = b, a
		}
		merged, a = append(merged, a[0]), a[1:]
	}
	l.order, l.spare = append(append(merged, a...), b...), l.order
	return l.order
}
