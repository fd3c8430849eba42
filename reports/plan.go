package reports

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// This file turns the advice of a planner into the options of [Charts]. The file planchart.go has the charts themselves.

// PlanCharts makes the charts for the advice of [plan.Review]. Get one from [ChartsOfPlan], change its fields if you wish, and
// call [PlanCharts.Chart]. The charts draw the figures that the advice already has, so they agree with it, and run no
// simulation.
type PlanCharts struct {
	// Source names the input at the start of each subtitle, as in "orders.csv". It may be empty.
	Source string

	// GroupName names the consumer group that the advice is for, as in "billing"; see [Scope]. It may be empty.
	GroupName string

	// Notes are sentences to print below every chart. ChartsOfPlan sets them to the [Cautions] of the advice.
	Notes []string

	// Compared has the rows of the chart [Strategies]. ChartsOfPlan sets it to the baseline, which is [plan.Evidence.Hashing],
	// followed by every other proposal of the advice that has a consumer group.
	Compared []*plan.Proposal

	// LostOrder names a field whose order the planned record key itself gives up, such as "ad" for the key {ad}:{random%16}.
	// The charts then show that ordering loss for every option that uses the key. It may be empty.
	LostOrder string

	advice   *plan.Advice
	evidence *plan.Evidence
	best     *plan.Proposal
}

// ChartsOfPlan returns the charts for the advice of [plan.Review]. It returns an error if the advice has no Evidence, which is
// the case if it comes from [plan.Advise], or if one of its findings is a blocker.
func ChartsOfPlan(a *plan.Advice) (*PlanCharts, error) {
	if a.Evidence == nil {
		return nil, errors.New("the advice has no evidence; get it from plan.Review, and resolve any blocker among its findings")
	}
	c := &PlanCharts{advice: a, evidence: a.Evidence, best: a.Plans[0], Compared: []*plan.Proposal{a.Evidence.Hashing}}
	c.Notes, c.GroupName = Cautions(a.Findings), a.Demand.Group
	for _, p := range slices.Concat(a.Plans, a.Unfit) {
		if p.Consumers > 0 && p != a.Evidence.Hashing {
			c.Compared = append(c.Compared, p)
		}
	}
	return c, nil
}

// Chart returns the chart with the given name. Pass it to [figures.Render] to get an image.
//
// [Load] is always available. The error is a [*NotApplicable] if the advice lacks what another chart needs, such as a rate of
// growth for [Growth] or timestamps for [Timeline]. [Salts], [Skew], [Sweep] and [Migration] always give that error, because
// the planner does not run their simulations. An unknown name gives a plain error.
func (c *PlanCharts) Chart(name ChartName) (*document.Chart, error) {
	var chart *document.Chart
	var needs string
	switch name {
	case Load:
		chart = c.load()
	case Limits:
		chart, needs = c.limits(), "a feasible plan"
	case Strategies:
		chart, needs = c.strategies(), "several options that have a size"
	case Partitions:
		chart, needs = c.partitions(), "traffic that some partition count can carry, and a stated throughput of the consumers"
	case Growth:
		chart, needs = c.growth(), "growing traffic that some partition count can carry"
	case Timeline:
		chart, needs = c.timeline(), "an input with times that span several windows"
	case Keys:
		chart, needs = c.keys(), "real keys, a hot key or tenants"
	case Churn:
		chart, needs = within(c.scopeOver("at any date and rate", anySize), c.churn()), "records that the client places by their key"
	case Tenants:
		chart, needs = c.tenants(), "traffic with several tenants"
	case Lag:
		chart, needs = c.lag(), "a backlog, and these consumers keep up"
	case Salts, Skew, Sweep, Migration:
		needs = "simulations that a plan does not run"
	default:
		return nil, errors.New("there is no chart " + string(name) + "; see reports.ChartNames")
	}
	if chart == nil {
		return nil, &NotApplicable{name, needs}
	}
	return chart, nil
}

