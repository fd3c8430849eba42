package plan

import (
	"bytes"
	"cmp"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

func TestFiguresOfAProposal(t *testing.T) {
	p := withRates(t, Demand{Partitions: 2, PartitionRate: perSecond(200)}, 50.05, 30, 15, 4.95)
	got := p.proposal(remedyWith(p, Pinned, setup(4, 2, 1, route{0, []int{1}})))
	assert.DeepEqual(t, []float64{got.Utilisation, got.UtilisationLimit, *got.UtilisationOneDown}, []float64{0.8005, 0.801, 1}, rounding)
	assert.DeepEqual(t, []float64{got.HottestRate, got.Imbalance, *got.WriteUtilisation}, []float64{80.05, 3.202, 0.40025}, rounding)
	assert.DeepEqual(t, got.WriteLoads, []float64{0.40025, 0.075, 0.02475, 0}, rounding)
	assert.DeepEqual(t, []float64{*got.KeysMovedShare, *got.RecordsMovedShare}, []float64{0.75, 0.7}, rounding)
	assert.DeepEqual(t, got.HotKeys, []HotKey{{Key: nameAt(0), Rate: 50.05, Share: 0.5005, Partitions: []int{1}}}, rounding)
	assert.DeepEqual(t, got.Headroom,
		&Headroom{Rate: 80 / 0.8005, NewKeyRate: 19.95, CatchUpSeconds: new(3600 * 80.05 / 19.95)}, rounding)
	assert.Check(t, !got.ListsGeneratedKeys())

	r := remedyWith(p, Overflow, p.withOverflow(keyHash(4)))
	r.simulated.KeysMovedShare, r.simulated.SplitShare = new(0.6), 0.3
	got = p.proposal(r)
	assert.DeepEqual(t, []float64{*got.KeysMovedShare, *got.RecordsMovedShare}, []float64{0.6, 0.3}, rounding)
	r.simulated = nil
	got = p.proposal(r)
	assert.Check(t, got.SplitShare == nil && got.SplitsAnyKey && *got.KeysMovedShare == 0.5)
}

func TestDecidingLimit(t *testing.T) {
	for want, d := range map[Limit]Demand{
		ConsumerLimit:  {PartitionRate: perSecond(101), OutageSeconds: 1, DrainSeconds: 5},
		PartitionLimit: {PartitionRate: perSecond(99)},
		RecoveryLimit:  {OutageSeconds: 1, DrainSeconds: 3},
	} {
		p := withRates(t, d, 50)
		assert.Equal(t, p.decidedBy(remedyWith(p, Partitions, keyHash(2))), want)
	}
}

func TestRoomForANewKey(t *testing.T) {
	p := withRates(t, Demand{}, 90, 20, 10)
	assert.DeepEqual(t, margins{p.model}.roomForNewKey(keyHash(3)), 10.0, rounding)
	assert.DeepEqual(t, margins{p.model}.roomForNewKey(keyHash(1)), 0.0, rounding)
	assert.DeepEqual(t, margins{p.model}.roomForNewKey(p.withOverflow(keyHash(1))), 0.0, rounding)
	assert.DeepEqual(t, margins{p.model}.roomForNewKey(setup(3, 1, 2)), 80.0, rounding)
	assert.DeepEqual(t, margins{p.model}.roomForNewKey(setup(3, 1, 3)), 100.0, rounding)
	isolated := p.isolate(keyHash(3), p.traffic.Top[:1])
	assert.DeepEqual(t, margins{p.model}.roomForNewKey(isolated), 80.0, rounding)
	assert.DeepEqual(t, margins{p.model}.roomForNewKey(isolated.resized(2)), 0.0, rounding)
	assert.DeepEqual(t, margins{withRates(t, Demand{PartitionRate: perSecond(95)}, 90).model}.roomForNewKey(keyHash(3)), 5.0, rounding)
	assert.Check(t, margins{p.model}.headroom(p.judge(Today, keyHash(1))).CatchUpSeconds == nil)
}

// The key has 300/s, and shares the first of two partitions with 50 of the other 80/s.
func TestWaitBehindAnOversizedKey(t *testing.T) {
	for _, c := range []struct {
		d    Demand
		want []float64 // wait, share of the delayed keys, their utilisation
	}{
		{Demand{}, []float64{150, 0.5, 3.5}},
		{Demand{Consumers: 1, WindowSeconds: 10}, []float64{28, 1, 3.8}},
		{Demand{PerThread: true, Threads: 2}, []float64{120, 0.5, 3}},
		{Demand{Base: deployedTable(Salted, 2, 0, 1)}, []float64{60, 1, 2}},
		{Demand{Base: deployedTable(ShareGroup, 2), Unordered: true, Consumers: 4}, []float64{45, 0.5, 1.75}},
	} {
		c.d.Partitions = 2
		p := withRates(t, c.d, 300, 30, 50)
		o, delay := p.oversized(""), breakdown{p.model}.delay(p.judge(Today, p.today()))
		assert.DeepEqual(t, []float64{o.WaitSeconds, *delay.DelayedKeyShare, *delay.OtherUtilisation}, c.want, rounding)
		assert.DeepEqual(t, []float64{o.Rate, o.Utilisation}, []float64{300, 3}, rounding)
	}
	assert.Check(t, withRates(t, Demand{}, 99).oversized("") == nil)
}

func TestChurnFromTodaysRouting(t *testing.T) {
	churn := func(p *planner, a allocation) []float64 {
		cost := p.rollout.rolloutCost(a, nil)
		return []float64{cost.KeysMoved, cost.RecordsMoved}
	}
	p := withRates(t, Demand{Partitions: 2}, 50, 30, 15, 5)
	assert.DeepEqual(t, churn(p, keyHash(4)), []float64{0.5, 0.2}, rounding)
	assert.DeepEqual(t, churn(p, p.isolate(keyHash(2), p.traffic.Top[:1])), []float64{0.25, 0.15}, rounding)
	assert.DeepEqual(t, churn(p, withoutKeys(2)), []float64{1, 1}, rounding)
	p = withRates(t, Demand{Partitions: 2, Base: deployedTable(Pinned, 2, 1)}, 50, 30, 15, 5)
	assert.DeepEqual(t, churn(p, keyHash(2)), []float64{0.25, 0.5}, rounding)
	assert.DeepEqual(t, churn(p, p.today()), []float64{0, 0}, rounding)
	assert.DeepEqual(t, churn(oneKey(t, Demand{PeakRate: 100, Partitions: 2}, 10), setup(2, 2, 1, route{0, []int{1}})),
		[]float64{1, 0.1}, rounding)
}

func TestBrokersCarryThePeakAndStoreTheMean(t *testing.T) {
	single, err := cluster.New(1, 1)
	assert.NilError(t, err)
	for _, c := range []struct {
		d     Demand
		input *traffic.Traffic
		want  []any // bytes, network, disk
	}{
		{Demand{}, withBurst(t), []any{false, 9.0, 490.0}},
		{Demand{RecordBytes: 10}, withBurst(t), []any{true, 90.0, 4900.0}},
		{Demand{By: placement.Bytes, PeakRate: 90, ConsumerRate: 1000, RecordBytes: 10}, withBurst(t), []any{true, 90.0, 4900.0}},
		{Demand{PeakRate: 5}, withLargeRecords(t), []any{true, 5000.0, 5e5}},
	} {
		c.d.Cluster, c.d.RetentionSeconds = single, 100
		r := adviceOf(t, plannerOf(t, c.d, c.input)).Brokers
		assert.DeepEqual(t, []any{r.Bytes, r.Brokers[0].NetworkIn, r.Brokers[0].Disk}, c.want, rounding)
	}
}

func TestDescriptionOfTheTraffic(t *testing.T) {
	var a Advice
	plannerOf(t, Demand{By: placement.Bytes, PeakRate: 900, ConsumerRate: 1000, RecordBytes: 200, Partitions: 1}, withBurst(t)).describeTraffic(&a)
	assert.DeepEqual(t, a.Today, &Baseline{Partitions: 1, Consumers: 1, Threads: 1, Utilisation: 0.9}, rounding)
	assert.DeepEqual(t, a.Window, &Window{Start: time.Unix(120, 0), Seconds: 60, Rate: 1800, Scaled: true}, rounding)
	assert.DeepEqual(t, a.LargestKey, &HotKey{Key: nameAt(1), Rate: 600, Share: 2.0 / 3}, rounding)
	oneKey(t, Demand{PeakRate: 50}, 10).describeTraffic(&a)
	assert.DeepEqual(t, []float64{a.AssumedRecordBytes, a.UnkeyedShare}, []float64{200, 0.8}, rounding)
}

func TestRoutingNeedsNoSchema(t *testing.T) {
	p := withRates(t, Demand{}, 1)
	p.traffic.Encoding = partition.KeySchema{}.WithCodec(nil)
	routing := p.deployable(setup(2, 2, 1, route{0, []int{1}}))
	key, err := routing.Table[0].Bytes()
	assert.NilError(t, err)
	assert.Check(t, routing.KeyEncoding == "hex" && bytes.Equal(key, keyAt(0)), routing)
}

// By default, each second of a scenario stands for a whole window.
func TestPeakOfAScenario(t *testing.T) {
	input := &traffic.Traffic{
		Duration: 20 * time.Second, Rate: 10, Users: traffic.Population{Count: 5},
		Hot: []traffic.HotKey{{Key: "bot", Rate: 30, From: 4 * time.Second, To: 8 * time.Second}},
	}
	for _, window := range []float64{0, 4} {
		var a Advice
		p := plannerOf(t, Demand{WindowSeconds: window}, input)
		p.describeTraffic(&a)
		assert.DeepEqual(t, []any{a.Generated.PeakSeconds, p.traffic.Width}, []any{cmp.Or(window, 1), int64(cmp.Or(window, 60) * 1e9)}, rounding)
		assert.Check(t, doubter{p.model}.doubts("") == nil)
	}
}
