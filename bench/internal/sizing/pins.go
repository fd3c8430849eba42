package sizing

import "gonum.org/v1/gonum/floats"

// pinned places the large keys as chosen salts do, and splits none. If that misses the aim, it moves one key at a time from
// the busiest consumer to the quietest. Smaller keys may move too, because they can be all that a hot key has beside it.
func (f *Fit) pinned(aim float64) table {
	large := f.large(1)
	l := f.without(large)
	at := make([]int, f.large(MaxListed)) // by rank, the key's partition
	for rank := range at {
		at[rank] = f.home(rank)
	}
	// Each large key takes the least loaded consumer, even if it would fit at home. That costs no order, and leaves the most
	// room for rates that drift. With consumers that were filled up to the aim, a plan of the back-test went from 90% to 114%.
	for _, r := range l.place(0, large, 0) {
		at[r.Rank] = r.Partitions[0]
	}
	for range at { // Few keys move twice, so more moves than keys would gain next to nothing.
		rank, to, found := l.bestMove(at, max(aim, f.peak(0)))
		if !found {
			break
		}
		l.add(f.peaks.Keys[rank], -1, at[rank])
		l.add(f.peaks.Keys[rank], 1, to)
		at[rank] = to
	}

	// The floor leaves out the mean. Pins cost no order, so a lower aim is worth trying even if the mean is above the limit.
	t := table{load: max(l.highest(), f.peak(0)), floor: f.peak(0)}
	for rank, partition := range at {
		if rank < large || partition != f.home(rank) {
			t.routes = append(t.routes, Route{rank, []int{partition}})
		}
	}
	return t
}

// bestMove returns the key of the busiest consumer, and the new partition, that leave the higher of the two consumers
// lowest. It finds none if the busiest consumer is within the aim. The keys are at the given partitions.
func (l *layout) bestMove(at []int, aim float64) (rank, to int, found bool) {
	// A move must take this share off the load. A lower value would list keys that are among the largest only by chance,
	// and a higher one would miss a limit that several small keys reach together.
	const leastGain = 0.005
	var window, busiest int
	for w, rates := range l.rates {
		if consumer := floats.MaxIdx(rates); rates[consumer] > l.rates[window][busiest] {
			window, busiest = w, consumer
		}
	}
	highest := l.rates[window][busiest]
	if highest <= aim*l.threads*slack {
		return 0, 0, false
	}
	lowest := highest * (1 - leastGain)
	for i, from := range at {
		k := l.peaks.Keys[i]
		left := highest - k.Rates[window]
		if l.owners[from] != busiest || left >= lowest {
			continue
		}
		partition, received := l.leastLoaded(k, from)
		if higher := max(left, received); higher*slack < lowest {
			rank, to, found = i, partition, true
			lowest = higher
		}
	}
	return rank, to, found
}
