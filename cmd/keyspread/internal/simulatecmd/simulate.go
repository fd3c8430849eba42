// Package simulatecmd answers the commands simulate, plot, generate and verify. It turns a scenario file, an INPUT or a saved
// plan into scenarios. [Request.Run] simulates them for [View] or [Screen], [Plotting.Run] adds the simulations that only
// charts need, [Generation.Run] writes their records, and [Verification.Run] runs them on a broker for [VerifyView].
//
// The loading that all share is in simulate.go. The words of a simulation are in view.go, and viewcharts.go selects the rows
// for its charts. Package comparison has the first lines and the main table, and package verify has the Kafka clients.
package simulatecmd

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparison"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/redact"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
)

// A Request says what to simulate.
type Request struct {
	comparison.Request              // its Path may also be a plan
	SetsTraffic            bool     // a flag states a rate, the group or the client
	Inputs                 []string // the arguments after Path, of which a plan takes one
	Keys                   []string // the templates of --key; several give a row each
	OrderedBy              string   // as in [comparison.NewSurvey]
	Runs                   int      // each with its own seed
	FlagSweep              FlagSweep
	MaxTimings, MaxKeySets int // as in [bench.Runner]

	// SetFlags, if not nil, receives the flags with which a saved plan has read its input, before that is read again.
	// It returns a Reader that also has those flags.
	SetFlags func(*input.Reader, map[string]string) (*input.Reader, error)

	// Loading sets these.
	saved     *plan.Advice    // nil unless Path is a plan
	keepNames bool            // as in [bench.Runner]
	cases     []scenario.Case // nil for a comparison of keys
}

// load returns one scenario for each combination of swept values.
func (o *Request) load(ctx context.Context) ([]*scenario.Scenario, error) {
	switch {
	case input.IsPlan(o.Path):
		return o.loadPlan(ctx)
	case len(o.Inputs) > 0:
		return nil, o.tooManyScenarios()
	}
	return o.Load(ctx)
}

func (o *Request) tooManyScenarios() error {
	return exit.Usagef("give one INPUT or scenario, not %d", 1+len(o.Inputs))
}

// loadPlan returns the experiment of a saved plan as scenarios, so that overrides and sweeps apply to it. The first of
// Inputs, if there is one, replaces the input of the plan.
func (o *Request) loadPlan(ctx context.Context) ([]*scenario.Scenario, error) {
	switch {
	case len(o.Inputs) > 1:
		return nil, exit.Usagef("give a plan and at most one INPUT, not %d", len(o.Inputs))
	case o.Demand.GrowthPerYear != 0:
		return nil, exit.Usagef("%s is a plan, which has its own growth; remove --growth, or plan again with it", o.Path)
	case o.SetsTraffic || o.Demand.PeakRate > 0:
		return nil, exit.Usagef("%s is a plan, which has its own rates and group; change them with --set, "+
			"as in --set workload.rate=8000/s --set consumers.count=6", o.Path)
	}
	saved, err := o.Source.ReadPlan(ctx, o.Path)
	if err != nil {
		return nil, err
	}
	if o.SetFlags != nil {
		if o.Source, err = o.SetFlags(o.Source, input.PlannedFlags(o.Path)); err != nil {
			return nil, err
		}
	}
	advice := saved.Advice()
	o.saved = advice
	topic := partition.Topic{Client: saved.Client, Encoding: saved.KeyEncoding}
	path, t, err := o.readPlanned(ctx, saved)
	if err != nil {
		return nil, err
	}
	advice.Demand.MaxSimulatedRecords, advice.Demand.MaxKeySets = o.Demand.MaxSimulatedRecords, o.Demand.MaxKeySets
	e, err := advice.Experiment(t, topic)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.Path, err)
	}
	s := scenario.OfSavedPlan(saved.Topic, path, e)
	// Unless the experiment asks for names, its keys have typical ones already, and the output must not show those.
	asksForNames := e.Traffic.Keys == nil || e.Traffic.Origin != nil
	if t != nil && t.Origin.HasGeneratedKeys() && !asksForNames {
		e.Traffic.Origin = t.Origin
		o.keepNames = true
	}
	s.Question = fmt.Sprintf("How does the plan (%s) run?", advice.Plans[0].Choice)
	scenarios, err := o.Expand(s, e.Traffic, o.Options, o.Sweeps)
	if err == nil && o.Set == nil && o.Sweeps == nil { // An override can add a hot key after that period.
		for _, s := range scenarios {
			s.SplitPeriod = e.SplitPeriod
		}
	}
	return scenarios, err
}

