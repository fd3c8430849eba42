// Package simulatecmd answers the commands simulate, generate and verify. It turns a scenario file, an INPUT or a saved
// plan into scenarios. [Request.Run] simulates them for [View] or [Screen], [Generation.Run] writes their records, and
// [Verification.Run] runs them on a broker for [VerifyView].
//
// The loading that all three share is in simulate.go. The words of a simulation are in view.go, its main table and main
// chart in viewtable.go, and its other charts in viewcharts.go. Package verify has the Kafka clients.
package simulatecmd

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/redact"
	"github.com/keyspread/keyspread/partition"
)

// A Request says what to simulate.
type Request struct {
	demand.Question // its Path may also be a scenario or a plan
	scenario.Options
	Inputs                 []string // the arguments after Path, of which a plan takes one
	SetsTraffic            bool     // a flag states a rate, the group or the client
	Client, KeyEncoding    string   // those of Settings, as the user wrote them
	Sweeps                 []scenario.Sweep
	Runs                   int // each with its own seed
	MaxTimings, MaxNamings int // as in [bench.Runner]

	// SetFlags, if not nil, receives the flags with which a saved plan has read its input, before that is read again.
	SetFlags func(map[string]string) error

	// Loading sets these.
	Standard  bool // nobody has named the strategies, so they are those of [scenario.Standard]
	isPlan    bool
	keepNames bool // as in [bench.Runner]
}

// HasKeys reports whether Path is an INPUT, for which Demand has the rates.
func (o *Request) HasKeys() bool { return o.SetsTraffic && !input.IsScenario(o.Path) }

// load returns one scenario for each combination of swept values.
func (o *Request) load(ctx context.Context) ([]*scenario.Scenario, error) {
	switch {
	case input.IsPlan(o.Path):
		return o.loadPlan(ctx)
	case len(o.Inputs) > 0:
		return nil, o.tooManyScenarios()
	case o.HasKeys():
		return o.loadComparison(ctx)
	}
	return o.loadFile(ctx)
}

func (o *Request) tooManyScenarios() error {
	return exit.Usagef("give one scenario, not %d", 1+len(o.Inputs))
}

// loadFile returns the scenarios of a scenario file.
func (o *Request) loadFile(ctx context.Context) (scenarios []*scenario.Scenario, err error) {
	file, err := o.Source.ReadScenario(ctx, o.Path, &o.Options)
	if err == nil {
		err = o.addOverrides(file)
	}
	if err == nil && o.Strategies == nil && file.DescribesOnlyTraffic(o.Options) {
		file, err = o.withStandard(file)
	}
	if err == nil {
		scenarios, err = file.Sweep(o.Options, o.Sweeps)
	}
	if err != nil {
		return nil, input.ConfigError(err)
	}
	o.Source.Findings = append(o.Source.Findings, scenarios[0].Findings()...)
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
	add(o.Source.RecordSize != "", "workload.sizes", "{fixed: "+o.Source.RecordSize+"}")
	add(o.Settings.Clients != nil, "topic.client", strconv.Quote(o.Client))
	add(o.Settings.Encoding != nil, "topic.keyEncoding", strconv.Quote(o.KeyEncoding))
	return set
}

// addOverrides applies the traffic flags, and brings a scenario to the stated rate and growth. Set takes precedence.
func (o *Request) addOverrides(file *scenario.File) error {
	d, overrides, stated := o.Demand, o.trafficOverrides(), o.Set
	o.Set = slices.Concat(overrides, stated)
	if d.Rate == 0 && d.HorizonYears == 0 {
		return nil
	}

	// As in a plan, --rate is the peak of the whole topic, so the hot keys grow with the other traffic.
	s, err := file.Scenario(o.Options)
	if err != nil {
		return err
	}
	factor := math.Pow(1+d.GrowthPerYear, d.HorizonYears)
	if d.Rate > 0 {
		t, _, err := s.Expected(time.Duration(s.Workload.Peak), traffic.HeavyKeys)
		switch {
		case err != nil:
			return err
		case t.Rate == 0:
			return exit.Usagef("a replay has no rate to replace; change its speed, as in --set workload.replay.speed=10")
		case d.By == placement.Bytes:
			return exit.Usagef("the rate of a scenario is in records; write it like --rate 8000/s")
		case o.Mean != "":
			return o.Mean.Refuse()
		}
		factor *= d.Rate / t.Rate
	}
	o.Set = slices.Concat(overrides, s.ScaledBy(factor), stated)
	return nil
}

// withStandard gives a scenario the strategies that a file of keys would get.
func (o *Request) withStandard(file *scenario.File) (*scenario.File, error) {
	quiet := o.Options
	quiet.Note = nil // The scenario is read again.
	s, err := file.Scenario(quiet)
	if err != nil {
		return nil, err
	}
	standard, err := scenario.Standard(s.Cases()[0].Experiment, s.Topic.Partitions)
	o.Standard = true
	return file.WithStrategies(standard), err
}

