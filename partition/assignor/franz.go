package assignor

import (
	"cmp"
	"slices"
)

// assignFranzSticky is the sticky balancer of franz-go 1.22.6 (pkg/kgo/internal/sticky). It gives each free partition
// to a member with the fewest, and then moves partitions from the members with the most. The library takes the topics
// in the order of a Go map, for which topicHash stands.
func assignFranzSticky(topics []Topic, topicHash []uint64, byID []*member) {
	free := unowned(topics, byID)
	slices.SortStableFunc(free, func(a, b topicPartition) int { return cmp.Compare(topicHash[a.topic], topicHash[b.topic]) })
	heap := slices.Clone(byID)
	for i := len(heap)/2 - 1; i >= 0; i-- {
		siftDown(heap, i)
	}
	for _, p := range free {
		heap[0].owned = append(heap[0].owned, p)
		siftDown(heap, 0)
	}
	levelOut(byID)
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
func levelOut(byID []*member) {
	byCount := func(a, b *member) int { return cmp.Compare(len(a.owned), len(b.owned)) }
	fewest, most := len(slices.MinFunc(byID, byCount).owned), len(slices.MaxFunc(byID, byCount).owned)
	if most <= fewest+1 {
		return
	}
	queues := make([][]*member, most+1)
	for _, m := range byID {
		slices.SortFunc(m.owned, func(a, b topicPartition) int {
			return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.topic, b.topic))
		})
		queues[len(m.owned)] = append(queues[len(m.owned)], m)
	}
	for most > fewest+1 {
		n := min(len(queues[fewest]), len(queues[most]))
		takers, givers := queues[fewest][:n], queues[most][:n]
		for i, giver := range givers {
			takers[i].owned = append(takers[i].owned, giver.owned[most-1])
			giver.owned = giver.owned[:most-1]
		}
		queues[fewest+1], queues[fewest] = append(queues[fewest+1], takers...), queues[fewest][n:]
		queues[most-1], queues[most] = append(queues[most-1], givers...), queues[most][n:]
		if len(queues[fewest]) == 0 {
			fewest++
		}
		if len(queues[most]) == 0 {
			most--
		}
	}
}
