package bench

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
)

// Limits for the number of timings. The budgets are in records per strategy.
const (
	maxTimings    = 31
	changeTimings = 3 // the typical case and both extremes of data loss
	changeBudget  = 4_000_000
	steadyBudget  = 400_000 // Without a change, timing matters little, and only for a small backlog.
)

// timings returns how many values of [sim.Timing] to simulate. The number is odd, so that a median
// is the result of a run.
func (o RunOptions) timings(s *scenario.Scenario) int {
	t, err := s.Traffic()
	if err != nil || s.Consumers.Model == scenario.FIFO { // Run reports the error.
		return 1
	}
	// A key costs about as much as a record, and a partition as much as its row of watched keys.
	cost := t.Records() + float64(t.Users.Count+s.MaxPartitions()*metrics.MaxWatchedKeys)
	if t.Keys != nil {
		cost += float64(t.Keys.Len())
	}
	n := steadyBudget / cost
	if s.Rebalances() {
		n = max(changeBudget/cost, changeTimings)
	}
	return int(min(n, float64(cmp.Or(o.maxTimings, maxTimings)))) | 1
}

// configureGroup applies the strategies that change the consumers instead of the placement.
func configureGroup(c *sim.Config, s strategy.Strategy) {
	if c.Kafka == nil {
		return
	}
	switch s := s.(type) {
	case *strategy.Threads:
		c.Kafka.Concurrency, c.Kafka.Buffer = s.Count, s.Buffer
	case *strategy.ShareGroup:
		c.Kafka.Share = true
		c.Members = cmp.Or(s.Consumers, c.Members)
	}
}

// setDelivery adds the results of the Kafka model.
func (t *trial) setDelivery(r *Result) {
	stats, k := t.sim.KafkaStats(), t.config.Kafka
	warn := func(format string, values ...any) { r.Warnings = append(r.Warnings, fmt.Sprintf(format, values...)) }
	resizes := t.config.Resizes
	grows := len(resizes) > 0 && resizes[0].Migration == sim.AtOnce
	if stats == nil {
		if grows {
			warn("Ideal queues cannot lose records, but real consumers can when partitions are added. " +
				`See "keyspread guide kafka-model".`)
		}
		return
	}
	r.DuplicateRecords, r.LostRecords = new(int(stats.Duplicates)), new(int(stats.Lost))
	if !k.Share {
		r.CommittedLagMax, r.Evictions = new(int(stats.CommittedLagMax)), new(int(stats.Evictions))
	} else if t.config.Members <= t.spec.partitions {
		warn("No partition is shared, because the share group has no more consumers than partitions.")
	}
	bottleneck := func(busy int64, text string) {
		load := float64(busy) / float64(t.stream.Duration())
		r.LoadMax, r.UtilisationMax = max(r.LoadMax, load), max(r.UtilisationMax, load)
		if load > 1 {
			warn(text, units.FormatPercent(load))
		}
	}
	bottleneck(stats.KeyWorkMax, "The busiest key needs %s of one thread, so more threads cannot help it.")
	bottleneck(stats.FetchBoundMax, "Fetches are too small: with the wait for them, a consumer's utilisation is %s. "+
		"Raise kafka.consumer.max.partition.fetch.bytes.")
	if stats.LockLimited > r.Records/100 {
		warn("Consumers are idle because a partition has too few record locks. Lower kafka.consumer.max.poll.records.")
	}
	if stats.ExpiredLocks > 0 {
		r.DuplicateRecords = nil
		warn("The locks of %s expire during processing. Their redelivery is not simulated. "+
			"Lower kafka.consumer.max.poll.records.",
			units.Plural(stats.ExpiredLocks, "record"))
	}
	if r.Livelock = stats.Livelock; r.Livelock {
		warn("The group never recovers: each poll exceeds max.poll.interval.ms, so nothing is committed. " +
			"Latencies and duplicates are lower bounds.")
		r.IncompleteLatencies = slices.DeleteFunc(metrics.Names(), func(name string) bool {
			return !strings.HasPrefix(name, "latency") && name != "tenantP99MaxSeconds"
		})
	}
	if !grows {
		return
	}
	refresh := k.ProducerMetadataAge
	if k.Protocol != sim.ServerSide {
		refresh = max(refresh, k.ConsumerMetadataAge)
	}
	if needed := resizes[len(resizes)-1].At + refresh; needed > t.stream.Duration() {
		warn("Clients see new partitions up to %s late (metadata.max.age.ms). The run can end before that, so it "+
			"understates loss and reordering. Make it last longer than %s.",
			units.FormatSeconds(seconds(refresh)), units.Duration(needed))
	}
}

// Highest returns the upper end of a metric's range over all runs, or 0 if it has no value.
func (r *Result) Highest(metric string) float64 {
	if interval, ok := r.Intervals[metric]; ok {
		return interval[1]
	} else if value := r.Value(metric); value != nil {
		return *value
	}
	return 0
}

// warnOfDelivery adds the warnings that apply if any of the runs lost records or evicted a consumer.
func (r *Result) warnOfDelivery() {
	if r.Highest("lostRecords") > 0 {
		r.Warnings = append(r.Warnings, "Records on the new partitions can be lost. "+
			"To prevent this, set kafka.consumer.auto.offset.reset=earliest.")
	}
	if r.Highest("evictions") > 0 {
		r.Warnings = append(r.Warnings, "Consumers are evicted because a poll takes longer than max.poll.interval.ms. "+
			"Raise it, or lower kafka.consumer.max.poll.records.")
	}
}
