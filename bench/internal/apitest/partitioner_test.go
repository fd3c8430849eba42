package apitest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

func lastByte(key []byte, n int) int { return int(key[len(key)-1]) % n }

func withBot() *traffic.Traffic {
	return &traffic.Traffic{
		Duration: 10 * time.Second, Rate: 300, Users: traffic.Population{Count: 1000},
		Hot: []traffic.HotKey{{Key: "bot", Rate: 100}},
	}
}

func onTwelve(load *traffic.Traffic, client *partition.Client, strategies ...strategy.Strategy) *bench.Experiment {
	return &bench.Experiment{
		Traffic: load, Topic: partition.Topic{Client: client, Partitions: 12}, Strategies: strategies,
		Group: bench.Group{Service: sim.Service{Rate: 120}, IdealQueues: true},
	}
}

// allCalls returns the JSON and the error of Run, Spread, Churn and Advise. Each of them tries 24 partitions.
func allCalls(ctx context.Context, t *testing.T, load *traffic.Traffic, client *partition.Client) (texts []string, errs []error) {
	add := func(result any, err error) {
		errs = append(errs, err)
		text, err := json.Marshal(result)
		assert.NilError(t, err)
		texts = append(texts, string(text))
	}
	e := onTwelve(load, client, append(strategy.ForHotKeys(), &strategy.Overflow{}, &strategy.TwoChoices{})...)
	e.Changes = []bench.Change{{At: 5 * time.Second, Partitions: 24}}
	add(bench.Runner{MaxKeySets: 11}.Run(ctx, e))
	add(placement.Spread(ctx, load, e.Topic.Resized(24), placement.Options{}))
	churn, err := placement.Churn(ctx, load, partition.Change{From: e.Topic, To: e.Topic.Resized(24)})
	if err == nil { // Only a preset has a theory.
		churn.ExpectedShare, churn.CleanSplit = nil, false
	}
	add(churn, err)
	for _, today := range []int{0, 12} {
		d := plan.Demand{ConsumerRate: 140, MaxPartitions: 24, MaxSimulatedRecords: 2000, MaxKeySets: 11, Consumers: 24 - today}
		add(plan.Advise(ctx, load, e.Topic.Resized(today), d))
	}
	return texts, errs
}

func TestWrappedMurmur2EqualsJava(t *testing.T) {
	wrapped := partition.FromFunc("java", func(key []byte, n int) int { return int(partition.Murmur2(key)&0x7fffffff) % n })
	franz, err := deploy.FromKgo("java", kgo.StickyKeyPartitioner(nil), "orders")
	assert.NilError(t, err)
	synthetic := withBot()
	synthetic.Users.Count = 100
	synthetic.Duration = 6 * time.Second
	synthetic.Tenants.Count = 5
	synthetic.NullShare = 0.1
	recorded, err := traffic.FromRecords(func(yield func(traffic.Record) bool) {
		assert.NilError(t, bench.Generate(t.Context(), onTwelve(synthetic, nil), func(r *bench.Record) error {
			yield(traffic.Record{Key: r.Key, Time: time.Unix(1e9, r.Time)})
			return nil
		}))
	})
	assert.NilError(t, err)
	for _, load := range testmode.FirstIfQuick([]*traffic.Traffic{synthetic, recorded}) {
		want, errs := allCalls(t.Context(), t, load, nil)
		assert.NilError(t, errors.Join(errs...))
		for _, client := range []*partition.Client{wrapped, franz} {
			got, errs := allCalls(t.Context(), t, load, client)
			assert.NilError(t, errors.Join(errs...))
			assert.DeepEqual(t, got, want)
		}
	}
}

