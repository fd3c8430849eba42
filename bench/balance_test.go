package bench

import (
	"fmt"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

func TestBalanceOfThreePartitions(t *testing.T) {
	e := scripted(t, 3, burst{0, "a1", "", 6, 10}, burst{0, "b1", "", 2, 10}, burst{9, "c0", "", 4, 100})
	r := result(t, e)
	assert.DeepEqual(t, r.Load, []SlotLoad{
		{Load: traffic.Load{Partition: 0, Records: 4, Bytes: 400}, Even: 4},
		{Load: traffic.Load{Partition: 1, Records: 8, Bytes: 80}, Even: 4},
		{Load: traffic.Load{Partition: 2}, Even: 4},
	}, rounding)
	assert.DeepEqual(t, []int64{r.Records, r.Bytes}, []int64{12, 480})
	assert.DeepEqual(t, []int{r.Partitions, r.Consumers, r.Threads, r.Runs, r.Timings, r.Keys, r.Tenants},
		[]int{3, 3, 1, 1, 0, 3, 0})
	assert.DeepEqual(t, []float64{*r.Imbalance, *r.ImbalanceFloor, *r.BytesImbalance, r.DurationSeconds},
		[]float64{2, 1.5, 2.5, 10}, rounding)
	assert.DeepEqual(t, r.Heaviest, &Heaviest{Slot: 1, TopKey: &KeyLoad{partition.KeyName("a1"), 6}}, rounding)
	assert.Check(t, r.Intervals == nil && r.Findings == nil, r.Findings)
}

func TestRunsWithOneRecordOrNone(t *testing.T) {
	e := scripted(t, 2, burst{0, "a1", "x", 1, 1})
	r := result(t, e)
	assert.DeepEqual(t, []float64{*r.Imbalance, *r.BytesImbalance, *r.LatencyMaxSeconds, *r.TenantLoads[0].LatencyMaxSeconds},
		[]float64{2, 2, 0.1, 0.1}, rounding)
	e = healthy(&strategy.Overflow{})
	e.Traffic.Rate, e.Traffic.Tenants.Count = traffic.MinRate, 2
	r = result(t, e)
	assert.Check(t, r.Imbalance == nil && r.BytesImbalance == nil && r.ImbalanceFloor == nil && r.Fairness == nil && r.LatencyMaxSeconds == nil)
	assert.Check(t, r.String() == "overflow" && r.Findings == nil && *r.DivertedShare == 0)
}

// Four partitions get 1,000 records, and then eight get as many. An added partition has only half of the time.
func TestLoadOfAddedPartitions(t *testing.T) {
	e := clockwork()
	e.Group.Consumers, e.Group.ParallelPartitions = 8, true
	e.Changes = []Change{{At: 5 * time.Second, Partitions: 8}}
	r := result(t, e)
	assert.DeepEqual(t, []float64{*r.Imbalance, r.Load[3].Even, r.Load[4].Even, r.MeanUtilisation},
		[]float64{1, 375, 125, 0.375}, rounding)
	assert.Check(t, r.ImbalanceFloor == nil)
	assert.DeepEqual(t, r.Findings, []finding.Finding{{Code: finding.LossNotSimulated}}, rounding)
}

// With murmur2, twelve salts of user-8831 reach five of six partitions, and one partition gets four.
func TestSaltsOfOneKey(t *testing.T) {
	e := scripted(t, 6, burst{0, "user-8831", "", 24, 0})
	e.Topic.Client = nil
	e.Strategies = []strategy.Strategy{&strategy.KeyHash{}, &strategy.Salted{Salts: 12, Choose: "round-robin"}}
	list := results(t, e)
	plain, salted := list[0], list[1]
	assert.DeepEqual(t, []float64{*plain.Imbalance, *salted.Imbalance, *salted.ImbalanceFloor}, []float64{6, 2, 1.2}, rounding)
	assert.DeepEqual(t, []int{plain.FanOutMax, salted.FanOutMax, *salted.HotKeys}, []int{1, 5, 1})
	assert.DeepEqual(t, plain.HeavyKeys, []HeavyKey{{Key: partition.KeyName("user-8831"), PeakShare: 1, Salting: []KeySalting{}}}, rounding)
	assert.DeepEqual(t, salted.HeavyKeys[0].Salting, []KeySalting{{Partitions: 6, Parts: 12, Possible: 6, Reached: 5}}, rounding)
}

func TestPeakSharesOfKeys(t *testing.T) {
	// The total is 50/s at first, then 100/s, and 80/s from the sixth second.
	e := onFour(byMinute(t, []float64{5, 20, 1}))
	e.Traffic.Rate, e.Traffic.NullShare, e.Traffic.Duration = 50, 0.48, 10*time.Second
	e.Traffic.Hot = []traffic.HotKey{
		{Key: string(keyAt(2)), From: 4 * time.Second, To: 6 * time.Second, Rate: 20}, {Key: "new", From: 4 * time.Second, Rate: 30},
	}
	var shares []float64
	for _, k := range result(t, &e).HeavyKeys {
		shares = append(shares, k.PeakShare)
	}
	assert.DeepEqual(t, shares, []float64{0.4, 0.3, 0.21}, rounding)
}

// Users send 20/s for five minutes, and a bot adds 40/s during the third.
func TestBurstInATrace(t *testing.T) {
	var bursts []burst
	for i := range 6000 {
		bursts = append(bursts, burst{float64(i) / 20, fmt.Sprint(i % 100), "users", 1, 0})
		if i/1200 == 2 {
			bursts = append(bursts, burst{float64(i) / 20, "bot0", "bots", 2, 0})
		}
	}
	e := scripted(t, 5, bursts...)
	e.Traffic.Duration, e.Group.Service.Rate = 0, 20
	e.Strategies = []strategy.Strategy{&strategy.KeyHash{}, &strategy.Isolated{HotSelection: above(10), Topic: "hot", Partitions: 2, Consumers: 1}}
	list := results(t, e)
	assert.Check(t, scalar.EqualWithinRel(list[0].Utilisation, (40+4)/20.0, 0.01), list[0].Utilisation)
	r := list[1]
	assert.DeepEqual(t, []int{int(r.Load[5].Records), r.ExtraPartitions, r.ExtraConsumers, len(r.HeavyKeys)},
		[]int{2400, 2, 1, 1})
	assert.Check(t, scalar.EqualWithinAbs(r.HeavyKeys[0].PeakShare, 2.0/3, 0.01), r.HeavyKeys[0].PeakShare)
	assert.Equal(t, r.NoisyTenants[0].Reveal(), "bots")
}

func TestBusiestKeysAreWatched(t *testing.T) {
	rates := floats.Span(make([]float64, 300), 1, 300)
	for partitions, watched := range map[int]int32{1: 255, 32: 128, 1000: 64} {
		var want []int32
		for rank := range watched {
			want = append(want, 299-rank)
		}
		assert.DeepEqual(t, watchKeys(rates, partitions), collect.NewKeyWatch(want), rounding)
	}
}
