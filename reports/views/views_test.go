package views

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

// savedResults returns the files in testdata/saved by name. Commit 39843eb, or the later commit that added a
// kind, wrote them. They test that old files still load, so they must not be regenerated.
func savedResults(t testing.TB) map[string][]byte {
	t.Helper()
	results := map[string][]byte{}
	for kind := range loaders {
		file, err := ingest.Open("testdata/saved/"+kind+".json.gz", nil)
		if err == nil {
			results[kind], err = io.ReadAll(file)
			file.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return results
}

func load(t *testing.T, data string) []*reports.Document {
	t.Helper()
	documents, err := Load(strings.NewReader(data), "saved")
	if err != nil {
		t.Fatal(err)
	}
	return documents
}

func encode(t *testing.T, format reports.Format, d *reports.Document) string {
	t.Helper()
	var b strings.Builder
	if err := reports.Encode(&b, format, d); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestOldResultsLoad(t *testing.T) {
	all := "\ufeff"
	for kind, data := range savedResults(t) {
		all += string(data)
		d := load(t, string(data))[0]
		golden.Assert(t, strings.Join(first(strings.SplitAfter(encode(t, reports.CSV, d), "\n"), 4), ""),
			"saved/"+kind+".csv")
		for _, chart := range d.Charts {
			if _, err := figures.Render(chart, "svg"); err != nil {
				t.Errorf("%s: %v", kind, err)
			}
		}
	}
	combined := Report("all", load(t, all))
	reloaded := Report("all", load(t, encode(t, reports.JSON, combined)))
	if len(reloaded.Sections) != len(loaders) || encode(t, reports.Text, reloaded) != encode(t, reports.Text, combined) {
		t.Error("a saved report differs from the original")
	}
}

func TestLoadErrors(t *testing.T) {
	var got strings.Builder
	for _, data := range []string{
		"", "key,count\na,1\n", "[1]", "\xff\xfe{\x00", "PASS\n", "{\"a\": 1,\n \"b\": x}", "{\n\"schema\":", `{"schema": 1}`,
		`{"results": []}`, `{"schema": "keyspread/other/v1"}`, `{"schema": "keyspread/spread/v2"}`,
		`{"schema": "keyspread/spread/v1", "results": [null]}`,
		"{\"schema\": \"keyspread/spread/v1\",\n\"results\": [{\"partitions\": \"12\"}]}",
		`{"schema": "keyspread/report/v1", "results": [{"schema": "keyspread/churn/v1"}]}`,
		`{"schema": "keyspread/churn/v1", "changes": [{"from": {"partitions": 3}, "to": {"partitions": 6},` +
			`"flow": [{"to": 6}]}]}`,
		"BenchmarkA 1 5 ns/op\n--- FAIL: BenchmarkB\n", "BenchmarkA 1 NaN ns/op\n", "target: fast\nBenchmarkA 1 5 ns/op\n",
	} {
		_, err := Load(strings.NewReader(data), "x.json")
		if err == nil {
			t.Errorf("%q loads without an error", data)
		}
		fmt.Fprintf(&got, "%q\n\t%v\n", data, err)
	}
	golden.Assert(t, got.String(), "errors.txt")
}

// renderAll reports whether data loads, and if so renders it in every way. Errors are allowed,
// because the callers only look for panics.
func renderAll(data []byte) bool {
	documents, err := Load(bytes.NewReader(data), "x.json")
	for _, d := range documents {
		d.Verbose = true
		for _, f := range []reports.Format{reports.Text, reports.Markdown, reports.CSV, reports.JSON, reports.Bench} {
			reports.Encode(io.Discard, f, d)
		}
		for _, chart := range d.Charts {
			figures.Render(chart, "svg")
		}
	}
	return err == nil
}

func TestEditedResultsDoNotPanic(t *testing.T) {
	values := strings.Fields(`-1 0 1 0.5 1e308 -1e308 2147483648 9223372036854775807 -9223372036854775808
		"NaN" "" "../../x" "key\u0000\u202e" null [] {} true [null] [[]] [-1]`)
	edits := 200
	if testing.Short() {
		edits = 10
	}
	loaded := map[bool]int{}
	for _, data := range savedResults(t) {
		random := rand.New(rand.NewPCG(1, 2))
		fields := regexp.MustCompile(`": ?("[^"]*"|[^\s,{[]+|\[[^][]*\])`).FindAllSubmatchIndex(data, -1)
		for range edits {
			at := fields[random.IntN(len(fields))]
			loaded[renderAll(slices.Concat(data[:at[2]], []byte(values[random.IntN(len(values))]), data[at[3]:]))]++
		}
	}
	if loaded[true] < 2*edits || loaded[false] < 2*edits {
		t.Errorf("%d edits load and %d do not, want many of both", loaded[true], loaded[false])
	}
}

func FuzzLoad(f *testing.F) {
	for _, data := range savedResults(f) {
		f.Add(data)
	}
	f.Fuzz(func(_ *testing.T, data []byte) { renderAll(data) })
}

func TestBenchmarkSummary(t *testing.T) {
	d := load(t, `cpu: a
target: fast: B/op <= 2
BenchmarkX-2 1 1 B/op
BenchmarkX-2 1 9 B/op
BenchmarkX-2 1 2 B/op
BenchmarkX 1 7 B/op
cpu: b
BenchmarkX-2 1 4 B/op
BenchmarkX-2 1 6 B/op
`)[0]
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

func TestKeyName(t *testing.T) {
	for key, want := range map[string]string{
		"": "(empty)", "a": "a", `"a"`: `"a"`, "\xc3(": "\xc3(",
		"(null)": `"(null)"`, `"(null)"`: `""(null)""`, "(empty)": `"(empty)"`,
	} {
		if got := keyName(partition.TextOf(key)); got != want {
			t.Errorf("keyName(%q) = %q, want %q", key, got, want)
		}
	}
	if got := keyName(partition.KeyText{}); got != "(null)" {
		t.Errorf("the null key is named %q", got)
	}
}

func TestPseudonyms(t *testing.T) {
	r := NewRedactor("secret")
	// From: printf 'key\0alice' | openssl dgst -sha256 -hmac secret
	if got, want := r.Name("alice"), "key-c2adc15535e4a96b"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if r.Key(partition.KeyText{}).Key != nil || *r.Key(partition.TextOf("")).Key != "" {
		t.Error("the null key or the empty key was redacted")
	}
}
