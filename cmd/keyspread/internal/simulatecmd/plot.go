package simulatecmd

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/study"
	"github.com/keyspread/keyspread/reports"
)

// This file runs the variations that the charts of the command plot need, after plotinput.go has run the study as simulate would.
// plotskew.go does that for the largest key, plotvalues.go chooses the values, plotview.go makes the charts, and plotfiles.go writes them.

// A Plotting says what to draw.
type Plotting struct {
	study.Study
	Charts []reports.ChartName // nil means every chart that applies
}

// Plots has the results for all charts. A list is nil if its chart does not apply or was not asked for.
type Plots struct {
	Outcome *study.Table       // of the input as it was given
	Swept   []*study.Table     // one for each chart that --sweep gives its values
	Implied []scenario.Setting // the flags that have only the first value of their sweep
	Asked   []reports.ChartName

	Plan           *SavedPlan // nil unless the input is a plan
	Limits         *Limits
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
	Schedule       []plan.Stage    // of that plan; nil if it is for other traffic
}

// defaultYears is how far the chart of growth looks without a horizon.
const defaultYears = 3

func (p *Plots) wants(name reports.ChartName) bool {
	return p.Asked == nil || slices.Contains(p.Asked, name)
}

// A plotter adds results to the plots.
type plotter struct {
	*Plots
	study  study.Study
	table  *study.Table      // the same as Outcome
	setup  *setup.Setup      // of that table
	base   *bench.Experiment // its first
	saved  *plan.Advice      // with all that flags have changed; nil unless the input is a plan
	advice *plan.Advice      // saved, or made to choose the count; may be nil
	salts  []int             // from --sweep; nil if the chart chooses its own
}

// Run simulates the input as simulate does, and then what the wanted charts need.
func (o *Plotting) Run(ctx context.Context) (*Plots, error) {
	defer o.Reader.RemoveCopies()
	p := &plotter{Plots: &Plots{Asked: o.Charts}, study: o.Study}
	if err := p.simulateInput(ctx); err != nil {
		return nil, err
	}
	p.table, p.setup, p.base = p.Outcome, p.Outcome.Setup(), p.Outcome.Base()
	if p.base == nil || finding.Blocked(p.table.Findings) {
		return p.Plots, nil
	}
	p.Unchanged = p.base.Changes == nil
	steps := []func(context.Context) error{p.addPlan, p.addLimits, p.addTimeline, p.addResizes}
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

// addPlan simulates what would happen without a saved plan.
func (p *plotter) addPlan(ctx context.Context) error {
	if p.setup.Plan == nil {
		return nil
	}
	now, err := p.setup.Situation()
	if err != nil {
		return err
	}
	p.saved, p.advice = now.Advice, now.Advice
	today := p.saved.Today
	p.Plan = &SavedPlan{NewTopic: today == nil, Unordered: p.saved.Demand.Unordered}
	if today == nil {
		return nil
	}
	e := p.table.OnCount(today.Partitions, new(strategy.KeyHash))
	e.Group.Consumers, e.Group.Threads, e.Kafka = today.Consumers, today.Threads, nil
	if p.saved.Plans[0].Choice == plan.Today { // What flags change is then today's, and is no merit of the plan.
		e.Topic, e.Group.Consumers, e.Group.Threads = p.base.Topic, p.base.Group.Consumers, p.base.Group.Threads
	}
	results, err := p.table.Runner().Run(ctx, e)
	if err == nil {
		p.Plan.Before, p.Plan.IsToday = results[0], today.Remedy == "" && p.table.Horizon == 0
	}
	return err
}

// today returns the experiment for key hashing on today's topic and group.
func (p *plotter) today() *bench.Experiment {
	e := p.table.With(new(strategy.KeyHash))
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
	if p.Timeline, err = p.table.Runner().Timeline(ctx, e); errors.Is(err, bench.ErrNoTimes) || errors.Is(err, bench.ErrNoTimeline) {
		return nil
	} else if err != nil {
		return err
	}
	results, err := p.table.Result(ctx, study.AllFigures, e)
	if err == nil {
		p.Hashing = results[0]
	}
	return err
}

func (p *plotter) addResizes(ctx context.Context) (err error) {
	if p.wants(reports.Churn) {
		from := cmp.Or(p.base.PartitionsToday, p.base.Topic.Partitions)
		p.Resizes, err = p.table.Runner().Resizes(ctx, p.base, max(reports.ChurnMultiples*from, slices.Max(p.Outcome.Scenario.Topic.Partitions)))
	}
	return err
}

// salting returns the first form of salting that the outcome has, or nil. A table of keys fits only the topic and the traffic
// that it was made for.
func (p *plotter) salting() *strategy.Salted {
	for _, c := range p.table.Cases() {
		if s, salts := c.Value.(*strategy.Salted); salts && s.Table == nil {
			return s
		}
	}
	return nil
}

// lines returns the strategies for a chart with a line for each. Those are the user's, or else key hashing and the usual fix.
func (p *plotter) lines(fix ...strategy.Strategy) []strategy.Strategy {
	if p.setup.Edits.Strategies == nil || p.setup.Edits.SelectsAll() || p.saved != nil {
		return append([]strategy.Strategy{new(strategy.KeyHash)}, fix...)
	}
	var list []strategy.Strategy
	for _, c := range p.table.Cases() {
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
	if p.setup.Consumers.Origin != setup.FromPlan {
		group = p.base.Group.Consumers
	}
	busy := first.PeakRate.PerSecond / first.ThreadRate.PerSecond / float64(max(1, p.base.Group.Threads))
	counts := partitionCounts(own, group, busy/first.Target)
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
			experiments = append(experiments, p.table.OnCount(n, s))
		}
	}
	results, err := p.table.Vary(ctx, label(reports.Partitions), study.Loads, experiments...)
	p.Counts = slices.Concat(results...)
	return err
}

