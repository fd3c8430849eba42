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
		"traffic":                func(e *bench.Experiment) { e.Traffic = nil },
		"traffic.rate":           func(e *bench.Experiment) { e.Traffic.Rate = -1 },
		"topic.partitions":       func(e *bench.Experiment) { e.Topic.Partitions = 0 },
		"group.consumers":        func(e *bench.Experiment) { e.Group.Consumers = -1 },
		"group.threads":          func(e *bench.Experiment) { e.Group.Threads, e.Group.IdealQueues = 2, true },
		"group.assignor":         func(e *bench.Experiment) { e.Group.Assignor = "best" },
		"group.service.rate":     func(e *bench.Experiment) { e.Group.Service.PerByte = true },
		"warmup":                 func(e *bench.Experiment) { e.Warmup = time.Hour },
		"changes[0].at":          func(e *bench.Experiment) { e.Changes = []bench.Change{{At: time.Hour, Partitions: 12}} },
		"changes[0].partitions":  func(e *bench.Experiment) { e.Changes = []bench.Change{{At: 1, Partitions: 3}} },
		"peak":                   func(e *bench.Experiment) { e.Peak = -1 },
		"strategies[0]":          func(e *bench.Experiment) { e.Strategies = []strategy.Strategy{nil} },
		"topic.partitionsToday":  func(e *bench.Experiment) { e.PartitionsToday = -1 },
		"traffic.producers":      func(e *bench.Experiment) { e.Traffic.Producers, e.Topic.Partitions = 100_001, 1000 },
		"group.Speeds[0].Factor": func(e *bench.Experiment) { e.Group.Speeds = []sim.SpeedChange{{}} },
		"changes[0].consumers":   func(e *bench.Experiment) { e.Changes = []bench.Change{{At: 1, Consumers: -1}} },
		"changes[1].at":          func(e *bench.Experiment) { e.Changes = []bench.Change{{At: 1}, {At: 1}} },
		"changes[1].consumers":   func(e *bench.Experiment) { e.Changes = []bench.Change{{At: 1}, {At: 2, Consumers: 6}} },
		"changes[1].partitions":  func(e *bench.Experiment) { e.Changes = []bench.Change{{At: 1, Partitions: 7}, {At: 2, Partitions: 7}} },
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
	keys := new(partition.KeyTable)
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
	assert.Error(t, err, `strategies[1]: choose: unknown value "anywhere"; choose from random, round-robin, record`)
}

func TestFindingsOfTrafficReachResults(t *testing.T) {
	e := smallExperiment()
	e.Traffic.Findings = []finding.Finding{{Code: "doubt", Severity: finding.Blocker}}
	results, err := bench.Run(t.Context(), e)
	assert.NilError(t, err)
	assert.Assert(t, finding.Blocked(results[0].Findings))
	assert.Assert(t, e.Topic.Client == nil && e.Kafka == nil, "Run changed the experiment")
}
