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

// DefaultStrategy is the one of a scenario that a contract is judged by.
const DefaultStrategy = "key-hash"

// A Simulation is what a contract's scenario does to the order of records.
type Simulation struct {
	Scenario string        // its name
	OwnKeys  bool          // the traffic is the scenario's own, not of the sample
	Worst    *bench.Result // of the strategy's rows the one that loses most order
}

// Simulate runs the contract's scenario, whose file is given, with the client, the key
// encoding and the partition count of the contract or, if there are some, those that
// are proposed. The keys of a sample, if any, take the place of the scenario's users,
// unless it replays a trace.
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

// maxReorderedShare is the only rule that looks at time.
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
		sign, advice = ">", fmt.Sprintf("; keyspread simulate %s shows why", k.Scenario)
	}
	traffic := "the keys of the sample"
	if k.simulation.OwnKeys {
		traffic = "its own keys"
	}
	r.Message = fmt.Sprintf("reordered share %s %s %s: %s of %s overtaken in scenario %s with %s, strategy %s%s",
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
