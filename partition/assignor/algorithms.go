package assignor

import (
	"cmp"
	"slices"
)

// revokeAll takes all partitions from the members, and returns those of all topics.
func revokeAll(topics []Topic, members []*member) []topicPartition {
	for _, m := range members {
		m.owned = m.owned[:0]
	}
	return unowned(topics, nil)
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

// assignByLoad assigns partitions, heaviest first, to the least loaded member. Ties go to the member
// with fewer partitions. The maximum load is within 4/3 of the optimum (R. L. Graham, "Bounds on
// Multiprocessing Timing Anomalies", 1969).
func assignByLoad(topics []Topic, members []*member) {
	loadOf := func(p topicPartition) int64 {
		if topics[p.topic()].Load == nil {
			return 1
		}
		return topics[p.topic()].Load[p.partition()]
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
