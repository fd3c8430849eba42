package bench

import (
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// Two consumers can process 200 records in the run. Tenant "loud" sends 300 to one of them, and "near" waits behind those.
func neighbours(t *testing.T) *Experiment {
	return scripted(t, 2, burst{0, "far1", "far", 4, 1000}, burst{0.05, "loud0", "loud", 300, 1000},
		burst{1, "near0", "near", 2, 1000}, burst{5, "none1", "", 1, 1000})
}

func TestVictimOfANoisyTenant(t *testing.T) {
	e := neighbours(t)
	for _, e.Group.Service = range []sim.Service{e.Group.Service, {Rate: 10_000, PerByte: true, Distribution: sim.Constant}} {
		r := result(t, e)
		loud, far, near := r.TenantLoads[0], r.TenantLoads[1], r.TenantLoads[2]
		assert.DeepEqual(t, []int{r.Tenants, len(r.TenantLoads), *r.Victims}, []int{4, 3, 1})
		assert.DeepEqual(t, []any{r.NoisyTenants, r.VictimsAbove}, []any{[]NoisyTenant{{loud.Tenant, 1}}, 10.0}, rounding)
		assert.DeepEqual(t, loud, TenantLoad{
			Tenant: partition.TenantName("loud"), Records: 300, Bytes: 300_000, DoneRate: 9.9, EntitledRate: 19.4, Partitions: 1,
			LagEnd: 201, LatencyP99Seconds: loud.LatencyP99Seconds, LatencyMaxSeconds: new(30.0),
		}, rounding)
		assert.Check(t, near.Victim && near.Noisy == loud.Tenant && !far.Victim)
		assert.DeepEqual(t, []float64{loud.Slowdown(), far.Slowdown(), *r.TenantP99MaxSeconds},
			[]float64{0, 1, *near.LatencyP99Seconds}, rounding)
		assert.Check(t, scalar.EqualWithinRel(*near.LatencyP99Seconds, 29.25, 0.035), *near.LatencyP99Seconds) // the error of a tenant's histogram
		assert.Check(t, scalar.EqualWithinRel(near.Slowdown(), 29.25/0.2, 0.07))
		served := 99.0 / 194 // Jain's index of this, 1 and 0
		assert.DeepEqual(t, *r.Fairness, (served+1)*(served+1)/(3*(served*served+1)), rounding)

		trial, err := openTrial(e)
		assert.NilError(t, err)
		assert.DeepEqual(t, trial.collectors.tenants.floor, 1e9, rounding)
	}
}

func TestSelectionOfNoisyTenants(t *testing.T) {
	e := neighbours(t)
	for o, noisy := range map[*Runner]int{{SkipVictims: true}: 0, {SkipBaselines: true}: 1} {
		list, err := o.Run(t.Context(), e)
		assert.NilError(t, err)
		assert.Check(t, list[0].Victims == nil && len(list[0].NoisyTenants) == noisy)
	}
	for i, names := range [][]string{{"loud", "far"}, {"far", "loud"}} {
		e.Victims.Of = tenantNames(names...)
		assert.Equal(t, result(t, e).NoisyTenants[i].Victims, 1)
	}
	e.Victims.Of = tenantNames("other")
	_, err := Run(t.Context(), e)
	assert.ErrorIs(t, err, finding.Finding{Code: finding.UnknownName, Severity: finding.Blocker, Name: e.Victims.Of[0]})
	e.Traffic = healthy().Traffic
	_, err = Run(t.Context(), e)
	assert.ErrorIs(t, err, strategy.ErrNoTenants)

	// The mean of 30/s includes a burst that lasts a fifth of the run. So a burst of 100/s gives a peak of 110/s.
	tenants := &strategy.TenantInfo{Names: []string{"", "steady", "bursty"}, Owner: func(int) (int32, bool) { return 2, true }}
	rates := &traffic.Rates{Duration: 10, Windows: []hotkeys.Window{{From: 3, To: 5, Rate: 100}}}
	for steady, want := range map[float64]int32{109: 2, 111: 1} {
		tenants.Rates = []float64{500, steady, 30}
		assert.Equal(t, noisiest(tenants, rates), want)
	}
}

func TestVictimNeedsARealDelay(t *testing.T) {
	withP99 := func(ms int64) *tenantCollector {
		c := &tenantCollector{loads: collect.NewTenants(1, 1, 0, 1), threshold: 10, config: &engine.Config{Kafka: sim.DefaultKafka(sim.Eager)}}
		c.loads.Loads()[0].Latency.Add(ms * 1e6)
		return c
	}
	for _, c := range []struct {
		p99, baseline int64 // ms
		floor         float64
		want          bool
	}{{110, 10, 0, true}, {90, 10, 0, false}, {110, 10, 120e6, false}, {15, 1, 0, true}, {13, 1, 0, false}} { // The clients add up to 13 ms.
		collector, share := withP99(c.p99), new(tenantShare)
		collector.floor, collector.baselines = c.floor, []*tenantCollector{withP99(c.baseline)}
		collector.compareWithBaselines(share)
		assert.Check(t, share.victim == c.want, c)
	}
}

func TestLargestAndMostAffectedTenantsAreListed(t *testing.T) {
	var shares []tenantShare
	for i := range 50 {
		shares = append(shares, tenantShare{tenant: i, demand: float64(i), slowdown: float64(50 - i)})
	}
	list := tenantsToList(shares)
	assert.DeepEqual(t, []int{len(list), list[0].tenant, list[19].tenant, list[20].tenant}, []int{30, 49, 30, 0})
}

// K13: a large tenant with users on every partition leaves the load balanced, but delays all others. On consumers of its
// own, it changes their latency not at all.
func TestBalancedIsNotFair(t *testing.T) {
	e := crowded(&strategy.KeyHash{}, &strategy.Dedicated{}, &strategy.FairQueue{})
	e.Traffic.Hot, e.Traffic.NullShare, e.Traffic.Users.Count = nil, 0, 5000
	e.Group.IdealQueues, e.Victims.Above = true, 3
	list := results(t, e)
	plain, dedicated, fair := list[0], list[1], list[2]
	assert.Check(t, *plain.Imbalance < 1.15 && *plain.Victims == 9, plain)
	for _, l := range dedicated.TenantLoads[1:] {
		assert.DeepEqual(t, l.Slowdown(), 1.0, rounding)
	}
	assert.Check(t, fair.ReorderedRecords == 0 && fair.DrainSeconds == plain.DrainSeconds && fair.LagMax > 0 && *fair.Fairness > *plain.Fairness)
}

func TestQuantumOfAFairQueue(t *testing.T) {
	assert.DeepEqual(t, []int64{quantum(sim.Service{Rate: 10}), quantum(sim.Service{Rate: 1e9, PerByte: true})},
		[]int64{1e8, 16_384})
}
