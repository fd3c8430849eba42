// Package assignor answers which member of a consumer group reads which partitions.
//
// Begin with [Assignor.Rebalance]. Kafka's own assignors are those of franz-go, driven
// without a broker: every member joins with what it holds, the leader balances, and
// cooperative groups go through as many rounds as they need. [ByLoad] is a yardstick:
// what an assignor could do that knew the load of partitions. Left out are racks
// (KIP-881), and the new protocol in which the broker assigns (KIP-848).
package assignor

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// An Assignor is a rule by which the members of a group share its partitions.
type Assignor string

// The assignors.
const (
	Range             Assignor = "range"
	RoundRobin        Assignor = "round-robin"
	Sticky            Assignor = "sticky"
	CooperativeSticky Assignor = "cooperative-sticky"
	ByLoad            Assignor = "by-load" // no client has it built in
)

// All returns the assignors, Kafka's first.
func All() []Assignor { return []Assignor{Range, RoundRobin, Sticky, CooperativeSticky, ByLoad} }

// Parse returns the assignor with the given name, as Kafka's protocols spell it or
// with a hyphen.
func Parse(name string) (Assignor, error) {
	if name == "roundrobin" {
		return RoundRobin, nil
	}
	var known []string
	for _, a := range All() {
		if name == string(a) {
			return a, nil
		}
		known = append(known, string(a))
	}
	return "", fmt.Errorf("unknown assignor %q: use one of %s", name, strings.Join(known, ", "))
}

// A Topic is one that a group reads.
type Topic struct {
	Partitions int
	Load       []int64 // of each partition; only ByLoad looks at it, nil counts each as 1
}

// A Member is a consumer in a group.
type Member struct {
	ID     int32 // names the member, 0 or more; it keeps it as long as it is there
	Topics []int // it subscribes to, as indexes; nil: all
}

// Owners has the ID of the member that reads each partition of each topic, None if
// nobody does.
type Owners [][]int32

// None stands for the owner of a partition that nobody reads.
const None int32 = -1

// Rebalance returns who reads what once the group has settled. Before is who did so
// until now, nil in a new group; topics may have grown since, members come and gone.
//
// Topics are in the order of their names and members in that of their names, too
// (group.instance.id, or else the member id that the broker draws at random): that
// order decides who gets one more.
//
// Members of a sticky group tell the leader what they held, as those of Java do. The
// consumer of franz-go forgets it before it joins again under [Sticky], not under
// [CooperativeSticky]: such a group is shared out as a new one each time.
//
// The result is the same every time, but for one case: where members subscribe to
// different topics, the sticky assignors choose at random among equally good results.
func (a Assignor) Rebalance(topics []Topic, members []Member, before Owners) Owners {
	switch {
	case len(members) == 0:
		return nobody(topics)
	case a == ByLoad:
		return byLoad(topics, members)
	case a == Range:
		return balance(kgo.RangeBalancer(), topics, members, nil)
	case a == RoundRobin:
		return balance(kgo.RoundRobinBalancer(), topics, members, nil)
	case a == Sticky:
		return asOneTopic(topics, members, before, func(topics []Topic, before Owners) Owners {
			return balance(kgo.StickyBalancer(), topics, members, before)
		})
	case a == CooperativeSticky:
		return asOneTopic(topics, members, before, func(topics []Topic, before Owners) Owners {
			return settle(topics, members, before)
		})
	}
	panic(fmt.Sprintf("assignor %q: want one of %v", a, All()))
}

// nobody returns owners of topics that nobody reads.
func nobody(topics []Topic) Owners {
	owners := make(Owners, len(topics))
	for t, topic := range topics {
		owners[t] = make([]int32, topic.Partitions)
		for p := range owners[t] {
			owners[t][p] = None
		}
	}
	return owners
}
