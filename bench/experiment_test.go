package bench_test

import (
	"errors"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

func smallExperiment() *bench.Experiment {
	return &bench.Experiment{
		Traffic: &traffic.Traffic{
			Duration: time.Second, Rate: 1000, Users: traffic.Population{Count: 100}, Tenants: traffic.Population{Count: 4},
		},
		Topic: partition.Topic{Partitions: 6},
		Group: bench.Group{Service: sim.Service{Rate: 1000}},
	}
}

func TestInvalidExperiments(t *testing.T) {
	for field, change := range map[string]func(*bench.Experiment){
		"Traffic":                 func(e *bench.Experiment) { e.Traffic = nil },
		"Traffic.Rate":            func(e *bench.Experiment) { e.Traffic.Rate = -1 },
		"Topic.Partitions":        func(e *bench.Experiment) { e.Topic.Partitions = 0 },
		"Group.Consumers":         func(e *bench.Experiment) { e.Group.Consumers = -1 },
		"Group.Threads":           func(e *bench.Experiment) { e.Group.Threads, e.Group.IdealQueues = 2, true },
		"Group.Assignor":          func(e *bench.Experiment) { e.Group.Assignor = "best" },
		"Group.Service.Rate":      func(e *bench.Experiment) { e.Group.Service.PerByte = true },
		"Group.Service.Quantiles": func(e *bench.Experiment) { e.Group.Service.Quantiles = []sim.Quantile{{}} },
		"Group.Stops[0].Member":   func(e *bench.Experiment) { e.Group.Stops = []sim.Stop{{Member: 6}} },
		"Kafka.Delay":             func(e *bench.Experiment) { e.Kafka = new(sim.Kafka) },
		"Traffic.Tenants.Top":     func(e *bench.Experiment) { e.Traffic.Users.Top, e.Traffic.Tenants.Top = 0.5, 0.3 },
		"Warmup":                  func(e *bench.Experiment) { e.Warmup = time.Hour },
		"Changes[0].At":           func(e *bench.Experiment) { e.Changes = []bench.Change{{At: time.Hour, Partitions: 12}} },
		"Changes[0].Partitions":   func(e *bench.Experiment) { e.Changes = []bench.Change{{At: 1, Partitions: 3}} },
		"Peak":                    func(e *bench.Experiment) { e.Peak = -1 },
		"Target":                  func(e *bench.Experiment) { e.Target = 60 },
		"Strategies[0]":           func(e *bench.Experiment) { e.Strategies = []strategy.Strategy{nil} },
		"PartitionsToday":         func(e *bench.Experiment) { e.PartitionsToday = -1 },
		"Traffic.Producers":       func(e *bench.Experiment) { e.Traffic.Producers, e.Topic.Partitions = 100_001, 1000 },
		"Group.Speeds[0].Factor":  func(e *bench.Experiment) { e.Group.Speeds = []sim.SpeedChange{{}} },
		"Changes[0].Consumers":    func(e *bench.Experiment) { e.Changes = []bench.Change{{At: 1, Consumers: -1}} },
		"Changes[1].At":           func(e *bench.Experiment) { e.Changes = []bench.Change{{At: 1}, {At: 1}} },
		"Changes[1].Consumers":    func(e *bench.Experiment) { e.Changes = []bench.Change{{At: 1}, {At: 2, Consumers: 6}} },
		"Changes[1].Partitions":   func(e *bench.Experiment) { e.Changes = []bench.Change{{At: 1, Partitions: 7}, {At: 2, Partitions: 7}} },
	} {
		e := smallExperiment()
		change(e)
		_, err := bench.Run(t.Context(), e)
		invalid, ok := errors.AsType[*finding.FieldError](err)
		assert.Assert(t, ok && invalid.Field == field, "%s: %v", field, err)
	}
}

// One key has 1,500 records/s, and the default budget of its partition is 720/s.
func TestOverflowCountsDivertedRecords(t *testing.T) {
	keys := new(keytable.Table)
	_, err := keys.Add([]byte("hot"), 1, 0, 0)
	assert.NilError(t, err)
	for name, row := range map[string]struct {
		strategy  strategy.Overflow
		consumers int
		stay      float64 // records/s
	}{
		"defaults":                    {stay: 720},
		"two partitions per consumer": {consumers: 3, stay: 360},
		"own budget":                  {strategy: strategy.Overflow{PartitionRate: new(300.0)}, stay: 300},
		"separate topic": {
			strategy: strategy.Overflow{PartitionRate: new(600.0), Topic: "overflow", Consumers: 2}, stay: 600,
		},
	} {
		e := smallExperiment()
		e.Traffic = &traffic.Traffic{Keys: keys, Duration: 30 * time.Second, Rate: 1500, Producers: 4}
		e.Group.Consumers = row.consumers
		e.Strategies = []strategy.Strategy{&strategy.KeyHash{}, &row.strategy}
		results := runOnce(t, e)
		hashed, r := results[0], results[1]
		assert.Assert(t, hashed.DivertedShare == nil && !hashed.KeepsUp() && r.KeepsUp(), name)
		assert.Equal(t, *r.DivertedKeys, 1, name)
		assert.Assert(t, scalar.EqualWithinAbs(*r.DivertedShare, 1-row.stay/1500, 0.015), "%s: %v", name, *r.DivertedShare)
	}
}

func TestInvalidStrategyIsIdentified(t *testing.T) {
	e := smallExperiment()
	e.Strategies = []strategy.Strategy{&strategy.KeyHash{}, &strategy.Salted{Choose: "anywhere"}}
	_, err := bench.Run(t.Context(), e)
	assert.Error(t, err, `Strategies[1]: Choose: unknown value "anywhere"; choose from random, round-robin, record`)
}

func TestFindingsOfTrafficReachResults(t *testing.T) {
	e := smallExperiment()
	e.Traffic.Findings = []finding.Finding{{Code: "doubt", Severity: finding.Blocker}}
	results, err := bench.Run(t.Context(), e)
	assert.NilError(t, err)
	assert.Assert(t, finding.Blocked(results[0].Findings))
	assert.Assert(t, e.Topic.Client == nil && e.Kafka == nil, "Run changed the experiment")
}
