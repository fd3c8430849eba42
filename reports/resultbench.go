package reports

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/perf/benchfmt"
)

// BenchmarkSchema is the schema of benchmarks in a saved report.
const BenchmarkSchema = "keyspread/benchmark/v1"

// SavedBenchmarks are what go test -bench printed, one entry a benchmark.
type SavedBenchmarks struct {
	Schema  string             `json:"schema"`
	Basis   string             `json:"basis"`  // measured
	Config  []BenchmarkConfig  `json:"config"` // goos, cpu and the like, in the order of their occurrence
	Results []BenchmarkSummary `json:"results"`
}

// A BenchmarkConfig is a line such as "cpu: …" above benchmarks.
type BenchmarkConfig struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

// A BenchmarkSummary is a benchmark that was run once or more often.
type BenchmarkSummary struct {
	Name   string           `json:"name"` // without Benchmark before it
	Runs   int              `json:"runs"`
	Values []BenchmarkValue `json:"values"`
	Reach  []BenchmarkReach `json:"reach,omitempty"` // what it should
}

// A BenchmarkValue is a measurement in a unit such as sec/op.
type BenchmarkValue struct {
	Unit   string  `json:"unit"`
	Median float64 `json:"median"`
	Low    float64 `json:"low"`
	High   float64 `json:"high"`
}

var (
	benchmarkLine = regexp.MustCompile(`(?m)^Benchmark\S*\s+\d+\s`)
	processors    = regexp.MustCompile(`-[0-9]+$`)
)

// goTestOutput is a line that go test prints around benchmarks and no JSON has.
var goTestOutput = regexp.MustCompile(`(?m)^(goos: |goarch: |pkg: |PASS\r?$|FAIL(\s|$)|ok  \t|\?   \t|--- |=== RUN|testing: )`)

// isBenchmarks reports whether a text is what go test -bench prints rather than JSON.
func isBenchmarks(text []byte) bool {
	start := bytes.TrimSpace(text)
	return len(start) > 0 && start[0] != '{' && start[0] != '[' && benchmarkLine.Match(text)
}

// benchmarks returns the benchmarks in a text. Lines that are none, such as those of
// tests, are passed over, as benchstat does.
func benchmarks(text []byte, name string) (*Saved, error) {
	s := &SavedBenchmarks{Schema: BenchmarkSchema, Basis: "measured"}
	values := map[string]map[string][]float64{} // by benchmark and unit
	units := map[string][]string{}
	r := benchfmt.NewReader(bytes.NewReader(text), name)
	var results []*benchfmt.Result
	for r.Scan() {
		if result, ok := r.Result().(*benchfmt.Result); ok {
			results = append(results, result.Clone())
		}
	}
	names := benchmarkNames(results)
	for i, result := range results {
		for _, c := range result.Config {
			entry := BenchmarkConfig{c.Key, string(c.Value)}
			if c.File && !slices.Contains(s.Config, entry) {
				s.Config = append(s.Config, entry)
			}
		}
		full := names[i]
		if values[full] == nil {
			values[full] = map[string][]float64{}
			summary := BenchmarkSummary{Name: full}
			if text := result.GetConfig(reachKey); text != "" {
				var err error
				if summary.Reach, err = parseReach(text); err != nil {
					return nil, fmt.Errorf("%s: %w", name, err)
				}
			}
			s.Results = append(s.Results, summary)
		}
		for _, v := range result.Values {
			if math.IsNaN(v.Value) || math.IsInf(v.Value, 0) {
				return nil, fmt.Errorf("%s: benchmark %s has %g %s: want a number", name, full, v.Value, v.Unit)
			}
			if values[full][v.Unit] == nil {
				units[full] = append(units[full], v.Unit)
			}
			values[full][v.Unit] = append(values[full][v.Unit], v.Value)
		}
	}
	if err := r.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w", name, reason(err))
	}
	if len(s.Results) == 0 {
		return nil, fmt.Errorf("%s: no benchmark with a figure in it: save what go test -bench prints", name)
	}
	for i := range s.Results {
		b := &s.Results[i]
		for _, unit := range units[b.Name] {
			list := values[b.Name][unit]
			slices.Sort(list)
			b.Runs = max(b.Runs, len(list))
			b.Values = append(b.Values, BenchmarkValue{unit, (list[(len(list)-1)/2] + list[len(list)/2]) / 2, list[0], list[len(list)-1]})
		}
	}
	var b bytes.Buffer
	if err := WriteJSON(&b, s); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return &Saved{Name: name, Schema: BenchmarkSchema, JSON: json.RawMessage(bytes.TrimSpace(b.Bytes())), Result: s}, nil
}

