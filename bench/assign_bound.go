package bench

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/partition/assignor"
)

// groupLoads are the loads that a group shares out.
type groupLoads struct {
	names  []string
	topics []assignor.Topic
	total  int64
	sums   []int64 // sums[i] is the load of the i heaviest partitions
}

func newGroupLoads(topics []GroupTopic) (*groupLoads, error) {
	g := &groupLoads{sums: []int64{0}}
	var loads []int64
	for _, t := range topics {
		g.names = append(g.names, t.Topic)
		g.topics = append(g.topics, assignor.Topic{Partitions: len(t.Load), Load: t.Load})
		loads = append(loads, t.Load...)
	}
	slices.SortFunc(loads, func(a, b int64) int { return cmp.Compare(b, a) })
	for _, load := range loads {
		if load > math.MaxInt64-g.total {
			return nil, fmt.Errorf("the load of all topics exceeds %d", int64(math.MaxInt64))
		}
		g.total += load
		g.sums = append(g.sums, g.total)
	}
	return g, nil
}

// lowerBound returns a load that the heaviest of n members has at least, whatever
// the assignor: the mean, or what whole partitions force upon somebody. Of the j·n + 1
// heaviest partitions one member gets j + 1, which weigh no less than the lightest
// j + 1 of them; with j = 0 that is the heaviest partition itself.
func (g *groupLoads) lowerBound(n int) int64 {
	lowest := (g.total + int64(n) - 1) / int64(n)
	for j := 0; j*n < len(g.sums)-1; j++ {
		lowest = max(lowest, g.sums[j*n+1]-g.sums[j*n-j])
	}
	return lowest
}

// usefulMembers returns how many members a new group needs so that no other number of them
// has a lighter heaviest member; nil if there are too many partitions to try.
func (g *groupLoads) usefulMembers(ctx context.Context, a assignor.Assignor) (*int, error) {
	partitions := len(g.sums) - 1
	if partitions > SearchedPartitions {
		return nil, nil
	}
	useful, lowest := 0, int64(math.MaxInt64)
	for n := 1; n <= partitions && lowest > g.sums[1]; n++ { // nobody can have less than the heaviest partition
		if g.lowerBound(n) >= lowest {
			continue
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		load := make([]int64, n)
		for t, owners := range a.Rebalance(g.topics, groupOf(n), nil) {
			for p, owner := range owners {
				load[owner] += g.topics[t].Load[p]
			}
		}
		if heaviest := slices.Max(load); heaviest < lowest {
			useful, lowest = n, heaviest
		}
	}
	return &useful, nil
}
