package traffic

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// largestShares returns the shares of the largest key and the largest tenant, and the number of tenants with records.
func largestShares(keys *keytable.Table) (key, tenant float64, tenants int) {
	total, _ := keys.Total()
	byTenant := map[string]float64{}
	for i := range keys.Len() {
		own, _ := keys.Counted(i)
		key = max(key, float64(own)/float64(total))
		byTenant[keys.Tenant(i)] += float64(keys.Records(i)) / float64(total)
		tenant = max(tenant, byTenant[keys.Tenant(i)])
	}
	return key, tenant, len(byTenant)
}

func TestDescribedShares(t *testing.T) {
	for _, text := range []string{
		"keys=50k,top-key=0.3%,tenants=400,top-tenant=20%",
		"keys=10k,top-key=20%,tenants=400,top-tenant=20%", // One user is all of the largest tenant.
		"keys=10k,top-key=15%,tenants=10,top-tenant=16%",  // A random tenant for each user would give one 25%.
		"keys=400,top-key=20%,tenants=400,top-tenant=20%",
		"keys=1000,top-key=0.1%,tenants=400,top-tenant=20%", // Most tenants should have less than one key.
		"keys=50,top-key=90%,tenants=2,top-tenant=95%",
		"keys=50k,top-key=0.01%,tenants=400,top-tenant=0.25%",
	} {
		space, err := ParseKeySpace(text)
		assert.NilError(t, err)
		drawn, err := space.Traffic(1, HeavyKeys)
		assert.NilError(t, err, text)
		key, tenant, tenants := largestShares(drawn.Keys)
		assert.Check(t, scalar.EqualWithinRel(key, space.TopKey, 0.01), "%s: key %g", text, key)
		assert.Check(t, scalar.EqualWithinRel(tenant, space.Tenants.Top, 0.05), "%s: tenant %g", text, tenant)
		assert.Check(t, tenants == space.Tenants.Count && drawn.Keys.Distinct() == space.KeyCount, text)

		again, err := ParseKeySpace(space.String())
		assert.Check(t, err == nil && again == space, "%v", space)
	}
}

func TestEqualOthers(t *testing.T) {
	for text, want := range map[string]struct{ keys, tenants []float64 }{ // the largest, the second and the smallest
		"users=5000,top-key=25%,others=equal":                         {keys: []float64{0.25, 0.75 / 4999, 0.75 / 4999}},
		"others=equal,keys=2,top-key=50%":                             {keys: []float64{0.5, 0.5, 0.5}},
		"keys=3,top-key=54.5454%,others=zipf":                         {keys: []float64{6.0 / 11, 3.0 / 11, 2.0 / 11}},
		"keys=10k,tenants=11,top-tenant=30%,others=equal":             {[]float64{1e-4, 1e-4, 1e-4}, []float64{0.3, 0.07, 0.07}},
		"keys=7501,top-key=25%,tenants=8,top-tenant=30%,others=equal": {[]float64{0.25, 1e-4, 1e-4}, []float64{0.3, 0.1, 0.1}},
	} {
		space, err := ParseKeySpace(text)
		assert.NilError(t, err)
		again, err := ParseKeySpace(space.String())
		assert.Check(t, err == nil && again == space, "%v", space)

		check := func(shares, want []float64) {
			slices.Sort(shares)
			got := []float64{shares[len(shares)-1], shares[len(shares)-2], shares[0]}
			floats.Div(got, want)
			assert.Check(t, floats.EqualApprox(got, []float64{1, 1, 1}, 0.01), "%s: %v times %v", text, got, want)
		}
		weights, err := space.Weights()
		assert.NilError(t, err)
		if want.tenants != nil {
			of, err := assignTenants(len(weights), space.Weights, space.Tenants, 1)
			assert.NilError(t, err)
			loads := make([]float64, space.Tenants.Count)
			sumByGroup(loads, weights, of)
			check(loads, want.tenants)
		}
		check(weights, want.keys)
	}
}

