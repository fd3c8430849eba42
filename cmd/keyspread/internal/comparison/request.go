// Package comparison makes the central table, which has balance, ordering loss and churn for each row. The command simulate
// shows that table for strategies or for keys, and plan shows it for keys.
//
// A [Request] turns flags and an INPUT into scenarios. A [View] adds their outcome to a document, with package reports.
// For several keys, make a [Survey] first, and pass it to [Request.CompareKeys].
package comparison

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// A Request says what to compare.
type Request struct {
	demand.Question // its Path may also be a scenario
	scenario.Options
	HasKeys bool // Path is an INPUT and not a scenario, so Demand has any rates
	Sweeps  []scenario.Sweep

	Standard bool                   // set by loading if nobody has named the strategies, so that they are those of [scenario.Standard]
	Assumed  *scenario.AssumedRates // set by loading if Demand has no ConsumerRate for an INPUT
	Input    *input.Result          // set by loading an INPUT

	// Assumptions are the defaults that loading has applied to make a scenario of an INPUT.
	Assumptions []finding.Assumption
}

// Load returns one scenario for each combination of swept values.
func (o *Request) Load(ctx context.Context) ([]*scenario.Scenario, error) {
	if o.HasKeys {
		return o.loadComparison(ctx)
	}
	return o.loadFile(ctx)
}

// Describe completes an outcome with what its scenarios no longer show: the key of the INPUT, any growth and any assumption.
func (o *Request) Describe(outcome *scenario.Outcome) {
	if outcome.Scenario.Workload.Users == nil && o.Input != nil {
		outcome.Premise.Key = cmp.Or(outcome.Premise.Key, o.Input.Premise.Key)
	}
	outcome.Assumptions = o.allAssumptions(outcome.Assumptions)
	for i, a := range outcome.Assumptions {
		if a.Setting == finding.PeakWindow { // A sparse input needs a longer one.
			outcome.Assumptions[i].Value = cmp.Or(outcome.Premise.WindowSeconds, a.Value)
		}
	}
	outcome.OfInput = o.HasKeys
	outcome.Grown, outcome.Horizon = o.Demand.HorizonYears > 0, o.Demand.HorizonYears
	outcome.Scaled = o.Demand.PeakRate > 0 || outcome.Grown
	switch name := outcome.Scenario.Name; {
	case name == words.UnnamedTopic:
	case strings.HasPrefix(o.Path, "example:"):
		outcome.Source = "The example " + name
	case !o.HasKeys && !input.IsPlan(o.Path):
		outcome.Source = "The scenario " + name
	case input.IsTopic(o.Path), input.IsPlan(o.Path):
		outcome.Source = "The topic " + name
	default:
		outcome.Source = filepath.Base(o.Path)
	}
	if o.Assumed != nil {
		outcome.Assume(o.Assumed)
	}
}

// loadFile returns the scenarios of a scenario file.
func (o *Request) loadFile(ctx context.Context) (scenarios []*scenario.Scenario, err error) {
	file, err := o.Source.ReadScenario(ctx, o.Path, &o.Options)
	if err == nil {
		err = o.addOverrides(file)
	}
	if err == nil && o.startsFromStandard() && file.DescribesOnlyTraffic(o.Options) {
		file, err = o.withStandard(file)
	}
	if err == nil {
		scenarios, err = file.Sweep(o.Options, o.Sweeps)
	}
	if err != nil {
		return nil, input.ConfigError(err)
	}
	o.InputFindings = append(o.InputFindings, scenarios[0].Findings()...)
	return scenarios, nil
}

// trafficOverrides returns the values for --set that the traffic flags give a scenario file.
func (o *Request) trafficOverrides() (set []string) {
	add := func(stated bool, path string, value any) {
		if stated {
			set = append(set, fmt.Sprintf("%s=%v", path, value))
		}
	}
	add(o.Demand.ConsumerRate > 0, "consumers.service.rate", o.consumerRate())
	add(o.Demand.Consumers > 0, "consumers.count", o.Demand.Consumers)
	add(o.Flags.Peak != "", "workload.peak", o.Flags.Peak)
	size := o.Source.Options().Generated.RecordSize
	add(size != "", "workload.sizes", "{fixed: "+size+"}")
	topic := o.Settings.Topic()
	add(o.Settings.Clients != nil, "topic.client", strconv.Quote(topic.Client.Name))
	add(o.Settings.Encoding != nil, "topic.keyEncoding", strconv.Quote(topic.Encoding.String()))
	return set
}

