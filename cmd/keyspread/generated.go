package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition"
)

// This file reads the two inputs that describe traffic instead of recording it: a description such as
// keys=5M,top-key=0.3%, and a scenario.

// isScenario reports whether an INPUT is a built-in scenario or a YAML file.
func isScenario(path string) bool {
	extension := strings.ToLower(filepath.Ext(path))
	return slices.Contains(builtIn.names, path) || extension == ".yaml" || extension == ".yml"
}

// describedKeys generates the keys of a description.
func (r *runner) describedKeys(spec string, topic partition.Topic) (*input.Input, error) {
	// Generating takes a few seconds for this many keys. Each has a name and a count, or only a weight and a tenant.
	const maxKeys = 100_000_000
	bytesPerKey := map[traffic.Detail]int64{traffic.EveryKey: 50, traffic.HeavyKeys: 16}[r.detail]
	space, err := traffic.ParseKeySpace(spec)
	key := traffic.Scope(cmp.Or(r.input.Columns.Key, string(traffic.ByUser)))
	switch {
	case err != nil:
		return nil, exit.UsageError(err)
	case r.isSet("tenant", "columns") || key != traffic.ByUser && key != traffic.ByTenant:
		return nil, exit.Usagef("synthetic keys have no columns; remove --tenant and --columns, and use --key user or --key tenant")
	case key == traffic.ByTenant && space.Tenants.Count == 0:
		return nil, exit.Usagef("--key tenant needs tenants; add them, as in %s,tenants=400,top-tenant=20%%", spec)
	case topic.Encoding != partition.Raw:
		return nil, exit.Usagef("synthetic keys are strings such as user-0; remove the key encoding %v", topic.Encoding)
	case space.KeyCount > maxKeys:
		return nil, exit.Usagef("%s has too many keys; use at most keys=%d", spec, maxKeys)
	}
	if err := r.input.Memory.Fits(int64(space.KeyCount) * bytesPerKey); err != nil {
		return nil, fmt.Errorf("%s: %w", spec, err)
	}
	r.console.Notef("generating %v with seed %d", space, r.seed)
	var t *traffic.Traffic
	if key == traffic.ByUser {
		t, err = space.Traffic(r.seed, r.detail)
	} else { // Only the shares matter, so any rate and duration will do.
		byTenant := traffic.Traffic{Users: space.Users(), Tenants: space.Tenants, Key: key, Rate: 1, Duration: time.Second}
		t, err = byTenant.Expected(r.seed, 0, r.detail)
	}
	if invalid, ok := errors.AsType[*finding.FieldError](err); ok { // Its field is not what the user has written.
		return nil, exit.Usagef("%s: %s; %s", spec, invalid.Problem, invalid.Fix)
	} else if err != nil {
		return nil, err
	}
	t.Rate = 0
	return generatedInput(spec, t, topic), nil
}

func generatedInput(name string, t *traffic.Traffic, topic partition.Topic) *input.Input {
	records, _ := t.Keys.Total()
	return &input.Input{
		Name: name, Traffic: t, Topic: topic,
		Profile: &profile.Profile{Keys: t.Keys, Sources: []profile.Source{{Name: name, Records: records}}},
	}
}

// scenarioDefaults reads the file of a scenario that is given as an INPUT.
func (r *runner) scenarioDefaults(path string, o *scenario.Options) (*scenario.File, *scenario.Defaults, error) {
	file, err := readScenario(r, path, o)
	if err != nil {
		return nil, nil, r.configError(err)
	}
	defaults, err := file.Defaults()
	return file, defaults, r.configError(err)
}

// scenarioKeys returns the traffic and the topic of a scenario. What the user has stated overrides them.
func (r *runner) scenarioKeys(path string, stated input.Settings) (*input.Input, error) {
	var o scenario.Options
	file, defaults, err := r.scenarioDefaults(path, &o)
	if err != nil {
		return nil, err
	}
	if defaults.Synthetic && r.isSet("tenant", "columns") {
		return nil, exit.Usagef("the users of %s have no columns; remove --tenant and --columns", path)
	}
	if key := r.input.Columns.Key; defaults.Synthetic && key != "" {
		o.Set = append(o.Set, "workload.key="+strconv.Quote(key))
	}
	if r.isSet("record-size") {
		o.Set = append(o.Set, "workload.sizes={fixed: "+r.cli.String("record-size")+"}")
	}
	if stated.Encoding != nil {
		o.Set = append(o.Set, "topic.keyEncoding="+strconv.Quote(stated.Encoding.String()))
	}
	if r.isSet("seed") && r.detail == traffic.EveryKey { // A plan must not change with --seed.
		o.Seed = &r.seed
	}
	s, err := file.Scenario(o)
	if err != nil {
		return nil, r.configError(err)
	}
	t, topic, err := s.Expected(cmp.Or(r.peak(), defaults.Peak), r.detail)
	if err != nil {
		return nil, exit.UsageError(err)
	}
	if len(stated.Clients) > 0 {
		topic.Client = stated.Clients[0]
	}
	if counts := defaults.Partitions; counts != nil {
		topic.Partitions = counts[0]
		if len(counts) > 1 && stated.Partitions == nil {
			r.console.Notef("using the first partition count of %s, %d; select another with -p", path, counts[0])
		}
	}
	return generatedInput(path, t, topic), nil
}

// peak returns the value of --peak, or 0.
func (r *runner) peak() time.Duration {
	peak, _ := units.ParseDuration(r.cli.String("peak")) // The flag has been checked, unless the command has none.
	return peak
}

// useScenario takes the consumer group from a scenario, as far as no flag describes it.
func (o *planOptions) useScenario(r *runner) error {
	if len(r.args) == 0 || !isScenario(r.args[0]) || o.base != nil {
		return nil
	}
	_, defaults, err := r.scenarioDefaults(r.args[0], new(scenario.Options))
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
