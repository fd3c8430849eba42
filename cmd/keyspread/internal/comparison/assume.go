package comparison

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// Balance, split traffic and churn depend only on the ratio of the topic's rate to the consumers' speed. So a comparison
// needs neither rate, if it assumes that ratio and says so.

// HalfBusy is the assumed mean utilisation. Even keys are then well within the limit, so any excess comes from the skew.
const HalfBusy = 0.5

// assumedThroughput is that of one consumer, in records per second, if the topic's rate is unknown too. Mainly the reordered
// share depends on it: for a key with 25% of the traffic, chosen salts reorder 14% at 10/s, 20% here, and 29% at 100,000/s.
const assumedThroughput = 1000

// denseTrace is the rate for each consumer, in records per second, from which a trace keeps its own rate. That is 120 records
// in a minute. With fewer, chance alone could take a consumer from 50% to the limit in some minute of a day.
const denseTrace = 2

// assumeRates makes the consumers half busy at today's peak, on the first count.
func (o *Request) assumeRates(in *formats.Input) error {
	d := &o.Demand
	d.By = cmp.Or(d.By, placement.Records)
	consumers := float64(min(cmp.Or(d.Consumers, math.MaxInt), o.Partitions[0])) // Any others have no partition.
	o.Assumed = &scenario.Assumption{Utilisation: HalfBusy}
	o.Assumed.Varies = in.Traffic.Timeline != nil || d.PeakFactor > 1
	peak := d.PeakRate
	if peak == 0 {
		var err error
		if peak, err = bench.RecordedPeak(in.Traffic, in.Topic, o.Source.Options().Files.Windows.Window); err != nil {
			return o.Explain(err)
		}
		if peak < denseTrace*consumers {
			peak = HalfBusy * consumers * assumedThroughput
			d.PeakRate = peak
			o.Assumed.PeakRate = peak
		}
	}
	d.ConsumerRate = peak / (HalfBusy * consumers)
	return o.checkOverrides()
}

// withoutLimits returns the properties of an assumed consumer. That is very slow for a quiet topic, and very fast for a busy
// one. With Kafka's defaults, the assumption alone would then cause evictions, or waits for fetches.
func withoutLimits() scenario.Properties {
	highest := fmt.Sprint(math.MaxInt32)
	return scenario.Properties{"max.poll.interval.ms": highest, "max.partition.fetch.bytes": highest, "fetch.max.bytes": highest}
}

// keepsLoad has the parts of a scenario that change neither the total load nor the capacity.
var keepsLoad = []string{
	"name", "question", "seed", "strategies", "topic.client", "topic.keyEncoding", "consumers.assignor",
	"workload.users", "workload.key", "workload.topKey", "workload.tenants", "workload.topTenant", "workload.order",
	"workload.others", "workload.nullShare", "workload.producers", "workload.duration", "workload.warmup",
}

// checkOverrides refuses a value of --set or --sweep with which the consumers may no longer be half busy.
func (o *Request) checkOverrides() error {
	paths := slices.Clone(o.Set)
	for _, s := range o.Sweeps {
		if !s.IsParameter() {
			paths = append(paths, s.Path)
		}
	}
	for _, path := range paths {
		if slices.ContainsFunc(keepsLoad, func(part string) bool { return strings.HasPrefix(path, part) }) {
			continue
		}
		example := fmt.Sprintf("--consumer-rate %s", o.consumerRate())
		if o.Assumed.PeakRate > 0 {
			example = fmt.Sprintf("--rate %.0f/s %s", o.Assumed.PeakRate, example)
		}
		path, _, _ = strings.Cut(path, "=")
		return exit.Usagef("the effect of %s depends on the real rates; add yours, as in %s", path, example)
	}
	return nil
}

// assumedRates returns a phrase such as "assuming 6,000/s in all and 1,000/s per consumer".
func assumedRates(o *scenario.Outcome) string {
	var rates words.Clauses
	rates.Add(o.Assumed.PeakRate > 0, "%s in all", units.KindRate.Format(o.Assumed.PeakRate))
	rates.Add(true, "%s per consumer", o.Scenario.Consumers.Service.Rate.Format())
	return "assuming " + strings.Join(rates, " and ")
}
