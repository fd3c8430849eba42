package bench

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

func TestStrategiesWithoutEffect(t *testing.T) {
	same, unreached := func(*Experiment) {}, &strategy.Quota{Rate: perSecond(1e6)}
	for _, c := range []struct {
		s      strategy.Strategy
		change func(*Experiment)
		want   string
	}{
		{&strategy.KeyHash{}, same, ""},
		{&strategy.Threads{}, same, ""},
		{&strategy.Salted{}, same, ""},
		{&strategy.FairQueue{}, same, ""},
		{&strategy.Quota{Rate: perSecond(10)}, func(e *Experiment) { e.Group.Consumers = 1 }, ""},
		{&strategy.Salted{Salts: 1}, func(e *Experiment) { e.Changes = []Change{{At: time.Second, Partitions: 8}} }, "strategy"},
		{unreached, same, "quota"},
		{&strategy.FairQueue{}, func(e *Experiment) { e.Traffic.Tenants, e.Group.IdealQueues = traffic.Population{Count: 1}, true }, "strategy"},
		{&strategy.Salted{HotSelection: above(1000)}, same, "hot-key handling"},
		{&strategy.FairQueue{Quota: unreached}, same, "quota"},
		{&strategy.Dedicated{Sharing: strategy.Sharing{Fair: true}}, func(e *Experiment) { e.Traffic.Tenants = traffic.Population{Count: 2} }, "fair queue"},
		{&strategy.TwoChoices{}, func(e *Experiment) { e.Group.Consumers = 1 }, "routing"},
		{&strategy.TwoChoices{}, func(e *Experiment) { e.Group.Consumers, e.Group.Threads = 1, 2 }, ""},
		{&strategy.KeyHash{}, func(e *Experiment) { e.Changes = []Change{{At: time.Second, Consumers: 1}} }, ""},
		{&strategy.KeyHash{}, func(e *Experiment) {
			e.Changes, e.Group.ParallelPartitions = []Change{{At: time.Second, Consumers: 1}}, true
		}, "group size"},
	} {
		e := crowded(c.s, &strategy.KeyHash{})
		c.change(e)
		list, got := results(t, e), ""
		r := list[0]
		for _, f := range r.Findings {
			if f.Code == finding.NoEffect {
				got += string(f.Variant)
			}
		}
		assert.Check(t, got == c.want, "%s: got %q, want %q", r.Label, got, c.want)
		if c.want == "strategy" {
			r.QuotaDelayed, r.QuotaRejected, r.QuotaHeld = nil, nil, nil
			assert.DeepEqual(t, r.Summary, list[1].Summary, rounding)
		}
	}
}

func infoOf(t *testing.T, e *Experiment) strategy.StreamInfo {
	t.Helper()
	replication, err := openReplication(e)
	assert.NilError(t, err)
	return (&quotaModel{spec: replication.spec, stream: replication.deployment.stream}).streamInfo()
}

func TestWhatAStrategyKnows(t *testing.T) {
	e := crowded()
	e.Seed, e.Group.Consumers, e.Group.Threads = 9, 2, 3
	e.Changes = []Change{{At: time.Second, Partitions: 8}}
	info := infoOf(t, e)
	assert.DeepEqual(t, []int{info.Topic.Partitions, info.Threads, info.ThreadsEach, info.Producers, int(info.Unkeyed.Seed)},
		[]int{8, 6, 3, 3, 9})
	assert.DeepEqual(t, []any{info.Throughput, info.RecordBytes, info.Owners(4)},
		[]any{perSecond(40), 1005.0, []int{0, 0, 1, 1}}, rounding)
	e.Changes[0].Consumers = 4
	assert.DeepEqual(t, [][]int{infoOf(t, e).Owners(4), infoOf(t, e).Owners(8)}, [][]int{{0, 0, 1, 1}, {0, 0, 1, 1, 2, 2, 3, 3}})
	e.Changes = []Change{{At: time.Second, Consumers: 1}} // A table must suit the smallest group.
	assert.DeepEqual(t, infoOf(t, e).Owners(4), []int{0, 0, 0, 0})

	// A thread for each partition counts like a consumer for each.
	e = crowded(&strategy.PerTenant{})
	want := result(t, e).Label
	e.Group.Consumers, e.Group.ParallelPartitions = 1, true
	assert.DeepEqual(t, []any{result(t, e).Label, infoOf(t, e).Threads}, []any{want, 0}, rounding)
}

