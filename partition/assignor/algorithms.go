package assignor

import (
	"cmp"
	"math/bits"
	"slices"
)

// revokeAll takes all partitions from the members, and returns those of all topics.
func revokeAll(topics []Topic, members []*member) []topicPartition {
	for _, m := range members {
		m.owned = m.owned[:0]
	}
	return unowned(topics, nil)
}

// evenShares returns the number of partitions that every member gets, and how many members get one more.
func evenShares(topics []Topic, members int) (share, extra int) {
	total := 0
	for _, t := range topics {
		total += t.Partitions
	}
	return total / members, total % members
}

// assignRanges cuts each topic into consecutive ranges. The first members get the longer ones.
func assignRanges(topics []Topic, byID []*member) {
	free := revokeAll(topics, byID)
	for _, t := range topics {
		for i, m := range byID[:min(len(byID), t.Partitions)] {
			n := (t.Partitions + len(byID) - 1 - i) / len(byID)
			m.owned = append(m.owned, free[:n]...)
			free = free[n:]
		}
	}
}

func assignRoundRobin(topics []Topic, byID []*member) {
	for i, p := range revokeAll(topics, byID) {
		m := byID[i%len(byID)]
		m.owned = append(m.owned, p)
	}
}

// assignSticky lets each member keep its share, preferring low partition numbers. The other partitions
// go in turn to the members below their share, and the remainder to those that reached it first.
func assignSticky(topics []Topic, byID, byHash []*member) {
	share, extra := evenShares(topics, len(byID))
	for _, m := range byHash {
		if len(m.owned) <= share {
			continue
		}
		slices.SortFunc(m.owned, func(a, b topicPartition) int {
			return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.topic, b.topic))
		})
		m.owned = m.owned[:share+min(extra, 1)]
		extra = max(0, extra-1)
	}
	var below, reached []*member
	enqueue := func(m *member) {
		if len(m.owned) < share {
			below = append(below, m)
		} else if len(m.owned) == share {
			reached = append(reached, m)
		}
	}
	for _, m := range byID {
		enqueue(m)
	}
	for _, p := range unowned(topics, byID) {
		queue := &below
		if len(below) == 0 {
			queue = &reached
		}
		m := (*queue)[0]
		*queue = (*queue)[1:]
		m.owned = append(m.owned, p)
		enqueue(m)
	}
}

// assignCooperatively runs the two rounds of KIP-429. The first only revokes the partitions that move
// between members. The second assigns them, not always to the member that the first round intended.
func assignCooperatively(topics []Topic, byID []*member, round func()) {
	before := ownersOf(topics, byID)
	round()
	for _, m := range byID {
		m.owned = slices.DeleteFunc(m.owned, func(p topicPartition) bool {
			owner := before[p.topic][p.partition]
			return owner != None && owner != m.number
		})
	}
	round()
}

// assignUniform lets each member keep its share, and fills one member after the other with the rest.
// An extra partition stays with a member that has one, or else goes to the last members.
func assignUniform(topics []Topic, topicHash []uint64, byHash []*member) {
	share, extra := evenShares(topics, len(byHash))
	byTopic := func(a, b topicPartition) int { return cmp.Compare(topicHash[a.topic], topicHash[b.topic]) }
	free, target := unowned(topics, byHash), make([]int, len(byHash))
	slices.SortStableFunc(free, byTopic)
	for i, m := range byHash {
		target[i] = share
		if extra > 0 && (len(m.owned) > share || extra == len(byHash)-i) {
			target[i], extra = share+1, extra-1
		}
		free = append(free, m.owned[min(target[i], len(m.owned)):]...)
	}
	for i, m := range byHash {
		if len(m.owned) == target[i] {
			continue
		}
		n := max(0, target[i]-len(m.owned))
		m.owned = append(m.owned[:target[i]-n], free[:n]...)
		free = free[n:]
		slices.SortStableFunc(m.owned, byTopic)
		sortAsHashSets(m.owned)
	}
}

// sortAsHashSets gives the partitions of each topic the iteration order of a java.util.HashSet in JDK 25. The broker
// stores them in such sets, so this order decides which partitions a member keeps in the next rebalance.
func sortAsHashSets(byTopic []topicPartition) {
	for len(byTopic) > 0 {
		n := 1
		for n < len(byTopic) && byTopic[n].topic == byTopic[0].topic {
			n++
		}
		capacity := (4*n + 2) / 3 // JDK 17 has one more, and so another order for exactly 12, 24, 48 and so on.
		mask := int32(1)<<max(4, bits.Len(uint(capacity-1))) - 1
		bucket := func(p topicPartition) int32 { return (p.partition ^ p.partition>>16) & mask }
		slices.SortStableFunc(byTopic[:n], func(a, b topicPartition) int { return cmp.Compare(bucket(a), bucket(b)) })
		byTopic = byTopic[n:]
	}
}

// assignByLoad assigns partitions, heaviest first, to the least loaded member. Ties go to the member
// with fewer partitions. The maximum load is within 4/3 of the optimum (R. L. Graham, "Bounds on
// Multiprocessing Timing Anomalies", 1969).
func assignByLoad(topics []Topic, members []*member) {
	loadOf := func(p topicPartition) int64 {
		if topics[p.topic].Load == nil {
			return 1
		}
		return topics[p.topic].Load[p.partition]
	}
	free, load := revokeAll(topics, members), make([]int64, len(members))
	slices.SortStableFunc(free, func(a, b topicPartition) int { return cmp.Compare(loadOf(b), loadOf(a)) })
	for _, p := range free {
		least := 0
		for i, m := range members {
			if load[i] < load[least] || load[i] == load[least] && len(m.owned) < len(members[least].owned) {
				least = i
			}
		}
		members[least].owned = append(members[least].owned, p)
		load[least] += loadOf(p)
	}
}
