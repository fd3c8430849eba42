package dedupcmd

import (
	"os"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/units"
)

// captured returns the output of go test -run '^$' in bench/dedup, with these arguments:
//
//	bolt     -bench Dedup/store=bbolt -cpu 1,4 -count 3 -benchtime 200ms .
//	stores   -bench 'Dedup|Filter' -cpu 1 -benchtime 200ms .
//	short    -bench Dedup/store=memory -benchtime 1x .
//	other    -bench 'Dedup/store=memory/claims|Filter/store=bbolt/filter=bloom' -benchtime 100ms .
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

// A tableRow holds a store's bytes per entry, and its rates with 1 and with 16 callers.
type tableRow struct {
	Store               string
	Bytes, One, Sixteen float64
}

func tableFor(t *testing.T, output string, keyBytes int64) (rows []tableRow) {
	t.Helper()
	stores, err := readBenchmark(strings.NewReader(output), "in")
	assert.NilError(t, err)
	for _, s := range size(t, SizeParameters{Rate: 5000, TTL: 24 * hour, KeyBytes: keyBytes, Benchmarked: stores}).Stores {
		rows = append(rows, tableRow{s.Store, s.BytesPerEntry, s.OneCaller, s.SixteenCallers})
	}
	return rows
}

func TestReadBenchmark(t *testing.T) {
	assert.DeepEqual(t, tableFor(t, captured(t, "bolt")+captured(t, "stores"), 36), []tableRow{
		{"bbolt -cpu 1", 188, (1433 + 1517) / 2., (1554 + 1613) / 2.}, // four runs, from both files
		{"bbolt -cpu 4", 188, 1901, 1776},
		{"memory -cpu 1", 34.4, 3615360, 3572839},
		{"redis -cpu 1", 163.9, 2381, 15674},
		{"redis-no-fsync -cpu 1", 163.9, 12584, 47754},
		{"postgres -cpu 1", 255, 1576, 3581},
		{"two-tier-memory-bbolt -cpu 1", 188, 1602, 1481},
		{"two-tier-memory-postgres -cpu 1", 255, 1573, 3606},
		{"two-tier-redis-postgres -cpu 1", 255, 1085, 2675},
	})
}

// A user's store does not get the size of our store with the same name, and ours do not keep another machine's rates.
func TestOwnStoresStayApart(t *testing.T) {
	for family, output := range map[string]string{
		"Mine":  strings.ReplaceAll(captured(t, "stores"), "BenchmarkDedup", "BenchmarkMine"),
		"Dedup": strings.ReplaceAll(captured(t, "stores"), "bench/dedup", "shop"),
	} {
		rows := tableFor(t, output, 36)
		assert.DeepEqual(t, rows[:2], []tableRow{
			{family + "/store=memory", 33.99, 3615360, 3572839}, {family + "/store=bbolt", 0, 1554, 1554},
		})
		assert.DeepEqual(t, rows[8:], []tableRow{
			{"memory", 34.4, 0, 0}, {"bbolt", 188, 0, 0}, {"redis", 163.9, 0, 0}, {"postgres", 255, 0, 0},
		})
		assert.Equal(t, tableFor(t, output, 100)[0].Bytes, 0.0, "the heap was measured for keys of 36 bytes")
	}
}

func TestReadBenchmarkErrors(t *testing.T) {
	bolt := captured(t, "bolt")
	for _, c := range []struct{ input, want string }{
		{"", "in has no records/s"},
		{"BenchmarkEmptyHandler/callers=1 1 5 ns/op 7 records/s", "in has no records/s"},
		{captured(t, "other"), "\ngo test -run '^$' -bench Dedup ./bench/dedup > "},
		{captured(t, "failed"), `in:1: the benchmarks failed with "--- FAIL: BenchmarkChild/forgets-later/claims=redelivered"`},
		{bolt + captured(t, "unbuilt"), "in:37: the benchmarks failed"},
		{captured(t, "short"), `in:7: "BenchmarkDedup/store=memory" timed only 1 record: run it with -benchtime 1s`},
		{bolt + strings.Replace(bolt, "AMD EPYC", "Apple M2", 1), `has results for cpu "AMD EPYC" and "Apple M2"`},
		{bolt + strings.Replace(bolt, "bench/dedup", "bench/fork", 1), `"BenchmarkDedup/store=bbolt" has results for pkg`},
		{strings.ReplaceAll(bolt, "callers=16", "callers=8"), "has only one of callers=1 and callers=16"},
		{strings.Replace(bolt, "1673 records", "+Inf records", 1),
			"in:17: \"BenchmarkDedup/store=bbolt\" has no positive value for records/s"},
		{bolt[:strings.Index(bolt, "1673 records")], "has no positive value for records/s"},
		{bolt[:strings.Index(bolt, "1673 records")+2], "in:17: missing units; the run was cut off"},
	} {
		_, err := readBenchmark(strings.NewReader(c.input), "in")
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %s", err, c.want)
		}
	}
}

func TestBuiltInRatesAreThoseOfTheResultsPage(t *testing.T) {
	page, err := os.ReadFile("../../../../bench/results/bench.txt")
	assert.NilError(t, err)
	measured, err := readBenchmark(strings.NewReader(string(page)), "bench.txt")
	assert.NilError(t, err)
	for _, s := range builtInSpeeds {
		m := measured[slices.IndexFunc(measured, func(m StoreSpeed) bool { return m.Store == s.Store })]
		want := builtIn(m.Store, units.Round(m.OneCaller, 2), units.Round(m.SixteenCallers, 2))
		assert.Check(t, s == want, "give %s the rates %g and %g in stores.go", s.Store, want.OneCaller, want.SixteenCallers)
	}
}
