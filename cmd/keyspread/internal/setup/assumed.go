package setup

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// Balance, ordering loss and churn depend only on the ratio of the topic's rate to the consumers' speed. So a comparison
// needs neither rate, if it assumes that ratio and says so.

// HalfBusy is the assumed mean utilisation. Even keys are then well within the target, so any excess comes from the skew.
const HalfBusy = 0.5

// assumedThroughput is that of one consumer, in records per second, if the topic's rate is unknown too. Mainly the reordered
// share depends on it: for a key with 25% of the traffic, chosen salts reorder 14% at 10/s, 20% here, and 29% at 100,000/s.
const assumedThroughput = 1000

// denseTrace is the rate for each consumer, in records per second, from which a trace keeps its own rate. That is 120 records
// in a minute. With fewer, chance alone could take a consumer from 50% to the target in some minute of a day.
const denseTrace = 2

// AssumedRates take the place of the consumers' speed, which the user has not stated. They hold for the first partition count and
// the first value of a sweep, before any growth.
type AssumedRates struct {
	PeakRate     units.Rate
	KnownPeak    bool // the topic's rate is stated or measured
	ConsumerRate units.Rate
	Consumers    int // that have a partition
	threads      int // in each of those
}

// assumeRates makes the consumers half busy at today's peak, on the first count, unless their speed is known. A setup that
// already has Assumed keeps those rates, which would otherwise follow the values of a sweep.
func (s *Setup) assumeRates() error {
	if s.Speed.Known() {
		return nil
	}
	if s.Assumed == nil {
		consumers := min(cmp.Or(s.Consumers.V, math.MaxInt), s.Count()) // Any others have no partition.
		peak, known := s.Rate.V.Rate, true
		if !s.Rate.Known() {
			var err error
			if peak.PerSecond, err = bench.RecordedPeak(s.Input.Traffic, s.Input.Topic, s.Window.V); err != nil {
				return s.Explain(err)
			}
			if peak.PerSecond < denseTrace*float64(consumers) {
				peak.PerSecond, known = HalfBusy*float64(consumers)*assumedThroughput, false
			}
		}
		speed := units.Rate{PerSecond: peak.PerSecond / (HalfBusy * float64(consumers)), Bytes: peak.Bytes}
		s.Assumed = &AssumedRates{PeakRate: peak, KnownPeak: known, ConsumerRate: speed, Consumers: consumers, threads: max(1, s.Threads.V)}
	}
	a := s.Assumed
	s.Speed.V = Speed{Rate: a.ConsumerRate, OfThread: true}
	s.Speed.V.PerSecond /= float64(a.threads)
	if !a.KnownPeak {
		s.Rate.Offer(Rate{Rate: a.PeakRate}, Default)
	}
	return cmp.Or(s.ConvertRate(s.Unit()), s.checkOverrides())
}

// withoutLimits returns the properties of an assumed consumer. That is very slow for a quiet topic, and very fast for a busy
// one. With Kafka's defaults, the assumption alone would then cause evictions, or waits for fetches.
func withoutLimits() scenario.Properties {
	highest := fmt.Sprint(math.MaxInt32)
	return scenario.Properties{"max.poll.interval.ms": highest, "max.partition.fetch.bytes": highest, "fetch.max.bytes": highest}
}

// keepsLoad has the parts of a scenario that change neither the total load nor the capacity.
var keepsLoad = []string{
	"name", "question", "seed", "strategies", "topic.client", "topic.keyEncoding", "kafka.consumer.auto.offset.reset",
	"consumers.assignor", "consumers.target", "consumers.service.distribution",
	"workload.users", "workload.key", "workload.topKey", "workload.tenants", "workload.topTenant", "workload.order",
	"workload.others", "workload.nullShare", "workload.producers", "workload.duration", "workload.warmup",
}

// checkOverrides refuses a value of --set or --sweep with which the consumers may no longer be half busy.
func (s *Setup) checkOverrides() error {
	for _, path := range s.Edits.Paths() {
		if slices.ContainsFunc(keepsLoad, func(part string) bool { return strings.HasPrefix(path, part) }) {
			continue
		}
		example := fmt.Sprintf("--consumer-rate %s", s.Assumed.ConsumerRate)
		if !s.Assumed.KnownPeak {
			example = fmt.Sprintf("--rate %.0f/s %s", s.Assumed.PeakRate.PerSecond, example)
		}
		return exit.Usagef("the effect of %s depends on the real rates; add yours, as in %s", path, example)
	}
	return nil
}