// ChoiceNoun returns a phrase for one of the planner's options that can follow "with" in a sentence, such as "more consumers"
// or "a share group". It returns "" for an unknown value.
func ChoiceNoun(c plan.Choice) string {
	return map[plan.Choice]string{
		plan.Today: "today's setup", plan.NewKey: "the new key alone", plan.Consumers: "more consumers", plan.Threads: "threads",
		plan.Partitions: "key hashing", plan.Pinned: "pinning", plan.Isolated: "isolation", plan.Salted: "salting",
		plan.Overflow: "overflow", plan.NoKey: "null keys", plan.ShareGroup: "a share group",
		plan.PerTenant: "partitions for each large tenant", plan.Quota: "quotas",
	}[c]
}

// colourOfChoice returns the colour of the strategy that a choice runs.
func colourOfChoice(c plan.Choice) document.Colour {
	strategies := map[plan.Choice]strategy.Strategy{
		plan.Threads: new(strategy.Threads), plan.Pinned: new(strategy.Pinned), plan.Isolated: new(strategy.Isolated),
		plan.Salted: new(strategy.Salted), plan.Overflow: new(strategy.Overflow), plan.NoKey: new(strategy.NoKey),
		plan.ShareGroup: new(strategy.ShareGroup), plan.PerTenant: new(strategy.PerTenant), plan.Quota: new(strategy.Quota),
	}
	if s, ok := strategies[c]; ok {
		return ColourOf(s)
	}
	return ColourOf(new(strategy.KeyHash))
}

func (c *PlanCharts) rate(perSecond float64) units.Rate {
	return units.Rate{PerSecond: perSecond, Bytes: c.advice.Demand.By == placement.Bytes}
}

// roughRate writes a calculated rate, whose further digits would be chance.
func (c *PlanCharts) roughRate(perSecond float64) string { return rounded(c.rate(perSecond)).InWords() }

func (c *PlanCharts) hasHorizon() bool { return c.advice.Need.Rate != c.advice.Demand.PeakRate }

func (c *PlanCharts) hasOldKey() bool { return c.advice.Find(plan.NewKey).Choice != "" }

// scope returns the scope of figures at the rate of the plans.
func (c *PlanCharts) scope(group string) Scope {
	s := Scope{Rate: c.rate(c.advice.Need.Rate), GroupName: c.GroupName, Group: group}
	if c.hasHorizon() {
		s.When = InYears(c.advice.Demand.HorizonYears)
	}
	return s
}

// scopeOver is like scope for figures that are not for one rate.
func (c *PlanCharts) scopeOver(when, group string) Scope {
	return Scope{When: when, GroupName: c.GroupName, Group: group}
}

// within gives a chart its scope. The chart may be nil.
func within(s Scope, chart *document.Chart) *document.Chart {
	if chart != nil {
		chart.Scope = s.String()
	}
	return chart
}

// sharedGroup names the group of some options if they all have the same, and otherwise returns the given text.
func sharedGroup(options []Option, otherwise string) string {
	if len(distinctBy(options, Option.group)) > 1 {
		return otherwise
	}
	return options[0].group()
}

// chartsFor returns the charts for one key of the traffic, at the rate of the plans. They show either consumers or writes.
func (c *PlanCharts) chartsFor(keys plan.Skew, writes bool) *Charts {
	a := c.advice
	charts := &Charts{
		Source: c.Source, Notes: c.Notes, Assumptions: a.Assumptions, OrderedBy: c.LostOrder, Unordered: a.Demand.Unordered,
		DistinctKeys: keys.Distinct, GeneratedKeys: keys.Generated, HotKeys: keys.Hot,
		LargestKeys: c.peaksOf(keys.Largest), LargestTenants: c.peaksOf(keys.Tenants),
		PeakRate: c.rate(a.Need.Rate), ThreadRate: c.rate(a.Demand.ConsumerRate), Target: a.ConsumerTarget(),
	}
	if a.Window != nil {
		charts.WindowSeconds = a.Window.Seconds
		charts.Scaled = rounded(c.rate(a.Window.Rate)) != rounded(charts.PeakRate)
	}
	if c.hasHorizon() {
		charts.When = InYears(a.Demand.HorizonYears)
	}
	if a.Window == nil && charts.assumed(finding.PeakRate) == "" { // The scope has all there is to say about the rate.
		charts.PeakRate = units.Rate{}
	}
	if t := c.evidence.Tenants; t != nil {
		charts.Tenants = t.Tenants
	}
	if writes {
		charts.WriteLimit = cmp.Or(a.Demand.PartitionRate, plan.DefaultPartitionRate())
		charts.Target = a.Demand.Utilisation
	}
	return charts
}