func TestFuncAgainstPlainLoop(t *testing.T) {
	java := partition.Topic{Partitions: 12}.WithDefaults()
	// This partitioner would get null keys, on which lastByte panics. The traffic has none.
	franz, err := deploy.FromKgo("java", kgo.BasicConsistentPartitioner(func(string) func(*kgo.Record, int) int {
		return func(r *kgo.Record, n int) int { return lastByte(r.Key, n) }
	}), "orders")
	assert.NilError(t, err)
	rates := map[string]float64{"bot": 100}
	for i := range 1000 {
		rates[fmt.Sprint("user-", i)] = 0.3
	}
	var switched, grown float64
	for key := range rates {
		at := lastByte([]byte(key), 12)
		if at != int(java.Client.Place([]byte(key), 12)) {
			switched++
		}
		if at != lastByte([]byte(key), 18) {
			grown++
		}
	}
	records := make([]int64, 12)
	assert.NilError(t, bench.Generate(t.Context(), onTwelve(withBot(), nil), func(r *bench.Record) error {
		records[lastByte(r.Key, 12)]++
		return nil
	}))

	for _, client := range testmode.FirstIfQuick([]*partition.Client{partition.FromFunc("java", lastByte), franz}) {
		own, growing := onTwelve(withBot(), client), onTwelve(withBot(), client)
		growing.Changes = []bench.Change{{At: time.Second, Partitions: 18}}
		results, err := bench.Runner{KeepNames: true}.Run(t.Context(), own, onTwelve(withBot(), nil, strategy.Partitioner{Client: client}), growing,
			onTwelve(withBot(), client, &strategy.Salted{Salts: 2}, &strategy.Isolated{}, &strategy.Pinned{}, &strategy.Overflow{}))
		assert.NilError(t, err)
		for p, want := range records {
			assert.Equal(t, results[0].Load[p].Records, want)
			assert.Equal(t, results[1].Load[p].Records, want)
		}
		assert.Equal(t, *results[1].KeysMovedShare, switched/1001)
		assert.Equal(t, *results[2].KeysMovedShare, grown/1001)
		salted := results[3].Load // The bot leaves partition 8 for those of "0" and "1".
		assert.Equal(t, salted[0].Records+salted[1].Records+salted[8].Records, records[0]+records[1]+records[8])
		assert.Check(t, salted[8].Records < records[8]/2)

		recorded := &traffic.Traffic{Keys: new(keytable.Table)} // These keys are real, and so keep their names.
		for _, key := range slices.Sorted(maps.Keys(rates)) {
			_, err := recorded.Keys.Add([]byte(key), int64(math.Round(10*rates[key])), 0, 0)
			assert.NilError(t, err)
		}
		for change, want := range map[partition.Change]float64{
			{From: java, To: own.Topic}: switched, {From: own.Topic, To: own.Topic.Resized(18)}: grown,
		} {
			churn, err := placement.Churn(t.Context(), recorded, change)
			assert.NilError(t, err)
			assert.Equal(t, churn.KeysMoved, int(want))
			assert.Check(t, churn.ExpectedShare == nil)
		}

		var sweep []int
		for n := range 70 {
			sweep = append(sweep, n+1)
		}
		for _, counts := range [][]int{{12}, sweep} {
			balances, err := placement.Spreads(t.Context(), recorded, own.Topic, counts, placement.Options{})
			assert.NilError(t, err)
			for i, n := range counts {
				loads := make([]float64, n)
				for key, rate := range rates {
					loads[lastByte([]byte(key), n)] += rate
				}
				want := slices.Max(loads) / 400 * float64(n)
				assert.Check(t, scalar.EqualWithinRel(*balances[i].Imbalance, want, 0.001), "%d: got %v, want %v", n, *balances[i].Imbalance, want)
			}
		}
	}
}

