package plan_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/keytable"
)

// randomTenants returns 20 tenants, some with a few large keys and some with many small ones.
func randomTenants(t *testing.T, random *rand.Rand) *keytable.Table {
	keys, names := new(keytable.Table), []string{}
	for tenant := range 20 {
		names = append(names, fmt.Sprint("org", tenant))
	}
	keys.SetTenants(names)
	for tenant, name := range names {
		count := 1 << random.IntN(7)
		for key := range count {
			_, err := keys.Add(fmt.Append(nil, name, "/", key), int64(100+random.IntN(1e6/count/(1+tenant))), 0, tenant)
			assert.NilError(t, err)
		}
	}
	return keys
}

// countedUtilisation adds up what the saved quotas admit, while one tenant sends ten times as much.
func countedUtilisation(t *testing.T, a *plan.Advice, file *deploy.Plan, keys *keytable.Table, surging string) float64 {
	total, _ := keys.Total()
	rates, sent := make([]float64, keys.Len()), map[string]float64{}
	for key := range rates {
		rates[key] = a.Demand.PeakRate * float64(keys.Records(key)) / float64(total)
		if keys.Tenant(key) == surging {
			rates[key] *= 10
		}
		sent[keys.Tenant(key)] += rates[key]
	}
	homes, err := file.PartitionsOf(keys)
	assert.NilError(t, err)
	best := a.Plans[0]
	owners, loads := assignor.Rule{Assignor: a.Demand.Assignor}.Owners(best.Partitions, best.Consumers), make([]float64, best.Consumers)
	for key := range rates {
		quota, _ := file.Quota(keys.Tenant(key))
		rates[key] *= min(1, quota.Rate/sent[keys.Tenant(key)])
		loads[owners[homes[key][0]]] += rates[key] / float64(best.Threads)
	}
	return max(slices.Max(loads), slices.Max(rates)) / a.Demand.ConsumerRate
}

func TestSavedQuotasContainEachSurge(t *testing.T) {
	seeds, overloaded := testmode.BySize(4, 16, 40), 0
	for seed := range seeds {
		random := rand.New(rand.NewPCG(uint64(seed), 8))
		keys := randomTenants(t, random)
		d := []plan.Demand{
			{Choice: plan.Quota, ConsumerRate: 1000},
			{Choice: plan.Quota, ConsumerRate: 2000, Consumers: 5},
			{Choice: plan.Quota, ConsumerRate: 400, PerThread: true, Threads: 4},
			{Choice: plan.PerTenant, ConsumerRate: 5000},
		}[seed%4]
		d.Partitions, d.MaxPartitions, d.PeakRate = 12, 24, 2000+5000*random.Float64()
		a, err := adviseBriefly(t.Context(), &traffic.Traffic{Keys: keys}, java(t), d)
		assert.NilError(t, err)
		best := a.Plans[0]
		assert.Assert(t, best.Feasible && best.Choice == d.Choice, "seed %d: %s", seed, best.Obstacle)
		text, err := json.Marshal(a.Routing)
		assert.NilError(t, err)
		file, err := deploy.Load(bytes.NewReader(text))
		assert.NilError(t, err)

		assert.Check(t, scalar.EqualWithinRel(countedUtilisation(t, a, file, keys, ""), best.Utilisation, 1e-6), "seed %d", seed)
		for _, name := range keys.TenantNames() {
			assert.Check(t, countedUtilisation(t, a, file, keys, name) < 1, "seed %d: %s", seed, name)
		}
		holdsBack := best.Quotas.HeldBack() != nil
		assert.Equal(t, holdsBack, d.Choice == plan.Quota && a.Today.Utilisation > 1, "seed %d", seed)
		if holdsBack {
			overloaded++
		}
		assertFitsOwnInput(t, a, &traffic.Traffic{Keys: keys})
		both, equal := beside(t, &traffic.Traffic{Keys: keys}, d, d.AsGroup(""))
		assert.Check(t, equal.Consumers == best.Consumers, "seed %d: an equal group needs %d", seed, equal.Consumers)
		assertFitsOwnInput(t, both.ForGroup("other"), &traffic.Traffic{Keys: keys})
	}
	assert.Check(t, overloaded > 0)
}

// Ten equal tenants load one consumer to 50%. Each has the default quota of 400/s, at which it takes that consumer to 85%.
func TestSurgeWithinAQuotaFits(t *testing.T) {
	sending := func(rates ...int64) *traffic.Traffic {
		keys, names := new(keytable.Table), []string{}
		for tenant := range 10 {
			names = append(names, fmt.Sprint("org", tenant))
		}
		keys.SetTenants(names)
		input := &traffic.Traffic{Keys: keys}
		for tenant, name := range names {
			rate := rates[min(tenant, len(rates)-1)]
			_, err := keys.Add([]byte(name), rate*1e6, 0, tenant)
			assert.NilError(t, err)
			input.Rate += float64(rate)
		}
		return input
	}
	d := plan.Demand{Choice: plan.Quota, Partitions: 1, MaxPartitions: 2, PeakRate: 500, ConsumerRate: 1000}
	a, err := adviseBriefly(t.Context(), sending(50), java(t), d)
	assert.NilError(t, err)
	for name, c := range map[string]struct {
		later             *traffic.Traffic
		fits              bool
		limit             float64
		surging, outgrown int
	}{
		"as planned":          {sending(50), true, 0.8, 0, 0},
		"a harmless rise":     {sending(200, 50), true, 0.8, 0, 0},
		"on the way":          {sending(370, 50), true, 0.9, 1, 0},
		"4% above the quota":  {sending(416, 50), true, 0.9, 1, 0},
		"6% above the quota":  {sending(424, 50), false, 0.8, 0, 1},
		"two at their quotas": {sending(400, 400, 50), false, 0.9, 2, 0},
		"growth and a surge":  {sending(400, 72), false, 0.8, 1, 0},
		"the topic has grown": {sending(120, 80), false, 0.8, 0, 0},
	} {
		load, err := a.Apply(c.later, java(t))
		assert.NilError(t, err)
		assert.Check(t, load.Fits == c.fits && scalar.EqualWithinAbs(load.Limit, c.limit, 1e-9), "%s: %+v", name, load)
		assert.Check(t, len(load.Surging) == c.surging && len(load.Outgrown) == c.outgrown, "%s: %+v", name, load)
		assert.Check(t, finding.Has(load.Findings, finding.TenantSurge) == (c.surging > 0), name)
		assert.Check(t, load.Uncontained == nil || !load.HasSurge(), name)
	}
}
