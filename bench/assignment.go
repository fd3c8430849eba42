package bench

import (
	"cmp"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file says which consumer reads which partition.

// groupOn returns the experiment's consumers for a layout, of which the main group has so many.
func (e *Experiment) groupOn(l routers.Layout, consumers int) keyload.Group {
	g := keyload.Group{Threads: max(1, e.Group.Threads), Rate: e.threadRate()}
	switch {
	case e.Group.ParallelPartitions:
		g.Owners = keyload.EachAlone(l.Slots()).Owners
	case len(l) == 1:
		g.Owners = e.Group.Assignor.Owners(l.Slots(), consumers)
	default:
		present := slices.Repeat([]bool{true}, consumers+separateConsumers(l))
		// The consumers without a partition get no number, because there can be very many.
		owners := ownersFunc(e.Group.Assignor, assignor.NewGroup(1))(l, consumers, present)
		busy := slices.Compact(slices.Sorted(slices.Values(owners)))
		for _, owner := range owners {
			number, _ := slices.BinarySearch(busy, owner)
			g.Owners = append(g.Owners, number)
		}
	}
	return g
}

// consumersOn returns the size of the main group for which a table on so many partitions is made. That is the smallest size
// that the experiment states while the topic has that count, or else the one that the group had before.
func (e *Experiment) consumersOn(partitions int) int {
	start := Change{Partitions: e.Topic.Partitions, Consumers: e.Group.Consumers}
	var count, before int
	var stated []int
	for _, c := range slices.Concat([]Change{start}, e.Changes) {
		count = cmp.Or(c.Partitions, count)
		switch {
		case c.Consumers == 0:
		case count == partitions:
			stated = append(stated, c.Consumers)
		case count < partitions:
			before = c.Consumers
		}
	}
	if stated == nil {
		return cmp.Or(before, start.Consumers)
	}
	return slices.Min(stated)
}

// separateConsumers counts the consumers of the topics that have a group of their own.
func separateConsumers(l routers.Layout) (consumers int) {
	for _, topic := range l[1:] {
		consumers += topic.Consumers
	}
	return consumers
}

// groupToday returns the consumers that have built the backlog at the switch.
func (e *Experiment) groupToday() keyload.Group {
	return e.groupOn(routers.Layout{{Partitions: e.PartitionsToday}}, e.consumersToday)
}

// ownersFunc adapts an assignor for the simulator. Topics with their own consumer group use
// round-robin assignment.
//
// g remembers the previous assignment, which the sticky assignors need, so each replication must have its own.
func ownersFunc(a assignor.Assignor, g *assignor.Group) engine.Assignor {
	return func(l routers.Layout, group int, present []bool) []int32 {
		var members []int32
		for m := range group {
			if present[m] {
				members = append(members, int32(m))
			}
		}
		topics, slots := sharedTopics(l)
		all := engine.RoundRobin(l, group, present)
		for t, owners := range g.Rebalance(a, topics, members) {
			copy(all[slots[t]:], owners)
		}
		return all
	}
}

// sharedTopics returns the topics that the main consumer group reads, and the index in l of each
// one's first partition.
func sharedTopics(l routers.Layout) (topics []assignor.Topic, slots []int) {
	slot := 0
	for i, t := range l {
		if i == 0 || t.Consumers == 0 {
			topics = append(topics, assignor.Topic{Partitions: t.Partitions})
			slots = append(slots, slot)
		}
		slot += t.Partitions
	}
	return topics, slots
}
