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
	assert.Check(t, scalar.EqualWithinRel(s.Unprotected.MeanUtilisation, 1.5, 0.05), s.Unprotected.MeanUtilisation)
	assert.Check(t, *s.Unprotected.DelayedTenants == 39, "every tenant has users on every partition")
	assert.Assert(t, len(s.Protections) == 5 && !s.OthersOverload)
	quota, dedicated, shuffle := s.Protections[0], s.Protections[2], s.Protections[3]
	assert.Check(t, *s.Protections[1].DelayedTenants == 39, "the surge lasts, and so fills the buffer of a fair queue")
	assert.Check(t, *s.Protections[4].DelayedTenants == 0, "per-tenant")
	assert.Check(t, *quota.DelayedTenants == 0 && quota.Strategy.(*strategy.Quota).Rate.PerSecond > 900)
	assert.Check(t, *dedicated.DelayedTenants == 0 && dedicated.Strategy.(*strategy.Dedicated).Consumers == 3)
	// Two shards of 3 among 12 partitions overlap with the probability 1 − C(9,3)/C(12,3), which is 62%.
	assert.Check(t, scalar.EqualWithinRel(float64(*shuffle.DelayedTenants), 0.62*39, 0.3), *shuffle.DelayedTenants)
}

func TestReviewAndComparisonHaveTheSameProtections(t *testing.T) {
	// The largest tenant already puts the consumers above 150%, so the review adds no surge.
	input := &traffic.Traffic{Keys: tenantKeys(t, 9000, 400, 300, 200, 100)}
	d := plan.Demand{PeakRate: 500, ConsumerRate: 50, Partitions: 6, MaxPartitions: 6, MaxSimulatedRecords: 20_000}
	_, r := reviewTenants(t, input, d)
	assert.Assert(t, r.Surge.Factor == 1 && *r.Surge.Unprotected.DelayedTenants == 4)

	e, err := bench.AtPeak(bench.Experiment{
		Traffic: input, Topic: java(t).Resized(6), Seed: 1,
		Group: bench.Group{Service: sim.Service{Rate: d.ConsumerRate}}, Strategies: strategy.Protections(6),
	}, bench.PeakOptions{PeakRate: d.PeakRate, MaxRecords: d.MaxSimulatedRecords})
	assert.NilError(t, err)
	results, err := bench.Runner{MaxTimings: 1}.Run(t.Context(), e)
	assert.NilError(t, err)
	assert.Equal(t, len(results), len(r.Surge.Protections))
	for i, reviewed := range r.Surge.Protections {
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
	assert.Check(t, r.Surge.OthersOverload && r.Surge.Factor == 1)
}
