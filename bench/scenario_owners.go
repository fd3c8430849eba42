package bench

import (
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
)

// ownersFunc returns which member of the group of the first topic reads which
// partition, given who does until now. Groups of other topics are dealt their
// partitions in turn.
func ownersFunc(a Assignor, now *assignor.Owners) sim.Owners {
	return func(l partition.Layout, group int, present []bool) []int32 {
		var members []assignor.Member
		for m := range group {
			if present[m] {
				members = append(members, assignor.Member{ID: int32(m)})
			}
		}
		assign := assignor.Assignor(a)
		if *now == nil && assign == assignor.CooperativeSticky { // Java's deals to a new group in turn
			assign = assignor.RoundRobin
		}
		topics, slots := sharedTopics(l)
		*now = assign.Rebalance(topics, members, *now)
		all := sim.Deal(l, group, present)
		for t, owners := range *now {
			copy(all[slots[t]:], owners)
		}
		return all
	}
}

// sharedTopics returns the topics that the group of the first one reads, and where the
// slots of each begin.
func sharedTopics(l partition.Layout) (topics []assignor.Topic, slots []int) {
	slot := 0
	for i, t := range l {
		if i == 0 || t.Members == 0 {
			topics = append(topics, assignor.Topic{Partitions: t.Partitions})
			slots = append(slots, slot)
		}
		slot += t.Partitions
	}
	return topics, slots
}
