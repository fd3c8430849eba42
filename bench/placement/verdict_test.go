package placement_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/stats"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// numbered returns the keys prefix+first to prefix+last, with one record each.
func numbered(t testing.TB, prefix string, first, last int) *keytable.Table {
	t.Helper()
	var keys [][]byte
	for i := first; i <= last; i++ {
		keys = append(keys, fmt.Appendf(nil, "%s%d", prefix, i))
	}
	return table(t, keys, slices.Repeat([]int64{1}, len(keys)))
}

func spread(t testing.TB, keys *keytable.Table, name string, n int) *placement.Balance {
	t.Helper()
	s := spreader(t, keys, client(t, name), partition.Raw)
	s.Test = true
	s.Seed = 1
	return s.Spread(n)
}

func keyCounts(r *placement.Balance) []int {
	var counts []int
	for _, l := range r.Load {
		counts = append(counts, l.Keys)
	}
	return counts
}

func checkVerdict(t *testing.T, r *placement.Balance, want placement.Verdict) {
	t.Helper()
	if r.Verdict == nil || *r.Verdict != want {
		t.Errorf("%s on %d: %v, want %s", r.Client, r.Partitions, r.Verdict, want)
	}
}

// The expected statistics for user-0 to user-99999 were computed independently.
func TestChiSquaredOfUsers(t *testing.T) {
	keys := numbered(t, "user-", 0, 99_999)
	for _, row := range []struct {
		client    string
		n         int
		statistic float64
		p         float64
		counts    []int
	}{
		{"java", 6, 5.246, .387, []int{16711, 16589, 16593, 16489, 16840, 16778}},
		{"java", 12, 10.721, .467, nil}, {"java", 50, 50.283, .422, nil}, {"java", 100, 111.870, .178, nil},
		{"librdkafka", 6, 3.533, 0, nil}, {"librdkafka", 12, 9.068, 0, nil}, {"librdkafka", 50, 45.272, 0, nil},
		{"librdkafka", 100, 99.112, 0, nil},
	} {
		r := spreader(t, keys, client(t, row.client), partition.Raw).Spread(row.n)
		assert.Check(t, scalar.EqualWithinAbs(*r.ChiSquared, row.statistic, 0.00051), *r.ChiSquared)
		if row.p > 0 {
			assert.Check(t, scalar.EqualWithinAbs(*r.PValue, row.p, 0.00051), *r.PValue)
		}
		if row.counts != nil && !slices.Equal(keyCounts(r), row.counts) {
			t.Errorf("%s on %d: %v, want %v", row.client, row.n, keyCounts(r), row.counts)
		}
		checkVerdict(t, r, placement.Fair)
	}
}

// The imbalance of 62 consecutive IDs is consistent with chance:
// https://gist.github.com/mageddo/343e3da94be8305f200d7d2111fef6d5
func TestNearlyConsecutiveIDs(t *testing.T) {
	r := spread(t, numbered(t, "", 72313, 72374), "java", 20)
	if want := []int{1, 2, 2, 4, 0, 3, 7, 2, 2, 5, 6, 1, 5, 4, 3, 1, 5, 1, 3, 5}; !slices.Equal(keyCounts(r), want) {
		t.Fatalf("%v, want %v", keyCounts(r), want)
	}
	assert.Check(t, scalar.EqualWithinAbs(*r.Imbalance, 2.258, .0005), *r.Imbalance)
	assert.Check(t, scalar.EqualWithinAbs(*r.CV, .611, .0005), *r.CV)
	assert.Check(t, scalar.EqualWithinAbs(*r.ChiSquared, 23.16, .005), *r.ChiSquared)
	assert.Check(t, scalar.EqualWithinAbs(*r.PValue, .23, .005), *r.PValue)
	// With equal weights, the placement test must match the exact occupancy distribution.
	exact := r.Occupancy.KeysMaxPValue
	assert.Check(t, scalar.EqualWithinAbs(*r.ImbalancePValue, exact, 5*math.Sqrt(exact*(1-exact)/stats.Placements)), *r.ImbalancePValue)
	checkVerdict(t, r, placement.FewKeys)
}

// The loads of six consumers are from https://github.com/travisdesell/ngafid2.0/pull/307.
func TestObservedLoads(t *testing.T) {
	r := placement.Measure(counted(97, 73, 81, 76, 93, 79), placement.Records)
	assert.Check(t, scalar.EqualWithinAbs(*r.Imbalance, 1.166, .0005), *r.Imbalance)
	assert.Check(t, scalar.EqualWithinAbs(*r.CV, .106, .0005), *r.CV)
	assert.Check(t, scalar.EqualWithinAbs(*r.ChiSquared, 5.59, .005), *r.ChiSquared)
	assert.Check(t, scalar.EqualWithinAbs(*r.PValue, .35, .005), *r.PValue)
	checkVerdict(t, r, placement.Fair)
	if r.Records != 499 || r.Counted != "records" || r.Basis != "measured" || r.Findings != nil || r.HotKey != nil {
		t.Errorf("%+v", r)
	}
	if r = placement.Measure(counted(0, 0), placement.Records); r.Verdict != nil || r.Imbalance != nil ||
		r.Idle != 2 {
		t.Errorf("without load: %+v", r)
	}
}

