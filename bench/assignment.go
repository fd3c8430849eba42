package bench

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file says which consumer reads which partition.

func (g Group) checkAssignment() error {
	if _, err := clientlib.Lookup(g.Library); err != nil {
		return finding.Invalid("Group.Library", "", "%v", err)
	}
	if _, err := assignor.Parse(string(g.Assignor)); err != nil {
		return finding.Invalid("Group.Assignor", "", "%v", err)
	}
	if from := g.GrownFrom; from != (assignor.Size{}) && min(from.Partitions, from.Members) < 1 {
		return finding.Invalid("Group.GrownFrom", "give both counts, or neither", "no group has %d members on %d partitions",
			from.Members, from.Partitions)
	}
	if i := slices.IndexFunc(g.Owners, func(owner int) bool { return owner < 0 }); i >= 0 {
		return finding.Invalid(fmt.Sprintf("Group.Owners[%d]", i), "count the consumers from 0", "%d is negative", g.Owners[i])
	}
	return nil
}

func (g Group) rule() assignor.Rule { return assignor.Rule{Assignor: g.Assignor, Library: g.Library} }

// isFor reports whether an assignment is one for so many consumers, and for the topics of a layout that they read.
func isFor(owners []int, l routers.Layout, consumers int) bool {
	if len(owners) == 0 || len(owners) != len(sharedSlots(l)) {
		return false
	}
	used := slices.Max(owners) + 1
	return used == consumers || used == min(consumers, len(owners))
}

// groupOn returns the experiment's consumers for a layout, of which the main group has so many.
func (e *Experiment) groupOn(l routers.Layout, consumers int) keyload.Group {
	g := keyload.Group{Threads: max(1, e.Group.Threads), Rate: e.threadRate()}
	switch {
	case e.Group.ParallelPartitions:
		g.Owners = keyload.EachAlone(l.Slots()).Owners
	case len(l) == 1 && isFor(e.Group.Owners, l, consumers):
		g.Owners = e.Group.Owners
	case len(l) == 1:
		g.Owners = e.Group.rule().Owners(l.Slots(), consumers)
	default:
		present := slices.Repeat([]bool{true}, consumers+separateConsumers(l))
		// The consumers without a partition get no number, because there can be very many.
		owners := e.Group.newAssignor(1)(l, consumers, present)
		busy := slices.Compact(slices.Sorted(slices.Values(owners)))
		for _, owner := range owners {
			number, _ := slices.BinarySearch(busy, owner)
			g.Owners = append(g.Owners, number)
		}
	}
	return g
}

// isScripted reports whether the topic or the group changes during the run.
func (e *Experiment) isScripted() bool {
	return len(e.Changes) > 0 || len(e.Group.Stops) > 0 || len(e.Group.Speeds) > 0
}

// drawsAssignment reports whether the assignment may be a matter of chance. In a scripted run, it instead follows from the
// history of the group, which the real assignor goes through.
func (e *Experiment) drawsAssignment() bool {
	return !e.Group.rule().Guaranteed() && !e.Group.ParallelPartitions && !e.isScripted()
}

// assignmentsOn returns the assignments that the group can end up with on a layout, or nil if there is only that of groupOn.
func (e *Experiment) assignmentsOn(l routers.Layout) keyload.Assignments {
	g := e.Group
	if !e.drawsAssignment() || isFor(g.Owners, l, g.Consumers) {
		return nil
	}
	// These assignors balance the partitions of all topics together, as if those were one topic.
	shared := sharedSlots(l)
	samples := keyload.AssignmentsOf(g.rule(), g.GrownFrom, assignor.Size{Partitions: len(shared), Members: g.Consumers})
	if len(samples) == 1 {
		return nil
	}
	others := e.groupOn(l, g.Consumers).Owners // A topic with a group of its own keeps its consumers.
	for i, sample := range samples {
		samples[i] = slices.Clone(others)
		for j, slot := range shared {
			samples[i][slot] = sample[j]
		}
	}
	return samples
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

// newAssignor returns the assignor of a new group for the simulator. The seed decides what is random in Kafka.
func (g Group) newAssignor(seed uint64) engine.Assignor {
	history := assignor.NewGroup(seed)
	history.Library = g.Library
	return withOwners(g.Owners, ownersFunc(g.Assignor, history))
}

// ownersFunc adapts an assignor for the simulator. Topics with their own consumer group use
// round-robin assignment.
//
// g remembers the previous assignment, which the sticky assignors need, so each replication must have its own.
func ownersFunc(a assignor.Assignor, g *assignor.Group) engine.Assignor {
	return func(l routers.Layout, group int, present []bool) []int32 {
		topics, slots := sharedTopics(l)
		all := engine.RoundRobin(l, group, present)
		for t, owners := range g.Rebalance(a, topics, presentMembers(present[:group])) {
			copy(all[slots[t]:], owners)
		}
		return all
	}
}

// withOwners returns an assignor that gives the main group a fixed assignment whenever that has the right counts.
func withOwners(owners []int, assign engine.Assignor) engine.Assignor {
	if len(owners) == 0 {
		return assign
	}
	return func(l routers.Layout, group int, present []bool) []int32 {
		all, members := assign(l, group, present), presentMembers(present[:group])
		if isFor(owners, l, len(members)) {
			for i, slot := range sharedSlots(l) {
				all[slot] = members[owners[i]]
			}
		}
		return all
	}
}

func presentMembers(present []bool) (members []int32) {
	for member, is := range present {
		if is {
			members = append(members, int32(member))
		}
	}
	return members
}

// sharedSlots returns the slots that the main consumer group reads.
func sharedSlots(l routers.Layout) (slots []int) {
	topics, firsts := sharedTopics(l)
	for i, topic := range topics {
		for p := range topic.Partitions {
			slots = append(slots, firsts[i]+p)
		}
	}
	return slots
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
