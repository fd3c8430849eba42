package plan

import (
	"slices"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
)

// A layout assigns keys to partitions, and partitions to consumers.
type layout struct {
	partitions int
	consumers  int           // at most partitions
	hashed     int           // keys are hashed to this many partitions; any others are reserved
	table      []route       // routes for a prefix of estimate.top
	tenants    *tenantLayout // nil unless tenants have dedicated partitions
	fixed      [][]int       // by key, its partitions under a deployed routing; nil while planning
}

// A route divides the records of a key equally among partitions.
type route struct {
	key        int
	partitions []int
}

// keyHash returns the layout of unchanged producers, with one consumer per partition.
func keyHash(partitions int) layout {
	return layout{partitions: partitions, consumers: partitions, hashed: partitions}
}

// partitionNumbers holds 0, 1, 2, …, so that a range of partitions needs no allocation. It is read-only.
var partitionNumbers = func() []int {
	numbers := make([]int, 2*MaxPartitions) // Proposal.Growth doubles the count.
	for i := range numbers {
		numbers[i] = i
	}
	return numbers
}()

// home returns the partition that a key is hashed to. Records that the client does not hash use a whole range.
func (l *layout) home(digests *partition.Digests, key int) []int {
	if l.fixed != nil && l.fixed[key] != nil {
		return l.fixed[key]
	}
	candidates := partitionNumbers[:l.hashed]
	if l.tenants != nil {
		candidates = l.tenants.poolOf[key].partitions
	}
	if p, ok := digests.PlaceKey(key, len(candidates)).Partition(); ok {
		return candidates[p : p+1]
	}
	return candidates
}

// router returns a function that gives the partitions of any key.
func (l *layout) router(digests *partition.Digests) func(key int) []int {
	table := make(map[int][]int, len(l.table))
	for _, r := range l.table {
		table[r.key] = r.partitions
	}
	return func(key int) []int {
		if partitions, listed := table[key]; listed {
			return partitions
		}
		return l.home(digests, key)
	}
}

// owners groups the partitions that share a limit. It holds the group, usually a consumer, of each partition.
type owners []int

func (o owners) sum(loads []load) []load {
	sums := make([]load, slices.Max(o)+1)
	for p, l := range loads {
		sums[o[p]].add(l, 1)
	}
	return sums
}

func (l *layout) eachPartition() owners { return partitionNumbers[:l.partitions] }

// assignments returns the consumer of each partition under the range and round-robin assignors. A plan must fit
// both. With one topic, server-range equals range, and the sticky assignors start a new group as round-robin does.
// Later sticky assignments, and those of uniform, depend on the order of joins and are not covered.
func (l *layout) assignments() (list []owners) {
	if l.consumers == l.partitions {
		return []owners{l.eachPartition()}
	}
	members := make([]int32, l.consumers)
	for i := range members {
		members[i] = int32(i)
	}
	for _, a := range []assignor.Assignor{assignor.Range, assignor.RoundRobin} {
		var o owners
		for _, member := range assignor.NewGroup(0).Rebalance(a, []assignor.Topic{{Partitions: l.partitions}}, members)[0] {
			o = append(o, int(member))
		}
		list = append(list, o)
	}
	return list
}