// One key has 80% of the records:
// https://github.com/j3-signalroom/kafka_cluster-topic-key_distribution_analyzer-tool
func TestHotKeyVerdict(t *testing.T) {
	keys, records := [][]byte{[]byte("hot-key")}, []int64{8000}
	for i := range 2000 {
		keys, records = append(keys, fmt.Appendf(nil, "cold-key-%d", i)), append(records, 1)
	}
	for n, imbalance := range map[int]float64{3: 2.6, 6: 5.01, 12: 9.81} {
		r := spreader(t, table(t, keys, records), client(t, "java"), partition.Raw).Spread(n)
		checkVerdict(t, r, placement.Hot)
		assert.Check(t, scalar.EqualWithinAbs(*r.Floor, .8*float64(n), 1e-9), *r.Floor)
		without := spreader(t, table(t, keys[1:], records[1:]), client(t, "java"), partition.Raw).Spread(n)
		assert.Check(t, scalar.EqualWithinAbs(*r.HotKey.ExcessShare, (*r.Imbalance-*without.Imbalance)/(*r.Imbalance-1), 1e-9), *r.HotKey.ExcessShare)
		assert.Check(t, scalar.EqualWithinAbs(1 / *r.CeilingShare, imbalance, .0051), *r.CeilingShare)
		if r.HotKey.Key.Reveal() != "hot-key" || *r.HotKey.Partition != *r.TopKeys[0].Partition {
			t.Errorf("hot key %+v", r.HotKey)
		}
	}
}

// Twelve country codes are spread over 48 partitions:
// https://www.michal-drozd.com/en/blog/kafka-partition-skew-contracts/
func TestCountryCodes(t *testing.T) {
	want := map[string]int{"US": 8, "DE": 13, "GB": 9, "FR": 6, "CZ": 38, "PL": 36, "AT": 41, "HU": 15, "IT": 33,
		"ES": 16, "NL": 2, "SE": 12}
	var keys [][]byte
	var records []int64
	for country := range want {
		keys, records = append(keys, []byte(country)), append(records, 20)
		if country == "US" {
			records[len(records)-1] = 880 // 80 %
		}
	}
	r := spread(t, table(t, keys, records), "java", 48)
	for country, p := range want {
		if r.Load[p].Keys != 1 {
			t.Errorf("%s is not on partition %d", country, p)
		}
	}
	assert.Check(t, scalar.EqualWithinAbs(*r.Imbalance, 38.4, 1e-9), *r.Imbalance)
	if r.Idle != 36 || r.Occupancy == nil || !scalar.EqualWithinAbs(r.Occupancy.IdleExpected, 37.28, .005) {
		t.Errorf("idle %d, occupancy %+v", r.Idle, r.Occupancy)
	}
	if r.PValue != nil {
		t.Errorf("12 keys are too few for chi-square on 48 partitions, p = %v", *r.PValue)
	}
	checkVerdict(t, r, placement.FewKeys)
	assert.Check(t, scalar.EqualWithinAbs(r.Occupancy.KeysMaxExpected, 1.9, .05), r.Occupancy.KeysMaxExpected)
	assert.Assert(t, r.HasHotKey() && r.HotKey.Key == partition.KeyName("US"))
}

// Java's hashCode spreads 100,000 random UUIDs evenly:
// https://github.com/spring-cloud/spring-cloud-stream/issues/3117
func TestUUIDs(t *testing.T) {
	rng := rand.New(rand.NewPCG(11, 12))
	keys := make([][]byte, 100_000)
	for i := range keys {
		a, b := rng.Uint64()&^0xf000|0x4000, rng.Uint64()&^(3<<62)|2<<62
		keys[i] = fmt.Appendf(nil, "%08x-%04x-%04x-%04x-%012x", a>>32, a>>16&0xffff, a&0xffff, b>>48, b&(1<<48-1))
	}
	hashed := spreader(t, table(t, keys, slices.Repeat([]int64{1}, len(keys))),
		client(t, "spring-hashcode"), partition.Raw)
	for n, imbalance := range map[int]float64{8: 1.007, 16: 1.02, 24: 1.025} {
		hashed.Test = n == 24
		r := hashed.Spread(n)
		assert.Check(t, scalar.EqualWithinAbs(*r.Imbalance, imbalance, .01), *r.Imbalance)
		checkVerdict(t, r, placement.Fair)
	}
	r := spread(t, table(t, keys[:20], slices.Repeat([]int64{1}, 20)), "spring-hashcode", 8)
	checkVerdict(t, r, placement.FewKeys)
}

