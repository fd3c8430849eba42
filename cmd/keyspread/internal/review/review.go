// Package review runs all analyses of one topic for a design review. It adds no model of its own: the numbers come
// from packages plan, placement and bench. Call [Run].
package review

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition"
)

// Options describes a topic and its requirements.
type Options struct {
	Traffic     *traffic.Traffic // must have Keys
	Topic       partition.Topic
	Demand      plan.Demand
	Name, Input string // of the topic and the source of its keys
	Runner      bench.Runner
	// Progress, if set, receives a description of each step as it starts.
	Progress func(step string)
}

// A Review holds the analyses of one topic.
type Review struct {
	// Plan also has the blockers of the other analyses. With one, only Main is reliable.
	Plan *plan.Advice

	// Counts compares partition counts with unchanged producers, in ascending order. Main is today's count or, for a
	// new topic, the recommended one. Next is the recommended count if that is higher, and otherwise twice Main.
	Counts     []Count
	Main, Next Count

	// Rows compares key hashing, salting and isolation at the count Main, starting with key hashing.
	Rows       []Row
	Simulation *scenario.Outcome // has the results of Rows
	Replayed   bool              // the simulation replays the input
	OneWindow  bool              // see plan.Comparison
}

// A Count describes the topic with unchanged producers at one partition count.
type Count struct {
	plan.Baseline
	Spread *placement.Balance
	Churn  *placement.Movement // from today's count; nil for that count, and for a new topic
}

// A Row is one simulated strategy.
type Row struct {
	*scenario.Row
	Consumers   int
	Keys, Salts int     // number of salted or isolated keys, and of partitions per salted key
	Utilisation float64 // of the busiest consumer in its worst window
	State       State
}

// A State says how a consumer group copes.
type State int

// The states.
const (
	KeepsUp     State = iota
	FallsBehind       // Row.Utilisation is above 1
	Evicted           // polls exceed max.poll.interval.ms, although the consumers have enough capacity
)

// judge sets the state of a simulated row that has its calculated utilisation.
func (r *Row) judge() {
	// A short run can exceed the calculated value by chance. Arrivals and processing times each add the variance of
	// a Poisson count.
	perConsumer := float64(r.Records) / float64(r.Consumers)
	noise := 3 * math.Sqrt(2/max(1, perConsumer))
	if r.Utilisation <= 1 && r.LoadMax > max(1, r.Utilisation*(1+noise)) {
		r.Utilisation = r.LoadMax
	}
	switch {
	case r.Utilisation > 1:
		r.State = FallsBehind
	case r.Highest("evictions") > 0:
		r.State = Evicted
	}
}

// Run analyses a topic. Invalid parameters yield a [*finding.FieldError]. A demand that no plan meets is not an error.
func Run(ctx context.Context, o Options) (*Review, error) {
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	o.Progress("planning")
	p, err := plan.New(o.Traffic, o.Topic, o.Demand)
	if err != nil {
		return nil, err
	}
	r := new(Review)
	if r.Plan, err = p.Advise(ctx); err != nil {
		return nil, err
	}
	o.Progress("comparing partition counts")
	if err := r.place(ctx, p, o); err != nil {
		return nil, err
	}
	for _, c := range r.Counts {
		r.block(c.Spread.Findings)
	}
	if finding.Blocked(r.Plan.Findings) {
		return r, nil
	}
	o.Progress("simulating")
	if err := r.simulate(ctx, p, o); err != nil {
		return nil, err
	}
	for _, row := range r.Rows {
		r.block(row.Findings)
	}
	return r, nil
}

// block passes the blockers of an analysis on to the plan, which rests on the same assumptions.
func (r *Review) block(findings []finding.Finding) {
	for _, f := range findings {
		if f.Severity == finding.Blocker && !finding.Has(r.Plan.Findings, f.Code) {
			r.Plan.AddFindings(f)
		}
	}
}