// benchmarkNames returns the row of each result. Where results of one benchmark function
// differ in GOMAXPROCS or a configuration line, that becomes a part of their names, as in
// X/gomaxprocs=2. So they are neither merged nor compared as if they were alike.
func benchmarkNames(results []*benchfmt.Result) []string {
	names, configs := make([]string, len(results)), make([]map[string]string, len(results))
	functions := map[string][]int{}
	for i, r := range results {
		suffix := string(processors.Find(r.Name))
		names[i] = strings.TrimSuffix(string(r.Name), suffix)
		configs[i] = map[string]string{"gomaxprocs": or(suffix, "-1")[1:]}
		for _, c := range r.Config {
			if c.File && c.Key != reachKey && !strings.HasPrefix(c.Key, noteKey) {
				configs[i][c.Key] = string(c.Value)
			}
		}
		base, _, _ := strings.Cut(names[i], "/")
		functions[base] = append(functions[base], i)
	}
	for _, group := range functions {
		last := map[string]string{}
		for _, i := range group {
			maps.Copy(last, configs[i])
		}
		for _, key := range slices.Sorted(maps.Keys(last)) {
			if slices.ContainsFunc(group, func(i int) bool { return configs[i][key] != last[key] }) {
				for _, i := range group {
					names[i] += "/" + benchName(key) + "=" + benchName(configs[i][key])
				}
			}
		}
	}
	return names
}

// loadBenchmarks reads benchmarks from a saved report.
func loadBenchmarks(text []byte) (Result, error) {
	var s SavedBenchmarks
	if err := json.Unmarshal(text, &s); err != nil {
		return nil, err
	}
	if s.Basis != "measured" {
		return nil, unknown("basis", s.Basis)
	}
	if len(s.Results) == 0 {
		return nil, errors.New("results is empty")
	}
	for i, b := range s.Results {
		if b.Runs < 1 || len(b.Values) == 0 {
			return nil, fmt.Errorf("results[%d] has %d runs and %d values", i, b.Runs, len(b.Values))
		}
		for j, v := range b.Values {
			if !(v.Low <= v.Median && v.Median <= v.High) {
				return nil, fmt.Errorf("results[%d].values[%d].median is %g, not from low, %g, to high, %g", i, j, v.Median, v.Low, v.High)
			}
		}
	}
	return &s, nil
}

// Write renders the benchmarks as a table.
func (s *SavedBenchmarks) Write(w io.Writer, f Format) error {
	switch f {
	case JSON:
		return errOriginal
	case Bench:
		var b benchFile
		s.bench(&b)
		return b.write(w)
	}
	bases := s.bases()
	if f == CSV || len(bases) == 1 && s.reached(f) == nil {
		t := s.table(f)
		t.Title = s.heading()
		return t.Write(w, f)
	}
	p := page{f: f}
	if t := s.reached(f); t != nil {
		p.table(t)
	}
	for i, of := range bases {
		t := of.table(f)
		if t.Notes = nil; i == len(bases)-1 {
			t.Notes = s.notes()
			t.Notes[0] = s.heading() + ": medians with the range of the runs"
		}
		p.table(t)
	}
	return p.write(w)
}

// bases returns the benchmarks apart by the first part of their names, in the order of
// their occurrence: those of one have the same units.
func (s *SavedBenchmarks) bases() (list []*SavedBenchmarks) {
	at := map[string]*SavedBenchmarks{}
	for _, b := range s.Results {
		base, _, _ := strings.Cut(b.Name, "/")
		if at[base] == nil {
			at[base] = &SavedBenchmarks{Config: s.Config}
			list = append(list, at[base])
		}
		at[base].Results = append(at[base].Results, b)
	}
	return list
}

// units returns the units of all benchmarks, in the order of their occurrence.
func (s *SavedBenchmarks) units() []string {
	var units []string
	for _, b := range s.Results {
		for _, v := range b.Values {
			units = append(units, v.Unit)
		}
	}
	return unique(units)
}