// All records have the same key: https://github.com/boom-astro/boom/issues/194
func TestConstantKeyVerdict(t *testing.T) {
	r := spread(t, table(t, [][]byte{[]byte("ztf")}, []int64{1000}), "rust-rdkafka", 15)
	checkVerdict(t, r, placement.FewKeys)
	assert.Equal(t, *r.ImbalancePValue, 1.0)
	assert.Check(t, scalar.EqualWithinAbs(*r.CeilingShare, 1./15, 1e-12), *r.CeilingShare)
}

// String.hashCode multiplies by 31, so with 31 partitions only the last character of a short key
// matters.
func TestUnfairHash(t *testing.T) {
	var keys [][]byte
	for i := range 2000 {
		keys = append(keys, fmt.Appendf(nil, "%c%c%c", 'a'+i%20, 'A'+i/20%20, '0'+2*(i/400)))
	}
	r := spread(t, table(t, keys, slices.Repeat([]int64{1}, len(keys))), "spring-hashcode", 31)
	checkVerdict(t, r, placement.Uneven)
	assert.Check(t, scalar.EqualWithinAbs(*r.ImbalancePValue, 1.0/(1+stats.Placements), 1e-12), *r.ImbalancePValue)
}

// The placement test runs only for up to 16 partition counts.
func TestSpreadsTestsFewCounts(t *testing.T) {
	s := spreader(t, numbered(t, "user-", 0, 9), client(t, "java"), partition.Raw)
	s.Test = true
	s.Seed = 42
	const limit = 16
	counts := make([]int, limit+1)
	for i := range counts {
		counts[i] = i + 1
	}
	for _, n := range []int{limit, limit + 1} {
		spreads := s.Spreads(counts[:n]...)
		assert.Equal(t, len(spreads), n)
		for i, r := range spreads {
			tested := r.ImbalancePValue != nil && r.PlacementTest != nil
			if r.Partitions != i+1 || tested != (n <= limit) || r.Verdict == nil {
				t.Errorf("%d counts, at %d: tested %v", n, r.Partitions, tested)
			}
			if tested &&
				*r.PlacementTest != (placement.PlacementTest{Placements: 10000, Keys: 10, ExactKeys: 10, Seed: 42}) {
				t.Errorf("%+v", r.PlacementTest)
			}
		}
	}
	stopped, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := placement.Spreads(stopped, s.traffic, s.topic, counts, s.Options); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}

// Results must not depend on GOMAXPROCS.
func TestSpreadsAreDeterministic(t *testing.T) {
	keys, records := [][]byte{}, []int64{}
	for i := range 6000 {
		keys, records = append(keys, fmt.Appendf(nil, "k%d", i)), append(records, int64(1+60_000/(i+1)))
	}
	all := table(t, keys, records)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	var first []byte
	for _, procs := range []int{1, 8} {
		runtime.GOMAXPROCS(procs)
		got, err := json.Marshal(spread(t, all, "java", 12))
		if err != nil {
			t.Fatal(err)
		}
		if first == nil {
			first = got
		}
		if !bytes.Equal(got, first) {
			t.Errorf("GOMAXPROCS %d:\n%s\nwant\n%s", procs, got, first)
		}
	}
}

// Metrics that do not apply must be null in JSON, not omitted.
func TestMetricsInJSON(t *testing.T) {
	numbers := []string{"imbalance", "ceilingShare", "chiSquared", "pValue", "imbalancePValue",
		"verdict"}
	for what, row := range map[string]struct {
		r    *placement.Balance
		null []string
	}{
		"many keys":     {spread(t, numbered(t, "user-", 0, 99), "java", 3), nil},
		"one partition": {spread(t, numbered(t, "user-", 0, 99), "java", 1), nil},
		"one key":       {spread(t, numbered(t, "user-", 0, 0), "java", 3), []string{"pValue"}},
		"a client that ignores keys": {spread(t, numbered(t, "user-", 0, 99), "kafka-go", 3),
			[]string{"chiSquared", "pValue", "imbalancePValue"}},
		"keys without records": {spread(t, table(t, [][]byte{[]byte("a")}, []int64{0}), "java", 3),
			[]string{"imbalance", "ceilingShare", "pValue", "imbalancePValue", "verdict"}},
		"no keys": {spread(t, &keytable.Table{}, "java", 3), numbers},
		"counted loads": {placement.Measure(counted(9, 11), placement.Records),
			[]string{"imbalancePValue"}},
		"counted bytes": {placement.Measure([]traffic.Load{{Bytes: 9}, {Bytes: 11}},
			placement.Bytes), []string{"chiSquared", "pValue", "imbalancePValue"}},
		"counted loads without records": {placement.Measure(counted(0), placement.Records), numbers},
	} {
		text, err := json.Marshal(row.r)
		if err != nil {
			t.Errorf("%s: %v", what, err)
			continue
		}
		var fields map[string]any
		if err := json.Unmarshal(text, &fields); err != nil {
			t.Fatal(err)
		}
		var null []string
		for _, name := range numbers {
			value, ok := fields[name]
			if !ok {
				t.Errorf("%s: no %s in %s", what, name, text)
			}
			if value == nil {
				null = append(null, name)
			}
		}
		if diff := cmp.Diff(row.null, null); diff != "" {
			t.Errorf("%s: null metrics (-want +got):\n%s", what, diff)
		}
	}
}

