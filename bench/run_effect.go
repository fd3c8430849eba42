package bench

import (
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// compareWithClient routes a batch as the client would, until a strategy places a record
// differently for the first time.
func (c *trial) compareWithClient(b *partition.Batch, slots []int32) {
	plain := c.phases[c.phase].clientRouter
	if plain == nil {
		return
	}
	c.clientSlots = slices.Grow(c.clientSlots[:0], len(slots))[:len(slots)]
	plain.Route(b, c.clientSlots)
	if !slices.Equal(slots, c.clientSlots) {
		c.rerouted = true
		for i := range c.phases {
			c.phases[i].clientRouter = nil
		}
	}
}

// isKeyHash reports whether the strategy is meant to do what the client does.
func (c *trial) isKeyHash() bool {
	_, is := c.spec.Value.(*KeyHash)
	return is
}

// noEffectWarnings returns warnings about a strategy, or parts of it, that change nothing.
func (c *trial) noEffectWarnings(r *Result) (warnings []string) {
	if c.isKeyHash() || r.Records == 0 {
		return nil
	}
	warn := func(applies bool, text string) {
		if applies {
			warnings = append(warnings, text)
		}
	}
	throttled := c.quotaStats != nil && slices.ContainsFunc(c.quotaStats.tenants, func(h metrics.HeldUp) bool { return h.All() > 0 })
	noHotKey := r.HotKeys != nil && *r.HotKeys == 0
	if !c.rerouted && !throttled && !c.sim.Reordered() {
		text := "the strategy has no effect: every record is placed and processed as with key-hash"
		if noHotKey {
			text = "no key is hot, so " + text
		}
		return []string{text}
	}
	warn(noHotKey, "no key is hot, so the handling of hot keys has no effect")
	warn(c.quotaStats != nil && !throttled, "the quota has no effect: no tenant exceeds it")
	warn(c.fair && !c.sim.Reordered(), "fair queuing has no effect: every consumer processes its records in arrival order")
	warn(c.rerouted && len(c.sim.Servers()) == 1, "placement has no effect on latency: one consumer reads all partitions")
	shard, is := c.spec.Value.(*ShuffleShard)
	warn(is && shard.Partitions >= len(r.Load), "shuffle sharding has no effect: every tenant uses all partitions")
	return warnings
}
