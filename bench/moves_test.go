package bench_test

import (
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/keytable"
)

// The run has records of only 1% of the keys. Kafka's murmur2 moves 50,086 of user-0 to user-99999 from 6 to 12
// partitions.
func TestKeysMovedCountsEveryKey(t *testing.T) {
	testmode.RaceNightly(t)
	// This router hides that it is plain hashing, as a user's own would.
	hidden := onlyRoute(&strategy.KeyHash{}, opaque)
	for name, change := range map[string]func(*bench.Experiment){
		"another count today": func(e *bench.Experiment) { e.PartitionsToday = 12 },
		"growth during the run": func(e *bench.Experiment) {
			e.Changes = []bench.Change{{At: time.Second / 2, Partitions: 12}}
		},
	} {
		e := smallExperiment()
		e.Traffic.Users.Count = 100_000
		e.Group.IdealQueues = true
		e.Strategies = []strategy.Strategy{&strategy.KeyHash{}, hidden, &strategy.NoKey{}}
		change(e)
		runner := bench.Runner{MaxTimings: testmode.BySize(1, 31, 31), MaxKeySets: testmode.BySize(5, 1001, 1001)}
		runner.KeepNames = len(e.Changes) > 0 // A change counts the moves of its own run.
		results, err := runner.Run(t.Context(), e)
		assert.NilError(t, err)
		assert.Check(t, scalar.EqualWithinAbs(*results[0].KeysMovedShare, 0.50086, 1e-12), name)
		// Half of the 500 keys that send only before the growth have no record that moves.
		assert.Check(t, scalar.EqualWithinAbs(*results[1].KeysMovedShare, 0.50086, 0.003), name)
		assert.Equal(t, *results[2].KeysMovedShare, 1.0, name)
	}
}

// user-1042 has partition 4 of 6. That is also the first slot after a topic of 4 partitions.
func TestKeyInAnotherTopicHasMoved(t *testing.T) {
	e := smallExperiment()
	e.Traffic = &traffic.Traffic{Keys: new(keytable.Table), Rate: 100, Duration: time.Second}
	_, err := e.Traffic.Keys.Add([]byte("user-1042"), 1, 0, 0)
	assert.NilError(t, err)
	e.PartitionsToday, e.Topic.Partitions = 6, 4
	e.Strategies = []strategy.Strategy{&strategy.Isolated{Topic: "hot"}}
	results, err := bench.Run(t.Context(), e)
	assert.NilError(t, err)
	assert.Equal(t, *results[0].KeysMovedShare, 1.0)
}
