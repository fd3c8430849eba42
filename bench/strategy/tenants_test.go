package strategy

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
)

// tenantsWith is like streamWith, and gives key i to tenant "i". Tenant 1 is noisy. For the sizes of the protections,
// each tenant's load is even.
func tenantsWith(t *testing.T, n int, rates ...float64) (StreamInfo, *TenantPeaks) {
	info := streamWith(t, n, rates...)
	info.Tenants = &TenantInfo{Rates: rates, Noisy: []int32{1}, Owner: func(key int) (int32, bool) { return int32(key), true }}
	// A consumer of a pool can take 150 × 0.8 / 1.2 = 100/s, and a tenant needs a pool from 60/s.
	p := &TenantPeaks{
		rates: rates, total: floats.Sum(rates), atTotal: map[int32]float64{}, capacity: 150, limit: 120, partitions: n, consumers: n,
	}
	for i, rate := range rates {
		info.Tenants.Names = append(info.Tenants.Names, strconv.Itoa(i))
		p.atTotal[int32(i)] = rate
		p.shared = append(p.shared, map[int32]float64{routers.NullKey: rate})
	}
	info.TenantPeaks = func() *TenantPeaks { return p }
	return info, p
}

func tenantsNamed(names ...string) (s TenantSelection) {
	for _, name := range names {
		s.Tenants = append(s.Tenants, partition.TenantName(name))
	}
	return s
}

func TestSlotsOfTenants(t *testing.T) {
	info, _ := tenantsWith(t, 4, 10, 150, 20, 5)
	top, salted := TenantSelection{Top: 1}, Sharing{Salted: &Salted{Chosen: true}}
	for s, want := range map[Strategy]string{
		&Dedicated{}:                "[[0] [5] [2] [3]] [{1 2 2}]",
		&Dedicated{Sharing: salted}: "[[0] [4 5] [2] [3]] [{1 2 2}]",
		&Dedicated{TenantSelection: TenantSelection{Top: 2}}:          "[[0] [5] [6] [3]] [{1 2 2} {2 2 2}]",
		&Dedicated{TenantSelection: tenantsNamed("0"), Partitions: 3}: "[[4] [1] [2] [3]] [{0 3 3}]",
		&Dedicated{Partitions: 3, Consumers: 1}:                       "[[0] [5] [2] [3]] [{1 3 1}]",
		&PerTenant{}:                                                  "[[0] [3] [0] [1]] []",
		&PerTenant{Pools: []Pool{{top, 1}, {top, 1}}}:                 "[[0] [2] [3] [1]] []",
		&PerTenant{Pools: []Pool{{TenantSelection{Top: 9}, 1}}}:       "[[3] [3] [3] [3]] []",
	} {
		assert.Equal(t, fmt.Sprint(reached(t, s, info), route(t, builderOf(t, s, info), info).layout[1:]), want)
	}
	assert.Equal(t, len(reached(t, &ShuffleShard{Sharing: salted}, info)[1]), 3)

	assert.ErrorIs(t, failure(&Dedicated{TenantSelection: tenantsNamed("x")}, info), unknownName(partition.TenantName("x")))
	assert.ErrorContains(t, failure(&Dedicated{TenantSelection: tenantsNamed("2", "2")}, info), "Tenants[1]: is already selected")
	assert.ErrorContains(t, failure(&PerTenant{Pools: []Pool{{top, 1}, {tenantsNamed("1"), 1}}}, info), "Pools[1].Tenants[0]: is already")
	assert.ErrorContains(t, failure(&PerTenant{Pools: []Pool{{}}}, info), "no tenants are selected")
	for _, s := range []Strategy{&Dedicated{}, &PerTenant{}, &ShuffleShard{}} {
		assert.ErrorIs(t, failure(s, streamWith(t, 4, 1)), ErrNoTenants)
	}
}