func (p *plotter) addGrowth(ctx context.Context) error {
	perYear := p.setup.Growth.V
	if !p.wants(reports.Growth) || perYear == 0 {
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
		e := p.table.OnCount(n, routing)
		e.Group.Consumers = 0
		if p.PlannedThreads > 1 {
			e.Group.Threads = threads
		}
		experiments = append(experiments, e)
	}
	results, err := p.table.Vary(ctx, label(reports.Growth), study.Loads, experiments...)
	if err != nil || results[0] == nil {
		return err
	}
	p.Growth = &Growth{
		PerYear: perYear, Years: cmp.Or(p.setup.Horizon.V, defaultYears),
		Factor: math.Pow(1+perYear, p.table.Horizon), Counts: slices.Concat(results...),
	}
	group := p.table.With(routing)
	if p.advice != nil && p.setup.Consumers.Origin <= setup.FromPlan && !p.setup.Threads.Stated() {
		best := p.advice.Plans[0]
		group.Group.Consumers, group.Group.Threads = cmp.Or(best.ConsumersToday, best.Consumers), cmp.Or(best.ThreadsToday, best.Threads)
		p.Growth.Recommended = true
		if p.hasPlannedTraffic() {
			p.Growth.Schedule = best.Schedule
		}
	}
	if n := group.Group.Consumers; (n == 0 || n >= own) && max(1, group.Group.Threads) == threads {
		return nil
	}
	ofGroup, err := p.table.Result(ctx, study.Loads, group)
	if err == nil {
		p.Growth.Group = ofGroup[0]
	}
	return err
}

// hasPlannedTraffic reports whether the chart has the traffic, the topic and the consumers for which the schedule was made.
func (p *plotter) hasPlannedTraffic() bool {
	s := p.setup
	if p.saved == nil {
		return s.Edits.Paths() == nil && p.advice.Plans[0].Remedy() == "" // The chart has key hashing.
	}
	isFlag := func(origin setup.Origin) bool { return origin == setup.FromFlag }
	return s.Plan.OwnInput && s.Edits.Paths() == nil && !slices.ContainsFunc(slices.Collect(maps.Values(s.Origins())), isFlag)
}

// addSurge raises the largest tenant, as the review of a plan does, if no tenant is delayed at the given rate. Every protection
// would otherwise look needless. The planner knows only an INPUT and its flags, and has its own choice of protections.
func (p *plotter) addSurge(ctx context.Context) (err error) {
	healthy := func(r *bench.Result) bool { return r.DelayedTenants != nil && *r.DelayedTenants == 0 }
	plain := p.setup.Input != nil && p.setup.Edits.Paths() == nil && p.setup.Edits.Strategies == nil
	if !p.wants(reports.Tenants) || !plain || !healthy(p.Outcome.Results[0].Result) {
		return nil
	}
	demand := p.setup.Demand()
	demand.Partitions = p.base.Topic.Partitions
	if p.saved != nil {
		best := p.saved.Plans[0]
		routesKeys := best.Remedy() != "" && !best.Choice.LimitsTenants() // A protection cannot be combined with that router.
		if routesKeys || p.Plan.Before != nil && !healthy(p.Plan.Before) {
			return nil
		}
		demand.Choice, demand.HorizonYears = "", p.table.Horizon
	}
	spinner := p.setup.Reader.Console.Progress(label(reports.Tenants), 0)
	defer spinner.Close()
	if p.Surge, err = plan.SimulateSurge(ctx, p.setup.Input.Traffic, p.base.Topic, demand); err != nil {
		return p.setup.Explain(err)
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
	experiments := []*bench.Experiment{p.table.With(new(strategy.KeyHash))}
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
			experiments = append(experiments, p.table.With(&s))
		}
	}
	results, err := p.table.Vary(ctx, label(reports.Salts), study.AllFigures, experiments...)
	p.Salts = slices.Concat(results...)
	return err
}

// sweepOf returns the outcome of the sweep that gives a chart its values, or nil. The empty name stands for a sweep whose values
// are words, and so have no axis.
func (p *Plots) sweepOf(name reports.ChartName) *study.Table {
	for _, swept := range p.Swept {
		if chartsOf(swept).sweepName() == name {
			return swept
		}
	}
	return nil
}

// label names a chart in a progress bar.
func label(chart reports.ChartName) string { return "chart " + string(chart) }