// readPlanned reads the first of Inputs or, without one, the input from which a plan was made. The traffic is nil for a
// plan that had no input.
func (o *Request) readPlanned(ctx context.Context, saved *contract.Contract) (path string, _ *traffic.Traffic, err error) {
	if len(o.Inputs) > 0 {
		path = o.Inputs[0]
	} else if path, err = input.PlannedPath(o.Path); path == "" {
		return "keys", nil, err
	}
	o.Source = o.Source.With(func(options *input.Options) {
		options.Generated.Detail = traffic.HeavyKeys
		options.Seed = 1                     // The plan has drawn synthetic keys with this seed.
		options.Files.StalePartitions = true // The plan says where records go, whatever partitions they are on now.
	})
	stated := formats.Settings{Clients: []*partition.Client{saved.Client}, Encoding: &saved.KeyEncoding}
	in, err := o.Source.ReadKeys(ctx, path, stated, formats.Rows)
	if err != nil {
		return "", nil, err
	}
	if err := saved.StripSalts(in.Input); err != nil {
		return "", nil, err
	}
	err = in.CheckPlanMeasures(ctx, saved.Advice())
	o.Input = in
	o.Assumptions = in.Assumptions
	o.InputFindings = in.AllFindings
	return path, in.Traffic, err
}

// loadAll returns the scenarios for one key, and the survey if the order of another field matters.
func (o *Request) loadAll(ctx context.Context) ([]*scenario.Scenario, *comparison.Survey, error) {
	ofWords, err := o.takeWordSweeps()
	switch {
	case err != nil:
		return nil, nil, err
	case ofWords != nil || o.FlagSweep.Sweeps != nil:
		return o.loadSwept(ctx, ofWords)
	}
	return o.loadOne(ctx)
}

// loadOne is like loadAll, but sweeps only the fields of the scenario.
func (o *Request) loadOne(ctx context.Context) (scenarios []*scenario.Scenario, survey *comparison.Survey, err error) {
	survey, err = o.survey(ctx)
	switch {
	case err != nil:
	case survey == nil:
		scenarios, err = o.load(ctx)
	default:
		scenarios, err = o.LoadKey(ctx, survey, survey.Keys[0])
	}
	return scenarios, survey, err
}

// Run loads the scenarios and simulates them. The redactor applies to the swept values in the labels.
func (o *Request) Run(ctx context.Context, names *redact.Redactor) (*scenario.Outcome, error) {
	defer o.Source.RemoveCopies()
	return o.simulate(ctx, names)
}

func (o *Request) runner() bench.Runner {
	simulator := scenario.Runner(o.Source.Options().Files.Memory)
	simulator.Runs = o.Runs
	simulator.MaxTimings, simulator.MaxKeySets = o.MaxTimings, o.MaxKeySets
	return simulator
}