func TestDefaultPools(t *testing.T) {
	for _, c := range []struct {
		consumers int
		rates     []float64
		want      string // tenant:partitions
	}{
		{8, []float64{59, 250, 61}, "1:6 2:2 "},
		{4, []float64{59, 250, 61}, "1:6 "}, // The others give up their room to grow.
		{4, []float64{55, 350, 55}, "1:6 "},
		{4, []float64{55, 460, 55}, "1:4 "}, // That would not let the tenant keep up.
		{5, []float64{150, 250, 70}, "1:6 "},
		{6, []float64{150, 250, 70}, "1:6 0:4 "},
		{6, []float64{110, 250, 70, 55}, "1:6 2:2 "},
		{2, []float64{59, 250, 59, 59}, "1:2 "},
		{3, []float64{0, 280}, "1:4 "},
		{1, []float64{5, 70}, ""},
	} {
		info, peaks := tenantsWith(t, 2*c.consumers, c.rates...)
		peaks.consumers = c.consumers
		got := ""
		for _, pool := range peaks.pools(info) {
			got += fmt.Sprintf("%s:%d ", pool.Tenants[0].Reveal(), pool.Partitions)
		}
		assert.Check(t, got == c.want, "%v: got %s", c, got)
	}
	info, peaks := tenantsWith(t, 8, 100, 0)
	info.Tenants.Names[0] = ""
	assert.Equal(t, len(peaks.pools(info)), 0) // Records without a tenant get no pool.
}

func TestConsumersOfATenant(t *testing.T) {
	info, p := tenantsWith(t, 4, make([]float64, 13)...)
	for _, c := range []struct {
		peak       float64
		amounts    map[int32]float64 // by key
		each, want int
	}{
		{0, nil, 1, 1},
		{180, map[int32]float64{0: 1, 1: 1}, 1, 2},
		{180, map[int32]float64{0: 1, 2: 1}, 1, 3}, // The keys meet on two partitions.
		{180, map[int32]float64{0: 1, 2: 1}, 2, 2},
		{180, map[int32]float64{0: 1, 12: 1}, 1, 4}, // The search stops at twice the number for even load.
		{180, map[int32]float64{0: 5, routers.NullKey: 13}, 1, 3},
		{550, map[int32]float64{0: 10, 1: 1}, 1, 1}, // No number of consumers helps the large key.
		{1e9, map[int32]float64{routers.NullKey: 1}, 2, 5000},
	} {
		p.rates[0], p.shared[0] = c.peak, c.amounts
		assert.Check(t, p.consumersFor(info, 0, c.each) == c.want, c)
	}
}

func TestOnlyAQuotaWithoutARateIsSized(t *testing.T) {
	info, _ := tenantsWith(t, 4, 10, 900)
	large := partition.TenantName("1")
	var routed Strategy
	info.Quotas = func(s Strategy) (*metrics.Quotas, error) {
		routed = s
		return &metrics.Quotas{Default: 0.5, Tenants: []metrics.TenantQuota{{Tenant: large, Rate: 340}}}, nil
	}
	want := &Quota{Rate: units.Rate{PerSecond: 0.5}, Tenants: []TenantRate{{large, units.Rate{PerSecond: 340}}}, Over: "reject"}
	unsized := Sharing{Quota: &Quota{Over: "reject"}}
	for _, s := range []Sizer{
		unsized.Quota, &FairQueue{Quota: unsized.Quota}, &ShuffleShard{Sharing: unsized}, &Dedicated{Sharing: unsized}, &PerTenant{Sharing: unsized},
	} {
		assert.DeepEqual(t, sizedFor(t, s, info).(TenantPolicy).Policy().Quota, want)
		assert.Equal(t, Name(routed), Name(s.(Strategy)))
	}
	assert.DeepEqual(t, *unsized.Quota, Quota{Over: "reject"})
	assert.Equal(t, Label(sizedFor(t, &Quota{Rate: units.Rate{PerSecond: 7}}, info)), "quota, 7/s")
}

