// Package assignor computes which member of a consumer group reads each partition.
//
// Start with [Assignor.Rebalance]. It runs franz-go's implementations of Kafka's assignors without
// a broker. [ByLoad] shows for comparison how well a load-aware assignor could do. Rack awareness
// (KIP-881) and broker-side assignment (KIP-848) are not supported.
package assignor

import (
	"fmt"
	"slices"
	"strings"

	"cmp"

	"github.com/twmb/franz-go/pkg/kgo"
)

// An Assignor is a partition assignment strategy.
type Assignor string

// Supported assignors.
const (
	Range             Assignor = "range"
	RoundRobin        Assignor = "round-robin"
	Sticky            Assignor = "sticky"
	CooperativeSticky Assignor = "cooperative-sticky"
	ByLoad            Assignor = "by-load" // not available in real clients
)

// All returns every assignor, with Kafka's built-in ones first.
func All() []Assignor { return []Assignor{Range, RoundRobin, Sticky, CooperativeSticky, ByLoad} }

// Parse returns the named assignor. It also accepts Kafka's spelling "roundrobin".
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

// A Topic describes a topic that the group consumes.
type Topic struct {
	Partitions int
	Load       []int64 // load per partition, used only by ByLoad; nil means equal loads
}

// A Member is a consumer in a group.
type Member struct {
	ID     int32 // non-negative and stable across rebalances
	Topics []int // indexes of the subscribed topics; nil means all
}

// Owners holds the ID of the assigned member, indexed by topic and then by partition.
type Owners [][]int32

// None marks an unassigned partition in [Owners].
const None int32 = -1

// Rebalance returns the assignment after a completed rebalance. The before argument is the
// previous assignment, or nil for a new group. Members and partition counts may have changed since
// then.
//
// Pass topics and members sorted by name (group.instance.id, or else the member ID). The order
// decides which members get an extra partition.
//
// [Sticky] keeps previous assignments, as the Java client does. The franz-go consumer discards
// them when it rejoins under Sticky; pass nil for before to reproduce that.
//
// The result is deterministic, except that sticky assignors break ties randomly when members have
// different subscriptions.
func (a Assignor) Rebalance(topics []Topic, members []Member, before Owners) Owners {
	switch {
	case len(members) == 0:
		return unassigned(topics)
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
			return balanceCooperatively(topics, members, before)
		})
	}
	panic(fmt.Sprintf("assignor %q: want one of %v", a, All()))
}

func unassigned(topics []Topic) Owners {
	owners := make(Owners, len(topics))
	for t, topic := range topics {
		owners[t] = slices.Repeat([]int32{None}, topic.Partitions)
	}
	return owners
}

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