func TestLargeKeysRuleOutEqualTenants(t *testing.T) {
	space, err := ParseKeySpace("zipf:1,keys=100k,tenants=400,top-tenant=20%,others=equal")
	assert.NilError(t, err)
	_, err = space.Traffic(1, HeavyKeys)
	assert.ErrorContains(t, err, "the other tenants cannot have 0.2")
}

// Whatever is stated, the result has the shares or the error is about them.
func TestDescribedSharesHoldOrFail(t *testing.T) {
	testmode.Check(t, func(r *rapid.T) {
		share := rapid.Float64Range(0.001, 0.999)
		space := KeySpace{
			KeyCount: rapid.IntRange(2, 3000).Draw(r, "keys"), TopKey: share.Draw(r, "top-key"), Records: DefaultRecords,
			Tenants: Population{Count: rapid.IntRange(2, 300).Draw(r, "tenants"), Top: share.Draw(r, "top-tenant")},
		}
		drawn, err := space.Traffic(1, EveryKey)
		if invalid, ok := errors.AsType[*finding.FieldError](err); ok && optionOf[invalid.Field] != "" {
			return
		}
		assert.NilError(r, err)
		key, tenant, _ := largestShares(drawn.Keys)
		assert.Assert(r, scalar.EqualWithinRel(key, space.TopKey, 0.01) && scalar.EqualWithinRel(tenant, space.Tenants.Top, 0.051), "%g, %g", key, tenant)
	})
}

func TestImpossibleDescriptions(t *testing.T) {
	for _, c := range []struct {
		text     string
		mentions []string // the numbers that conflict
		fixed    string   // with the value that the error suggests
	}{
		{"keys=5M,top-key=30%,tenants=400,top-tenant=20%", []string{"30%", "20%"}, "keys=5M,top-key=30%,tenants=400,top-tenant=30%"},
		{"keys=100,top-key=0.3%", []string{"100 keys", "0.3%", "1%", "334 keys"}, "keys=334,top-key=0.3%"},
		{"tenants=300,top-tenant=0.1%", []string{"300 tenants", "0.1%", "0.334%"}, "tenants=300,top-tenant=0.334%"},
		{"keys=100,tenants=400", []string{"400 tenants", "100 tenants"}, "keys=100,tenants=100"},
		{"keys=5,top-key=100%", []string{"5 keys", "100%", "1 key"}, "keys=1,top-key=100%"},
		{"top-tenant=20%", []string{"tenants=400"}, "top-tenant=20%,tenants=400"},
		{"top-key=1%,others=same", []string{"column 19", "others=equal"}, "top-key=1%,others=equal"},
		{"keys=50,others=equal", []string{"column 9", "top-key=25%"}, "keys=50,others=equal,top-key=25%"},
		{"zipf:1,others=equal", []string{"replace zipf:1", "top-key=25%"}, "top-key=25%,others=equal"},
		{"top-key=1%,others=equal,others=zipf", []string{"twice"}, "top-key=1%,others=zipf"},
		{"keys=100,top-key=0.3%,others=equal", []string{"100 keys", "1%"}, "keys=100,top-key=1%,others=equal"},
		{"top-key=0.3", []string{"top-key=0.3%"}, "top-key=0.3%"},
		{"zipf:1,top-key=1%", []string{"zipf:1", "top-key=1%"}, "top-key=1%"},
	} {
		_, err := ParseKeySpace(c.text)
		for _, number := range c.mentions {
			assert.ErrorContains(t, err, number)
		}
		_, err = ParseKeySpace(c.fixed)
		assert.Check(t, err == nil && IsKeySpace(c.text), c.text)
	}
	assert.Check(t, !IsKeySpace("tenants=all/part-0.csv") && !IsKeySpace("day=2026-01-01.csv"))
}

