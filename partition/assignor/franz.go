package assignor

import "slices"

// franzSticky is the sticky balancer of franz-go 1.22.6 (pkg/kgo/internal/sticky). It gives each free partition to a
// member with the fewest, and then moves partitions from the members with the most.
func (b *balancer) franzSticky(free []topicPartition) {
	if len(free) > 0 {
		b.giveToFewest(b.inHashOrder(free)) // The library takes the topics in the order of a Go map.
	}
	b.levelOut()
}

func (b *balancer) giveToFewest(free []topicPartition) {
	heap := append(b.queue[:0], b.byID...)
	for i := len(heap)/2 - 1; i >= 0; i-- {
		siftDown(heap, i)
	}
	for _, p := range free {
		heap[0].owned = append(heap[0].owned, p)
		siftDown(heap, 0)
	}
	b.queue = heap
}

// siftDown restores a heap that has a member with the fewest partitions on top. It breaks ties as franz-go does, which
// is why a new group does not get its partitions in turn.
func siftDown(heap []*member, i int) {
	for child := 2*i + 1; child < len(heap); i, child = child, 2*child+1 {
		if child+1 < len(heap) && len(heap[child+1].owned) < len(heap[child].owned) {
			child++
		}
		if len(heap[i].owned) <= len(heap[child].owned) {
			return
		}
		heap[i], heap[child] = heap[child], heap[i]
	}
}

// levelOut moves the highest partition of a member with the most to a member with the fewest, until their counts
// differ by at most one. Members with the same count take turns.
func (b *balancer) levelOut() {
	fewest, most := len(b.byID[0].owned), 0
	for _, m := range b.byID {
		fewest, most = min(fewest, len(m.owned)), max(most, len(m.owned))
	}
	if most <= fewest+1 {
		return
	}
	for _, m := range b.byID {
		if len(m.owned) > fewest+1 {
			b.sortByPartition(m.owned)
		}
	}
	// A member that arrives at a count queues behind those that had it from the start, so both queues are cut from
	// one list of the members by their first counts.
	waiting := b.byCount(fewest, most)
	takers, givers := b.takers[:0], b.givers[:0]
	taker, giver := 0, 0
	for most > fewest+1 {
		if taker == len(takers) {
			n := 0
			for n < len(waiting) && len(waiting[n].owned) == fewest {
				n++
			}
			takers, waiting, taker = slices.Insert(takers, 0, waiting[:n]...), waiting[n:], 0
		}
		if giver == len(givers) {
			n := len(waiting)
			for n > 0 && len(waiting[n-1].owned) == most {
				n--
			}
			givers, waiting, giver = slices.Insert(givers, 0, waiting[n:]...), waiting[:n], 0
		}
		takers[taker].owned = append(takers[taker].owned, givers[giver].owned[most-1])
		givers[giver].owned = givers[giver].owned[:most-1]
		taker, giver = taker+1, giver+1
		if taker == len(takers) {
			fewest++
		}
		if giver == len(givers) {
			most--
		}
	}
	b.takers, b.givers = takers, givers
}

// byCount returns the members in the order of their partition counts, and then of their IDs.
func (b *balancer) byCount(fewest, most int) []*member {
	b.queue = slices.Grow(b.queue[:0], len(b.byID))[:len(b.byID)]
	b.counts = countingSort(b.queue, b.byID, b.counts, most-fewest+1, func(m *member) int { return len(m.owned) - fewest })
	return b.queue
}