// addOverrides applies the traffic flags, and brings a scenario to the stated rate and growth. Set takes precedence.
func (o *Request) addOverrides(file *scenario.File) error {
	d, overrides, stated := o.Demand, o.trafficOverrides(), o.Set
	o.Set = slices.Concat(overrides, stated)
	if d.PeakRate == 0 && d.HorizonYears == 0 {
		return nil
	}

	// As in a plan, --rate is the peak of the whole topic, so the hot keys grow with the other traffic.
	s, err := file.Scenario(o.Options)
	if err != nil {
		return err
	}
	factor := math.Pow(1+d.GrowthPerYear, d.HorizonYears)
	if d.PeakRate > 0 {
		t, _, err := s.Expected(time.Duration(s.Workload.Peak), traffic.HeavyKeys)
		switch {
		case err != nil:
			return err
		case t.PeakRate == 0:
			return exit.Usagef("a replay has no rate to replace; change its speed, as in --set workload.replay.speed=10")
		case o.Mean != "":
			return o.Mean.Refuse()
		}
		inRecords := o.Question // The consumers keep their own unit.
		if err := inRecords.ConvertRate(placement.Records); err != nil {
			return err
		}
		factor *= inRecords.Demand.PeakRate / t.PeakRate
	}
	o.Set = slices.Concat(overrides, s.ScaledBy(factor), stated)
	return nil
}

// startsFromStandard reports whether the rows include the standard strategies, unless a scenario has its own.
func (o *Request) startsFromStandard() bool { return o.Strategies == nil || o.SelectsAll() }

// withStandard gives a scenario the strategies that a file of keys would get.
func (o *Request) withStandard(file *scenario.File) (*scenario.File, error) {
	quiet := o.Options
	quiet.Note = nil // The scenario is read again.
	quiet.Strategies = nil
	s, err := file.Scenario(quiet)
	if err != nil {
		return nil, err
	}
	standard, err := scenario.Standard(s.Cases()[0].Experiment, s.Topic.Partitions, o.SelectsAll())
	o.Standard = !o.SelectsAll()
	return file.WithStrategies(standard), err
}

// loadComparison returns the comparison for an INPUT as scenarios.
func (o *Request) loadComparison(ctx context.Context) ([]*scenario.Scenario, error) {
	s, t, err := o.Build(ctx)
	if err != nil {
		return nil, err
	}
	if o.Assumed != nil {
		s.Kafka.Consumer = withoutLimits()
	}
	options := o.Options
	options.Partitions = nil // The scenario has them already, and --set may change them.
	if o.SelectsAll() && finding.Has(t.Findings, finding.CountedDurations) {
		options.Strategies = nil // The scenario has all strategies that apply, and the option would add overflow again.
	}
	scenarios, err := o.Expand(s, t, options, o.Sweeps)
	if err != nil || input.IsGenerated(o.Path) || finding.Blocked(o.InputFindings) {
		return scenarios, err
	}
	var setups []plan.Demand // The verdict that a column of sizes or durations can reverse is that on key hashing.
	sameCount := func(a, b scenario.Case) bool { return a.Topic.Partitions == b.Topic.Partitions }
	for _, c := range slices.CompactFunc(scenarios[0].Cases(), sameCount) {
		d := o.Demand
		d.Partitions, d.Consumers, d.Threads, d.PerThread = c.Topic.Partitions, c.Group.Consumers, c.Group.Threads, true
		setups = append(setups, d)
	}
	found, err := o.Input.CheckMeasures(ctx, setups...)
	o.InputFindings = finding.Merge(o.InputFindings, found)
	return scenarios, err
}

// Build builds the scenario for an INPUT from the flags, and from the traffic at its peak, which it also returns.
func (o *Request) Build(ctx context.Context) (*scenario.Scenario, *traffic.Traffic, error) {
	in, err := o.read(ctx)
	if err != nil {
		return nil, nil, err
	}
	e, err := o.atPeak(in)
	if err != nil {
		return nil, nil, err
	}
	s := &scenario.Scenario{
		Name:     cmp.Or(input.TopicName(o.Path, in), o.Path), // A file such as .csv has no stem.
		Question: "What do salting and isolation gain and cost?",
		Seed:     1,
		Workload: scenario.WorkloadOf(o.Path, e.Traffic),
		Topic:    scenario.TopicOf(in.Topic, o.Partitions...),
		Consumers: scenario.Consumers{
			Count:    o.Demand.Consumers, // A stated group stays the same at every count.
			Assignor: scenario.AssignorOf(e.Group.Assignor),
			Service:  scenario.Service{Rate: new(o.consumerRate())},
		},
	}
	s.Workload.Warmup = units.Duration(e.Warmup)
	s.Workload.Peak = units.Duration(e.Peak)
	o.assumeRun(e, in)
	if !o.startsFromStandard() { // A strategy that --strategy names has its defaults, as in any scenario.
		return s, e.Traffic, nil
	}

	// The strategies are chosen before --set applies, because --set can address them. A key is hottest on the largest count.
	plain, err := o.Expand(s, e.Traffic, scenario.Options{Partitions: []int{slices.Max(o.Partitions)}}, nil)
	if err != nil {
		return nil, nil, err
	}
	s.Strategies, err = scenario.Standard(plain[0].Cases()[0].Experiment, o.Partitions, o.SelectsAll())
	o.Standard = !o.SelectsAll() && !slices.ContainsFunc(o.Set, func(set string) bool { return strings.HasPrefix(set, "strategies=") })
	return s, e.Traffic, err
}

