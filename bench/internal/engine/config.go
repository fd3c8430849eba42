package engine

import (
	"cmp"
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/routers"
)

// A Config describes the topics and their consumers. Times are in nanoseconds since the start of
// the run.
type Config struct {
	Layout   routers.Layout    // initial topics; Layout[0].Consumers is ignored
	Members  int               // consumers in the main group, which reads every topic without a dedicated group
	Assignor Assignor          // nil means [RoundRobin]
	Service  sim.Service       // processing time of a record on one thread
	Speeds   []sim.SpeedChange // members that slow down or speed up
	Stops    []sim.Stop        // members that pause, crash or leave
	Resizes  []sim.Resize      // in time order

	// Producers each learn of a resize at their own moment; see [Config.ProducersSee]. 0 means 1.
	Producers int

	// ParallelPartitions gives each partition a thread of its own. Otherwise one thread reads all partitions of a
	// consumer.
	ParallelPartitions bool

	// Fair enables fair queuing: a consumer shares its processing time between tenants and may
	// pick any record in its buffer. It cannot be combined with resizes or rebalances.
	Fair *FairQueue

	// Quota throttles tenants at the consumers. It has the same restrictions as Fair.
	Quota *ConsumerQuota

	// Kafka selects the Kafka client model. If it is nil, each consumer thread is an ideal FIFO queue.
	Kafka *sim.Kafka

	// Window is the period in ns over which [ServerLoad.Utilisation] is averaged. It is rounded up to whole seconds,
	// and 0 means [DefaultWindow]. Records that arrive during the first Warmup ns do not count.
	Window, Warmup int64
	// HotKeys are those whose part of the utilisation [Sim.Usages] reports. There can be up to 255.
	HotKeys []int
	// StepEnds, if set, divide the run into the steps of [ServerUsage.Steps]. The times are in ns, and ascend.
	StepEnds []int64

	Seed     uint64 // seed for service times
	Duration int64  // length of the traffic, above 0; any remaining backlog is processed afterwards
}

// A FairQueue lets the tenants of each server take turns.
type FairQueue struct {
	Quantum int64 // processing time that a tenant gets per turn, in ns; above 0

	// Buffer is the most unfinished records that a server holds, at least 1. It includes the record in progress, and the
	// records that [Config.Quota] throttles. Further records wait in order, whatever their tenant. With
	// ParallelPartitions, each partition's thread has a buffer of this size.
	Buffer int
}

// An Assignor returns the owner of each slot, or -1 for none. members is the size of the main
// group. Members are numbered from 0: the main group first, then each topic's own group. An owner
// must be present and belong to the group that reads the topic.
type Assignor func(layout routers.Layout, members int, present []bool) []int32

func configErrorf(field, problem string, values ...any) error {
	return finding.Invalid(field, "", problem, values...)
}

// Limits of a [Config].
const (
	// maxTime is 73 years in ns. A backlog may drain until twice that time, and a duration can still be added to such a
	// time without overflow or a collision with [Unknown].
	maxTime = math.MaxInt64 / 4
	// speedUnit is the normal speed. Speeds are whole millionths, so that completion times need no floating point.
	speedUnit = 1_000_000
	// maxFactor and maxMembers are far above any real group. They catch mistakes in the input.
	maxFactor  = 1000
	maxMembers = 1 << 20
)

// check validates all fields once, so that the loops over records need no checks. The layouts come before the changes,
// because they determine which members exist.
func (c *Config) check() error {
	if c.Duration <= 0 || c.Duration > maxTime {
		return configErrorf("Duration", "%d ns must be from 1 to %d", c.Duration, int64(maxTime))
	}
	if c.Members < 1 || c.Members > maxMembers {
		return configErrorf("Members", "%d must be from 1 to %d", c.Members, maxMembers)
	}
	if c.Fair != nil && c.Fair.Buffer < 1 {
		return configErrorf("Fair.Buffer", "the fair queue's buffer of %d records must be at least 1", c.Fair.Buffer)
	}
	if err := c.checkLayouts(); err != nil {
		return err
	}
	return cmp.Or(checkService(c.Service), c.checkKafka(), c.checkChanges())
}

