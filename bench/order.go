package bench

import (
	"cmp"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
)

// An orderCollector measures reordering within each key, user or tenant.
type orderCollector struct {
	stream  *sharedStream
	order   *collect.Order
	members keyMembers
	merged  *traffic.Traffic // nil unless a key can stand for several
}

// newOrderCollector tracks only the keys that mayReorder accepts, or all if it is nil.
func newOrderCollector(d *deployment, slots int, mayReorder func(key int) bool) *orderCollector {
	c := &orderCollector{stream: d.stream}
	if t := d.experiment.Traffic; hasMergedKeys(t, d.stream) {
		c.merged, c.members = t, newKeyMembers(d.stream.keys.Len(), t.Keys, mayReorder)
	}
	entities, tracked := cmp.Or(d.stream.Entities(), d.stream.keys.Len()), mayReorder
	if mayReorder != nil && c.members.further() > 0 {
		tracked = func(entity int) bool { return entity >= entities || mayReorder(entity) }
	}
	c.order = collect.NewOrder(entities+c.members.further(), slots, tracked)
	return c
}

// Arrive implements engine.Observer.
func (c *orderCollector) Arrive(b *routers.Batch, slots []int32, begun, done []int64) {
	c.order.Arrive(c.members.label(b), slots, begun, done)
}

// Resolve implements engine.Observer.
func (c *orderCollector) Resolve(b *routers.Batch, slots []int32, begun, done []int64) {
	c.order.Resolve(c.members.label(b), slots, begun, done)
}

// Finish implements engine.Observer.
func (c *orderCollector) Finish() { c.order.Finish() }

// mayReorder returns a function that reports whether a deployment can reorder a key's records, or nil if it can reorder
// those of any key.
//
// Tracking order takes memory for each key, and a key that stays on one partition and in one queue cannot be reordered.
// With plain key hashing, that saves tracking any key.
func mayReorder(d *deployment) func(key int) bool {
	byKey := d.stream.Entities() == 0
	resized := len(d.producers.phases) > 1
	// A user or a tenant can have keys on several partitions, and a resize can move any key.
	if !byKey || resized {
		return nil
	}
	return func(key int) bool {
		if d.config.Kafka != nil && d.config.Kafka.Share {
			return true
		}
		if d.config.Fair != nil {
			if _, oneTenant := d.stream.tenants.Owner(key); !oneTenant {
				return true // Its records are in several fair queues.
			}
		}
		return routers.SplitsKey(d.producers.phases[0].router, key)
	}
}

// maxWorstKeys is the length of Result.WorstKeys. They are examples, and the metrics count all keys.
const maxWorstKeys = 5

func (c *orderCollector) fill(r *Result) {
	o := c.order
	r.ReorderedShare = o.ReorderedShare()
	r.ReorderedRecords = o.Reordered()
	r.KeysReordered = o.EntitiesReordered()
	r.ResequencerMax = o.ResequencerMax()
	r.ResequencerMeanSeconds = seconds(o.DelayMean())
	r.ResequencerMaxSeconds = seconds(o.DelayMax())

	fanout := o.Fanout()
	if c.merged != nil {
		fanout.Entities = max(fanout.Split, c.members.keysSent(c.merged, fanout.Entities))
	}
	r.Keys = fanout.Entities
	r.FanOutMax = fanout.Max
	r.FanOutMean = fanout.MeanOfAll()
	r.OrderedKeyShare = fanout.OrderedShare()

	r.WorstKeys = []ReorderedKey{}
	for _, w := range o.Worst(maxWorstKeys) {
		r.WorstKeys = append(r.WorstKeys, ReorderedKey{
			Key: c.entityName(w.Entity), Records: w.Records, Reordered: w.Reordered,
			ResequencerMax: w.ResequencerMax, FanOut: o.FanoutOf(w.Entity),
		})
	}
}

// entityName returns the name of the key, user or tenant whose ordering is measured.
func (c *orderCollector) entityName(i int) partition.Name {
	if c.stream.Entities() > 0 {
		return partition.KeyName(c.stream.EntityName(i))
	}
	return c.stream.keyName(c.members.keyOf(i))
}

// A changeCollector measures what each [Change] costs.
type changeCollector struct {
	migration sim.Migration
	costs     []ChangeCost              // with what is known before the run
	stats     []*collect.MigrationStats // one per change
}

func newChangeCollector(config *engine.Config, e *Experiment) *changeCollector {
	c := &changeCollector{migration: e.Migration}
	resize := 0
	for _, change := range e.Changes {
		effective := int64(change.At)
		cost := ChangeCost{AtSeconds: seconds(effective), Partitions: change.Partitions, Consumers: change.Consumers}
		// Keys move when the producers see the new partitions, which can be minutes after their creation.
		if change.Partitions > 0 {
			seen := config.ProducersSee(resize)
			effective = slices.Min(seen)
			cost.LastProducerSeconds = seconds(slices.Max(seen))
			cost.GroupSeconds = seconds(config.ConsumersSee(resize))
			resize++
		}
		cost.EffectiveSeconds = seconds(effective)
		c.costs = append(c.costs, cost)
		c.stats = append(c.stats, collect.NewMigrationStats(effective))
	}
	return c
}

func (c *changeCollector) fill(r *Result) {
	r.Changes = c.costs
	var pause float64
	for i, stats := range c.stats {
		cost := &r.Changes[i]
		cost.Backlog = stats.Backlog()
		cost.BacklogSeconds = seconds(stats.Drained() - stats.At())
		if cost.Partitions == 0 { // Only adding partitions holds records back.
			continue
		}
		switch c.migration {
		case sim.DrainFirst:
			cost.Held = int(stats.SentWhileDraining())
			cost.PauseSeconds = cost.BacklogSeconds
		case sim.NewTopic:
			held, longest := stats.Blocked()
			cost.Held = int(held)
			cost.PauseSeconds = seconds(longest)
		}
		pause = max(pause, cost.PauseSeconds)
		r.PauseSeconds = &pause
	}
}
