package engine

import (
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/routers"
)

// The typical timing and the extremes come first, so that three timings already span the range. With
// auto.offset.reset=latest, a group loses what producers write to a new partition before the group reads it.
const (
	typical   sim.Timing = 0
	mostLoss  sim.Timing = 1
	leastLoss sim.Timing = 2
)

// midInterval is the phase of every timer in Timing 0. Half an interval is the mean wait for a periodic timer, so a run
// with a single timing shows the typical case.
const midInterval = 0.5

// timerPhase returns a fraction in [0, 1). Multiples of an irrational step are equidistributed (Weyl's theorem), so a few
// timings cover the interval more evenly than random numbers would.
//
// Each kind of timer has its own step: the golden ratio, √2, √3 or √7. None is a rational combination of the others, so
// the phases of different timers do not move together.
func timerPhase(t sim.Timing, start, step float64) float64 {
	// The outer conversion forbids a fused multiply-add, which would round differently on some processors.
	_, fraction := math.Modf(start + float64(float64(t)*step))
	return fraction
}

// producerPhase returns when producer p of n first refreshes its metadata after the first resize, as a fraction of its
// refresh interval. Producers have started at different times, so their timers are independent.
func producerPhase(k *sim.Kafka, p, n int) float64 {
	t := k.Timing
	switch {
	case t == typical: // These are the means of n sorted random fractions.
		return float64(p+1) / float64(n+1)
	case t == mostLoss && k.ResetLatest: // Producers that were deployed together come close to this.
		return 0
	case t == mostLoss:
		// The records of early producers are then late instead of lost, and are overtaken only while another producer
		// still writes to the old partitions. So the producers span the whole interval, and the square makes most early.
		rank := float64(p) / float64(max(1, n-1))
		return rank * rank
	case t == leastLoss:
		return 1
	case p == 0:
		return timerPhase(t, midInterval, math.Phi)
	}
	const stream = 301 // Any number will do that no other use of routers.Draw has.
	return float64(routers.Draw(uint64(t), stream, 0, p)) / (1 << 64)
}

// groupPhase is like producerPhase for the leader of a group.
func groupPhase(t sim.Timing) float64 {
	switch t {
	case mostLoss:
		return 1
	case leastLoss:
		return 0
	}
	return timerPhase(t, midInterval, math.Sqrt2)
}

// A timer fires at the time first, and then every period, in ns. With a period of 0, it is always due from first on.
type timer struct{ first, period int64 }

// newTimer returns a timer that first fires the fraction phase of a period after from.
func newTimer(from, period int64, phase float64) timer {
	return timer{from + int64(phase*float64(period)), period}
}

// next returns the first time, no earlier than t, at which the timer fires. Computing that time spares the simulation
// an event for every firing that changes nothing.
func (r timer) next(t int64) int64 {
	if t <= r.first || r.period == 0 {
		return max(t, r.first)
	}
	return r.first + (t-r.first+r.period-1)/r.period*r.period
}

// groupTimer returns a timer that all members share, because a rebalance restarts their timers
// together. Different steps give independent phases.
func groupTimer(t sim.Timing, period int64, step float64) timer {
	// The group was already running before time 0, so the timer starts one period earlier.
	return newTimer(-period, period, timerPhase(t, midInterval, step))
}

// ProducersSee returns when each producer starts to use the layout of c.Resizes[i]. In the Kafka model,
// that is the producer's next metadata refresh, unless the migration restarts all of them.
func (c *Config) ProducersSee(i int) []int64 {
	at := slices.Repeat([]int64{c.Resizes[i].At}, max(1, c.Producers))
	if k := c.Kafka; k != nil && c.Resizes[i].Migration == sim.AtOnce {
		// Nothing tells a producer of new partitions, so it uses the old count for up to metadata.max.age.ms. One timer
		// serves all resizes. Its phase counts from the first resize, so that the extreme timings are exact.
		for p := range at {
			phase := producerPhase(k, p, len(at))
			at[p] = newTimer(c.Resizes[0].At, k.ProducerMetadataAge, phase).next(at[p])
		}
	}
	return at
}

// firstUses returns, for each resize, when the first producer starts to use its layout.
func (c *Config) firstUses() (times []int64) {
	for i := range c.Resizes {
		times = append(times, slices.Min(c.ProducersSee(i)))
	}
	return times
}

// ConsumersSee returns when the groups learn of c.Resizes[i].
//
// A classic group depends on its leader's next metadata refresh. With KIP-848 the coordinator sees the partitions
// itself, and a migration other than AtOnce restarts the clients, so neither has a delay here.
func (c *Config) ConsumersSee(i int) int64 {
	at := c.Resizes[i].At
	if k := c.Kafka; k != nil && k.Protocol != sim.ServerSide && c.Resizes[i].Migration == sim.AtOnce {
		at = newTimer(c.Resizes[0].At, k.ConsumerMetadataAge, groupPhase(k.Timing)).next(at)
	}
	return at
}

// checkKafka rejects settings that the model cannot run, or would silently ignore.
func (c *Config) checkKafka() error {
	k := c.Kafka
	if k == nil {
		return nil
	}
	// Most minimums guarantee progress. For example, a poll of 0 records or a full buffer of size 0 would never
	// advance. MaxPollInterval is the longest gap between ticks, so it cannot be shorter than a tick.
	for _, f := range []struct {
		name       string
		value, min int64
	}{
		{"Delay", k.Delay, 1}, {"Linger", k.Linger, 0}, {"BatchBytes", k.BatchBytes, 1},
		{"ProducerMetadataAge", k.ProducerMetadataAge, 0},
		{"ConsumerMetadataAge", k.ConsumerMetadataAge, 0}, {"MaxPollRecords", k.MaxPollRecords, 1},
		{"MaxPollInterval", k.MaxPollInterval, tick}, {"PartitionFetchBytes", k.PartitionFetchBytes, 0},
		{"FetchBytes", k.FetchBytes, 0}, {"FetchMinBytes", k.FetchMinBytes, 0}, {"FetchWait", k.FetchWait, 0},
		{"CommitInterval", k.CommitInterval, 0}, {"Heartbeat", k.Heartbeat, 1}, {"RecordLocks", k.RecordLocks, 1},
		{"LockDuration", k.LockDuration, 1}, {"Concurrency", int64(k.Concurrency), 0},
		{"Buffer", int64(k.Buffer), int64(min(1, k.Concurrency))},
	} {
		const limit = math.MaxInt32 * (second / 1000) // Kafka's limit for most durations
		if f.value < f.min || f.value > limit {
			return configErrorf("Kafka."+f.name, "%d must be from %d to %d", f.value, f.min, int64(limit))
		}
	}
	for _, r := range c.Resizes {
		if r.Migration != c.Resizes[0].Migration {
			return configErrorf("Resizes", "the Kafka model needs the same migration for all resizes")
		}
	}
	if (k.Share || k.Concurrency > 0) && c.ParallelPartitions {
		return configErrorf("ParallelPartitions", "parallel partitions cannot be combined with share groups or threads")
	}
	if k.Concurrency > 0 && (c.Fair != nil || c.Quota != nil) {
		return configErrorf("Kafka.Concurrency",
			"threads cannot be combined with fair queuing or a quota at the consumers")
	}
	return nil
}
