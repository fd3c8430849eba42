package bench_test

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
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

func TestTenantStrategiesProtectOtherTenants(t *testing.T) {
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
		forTenants, err := bench.TenantStrategies(e)
		assert.NilError(t, err)
		assert.Equal(t, len(forTenants), 4, name)
		e.Strategies = append([]strategy.Strategy{&strategy.KeyHash{}}, forTenants[:3]...) // Shards overlap.
		results := runOnce(t, e)
		assert.Check(t, *results[0].TenantP99MaxSeconds > 1, name)
		for i, r := range results[1:] {
			p99 := *r.TenantP99MaxSeconds
			assert.Check(t, p99 < 0.2, "%s: %+v gives %g s", name, forTenants[i], p99)
			assert.Check(t, !finding.Has(r.Findings, finding.ReordersSharedKeys))
		}
	}
}

func TestCalmTenantsGetNoQuota(t *testing.T) {
	forTenants, err := bench.TenantStrategies(tenantExperiment())
	assert.NilError(t, err)
	for _, s := range forTenants {
		assert.Assert(t, s.(strategy.TenantPolicy).Policy().Quota == nil)
	}
}

func TestTenantStrategiesReportSharedKeys(t *testing.T) {
	e := tenantExperiment()
	e.Traffic.Duration = time.Second
	e.Traffic.Groups = traffic.Population{Count: 30}
	e.Traffic.Key = traffic.ByGroup
	quota := new(strategy.TenantQuota)
	quota.Rate.PerSecond = 50
	e.Strategies = []strategy.Strategy{
		&strategy.KeyHash{}, &strategy.Shared{},
		&strategy.Shared{Sharing: strategy.Sharing{Quota: quota}},
		&strategy.Shared{Sharing: strategy.Sharing{Fair: true}},
		&strategy.ShuffleShard{},
	}
	for i, r := range runOnce(t, e) {
		shared, _ := finding.Find(r.Findings, finding.ReordersSharedKeys)
		assert.Equal(t, shared.Count, []int64{0, 0, 30, 30, 30}[i])
	}
}