// simulate is like Run, but leaves the input readable.
func (o *Request) simulate(ctx context.Context, names *redact.Redactor) (*scenario.Outcome, error) {
	simulator := o.runner()
	if len(o.Keys) > 1 {
		survey, err := o.survey(ctx)
		if err != nil {
			return nil, err
		}
		return o.CompareKeys(ctx, survey, simulator)
	}
	scenarios, survey, err := o.loadAll(ctx)
	if err != nil {
		return nil, err
	}
	simulator.KeepNames = simulator.KeepNames || o.keepNames
	if o.saved != nil && o.Set == nil && o.Sweeps == nil { // A median of several timings would differ a little from the plan.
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
	o.cases = cases
	work := simulator.Estimate(scenario.Experiments(cases)...)
	announce(o.Source.Console, work)
	bar := o.Source.Console.Progress(scenarios[0].Name, work.Steps)
	defer bar.Close()
	simulator.Progress = bar.Step

	outcome, err := scenario.Run(ctx, simulator, scenarios...)
	if err != nil {
		return nil, err
	}
	o.Describe(outcome)
	outcome.NoSuffixes = noSuffixes
	outcome.Standard = o.Standard
	if o.saved != nil {
		o.markPlan(outcome)
	}
	o.markOrder(outcome, survey, cases[0].Traffic)
	// A curve needs all of its points. And --set can replace the strategies, so that there is no row of hashing to repeat.
	if o.Standard && o.Sweeps == nil && slices.ContainsFunc(outcome.Results, (*scenario.Row).Hashes) {
		outcome.Results = slices.DeleteFunc(outcome.Results, treatsNoKey)
	}
	for _, r := range outcome.Results { // Nobody has set the parameters of a standard strategy.
		r.Findings = slices.DeleteFunc(r.Findings, func(f finding.Finding) bool { return o.Standard && f.Code == finding.NoEffect })
	}
	treatsHotKeys := slices.ContainsFunc(outcome.Results, func(r *scenario.Row) bool { return r.HotKeys != nil })
	outcome.NoHotKey = o.Standard && !treatsHotKeys && !finding.Has(o.InputFindings, finding.UnevenBytes)
	o.dropGeneralWarning(outcome.Results)
	return outcome, nil
}

// markPlan corrects the marks of a saved plan's rows. A plan can change the group and keep the count, so no row is today's.
// And its list has hindsight on the input from which it was made.
func (o *Request) markPlan(outcome *scenario.Outcome) {
	outcome.Target = o.saved.ConsumerTarget()
	if o.saved.Demand.GrowthPerYear != 0 {
		outcome.Horizon = o.saved.Demand.HorizonYears
	}
	outcome.Assumptions = slices.DeleteFunc(outcome.Assumptions, func(a finding.Assumption) bool { // The plan has chosen these.
		return a.Setting == finding.Consumers || a.Setting == finding.Threads
	})
	for _, r := range outcome.Results {
		r.Today = false
		lists := slices.Contains([]plan.Choice{plan.Pinned, plan.Isolated, plan.Salted}, plan.Choice(r.Strategy)) && !r.SplitsAnyKey
		r.Hindsight = r.Hindsight || lists && len(o.Inputs) == 0 && finding.Has(r.Findings, finding.HotKeysChange)
	}
}

// markOrder says whose order the outcome of one key is about. The survey may be nil.
func (o *Request) markOrder(outcome *scenario.Outcome, survey *comparison.Survey, t *traffic.Traffic) {
	if survey != nil {
		outcome.OrderedBy = survey.OrderedBy
	} else if outcome.OrderedBy == "" && o.Input != nil && o.Input.LostOrder != "" {
		// A plan or a profile has only the finished keys.
		outcome.LostOrder = o.Input.LostOrder
		for _, r := range outcome.Results {
			r.SplitShare = 1
		}
	}
	// The bound would need the worst window of each value, which is known only if that value is the key.
	if outcome.LostOrder != "" || t.Ordering != nil {
		outcome.Bounds = []scenario.Bound{}
	}
}

// survey returns nil if there is one key, and only the order of that key matters.
func (o *Request) survey(ctx context.Context) (*comparison.Survey, error) {
	several := len(o.Keys) > 1
	asked := several || o.OrderedBy != ""
	hasFields := len(o.Inputs) == 0 && !input.IsPlan(o.Path) && (o.HasKeys || input.IsScenario(o.Path))
	switch {
	case several && (o.Strategies != nil || o.Sweeps != nil || o.FlagSweep.Sweeps != nil):
		return nil, exit.Usagef("several keys are compared with key hashing alone; remove --strategy and --sweep, or give one key, "+
			"as in --key %s", words.ShellQuote(o.Keys[0]))
	case asked && !hasFields:
		return nil, exit.Usagef("several keys and --ordered-by need one scenario file, or one INPUT such as orders.csv")
	case hasFields && (asked || input.Spreads(o.Source.Options().Files.Columns.Key) != ""):
		return comparison.NewSurvey(ctx, &o.Question, o.Keys, o.OrderedBy)
	}
	return nil, nil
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
	o.InputFindings = slices.DeleteFunc(slices.Clone(o.InputFindings), general)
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