// chartsForBothKeys is like chartsFor, for a chart that compares today with the plans.
func (c *PlanCharts) chartsForBothKeys(writes bool) *Charts {
	charts := c.chartsFor(c.evidence.Keys, writes)
	if c.hasOldKey() {
		charts.DistinctKeys = 0 // No one sentence describes both keys.
		charts.Notes = append([]string{"Today's figures are for today's key, and all others for the new key."}, charts.Notes...)
	}
	return charts
}

func (c *PlanCharts) peaksOf(keys []plan.HotKey) (peaks []bench.KeyPeak) {
	for _, k := range keys {
		peaks = append(peaks, bench.KeyPeak{Key: k.Key, Share: k.Share, Utilisation: k.Rate / c.advice.Demand.ConsumerRate})
	}
	return peaks
}

// showsWrites reports whether the write limit of a partition matters more than the consumers, either because the baseline exceeds
// it, or because both the baseline and the plan are nearer to it.
func (c *PlanCharts) showsWrites() bool {
	if h := c.evidence.Hashing; c.best.Feasible && c.best.DecidedBy == plan.PartitionLimit && c.writesLimit(h.Utilisation, h.Written()) {
		return true
	}
	return slices.ContainsFunc([]*plan.Proposal{c.evidence.Hashing, c.evidence.Formula}, func(p *plan.Proposal) bool {
		return p != nil && c.advice.WritesDecide(p)
	})
}

// evenLoad returns what each of some threads, or of some partitions, would get of a rate.
func (c *PlanCharts) evenLoad(rate float64, partitions, threads int, writes bool) float64 {
	a := c.advice
	if !writes {
		return rate / a.Demand.ConsumerRate / float64(threads)
	}
	// A plan has the write limit in the unit of its rates only through its busiest partition.
	h := c.evidence.Hashing
	return rate / float64(partitions) * h.Written() / h.HottestRate
}

// option returns the figures of a plan that has a size.
func (c *PlanCharts) option(p *plan.Proposal, writes bool) Option {
	a, noun := c.advice, ChoiceNoun(p.Choice)
	if p.Choice == plan.Today && c.hasHorizon() { // The figures are not today's.
		noun = "no change"
	} else if p.Choice == plan.Partitions && a.Today != nil { // Today's topic has key hashing too.
		noun = "a larger topic"
	}
	o := Option{
		Name: wording.Capitalise(noun), Noun: noun, Colour: colourOfChoice(cmp.Or(p.Remedy(), p.Choice)), Chosen: p == c.best && p.Feasible,
		Hashes: p.Remedy() == "", Partitions: p.Partitions, Consumers: p.Consumers, Threads: p.Threads,
		Utilisation: p.Utilisation, Loads: p.Loads, Imbalance: p.Imbalance, Delay: p.Delay,
		Even:         c.evenLoad(a.Need.Rate, p.Partitions, p.Consumers*p.Threads, writes),
		OrderingLoss: orNaN(p.SplitShare), AnyKey: p.SplitsAnyKey, OutOfOrder: orNaN(p.ReorderedShare), Churn: orNaN(p.RecordsMovedShare),
		Hindsight: c.hindsight(len(p.HotKeys) > 0),
	}
	switch p.Choice {
	case plan.Today:
		o.Churn = math.NaN()
	case plan.Partitions:
		o.Name = "Key hashing on " + units.Plural(p.Partitions, "partition")
	case plan.Consumers:
		o.Name = units.Plural(p.Consumers, "consumer")
	case plan.Threads:
		o.Name = units.Plural(p.Threads, "thread") + " per consumer"
	case plan.Quota:
		o.HeldBack = p.Quotas.HeldBackShare
	}
	if c.LostOrder != "" && (p.Choice != plan.Today || !c.hasOldKey()) {
		o.AnyKey = true
	}
	if writes {
		o.Utilisation, o.Loads, o.Delay = p.Written(), nil, metrics.Delay{}
		for _, load := range p.WriteLoads {
			o.Loads = append(o.Loads, metrics.ConsumerLoad{Utilisation: load})
		}
	}
	return o
}

