package assignor

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// group returns the numbers of n members.
func group(n int) []int32 {
	members := make([]int32, n)
	for i := range members {
		members[i] = int32(i)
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
		owners := NewGroup(1).Rebalance(row.assignor, row.topics, group(row.members))
		if got := partitionsPerMember(owners, row.members); !slices.Equal(got, row.want) {
			t.Errorf("%s, %s: %v, want %v", row.name, row.assignor, got, row.want)
		}
	}
}

// TestStickyMovesLeast checks that sticky assignments stay balanced and move the fewest possible
// partitions as members and topics change.
func TestStickyMovesLeast(t *testing.T) {
	for _, assignor := range []Assignor{Sticky, CooperativeSticky, Uniform} {
		for seed := range uint64(300) {
			r := rand.New(rand.NewPCG(seed, 1))
			read, before := topics(r.IntN(30), 1+r.IntN(9)), Owners(nil)
			g, twin := NewGroup(seed), NewGroup(seed)
			for range 4 {
				var members []int32
				for _, m := range r.Perm(9)[:1+r.IntN(9)] {
					members = append(members, int32(m))
				}
				slices.Sort(members)
				after := g.Rebalance(assignor, read, members)
				if again := twin.Rebalance(assignor, read, members); fmt.Sprint(again) != fmt.Sprint(after) {
					t.Fatalf("seed %d, %s: not deterministic: got %v, then %v", seed, assignor, after, again)
				}
				all := read[0].Partitions + read[1].Partitions
				fair, more := all/len(members), all%len(members)
				now, had, keep, above := partitionsPerMember(after, 9), partitionsPerMember(before, 9), 0, 0
				for _, m := range members {
					if n := now[m]; n != fair && (n != fair+1 || more == 0) {
						t.Fatalf("seed %d, %s: a member has %d of %d partitions in a group of %d", seed, assignor, n, all, len(members))
					}
					keep += min(had[m], fair)
					if had[m] > fair {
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

// TestByLoad checks the 4/3 bound against a brute-force optimum.
func TestByLoad(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 3))
		load, members := make([]int64, 1+r.IntN(7)), 1+r.IntN(3)
		for p := range load {
			load[p] = r.Int64N(100)
		}
		carried := make([]int64, members)
		for p, m := range NewGroup(1).Rebalance(ByLoad, []Topic{{len(load), load}}, group(members))[0] {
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
		if got := NewGroup(1).Rebalance(a, topics(2, 1), nil); fmt.Sprint(got) != "[[-1 -1] [-1]]" {
			t.Errorf("%s without members: %v", a, got)
		}
		if got, err := Parse(string(a)); got != a || err != nil {
			t.Errorf("Parse(%q) = %s, %v", a, got, err)
		}
	}
	if a, err := Parse("roundrobin"); a != RoundRobin || err != nil {
		t.Errorf("Parse(roundrobin) = %s, %v", a, err)
	}
	if _, err := Parse("fair"); err == nil {
		t.Error("Parse accepted an unknown assignor")
	}
}

func BenchmarkRebalance(b *testing.B) {
	for _, a := range All() {
		b.Run(string(a), func(b *testing.B) {
			for seed := uint64(0); b.Loop(); seed++ {
				g := NewGroup(seed)
				g.Rebalance(a, topics(10_000), group(1000))
				g.Rebalance(a, topics(10_000), group(999))
			}
		})
	}
}