func TestBurstOfAQuota(t *testing.T) {
	info, _ := tenantsWith(t, 4, 10, 900)
	slow := units.Rate{PerSecond: 0.5}
	listed := func(name string) []TenantRate {
		return []TenantRate{{partition.TenantName(name), units.Rate{PerSecond: 300}}}
	}
	for q, want := range map[*Quota]int{
		{Rate: units.Rate{PerSecond: 500}}:        50,
		{Rate: slow}:                              1,
		{Rate: slow, Burst: 20e9, Over: "reject"}: 10,
		{Rate: slow, Tenants: listed("0")}:        30,
		{Rate: slow, Tenants: listed("1")}:        1,
		{Rate: slow, Tenants: listed("gone")}:     1,
	} {
		limiter, err := q.Limiter(info)
		assert.NilError(t, err)
		for i := range want + 1 {
			at, admitted := limiter.Admit(0, 0, 1)
			assert.DeepEqual(t, []bool{admitted && at == 0, admitted}, []bool{i < want, i < want || q.Over == ""})
		}
	}
	_, err := (&Quota{Rate: units.Rate{PerSecond: 1e12}, Burst: 1e17}).Limiter(info)
	assert.ErrorContains(t, err, "burst of 1000000000000000000 is out of range")
}

func TestPeaksOfTenants(t *testing.T) {
	// For 20 s, tenant "calm" sends 20/s to partition 0, and "noisy" 5/s to each of two. In one second, the noisy tenant
	// sends 40/s to each. In the last, the calm tenant sends 50/s.
	recorded, err := traffic.FromRecords(func(yield func(traffic.Record) bool) {
		for second := range int64(20) {
			calm, noisy := cmp.Or(map[int64]int{19: 50}[second], 20), cmp.Or(map[int64]int{4: 40}[second], 5)
			for key, records := range []int{calm, noisy, noisy} {
				for range records {
					yield(traffic.Record{Key: keyAt(key), Tenant: []string{"calm", "noisy", "noisy"}[key], Time: time.Unix(second, 0), Bytes: 10})
				}
			}
		}
	})
	assert.NilError(t, err)
	measure := func(throughput units.Rate, threads int, window time.Duration) []any {
		stream, err := recorded.Open(1)
		assert.NilError(t, err)
		info := streamWith(t, 2)
		info.Keys, info.Rates, info.Throughput, info.ThreadsEach = stream.Keys(), stream.Rates(), throughput, threads
		calm, noisy := slices.Index(stream.Tenants(), "calm"), slices.Index(stream.Tenants(), "noisy")
		info.Tenants = &TenantInfo{Names: stream.Tenants(), Noisy: []int32{int32(noisy)}}
		p := MeasureTenants(info, stream, window, []int{0, 1})
		assert.Equal(t, p.consumers, 2)
		assert.Check(t, p.shared[calm][0] > 0)
		assert.DeepEqual(t, p.shared[noisy][1]/p.shared[calm][0], 135.0/430, rounding)

		info.Tenants.Owner = stream.TenantOf // Keys with one tenant are counted elsewhere, with the same result.
		owned := MeasureTenants(info, stream.Again(), window, []int{0, 1})
		assert.Equal(t, owned.owned[1], p.shared[noisy][1])
		assert.Equal(t, owned.consumersFor(info, int32(noisy), 1), p.consumersFor(info, int32(noisy), 1))
		return []any{p.rates[calm], p.rates[noisy], p.total, p.atTotal[int32(calm)], p.capacity}
	}
	assert.DeepEqual(t, measure(units.Rate{PerSecond: 100}, 0, time.Second), []any{50.0, 80.0, 100.0, 20.0, 100.0}, rounding)
	assert.DeepEqual(t, measure(units.Rate{PerSecond: 295, Bytes: true}, 2, time.Second),
		[]any{500.0, 800.0, 1000.0, 200.0, 590.0}, rounding)
	// A period is at most a tenth of the run, which ends just after 19 s.
	assert.Check(t, scalar.EqualWithinRel(measure(units.Rate{PerSecond: 100}, 0, time.Minute)[1].(float64), 90/1.9, 0.002))
}