func (s *SavedBenchmarks) table(f Format) *Table {
	base, _, _ := strings.Cut(s.Results[0].Name, "/")
	t := &Table{Title: base, Notes: s.notes(), Columns: []Column{{Name: "benchmark"}, {Name: "runs", Right: true}}}
	units := s.units()
	for _, u := range units {
		t.Columns = append(t.Columns, Column{Name: u, Right: true})
	}
	for _, b := range s.Results {
		row := []string{b.Name, f.Count(int64(b.Runs))}
		for _, u := range units {
			at := slices.IndexFunc(b.Values, func(v BenchmarkValue) bool { return v.Unit == u })
			if at < 0 {
				row = append(row, "")
				continue
			}
			row = append(row, benchmarkCell(b.Values[at], f))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// notes say what is measured and what is not, and what the file notes.
func (s *SavedBenchmarks) notes() []string {
	notes := []string{"measured: timed on the machine named above, medians with the range of the runs"}
	var computed []string
	for _, u := range s.units() {
		if !timed(u) {
			computed = append(computed, u)
		}
	}
	if len(computed) > 0 {
		notes = append(notes, "modelled: "+commas(computed)+", which the benchmarks compute and do not time")
	}
	for _, c := range s.Config {
		if strings.HasPrefix(c.Key, noteKey) {
			notes = append(notes, c.Value)
		}
	}
	return notes
}

// timed reports whether a unit is measured, not computed by the benchmark: those of
// the testing package, rates, what one of many things takes, ratios of times, and shares
// of what was observed.
func timed(unit string) bool {
	return strings.Contains(unit, "/") || strings.HasSuffix(unit, "-%") || strings.HasPrefix(unit, "x-") || strings.HasSuffix(unit, "-ratio") || strings.HasSuffix(unit, "-ms")
}

// benchmarkCell returns a median and how far runs are from it.
func benchmarkCell(v BenchmarkValue, f Format) string {
	if f == CSV {
		return bare(v.Median)
	}
	text := benchmarkNumber(v.Median, v.Unit)
	if v.Low != v.High && v.Median > 0 {
		text += fmt.Sprintf(" ± %.0f %%", 100*max(v.High-v.Median, v.Median-v.Low)/v.Median)
	}
	return text
}

func benchmarkNumber(x float64, unit string) string {
	switch {
	case strings.HasPrefix(unit, "sec/"), strings.Contains(unit, "-sec/"): // cpu-sec/op
		if x < 1e-6 {
			return fixed(x*1e9, 2) + " ns"
		}
		return Latency(x)
	case unit == "B/op" && x < math.MaxInt64/2:
		return Bytes(int64(math.Round(x)))
	case math.Abs(x) >= 1000 && math.Abs(x) < 1<<53:
		return Count(int64(math.Round(x)))
	}
	return fmt.Sprintf("%.4g", x)
}

// config returns all values of a configuration key.
func (s *SavedBenchmarks) config(key string) string {
	var values []string
	for _, c := range s.Config {
		if c.Key == key {
			values = append(values, c.Value)
		}
	}
	return strings.Join(values, " and ")
}

func (s *SavedBenchmarks) heading() string {
	title := "Benchmarks"
	if system := s.config("goos"); system != "" {
		title += ", measured on " + system + "/" + s.config("goarch")
	}
	if cpu := s.config("cpu"); cpu != "" {
		title += ", " + cpu
	}
	return title
}

func (s *SavedBenchmarks) facts() []string {
	facts := []string{"measured"}
	for _, c := range s.Config {
		if c.Key != reachKey && !strings.HasPrefix(c.Key, noteKey) && c.Key != "pkg" {
			facts = append(facts, c.Key+" "+c.Value)
		}
	}
	return facts
}

func (s *SavedBenchmarks) summary() []string { return nil }

// bench writes the medians: several runs became one.
func (s *SavedBenchmarks) bench(b *benchFile) {
	for _, r := range s.Results {
		line := "Benchmark" + benchName0(r.Name) + " 1"
		for _, v := range r.Values {
			line += " " + benchValue(v.Median) + " " + v.Unit
		}
		b.lines = append(b.lines, line)
	}
}

// benchName0 returns a whole benchmark's name without what would end it.
func benchName0(name string) string { return strings.Join(strings.Fields(name), "_") }
