package bench_test

import (
	"fmt"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// tenantExperiment has 20 equal tenants, which use 40% of the consumers' throughput.
func tenantExperiment() *bench.Experiment {
	return &bench.Experiment{
		Traffic: &traffic.Traffic{
			Duration: 20 * time.Second, Rate: 1600,
			Users: traffic.Population{Count: 2000}, Tenants: traffic.Population{Count: 20},
		},
		Topic: partition.Topic{Partitions: 8},
		Group: bench.Group{Service: sim.Service{Rate: 500}},
	}
}

func TestProtectionsProtectOtherTenants(t *testing.T) {
	testmode.RaceNightly(t)
	for name, addNoise := range map[string]func(*traffic.Traffic){
		"on all partitions": func(tr *traffic.Traffic) {
			tr.Rate = 5000
			tr.Tenants.Distribution = traffic.Zipf{S: 2.2}
		},
		"a burst of one key, from a tenant that is not the largest": func(tr *traffic.Traffic) {
			tr.Tenants.Distribution = traffic.Zipf{S: 0.5}
			tr.Rate = 1000
			tr.Hot = []traffic.HotKey{{Key: "user-9", Rate: 900, From: 4 * time.Second, To: 6 * time.Second}}
		},
	} {
		e := tenantExperiment()
		addNoise(e.Traffic)
		e.Strategies = []strategy.Strategy{
			&strategy.KeyHash{}, &strategy.Quota{}, &strategy.FairQueue{}, &strategy.Dedicated{}, &strategy.PerTenant{},
		}
		results, err := bench.Runner{MaxTimings: 1, MaxKeySets: testmode.BySize(11, 1001, 1001)}.Run(t.Context(), e)
		assert.NilError(t, err)
		assert.Check(t, *results[0].TenantP99MaxSeconds > 1, name)
		for _, r := range results[1:] {
			p99 := *r.TenantP99MaxSeconds
			assert.Check(t, p99 < 0.2, "%s: %+v gives %g s", name, r.Strategy, p99)
			assert.Check(t, !finding.Has(r.Findings, finding.ReordersSharedKeys))
		}
	}
}

func TestSizesOfProtections(t *testing.T) {
	testmode.RaceNightly(t)
	// There are 8 consumers of 500/s. One consumer of a pool can take 500 × 0.8 / 1.2 = 333/s.
	for name, c := range map[string]struct {
		largest, others   float64 // records/s
		change            func(*bench.Experiment)
		quota             float64 // of the largest tenant
		dedicated, pooled int
	}{
		"room to grow":         {800, 1200, nil, 0.9*4000 - 1200, 3, 3},
		"too small for a pool": {180, 1200, nil, 0.9*4000 - 1200, 1, 0},
		"above the limit":      {2450, 1100, nil, 0.95*4000 - 1100, 8, 5}, // The others fit into 3 consumers at 80%.
		"overloaded":           {3400, 1200, nil, 0.8*4000 - 1200, 11, 4},
		"two partitions each":  {800, 1200, func(e *bench.Experiment) { e.Topic.Partitions = 16 }, 2400, 3, 6},
		"threads": {800, 1200, func(e *bench.Experiment) {
			e.Group.Threads = 10
			e.Group.Service.Rate = 50
		}, 2400, 3, 3},
		"bytes": {800, 1200, func(e *bench.Experiment) {
			e.Traffic.Sizes = traffic.FixedSize(100)
			e.Group.Service = sim.Service{Rate: 50_000, PerByte: true}
		}, 240_000, 3, 3},
		"one key": {800, 8, func(e *bench.Experiment) { e.Traffic.Key = traffic.ByTenant }, 0.8 * 500, 1, 1},
	} {
		e := tenantExperiment()
		e.Traffic.Duration = 2 * time.Minute
		e.Traffic.Users.Count = 100_000
		e.Traffic.Rate = c.largest + c.others
		e.Traffic.Tenants.Distribution, _ = traffic.ParseDistribution(fmt.Sprintf("hotset:5%%,%.2f%%", 100*c.largest/e.Traffic.Rate))
		e.Group.Consumers = 8
		if c.change != nil {
			c.change(e)
		}
		e.Strategies = []strategy.Strategy{&strategy.Quota{}, &strategy.Dedicated{}, &strategy.PerTenant{}}
		sized, err := bench.Sized(e)
		assert.NilError(t, err, name)
		// Hashing is not quite even, so the busiest consumer has a little less room than the mean.
		quota := sized[0].(*strategy.Quota).Tenants[0].Rate.PerSecond
		assert.Check(t, quota <= c.quota && quota >= 0.9*c.quota, "%s: quota %g", name, quota)
		assert.Check(t, quota >= c.largest || c.quota < c.largest, "%s: %g throttles ordinary traffic", name, quota)
		assert.Equal(t, sized[1].(*strategy.Dedicated).Consumers, c.dedicated, name)
		pooled := 0
		for _, pool := range sized[2].(*strategy.PerTenant).Pools {
			pooled += pool.Partitions
		}
		assert.Equal(t, pooled, c.pooled, name)
	}
}

func TestOrdinaryQueueingDelaysNoTenant(t *testing.T) {
	testmode.RaceNightly(t)
	// Without the largest tenant, consumers are at 20%. At 75%, the latency of an M/M/1 queue is 3.2 times as high.
	e := tenantExperiment()
	e.Traffic.Rate = 3000
	e.Traffic.Tenants.Top = 55.0 / 75
	assert.Equal(t, *runOnce(t, e)[0].DelayedTenants, 0)
}

func TestProtectionsReportSharedKeys(t *testing.T) {
	e := tenantExperiment()
	e.Traffic.Duration = time.Second
	e.Traffic.Groups = traffic.Population{Count: 30}
	e.Traffic.Key = traffic.ByGroup
	quota := new(strategy.Quota)
	quota.Rate.PerSecond = 50
	e.Strategies = []strategy.Strategy{
		&strategy.KeyHash{}, quota, &strategy.FairQueue{}, &strategy.ShuffleShard{},
	}
	for i, r := range runOnce(t, e) {
		shared, _ := finding.Find(r.Findings, finding.ReordersSharedKeys)
		assert.Equal(t, shared.Count, []int64{0, 30, 30, 30}[i])
	}
}

func TestProtectionThatCrowdsTheOthersDelaysThem(t *testing.T) {
	// The other 19 tenants send 1,520/s to two consumers of 500/s.
	e := tenantExperiment()
	e.NoisyTenants = []partition.Name{partition.TenantName("tenant-0")}
	pool := strategy.Pool{TenantSelection: strategy.TenantSelection{Tenants: e.NoisyTenants}, Partitions: 6}
	e.Strategies = []strategy.Strategy{&strategy.PerTenant{Pools: []strategy.Pool{pool}}}
	assert.Equal(t, *runOnce(t, e)[0].DelayedTenants, 19)
}
