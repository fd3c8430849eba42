package tenancy

import (
	"errors"
	"fmt"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// Ranges dedicates partitions to individual tenants or to tiers. All other tenants share the
// remaining partitions.
//
// The assignment is static: a tenant that outgrows its range builds up lag even if other
// partitions are idle.
type Ranges struct {
	Of     []int32  // index into Ranges per tenant, or [Shared]
	Ranges []Range  // in the order in which they follow the shared partitions
	Owner  TenantOf // optional; speeds up routing
}

// Shared marks a tenant without a dedicated range.
const Shared = -1

// A Range is a set of dedicated partitions.
type Range struct {
	Partitions int    // 1 or more
	Topic      string // name of a separate topic; if empty, the range is at the end of the main topic
	Consumers  int    // size of the separate topic's consumer group; 0 shares the main group
}

// Builder returns a Builder for the "dedicated" and "per-tenant" strategies. It calls wrapped once per
// range and once for the shared partitions.
func (s Ranges) Builder(wrapped routers.Builder) routers.Builder {
	return func(keys *keytable.Table, partitions int) (routers.Router, error) {
		rest, err := s.check(partitions)
		if err != nil {
			return nil, err
		}
		j := layoutBuilder{keys: keys, build: wrapped}
		for _, r := range append([]Range{{Partitions: rest}}, s.Ranges...) {
			if err := j.add(r); err != nil {
				return nil, err
			}
		}
		tenantPools := make([]int32, len(s.Of))
		for tenant, r := range s.Of {
			tenantPools[tenant] = 1 + r
		}
		layout, pools := j.finish()
		return newPooled(layout, pools, tenantPools, s.Owner, keys.Len())
	}
}

// check validates the ranges and returns the number of shared partitions.
func (s Ranges) check(partitions int) (rest int, err error) {
	rest = partitions
	for i, r := range s.Ranges {
		switch {
		case r.Partitions < 1 || r.Partitions > partition.MaxPartitions:
			return 0, fmt.Errorf("range %d has %d partitions: want 1 or more", i, r.Partitions)
		case r.Consumers < 0:
			return 0, fmt.Errorf("range %d has %d consumers: want 0 or more", i, r.Consumers)
		case r.Consumers > 0 && r.Topic == "":
			return 0, fmt.Errorf("range %d: Consumers requires a separate topic", i)
		case r.Topic == "":
			rest -= r.Partitions
		}
	}
	if rest < 1 {
		return 0, fmt.Errorf("%d of %d partitions are dedicated, which leaves none for other tenants: "+
			"dedicate at most %d, or use separate topics",
			partitions-rest, partitions, partitions-1)
	}
	for tenant, r := range s.Of {
		if r < Shared || int(r) >= len(s.Ranges) {
			return 0, fmt.Errorf("tenant %d refers to range %d, but the range count is %d", tenant, r, len(s.Ranges))
		}
	}
	return rest, nil
}

// A layoutBuilder combines the routers of all ranges into one layout. The main topic comes first,
// followed by any separate topics.
type layoutBuilder struct {
	keys  *keytable.Table
	build routers.Builder

	pools   []pool
	layouts []routers.Layout
	ranges  []Range
}

func (j *layoutBuilder) add(r Range) error {
	router, err := j.build(j.keys, r.Partitions)
	if err != nil {
		return err
	}
	layout := routers.LayoutOf(router, r.Partitions)
	if r.Topic != "" && len(layout) > 1 {
		return errors.New("a tenant's separate topic cannot use a strategy that adds topics")
	}
	j.pools = append(j.pools, pool{router: router})
	j.layouts = append(j.layouts, layout)
	j.ranges = append(j.ranges, r)
	return nil
}

// finish assigns slots to every pool and returns the combined layout.
func (j *layoutBuilder) finish() (routers.Layout, []pool) {
	whole := routers.Layout{j.layouts[0][0]}
	whole[0].Partitions = 0
	for i, l := range j.layouts {
		if j.ranges[i].Topic == "" {
			j.appendSlots(i, whole[0].Partitions, l[0].Partitions)
			whole[0].Partitions += l[0].Partitions
		}
	}
	next := whole[0].Partitions
	for i, l := range j.layouts {
		extra := l[1:]
		if r := j.ranges[i]; r.Topic != "" {
			extra = routers.Layout{{Name: r.Topic, Partitions: l[0].Partitions, Consumers: r.Consumers}}
		}
		whole = append(whole, extra...)
		j.appendSlots(i, next, extra.Slots())
		next += extra.Slots()
	}
	return whole, j.pools
}

// appendSlots adds the slots in [first, first+n) to pool i.
func (j *layoutBuilder) appendSlots(i, first, n int) {
	for slot := range n {
		j.pools[i].slots = append(j.pools[i].slots, int32(first+slot))
	}
}