func TestPeaksOfAStream(t *testing.T) {
	// With the record after the end, the keys have 5, 4 and 1 records, of 22 bytes on average.
	e := scripted(t, 2, burst{0, "a0", "", 4, 10}, burst{0, "", "", 4, 20}, burst{0, "b1", "", 1, 90})
	e.Traffic.Trace, e.Traffic.Rate = nil, 10
	e.Traffic.Hot = []traffic.HotKey{{Key: "c1", Rate: 20, From: 2 * time.Second, To: 4 * time.Second}}
	p := infoOf(t, e).Peaks()
	assert.DeepEqual(t, []any{p.Total, p.Keys[0], p.Keys[1].Rate},
		[]any{30.0, traffic.Peak{Key: []byte("c1"), Rate: 20, Rates: []float64{20, 0}, Bursty: true}, 5.0}, rounding)
	assert.DeepEqual(t, p.Hashed(2), [][]float64{{5 + 2, 21 + 2}, {5 + 2, 1 + 2}}, rounding)
	e.Group.Service = sim.Service{Rate: 1000, PerByte: true}
	assert.DeepEqual(t, infoOf(t, e).Peaks().Hashed(2)[0], []float64{50 + 2*22, 90 + 22*22}, rounding)

	e = healthy()
	e.Traffic.Users.Count, e.Traffic.Duration = 1200, 3*time.Minute
	for i := range time.Duration(80) {
		e.Traffic.Hot = append(e.Traffic.Hot, traffic.HotKey{Key: fmt.Sprint(i), Rate: 50, From: i * 2e9, To: (i + 1) * 2e9})
	}
	p = infoOf(t, e).Peaks()
	assert.DeepEqual(t, []int{len(p.Keys), len(p.Hashed(1))}, []int{1000, 80})
}

func TestOnlySyntheticKeysAreEncoded(t *testing.T) {
	synthetic, recorded := healthy(), scripted(t, 1, burst{0, "a0", "", 1, 0})
	synthetic.Traffic.Users.Count = 1
	for want, e := range map[string]*Experiment{`"user-0"`: synthetic, "a0": recorded} {
		var err error
		e.Topic.Encoding, err = partition.ParseKeyEncoding("json")
		assert.NilError(t, err)
		assert.Equal(t, string(infoOf(t, e).Keys.Key(0)), want)
	}
}

func TestFaultNamesTheKey(t *testing.T) {
	p := phase{slots: 3, keys: scripted(t, 1, burst{0, "a0", "", 1, 0}).Traffic.Keys}
	assert.Check(t, p.fault(0, "").Key.Reveal() == "a0" && p.fault(routers.NullKey, "").Key.IsZero())
	check := func() (err error) {
		defer fault.Recover(&err)
		p.check(0, 3)
		return nil
	}
	assert.ErrorContains(t, check(), "from 0 to 2")
}

// byTenant sends the records of one tenant to partition 1, and all others to partition 0.
type byTenant int32

func (r byTenant) Route(b *routers.Batch, slots []int32) {
	for i, tenant := range b.Tenant {
		slots[i] = 0
		if tenant == int32(r) {
			slots[i] = 1
		}
	}
}

func TestKeysWithoutRecordsAreRoutedWithTheirTenant(t *testing.T) {
	// Only a0 and b0 have a record in the run. The keys b0, c0 and d1 move.
	e := scripted(t, 2, burst{0, "a0", "x", 1, 0}, burst{1, "b0", "y", 1, 0}, burst{2, "b0", "x", 5, 0},
		burst{20, "c0", "y", 1, 0}, burst{20, "d1", "x", 1, 0}, burst{20, "e0", "x", 1, 0})
	e.Strategies = []strategy.Strategy{strategyFunc(func(info strategy.StreamInfo) (routers.Builder, error) {
		router := byTenant(slices.Index(info.Tenants.Names, "y"))
		return func(*keytable.Table, int) (routers.Router, error) { return router, nil }, nil
	})}
	assert.DeepEqual(t, *result(t, e).KeysMovedShare, 0.6, rounding)
}

// A strategyFunc is a strategy without parameters.
type strategyFunc func(strategy.StreamInfo) (routers.Builder, error)

func (f strategyFunc) Builder(info strategy.StreamInfo) (routers.Builder, error) { return f(info) }
