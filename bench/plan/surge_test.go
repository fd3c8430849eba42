package plan_test

import (
	"fmt"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
)

func reviewTenants(t *testing.T, input *traffic.Traffic, d plan.Demand) (*plan.Advice, *plan.TenantReview) {
	t.Helper()
	a, err := reviewBriefly(t.Context(), input, java(t), d)
	assert.NilError(t, err)
	return a, a.Evidence.Tenants
}

func TestSurgeOfTheLargestTenant(t *testing.T) {
	// Each of 12 consumers is at 60%, and a quarter of that is one tenant's. So it fills them at 1 + 40/15 times its rate.
	input := described(t, "keys=60k,tenants=40,top-tenant=25%")
	a, r := reviewTenants(t, input, plan.Demand{PeakRate: 3600, ConsumerRate: 500, Partitions: 12, MaxPartitions: 12, MaxSimulatedRecords: 80_000})
	assert.Check(t, r.Tenants == 40 && r.Largest.Key.Reveal() == "tenant-0" && scalar.EqualWithinRel(r.Largest.Rate, 900, 0.01))
	assert.Check(t, r.ByUser.Planned && r.ByUser.Plan == a.Plans[0])
	assert.Check(t, r.ByTenant.Plan == nil && r.ByTenant.Keys == 40, "900/s do not fit one consumer")

	s := r.Surge
	assert.Check(t, scalar.EqualWithinRel(s.OverloadFactor, 1+40.0/15, 0.05), s.OverloadFactor)
	assert.Check(t, scalar.EqualWithinRel(s.Results[0].MeanUtilisation, 1.5, 0.05), s.Results[0].MeanUtilisation)
	assert.Check(t, *s.Results[0].DelayedTenants == 39, "every tenant has users on every partition")
	assert.Assert(t, len(s.Results) == 4 && s.Tenant.Rank() == 1)
	for _, protected := range s.Results[1:] {
		assert.Check(t, *protected.DelayedTenants == 0, strategy.Label(protected.Strategy))
	}
	assert.Check(t, s.Quotas.HeldBack() == nil && len(s.Results[1].Quotas.HeldBack()) == 1, "only the surge is held back")
	assert.Equal(t, s.Results[2].Strategy.(*strategy.Dedicated).Consumers, 3)
}

func TestQuotasAndSurgeHaveTheSameGeneratedNames(t *testing.T) {
	// With so few keys, other names would give other loads.
	input := described(t, "keys=200,tenants=10,top-tenant=25%")
	_, r := reviewTenants(t, input, plan.Demand{PeakRate: 2000, ConsumerRate: 500, Partitions: 12, Choice: plan.Today})
	hashing, quota := r.Surge.Results[0], r.Surge.Results[1]
	assert.Check(t, scalar.EqualWithinAbs(hashing.Utilisation, 1.5, 0.02), hashing.Utilisation)
	assert.Check(t, scalar.EqualWithinAbs(quota.Utilisation, 0.9, 0.005), quota.Utilisation)
	assert.Check(t, hashing.LargestKey.Key.Rank() == 1 && quota.Quotas.Tenants[0].Tenant.Rank() == 1)
}

func TestReviewAndComparisonHaveTheSameProtections(t *testing.T) {
	// The largest tenant already puts the consumers above 150%, so the review adds no surge.
	input := &traffic.Traffic{Keys: tenantKeys(t, 9000, 400, 300, 200, 100)}
	d := plan.Demand{PeakRate: 500, ConsumerRate: 50, Partitions: 6, MaxPartitions: 6, MaxSimulatedRecords: 20_000}
	_, r := reviewTenants(t, input, d)
	assert.Assert(t, r.Surge.Factor == 1 && *r.Surge.Results[0].DelayedTenants == 4)

	e, err := bench.AtPeak(bench.Experiment{
		Traffic: input, Topic: java(t).Resized(6), Seed: 1,
		Group: bench.Group{Service: sim.Service{Rate: d.ConsumerRate}}, Strategies: strategy.Protections(6),
	}, bench.PeakOptions{PeakRate: d.PeakRate, MaxRecords: d.MaxSimulatedRecords})
	assert.NilError(t, err)
	results, err := bench.Runner{MaxTimings: 1}.Run(t.Context(), e)
	assert.NilError(t, err)
	assert.Equal(t, len(results), len(r.Surge.Results[1:]))
	for i, reviewed := range r.Surge.Results[1:] {
		assert.Equal(t, strategy.Label(reviewed.Strategy), strategy.Label(results[i].Strategy))
		assert.Equal(t, *reviewed.DelayedTenants, *results[i].DelayedTenants, strategy.Label(reviewed.Strategy))
	}
}

func TestKeyingByTenant(t *testing.T) {
	d := plan.Demand{PeakRate: 2000, ConsumerRate: 1000, MaxPartitions: 12}
	byTenant := traffic.Traffic{
		Duration: time.Minute, Rate: 2000, Key: traffic.ByTenant,
		Users: traffic.Population{Count: 2000}, Tenants: traffic.Population{Count: 40, Top: 0.2},
	}
	keyed, err := byTenant.Expected(1, 0, traffic.HeavyKeys)
	assert.NilError(t, err)

	// Each review predicts the plan of the other on its own count.
	ofUsers, fromUsers := reviewTenants(t, described(t, "keys=2k,tenants=40,top-tenant=20%"), d)
	d.To = ofUsers.Plans[0].Partitions
	ofTenants, fromTenants := reviewTenants(t, keyed, d)
	size := func(p *plan.Proposal) string { return fmt.Sprint(p.Choice, p.Partitions, p.Consumers) }
	assert.Equal(t, size(fromUsers.ByTenant.Plan), size(ofTenants.Plans[0]))
	assert.Equal(t, size(fromTenants.ByUser.Plan), size(ofUsers.Plans[0]))
	assert.Check(t, fromTenants.ByTenant.Planned && !fromTenants.ByUser.Planned)
}

func TestTenantBurstOfManyUsers(t *testing.T) {
	// For one minute of ten, 200 small users of one tenant are active together. No user has a burst worth noticing.
	input, err := traffic.FromRecords(func(yield func(traffic.Record) bool) {
		for i := range 6000 {
			at := time.Unix(0, 0).Add(time.Duration(i) * 100 * time.Millisecond)
			tenant := fmt.Sprint("t", i%50)
			if i >= 3000 && i < 3600 {
				tenant = "campaign"
			}
			yield(traffic.Record{Key: fmt.Append(nil, tenant, "-", i%200), Tenant: tenant, Time: at})
		}
	})
	assert.NilError(t, err)
	a, r := reviewTenants(t, input, plan.Demand{ConsumerRate: 5, Partitions: 6})
	assert.Check(t, a.Plans[0].Feasible)
	assert.Check(t, r.ByTenant.Plan == nil && scalar.EqualWithinRel(r.ByTenant.Largest.Rate, 10, 0.01), "%+v", r.ByTenant)
	assert.Check(t, r.Largest.Key.Reveal() == "campaign" && scalar.EqualWithinRel(r.Largest.Rate, 10, 0.05), "%+v", r.Largest)
}

func TestOtherTenantsCanOverloadByThemselves(t *testing.T) {
	// The smaller tenant needs 120% of the only consumer.
	d := plan.Demand{PeakRate: 150, ConsumerRate: 50, Partitions: 1, MaxPartitions: 1}
	_, r := reviewTenants(t, &traffic.Traffic{Keys: tenantKeys(t, 900, 600)}, d)
	assert.Check(t, r.Surge.OverloadFactor == 0 && r.Surge.Factor == 1)
}