// checkLayouts checks the topics and their resizes.
func (c *Config) checkLayouts() error {
	if c.Layout.Slots() < 1 {
		return configErrorf("Layout", "the layout has no partitions")
	}
	for i, t := range c.Layout {
		if t.Partitions < 1 || t.Consumers < 0 || t.Consumers > maxMembers {
			return configErrorf(fmt.Sprintf("Layout[%d]", i), "invalid topic with %d partitions and %d consumers", t.Partitions,
				t.Consumers)
		}
	}
	if n := totalMembers(c.Layout, c.Members); n > maxMembers {
		return configErrorf("Layout", "the topics have %d consumers in total; the limit is %d", n, maxMembers)
	}
	// Kafka cannot remove partitions. The simulator also relies on that: it numbers slots by the final layout, which
	// must contain every earlier one. Topics and their groups are fixed, because members are numbered once.
	before, at := c.Layout, int64(0)
	for i, g := range c.Resizes {
		field := fmt.Sprintf("Resizes[%d]", i)
		if g.At <= at {
			return configErrorf(field+".At", "%d ns must be after %d", g.At, at)
		}
		if g.Migration < sim.AtOnce || g.Migration > sim.NewTopic {
			return configErrorf(field+".Migration", "%d is unknown", int(g.Migration))
		}
		if len(g.Layout) != len(before) {
			return configErrorf(field+".Layout", "the number of topics cannot change (%d, was %d)", len(g.Layout), len(before))
		}
		for j, t := range g.Layout {
			if t.Partitions < before[j].Partitions {
				return configErrorf(field+".Layout", "topic %d shrinks from %d to %d partitions; partitions can only be added",
					j, before[j].Partitions, t.Partitions)
			}
			if t.Consumers != before[j].Consumers {
				return configErrorf(field+".Layout", "the consumer count of topic %d cannot change (%d, was %d)", j, t.Consumers,
					before[j].Consumers)
			}
		}
		before, at = g.Layout, g.At
	}
	return nil
}

// checkChanges checks the speed changes and stops.
func (c *Config) checkChanges() error {
	members := totalMembers(c.Layout, c.Members)
	for i, s := range c.Speeds {
		field := fmt.Sprintf("Speeds[%d]", i)
		switch {
		case s.Member < 0 || s.Member >= members:
			return configErrorf(field+".Member", "%d must be from 0 to %d", s.Member, members-1)
		case s.At < 0 || s.At > maxTime:
			return configErrorf(field+".At", "%d ns must be from 0 to %d", s.At, int64(maxTime))
		// The negated form also rejects NaN. A smaller factor could round to a speed of 0, which means stopped.
		case !(s.Factor >= 1.0/speedUnit && s.Factor <= maxFactor):
			return configErrorf(field+".Factor", "%g must be from 0.000001 to %d", s.Factor, maxFactor)
		}
	}
	for i, s := range c.Stops {
		field := fmt.Sprintf("Stops[%d]", i)
		switch {
		case s.Member < 0 || s.Member >= members:
			return configErrorf(field+".Member", "%d must be from 0 to %d", s.Member, members-1)
		case s.From < 0 || s.From > maxTime:
			return configErrorf(field+".From", "%d ns must be from 0 to %d", s.From, int64(maxTime))
		case s.To == 0 && !s.Rebalance:
			return configErrorf(field+".To",
				"consumer %d never restarts, so its partitions are never read; set an end time or enable rebalance", s.Member)
		case s.To != 0 && s.To <= s.From || s.To > maxTime:
			return configErrorf(field+".To", "%d ns must be after %d and at most %d", s.To, s.From, int64(maxTime))
		case s.SessionTimeout < 0 || s.SessionTimeout > maxTime:
			return configErrorf(field+".SessionTimeout", "%d ns must be from 0 to %d", s.SessionTimeout, int64(maxTime))
		}
		// Stops that overlap or touch would leave it open which one decides the member's return. To is 0 for never.
		for _, other := range c.Stops[:i] {
			if other.Member == s.Member && (other.To == 0 || s.From <= other.To) && (s.To == 0 || other.From <= s.To) {
				return configErrorf(field, "consumer %d is already stopped at that time", s.Member)
			}
		}
	}
	return nil
}

// DefaultWindow is one minute, in ns. A consumer's backlog absorbs shorter bursts before anyone is paged for them.
const DefaultWindow = 60 * second
