package assignor

import (
	"cmp"
	"slices"
)

// byLoad assigns partitions, heaviest first, to the least loaded member. Ties go to the member
// with fewer partitions. If all members subscribe to all topics, the maximum load is within 4/3 of
// the optimum (R. L. Graham, "Bounds on Multiprocessing Timing Anomalies", 1969).
func byLoad(topics []Topic, members []Member) Owners {
	type part struct {
		topic, number int
		load          int64
	}
	var parts []part
	for t, topic := range topics {
		for p := range topic.Partitions {
			load := int64(1)
			if topic.Load != nil {
				load = topic.Load[p]
			}
			parts = append(parts, part{t, p, load})
		}
	}
	slices.SortStableFunc(parts, func(a, b part) int { return cmp.Compare(b.load, a.load) })

	owners := unassigned(topics)
	load, count := make([]int64, len(members)), make([]int, len(members))
	for _, p := range parts {
		least := -1
		for i, m := range members {
			if m.Topics != nil && !slices.Contains(m.Topics, p.topic) {
				continue
			}
			if least < 0 || cmp.Or(cmp.Compare(load[i], load[least]), cmp.Compare(count[i], count[least])) < 0 {
				least = i
			}
		}
		if least >= 0 {
			owners[p.topic][p.number] = members[least].ID
			load[least] += p.load
			count[least]++
		}
	}
	return owners
}
