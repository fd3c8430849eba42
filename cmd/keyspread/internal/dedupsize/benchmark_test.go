package dedupsize

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// captured returns the output of go test -run '^$' in bench/consumer/dedup, with these arguments:
//
//	bolt     -tags large -bench Store -cpu 1,4 -count 3 -benchtime 500ms ./bolt
//	stores   -tags large -bench 'Store$' -cpu 1 -benchtime 200ms . ./redis ./postgres
//	short    -bench Hot -benchtime 1x .
//	other    -bench 'Guard|Hot/claims=zipf' -benchtime 100ms .
//	failed   -bench Child/never ./storetest, as the child process of TestBenchmark
//	unbuilt  like bolt, with a compile error
func captured(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestReadBenchmark(t *testing.T) {
	type row struct {
		Store                string
		Bytes, Claims, Batch float64
	}
	want := []row{
		{"BoltStore -cpu 1", 0, 389, 4258},
		{"BoltStore -cpu 4", 0, 408, 5850},
		{"HotStore -cpu 1", 32.93, 1721966, 2326109},
		{"ReferenceStore -cpu 1", 232.1, 1008319, 765767},
		{"XsyncStore -cpu 1", 106, 1681825, 0},
		{"RedisStore -cpu 1", 0, 9082, 32305},
		{"PostgresStore -cpu 1", 0, 363.6, 14997},
	}
	stores, err := ReadBenchmark(strings.NewReader(captured(t, "bolt")+captured(t, "stores")), "in")
	if err != nil {
		t.Fatal(err)
	}
	var got []row
	for _, s := range stores {
		got = append(got, row{s.Store, s.BytesPerEntry, s.ClaimsPerSecond, s.BatchClaimsPerSecond})
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatal(diff)
	}

	p := payments()
	p.Benchmarked = stores
	r := size(t, p)
	bolt, hot := r.Stores[0], r.Stores[2]
	if bolt.Bytes != nil || *bolt.Load != 500./389 || *hot.Bytes != 1_422_576_000 {
		t.Errorf("bolt %+v, hot %+v", bolt, hot)
	}
	for i, c := range storeConstants {
		if s := r.Stores[len(stores)+i]; s.BytesPerEntry != c.BytesPerEntry || s.Load != nil || s.BatchLoad != nil {
			t.Errorf("%+v, want the built-in size and no claim rate", s)
		}
	}
}

func TestReadBenchmarkErrors(t *testing.T) {
	bolt := captured(t, "bolt")
	for _, c := range []struct{ input, want string }{
		{"", "in: no results of storetest.Benchmark"},
		{captured(t, "other"), "in: no results of storetest.Benchmark"},
		{captured(t, "failed"), `in:1: the benchmarks failed with "--- FAIL: BenchmarkChild/never-completes/claims=uniform"`},
		{bolt + captured(t, "unbuilt"), "in:37: the benchmarks failed"},
		{captured(t, "short"), `in:8: "BenchmarkHot" timed only 1 claim: run it with -benchtime 1s`},
		{bolt + strings.Replace(bolt, "AMD EPYC", "Apple M2", 1), `has results for cpu "AMD EPYC" and "Apple M2"`},
		{bolt + strings.Replace(bolt, "dedup/bolt", "dedup/fork", 1), `"BenchmarkBoltStore" has results for pkg`},
		{strings.ReplaceAll(bolt, "claims=new", "claims=old"), "has no result for claims=new"},
		{strings.Replace(bolt, "389.0", "+Inf", 1), "in:23: \"BenchmarkBoltStore\" has no positive value for claims/s"},
		{bolt[:strings.Index(bolt, "389.0")], "has no positive value for claims/s"},
		{bolt[:strings.Index(bolt, "389.0")+2], "in:23: missing units; the run was cut off"},
	} {
		_, err := ReadBenchmark(strings.NewReader(c.input), "in")
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %s", err, c.want)
		}
	}
}
