package bench

import (
	"errors"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

func briefly(t *testing.T, e *Experiment) []*Result {
	t.Helper()
	list, err := Runner{MaxTimings: 1, MaxKeySets: 21}.Run(t.Context(), e)
	assert.NilError(t, err)
	return list
}

func TestLargestKeyAndTenantGetTheirShare(t *testing.T) {
	for _, in := range sweptInputs(t) {
		t.Run(in.name, func(t *testing.T) {
			before := briefly(t, in.Experiment)[0]
			key, tenant, err := in.LargestShares()
			assert.NilError(t, err)
			near := func(a, b float64) bool { return scalar.EqualWithinRel(a, b, 0.001) }
			assert.Check(t, near(key, before.LargestKey.Share) && near(tenant, before.LargestTenants[0].Share), "%v, %v", key, tenant)

			same, err := in.WithLargestKey(key)
			assert.NilError(t, err)
			assert.Equal(t, asJSON(t, briefly(t, same)[0]), asJSON(t, before))
			if in.name == "scenario with sessions" { // Its largest key is one session of the bot.
				return
			}

			in.Strategies = []strategy.Strategy{&strategy.KeyHash{}, &strategy.Salted{}, &strategy.RoundRobin{}}
			for _, share := range []float64{key * 1.003, key * 1.3} {
				grown, err := in.WithLargestKey(share)
				assert.NilError(t, err)
				list := briefly(t, grown)
				for _, r := range list {
					assert.Check(t, near(r.LargestKey.Share, share), "%s: %v, not %v", r.Label, r.LargestKey.Share, share)
					assert.Check(t, r.PeakRate == before.PeakRate && r.LargestKey.Key.Equal(r.LargestKeys[0].Key), r.PeakRate.PerSecond)
				}
				// The busiest consumer gets what the key gains, less what its other keys lose.
				gain := list[0].LargestKey.Utilisation - before.LargestKey.Utilisation
				rise := list[0].Utilisation - before.Utilisation
				noise := 0.01 * before.Utilisation
				if in.Traffic.Hot != nil {
					noise *= 10
				}
				assert.Check(t, -noise <= rise && rise <= gain+noise, "%v of %v", rise, gain)
			}

			grown, err := in.WithLargestTenant(0.9)
			assert.NilError(t, err)
			r := briefly(t, grown)[0]
			assert.Check(t, near(r.LargestTenants[0].Share, 0.9) && r.PeakRate == before.PeakRate, r.LargestTenants[0].Share)
		})
	}
}

func TestDescriptionGetsAnotherTop(t *testing.T) {
	describe := func(text string) *Experiment {
		space, err := traffic.ParseKeySpace(text)
		assert.NilError(t, err)
		load, err := space.Traffic(1, traffic.HeavyKeys)
		assert.NilError(t, err)
		e, err := AtPeak(Experiment{
			Traffic: load, Topic: partition.Topic{Partitions: 6}, Group: Group{Service: sim.Service{Rate: 100}}, Seed: 1,
		}, PeakOptions{PeakRate: 400, MaxRecords: 5000})
		assert.NilError(t, err)
		return e
	}
	for _, c := range []struct {
		from, to string
		change   func(*Experiment, float64) (*Experiment, error)
	}{
		{"keys=500,top-key=5%", "keys=500,top-key=40%", (*Experiment).WithLargestKey},
		{"keys=500", "keys=500,top-key=40%", (*Experiment).WithLargestKey},
		{"keys=500,top-key=5%,others=equal", "keys=500,top-key=40%,others=equal", (*Experiment).WithLargestKey},
		{"keys=1100k,top-key=5%", "keys=1100k,top-key=40%", (*Experiment).WithLargestKey},
		{"keys=500,tenants=20,top-tenant=10%", "keys=500,tenants=20,top-tenant=40%", (*Experiment).WithLargestTenant},
	} {
		changed, err := c.change(describe(c.from), 0.4)
		assert.NilError(t, err, c.from)
		assert.Equal(t, asJSON(t, briefly(t, changed)), asJSON(t, briefly(t, describe(c.to))), c.from)
	}

	byTenant := crowded()
	byTenant.Traffic.Key, byTenant.Traffic.Hot, byTenant.Traffic.NullShare = traffic.ByTenant, nil, 0
	byTenant, err := byTenant.WithLargestKey(0.7)
	assert.NilError(t, err)
	assert.Check(t, scalar.EqualWithinRel(briefly(t, byTenant)[0].LargestKey.Share, 0.7, 0.02))

	// Another shape is kept for the other keys.
	e := describe("lognormal:0,2,keys=500")
	changed, err := e.WithLargestKey(0.6)
	assert.NilError(t, err)
	before, after := briefly(t, e)[0].LargestKeys, briefly(t, changed)[0].LargestKeys
	assert.Check(t, scalar.EqualWithinRel(after[0].Share, 0.6, 0.001) && after[0].Key.Rank() == 1, after[0])
	assert.Check(t, scalar.EqualWithinRel(after[1].Share/0.4, before[1].Share/(1-before[0].Share), 0.001))
}

// The key has 40 of 100 records, and the next one has 30.
func TestCountedKeyIsScaledAlone(t *testing.T) {
	e := scripted(t, 3, burst{key: "a0", records: 39}, burst{key: "b1", records: 30}, burst{key: "c2", records: 30})
	e.Traffic = &traffic.Traffic{Keys: e.Traffic.Keys, Rate: 10, Duration: 10 * time.Minute}
	e.Strategies = []strategy.Strategy{&strategy.KeyHash{}, &strategy.Salted{HotSelection: strategy.HotSelection{Top: 1}}}
	grown, err := e.WithLargestKey(0.7)
	assert.NilError(t, err)
	list := briefly(t, grown)
	var loads []float64
	for _, l := range list[0].ConsumerLoads {
		loads = append(loads, l.Utilisation)
	}
	assert.DeepEqual(t, append(loads, list[1].SplitShare), []float64{0.7, 0.15, 0.15, 0.7}, rounding)
	assert.Check(t, scalar.EqualWithinRel(float64(list[0].Load[0].Records), 0.7*6000, 0.05), "the run sends the scaled key")

	again, err := grown.WithLargestKey(0.5)
	assert.NilError(t, err)
	assert.DeepEqual(t, briefly(t, again)[0].Utilisation, 0.5, rounding)
	assert.DeepEqual(t, briefly(t, e)[0].Utilisation, 0.4, rounding)
}

func TestSharesThatCannotBeHad(t *testing.T) {
	all := inputs(t)
	named := func(name string) *Experiment {
		return all[slices.IndexFunc(all, func(in input) bool { return in.name == name })].Experiment
	}
	sharing := scripted(t, 2, burst{key: "a0", tenant: "big", records: 9}, burst{key: "a0", tenant: "small", records: 5})
	sharing.Traffic.Duration = 0
	cut := scripted(t, 2, burst{key: "a0", records: 9}, burst{key: "b1", records: 5})
	for name, c := range map[string]struct {
		change func(float64) (*Experiment, error)
		share  float64
		want   error
	}{
		"none":                    {named("counts").WithLargestKey, 0, ErrImpossibleShare},
		"all":                     {named("counts").WithLargestKey, 1, ErrImpossibleShare},
		"below even":              {named("description").WithLargestKey, 0.001, ErrImpossibleShare},
		"above its tenant":        {named("description").WithLargestKey, 0.6, ErrImpossibleShare},
		"below its key":           {named("description").WithLargestTenant, 0.25, ErrImpossibleShare},
		"below the next key":      {named("sample").WithLargestKey, 0.1, ErrImpossibleShare},
		"below the next, counted": {named("whole trace that is not replayed").WithLargestKey, 0.3, ErrImpossibleShare},
		"below a base user":       {named("scenario").WithLargestKey, 0.05, ErrImpossibleShare},
		"sessions":                {named("scenario with sessions").WithLargestKey, 0.9, ErrCannotScale},
		"no tenants":              {healthy().WithLargestTenant, 0.5, ErrCannotScale},
		"tenants of one key":      {sharing.WithLargestTenant, 0.9, ErrCannotScale},
		"a replay that is cut":    {cut.WithLargestKey, 0.9, ErrCannotScale},
	} {
		e, err := c.change(c.share)
		assert.Check(t, e == nil && errors.Is(err, c.want), "%s: %v", name, err)
	}
}
