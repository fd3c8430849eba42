package strategy_test

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// keysWith returns hot keys with their counts, beside user-1 to user-400 with 100 records each.
func keysWith(t testing.TB, hot map[string]int64) *keytable.Table {
	counts := maps.Clone(hot)
	for i := range 400 {
		counts[fmt.Sprint("user-", i+1)] = 100
	}
	keys := new(keytable.Table)
	for _, key := range slices.Sorted(maps.Keys(counts)) {
		_, err := keys.Add([]byte(key), counts[key], 0, 0)
		assert.NilError(t, err)
	}
	return keys
}

// experiment sends 6,000/s to a topic that has 12 partitions today, with a consumer of 1,000/s for each partition.
func experiment(keys *keytable.Table, partitions int, strategies ...strategy.Strategy) *bench.Experiment {
	return &bench.Experiment{
		Traffic: &traffic.Traffic{Keys: keys, Rate: 6000, Duration: time.Minute},
		Topic:   partition.Topic{Partitions: partitions}, PartitionsToday: 12,
		Group: bench.Group{Service: sim.Service{Rate: 1000}, IdealQueues: true}, Strategies: strategies,
	}
}

func run(t *testing.T, e *bench.Experiment) []*bench.Result {
	t.Helper()
	results, err := bench.Run(t.Context(), e)
	assert.NilError(t, err)
	return results
}

// The values come from an independent murmur2. With 15,000 records or more on the busiest partition, 3% is over three
// standard deviations.
func TestSaltsAreSuffixes(t *testing.T) {
	keys := keysWith(t, map[string]int64{"user-8831": 20_000})
	list := []strategy.Strategy{&strategy.KeyHash{}}
	for _, salts := range []int{2, 4, 0, 12, 32} {
		list = append(list, &strategy.Salted{Salts: salts})
	}
	for n, want := range map[int]struct {
		utilisation []float64
		moved       float64
	}{
		12: {[]float64{2.32, 1.35, 0.85, 0.82, 0.987, 0.703}, 0},
		24: {[]float64{2.18, 1.20, 0.70, 0.45, 0.69, 0.512}, 0.459},
		48: {[]float64{2.10, 1.07, 0.59, 0.38, 0.463, 0.258}, 0.723},
	} {
		results := run(t, experiment(keys, n, list...))
		assert.Check(t, scalar.EqualWithinAbs(*results[0].KeysMovedShare, want.moved, 0.0005), n)
		for i, r := range results {
			assert.Check(t, scalar.EqualWithinRel(r.Utilisation, want.utilisation[i], 0.03),
				"%s on %d: %v", strategy.Label(r.Strategy), n, r.Utilisation)
		}
	}
	chosen := run(t, experiment(keys, 12, &strategy.Salted{Chosen: true}))[0]
	assert.Equal(t, strategy.Label(chosen.Strategy), "salted, chosen")
	// A salt on each of the 12 partitions gives 60.7%. Chosen salts leave out those on which the other keys are busiest.
	assert.Check(t, scalar.EqualWithinRel(chosen.Utilisation, 0.56, 0.03), chosen.Utilisation)
	assert.Equal(t, *chosen.KeysMovedShare, 1.0/401)
}

// Each bot has a tenth of the records, so a partition of its own has 1.2 times the mean.
func TestIsolationGivesEachHotKeyAPartition(t *testing.T) {
	keys := keysWith(t, map[string]int64{"bot-a": 5714, "bot-b": 5714, "bot-c": 5714})
	results := run(t, experiment(keys, 12, &strategy.Isolated{}, &strategy.Isolated{Topic: "hot"}))
	inPlace, separate := results[0], results[1]
	assert.Equal(t, strategy.Label(inPlace.Strategy), "isolated, 3 keys")
	assert.Check(t, scalar.EqualWithinRel(*inPlace.Imbalance, 1.2, 0.03), *inPlace.Imbalance)
	assert.Equal(t, inPlace.ReorderedRecords+separate.ReorderedRecords, int64(0))
	assert.Equal(t, [2]int{separate.ExtraPartitions, separate.ExtraConsumers}, [2]int{3, 3})
	assert.Equal(t, *separate.KeysMovedShare, 3.0/403)
	for _, load := range separate.Load[12:] {
		assert.Check(t, scalar.EqualWithinRel(float64(load.Records), 36_000, 0.03), load.Records)
	}
}

func TestEveryDefaultRunsAsItsZeroValue(t *testing.T) {
	e := experiment(nil, 12)
	e.Traffic = &traffic.Traffic{
		Rate: 6000, Duration: time.Second, Tenants: traffic.Population{Count: 5},
		Users: traffic.Population{Count: 200, Distribution: traffic.Zipf{S: 1.2}},
	}
	e.Group.IdealQueues = false
	for _, kind := range strategy.Kinds() {
		zero := reflect.New(reflect.TypeOf(kind.Default).Elem()).Interface().(strategy.Strategy)
		assert.Equal(t, strategy.Name(zero), kind.Name)
		e.Strategies = []strategy.Strategy{kind.Default, zero}
		results, err := bench.Runner{MaxTimings: 1, MaxKeySets: testmode.BySize(5, 5, 1001)}.Run(t.Context(), e)
		assert.NilError(t, err, kind.Name)
		assert.DeepEqual(t, results[0].Summary, results[1].Summary)
	}
}

// The hot key is the one with the most work in a window, and not the one with the most records in the run.
func TestHotKeyFollowsBytesAndBursts(t *testing.T) {
	sized := new(keytable.Table)
	for i, key := range [][]byte{nil, []byte("chatty"), []byte("bulky")} {
		_, err := sized.Add(key, []int64{100, 890, 10}[i], []int64{1000, 890, 98_000}[i], 0)
		assert.NilError(t, err)
	}
	bytes := experiment(sized, 12, &strategy.Salted{})
	bytes.Group.Service = sim.Service{Rate: 200_000, PerByte: true}

	burst := experiment(keysWith(t, map[string]int64{"steady": 1000}), 12, &strategy.Salted{})
	burst.Peak = time.Second
	burst.Traffic.Hot = []traffic.HotKey{{Key: "burst", Rate: 3000, From: 20 * time.Second, To: 21 * time.Second}}

	for want, e := range map[string]*bench.Experiment{"bulky": bytes, "burst": burst} {
		r := run(t, e)[0]
		assert.Equal(t, *r.HotKeys, 1, want)
		assert.Equal(t, r.WorstKeys[0].Key.Reveal(), want)
	}
}
