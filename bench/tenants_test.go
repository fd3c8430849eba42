package bench

import (
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition"
)

// Two consumers can process 200 records in the run. Tenant "loud" sends 300 to one of them, and "near" waits behind those.
func neighbours(t *testing.T) *Experiment {
	return scripted(t, 2, burst{0, "far1", "far", 4, 1000}, burst{0.05, "loud0", "loud", 300, 1000},
		burst{1, "near0", "near", 2, 1000}, burst{5, "none1", "", 1, 1000})
}

func TestNeighboursOfANoisyTenant(t *testing.T) {
	e := neighbours(t)
	for _, e.Group.Service = range []sim.Service{e.Group.Service, {Rate: 10_000, PerByte: true, Distribution: sim.Constant}} {
		r := result(t, e)
		loud, far, near := r.TenantLoads[0], r.TenantLoads[1], r.TenantLoads[2]
		assert.DeepEqual(t, []int{r.Tenants, len(r.TenantLoads), *r.DelayedTenants}, []int{4, 3, 1})
		assert.DeepEqual(t, r.NoisyTenants, tenantNames("loud"))
		assert.DeepEqual(t, loud, TenantLoad{
			Tenant: partition.TenantName("loud"), Records: 300, Bytes: 300_000, DoneRate: 9.9, EntitledRate: 19.4, Partitions: 1,
			LagEnd: 201, LatencyP99Seconds: loud.LatencyP99Seconds, LatencyMaxSeconds: new(30.0),
		}, rounding)
		assert.DeepEqual(t, []float64{*far.LatencyMaxSeconds, *r.TenantP99MaxSeconds}, []float64{0.4, *near.LatencyP99Seconds}, rounding)
		assert.Check(t, scalar.EqualWithinRel(*near.LatencyP99Seconds, 29.25, 0.035), *near.LatencyP99Seconds) // the error of a tenant's histogram
		served := 99.0 / 194                                                                                   // Jain's index of this, 1 and 0
		assert.DeepEqual(t, *r.Fairness, (served+1)*(served+1)/(3*(served*served+1)), rounding)

	}
}

func TestSelectionOfNoisyTenants(t *testing.T) {
	e := neighbours(t)
	for delayed, names := range [][]string{{"loud", "near"}, {"far", "loud"}} {
		e.NoisyTenants = tenantNames(names...)
		r := result(t, e)
		assert.DeepEqual(t, []any{r.NoisyTenants, *r.DelayedTenants}, []any{e.NoisyTenants, delayed})
	}
	e.NoisyTenants = tenantNames("other")
	_, err := Run(t.Context(), e)
	assert.ErrorIs(t, err, finding.Finding{Code: finding.UnknownName, Severity: finding.Blocker, Name: e.NoisyTenants[0]})
	e.Traffic = healthy().Traffic
	_, err = Run(t.Context(), e)
	assert.ErrorIs(t, err, strategy.ErrNoTenants)
}

func TestLargestAndSlowestTenantsAreListed(t *testing.T) {
	var shares []tenantShare
	for i := range 50 {
		shares = append(shares, tenantShare{tenant: i, demand: float64(i), p99: float64(50 - i)})
	}
	list := tenantsToList(shares)
	assert.DeepEqual(t, []int{len(list), list[0].tenant, list[19].tenant, list[20].tenant}, []int{30, 49, 30, 0})
}

// A large tenant with users on every partition leaves the load balanced, but delays all others. On consumers of its
// own, it delays nobody.
func TestBalancedIsNotFair(t *testing.T) {
	e := crowded(&strategy.KeyHash{}, &strategy.Dedicated{}, &strategy.FairQueue{})
	e.Traffic.Hot, e.Traffic.NullShare, e.Traffic.Users.Count = nil, 0, 5000
	e.Group.IdealQueues = true
	list := results(t, e)
	plain, dedicated, fair := list[0], list[1], list[2]
	assert.Check(t, *plain.Imbalance < 1.15 && *plain.DelayedTenants == 9, plain)
	assert.Equal(t, *dedicated.DelayedTenants, 0)
	assert.Check(t, fair.ReorderedRecords == 0 && fair.DrainSeconds == plain.DrainSeconds && fair.LagMax > 0 && *fair.Fairness > *plain.Fairness)
}

func TestQuantumOfAFairQueue(t *testing.T) {
	assert.DeepEqual(t, []int64{quantum(sim.Service{Rate: 10}), quantum(sim.Service{Rate: 1e9, PerByte: true})},
		[]int64{1e8, 16_384})
}
