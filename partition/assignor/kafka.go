package assignor

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// balance runs one round of the group protocol, starting from the assignment in held.
func balance(b kgo.GroupBalancer, topics []Topic, members []Member, held Owners) Owners {
	names, counts := make([]string, len(topics)), make(map[string]int32, len(topics))
	for t, topic := range topics {
		names[t] = sortableName(t)
		counts[names[t]] = int32(topic.Partitions)
	}
	holds := ownedPartitions(names, members, held)
	joined := make([]kmsg.JoinGroupResponseMember, len(members))
	for i, m := range members {
		subscribed := names
		if m.Topics != nil {
			subscribed = nil
			for _, t := range m.Topics {
				subscribed = append(subscribed, names[t])
			}
			slices.Sort(subscribed)
		}
		joined[i].MemberID = sortableName(i)
		joined[i].ProtocolMetadata = b.JoinGroupMetadata(slices.Clone(subscribed), holds[i], 1)
	}

	leader, _, err := b.MemberBalancer(joined)
	if err != nil {
		panic(fmt.Sprintf("franz-go cannot read its own metadata: %v", err))
	}
	plan, err := leader.(kgo.GroupMemberBalancerOrError).BalanceOrError(counts)
	if err != nil {
		panic(fmt.Sprintf("franz-go's %s assignor failed: %v", b.ProtocolName(), err))
	}
	assigned := plan.(*kgo.BalancePlan).AsMemberIDMap()
	owners := unassigned(topics)
	for i, m := range members {
		for t, name := range names {
			for _, p := range assigned[joined[i].MemberID][name] {
				owners[t][p] = m.ID
			}
		}
	}
	return owners
}

// sortableName pads i with zeros so that names sort in numeric order.
func sortableName(i int) string { return fmt.Sprintf("%010d", i) }

// ownedPartitions returns each member's partitions by topic name.
func ownedPartitions(names []string, members []Member, held Owners) []map[string][]int32 {
	holds, index := make([]map[string][]int32, len(members)), make(map[int32]int, len(members))
	for i, m := range members {
		holds[i], index[m.ID] = map[string][]int32{}, i
	}
	for t, partitions := range held {
		for p, owner := range partitions {
			if i, ok := index[owner]; ok {
				holds[i][names[t]] = append(holds[i][names[t]], int32(p))
			}
		}
	}
	return holds
}

// balanceCooperatively repeats the group protocol until no partition is revoked. Moving a
// partition takes two rounds: one to revoke it and one to assign it (KIP-429).
func balanceCooperatively(topics []Topic, members []Member, held Owners) Owners {
	for {
		assigned := balance(kgo.CooperativeStickyBalancer(), topics, members, held)
		if !anyRevoked(held, assigned) {
			return assigned
		}
		held = assigned
	}
}

func anyRevoked(held, assigned Owners) bool {
	for t := range held {
		for p, owner := range held[t] {
			if owner != None && assigned[t][p] == None {
				return true
			}
		}
	}
	return false
}

// asOneTopic merges all topics into one before calling rebalance. This makes the result
// deterministic, because franz-go visits topics in random map order. Merging is valid only if all
// members subscribe to all topics, so it is skipped otherwise.
func asOneTopic(topics []Topic, members []Member, before Owners, rebalance func([]Topic, Owners) Owners) Owners {
	if slices.ContainsFunc(members, func(m Member) bool { return m.Topics != nil }) {
		return rebalance(topics, before)
	}
	all, held := 0, []int32(nil)
	for t, topic := range topics {
		all += topic.Partitions
		if t < len(before) {
			held = append(held, before[t]...)
		}
		for len(held) < all { // new partitions have no owner
			held = append(held, None)
		}
	}
	joined := rebalance([]Topic{{Partitions: all}}, Owners{held})[0]
	owners := make(Owners, len(topics))
	for t, topic := range topics {
		owners[t], joined = joined[:topic.Partitions:topic.Partitions], joined[topic.Partitions:]
	}
	return owners
}