func TestVerdictOnLoads(t *testing.T) {
	for _, row := range []struct {
		loads []int64
		want  placement.Verdict
	}{
		{[]int64{0, 1, 1, 1, 4, 4, 6, 3}, placement.FewKeys},
		{[]int64{13, 10, 7}, placement.Uneven},
		{[]int64{12, 10, 8}, placement.Fair}, // exactly 1.2
		{[]int64{1_100_000, 1_000_000}, placement.Fair},
		{[]int64{50}, placement.Fair},
	} {
		checkVerdict(t, placement.Measure(counted(row.loads...), placement.Records), row.want)
	}
}

func TestVerdictThresholds(t *testing.T) {
	checkVerdict(t, spread(t, numbered(t, "user-", 1, 119), "java", 12), placement.FewKeys)
	assert.Assert(t, *spread(t, numbered(t, "user-", 1, 120), "java", 12).Verdict != placement.FewKeys)
	for excess, want := range map[float64]bool{0.4999: false, 0.5: true} {
		b := placement.Balance{Imbalance: new(1.3), HotKey: &placement.HotKey{ExcessShare: &excess}}
		assert.Equal(t, b.HasHotKey(), want)
	}
}

// counted returns partition loads with the given record counts.
func counted(records ...int64) []traffic.Load {
	loads := make([]traffic.Load, len(records))
	for p, n := range records {
		loads[p] = traffic.Load{Partition: p, Records: n}
	}
	return loads
}

func TestHotKeyAmongFewKeys(t *testing.T) {
	for _, c := range []struct {
		keys        int
		top, others int64
		want        placement.Verdict
	}{
		{200, 13_000, 100, placement.Hot},
		{40, 2600, 100, placement.Hot},
		{40, 200, 100, placement.FewKeys}, // The key exceeds a partition's share, but collisions matter more.
		{40, 26, 1, placement.FewKeys},
		{20, 13_000, 100, placement.FewKeys},
	} {
		var keys [][]byte
		for i := range c.keys {
			keys = append(keys, fmt.Appendf(nil, "tenant-%d", i))
		}
		records := slices.Repeat([]int64{c.others}, c.keys)
		records[0] = c.top
		checkVerdict(t, spread(t, table(t, keys, records), "java", 32), c.want)
	}
}

func TestMeasureFindsAddedPartitions(t *testing.T) {
	for name, c := range map[string]struct {
		loads []int64
		want  int
	}{
		"from 4 to 12":          {[]int64{4478, 4628, 4649, 4512, 62, 65, 67, 65, 66, 69, 69, 65}, 4},
		"long ago":              {[]int64{900, 910, 890, 905, 900, 895, 560, 570, 565, 555, 560, 562}, 6},
		"with a hot key":        {[]int64{900, 9000, 890, 905, 60, 70, 65, 55, 60, 62, 61, 66}, 4},
		"just now":              {[]int64{900, 910, 890, 0, 0, 0}, 3},
		"from 2 to 4":           {[]int64{900, 910, 50, 60}, 2},
		"one hot key":           {[]int64{9000, 100, 100, 100, 100, 100}, 0},
		"two hot keys in front": {[]int64{9000, 3000, 100, 100}, 0},
		"hot keys elsewhere":    {[]int64{900, 60, 910, 890, 50, 905, 60, 60, 60, 60, 60, 60}, 0},
		"even enough":           {[]int64{105, 105, 105, 105, 105, 105, 95, 95, 95, 95, 95, 95}, 0},
		"few records":           {[]int64{3, 3, 0, 0}, 0},
	} {
		if got := placement.Measure(counted(c.loads...), placement.Records).GrownFrom; got != c.want {
			t.Errorf("%s: grown from %d partitions, want %d", name, got, c.want)
		}
	}
}
