package plan

import (
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// withTenants returns traffic in which tenant "big" has keys 0 and 1 with 40/s each. Tenants "a" and "b" have keys 2 and 3
// with 10/s and 5/s, and key 4 has 5/s without a tenant.
func withTenants(t *testing.T) *traffic.Traffic {
	return listOf(t, entry{keyAt(0), 40e6, 0, "big"}, entry{keyAt(1), 40e6, 0, "big"},
		entry{keyAt(2), 10e6, 0, "a"}, entry{keyAt(3), 5e6, 0, "b"}, entry{keyAt(4), 5e6, 0, ""})
}

func TestPoolsOfTenants(t *testing.T) {
	p := plannerOf(t, Demand{PeakRate: 100, Partitions: 3, ConsumerRate: 101}, withTenants(t))
	c := p.perTenant(t.Context())
	// A surge may take a consumer to 90.9/s. The busiest have 40/s, so the default is 50.9/s.
	want := []Pool{
		{Tenants: 2, Partitions: 1, Rate: 10},
		{Tenant: partition.TenantName("big"), Tenants: 1, Partitions: 2, Rate: 80},
	}
	assert.DeepEqual(t, c.tenants.describe(), want, rounding)
	assert.DeepEqual(t, p.partitionRates(c.allocation)[0], []float64{20, 40, 40}, rounding)
	assert.DeepEqual(t, []any{c.utilisation, c.risk, c.hashed}, []any{40.0 / 101, 0.0, []int{0}}, rounding)
	routing := p.deployable(c.allocation)
	assert.DeepEqual(t, routing.Tenants, map[string]deploy.TenantPlan{"big": {Partitions: 2, Rate: 181, Burst: 18}}, rounding)
	assert.DeepEqual(t, []any{*routing.Others, routing.QuotaBy}, []any{deploy.TenantPlan{Rate: 50.9, Burst: 5}, "records"}, rounding)
	assert.Equal(t, strategy.Label(experimentOf(t, p, c.allocation).Strategies[0]), "per-tenant, 2 partitions, quota")

	for given, want := range map[*Demand]string{
		{}: "6 / 6 × 1", {Partitions: 1}: "3 / 3 × 1", {Partitions: 2}: "4 / 4 × 1", {To: 5}: "5 / 5 × 1",
		{To: 2}: "none", {MaxPartitions: 5}: "none", {MaxConsumers: 5}: "none", {ConsumerRate: 59}: "none",
		{Partitions: 1, ConsumerRate: 121}: "2 / 2 × 1",
		{Partitions: 1, ConsumerRate: 201}: "1 / 1 × 1", // All share, and 1.2 × 100 is within the limit.
	} {
		d := *given
		d.PeakRate = 100
		assert.Equal(t, sizeOf(plannerOf(t, d, withTenants(t)).perTenant(t.Context())), want)
	}
	// The two large keys meet in half of the trials that rename them.
	assert.Check(t, scalar.EqualWithinAbs(plannerOf(t, Demand{PeakRate: 100, Partitions: 1, ConsumerRate: 70}, withTenants(t)).perTenant(t.Context()).risk, 0.25, 0.05))
	assert.DeepEqual(t, slices.Collect(sizes(6, 17, 4)), []int{6, 7, 8, 10, 12, 15, 17})
}

func TestPoolsFromATimeline(t *testing.T) {
	// The tenants peak at 25/s and 5/s.
	c := plannerOf(t, Demand{Partitions: 1, ConsumerRate: 50}, bucketed(t, 60)).perTenant(t.Context())
	own := c.tenants.pools[1]
	assert.Check(t, scalar.EqualWithinRel(c.quotas.Default, 45-25, 0.01), c.quotas)
	assert.Check(t, scalar.EqualWithinRel(own.peak, 25, 0.01), own.peak)
	assert.Check(t, scalar.EqualWithinRel(c.quotas.Listed[own.tenant], 45, 0.01), c.quotas)

	c = plannerOf(t, Demand{PeakRate: 50, Partitions: 1}, listOf(t, entry{keyAt(0), 1e6, 0, "only"})).perTenant(t.Context())
	assert.DeepEqual(t, c.tenants.describe()[0], Pool{Partitions: 1}, rounding)
}

func TestSharedPoolRoundsTheCountUp(t *testing.T) {
	// Each key fills a partition, and 8 of them take 8. The shared pool needs one more.
	var entries []entry
	for key := range 8 {
		entries = append(entries, entry{keyAt(key), 1e9, 0, "big"})
	}
	for today, want := range map[int]int{3: 9, 4: 12, 7: 14} {
		p := plannerOf(t, Demand{PeakRate: 8 * 34, Partitions: today, MaxPartitions: want, PartitionRate: perSecond(68), ConsumerRate: 1000}, listOf(t, entries...))
		c := p.perTenant(t.Context())
		assert.DeepEqual(t, []any{c.partitions, len(c.tenants.pools[1].partitions), c.written}, []any{want, 8, 0.5}, rounding)
		p.ceiling = 0.04
		assert.Check(t, p.perTenant(t.Context()) == nil)
	}
}
