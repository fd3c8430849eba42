package main

import (
	"slices"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func balancers() []balancer {
	return []balancer{
		{"sarama", "range", 3, withSarama(sarama.NewBalanceStrategyRange())},
		{"sarama", "round-robin", 3, withSarama(sarama.NewBalanceStrategyRoundRobin())},
		{"kafka-go", "range", 3, withKafkaGo(kafka.RangeGroupBalancer{})},
		{"kafka-go", "round-robin", 3, withKafkaGo(kafka.RoundRobinGroupBalancer{})},
		{"franz-go", "range", 3, withFranz(kgo.RangeBalancer())},
		{"franz-go", "round-robin", 3, withFranz(kgo.RoundRobinBalancer())},
		{"franz-go", "sticky", 1, withFranz(kgo.StickyBalancer())},
		{"franz-go", "cooperative-sticky", 1, withFranz(kgo.CooperativeStickyBalancer())},
	}
}

func withSarama(strategy sarama.BalanceStrategy) func([]int, owners) owners {
	return func(members []int, before owners) owners {
		subscriptions := map[string]sarama.ConsumerGroupMemberMetadata{}
		for _, m := range members {
			subscriptions[id(m)] = sarama.ConsumerGroupMemberMetadata{Topics: before.topics()}
		}
		plan, err := strategy.Plan(subscriptions, before.partitions(func(int) bool { return true }))
		check(err)
		after := before.cleared()
		for _, m := range members {
			give(after, m, plan[id(m)])
		}
		return after
	}
}

// withKafkaGo lists the partitions in ascending order. A real reader passes on the order that the broker chose.
func withKafkaGo(b kafka.GroupBalancer) func([]int, owners) owners {
	return func(members []int, before owners) owners {
		var subscriptions []kafka.GroupMember
		for _, m := range members {
			subscriptions = append(subscriptions, kafka.GroupMember{ID: id(m), Topics: before.topics()})
		}
		var partitions []kafka.Partition
		for t, name := range before.topics() {
			for p := range before[t] {
				partitions = append(partitions, kafka.Partition{Topic: name, ID: p})
			}
		}
		plan, after := b.AssignGroups(subscriptions, partitions), before.cleared()
		for _, m := range members {
			give(after, m, plan[id(m)])
		}
		return after
	}
}

// withFranz runs rounds until every partition has an owner, as the members of a cooperative group do.
func withFranz(b kgo.GroupBalancer) func([]int, owners) owners {
	return func(members []int, now owners) owners {
		for {
			now = franzRound(b, members, now)
			if !slices.Contains(slices.Concat(now...), -1) {
				return now
			}
		}
	}
}

func franzRound(b kgo.GroupBalancer, members []int, before owners) owners {
	var joined []kmsg.JoinGroupResponseMember
	for _, m := range members {
		owned := before.partitions(func(owner int) bool { return owner == m })
		joined = append(joined, kmsg.JoinGroupResponseMember{MemberID: id(m), ProtocolMetadata: b.JoinGroupMetadata(before.topics(), owned, 1)})
	}
	counts := map[string]int32{}
	for t, name := range before.topics() {
		counts[name] = int32(len(before[t]))
	}
	leader, _, err := b.MemberBalancer(joined)
	check(err)
	plan, err := leader.(kgo.GroupMemberBalancerOrError).BalanceOrError(counts)
	check(err)
	after := before.cleared()
	for _, a := range plan.IntoSyncAssignment() {
		byTopic, err := b.ParseSyncAssignment(a.MemberAssignment)
		check(err)
		give(after, members[slices.IndexFunc(members, func(m int) bool { return id(m) == a.MemberID })], byTopic)
	}
	return after
}
