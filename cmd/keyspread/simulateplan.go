package main

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/partition"
)

// loadPlan returns the experiment of a saved plan as scenarios, so that --set and --sweep apply to it.
func (o *simulateOptions) loadPlan(r *runner) ([]*scenario.Scenario, error) {
	path := r.args[0]
	switch {
	case len(r.args) > 2:
		return nil, exit.Usagef("give a plan and at most one INPUT, not %d", len(r.args)-1)
	case setsTraffic(r):
		return nil, exit.Usagef("%s is a plan, which has its own rates and group; change them with --set, "+
			"as in --set workload.rate=8000/s --set consumers.count=6", path)
	}
	saved, err := r.source.ReadPlan(r.ctx, path)
	if err != nil {
		return nil, err
	}
	advice := saved.Advice()
	topic := partition.Topic{Client: saved.Client, Encoding: saved.KeyEncoding}
	source, t, err := r.readPlannedInput(path, saved)
	if err != nil {
		return nil, err
	}
	e, err := advice.Experiment(t, topic)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	s := scenario.Describe(saved.Topic, source, e.Experiment)
	if e.OneWindow {
		o.Focus = e.Focus
	}
	s.Question = fmt.Sprintf("How does the plan (%s) run?", advice.Plans[0].Choice)
	return o.sweep(r, s, o.Options, e.Traffic)
}

// readPlannedInput reads the input of a plan. The traffic is nil for a plan that had no input.
func (r *runner) readPlannedInput(planPath string, saved *contract.Contract) (string, *traffic.Traffic, error) {
	if !r.isSet(source.SavedFlags...) {
		if err := r.setFlags(source.PlannedFlags(planPath)); err != nil {
			return "", nil, err
		}
	}
	return r.source.ReadPlanned(r.ctx, planPath, saved, r.args[1:])
}
