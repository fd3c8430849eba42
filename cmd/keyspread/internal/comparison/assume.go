package comparison

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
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

// assumeRates makes the consumers half busy at today's peak, on the first count.
func (o *Request) assumeRates(in *formats.Input) error {
	d := &o.Demand
	d.By = cmp.Or(d.By, placement.Records)
	consumers := min(cmp.Or(d.Consumers, math.MaxInt), o.Partitions[0]) // Any others have no partition.
	peak, known := d.PeakRate, true
	if peak == 0 {
		var err error
		if peak, err = bench.RecordedPeak(in.Traffic, in.Topic, o.Source.Options().Files.Windows.Window); err != nil {
			return o.Explain(err)
		}
		if peak < denseTrace*float64(consumers) {
			peak, known = HalfBusy*float64(consumers)*assumedThroughput, false
		}
	}
	inBytes := d.By == placement.Bytes
	o.KeepRates(&scenario.AssumedRates{
		PeakRate: units.Rate{PerSecond: peak, Bytes: inBytes}, KnownPeak: known,
		ConsumerRate: units.Rate{PerSecond: peak / (HalfBusy * float64(consumers)), Bytes: inBytes}, Consumers: consumers,
	})
	return o.checkOverrides()
}

// KeepRates gives a request the rates that another has assumed, which may be nil. Otherwise the rates would follow the values of a sweep.
func (o *Request) KeepRates(a *scenario.AssumedRates) {
	if a == nil {
		return
	}
	o.Assumed = a
	d := &o.Demand
	d.By = cmp.Or(d.By, placement.Records)
	d.ConsumerRate = a.ConsumerRate.PerSecond
	if !a.KnownPeak {
		d.PeakRate = a.PeakRate.PerSecond
		o.assume(finding.Assumption{Setting: finding.PeakRate, Value: d.PeakRate, Unit: finding.RecordsPerSecond})
	}
	unit := finding.RecordsPerSecond
	if a.ConsumerRate.Bytes {
		unit = finding.BytesPerSecond
	}
	o.assume(finding.Assumption{Setting: finding.ConsumerRate, Value: d.ConsumerRate, Unit: unit})
}

func (o *Request) assume(list ...finding.Assumption) {
	o.Assumptions = slices.Concat(o.Assumptions, list) // Copies of the request share the old list.
}

// overridden returns the paths that --set and --sweep change.
func (o *Request) overridden() (paths []string) {
	for _, set := range o.Set {
		path, _, _ := strings.Cut(set, "=")
		paths = append(paths, path)
	}
	for _, s := range o.Sweeps {
		if !s.IsParameter() {
			paths = append(paths, s.Path)
		}
	}
	return paths
}

// allAssumptions joins the assumptions of the request with those of a scenario that it has loaded.
func (o *Request) allAssumptions(ofScenario []finding.Assumption) []finding.Assumption {
	overridden := o.overridden()
	own := slices.DeleteFunc(slices.Clone(o.Assumptions), func(a finding.Assumption) bool {
		return slices.ContainsFunc(overridden, func(path string) bool { return scenario.Replaces(path, a.Setting) })
	})
	if o.Input != nil { // The scenario cannot tell what the input has stated.
		ofScenario = slices.DeleteFunc(slices.Clone(ofScenario), func(a finding.Assumption) bool {
			return slices.Contains([]finding.Setting{finding.EvenKeys, finding.EvenTenants, finding.OtherKeys, finding.OtherTenants}, a.Setting)
		})
	}
	all := finding.MergeAssumptions(own, ofScenario)
	slices.SortStableFunc(all, func(a, b finding.Assumption) int {
		return slices.Index(lastToFirst, b.Setting) - slices.Index(lastToFirst, a.Setting)
	})
	return all
}

// lastToFirst has the assumptions that open the list, in reverse.
var lastToFirst = []finding.Setting{finding.ConsumerRate, finding.PeakRate, finding.Consumers, finding.Partitions}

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
	for _, path := range o.overridden() {
		if slices.ContainsFunc(keepsLoad, func(part string) bool { return strings.HasPrefix(path, part) }) {
			continue
		}
		example := fmt.Sprintf("--consumer-rate %s", o.consumerRate())
		if !o.Assumed.KnownPeak {
			example = fmt.Sprintf("--rate %.0f/s %s", o.Assumed.PeakRate.PerSecond, example)
		}
		return exit.Usagef("the effect of %s depends on the real rates; add yours, as in %s", path, example)
	}
	return nil
}
