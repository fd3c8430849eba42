package plan

import (
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
)

func TestFactorsOfASurge(t *testing.T) {
	p := plannerOf(t, Demand{PeakRate: 100, MaxSimulatedRecords: -1}, withTenants(t))
	peak := p.traffic.LargestTenant()
	assert.DeepEqual(t, peak,
		&keyload.TenantPeak{Tenant: "big", Rate: 80, Window: p.traffic.Windows[0], Rates: map[string]float64{"big": 80, "a": 10, "b": 5}}, rounding)
	factorFor := tenantReviewer{p.confirmer}.surgeFactors(keyHash(2), peak)
	assert.Check(t, scalar.EqualWithinRel(factorFor(1.5), (150-15)/40.0, 1e-6))
	factorFor = tenantReviewer{p.confirmer}.surgeFactors(setup(2, 2, 4), peak)
	assert.Check(t, scalar.EqualWithinRel(factorFor(1.5), 150/40.0, 1e-6), "one key fills its thread first")

	surging, err := tenantReviewer{p.confirmer}.surgeTraffic(peak, 1.5, 2)
	assert.NilError(t, err)
	assert.DeepEqual(t, ratesIn(surging), []float64{60, 60, 10, 5, 5}, rounding)
	assert.Equal(t, surging.Duration, 710*time.Second) // 100,000 records
	surging, err = tenantReviewer{p.confirmer}.surgeTraffic(peak, traffic.MaxRate, 2)
	assert.Check(t, surging == nil && err == nil)

	assert.DeepEqual(t, []float64{tenantReviewer{p.confirmer}.surgeLength(1e5).Seconds(), tenantReviewer{p.confirmer}.surgeLength(2e6).Seconds()}, []float64{4.6, 0.5}, rounding)
	assert.Equal(t, tenantReviewer{withRates(t, Demand{ConsumerRate: 1000, MaxSimulatedRecords: -1}, 1).confirmer}.surgeLength(1e5), 2*time.Second)
}

func TestTenantsThatShareAKey(t *testing.T) {
	// Tenant "b" has a fifth of key 1, and the whole burst.
	input := withBurst(t)
	input.Keys = listOf(t, entry{keyAt(0), 660, 0, "a"}, entry{keyAt(1), 1584, 0, "c"}, entry{keyAt(1), 396, 0, "b"}, entry{keyAt(2), 300, 0, "b"}).Keys
	for i, row := range input.Trace {
		input.Trace[i].Tenant = int32(slices.Index(input.Keys.TenantNames(), input.Keys.Tenant(int(row.Key))))
	}
	p := plannerOf(t, Demand{}, input)
	assert.DeepEqual(t, p.traffic.LargestTenant().Rates, map[string]float64{"a": 2, "b": 1.2, "c": 4.8}, rounding)
	run, err := p.traffic.During(p.traffic.Windows[0])
	assert.NilError(t, err)
	assert.Check(t, scalar.EqualWithinRel(float64(ofOtherTenants(run.Keys, 1))/float64(run.Keys.Records(2)), 0.6/5, 1e-6))

	// The rows give all of key 1 to tenant "c", and a protection runs at that peak.
	run, err = p.traffic.Surge(p.traffic.LargestTenant(), 1)
	assert.NilError(t, err)
	assert.DeepEqual(t, ratesIn(run), []float64{2, 6 + 1.2, 0}, rounding)
	factorFor := tenantReviewer{p.confirmer}.surgeFactors(keyHash(1), p.traffic.LargestTenant())
	assert.Check(t, scalar.EqualWithinRel(factorFor(1), (100-3.2)/6, 1e-6))
}

