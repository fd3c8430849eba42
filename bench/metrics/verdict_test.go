package metrics_test

import (
	"math"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/metrics"
)

var nan = math.NaN()

// fair is the balanced input that each test case modifies.
var fair = metrics.VerdictInput{
	Unit: "partition", Partitions: 12, Keys: 5000, Load: 100_000, Imbalance: 1.08, KeysMax: 450,
	TopLoad: 900, HotKey: "user-7", HotKeyLoad: 400, HotKeyExcess: .1, PValue: .42, ImbalancePValue: .31,
}

func TestVerdict(t *testing.T) {
	const (
		chance  = "This is normal: 31% of hash functions would be at least this uneven."
		largest = " The largest key has 0.9% of the records."
		normal  = chance + largest
		few     = "119 keys are too few to ensure an even spread. The key counts are "
	)
	for _, row := range []struct {
		change func(f *metrics.VerdictInput)
		want   metrics.Verdict
		reason string
	}{
		{func(f *metrics.VerdictInput) {}, metrics.Fair,
			normal},
		{func(f *metrics.VerdictInput) { f.ImbalancePValue = nan }, metrics.Fair,
			"The key counts per partition are normal for hashing (p = 0.42)." + largest},
		{func(f *metrics.VerdictInput) { f.Imbalance = 1.2 }, metrics.Fair,
			normal},
		{func(f *metrics.VerdictInput) { f.Imbalance = 1.2001 }, metrics.Uneven,
			normal},
		{func(f *metrics.VerdictInput) { f.ImbalancePValue = .0031 }, metrics.Uneven,
			"This is unusually uneven for hashing these keys (p = 0.0031)." + largest},
		{func(f *metrics.VerdictInput) { f.PValue = 3e-9 }, metrics.Uneven,
			"The key counts per partition are unusually uneven for hashing (p < 0.0001)." + largest},
		{func(f *metrics.VerdictInput) {
			f.Imbalance, f.HotKeyExcess, f.HotKeyLoad, f.TopLoad = 2.6, .96, 80_000, 80_000
		}, metrics.HotKey,
			"Key user-7 has 80.0% of the records, so hashing cannot balance the load. The lowest possible imbalance is 9.60×."},
		{func(f *metrics.VerdictInput) { f.Imbalance, f.HotKeyExcess, f.HotKeyLoad = 1.3, 1.01, 5_000 }, metrics.HotKey,
			"Key user-7 has 5.0% of the records and causes most of the imbalance. " + chance},
		{func(f *metrics.VerdictInput) { f.Imbalance, f.HotKeyExcess = 1.3, .4999 }, metrics.Uneven,
			normal},
		{func(f *metrics.VerdictInput) { f.Keys, f.KeysMax = 120, 15 }, metrics.Fair,
			normal},
		{func(f *metrics.VerdictInput) { f.Keys, f.KeysMax = 119, 15 }, metrics.FewKeys,
			few + "normal for hashing (p = 0.42): the fullest partition has 15, and 15.3 is typical."},
		{func(f *metrics.VerdictInput) { f.Keys, f.KeysMax, f.PValue = 119, 40, 1e-7 }, metrics.FewKeys,
			few + "unusually uneven for hashing (p < 0.0001): the fullest partition has 40, and 15.3 is typical."},
		{func(f *metrics.VerdictInput) { // All records have the same key.
			f.Partitions, f.Keys, f.KeysMax, f.Imbalance, f.PValue = 15, 1, 1, 15, nan
			f.TopLoad, f.HotKeyLoad, f.HotKeyExcess = 100_000, 100_000, 1
		}, metrics.FewKeys, "A single key can use only one partition."},
		{func(f *metrics.VerdictInput) { f.Partitions, f.Keys, f.Imbalance, f.KeysMax = 1, 40, 1, 40 }, metrics.Fair,
			"A single partition receives all the load."},
	} {
		f := fair
		row.change(&f)
		verdict, reason := f.Classify()
		if verdict != row.want || reason != row.reason {
			t.Errorf("%+v:\n got %s: %s\nwant %s: %s", f, verdict, reason, row.want, row.reason)
		}
	}
}

func TestExcessShare(t *testing.T) {
	near(t, "all on one partition", metrics.ExcessShare(100, 100, 20, 5), 1, 1e-12)
	near(t, "half of the records", metrics.ExcessShare(50, 60, 20, 5), 1, 1e-12)
	near(t, "a light key", metrics.ExcessShare(10, 60, 20, 5), .2, 1e-12)
	if got := metrics.ExcessShare(20, 20, 20, 5); !math.IsNaN(got) {
		t.Errorf("without excess: %v, want NaN", got)
	}
}

func TestVerdictOnLoads(t *testing.T) {
	for _, row := range []struct {
		loads  []int64
		want   metrics.Verdict
		reason string
	}{
		// https://github.com/travisdesell/ngafid2.0/pull/307
		{[]int64{97, 73, 81, 76, 93, 79}, metrics.Fair,
			"This is normal for hashing 499 records (p = 0.35)."},
		// https://github.com/spring-cloud/spring-cloud-stream/issues/3117
		{[]int64{0, 1, 1, 1, 4, 4, 6, 3}, metrics.FewKeys,
			"This is normal for hashing 20 records (p = 0.10). The input has too few records to ensure an even spread."},
		{[]int64{1, 0}, metrics.FewKeys, "The input has too few records to ensure an even spread."},
		{[]int64{13, 10, 7}, metrics.Uneven,
			"This is normal for hashing 30 records (p = 0.41)."},
		{[]int64{1_100_000, 1_000_000}, metrics.Fair,
			"This is too uneven for unique keys (p < 0.0001), but repeated keys could explain it."},
		{[]int64{50}, metrics.Fair, "A single partition receives all the load."},
	} {
		verdict, reason, warning := metrics.ClassifyLoads("partition", row.loads)
		if verdict != row.want || reason != row.reason {
			t.Errorf("%v:\n got %s: %s\nwant %s: %s", row.loads, verdict, reason, row.want, row.reason)
		}
		if !strings.Contains(warning, "independent") {
			t.Errorf("%v: warning %q", row.loads, warning)
		}
	}
}

// Here the largest key is not on the busiest partition.
func TestLowerBoundUsesLargestKey(t *testing.T) {
	f := metrics.VerdictInput{
		Unit: "partition", Partitions: 37, Keys: 2832, Load: 15785, Imbalance: 2.6,
		TopLoad: 853, HotKey: "hot", HotKeyLoad: 574, HotKeyExcess: 0.81,
		PValue: 0.5, ImbalancePValue: 0.5,
	}
	verdict, reason := f.Classify()
	if verdict != metrics.HotKey || !strings.Contains(reason, "lowest possible imbalance is 2.00×") {
		t.Errorf("%s: %s", verdict, reason)
	}
}
