// Package review runs all analyses of one topic for a design review. It adds no model of its own: the numbers come
// from packages plan, placement and bench. Call [Run].
package review

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/partition"
)

// Recommended is the strategy name of the recommended plan in [Review.Simulation].
const Recommended = "recommended"

// Options describes a topic and its requirements.
type Options struct {
	Source plan.Source // Keys must be set
	Demand plan.Demand
	// Topic, if set, supplies the measured partition loads of the input.
	Topic *ingest.Topic
	// Scenario and Run configure the simulations.
	Scenario scenario.Options
	Run      bench.RunOptions
	// Progress, if set, receives a description of each step as it starts.
	Progress func(step string)
}

// A Review holds the analyses of one topic. Its main partition count is the current one or, for a new topic, the
// recommended one.
type Review struct {
	// The caller sets the command that reproduces the review, its version, and the warnings from reading the input.
	Command  string
	Version  string
	Warnings []string

	Plan *plan.Advice

	// Baselines, Spreads and Churns compare partition counts with unchanged producers, in ascending order. The first
	// two have the same counts. Churns has those above the current count, and is empty for a new topic.
	Baselines []plan.Baseline
	Spreads   []*placement.Spread
	Churns    []*placement.Churn

	// Simulation compares key hashing, salting and isolation at the main count. It then does so at the recommended
	// count or, if that is the same, at twice the count. These results have the consumers of Baselines. One more
	// result, named [Recommended], has the recommended routing and consumers, unless it would equal another.
	Simulation *bench.Outcome
	// Utilisation has the calculated peak utilisation for each result of Simulation, over all time windows.
	Utilisation []float64
	Replayed    bool // the simulation replays the input
	OneWindow   bool // see plan.Comparison
}

// Run analyses a topic. Invalid parameters yield a [*finding.FieldError]. A demand that no plan meets is not an error.
func Run(ctx context.Context, o Options) (*Review, error) {
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	o.Progress("planning")
	p, err := plan.New(o.Source, o.Demand)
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
	o.Progress("simulating")
	return r, r.simulate(ctx, p, o)
}

// MainCount returns the current partition count, or the recommended one for a new topic.
func (r *Review) MainCount() int {
	return cmp.Or(r.Plan.Demand.Partitions, r.Plan.Plans[0].Partitions)
}

// OtherCount returns the recommended partition count if it is above the main count, and otherwise twice that.
func (r *Review) OtherCount() int {
	if best := r.Plan.Plans[0]; best.Feasible && best.Partitions > r.MainCount() {
		return best.Partitions
	}
	return 2 * r.MainCount()
}

// place compares the counts of the plans, the count for even load, and multiples of the main count.
func (r *Review) place(ctx context.Context, p *plan.Planner, o Options) (err error) {
	s, d, main := o.Source, o.Demand, r.MainCount()
	counts := []int{main, 2 * main, r.OtherCount(), min(r.Plan.Need.Partitions, d.MaxPartitions)}
	for _, choice := range r.Plan.Plans {
		counts = append(counts, choice.Partitions)
	}
	if 4*main <= d.MaxPartitions {
		counts = append(counts, 4*main)
	}
	slices.Sort(counts)
	counts = slices.DeleteFunc(slices.Compact(counts), func(n int) bool { return n < d.Partitions }) // A topic cannot shrink.
	for _, n := range counts {
		r.Baselines = append(r.Baselines, p.Unchanged(n))
	}
	spreader := placement.NewSpreader(s.Keys, s.Client, s.Encoding)
	if _, bytes := s.Keys.Total(); bytes > 0 {
		spreader.WeighBy(d.By)
	}
	spreader.Topic = o.Topic
	if r.Spreads, err = spreader.Spreads(ctx, counts, s.Seed); err != nil {
		return err
	}
	for _, spread := range r.Spreads {
		if spread.Input = s.Input; o.Topic != nil {
			spread.Warnings = append(spread.Warnings, o.Topic.Warnings...)
		}
	}
	if d.Partitions == 0 {
		return nil
	}
	from := partition.Topic{Client: s.Client, Encoding: s.Encoding, Partitions: d.Partitions}
	r.Churns, err = placement.NewResizer(s.Keys, from).Churns(ctx, counts[1:])
	for _, c := range r.Churns {
		c.Input = s.Input
	}
	return err
}

func (r *Review) simulate(ctx context.Context, p *plan.Planner, o Options) (err error) {
	var scenarios []*scenario.Scenario
	o.Scenario.Seed = &o.Source.Seed
	add := func(c *plan.Comparison) (*scenario.Scenario, error) {
		file, err := c.File(&o.Scenario)
		if err != nil {
			return nil, err
		}
		s, err := file.Scenario(o.Scenario)
		scenarios = append(scenarios, s)
		return s, err
	}
	best := r.Plan.Plans[0]
	for _, n := range []int{r.MainCount(), r.OtherCount()} {
		c, err := p.Compare(n)
		if err != nil {
			return err
		}
		r.Replayed, r.OneWindow = c.Speed > 0, c.OneWindow
		s, err := add(c)
		if err != nil {
			return err
		}
		for _, variant := range s.Variants {
			r.Utilisation = append(r.Utilisation, c.Utilisation[variant.Name])
		}
		if !best.Feasible || n != best.Partitions || best.Choice == plan.Unchanged && best.Consumers == c.Consumers {
			continue // There is no recommended plan at this count, or it is the row for key hashing.
		}
		if best.Consumers != c.Consumers {
			c.Consumers = best.Consumers
			if s, err = add(c); err != nil {
				return err
			}
			s.Variants = nil
		}
		r.Utilisation = append(r.Utilisation, best.Utilisation)
		if err := s.AddStrategy(Recommended, p.Strategy()); err != nil {
			return err
		}
	}
	r.Simulation, err = bench.RunAll(ctx, scenarios, o.Run)
	return err
}