func TestTenantAsTheKey(t *testing.T) {
	p := plannerOf(t, Demand{PeakRate: 100}, withTenants(t))
	keyed, err := p.keyedByTenant(p.traffic.Windows[0])
	assert.NilError(t, err)
	keyed.Rate = 100
	assert.DeepEqual(t, ratesIn(keyed), []float64{80, 10, 5, 5}, rounding)
	assert.Check(t, keyed.Keys.NullIndex() == 3 && keyed.Origin == nil && !p.tenantIsKey())

	p = plannerOf(t, Demand{PeakRate: 100}, listOf(t, entry{nil, 10, 0, "a"}, entry{keyAt(0), 60, 0, "a"}, entry{keyAt(1), 30, 0, "b"}))
	var r TenantReview
	assert.NilError(t, tenantReviewer{p.confirmer}.compareKeys(t.Context(), &r, new(Proposal), p.traffic.Windows[0]))
	assert.Check(t, r.ByUser == nil && r.ByTenant.Planned && r.ByTenant.Plan == nil && p.traffic.LargestTenant().Tenant == "a")
	assert.Check(t, plannerOf(t, Demand{PeakRate: 1}, listOf(t, entry{keyAt(0), 9, 0, "a"}, entry{keyAt(1), 9, 0, ""})).traffic.LargestTenant() == nil)
}

func TestPlanForTheOtherKey(t *testing.T) {
	p := plannerOf(t, Demand{Partitions: 2, Choice: Salted, Base: deployedTable(Pinned, 2, 1)}, withBurst(t))
	k, err := tenantReviewer{p.confirmer}.planFor(t.Context(), byMinute(t, []float64{40, 30}, []float64{40, 30}), new(Proposal))
	assert.NilError(t, err)
	assert.DeepEqual(t, []any{k.Keys, k.Largest.Rate, k.Plan.Choice, k.Plan.Utilisation}, []any{2, 40.0, Today, 0.4}, rounding)
	k, err = tenantReviewer{p.confirmer}.planFor(t.Context(), keysWith(t, 2, 1), &Proposal{Feasible: true, Partitions: 3})
	assert.NilError(t, err)
	assert.DeepEqual(t, []any{k.Largest.Rate, k.Plan.Partitions}, []any{6.0, 3}, rounding)
	p.demand.LatencyP99Seconds = 0.001
	k, err = tenantReviewer{p.confirmer}.planFor(t.Context(), keysWith(t, 1), new(Proposal))
	assert.Check(t, err == nil && k.Plan == nil)
}

func TestTenantsOfATimelineAndOfADescription(t *testing.T) {
	p := plannerOf(t, Demand{}, bucketed(t, 60))
	keyed, err := p.keyedByTenant(p.traffic.Windows[0])
	assert.NilError(t, err)
	assert.Check(t, scalar.EqualWithinRel(float64(keyed.Keys.Records(0))/float64(keyed.Keys.Records(1)), 25/5, 0.01))

	p = plannerOf(t, Demand{PeakRate: 1}, &traffic.Traffic{Users: traffic.Population{Count: 8}, Tenants: traffic.Population{Count: 2}})
	keyed, err = p.keyedByTenant(p.traffic.Windows[0])
	assert.Check(t, err == nil && keyed.Origin.HasGeneratedKeys())
	factorFor := tenantReviewer{p.confirmer}.surgeFactors(keyHash(1), p.traffic.LargestTenant())
	assert.Check(t, scalar.EqualWithinRel(factorFor(1), 199, 0.001))

	// A few records can be scaled by a factor that is not whole.
	p = plannerOf(t, Demand{PeakRate: 4}, listOf(t, entry{keyAt(0), 3, 0, "a"}, entry{keyAt(1), 1, 0, "b"}))
	surging, err := tenantReviewer{p.confirmer}.surgeTraffic(p.traffic.LargestTenant(), 1.5, 2)
	assert.NilError(t, err)
	assert.DeepEqual(t, ratesIn(surging), []float64{4.5, 1}, rounding)
}

func TestSurgeInBytes(t *testing.T) {
	// Tenant "a" has a tenth of the records, but two thirds of the bytes.
	input := listOf(t, entry{keyAt(0), 10, 1800, "a"}, entry{keyAt(1), 90, 900, "b"})
	p := plannerOf(t, Demand{PeakRate: 2700, ConsumerRate: 5000, By: placement.Bytes}, input)
	surging, err := tenantReviewer{p.confirmer}.surgeTraffic(p.traffic.LargestTenant(), 3, 2)
	assert.NilError(t, err)
	assert.DeepEqual(t, ratesIn(surging), []float64{30, 90}, rounding)
}