// loadComparison returns the comparison for an INPUT as scenarios.
func (o *Request) loadComparison(ctx context.Context) ([]*scenario.Scenario, error) {
	s, c, err := o.comparison(ctx)
	if err != nil {
		return nil, err
	}
	options := o.Options
	options.Partitions = nil // The scenario has them already, and --set may change them.
	if c.OneWindow {
		options.Focus = c.Focus
	}
	return o.expand(s, c.Traffic, options, o.Sweeps)
}

// comparison builds the scenario for an INPUT from the flags, and from the traffic that the planner finds at its peak.
func (o *Request) comparison(ctx context.Context) (*scenario.Scenario, *plan.Comparison, error) {
	in, c, err := o.readPeak(ctx)
	if err != nil {
		return nil, nil, err
	}
	s := &scenario.Scenario{
		Name:     cmp.Or(input.TopicName(o.Path, in), o.Path), // A file such as .csv has no stem.
		Question: "What do salting and isolation gain and cost?",
		Seed:     1,
		Workload: scenario.WorkloadOf(o.Path, c.Traffic),
		Topic:    scenario.TopicOf(in.Topic, o.Partitions...),
		Consumers: scenario.Consumers{
			Count:    o.Demand.Consumers, // A stated group stays the same at every count.
			Assignor: scenario.AssignorOf(c.Assignor),
			Service:  scenario.Service{Rate: new(o.consumerRate())},
		},
	}
	s.Workload.Warmup = units.Duration(c.Warmup)
	s.Workload.Peak = units.Duration(c.Peak)
	if o.Strategies != nil { // A strategy that --strategy names has its defaults, as in any scenario.
		return s, c, nil
	}

	// The strategies are chosen before --set applies, because --set can address them. A key is hottest on the largest count.
	plain, err := o.expand(s, c.Traffic, scenario.Options{Partitions: []int{slices.Max(o.Partitions)}}, nil)
	if err != nil {
		return nil, nil, err
	}
	s.Strategies, err = scenario.Standard(plain[0].Cases()[0].Experiment, o.Partitions)
	o.Standard = true
	return s, c, err
}

func (o *Request) consumerRate() units.Rate {
	return units.Rate{PerSecond: o.Demand.ConsumerRate, Bytes: o.Demand.By == placement.Bytes}
}

// readPeak reads the INPUT, finds its peak, and completes o.Partitions.
func (o *Request) readPeak(ctx context.Context) (*formats.Input, *plan.Comparison, error) {
	switch {
	case o.Demand.AssumeEvenLoad:
		return nil, nil, exit.Usagef("give one INPUT, such as keys.csv or example:airports")
	case o.Demand.ConsumerRate == 0:
		return nil, nil, exit.Usagef(demand.GiveRate)
	}
	o.Settings.Partitions = o.Partitions
	o.Demand.Utilisation = 1
	in, err := o.ReadKeys(ctx)
	if err != nil {
		return nil, nil, err
	}
	o.Partitions = o.Source.PartitionsOrDefault(o.Partitions, in.Topic)
	topic := in.Topic.Resized(0) // The planner only estimates the rates.
	spinner := o.Source.Console.Progress("finding the peak", 0)
	defer spinner.Close()
	c, err := plan.Compare(in.Traffic, topic, o.Demand, o.Partitions...)
	if err != nil {
		return nil, nil, o.Explain(err)
	}
	spinner.Close()
	o.Source.Findings = in.Traffic.FindingsOn(topic)
	if c.OneWindow {
		o.Source.Console.Note("some keys have bursts; simulating each row in its own worst time window")
	}
	return in, c, nil
}

// expand applies options and sweeps to a scenario whose workload sends the given traffic.
func (o *Request) expand(
	s *scenario.Scenario, t *traffic.Traffic, options scenario.Options, sweeps []scenario.Sweep,
) ([]*scenario.Scenario, error) {
	options.Files = o.Source.Files
	options.Note = o.Source.Files.Note
	if t.Replays() {
		options.Trace = t
	} else if t.Keys != nil {
		options.Sample = t
	}
	scenarios, err := s.File().Sweep(options, sweeps)
	return scenarios, input.ConfigError(err)
}

