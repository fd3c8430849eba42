package bench

import (
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// compareWithClient routes a batch as the client would, until a strategy places a record
// differently for the first time.
func (c *cell) compareWithClient(b *partition.Batch, slots []int32) {
	plain := c.phases[c.now].plain
	if plain == nil {
		return
	}
	c.plainSlots = slices.Grow(c.plainSlots[:0], len(slots))[:len(slots)]
	plain.Route(b, c.plainSlots)
	if !slices.Equal(slots, c.plainSlots) {
		c.rerouted = true
		for i := range c.phases {
			c.phases[i].plain = nil
		}
	}
}

// isBaseline reports whether the strategy is meant to do what the client does.
func (c *cell) isBaseline() bool {
	_, is := c.job.Value.(*KeyHash)
	return is
}

// ineffective returns warnings about a strategy, or parts of it, that change nothing.
func (c *cell) ineffective(r *Result) (warnings []string) {
	if c.isBaseline() || r.Records == 0 {
		return nil
	}
	warn := func(applies bool, text string) {
		if applies {
			warnings = append(warnings, text)
		}
	}
	throttled := c.heldUp != nil && slices.ContainsFunc(c.heldUp.tenants, func(h metrics.HeldUp) bool { return h.All() > 0 })
	noHotKey := r.HotKeys != nil && *r.HotKeys == 0
	if !c.rerouted && !throttled && !c.sim.Reordered() {
		text := "the strategy has no effect: every record is placed and processed as with key-hash"
		if noHotKey {
			text = "no key is hot, so " + text
		}
		return []string{text}
	}
	warn(noHotKey, "no key is hot, so the handling of hot keys has no effect")
	warn(c.heldUp != nil && !throttled, "the quota has no effect: no tenant exceeds it")
	warn(c.fair && !c.sim.Reordered(), "fair queuing has no effect: every consumer processes its records in arrival order")
	warn(c.rerouted && len(c.sim.Servers()) == 1, "placement has no effect on latency: one consumer reads all partitions")
	shard, is := c.job.Value.(*ShuffleShard)
	warn(is && shard.Partitions >= len(r.Load), "shuffle sharding has no effect: every tenant uses all partitions")
	return warnings
}