func TestBadClientsAreErrors(t *testing.T) {
	at24 := func(f func() int) *partition.Client {
		return partition.FromFunc("mine", func(key []byte, n int) int {
			if n == 24 {
				return f()
			}
			return lastByte(key, n)
		})
	}
	for want, client := range map[string]*partition.Client{
		"the client has no partitioner":                           {},
		`"mine" has a nil function`:                               partition.FromFunc("mine", nil),
		`"mine" with 24 partitions: partition 24 is out of range`: at24(func() int { return 24 }),
		`"mine" with 24 partitions: panic at`:                     at24(func() int { panic("no") }),
	} {
		_, errs := allCalls(t.Context(), t, withBot(), client)
		for i, err := range errs {
			assert.ErrorContains(t, err, want, "call %d", i)
		}
	}
}

func TestNilArgumentsAreErrors(t *testing.T) {
	_, errs := allCalls(t.Context(), t, nil, nil)
	for _, err := range errs {
		assert.Error(t, err, "Traffic: is missing")
	}
	var noContext context.Context
	_, errs = allCalls(noContext, t, withBot(), nil)
	for _, err := range errs {
		assert.Error(t, err, "ctx: is missing")
	}
	// With a rate, a plan for even load would be possible. It would be too small for the keys that the caller meant.
	demand := plan.Demand{PeakRate: 400, ConsumerRate: 140, MaxPartitions: 6, MaxSimulatedRecords: 1000}
	_, err := plan.Advise(t.Context(), nil, partition.Topic{}, demand)
	assert.Error(t, err, "Traffic: is missing")
	advice, err := plan.Advise(t.Context(), withBot(), partition.Topic{}, demand)
	assert.NilError(t, err)
	_, err = advice.Experiment(nil, partition.Topic{})
	assert.Error(t, err, "Traffic: is missing")

	_, err = traffic.FromRecords(nil)
	assert.Error(t, err, "records: is missing")
	_, err = bench.Run(t.Context(), nil)
	assert.Error(t, err, "the experiment is missing")
	_, err = plan.Advise(t.Context(), withBot(), partition.Topic{}, plan.Demand{})
	assert.ErrorContains(t, err, "Demand.ConsumerRate")
}

type routerFunc func(slots []int32)

func (f routerFunc) Route(_ *routers.Batch, slots []int32) { f(slots) }

func TestBadStrategiesAreErrors(t *testing.T) {
	routed := func(r routers.Router) strategyFunc {
		return func(strategy.StreamInfo) (routers.Builder, error) {
			return func(*keytable.Table, int) (routers.Router, error) { return r, nil }, nil
		}
	}
	routerOf := func(f routerFunc) strategyFunc { return routed(f) }
	asked := 0
	drifting := partition.FromFunc("drifting", func(key []byte, n int) int {
		if string(key) != "bot" {
			return 0
		}
		asked++
		return asked / 5 % n
	})
	for want, list := range map[string][]strategy.Strategy{
		"is nil":      {nil, (*strategy.Salted)(nil), strategyFunc(nil)},
		"nil Builder": {strategyFunc(func(strategy.StreamInfo) (routers.Builder, error) { return nil, nil })},
		"nil Router":  {routed(nil), routerOf(nil)},
		"and then":    {strategy.Partitioner{Client: drifting}},

		"with 12 partitions: partition 12 is out of range": {routerOf(func(slots []int32) { slots[0] = 12 })},
		"partition -1 is out of range":                     {routerOf(func([]int32) {})},
		"partitioner_test.go:": {
			routerOf(func([]int32) { panic("no") }),
			strategyFunc(func(strategy.StreamInfo) (routers.Builder, error) { panic("no") }),
		},
	} {
		for _, s := range list {
			_, err := bench.Runner{MaxTimings: 1, MaxKeySets: 11}.Run(t.Context(), onTwelve(withBot(), nil, &strategy.KeyHash{}, s))
			assert.ErrorContains(t, err, "Strategies[1]: ", want)
			assert.ErrorContains(t, err, want)
		}
	}
}

// A strategyFunc is a strategy without parameters.
type strategyFunc func(strategy.StreamInfo) (routers.Builder, error)

func (f strategyFunc) Builder(info strategy.StreamInfo) (routers.Builder, error) { return f(info) }