// hindsight returns [Option.Hindsight]. The planner always takes its lists from the traffic on which it judges them.
func (c *PlanCharts) hindsight(listsKeys bool) bool {
	return listsKeys && finding.Has(c.advice.Findings, finding.HotKeysChange)
}

// baseline returns the option for Evidence.Hashing or Evidence.Formula.
func (c *PlanCharts) baseline(p *plan.Proposal, writes bool) Option {
	o := c.option(p, writes)
	switch {
	case p == c.evidence.Formula:
		o.Name, o.Noun = "The count for even load", "the count for even load"
	case p.Choice == plan.Today && !c.hasHorizon():
		o.Name = "Today: " + ChoiceNoun(cmp.Or(p.Remedy(), plan.Partitions))
	}
	return o
}

// isBaseline reports whether a plan has the topic, the routing and the group of the baseline, apart from a spare consumer.
func (c *PlanCharts) isBaseline(p *plan.Proposal) bool {
	h := c.evidence.Hashing
	plain := p.Choice == plan.Today || p.Choice == plan.Partitions && !c.hasOldKey()
	return plain && p.Partitions == h.Partitions && min(p.Consumers, p.Partitions) == min(h.Consumers, h.Partitions)
}

// proposal returns the option for [plan.Advice.Proposed].
func (c *PlanCharts) proposal(p *plan.Proposal, writes bool) Option {
	o := c.option(p, writes)
	if o.Chosen {
		o.Name, o.Noun = "The plan: "+o.Noun, "the plan"
	} else {
		o.Name = "A way out: " + o.Noun
	}
	return o
}

// capacityOption returns the figures of one count.
func (c *PlanCharts) capacityOption(at plan.Capacity, writes bool) Option {
	choice := cmp.Or(at.Remedy, plan.Partitions)
	o := Option{
		Noun: ChoiceNoun(choice), Colour: colourOfChoice(choice), Partitions: at.Partitions, Consumers: at.Partitions, Threads: at.Threads,
		Utilisation: at.Utilisation, Even: c.evenLoad(c.advice.Need.Rate, at.Partitions, at.Partitions*at.Threads, writes),
		Hashes: at.Remedy == "", AnyKey: choice.Reorders(), Hindsight: c.hindsight(choice.ListsKeys()),
	}
	switch {
	case choice == plan.ShareGroup:
		o.Line = fmt.Sprintf("a share group, %s per partition", units.Plural(at.Threads, "consumer"))
		o.Consumers, o.Threads = at.Partitions*at.Threads, 1
	case at.Threads > 1 || cmp.Or(c.advice.Proposed(), c.best).Threads > 1: // One thread must not be taken for the plan's pool.
		o.Line = fmt.Sprintf("%s, %s", o.Noun, units.Plural(at.Threads, "thread"))
	}
	if at.Remedy == "" && at.Threads > c.evidence.Counts[0].Hashing.Threads {
		o.Colour = colourOfChoice(plan.Threads)
	}
	if writes {
		o.Utilisation = at.WriteUtilisation
	}
	return o
}

func orNaN(x *float64) float64 { return *cmp.Or(x, new(math.NaN())) }
