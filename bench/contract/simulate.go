package contract

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// DefaultStrategy is simulated if a contract names no strategy.
const DefaultStrategy = "key-hash"

// A Simulation is the result of running a contract's scenario.
type Simulation struct {
	Scenario string        // scenario name
	OwnKeys  bool          // the scenario's keys were used instead of the sample
	Worst    *bench.Result // the result with the most reordering
}

// Simulate runs a scenario with the contract's client, key encoding and partition count, or the
// proposed ones. If keys is not nil, it replaces the scenario's users, except in a trace replay.
func (c *Contract) Simulate(ctx context.Context, file *scenario.File, keys *partition.KeyTable, o Options, read scenario.Options, run bench.RunOptions) (*Simulation, error) {
	read.Set = append(slices.Clone(read.Set),
		fmt.Sprintf("topic.client=%q", cmp.Or(o.Client, c.Client).Name),
		fmt.Sprintf("topic.keyEncoding=%q", c.KeyEncoding))
	read.Partitions = []int{cmp.Or(o.Partitions, c.Partitions)}
	read.Strategies = []string{cmp.Or(c.Strategy, DefaultStrategy)}
	read.Profile = keys
	s, err := file.Scenario(read)
	if err != nil {
		return nil, err
	}
	run.SkipVictims = true
	results, err := bench.Run(ctx, s, run)
	if err != nil {
		return nil, err
	}
	worst := slices.MaxFunc(results, func(a, b *bench.Result) int { return cmp.Compare(a.ReorderedShare, b.ReorderedShare) })
	return &Simulation{Scenario: s.Name, OwnKeys: keys == nil || s.Workload.Replay != nil, Worst: worst}, nil
}

func (k *checker) maxReorderedShare() *RuleResult {
	if k.MaxReorderedShare == 0 {
		return nil
	}
	r := k.result(RuleMaxReorderedShare, Share)
	r.Limit = new(float64(k.MaxReorderedShare))
	if k.simulation == nil {
		r.Message = fmt.Sprintf("scenario %s was not simulated", k.Scenario)
		return r
	}
	worst := k.simulation.Worst
	r.Observed, r.Passed = &worst.ReorderedShare, worst.ReorderedShare <= float64(k.MaxReorderedShare)
	observed, limit := formatAgainstLimit(worst.ReorderedShare, float64(k.MaxReorderedShare), 100, "%")
	sign, advice := "≤", ""
	if !r.Passed {
		sign, advice = ">", fmt.Sprintf("; see keyspread simulate %s", k.Scenario)
	}
	traffic := "sampled keys"
	if k.simulation.OwnKeys {
		traffic = "its own keys"
	}
	r.Message = fmt.Sprintf("reordered share %s %s %s: %s of %s in scenario %s (%s, %s)%s",
		observed, sign, limit, units.FormatCount(worst.ReorderedRecords), units.Plural(worst.Records, "record"), k.simulation.Scenario, traffic, worst.Label, advice)
	return r
}

// ScenarioPath returns the path or embedded name of the contract's scenario, for [scenario.Load].
func (c *Contract) ScenarioPath() string {
	if path := filepath.Join(filepath.Dir(c.Name), c.Scenario); !filepath.IsAbs(c.Scenario) && isFile(path) {
		return path
	}
	return c.Scenario
}
