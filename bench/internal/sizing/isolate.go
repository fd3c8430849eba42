package sizing

import (
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/salting"
)

// This file sizes isolation. A bot that needs 20 consumers overloads its own under any list, so the busiest consumer cannot
// tell a good list from a bad one. The list is therefore made for the other keys:
//
//  1. Every key that exceeds the limit by itself is isolated.
//  2. The next largest keys follow, until the consumers of the remaining keys reach the target load.
//  3. If an overload remains even so, a shorter list is taken if that overloads less of the topic.

// MostIsolated returns the largest number of n partitions that keys may have to themselves. Every other key must fit into
// the rest, also one that becomes hot later.
func MostIsolated(n int) int { return n / 2 }

// Isolate returns the routes of the largest keys that each get a partition to themselves. The limit is the highest rate that
// a thread should have. On even traffic, the result is empty.
func (f *Fit) Isolate(limit float64) []Route {
	return f.checked(func(f *Fit) table { return f.isolated(limit, true) }, limit)
}

// Separate is like [Fit.Isolate] for a separate topic, and returns the number of the largest keys that move there.
func (f *Fit) Separate(limit float64) int {
	return len(f.checked(func(f *Fit) table { return f.isolated(limit, false) }, limit))
}

// isolated isolates the fewest keys for a limit, in place or in a separate topic.
func (f *Fit) isolated(limit float64, inPlace bool) table {
	n, tooLarge := len(f.owners), f.tooLarge(limit)
	longest := MaxListed // A key that is too large takes no partition from the others if it leaves the topic.
	if inPlace {
		longest = min(longest, MostIsolated(n))
	}
	// Beside a mean that includes one flood, the next bot would look small.
	others := *f.peaks
	others.Total = f.totalWithout(tooLarge)
	mean := others.Total / float64(len(f.partitionsOf)) / f.threads

	least := min(max(tooLarge, f.AtLeast), longest, len(f.peaks.Keys))
	most := max(least, min(above(&others, largeLoad, n), MostIsolated(n)))
	ofSize := func(keys int) table { return f.isolating(keys, tooLarge, inPlace) }
	best := tryTargetLoads(limit, mean, func(targetLoad float64) table {
		t := fewest(most, targetLoad, 0, func(float64) int { return least }, ofSize)
		if t.load > targetLoad*slack { // All sizes have been compared, so another target load would give no better one.
			t.floor = t.load / nearBest
		}
		return t
	})
	// Each isolated key takes a partition from the others. If an overload remains, the lowest peak can thus be the list that
	// overloads the most of them: on one real trace, six keys delayed 33% of the others, and four keys 13%.
	for keys := len(best.routes) - 1; keys >= least && best.overloaded > 0; keys-- {
		if t := ofSize(keys); t.overloaded < best.overloaded {
			best = t
		}
	}
	best.longest = longest
	return best
}

// totalWithout returns the highest rate of all records, apart from those of so many of the largest keys.
func (f *Fit) totalWithout(keys int) (highest float64) {
	for w, hashed := range f.hashed {
		total := floats.Sum(hashed)
		for _, k := range f.peaks.Keys[:keys] {
			total -= k.Rates[w]
		}
		highest = max(highest, total)
	}
	return highest
}

// A move takes a key from its home to a partition, which may be the same, or elsewhere.
type move struct{ rank, from, to int }

// elsewhere stands for any partition of a separate topic.
const elsewhere = -1

// isolating returns the table for so many keys. Its load leaves out the consumers that a longer list cannot relieve: those
// with a key that is too large, and those with nothing but one isolated key.
func (f *Fit) isolating(keys, tooLarge int, inPlace bool) table {
	t := table{isolates: true, ignored: make([]bool, len(f.partitionsOf))}
	var own []int
	if inPlace {
		own = f.ownPartitions(keys)
	}
	moves := f.moves(keys, tooLarge, own)
	for _, m := range moves[:max(keys, tooLarge)] {
		if m.to == elsewhere {
			t.routes = append(t.routes, Route{Rank: m.rank})
			continue
		}
		if m.rank < keys {
			t.routes = append(t.routes, Route{m.rank, []int{m.to}})
		}
		if consumer := f.owners[m.to]; m.rank < tooLarge || len(f.partitionsOf[consumer]) == 1 {
			t.ignored[consumer] = true
		}
	}
	rates, sums := make([]float64, len(f.owners)), make([]float64, len(f.partitionsOf))
	for w := range f.hashed {
		f.ratesAfter(rates, w, moves, own)
		for consumer, rate := range keyload.ByOwnerTo(sums, rates, f.owners) {
			if !t.ignored[consumer] {
				t.load = max(t.load, rate/f.threads)
			}
		}
		t.overloaded = max(t.overloaded, f.overloadedShare(sums, t.ignored, own))
	}
	return t
}

// overloadedShare returns the share of the partitions, apart from the isolated ones, whose consumer is overloaded and not ignored.
func (f *Fit) overloadedShare(rates []float64, ignored []bool, isolated []int) (share float64) {
	for partition, consumer := range f.owners {
		overloaded := f.Capacity > 0 && rates[consumer] > f.Capacity*f.threads*slack
		if overloaded && !ignored[consumer] && !slices.Contains(isolated, partition) {
			share++
		}
	}
	return share / float64(len(f.owners)-len(isolated))
}

// ownPartitions places so many of the largest keys, as [salting.Isolate] does.
func (f *Fit) ownPartitions(keys int) []int {
	names, homes := make([][]byte, keys), make([]int, keys)
	for rank := range keys {
		names[rank], homes[rank] = f.peaks.Keys[rank].Key, f.home(rank)
	}
	return salting.Isolate(names, homes, len(f.owners))
}

// moves follows the isolated keys, those that are too large, and each known key that leaves an isolated partition, in the
// order of their ranks. The isolated keys have the partitions own, which is nil for a separate topic.
func (f *Fit) moves(keys, tooLarge int, own []int) (moves []move) {
	isolated := make([]bool, len(f.owners))
	for _, partition := range own {
		isolated[partition] = true
	}
	for rank, k := range f.peaks.Keys {
		switch home := f.home(rank); {
		case rank < len(own):
			moves = append(moves, move{rank, home, own[rank]})
		case rank < keys:
			moves = append(moves, move{rank, home, elsewhere})
		case isolated[home]:
			moves = append(moves, move{rank, home, salting.Neighbour(k.Key, isolated)})
		case rank < tooLarge:
			moves = append(moves, move{rank, home, home})
		}
	}
	return moves
}

// ratesAfter sets the rate of each partition in a window, after some moves that isolate the partitions own.
func (f *Fit) ratesAfter(rates []float64, window int, moves []move, own []int) {
	copy(rates, f.hashed[window])
	for _, m := range moves {
		rates[m.from] -= f.peaks.Keys[m.rank].Rates[window]
	}
	// The rest of those partitions belongs to small keys, which spread evenly over the others.
	displaced := 0.0
	for _, partition := range own {
		displaced += rates[partition]
	}
	floats.AddConst(displaced/float64(len(rates)-len(own)), rates)
	for _, partition := range own {
		rates[partition] = 0
	}
	for _, m := range moves {
		if m.to != elsewhere {
			rates[m.to] += f.peaks.Keys[m.rank].Rates[window]
		}
	}
}
