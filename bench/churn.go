package bench

import (
	"slices"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// A churnCollector finds the keys that have a record on another partition than today.
//
// A run of a minute has records of only a few of a million keys, and mostly of the large ones. So the collector also
// asks the router where the other keys would go. The share is then that of all keys, as in a plan.
type churnCollector struct {
	stream      *sharedStream
	today       []partition.Placement // by key
	seen, moved []bool                // by key; nil if the router alone shows where every key goes
}

func newChurnCollector(t *trial) *churnCollector {
	c := &churnCollector{stream: t.stream, today: t.stream.placements(t.spec.Topic.Client, t.spec.PartitionsToday)}
	phases := t.producers.phases
	for key := range c.today {
		if _, known := c.knownMove(&phases[0], key); !known || len(phases) > 1 {
			c.seen = make([]bool, len(c.today))
			c.moved = make([]bool, len(c.today))
			break
		}
	}
	return c
}

// differs reports whether a slot is another place than the key has today. The slots of other topics follow those of
// the main topic, so such a slot can have the number of today's partition if today's topic is larger.
func (c *churnCollector) differs(p *phase, key int, slot int32) bool {
	home, _ := c.today[key].Partition()
	return int(slot) != home || int(slot) >= p.partitions
}

// knownMove reports whether a key moves, if the router can tell that without any record.
func (c *churnCollector) knownMove(p *phase, key int) (moves, known bool) {
	if slot, fixed := partition.FixedSlot(p.router, key); fixed {
		p.check(int32(key), slot)
		return c.differs(p, key, slot), true
	}
	slots, _ := salting.Parts(p.router, key)
	return slices.ContainsFunc(slots, func(slot int32) bool { return c.differs(p, key, slot) }), len(slots) > 0
}

// add observes records that were routed during a phase.
func (c *churnCollector) add(p *phase, keys, slots []int32) {
	if c.seen == nil {
		return
	}
	for i, key := range keys {
		if key != partition.NullKey {
			c.seen[key] = true
			c.moved[key] = c.moved[key] || c.differs(p, int(key), slots[i])
		}
	}
}

// share returns the share of the keys that move, or nil if today's client gives no key a partition. It changes the state
// of the last router, so the run must be over.
func (c *churnCollector) share(last *phase, dropsKeys bool) *float64 {
	var keys, moved float64
	probe := partition.Batch{Time: []int64{c.stream.Duration()}, Key: []int32{0}, Bytes: []int32{1}, Source: []int32{0}}
	slot := []int32{0}
	for key, today := range c.today {
		if !today.Decided() {
			continue
		}
		keys++
		moves, known := c.knownMove(last, key)
		if !known && !c.seen[key] {
			probe.Key[0] = int32(key)
			if c.stream.tenants != nil {
				tenant, _ := c.stream.tenants.Owner(key)
				probe.Tenant = append(probe.Tenant[:0], tenant)
			}
			last.route(&probe, slot)
			probe.First++
			moves = c.differs(last, key, slot[0])
		}
		// Without its key, a record reaches the key's partition only by chance.
		if moves || dropsKeys || c.moved != nil && c.moved[key] {
			moved++
		}
	}
	return finite(moved / keys)
}
