package simulatecmd

import (
	"cmp"
	"context"
	"errors"
	"math"
	"reflect"
	"runtime"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/redact"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// This file runs what the command plot needs: the simulation that simulate would run, and variations of its first experiment.
// plotskew.go does that for the largest key, plotvalues.go chooses the values, plotview.go makes the charts, and plotfiles.go writes them.

// A Plotting says what to draw.
type Plotting struct {
	Request
	Charts []reports.ChartName // nil means every chart that applies
}

// Plots has the results for all charts. A list is nil if its chart does not apply or was not asked for.
type Plots struct {
	Outcome  *scenario.Outcome   // of the input as it was given
	Swept    []*scenario.Outcome // one for each chart that --sweep gives its values
	Implied  []scenario.Setting  // the flags that have only the first value of their sweep
	Asked    []reports.ChartName
	Findings []finding.Finding // about the input

	Plan           *SavedPlan      // nil unless the input is a plan
	Counts         []*bench.Result // for several partition counts
	Salts          []*bench.Result // for several numbers of salts
	Skew           *Skew
	Growth         *Growth
	Surge          *plan.Surge
	Timeline       *metrics.Timeline
	Resizes        []metrics.Resize
	Hashing        *bench.Result // key hashing on the topic of the outcome, for the timeline
	Planned        bool          // the planner has chosen the partition count
	NoPlan         bool          // the planner was to choose the count, but found none
	PlannedThreads int           // that the planner counts on for that count; only the chart of growth has them
	Unchanged      bool          // the topic and the group stay the same during the run, so that they can be varied
}

// A SavedPlan is what a plan adds to its outcome.
type SavedPlan struct {
	Before    *bench.Result // key hashing on today's topic, for the traffic of the plan; nil for a new topic
	IsToday   bool          // that is what runs today, with today's traffic
	NewTopic  bool
	Unordered bool // no key needs its order
}

// Growth has key hashing on a count and its neighbours, for the traffic of the outcome.
type Growth struct {
	PerYear, Years float64
	Factor         float64         // by which the traffic of the results exceeds today's
	Counts         []*bench.Result // with a consumer for each partition; the count in question is first
	Group          *bench.Result   // nil if the group has a consumer for each partition too
	Recommended    bool            // the group is that of a plan, and not today's
}

// defaultYears is how far the chart of growth looks without a horizon.
const defaultYears = 3

// A plotter adds results to the plots.
type plotter struct {
	*Plotting
	*Plots
	runner   bench.Runner
	base     *bench.Experiment // the first of the outcome
	advice   *plan.Advice      // saved, or made to choose the count; may be nil
	salts    []int             // from --sweep; nil if the chart chooses its own
	shares   []float64         // likewise, for the largest key or tenant of a recording
	ofTenant bool              // those shares are the tenant's
}

func (o *Plotting) wants(name reports.ChartName) bool {
	return o.Charts == nil || slices.Contains(o.Charts, name)
}

// Run simulates the input as [Request.Run] does, and then what the wanted charts need.
func (o *Plotting) Run(ctx context.Context, names *redact.Redactor) (*Plots, error) {
	defer o.Source.RemoveCopies()
	p := &plotter{Plotting: o, Plots: &Plots{Asked: o.Charts}}
	if err := p.simulateInput(ctx, names); err != nil {
		return nil, err
	}
	p.Findings = o.InputFindings
	if o.cases == nil || finding.Blocked(o.InputFindings) {
		return p.Plots, nil
	}
	p.runner, p.base = o.Request.runner(), o.cases[0].Experiment
	p.Unchanged = p.base.Changes == nil
	steps := []func(context.Context) error{p.addPlan, p.addTimeline, p.addResizes}
	if p.Unchanged {
		steps = append(steps, p.addCounts, p.addGrowth, p.addSalts, p.addSkew, p.addSurge)
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	return p.Plots, nil
}

// simulateInput runs the request with its sweeps, and without them. Only the chart of a sweep is about the swept values.
func (p *plotter) simulateInput(ctx context.Context, names *redact.Redactor) (err error) {
	if err := p.chooseCount(ctx); err != nil {
		return err
	}
	p.Sweeps = slices.DeleteFunc(p.Sweeps, p.takeValues)
	for _, chart := range []reports.ChartName{reports.Salts, reports.Skew, reports.Sweep} {
		if err := p.addSweep(ctx, names, chart); err != nil {
			return err
		}
	}
	p.Implied = p.FlagSweep.Implied
	p.Sweeps, p.FlagSweep = nil, FlagSweep{}
	if p.Outcome, err = p.simulate(ctx, names); err != nil {
		return err
	}
	if p.saved != nil {
		p.advice = p.saved
	}
	return nil
}

// takeValues reports whether a sweep only replaces the values that a chart would choose, and keeps those values. The chart then has
// its usual form. It also works for recorded keys, whose shares a scenario cannot set.
func (p *plotter) takeValues(s scenario.Sweep) bool {
	const plausibleSalts = 1 << 10 // Salting accepts more, and says where its limit is.
	recorded := p.HasKeys && !traffic.IsKeySpace(p.Path)
	var salts []int
	var shares []float64
	for _, value := range s.Values {
		n, err := strconv.Atoi(value)
		if s.Path == "salts" && err == nil && 1 <= n && n <= plausibleSalts {
			salts = append(salts, n)
		}
		share, err := units.ParseShare(value)
		if (s.Path == "top-key" || s.Path == "top-tenant") && recorded && err == nil && 0 < share && share < 1 {
			shares = append(shares, share)
		}
	}
	switch len(s.Values) { // Any other sweep runs as in simulate, which also explains a bad value.
	case len(salts):
		p.salts = salts
	case len(shares):
		p.shares, p.ofTenant = slices.Sorted(slices.Values(shares)), s.Path == "top-tenant"
	default:
		return false
	}
	return true
}

// addSweep runs the sweeps that belong to one chart, if there are any.
func (p *plotter) addSweep(ctx context.Context, names *redact.Redactor, chart reports.ChartName) error {
	swept := p.Request
	swept.Sweeps = slices.DeleteFunc(slices.Clone(p.Sweeps), func(s scenario.Sweep) bool { return chartOfSweep(s.Path) != chart })
	if chart != reports.Sweep {
		swept.FlagSweep = FlagSweep{}
	}
	if len(swept.Sweeps)+len(swept.FlagSweep.Sweeps) == 0 {
		return nil
	}
	if err := p.Source.Copy(ctx, p.Path, nil); err != nil {
		return err
	}
	outcome, err := swept.simulate(ctx, names)
	p.Swept = append(p.Swept, outcome)
	return err
}

// chooseCount lets the planner choose the partition count for a growth, unless the user or the input has one. Assumed rates
// follow the count, and so cannot decide it.
func (p *plotter) chooseCount(ctx context.Context) error {
	if p.Demand.GrowthPerYear == 0 || p.Partitions != nil || !p.HasKeys || p.Demand.ConsumerRate == 0 || len(p.Keys) > 1 {
		return nil
	}
	if err := p.Source.Copy(ctx, p.Path, nil); err != nil {
		return err
	}
	question := p.Question
	in, err := question.ReadKeys(ctx)
	if err != nil || in.Topic.Partitions > 0 {
		return err
	}
	spinner := p.Source.Console.Progress("choosing the partition count", 0)
	defer spinner.Close()
	demand := question.Demand
	demand.HorizonYears = cmp.Or(demand.HorizonYears, defaultYears)
	demand.Consumers = 0 // A new topic has no group yet.
	advice, err := plan.Advise(ctx, in.Traffic, in.Topic.Resized(0), demand)
	if err != nil {
		return question.Explain(err)
	}
	best := advice.Plans[0]
	p.Planned, p.NoPlan = best.Feasible, !best.Feasible
	if p.NoPlan {
		return nil
	}
	p.advice, p.Partitions = advice, []int{best.Partitions}
	p.PlannedThreads = best.Threads
	return nil
}

// vary returns a copy of the base experiment with other strategies.
func (p *plotter) vary(strategies ...strategy.Strategy) *bench.Experiment {
	e := *p.base
	e.Strategies = strategies
	return &e
}

// onCount is like vary for another partition count.
func (p *plotter) onCount(partitions int, strategies ...strategy.Strategy) *bench.Experiment {
	e := p.vary(strategies...)
	e.Topic = e.Topic.Resized(partitions)
	if p.saved != nil { // The group of a plan fits only its own count.
		e.Group.Consumers = 0
	}
	return e
}

// runEach returns the results of some experiments, in order. An experiment whose values are our own choice may be impossible,
// as isolation on one partition is, and then has none.
func (p *plotter) runEach(ctx context.Context, chart reports.ChartName, experiments ...*bench.Experiment) ([][]*bench.Result, error) {
	bar := p.Source.Console.Progress("chart "+string(chart), len(experiments))
	defer bar.Close()
	results := make([][]*bench.Result, len(experiments))
	for i, e := range experiments {
		var err error
		if results[i], err = p.run(ctx, e); err != nil && !isImpossible(err) {
			return nil, err
		}
		bar.Step()
	}
	return results, nil
}

func isImpossible(err error) bool {
	_, invalid := errors.AsType[*finding.FieldError](err)
	_, unsuitable := errors.AsType[*bench.StrategyError](err)
	_, faulty := errors.AsType[*partition.Fault](err)
	return (invalid || unsuitable) && !faulty
}

// run takes the results from the outcome if that has all of them, which saves their time.
func (p *plotter) run(ctx context.Context, e *bench.Experiment) (results []*bench.Result, err error) {
	for _, s := range e.Strategies {
		results = append(results, p.known(e, s))
	}
	if slices.Contains(results, nil) {
		runner := p.runner
		// A plan's table is for those very names. Key hashing has no table, and other names are typical on another count or group.
		runner.KeepNames = p.keepNames && e.Strategies[0] == p.base.Strategies[0] && !isA[*strategy.KeyHash](e.Strategies[0])
		results, err = runner.Run(ctx, e)
		runtime.GC() // Otherwise the next table of keys is built before this one is freed, which doubles the memory.
	}
	for _, r := range results {
		if p.Outcome.LostOrder != "" {
			r.SplitShare = 1
		}
	}
	return results, err
}

// known returns the result that the outcome has for a strategy in an experiment, or nil.
func (p *plotter) known(e *bench.Experiment, s strategy.Strategy) *bench.Result {
	sameGroup := e.Group.Consumers == p.base.Group.Consumers && e.Group.Threads == p.base.Group.Threads
	if e.Traffic != p.base.Traffic || !sameGroup || p.keepNames {
		return nil
	}
	for _, c := range p.cases {
		if c.Topic.Partitions != e.Topic.Partitions || !reflect.DeepEqual(c.Value, s) {
			continue
		}
		for _, r := range p.Outcome.Results {
			if r.Label == c.FullLabel() && r.Partitions == e.Topic.Partitions {
				return r.Result
			}
		}
	}
	return nil
}

// addPlan simulates what would happen without a saved plan.
func (p *plotter) addPlan(ctx context.Context) error {
	if p.saved == nil {
		return nil
	}
	today := p.saved.Today
	p.Plan = &SavedPlan{NewTopic: today == nil, Unordered: p.saved.Demand.Unordered}
	if today == nil {
		return nil
	}
	e := p.onCount(today.Partitions, new(strategy.KeyHash))
	e.Group.Consumers, e.Group.Threads, e.Kafka = today.Consumers, today.Threads, nil
	results, err := p.runner.Run(ctx, e)
	if err == nil {
		p.Plan.Before, p.Plan.IsToday = results[0], today.Remedy == "" && p.saved.Demand.HorizonYears == 0
	}
	return err
}

// today returns the experiment for key hashing on today's topic and group.
func (p *plotter) today() *bench.Experiment {
	e := p.vary(new(strategy.KeyHash))
	if p.Plan != nil && p.Plan.Before != nil {
		before := p.Plan.Before
		e.Topic = e.Topic.Resized(before.Partitions)
		e.Group.Consumers, e.Group.Threads = before.Consumers, before.Threads
	}
	return e
}

func (p *plotter) addTimeline(ctx context.Context) (err error) {
	if !p.wants(reports.Timeline) {
		return nil
	}
	e := p.today()
	if p.Timeline, err = p.runner.Timeline(ctx, e); errors.Is(err, bench.ErrNoTimes) || errors.Is(err, bench.ErrNoTimeline) {
		return nil
	} else if err != nil {
		return err
	}
	results, err := p.run(ctx, e)
	if err == nil {
		p.Hashing = results[0]
	}
	return err
}

func (p *plotter) addResizes(ctx context.Context) (err error) {
	if p.wants(reports.Churn) {
		from := cmp.Or(p.base.PartitionsToday, p.base.Topic.Partitions)
		p.Resizes, err = p.runner.Resizes(ctx, p.base, max(reports.ChurnMultiples*from, slices.Max(p.Outcome.Scenario.Topic.Partitions)))
	}
	return err
}

// salting returns the first form of salting that the outcome has, or nil. A table of keys fits only the topic and the traffic
// that it was made for.
func (p *plotter) salting() *strategy.Salted {
	for _, c := range p.cases {
		if s, salts := c.Value.(*strategy.Salted); salts && s.Table == nil {
			return s
		}
	}
	return nil
}

// lines returns the strategies for a chart with a line for each. Those are the user's, or else key hashing and the usual fix.
func (p *plotter) lines(fix ...strategy.Strategy) []strategy.Strategy {
	if p.Strategies == nil || p.SelectsAll() || p.saved != nil {
		return append([]strategy.Strategy{new(strategy.KeyHash)}, fix...)
	}
	var list []strategy.Strategy
	for _, c := range p.cases {
		if c.Topic.Partitions == p.base.Topic.Partitions && len(list) < reports.MaxPanels {
			list = append(list, c.Value)
		}
	}
	return list
}

// addCounts varies the partition count at a constant rate, unless the user has listed several counts.
func (p *plotter) addCounts(ctx context.Context) error {
	if !p.wants(reports.Partitions) || len(p.Outcome.Scenario.Topic.Partitions) > 1 {
		return nil
	}
	own, first := p.base.Topic.Partitions, p.Outcome.Results[0]
	group := 0
	if p.saved == nil {
		group = p.base.Group.Consumers
	}
	busy := first.PeakRate.PerSecond / first.ThreadRate.PerSecond / float64(max(1, p.base.Group.Threads))
	counts := partitionCounts(own, group, busy/cmp.Or(p.Outcome.Target, metrics.UtilisationLimit))
	if today := p.today().Topic.Partitions; !slices.Contains(counts, today) {
		counts = append(counts, today)
	}
	strategies := p.lines()
	if salted := p.salting(); salted != nil {
		strategies = p.lines(salted)
	}
	var experiments []*bench.Experiment
	for _, n := range counts {
		for _, s := range strategies { // One strategy may be impossible on a count, and the others not.
			experiments = append(experiments, p.onCount(n, s))
		}
	}
	results, err := p.runEach(ctx, reports.Partitions, experiments...)
	p.Counts = slices.Concat(results...)
	return err
}

func (p *plotter) addGrowth(ctx context.Context) error {
	demand := p.Demand
	if p.saved != nil {
		demand = p.saved.Demand
	}
	if !p.wants(reports.Growth) || demand.GrowthPerYear == 0 {
		return nil
	}
	own := p.base.Topic.Partitions
	routing, counts := strategy.Strategy(new(strategy.KeyHash)), slices.Compact([]int{own, max(1, own/2), 2 * own})
	if p.saved != nil {
		switch best := p.saved.Plans[0]; {
		case best.Remedy() == plan.Overflow, best.Remedy() == plan.ShareGroup, best.Choice.LimitsTenants():
			return nil // The load is not proportional to the rate, or not that of a consumer for each partition.
		case best.Remedy() != "": // Its table fits only its own count.
			routing, counts = p.base.Strategies[0], counts[:1]
		}
	}
	threads := max(1, p.base.Group.Threads, p.PlannedThreads)
	var experiments []*bench.Experiment
	for _, n := range counts {
		e := p.onCount(n, routing)
		e.Group.Consumers = 0
		if p.PlannedThreads > 1 {
			e.Group.Threads = threads
		}
		experiments = append(experiments, e)
	}
	results, err := p.runEach(ctx, reports.Growth, experiments...)
	if err != nil || results[0] == nil {
		return err
	}
	p.Growth = &Growth{
		PerYear: demand.GrowthPerYear, Years: cmp.Or(demand.HorizonYears, defaultYears),
		Factor: math.Pow(1+demand.GrowthPerYear, demand.HorizonYears), Counts: slices.Concat(results...),
	}
	group := p.vary(routing)
	if p.advice != nil && p.Demand.Consumers == 0 {
		best := p.advice.Plans[0]
		group.Group.Consumers, group.Group.Threads = cmp.Or(best.ConsumersToday, best.Consumers), cmp.Or(best.ThreadsToday, best.Threads)
		p.Growth.Recommended = true
	}
	if n := group.Group.Consumers; (n == 0 || n >= own) && max(1, group.Group.Threads) == threads {
		return nil
	}
	ofGroup, err := p.run(ctx, group)
	if err == nil {
		p.Growth.Group = ofGroup[0]
	}
	return err
}

// addSurge raises the largest tenant, as the review of a plan does, if no tenant is delayed at the given rate. Every protection
// would otherwise look needless. The planner knows only an INPUT and its flags, and has its own choice of protections.
func (p *plotter) addSurge(ctx context.Context) (err error) {
	healthy := func(r *bench.Result) bool { return r.DelayedTenants != nil && *r.DelayedTenants == 0 }
	plain := p.Input != nil && (p.HasKeys || p.saved != nil) && p.Set == nil && p.Strategies == nil
	if !p.wants(reports.Tenants) || !plain || !healthy(p.Outcome.Results[0].Result) {
		return nil
	}
	demand := p.Demand
	if p.saved != nil {
		best := p.saved.Plans[0]
		routesKeys := best.Remedy() != "" && !best.Choice.LimitsTenants() // A protection cannot be combined with that router.
		if routesKeys || p.Plan.Before != nil && !healthy(p.Plan.Before) {
			return nil
		}
		demand = p.saved.Demand
		demand.Partitions, demand.Consumers, demand.Threads = p.base.Topic.Partitions, best.Consumers, best.Threads
		demand.To, demand.Choice = 0, ""
	}
	spinner := p.Source.Console.Progress("chart "+string(reports.Tenants), 0)
	defer spinner.Close()
	if p.Surge, err = plan.SimulateSurge(ctx, p.Input.Traffic, p.base.Topic, demand); err != nil {
		return p.Explain(err)
	}
	return nil
}

// anySalting is like salting, but falls back on the default form.
func (p *plotter) anySalting() *strategy.Salted {
	return cmp.Or(p.salting(), &strategy.Salted{Chosen: p.Outcome.NoSuffixes})
}

// addSalts varies the number of salts if a key is hot, unless a sweep has run already.
func (p *plotter) addSalts(ctx context.Context) error {
	if !p.wants(reports.Salts) || p.Outcome.Results[0].HotKeyCount == 0 || p.sweepOf(reports.Salts) != nil {
		return nil
	}
	own := *p.anySalting()
	if own.Salts == 0 && !p.Outcome.NoSuffixes { // Such chosen salts have no single number.
		own.Chosen = false
	}
	experiments := []*bench.Experiment{p.vary(new(strategy.KeyHash))}
	counts := p.salts
	if counts == nil {
		counts = saltCounts(own.Salts)
	}
	for _, n := range counts {
		s := own
		s.Salts = n
		if n == 1 { // That is key hashing.
			continue
		}
		if !s.Chosen || n <= p.base.Topic.Partitions { // Each chosen salt has a partition of its own.
			experiments = append(experiments, p.vary(&s))
		}
	}
	results, err := p.runEach(ctx, reports.Salts, experiments...)
	p.Salts = slices.Concat(results...)
	return err
}

// sweepOf returns the outcome of the sweep that gives a chart its values, or nil. The empty name stands for a sweep whose values
// are words, and so have no axis.
func (p *Plots) sweepOf(name reports.ChartName) *scenario.Outcome {
	for _, swept := range p.Swept {
		if chartsOf(swept).sweepName() == name {
			return swept
		}
	}
	return nil
}
