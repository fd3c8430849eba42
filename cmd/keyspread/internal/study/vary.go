package study

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/partition"
)

// This file runs variations of a table's first experiment, for the charts that choose their own values. They keep its traffic,
// so that every chart shows the same records.

// Base returns the first experiment of the table, or nil for a comparison of keys.
func (t *Table) Base() *bench.Experiment {
	if t.cases == nil {
		return nil
	}
	return t.cases[0].Experiment
}

// Cases returns those of all runs, including any whose row was left out.
func (t *Table) Cases() []scenario.Case { return t.cases }

// Runner returns the runner for further questions about [Table.Base].
func (t *Table) Runner() bench.Runner {
	r := t.runner
	r.MaxTimings = t.setup.Effort.MaxTimings
	return r
}

// A Need says which figures of a variation are used.
type Need int

const (
	AllFigures Need = iota
	Loads           // see [bench.Runner.LoadsOnly]
)

// With returns a copy of the base experiment with other strategies.
func (t *Table) With(strategies ...strategy.Strategy) *bench.Experiment {
	e := *t.Base()
	e.Strategies = strategies
	// A plan's table is for its very names. Key hashing has no table, and other names are typical on another count or group.
	_, hashes := strategies[0].(*strategy.KeyHash)
	e.KeysRenamed = e.KeysRenamed && strategies[0] == t.Base().Strategies[0] && !hashes
	return &e
}

// OnCount is like With for another partition count.
func (t *Table) OnCount(partitions int, strategies ...strategy.Strategy) *bench.Experiment {
	e := t.With(strategies...)
	e.Topic = e.Topic.Resized(partitions)
	if t.setup.Consumers.Origin == setup.FromPlan { // The group of a plan fits only its own count.
		e.Group.Consumers = 0
	}
	return e
}

// Vary returns the results of some variations, in order. One whose values are our own choice may be impossible, as isolation on
// one partition is, and then has none. The label is for the progress bar.
func (t *Table) Vary(ctx context.Context, label string, need Need, variations ...*bench.Experiment) ([][]*bench.Result, error) {
	bar := t.setup.Reader.Console.Progress(label, len(variations))
	defer bar.Close()
	results := make([][]*bench.Result, len(variations))
	for i, e := range variations {
		var err error
		if results[i], err = t.Result(ctx, need, e); err != nil && !IsImpossible(err) {
			return nil, err
		}
		bar.Step()
	}
	return results, nil
}

// IsImpossible reports whether an error means that a variation cannot be run, and not that something has failed.
func IsImpossible(err error) bool {
	_, invalid := errors.AsType[*finding.FieldError](err)
	_, unsuitable := errors.AsType[*bench.StrategyError](err)
	_, faulty := errors.AsType[*partition.Fault](err)
	return (invalid || unsuitable) && !faulty
}

// Result returns the results of one variation. It takes them from the table if that has all of them, which saves their time.
func (t *Table) Result(ctx context.Context, need Need, e *bench.Experiment) (results []*bench.Result, err error) {
	for _, s := range e.Strategies {
		results = append(results, t.known(e, s))
	}
	if !slices.Contains(results, nil) {
		return results, nil
	}
	runner := t.Runner()
	runner.LoadsOnly = need == Loads
	return runner.Run(ctx, e)
}

// known returns the result that the table has for a strategy in an experiment, or nil.
func (t *Table) known(e *bench.Experiment, s strategy.Strategy) *bench.Result {
	base := t.Base()
	sameGroup := e.Group.Consumers == base.Group.Consumers && e.Group.Threads == base.Group.Threads
	if e.Traffic != base.Traffic || !sameGroup || base.KeysRenamed {
		return nil
	}
	for _, c := range t.cases {
		if c.Topic.Partitions != e.Topic.Partitions || !reflect.DeepEqual(c.Value, s) {
			continue
		}
		for _, r := range t.Results {
			if r.Label == c.FullLabel() && r.Partitions == e.Topic.Partitions {
				return r.Result
			}
		}
	}
	return nil
}
