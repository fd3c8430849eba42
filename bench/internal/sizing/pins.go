package sizing

import (
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/traffic"
)

// This file makes the table for pins. One key at a time moves from the busiest consumer to the quietest, until the target
// load is reached. There are two ways to start:
//
//  1. Every key is where it hashes, and each consumer keeps its largest key. That moves little traffic.
//  2. Each large key takes the least loaded consumer. That moves most of them, and packs them better.

// leastGain is the share of the load that a move must take off. With a lower value, a full table of such keys would gain
// little. A higher one would miss a limit that several small keys reach together.
const leastGain = 0.005

// pinned returns the table of the first start, unless the limit needs the second.
func (f *Fit) pinned(limit float64) table {
	large := f.large(1)
	// The next burst can be higher, and the second start leaves the most room for it. With consumers that were filled up to
	// the target load, a plan of the back-test went from 90% to 114%.
	if slices.ContainsFunc(f.peaks.Keys[:large], func(k traffic.Peak) bool { return k.Bursty }) {
		return f.startPins(large).finish(limit)
	}
	few := f.startPins(0).finish(limit)
	if few.load <= f.enoughForPins(limit) {
		return few
	}
	if packed := f.startPins(large).finish(limit); packed.beats(few, limit) {
		return packed
	}
	return few
}

// targetLoadOfPins is lower than the usual target load for a topic near or above its limit, because pins cost no order.
func (f *Fit) targetLoadOfPins(limit float64) float64 {
	if f.mean() > limit {
		return max(LowestTargetFactor*f.mean(), f.peak(0))
	}
	return max(min(firstTargetLoad(limit, f.mean()), limit), f.peak(0))
}

// enoughForPins returns the load up to which a table is not worth more keys or more moved traffic.
func (f *Fit) enoughForPins(limit float64) float64 {
	return max(limit, f.targetLoadOfPins(limit)) * slack
}

// A pinning is a table of pins while its keys are being moved.
type pinning struct {
	*layout
	homes, at    []int   // by rank, where a key hashes and where it is now; only these keys may move
	keysOf       [][]int // by consumer, the ranks of its keys; nil until movable needs them
	hot          int     // so many keys are listed even at home
	listed       int
	keepsLargest bool // the largest key of a consumer does not move
}

// startPins gives so many of the largest keys the least loaded consumer, and leaves the others where they hash.
func (f *Fit) startPins(placed int) *pinning {
	hot := Hot(f.peaks, len(f.owners))
	p := &pinning{layout: f.without(placed), hot: hot, listed: hot, keepsLargest: placed == 0}
	p.keysOf = make([][]int, len(f.partitionsOf))
	p.admit(f.large(MaxListed))
	for _, r := range p.place(0, placed, 0) {
		p.pin(r.Rank, r.Partitions[0])
	}
	return p
}

// admit allows so many of the largest keys to move.
func (p *pinning) admit(keys int) {
	p.homes = slices.Grow(p.homes, keys)
	p.at = slices.Grow(p.at, keys)
	for rank := len(p.at); rank < keys; rank++ {
		home := p.home(rank)
		p.homes = append(p.homes, home)
		p.at = append(p.at, home)
		p.keysOf[p.owners[home]] = nil
	}
}

func (p *pinning) lists(rank int) bool { return rank < p.hot || p.at[rank] != p.homes[rank] }

// pin records the partition of a key. It changes no rate.
func (p *pinning) pin(rank, partition int) {
	if p.lists(rank) {
		p.listed--
	}
	from, to := p.owners[p.at[rank]], p.owners[partition]
	p.keysOf[from] = slices.DeleteFunc(p.keysOf[from], func(other int) bool { return other == rank })
	p.keysOf[to] = nil
	p.at[rank] = partition
	if p.lists(rank) {
		p.listed++
	}
}

// finish moves the largest keys, and smaller ones only if the limit needs that. For example, a key that needs 63% of a
// consumer can have thirty neighbours with 1% or 2% each.
func (p *pinning) finish(limit float64) table {
	targetLoad := p.targetLoadOfPins(limit)
	short := p.relieve(targetLoad)
	if short.load <= p.enoughForPins(limit) || targetLoad > max(limit, p.Capacity) {
		return short
	}
	keys := len(p.at)
	for p.peak(keys) > leastGain*targetLoad*p.threads {
		keys++
	}
	p.admit(keys)
	if long := p.relieve(targetLoad); long.beats(short, limit) {
		return long
	}
	return short
}

// relieve moves keys until the target load is reached or no move helps, and returns the table.
func (p *pinning) relieve(targetLoad float64) table {
	for range MaxListed { // Few keys move twice, so more moves would gain next to nothing.
		rank, to, found := p.bestMove(targetLoad * p.threads)
		if !found {
			break
		}
		p.add(p.peaks.Keys[rank], -1, p.at[rank])
		p.add(p.peaks.Keys[rank], 1, to)
		p.pin(rank, to)
	}
	t := table{load: max(p.highest(), p.peak(0))}
	for rank, partition := range p.at {
		if p.lists(rank) {
			t.routes = append(t.routes, Route{rank, []int{partition}})
		}
	}
	return t
}

// movable returns the ranks of the keys that a consumer can give up, in ascending order.
func (p *pinning) movable(consumer int) []int {
	if p.keysOf[consumer] == nil {
		for rank, partition := range p.at {
			if p.owners[partition] == consumer {
				p.keysOf[consumer] = append(p.keysOf[consumer], rank)
			}
		}
	}
	ranks := p.keysOf[consumer]
	if p.keepsLargest && len(ranks) > 0 {
		return ranks[1:]
	}
	return ranks
}

// mayMove reports whether the table has room for a key, and the key is likely to keep its rate.
func (p *pinning) mayMove(rank int) bool {
	return p.lists(rank) || p.listed < MaxListed && (rank < MaxListed || p.peaks.Keys[rank].Reliable)
}

// bestMove returns the key of the busiest consumer, and the new partition, that leave the higher of the two consumers
// lowest. Of the keys that bring both down to the target rate, it returns the smallest. It finds none if the busiest
// consumer is within the target.
func (p *pinning) bestMove(target float64) (rank, to int, found bool) {
	window, busiest := p.busiest()
	highest := p.rates[window][busiest]
	if highest <= target*slack {
		return 0, 0, false
	}
	worthwhile := highest * (1 - leastGain)
	lowest := worthwhile
	quietest := floats.Min(p.rates[window])
	for _, i := range p.movable(busiest) {
		k := &p.peaks.Keys[i]
		left := highest - k.Rates[window]
		if left >= lowest || !p.mayMove(i) {
			continue
		}
		if quietest+k.Rates[window] >= lowest { // This saves a pass over all windows and consumers.
			continue
		}
		partition, received := p.leastLoaded(*k, p.at[i])
		if higher := max(left, received); higher*slack < lowest {
			rank, to, found = i, partition, true
			lowest = min(max(higher, target), worthwhile)
		}
	}
	return rank, to, found
}

// busiest returns the window and the consumer with the highest rate.
func (l *layout) busiest() (window, consumer int) {
	for w, rates := range l.rates {
		if c := floats.MaxIdx(rates); rates[c] > l.rates[window][consumer] {
			window, consumer = w, c
		}
	}
	return window, consumer
}
