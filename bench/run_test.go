package bench

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/routers"
)

// Results depend neither on the workers, nor on the size of a batch, nor on the other strategies of a run.
func TestRunIsDeterministic(t *testing.T) {
	growing := crowded(&strategy.KeyHash{}, &strategy.Salted{HotSelection: strategy.HotSelection{Detect: "online"}},
		&strategy.Isolated{Topic: "hot"}, &strategy.TwoChoices{}, &strategy.Sticky{}, &strategy.Quota{Rate: perSecond(30)})
	growing.Changes = []Change{{At: 4 * time.Second, Consumers: 5}, {At: 5 * time.Second, Partitions: 8}}
	growing.Group.Stops = []sim.Stop{{Member: 2, From: 6e9, To: 8e9, Rebalance: true, SessionTimeout: 5e8}}
	migrating := *growing
	migrating.Migration, migrating.Strategies = sim.NewTopic, nil
	fair := crowded(&strategy.FairQueue{Quota: &strategy.Quota{Rate: perSecond(20), At: strategy.AtConsumers}})
	fair.Traffic = growing.Traffic
	run := func(workers, batch int, experiments ...*Experiment) []*Result {
		growing.Traffic.BatchSize = batch
		list, err := Runner{Workers: workers, Runs: 2, MaxTimings: 1, MaxKeySets: testmode.BySize(33, 33, 1001)}.Run(t.Context(), experiments...)
		assert.NilError(t, err)
		return list
	}
	want := run(1, 0, growing, &migrating, fair)
	for workers, batch := range map[int]int{2: 1, 32: 7} {
		assert.Equal(t, asJSON(t, run(workers, batch, growing, &migrating, fair)), asJSON(t, want))
	}
	assert.Equal(t, asJSON(t, run(1, 0, fair)), asJSON(t, want[7:]))
}

func TestFurtherRunsHaveTheirOwnSeedsAndTimings(t *testing.T) {
	e := healthy()
	e.Changes = []Change{{At: time.Second, Partitions: 8}}
	o := Runner{Workers: 1, MaxTimings: 3}
	b := o.batches([]*Experiment{e})[0]
	for run, seed := range []uint64{1, routers.Draw(1, 300, 0, 1)} {
		list, err := o.runSeed(t.Context(), b, run)
		assert.NilError(t, err)
		alone := *e
		alone.Seed = seed
		for i, r := range list {
			config := engine.Config{Kafka: new(*e.Kafka), Resizes: []sim.Resize{{At: 1e9}}}
			config.Kafka.Timing = sim.Timing(3*run + i)
			assert.DeepEqual(t, r.Changes[0].EffectiveSeconds, seconds(config.ProducersSee(0)[0]), rounding)
			assert.Equal(t, r.Records, result(t, &alone).Records)
		}
	}
}

func TestNumberOfTimings(t *testing.T) {
	// With 980 users and 4 × 255 counters, an experiment costs 2,000 more than its records.
	for _, c := range []struct {
		records float64
		group   Group
		want    int
	}{
		{1000, Group{}, 31},
		{1000, Group{IdealQueues: true}, 1},
		{18_000, Group{}, 21},
		{18_001, Group{}, 19},
		{398_000, Group{Speeds: []sim.SpeedChange{{Factor: 1}}}, 1},
		{398_000, Group{Speeds: []sim.SpeedChange{{Factor: 0.9}}}, 11},
		{398_000, Group{Stops: []sim.Stop{{}}}, 11},
		{1e8, Group{Assignor: assignor.Uniform}, 3},
	} {
		e := &Experiment{Group: c.group, Traffic: &traffic.Traffic{Rate: c.records, Duration: time.Second, Users: traffic.Population{Count: 980}}}
		assert.Equal(t, Runner{}.timings(e, 4), c.want)
	}
	keys := scripted(t, 1, burst{0, "a0", "", 1, 0}).Traffic.Keys
	e := &Experiment{Traffic: &traffic.Traffic{Rate: 20_000, Duration: time.Second, Keys: keys}}
	assert.Equal(t, Runner{}.timings(e, 0), 19)
	e.Changes = []Change{{}}
	assert.Equal(t, Runner{MaxTimings: 24}.timings(e, 0), 25)
}

