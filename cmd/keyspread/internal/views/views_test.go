package views

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

func encode(t *testing.T, format reports.Format, d *reports.Document) string {
	t.Helper()
	var b strings.Builder
	if err := reports.Encode(&b, format, d); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestBenchmarkSummary(t *testing.T) {
	d, err := Benchmarks(strings.NewReader(`cpu: a
BenchmarkX-2 1 1 B/op
BenchmarkX-2 1 9 B/op
BenchmarkX-2 1 2 B/op
BenchmarkX 1 7 B/op
cpu: b
BenchmarkX-2 1 4 B/op
BenchmarkX-2 1 6 B/op
`), "bench.txt")
	assert.NilError(t, err)
	const want = `benchmark,runs,unit,median,low,high
X/cpu=a/gomaxprocs=2,3,B/op,2,1,9
X/cpu=a/gomaxprocs=1,1,B/op,7,7,7
X/cpu=b/gomaxprocs=2,2,B/op,5,4,6
`
	if got := encode(t, reports.CSV, d); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
	golden.Assert(t, encode(t, reports.Text, d), "benchmarks.txt")
}

func TestBenchmarkErrors(t *testing.T) {
	for text, want := range map[string]string{
		"PASS\n": "x.txt has no benchmark results",
		"BenchmarkA 1 5 ns/op\n--- FAIL: BenchmarkB\n": `x.txt:2: the benchmarks failed with "--- FAIL: BenchmarkB"`,
		"BenchmarkA 1 NaN ns/op\n":                     "x.txt:1: benchmark A reports NaN",
	} {
		_, err := Benchmarks(strings.NewReader(text), "x.txt")
		assert.ErrorContains(t, err, want)
	}
}

func TestKeyName(t *testing.T) {
	for key, want := range map[string]string{
		"": "(empty)", "a": "a", `"a"`: `"a"`, "\xc3(": "\xc3(",
		"(null)": `"(null)"`, `"(null)"`: `""(null)""`, "(empty)": `"(empty)"`,
	} {
		if got := words.NameInCell(partition.KeyName(key)); got != want {
			t.Errorf("inCell(%q) = %q, want %q", key, got, want)
		}
	}
	if got := words.NameInCell(partition.Name{}); got != "(null)" {
		t.Errorf("the null key is named %q", got)
	}
}