// loadPlan returns the experiment of a saved plan as scenarios, so that overrides and sweeps apply to it. The first of
// Inputs, if there is one, replaces the input of the plan.
func (o *Request) loadPlan(ctx context.Context) ([]*scenario.Scenario, error) {
	switch {
	case len(o.Inputs) > 1:
		return nil, exit.Usagef("give a plan and at most one INPUT, not %d", len(o.Inputs))
	case o.SetsTraffic || o.Demand.Rate > 0:
		return nil, exit.Usagef("%s is a plan, which has its own rates and group; change them with --set, "+
			"as in --set workload.rate=8000/s --set consumers.count=6", o.Path)
	}
	saved, err := o.Source.ReadPlan(ctx, o.Path)
	if err == nil && o.SetFlags != nil {
		err = o.SetFlags(input.PlannedFlags(o.Path))
	}
	if err != nil {
		return nil, err
	}
	o.isPlan = true
	advice := saved.Advice()
	topic := partition.Topic{Client: saved.Client, Encoding: saved.KeyEncoding}
	path, t, err := o.Source.ReadPlanned(ctx, o.Path, saved, o.Inputs)
	if err != nil {
		return nil, err
	}
	advice.Demand.MaxSimulatedRecords, advice.Demand.MaxNamings = o.Demand.MaxSimulatedRecords, o.Demand.MaxNamings
	e, err := advice.Experiment(t, topic)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.Path, err)
	}
	s := scenario.OfSavedPlan(saved.Topic, path, e.Experiment)
	if t != nil && t.Origin.InventsKeys() { // The keys have typical names already, but the output must not show those.
		e.Traffic.Origin = t.Origin
		o.keepNames = true
	}
	if e.OneWindow {
		o.Focus = e.Focus
	}
	s.Question = fmt.Sprintf("How does the plan (%s) run?", advice.Plans[0].Choice)
	return o.expand(s, e.Traffic, o.Options, o.Sweeps)
}

// Run loads the scenarios and simulates them. The redactor applies to the swept values in the labels.
func (o *Request) Run(ctx context.Context, names *redact.Redactor) (*scenario.Outcome, error) {
	scenarios, err := o.load(ctx)
	if err != nil {
		return nil, err
	}
	simulator := scenario.Runner(o.Source.Files.Memory)
	simulator.Runs = o.Runs
	simulator.MaxTimings, simulator.MaxNamings = o.MaxTimings, o.MaxNamings
	simulator.KeepNames = simulator.KeepNames || o.keepNames
	if o.isPlan && o.Set == nil && o.Sweeps == nil { // A median of several timings would differ a little from the plan.
		simulator.MaxTimings = plan.Runner().MaxTimings
	}
	var cases []scenario.Case
	noSuffixes := false
	for _, s := range scenarios {
		if err := redactSweeps(s, names); err != nil {
			return nil, err
		}
		if s.DropSuffixes() {
			noSuffixes = true
		}
		cases = append(cases, s.Cases()...)
	}
	work := simulator.Estimate(scenario.Experiments(cases)...)
	announce(o.Source.Console, work)
	bar := o.Source.Console.Progress(scenarios[0].Name, work.Steps)
	defer bar.Close()
	simulator.Progress = bar.Step

	outcome, err := scenario.Run(ctx, simulator, scenarios...)
	if err != nil {
		return nil, err
	}
	outcome.NoSuffixes = noSuffixes
	if o.Standard && o.Sweeps == nil { // A curve needs all of its points.
		outcome.Results = slices.DeleteFunc(outcome.Results, treatsNoKey)
	}
	o.dropGeneralWarning(outcome.Results)
	return outcome, nil
}

// treatsNoKey reports whether a strategy for hot keys has found none to treat, and so only repeats plain hashing.
func treatsNoKey(r *scenario.Row) bool { return r.HotKeys != nil && *r.HotKeys == 0 }

// dropGeneralWarning removes the input's warning about shared keys if another names the strategies that reorder them.
func (o *Request) dropGeneralWarning(rows []*scenario.Row) {
	reorders := func(row *scenario.Row) bool { return finding.Has(row.Findings, finding.ReordersSharedKeys) }
	if !slices.ContainsFunc(rows, reorders) {
		return
	}
	general := func(f finding.Finding) bool { return f.Code == finding.SharedKeys }
	o.Source.Findings = slices.DeleteFunc(slices.Clone(o.Source.Findings), general)
	for _, row := range rows {
		row.Findings = slices.DeleteFunc(row.Findings, general)
	}
}

// redactSweeps replaces each swept value that holds a key or tenant, before it becomes part of a label.
func redactSweeps(s *scenario.Scenario, redactor *redact.Redactor) error {
	if redactor == nil {
		return nil
	}
	var names []string
	redact.MapNames(s, func(name partition.Name) partition.Name {
		// A routing table can also give a key as keyHex, whose letters can have either case.
		names = append(names, strings.ToLower(name.Reveal()), hex.EncodeToString([]byte(name.Reveal())))
		return name
	})
	err := s.RenameSwept(func(value string) string {
		lower := strings.ToLower(value)
		if slices.ContainsFunc(names, func(name string) bool { return name != "" && strings.Contains(lower, name) }) {
			return redactor.Name(partition.KeyName(value)).Reveal()
		}
		return value
	})
	if err != nil {
		return exit.Usagef("--redact: %w", err)
	}
	return nil
}

// announce estimates the time of a long simulation before it starts.
func announce(c *ui.Console, w bench.Work) {
	if w.Seconds >= ui.LongRun.Seconds() {
		c.Notef("simulating %s million records; estimated time: roughly %s", units.FormatCount(int64(w.Records/1e6)),
			units.FormatSeconds(w.Seconds))
	}
}