func TestHeavyKeysKeepTheSkew(t *testing.T) {
	squares := func(keys *keytable.Table) (sum float64) {
		total, _ := keys.Total()
		for i := range keys.Len() {
			sum += math.Pow(float64(keys.Records(i))/float64(total), 2)
		}
		return sum
	}
	space, err := ParseKeySpace("keys=1.1M,top-key=0.3%,tenants=400,top-tenant=20%")
	assert.NilError(t, err)
	weights, err := space.Weights()
	assert.NilError(t, err)
	heavy, err := space.Traffic(1, HeavyKeys)
	assert.NilError(t, err)
	assert.Check(t, heavy.Keys.Len() < space.KeyCount/3, heavy.Keys.Len())
	assert.Check(t, scalar.EqualWithinRel(squares(heavy.Keys), floats.Dot(weights, weights), 0.1))
	key, tenant, tenants := largestShares(heavy.Keys)
	assert.Check(t, scalar.EqualWithinRel(key, 0.003, 0.01) && scalar.EqualWithinRel(tenant, 0.2, shareTolerance), "%g, %g", key, tenant)
	assert.Check(t, tenants == 400 && heavy.Keys.Distinct() == space.KeyCount)

	tenantOf, err := assignTenants(space.KeyCount, func() ([]float64, error) { return weights, nil }, space.Tenants, 1)
	assert.NilError(t, err)
	for i := range 1000 {
		assert.Assert(t, string(heavy.Keys.Key(i)) == fmt.Sprint("user-", i) && heavy.Keys.Tenant(i) == fmt.Sprint("tenant-", tenantOf[i]))
	}
}

// The expected rates are compared with a count of the records that a simulation would get.
func TestExpectedAgreesWithStream(t *testing.T) {
	users := Population{Count: 300, Top: 0.1}
	hot := []HotKey{{Key: "user-7", Rate: 5000, From: 4 * time.Second, To: 7 * time.Second}}
	for name, shaped := range map[string]Traffic{
		"hot key":   {Hot: hot, NullShare: 0.2, Sizes: FixedSize(100)},
		"bursts":    {Hot: hot, Arrivals: Bursts{On: 0.25, Period: 8 * time.Second}},
		"diurnal":   {Arrivals: Diurnal{Amplitude: 0.6, Day: 16 * time.Second, Start: 3 * time.Second}},
		"trends":    {Trends: Trends{Every: 5 * time.Second, Duration: 6 * time.Second, Rate: 9000}},
		"by tenant": {Key: ByTenant, Tenants: Population{Count: 20, Top: 0.4}},
	} {
		t.Run(name, func(t *testing.T) {
			shaped.Users, shaped.Rate, shaped.Duration = users, 20_000, 16*time.Second
			expected, err := shaped.Expected(3, 0, HeavyKeys)
			assert.NilError(t, err)
			stream := openTraffic(t, shaped, 3)
			bySecond, byKey, total := make([]float64, 16), map[string]float64{}, 0.0
			counts := make([]float64, 1+stream.Keys().Len()) // The null key comes first.
			for b := new(routers.Batch); stream.Next(b); {
				for i, key := range b.Key {
					bySecond[b.Time[i]/1e9]++
					counts[1+key]++
					total++
				}
			}
			byKey[""] = counts[0]
			for key, n := range counts[1:] {
				byKey[string(stream.Keys().Key(key))] = n
			}
			assert.Check(t, scalar.EqualWithinRel(expected.PeakRate, slices.Max(bySecond), 0.02), "%g, %v", expected.PeakRate, bySecond)
			records, bytes := expected.Keys.Total()
			assert.Check(t, float64(bytes) == shaped.MeanSize()*float64(records))
			for i := range expected.Keys.Len() {
				want := total * float64(expected.Keys.Records(i)) / float64(records)
				assert.Check(t, scalar.EqualWithinAbs(byKey[string(expected.Keys.Key(i))], want, 5*math.Sqrt(want)), "%s", expected.Keys.Key(i))
			}
			assert.Equal(t, expected.Timeline != nil, shaped.Hot != nil || shaped.Trends != Trends{})
			for second := 0; expected.Timeline != nil && second < 16; second++ {
				want := total * float64(expected.Timeline.Records[second]) / float64(records)
				assert.Check(t, scalar.EqualWithinAbs(bySecond[second], want, 5*math.Sqrt(want)), "second %d", second)
			}

			averaged, err := shaped.Expected(3, time.Minute, HeavyKeys)
			assert.NilError(t, err)
			assert.Check(t, scalar.EqualWithinRel(averaged.PeakRate, total/16, 0.01))
		})
	}
}
