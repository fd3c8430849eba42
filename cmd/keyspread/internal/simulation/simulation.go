// Package simulation turns a scenario file, an INPUT or a saved plan into scenarios, and runs them. Call
// [Request.Load], and then [Request.Run].
package simulation

import (
	"context"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/redact"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// A Request says what to simulate.
type Request struct {
	demand.Question // its Path may also be a scenario or a plan
	scenario.Options
	HasKeys                bool     // Path is an INPUT, and Demand has its rates
	Overrides              []string // like Set, which takes precedence; they apply only to a scenario
	Sweeps                 []scenario.Sweep
	Runs                   int // each with its own seed
	MaxTimings, MaxNamings int // as in [bench.Runner]

	// Loading sets these.
	Standard  bool // nobody has named the strategies, so they are those of [scenario.Standard]
	isPlan    bool
	keepNames bool // as in [bench.Runner]
}

// Load returns one scenario for each combination of swept values.
func (o *Request) Load(ctx context.Context) (scenarios []*scenario.Scenario, err error) {
	if o.HasKeys {
		return o.loadComparison(ctx)
	}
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
		return nil, source.ConfigError(err)
	}
	o.Source.Findings = append(o.Source.Findings, scenarios[0].Findings()...)
	return scenarios, nil
}

// addOverrides applies Overrides, and those that bring a scenario to the stated rate and growth.
func (o *Request) addOverrides(file *scenario.File) error {
	d, stated := o.Demand, o.Set
	o.Set = append(slices.Clone(o.Overrides), stated...)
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
		}
		factor *= d.Rate / t.Rate
	}
	o.Set = slices.Concat(o.Overrides, s.ScaledBy(factor), stated)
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
		Name:     source.TopicName(o.Path, in),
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
func (o *Request) readPeak(ctx context.Context) (*input.Input, *plan.Comparison, error) {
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
	return scenarios, source.ConfigError(err)
}

// LoadPlan returns the experiment of a saved plan as scenarios, so that overrides and sweeps apply to it. The first of
// the inputs, if there is one, replaces that of the plan.
func (o *Request) LoadPlan(ctx context.Context, saved *contract.Contract, inputs []string) ([]*scenario.Scenario, error) {
	o.isPlan = true
	advice := saved.Advice()
	topic := partition.Topic{Client: saved.Client, Encoding: saved.KeyEncoding}
	path, t, err := o.Source.ReadPlanned(ctx, o.Path, saved, inputs)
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

// LoadWorkload is like Load, and also takes a description without any consumers.
func (o *Request) LoadWorkload(ctx context.Context) ([]*scenario.Scenario, error) {
	path := o.Path
	if !traffic.IsKeySpace(path) {
		return o.Load(ctx)
	}
	space, err := traffic.ParseKeySpace(path)
	rate := o.Demand.Rate
	switch {
	case err != nil:
		return nil, exit.UsageError(err)
	case o.Source.Files.Coverage > 0:
		return nil, exit.Usagef("%s: %w", path, input.ErrNoCounts)
	case rate == 0:
		return nil, exit.Usagef("%s has no rate; add one, as in --rate 1k/s", path)
	}
	t := &traffic.Traffic{
		Users: space.Users(), Tenants: space.Tenants, Key: traffic.Scope(o.Source.Files.Columns.Key),
		Rate: rate, Duration: time.Minute, // the window in which a plan looks for the peak
	}
	if space.Records != traffic.DefaultRecords {
		t.Duration = time.Duration(float64(space.Records) / rate * float64(time.Second))
	}
	topic := input.Settings{}.Topic()
	partitions := o.Source.PartitionsOrDefault(o.Partitions, topic)[0]
	s := &scenario.Scenario{
		Name: "generated", Seed: 1, Workload: scenario.WorkloadOf(path, t), Topic: scenario.TopicOf(topic, partitions),
		Strategies: []scenario.Spec{scenario.SpecOf(&strategy.KeyHash{})},
	}
	// A scenario needs consumers. Even load fills half of these, so that a strategy treats only keys that stand out.
	s.Consumers.Service.Rate = &units.Rate{PerSecond: 2 * rate / float64(partitions)}
	return o.expand(s, t, o.Options, o.Sweeps)
}

// Equivalent returns the scenario file that is equivalent to an INPUT. Its paths are relative to the output file. A
// comment names the flags, each after a space, that are needed to read the input.
func (o *Request) Equivalent(ctx context.Context, output, flags string) (string, error) {
	s, c, err := o.comparison(ctx)
	if err != nil {
		return "", err
	}
	path, err := scenario.RelativeSource(output, o.Path)
	if err != nil {
		return "", exit.Usagef("--show: %w", err)
	}
	if s.Workload.Replay != nil {
		s.Workload.Replay.Trace = path
	} else if s.Workload.Profile != "" {
		s.Workload.Profile = path
	}
	s.Workload.Coverage = config.Share(o.Source.Files.Coverage)
	file, err := config.Marshal(s)
	if err != nil {
		return "", err
	}
	text := string(file)
	if flags != "" {
		text = "# Run this scenario with " + reports.EscapeText(flags[1:]) + "\n" + text
	}
	if c.OneWindow {
		o.Source.Console.Note("a scenario file cannot select those windows, so this one is not equivalent")
		text = "# This scenario has the key shares of the whole input, without its bursts.\n" + text
	}
	return text, nil
}

// Run simulates the loaded scenarios. The redactor applies to the swept values in the labels.
func (o *Request) Run(ctx context.Context, scenarios []*scenario.Scenario, names *redact.Redactor) (*scenario.Outcome, error) {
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
	Announce(o.Source.Console, work)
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

// Announce estimates the time of a long simulation before it starts.
func Announce(c *ui.Console, w bench.Work) {
	if w.Seconds >= ui.LongRun.Seconds() {
		c.Notef("simulating %s million records; estimated time: roughly %s", units.FormatCount(int64(w.Records/1e6)),
			units.FormatSeconds(w.Seconds))
	}
}