func TestNeighboursShareTheirRecords(t *testing.T) {
	first := healthy()
	for i, change := range []func(*Experiment){
		func(e *Experiment) { e.Topic.Partitions = 8 },
		func(e *Experiment) { e.Seed++ },
		func(e *Experiment) { e.Traffic = healthy().Traffic },
		func(e *Experiment) { e.Topic.Encoding = partition.Hex },
		func(e *Experiment) { e.NoisyTenants = tenantNames("a") },
	} {
		second := *first
		change(&second)
		list := Runner{MaxTimings: 1}.batches([]*Experiment{first, &second, &second})
		last := list[len(list)-1]
		assert.DeepEqual(t, []int{len(list), last.partitions, last.specs[len(last.specs)-1].index},
			[]int{min(i+1, 2), second.Topic.Partitions, 2})
	}
}

func TestEstimateOfWork(t *testing.T) {
	testmode.RaceNightly(t)
	e := healthy(slices.Repeat([]strategy.Strategy{&strategy.KeyHash{}}, 6)...)
	o := Runner{Runs: 2, Workers: 4, MaxTimings: 3}
	assert.DeepEqual(t, o.Estimate(e), Work{Records: 36 * 2000, Seconds: 36 * 2000 / 15e6 / 4, Steps: 36 * 100}, rounding)
	var steps atomic.Int64
	o.Progress = func() { steps.Add(1) }
	list, err := o.Run(t.Context(), e)
	assert.NilError(t, err)
	assert.DeepEqual(t, []int{int(steps.Load()), len(list), list[5].Runs, list[5].Timings}, []int{3600, 6, 2, 3})

	e.Traffic.Tenants.Count = 5
	assert.DeepEqual(t, Runner{MaxTimings: 1}.Estimate(e).Records, 12_000.0, rounding)
	for users, want := range map[int]int{1000: 16, 1e6: 8, 1e7: 4} {
		e.Traffic.Users.Count = users
		assert.Equal(t, o.batches([]*Experiment{e})[0].replicationsPerPass(), want)
	}
}

func TestRunCanBeStopped(t *testing.T) {
	e, steps, full := clockwork(), 0, errors.New("full")
	e.Traffic.BatchSize, e.Traffic.Rate = 1, 4 // The first block has 16 of the 40 records.
	_, err := Runner{Progress: func() { steps++ }, Check: func() error { return full }}.Run(t.Context(), e)
	assert.ErrorIs(t, err, full)
	assert.Equal(t, steps, 37)
	ctx, cancel := context.WithCancel(t.Context())
	_, err = Runner{Progress: cancel}.Run(ctx, e)
	assert.ErrorIs(t, err, context.Canceled)
	assert.ErrorIs(t, Generate(ctx, e, nil), context.Canceled)
	assert.ErrorIs(t, Generate(t.Context(), e, func(*Record) error { return full }), full)
}

// Ten times all rates divide the times by ten, and change no count.
func TestTimesScale(t *testing.T) {
	e := healthy(&strategy.TwoChoices{})
	e.Group.IdealQueues = true
	slow := result(t, e)
	e.Traffic.Duration, e.Traffic.Rate, e.Group.Service.Rate = time.Second, 2000, 1000
	fast := result(t, e)
	assert.Check(t, scalar.EqualWithinRel(*slow.LatencyMaxSeconds, 10**fast.LatencyMaxSeconds, 1e-5), *slow.LatencyMaxSeconds) // Times are whole nanoseconds.
	assert.DeepEqual(t, []any{fast.Load, fast.ReorderedRecords}, []any{slow.Load, slow.ReorderedRecords}, rounding)
}