// CountFindings returns one finding for each code that only counts other than Main have.
func (r *Review) CountFindings() (list []finding.Finding) {
	for _, c := range r.Counts {
		for _, f := range c.Spread.Findings {
			if !finding.Has(r.Main.Spread.Findings, f.Code) && !finding.Has(list, f.Code) {
				list = append(list, f)
			}
		}
	}
	return list
}

// counts returns the counts of the plan and its margin, the count for even load, and multiples of the main count.
func (r *Review) counts() (all []int, main, next int) {
	d, best := r.Plan.Demand, r.Plan.Plans[0]
	main = cmp.Or(d.Partitions, best.Partitions)
	next = 2 * main
	if best.Feasible && best.Partitions > main {
		next = best.Partitions
	}
	all = []int{main, next, 2 * main, min(r.Plan.Need.Partitions, d.MaxPartitions)}
	if m := r.Plan.Margin; m != nil {
		all = append(all, m.Smallest.Partitions, cmp.Or(m.Safe, &m.Smallest).Partitions)
	}
	if 4*main <= d.MaxPartitions {
		all = append(all, 4*main)
	}
	all = slices.DeleteFunc(all, func(n int) bool { return n < d.Partitions }) // A topic cannot shrink.
	slices.Sort(all)
	return slices.Compact(all), main, next
}

// place analyses each count without simulating time.
func (r *Review) place(ctx context.Context, p *plan.Planner, o Options) error {
	keys, d := o.Traffic.Keys, r.Plan.Demand
	counts, main, next := r.counts()
	options := placement.Options{Test: true, Seed: d.Seed}
	if _, bytes := keys.Total(); bytes > 0 {
		options.By = d.By
	}
	spreads, err := placement.Spreads(ctx, o.Traffic, o.Topic, counts, options)
	if err != nil {
		return err
	}
	for i, spread := range spreads {
		spread.Input = o.Input
		r.Counts = append(r.Counts, Count{Baseline: p.Unchanged(counts[i]), Spread: spread})
	}
	if d.Partitions > 0 {
		growth := partition.Change{From: o.Topic.Resized(d.Partitions), To: o.Topic}
		churns, err := placement.Churns(ctx, o.Traffic, growth, counts[1:], placement.ChurnOptions{})
		if err != nil {
			return err
		}
		for i, c := range churns {
			c.Input = o.Input
			r.Counts[i+1].Churn = c
		}
	}
	r.Main = r.Counts[slices.Index(counts, main)]
	r.Next = r.Counts[slices.Index(counts, next)]
	return nil
}

func (r *Review) simulate(ctx context.Context, p *plan.Planner, o Options) error {
	c, err := p.Compare(r.Main.Partitions)
	if err != nil {
		return err
	}
	r.Replayed = c.Traffic.Replays()
	r.OneWindow = c.OneWindow
	r.Simulation = &scenario.Outcome{Seed: o.Demand.Seed, Scenario: scenario.Describe(o.Name, o.Input, c.Experiment)}
	var cases []scenario.Case
	for i, s := range c.Strategies {
		e := *c.Experiment
		e.Strategies = []strategy.Strategy{s}
		cases = append(cases, scenario.Case{Variant: scenario.Variant{Spec: scenario.SpecOf(s)}, Experiment: &e})
		row := Row{Consumers: e.Group.Consumers, Utilisation: c.Utilisation[i]}
		switch s := s.(type) {
		case *strategy.Salted:
			row.Keys = s.Top + len(s.Keys)
			row.Salts = s.Salts
		case *strategy.Isolated:
			row.Keys = s.Top + len(s.Keys)
		}
		r.Rows = append(r.Rows, row)
	}
	if r.Simulation.Results, err = scenario.RunCases(ctx, o.Runner, cases); err != nil {
		return err
	}
	for i, result := range r.Simulation.Results {
		r.Rows[i].Row = result
		r.Rows[i].judge()
	}
	return nil
}
