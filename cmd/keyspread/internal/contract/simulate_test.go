package contract_test

import (
	"context"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition/keytable"
)

// growing adds partitions under load, which reorders records.
const growing = `name: growing
workload: {duration: 2s, rate: 3000/s, users: {count: 400}}
topic: {partitions: [4]}
consumers: {count: 24, parallelPartitions: true, service: {rate: 200/s, distribution: exponential}}
changes: [{at: 1s, partitions: 24}]
strategies: [key-hash, two-choices]
`

// simulated runs the scenario of a contract.
func simulated(t testing.TB, c *contract.Contract, sc string, keys *keytable.Table,
	o contract.Options) *contract.Simulation {
	t.Helper()
	file, err := scenario.ReadFile(strings.NewReader(sc), "growing.yaml")
	if err != nil {
		t.Fatal(err)
	}
	s, err := c.Simulate(context.Background(), file, keys, o, scenario.Options{}, bench.Runner{})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// The simulation must use the contract's partition count and strategy, and the sampled keys.
func TestMaxReorderedShare(t *testing.T) {
	const rule = "scenario: growing.yaml\nmaxReorderedShare: "
	keys := numbered(t, 500)
	c := newContract(t, 12, rule+"0.01 %")
	s := simulated(t, c, growing, keys, contract.Options{})
	if w := s.Worst; w.Strategy != contract.DefaultStrategy || w.Partitions != 12 || w.Keys != 500 || s.OwnKeys ||
		w.ReorderedShare < 0.001 {
		t.Fatalf("%s on %d partitions with %d keys, own keys %v: %v reordered", w.Label, w.Partitions, w.Keys, s.OwnKeys,
			w.ReorderedShare)
	}
	r := result(t, c.Check(keys, contract.Options{Simulation: s}), contract.RuleMaxReorderedShare)
	if r.Passed || *r.Observed != s.Worst.Highest("reorderedShare") ||
		!strings.Contains(r.Message, "growing was simulated with the sampled keys and key-hash") {
		t.Errorf("%+v", r)
	}
	if r := result(t, newContract(t, 12, rule+"50 %").Check(keys, contract.Options{Simulation: s}),
		contract.RuleMaxReorderedShare); !r.Passed {
		t.Errorf("%+v", r)
	}
	if r := result(t, c.Check(keys, contract.Options{}), contract.RuleMaxReorderedShare); r.Passed {
		t.Errorf("passed without a simulation: %+v", r)
	}

	own := simulated(t, newContract(t, 12, rule+"1 %\nstrategy: two-choices"), growing, nil,
		contract.Options{Partitions: 8})
	if w := own.Worst; w.Strategy != "two-choices" || w.Partitions != 8 || w.Keys != 400 || !own.OwnKeys {
		t.Errorf("%s on %d partitions with %d keys, own keys %v", w.Label, w.Partitions, w.Keys, own.OwnKeys)
	}
	// Without a resize, nothing is reordered.
	noGrowth := strings.Replace(growing, "changes: [{at: 1s, partitions: 24}]\n", "", 1)
	if s := simulated(t, c, noGrowth, keys, contract.Options{}); s.Worst.Highest("reorderedShare") != 0 {
		t.Errorf("%v reordered though nothing changes", s.Worst.Highest("reorderedShare"))
	}
}

// Sampled keys replace the scenario's key setting as well as its users.
func TestSampleIsKey(t *testing.T) {
	grouped := strings.Replace(growing, "users: {count: 400}",
		"users: {count: 400}, groups: {count: 7}, key: group, order: user", 1)
	if s := simulated(t, newContract(t, 12, ""), grouped, numbered(t, 300), contract.Options{}); s.Worst.Keys != 300 {
		t.Errorf("%d keys", s.Worst.Keys)
	}
}
