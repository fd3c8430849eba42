package assignor

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// group returns n members that subscribe to all topics.
func group(n int) []Member {
	members := make([]Member, n)
	for i := range members {
		members[i].ID = int32(i)
	}
	return members
}

func topics(partitions ...int) []Topic {
	list := make([]Topic, len(partitions))
	for t, n := range partitions {
		list[t].Partitions = n
	}
	return list
}

func partitionsPerMember(owners Owners, n int) []int {
	count := make([]int, n)
	for _, partitions := range owners {
		for _, m := range partitions {
			if m != None {
				count[m]++
			}
		}
	}
	return count
}

func TestPublishedAssignments(t *testing.T) {
	for _, row := range []struct {
		name     string
		assignor Assignor
		topics   []Topic
		members  int
		want     []int
	}{
		// https://github.com/apache/kafka/pull/4079
		{"Kafka 4079", Range, topics(3, 3), 2, []int{4, 2}},
		{"Kafka 4079", RoundRobin, topics(3, 3), 2, []int{3, 3}},
		// https://github.com/zendesk/ruby-kafka/issues/647
		{"ruby-kafka 647", Range, topics(4, 1, 1), 3, []int{4, 1, 1}},
		{"ruby-kafka 647", RoundRobin, topics(4, 1, 1), 3, []int{2, 2, 2}},
		{"ruby-kafka 647", Range, topics(4, 1, 1), 6, []int{3, 1, 1, 1, 0, 0}},
	} {
		if got := partitionsPerMember(row.assignor.Rebalance(row.topics, group(row.members), nil), row.members); !slices.Equal(got, row.want) {
			t.Errorf("%s, %s: %v, want %v", row.name, row.assignor, got, row.want)
		}
	}
}

// TestSubscriptions uses the second example in Kafka's StickyAssignor documentation.
func TestSubscriptions(t *testing.T) {
	members := []Member{{0, []int{0}}, {1, []int{1, 0}}, {2, []int{0, 1, 2}}}
	for assignor, want := range map[Assignor]Owners{
		Range:             {{0}, {1, 2}, {2, 2, 2}},
		RoundRobin:        {{0}, {1, 2}, {2, 2, 2}},
		Sticky:            {{0}, {1, 1}, {2, 2, 2}},
		CooperativeSticky: {{0}, {1, 1}, {2, 2, 2}},
		ByLoad:            {{0}, {1, 2}, {2, 2, 2}},
	} {
		if got := assignor.Rebalance(topics(1, 2, 3), members, nil); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: %v, want %v", assignor, got, want)
		}
	}
	unread := CooperativeSticky.Rebalance(topics(1, 2, 3), members[:2], Owners{{0}, {1, 1}, {2, 2, 2}})
	if want := (Owners{{0}, {1, 1}, {None, None, None}}); fmt.Sprint(unread) != fmt.Sprint(want) {
		t.Errorf("topic without subscribers: got %v, want %v", unread, want)
	}
}

// TestStickyMovesLeast checks that sticky assignments stay balanced and move the fewest possible
// partitions as members and topics change.
func TestStickyMovesLeast(t *testing.T) {
	for _, assignor := range []Assignor{Sticky, CooperativeSticky} {
		for seed := range uint64(300) {
			r := rand.New(rand.NewPCG(seed, 1))
			read, before := topics(r.IntN(30), 1+r.IntN(9)), Owners(nil)
			for range 4 {
				var members []Member
				for _, m := range r.Perm(9)[:1+r.IntN(9)] {
					members = append(members, Member{ID: int32(m)})
				}
				after := assignor.Rebalance(read, members, before)
				if again := assignor.Rebalance(read, members, before); fmt.Sprint(again) != fmt.Sprint(after) {
					t.Fatalf("seed %d, %s: not deterministic: got %v, then %v", seed, assignor, after, again)
				}
				all := read[0].Partitions + read[1].Partitions
				fair, more := all/len(members), all%len(members)
				now, had, keep, above := partitionsPerMember(after, 9), partitionsPerMember(before, 9), 0, 0
				for _, m := range members {
					if n := now[m.ID]; n != fair && (n != fair+1 || more == 0) {
						t.Fatalf("seed %d, %s: a member has %d of %d partitions in a group of %d", seed, assignor, n, all, len(members))
					}
					keep += min(had[m.ID], fair)
					if had[m.ID] > fair {
						above++
					}
				}
				if kept := kept(before, after); kept != keep+min(above, more) {
					t.Fatalf("seed %d, %s: kept %d partitions, want %d; before %v, after %v",
						seed, assignor, kept, keep+min(above, more), before, after)
				}
				before = after
				read[0].Partitions += r.IntN(2) * r.IntN(10)
			}
		}
	}
}

// kept counts the partitions whose owner did not change.
func kept(before, after Owners) (n int) {
	for t := range before {
		for p, m := range before[t] {
			if after[t][p] == m {
				n++
			}
		}
	}
	return n
}

// TestMergingTopics checks that asOneTopic affects neither balance nor stickiness.
func TestMergingTopics(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 2))
		read := topics(1+r.IntN(9), 1+r.IntN(9), 1+r.IntN(9))
		before := Sticky.Rebalance(read, group(1+r.IntN(6)), nil)
		n := 1 + r.IntN(6)
		one, several := Sticky.Rebalance(read, group(n), before), balance(kgo.StickyBalancer(), read, group(n), before)
		counts := [2][]int{partitionsPerMember(one, n), partitionsPerMember(several, n)}
		slices.Sort(counts[0])
		slices.Sort(counts[1])
		if !slices.Equal(counts[0], counts[1]) || kept(before, one) != kept(before, several) {
			t.Errorf("seed %d: %v as one topic, %v as three, before %v", seed, one, several, before)
		}
	}
}

// TestByLoad checks the 4/3 bound against a brute-force optimum.
func TestByLoad(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 3))
		load, members := make([]int64, 1+r.IntN(7)), 1+r.IntN(3)
		for p := range load {
			load[p] = r.Int64N(100)
		}
		carried := make([]int64, members)
		for p, m := range ByLoad.Rebalance([]Topic{{len(load), load}}, group(members), nil)[0] {
			carried[m] += load[p]
		}
		if got, best := slices.Max(carried), optimalMaxLoad(load, make([]int64, members)); got < best || 3*got > 4*best {
			t.Errorf("seed %d: loads %v on %d members: max load %d is not within 4/3 of the optimum %d",
				seed, load, members, got, best)
		}
	}
}

func optimalMaxLoad(left, carried []int64) int64 {
	if len(left) == 0 {
		return slices.Max(carried)
	}
	best := int64(1 << 62)
	for m := range carried {
		carried[m] += left[0]
		best = min(best, optimalMaxLoad(left[1:], carried))
		carried[m] -= left[0]
	}
	return best
}

func TestEmptyGroupAndParse(t *testing.T) {
	for _, a := range All() {
		if got := a.Rebalance(topics(2, 1), nil, nil); fmt.Sprint(got) != "[[-1 -1] [-1]]" {
			t.Errorf("%s without members: %v", a, got)
		}
		if got, err := Parse(string(a)); got != a || err != nil {
			t.Errorf("Parse(%q) = %s, %v", a, got, err)
		}
	}
	if a, err := Parse("roundrobin"); a != RoundRobin || err != nil {
		t.Errorf("Parse(roundrobin) = %s, %v", a, err)
	}
	if _, err := Parse("uniform"); err == nil {
		t.Error("Parse accepted an unknown assignor")
	}
}