// assumeRun records the defaults that the scenario for an INPUT states, although the user has not.
func (o *Request) assumeRun(e *bench.Experiment, in *formats.Input) {
	if o.Flags.Peak == "" && e.Peak > 0 && in.Traffic.Timeline != nil {
		o.assume(finding.Assumption{Setting: finding.PeakWindow, Value: e.Peak.Seconds(), Unit: finding.Seconds})
	}
	if d := o.Demand; d.By == placement.Bytes && d.RecordBytes == 0 && !in.Traffic.HasSizes() { // It decides the latency.
		o.assume(finding.Assumption{Setting: finding.RecordSize, Value: e.Traffic.MeanSize(), Unit: finding.Bytes})
	}
	if e.Traffic.Duration > 0 {
		o.assume(finding.Assumption{Setting: finding.Duration, Value: e.Traffic.Duration.Seconds(), Unit: finding.Seconds, Minor: true})
	}
	if o.Seed == nil {
		o.assume(finding.Assumption{Setting: finding.Seed, Value: 1, Minor: true})
	}
}

func (o *Request) consumerRate() units.Rate {
	return units.Rate{PerSecond: o.Demand.ConsumerRate, Bytes: o.Demand.By == placement.Bytes}
}

// read reads the INPUT, and completes o.Partitions and the rates.
func (o *Request) read(ctx context.Context) (*formats.Input, error) {
	o.Settings.Partitions = o.Partitions
	in, err := o.ReadKeys(ctx)
	if err != nil {
		return nil, err
	}
	o.Input = in
	counts, assumed := o.Source.PartitionsOrDefault(o.Partitions, in.Topic)
	o.Partitions = counts
	o.assume(slices.Concat(assumed, in.Assumptions)...)
	if o.Demand.ConsumerRate == 0 {
		err = o.assumeRates(in.Input)
	}
	return in.Input, err
}

// atPeak is like [bench.AtPeak] for the flags.
func (o *Request) atPeak(in *formats.Input) (*bench.Experiment, error) {
	d := o.Demand
	if err := d.Complete(in.Topic.Resized(0)); err != nil {
		return nil, o.Explain(err)
	}
	spinner := o.Source.Console.Progress("finding the peak", 0)
	defer spinner.Close()
	e, err := bench.AtPeak(bench.Experiment{
		Traffic: in.Traffic, Topic: in.Topic.Resized(slices.Max(o.Partitions)), Peak: o.Source.Options().Files.Windows.Window,
		Group: bench.Group{Assignor: d.Assignor, Service: sim.Service{Rate: d.ConsumerRate, PerByte: d.By == placement.Bytes}},
	}, bench.PeakOptions{
		PeakRate: d.PeakRate, Growth: math.Pow(1+d.GrowthPerYear, d.HorizonYears), RecordBytes: d.RecordBytes, MaxRecords: d.MaxSimulatedRecords,
	})
	if err != nil {
		return nil, o.Explain(err)
	}
	o.InputFindings = e.Traffic.Findings
	return e, nil
}

// Expand applies options and sweeps to a scenario whose workload sends the given traffic.
func (o *Request) Expand(
	s *scenario.Scenario, t *traffic.Traffic, options scenario.Options, sweeps []scenario.Sweep,
) ([]*scenario.Scenario, error) {
	options.Files = o.Source.Options().Files
	options.Note = options.Files.Note
	if t.Replays() {
		options.Trace = t
	} else if t.Keys != nil {
		options.Sample = t
	}
	scenarios, err := s.File().Sweep(options, sweeps)
	return scenarios, input.ConfigError(err)
}
