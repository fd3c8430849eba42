package tenancy

import (
	"errors"
	"fmt"

	"github.com/keyspread/keyspread/partition"
)

// Ranges gives some tenants partitions that no others use: one tenant each, or
// several that are served alike. All others share the rest, so that nobody has to
// wait behind a tenant who has a range.
//
// The assignment is static. A tenant whose traffic outgrows its range waits behind
// itself while others' partitions are idle.
type Ranges struct {
	Of     []int32 // the number of the range of each tenant, by the tenant's; [Shared] for none
	Ranges []Range
	Owner  TenantOf // whose keys are; nil if unknown, which is slower
}

// Shared is the range of tenants who have none.
const Shared = -1

// A Range is some partitions.
type Range struct {
	Partitions int    // 1 or more
	Topic      string // whose they all are; empty: the last ones of the topic itself, range after range
	Members    int    // of a consumer group of that topic; 0: the consumers of the first topic
}

// Builder returns the Builder of the strategies "dedicated" and "tiered" around
// another one, which is built for each range and for the rest.
func (s Ranges) Builder(wrapped partition.Builder) partition.Builder {
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		rest, err := s.check(partitions)
		if err != nil {
			return nil, err
		}
		j := join{keys: keys, build: wrapped}
		if err := j.add(Range{Partitions: rest}); err != nil {
			return nil, err
		}
		for _, r := range s.Ranges {
			if err := j.add(r); err != nil {
				return nil, err
			}
		}
		of := make([]int32, len(s.Of))
		for tenant, r := range s.Of {
			of[tenant] = 1 + r
		}
		layout, pools := j.finish()
		return newPooled(layout, pools, of, s.Owner, keys.Len())
	}
}

// check returns how many partitions of the topic are left for those who share them.
func (s Ranges) check(partitions int) (rest int, err error) {
	rest = partitions
	for i, r := range s.Ranges {
		switch {
		case r.Partitions < 1 || r.Partitions > partition.MaxPartitions:
			return 0, fmt.Errorf("range %d has %d partitions: want 1 or more", i, r.Partitions)
		case r.Members < 0:
			return 0, fmt.Errorf("range %d has %d members: want 0 or more", i, r.Members)
		case r.Members > 0 && r.Topic == "":
			return 0, fmt.Errorf("range %d: members requires a separate topic", i)
		case r.Topic == "":
			rest -= r.Partitions
		}
	}
	if rest < 1 {
		return 0, fmt.Errorf("%d of %d partitions are dedicated, which leaves none for other tenants: dedicate at most %d, or use separate topics",
			partitions-rest, partitions, partitions-1)
	}
	for tenant, r := range s.Of {
		if r < Shared || int(r) >= len(s.Ranges) {
			return 0, fmt.Errorf("tenant %d refers to range %d, but the range count is %d", tenant, r, len(s.Ranges))
		}
	}
	return rest, nil
}

// A join puts routers side by side into one layout. Its first topic holds the first
// topics of all that have none of their own; other topics follow.
type join struct {
	keys  *partition.KeyTable
	build partition.Builder

	pools   []pool
	layouts []partition.Layout
	ranges  []Range
}

func (j *join) add(r Range) error {
	router, err := j.build(j.keys, r.Partitions)
	if err != nil {
		return err
	}
	layout := partition.LayoutOf(router, r.Partitions)
	if r.Topic != "" && len(layout) > 1 {
		return errors.New("a tenant's separate topic cannot use a strategy that adds topics")
	}
	j.pools = append(j.pools, pool{router: router})
	j.layouts, j.ranges = append(j.layouts, layout), append(j.ranges, r)
	return nil
}

// finish numbers the slots of all.
func (j *join) finish() (partition.Layout, []pool) {
	whole := partition.Layout{j.layouts[0][0]}
	whole[0].Partitions = 0
	for i, l := range j.layouts {
		if j.ranges[i].Topic == "" {
			j.number(i, whole[0].Partitions, l[0].Partitions)
			whole[0].Partitions += l[0].Partitions
		}
	}
	next := whole[0].Partitions
	for i, l := range j.layouts {
		further := l[1:]
		if r := j.ranges[i]; r.Topic != "" {
			further = partition.Layout{{Name: r.Topic, Partitions: l[0].Partitions, Members: r.Members}}
		}
		whole = append(whole, further...)
		j.number(i, next, further.Slots())
		next += further.Slots()
	}
	return whole, j.pools
}

// number gives the next n slots of a pool the numbers from first on.
func (j *join) number(i, first, n int) {
	for slot := range n {
		j.pools[i].slots = append(j.pools[i].slots, int32(first+slot))
	}
}
