package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
)

// This file reads the two inputs that describe traffic instead of recording it: a description such as
// keys=5M,top-key=0.3%, and a scenario.

// useScenario takes the consumer group from a scenario, as far as no flag describes it.
func (o *planOptions) useScenario(r *runner) error {
	if len(r.args) == 0 || !source.IsScenario(r.args[0]) || o.base != nil {
		return nil
	}
	_, defaults, err := r.source.ScenarioDefaults(r.ctx, r.args[0], new(scenario.Options))
	if err != nil {
		return err
	}
	d, group := &o.demand, defaults.Group
	unit := placement.Records
	if group.Service.PerByte {
		unit = placement.Bytes
	}
	if d.ConsumerRate == 0 {
		if cmp.Or(d.By, unit) != unit {
			return exit.Usagef("the consumers of %s have a throughput in %s; give --rate in %[2]s too, or add --consumer-rate",
				r.args[0], unit)
		}
		d.By = unit
		d.ConsumerRate = cmp.Or(group.Service.Rate, units.Round(1e9/group.Service.Mean(), 6)) // Quantiles have no rate.
		d.PerThread = group.Threads > 1
		// A handler that takes under a millisecond hardly waits, so threads would not help it.
		if seconds := 1 / d.ConsumerRate; !d.PerThread && unit == placement.Records && seconds >= 0.001 {
			r.console.Notef("the consumers of %s have no threads; to allow them, add --processing-time %v", r.args[0],
				units.Duration(units.Round(seconds*1e9, 3)))
		}
	}
	d.ConstantTimes = group.Service.Distribution == sim.Constant
	d.Threads = group.Threads
	if !r.isSet("max-threads") {
		d.MaxThreads = max(d.MaxThreads, group.Threads)
	}
	if group.ParallelPartitions {
		r.console.Notef("the consumers of %s process partitions in parallel, so each partition counts as a consumer", r.args[0])
	}
	isNew := d.Partitions == 0 && (r.isSet("partitions") || defaults.Partitions == nil)
	// A plan never shrinks today's group, so a lower --max-consumers must replace the scenario's.
	withinLimit := d.MaxConsumers == 0 || group.Consumers <= d.MaxConsumers
	if !isNew && !group.ParallelPartitions && withinLimit {
		d.Consumers = cmp.Or(d.Consumers, group.Consumers)
	}
	d.Assignor = cmp.Or(d.Assignor, group.Assignor)
	d.WindowSeconds = cmp.Or(d.WindowSeconds, defaults.Peak.Seconds())
	return nil
}

// flagOverrides returns the values for --set that the traffic flags of simulate give a scenario.
func (o *simulateOptions) flagOverrides(r *runner, file *scenario.File) (set []string, err error) {
	d := o.keys.demand
	if err := o.keys.checkConflicts(r); err != nil {
		return nil, err
	}
	add := func(path string, value any, flags ...string) {
		if r.isSet(flags...) {
			set = append(set, fmt.Sprintf("%s=%v", path, value))
		}
	}
	service := units.Rate{PerSecond: d.ConsumerRate, Bytes: d.By == placement.Bytes}
	add("consumers.service.rate", service, "consumer-rate", "processing-time")
	add("consumers.count", d.Consumers, "consumers")
	add("workload.peak", r.cli.String("peak"), "peak")
	add("workload.sizes", "{fixed: "+r.cli.String("record-size")+"}", "record-size")
	add("topic.client", strconv.Quote(r.cli.String("client")), "client")
	add("topic.keyEncoding", strconv.Quote(r.cli.String("key-encoding")), "key-encoding")
	if !r.isSet("rate", "growth") {
		return set, nil
	}

	// As in a plan, --rate is the peak of the whole topic, so the hot keys grow with the other traffic.
	options := o.Options
	options.Set = slices.Concat(set, o.Set)
	s, err := file.Scenario(options)
	if err != nil {
		return nil, err
	}
	factor := math.Pow(1+d.GrowthPerYear, d.HorizonYears)
	if d.Rate > 0 {
		t, _, err := s.Expected(time.Duration(s.Workload.Peak), traffic.HeavyKeys)
		switch {
		case err != nil:
			return nil, err
		case t.Rate == 0:
			return nil, exit.Usagef("a replay has no rate to replace; change its speed, as in --set workload.replay.speed=10")
		case d.By == placement.Bytes:
			return nil, exit.Usagef("the rate of a scenario is in records; write it like --rate 8000/s")
		}
		factor *= d.Rate / t.Rate
	}
	return append(set, s.ScaledBy(factor)...), nil
}
