package dedupcmd

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gotest.tools/v3/assert"
)

// captured returns the output of go test -run '^$' in bench/consumer/dedup, with these arguments:
//
//	bolt     -bench Dedup/store=bbolt -cpu 1,4 -count 3 -benchtime 200ms .
//	stores   -bench 'Dedup|Filter' -cpu 1 -benchtime 200ms .
//	short    -bench Dedup/store=memory -benchtime 1x .
//	other    -bench 'Guard|Dedup/store=memory/claims=hot-key|Filter/store=bbolt/filter=bloom' -benchtime 100ms .
//	failed   -bench Child/forgets-later ./storetest, as the child process of TestBenchmark
//	unbuilt  ./bolt, with a compile error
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
		{"bbolt -cpu 1", 0, (1823 + 1944) / 2., (18268 + 19469) / 2.}, // four runs, from both files
		{"bbolt -cpu 4", 0, 2416, 16604},
		{"memory -cpu 1", 34, 7510458, 6916561},
		{"redis -cpu 1", 0, 3062, 40527},
		{"redis-no-fsync -cpu 1", 0, 21855, 72429},
		{"postgres -cpu 1", 0, 2618, 40996},
		{"two-tier-bbolt -cpu 1", 0, 2058, 0},
		{"two-tier-postgres -cpu 1", 0, 2446, 0},
	}
	stores, err := readBenchmark(strings.NewReader(captured(t, "bolt")+captured(t, "stores")), "in")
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
	if bolt.Bytes != nil || *bolt.MinCallers != 1 || *hot.Bytes != 34*43_200_000 {
		t.Errorf("bolt %+v, hot %+v", bolt, hot)
	}
	for i, c := range size(t, payments()).Stores {
		if s := r.Stores[len(stores)+i]; s.BytesPerEntry != c.BytesPerEntry || s.MinCallers != nil || s.MinBatchCallers != nil {
			t.Errorf("%+v, want the built-in size and no claim rate", s)
		}
	}
}

func TestReadBenchmarkKeepsFamiliesApart(t *testing.T) {
	bolt := captured(t, "bolt")
	for _, other := range []string{"Mine", "Mine/store=bbolt"} {
		stores, err := readBenchmark(strings.NewReader(bolt+strings.ReplaceAll(bolt, "Dedup/store=bbolt", other)), "in")
		if err != nil || len(stores) != 4 || stores[0].Store != "Dedup/store=bbolt -cpu 1" || stores[2].Store != other+" -cpu 1" {
			t.Errorf("%s: %+v, %v", other, stores, err)
		}
	}
}

func TestReadBenchmarkErrors(t *testing.T) {
	bolt := captured(t, "bolt")
	for _, c := range []struct{ input, want string }{
		{"", "in: no results of storetest.Benchmark"},
		{captured(t, "other"), "in: no results of storetest.Benchmark"},
		{captured(t, "failed"), `in:1: the benchmarks failed with "--- FAIL: BenchmarkChild/forgets-later/claims=redelivered"`},
		{bolt + captured(t, "unbuilt"), "in:31: the benchmarks failed"},
		{captured(t, "short"), `in:7: "BenchmarkDedup/store=memory" timed only 1 claim: run it with -benchtime 1s`},
		{bolt + strings.Replace(bolt, "AMD EPYC", "Apple M2", 1), `has results for cpu "AMD EPYC" and "Apple M2"`},
		{bolt + strings.Replace(bolt, "consumer/dedup", "consumer/fork", 1), `"BenchmarkDedup/store=bbolt" has results for pkg`},
		{strings.ReplaceAll(bolt, "claims=new", "claims=old"), "has no result for claims=new"},
		{strings.Replace(bolt, "1994 claims", "+Inf claims", 1),
			"in:17: \"BenchmarkDedup/store=bbolt\" has no positive value for claims/s"},
		{bolt[:strings.Index(bolt, "1994 claims")], "has no positive value for claims/s"},
		{bolt[:strings.Index(bolt, "1994 claims")+2], "in:17: missing units; the run was cut off"},
	} {
		_, err := readBenchmark(strings.NewReader(c.input), "in")
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %s", err, c.want)
		}
	}
}

func TestBuiltInRatesAreThoseOfTheResultsPage(t *testing.T) {
	page, err := os.ReadFile("../../../../bench/speed/bench.txt")
	assert.NilError(t, err)
	measured, err := readBenchmark(strings.NewReader(string(page)), "bench.txt")
	assert.NilError(t, err)
	rates := func(stores []StoreConstant, name string) string {
		s := stores[slices.IndexFunc(stores, func(s StoreConstant) bool { return s.Store == name })]
		return fmt.Sprintf("%.2g and %.2g", s.ClaimsPerSecond, s.BatchClaimsPerSecond)
	}
	for _, name := range []string{"bbolt", "redis", "postgres"} {
		assert.Equal(t, rates(storeConstants, name), rates(measured, name+" -cpu 1"), "update %s in stores.go", name)
	}
}
