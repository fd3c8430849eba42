package bench_test

import (
	"errors"
	"math"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsize"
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
		"traffic":               func(e *bench.Experiment) { e.Traffic = nil },
		"traffic.rate":          func(e *bench.Experiment) { e.Traffic.Rate = -1 },
		"topic.partitions":      func(e *bench.Experiment) { e.Topic.Partitions = 0 },
		"group.consumers":       func(e *bench.Experiment) { e.Group.Consumers = -1 },
		"group.threads":         func(e *bench.Experiment) { e.Group.Threads, e.Group.IdealQueues = 8, true },
		"group.assignor":        func(e *bench.Experiment) { e.Group.Assignor = "best" },
		"group.service.rate":    func(e *bench.Experiment) { e.Group.Service.PerByte = true },
		"warmup":                func(e *bench.Experiment) { e.Warmup = time.Hour },
		"changes[0].at":         func(e *bench.Experiment) { e.Changes = []bench.Change{{At: time.Hour, Partitions: 12}} },
		"changes[0].partitions": func(e *bench.Experiment) { e.Changes = []bench.Change{{At: 1, Partitions: 3}} },
	} {
		e := smallExperiment()
		change(e)
		_, err := bench.Run(t.Context(), e)
		invalid, ok := errors.AsType[*finding.FieldError](err)
		assert.Assert(t, ok && invalid.Field == field, "%s: %v", field, err)
	}
}

func TestStrategiesHaveDefaults(t *testing.T) {
	e := smallExperiment()
	e.Strategies = []strategy.Strategy{
		&strategy.Salted{}, &strategy.Isolated{}, &strategy.Pinned{}, &strategy.WChoices{}, &strategy.DChoices{},
		&strategy.Threads{}, &strategy.ShareGroup{}, &strategy.Quota{}, &strategy.ShuffleShard{}, &strategy.Overflow{},
		&strategy.FairQueue{}, &strategy.Dedicated{}, &strategy.PerTenant{},
	}
	results, err := bench.Runner{MaxTimings: 1}.Run(t.Context(), e)
	assert.NilError(t, err)
	assert.Equal(t, len(results), len(e.Strategies))
	assert.Assert(t, e.Topic.Client == nil && e.Kafka == nil, "Run changed the experiment")
}

// One key has 1,500 records/s, and the default budget of its partition is 720/s.
func TestOverflowCountsDivertedRecords(t *testing.T) {
	testsize.RaceNightly(t)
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
		results, err := bench.Run(t.Context(), e)
		assert.NilError(t, err)
		hashed, r := results[0], results[1]
		assert.Assert(t, hashed.DivertedShare == nil && !hashed.KeepsUp() && r.KeepsUp(), name)
		assert.Equal(t, *r.DivertedKeys, 1, name)
		assert.Assert(t, math.Abs(*r.DivertedShare-(1-row.stay/1500)) < 0.015, "%s: %v", name, *r.DivertedShare)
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
}
