package views

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/perf/benchfmt"
	"golang.org/x/perf/benchproc"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/benchfile"
	"github.com/keyspread/keyspread/reports"
)

type benchmarkResults struct {
	Schema  string             `json:"schema"`
	Basis   string             `json:"basis"`
	Config  []benchmarkConfig  `json:"config"`
	Results []benchmarkSummary `json:"results"`
}

type benchmarkConfig struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

type benchmarkSummary struct {
	Name   string           `json:"name"`
	Runs   int              `json:"runs"`
	Values []benchmarkValue `json:"values"`

	parameters []parameter
}

// A benchmarkValue holds the median, minimum and maximum over all runs.
type benchmarkValue struct {
	Unit   string  `json:"unit"`
	Median float64 `json:"median"`
	Low    float64 `json:"low"`
	High   float64 `json:"high"`

	simulated *metrics.Metric // nil unless the value comes from the simulator
}

// Benchmarks summarises the output of go test -bench. Each benchmark function gets a section, with a chart and with the
// median and range of each metric. Errors start with the name of the file.
func Benchmarks(file io.Reader, name string) (*reports.Document, error) {
	s := &benchmarkResults{Schema: schema("benchmark"), Basis: "measured"}
	var runs []*benchfmt.Result
	var content strings.Builder
	_, err := benchfile.Read(io.TeeReader(file, &content), name, func(run *benchfmt.Result) error {
		runs = append(runs, run.Clone())
		for _, c := range run.Config {
			if entry := (benchmarkConfig{c.Key, string(c.Value)}); !slices.Contains(s.Config, entry) {
				s.Config = append(s.Config, entry)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if len(runs) == 0 {
		return nil, fmt.Errorf("%s has no benchmark results; give the output of go test -bench", name)
	}
	for _, function := range groupBy(runs, func(r *benchfmt.Result) string { return string(r.Name.Base()) }) {
		names, err := distinctNames(function)
		if err != nil {
			return nil, err
		}
		for _, same := range groupBy(function, func(r *benchfmt.Result) string { return names[r] }) {
			summary, err := summarizeRuns(names[same[0]], same)
			if _, line := same[0].Pos(); err != nil {
				return nil, fmt.Errorf("%s:%d: %w", name, line, err)
			}
			s.Results = append(s.Results, summary)
		}
	}
	d := benchmarks(s)
	addRemarks(d, content.String())
	return d, nil
}

// distinctNames appends the configuration in which runs differ to their names, so that runs on
// different machines are never averaged.
func distinctNames(runs []*benchfmt.Result) (map[*benchfmt.Result]string, error) {
	hasCores := endInCoreCounts(runs)
	parts := ".config"
	if hasCores {
		parts += ",/gomaxprocs"
	}
	projection, err := new(benchproc.ProjectionParser).Parse(parts, nil)
	if err != nil {
		return nil, err
	}
	var keys []benchproc.Key
	for _, r := range runs {
		keys = append(keys, projection.Project(r))
	}
	fields := slices.DeleteFunc(benchproc.NonSingularFields(keys), func(f *benchproc.Field) bool {
		return remarkLine.MatchString(f.Name + ": text")
	})
	names := map[*benchfmt.Result]string{}
	for i, r := range runs {
		names[r] = r.Name.String()
		if hasCores {
			names[r] = withoutCores(r)
		}
		for _, f := range fields {
			if f.Name == "/gomaxprocs" {
				names[r] += "/gomaxprocs=" + cmp.Or(keys[i].Get(f), "1")
			} else {
				names[r] += "/" + benchName(f.Name) + "=" + benchName(keys[i].Get(f))
			}
		}
	}
	return names, nil
}

// coreSuffix matches what go test appends to a name if it runs on more than one core.
var coreSuffix = regexp.MustCompile(`-([2-9]|[1-9][0-9]+)$`)

func withoutCores(r *benchfmt.Result) string { return coreSuffix.ReplaceAllString(r.Name.String(), "") }

// endInCoreCounts reports whether the numbers at the end of the names are core counts. On one core, go test appends
// nothing, so the number in "algo=sha-256" is part of the name. The two cases differ in that go test runs all benchmarks
// of a function with the same core counts.
func endInCoreCounts(runs []*benchfmt.Result) bool {
	var first map[string]bool
	for _, same := range groupBy(runs, withoutCores) {
		suffixes := map[string]bool{}
		for _, r := range same {
			suffixes[coreSuffix.FindString(r.Name.String())] = true
		}
		if first == nil {
			first = suffixes
		}
		if !maps.Equal(first, suffixes) {
			return false
		}
	}
	return len(first) > 1 || !first[""]
}

func summarizeRuns(name string, runs []*benchfmt.Result) (s benchmarkSummary, err error) {
	s = benchmarkSummary{Name: name, Runs: len(runs), parameters: parametersOf(name)}
	var all []benchfmt.Value
	for _, r := range runs {
		all = append(all, r.Values...)
	}
	for _, group := range groupBy(all, func(v benchfmt.Value) string { return v.Unit }) {
		var values []float64
		for _, v := range group {
			if math.IsNaN(v.Value) || math.IsInf(v.Value, 0) {
				return s, fmt.Errorf("benchmark %s reports %g %s, which is not a finite number", name, v.Value, v.Unit)
			}
			values = append(values, v.Value)
		}
		median := benchfile.Median(values)
		s.Values = append(s.Values, benchmarkValue{Unit: group[0].Unit, Median: median, Low: slices.Min(values), High: slices.Max(values)})
	}
	s.identifyMetrics()
	return s, nil
}

func benchmarks(s *benchmarkResults) *reports.Document {
	var csv reports.Table
	for _, b := range s.Results {
		for _, v := range b.Values {
			csv.Add(text("benchmark", b.Name), count("runs", b.Runs), text("unit", v.Unit), number("median", v.Median),
				number("low", v.Low), number("high", v.High))
		}
	}
	var machine []string
	for _, c := range s.Config {
		if c.Key == "goos" || c.Key == "goarch" || c.Key == "cpu" {
			machine = append(machine, c.Value)
		}
	}
	measured := join(" on ", "measured", list(machine, 6))
	d := &reports.Document{Title: "Benchmarks", Result: s, Rows: csv.Each}
	d.Basis = "Times are " + measured + ". Values are medians, with the range of the runs in brackets."
	var names []string
	for _, results := range groupBy(s.Results, benchmarkSummary.function) {
		f := newFamily(results)
		d.Sections = append(d.Sections, f.section(measured))
		names = append(names, f.name)
	}
	d.Summarize("These are the results of %s: %s.", units.Plural(len(s.Results), "benchmark"), list(names, 6))
	return d
}

// remarkLine matches the configuration lines that hold a sentence for the reader. They are read from the text, because
// package benchfmt keeps only the last line with a key, and none that follows the last result.
var remarkLine = regexp.MustCompile(`(?m)^(blocker|missing|note)(?:-(\S+))?:[ \t]+(.*\S)`)

// addRemarks puts a line such as "missing-redis: …" in the summary. A line such as "note-dedup: …" goes to the
// section of BenchmarkDedup, or to the top if there is no such section.
func addRemarks(d *reports.Document, content string) {
	seen := map[string]bool{}
	for _, match := range remarkLine.FindAllStringSubmatch(content, -1) {
		line, kind, subject, remark := match[0], match[1], match[2], match[3]
		i := slices.IndexFunc(d.Sections, func(s *reports.Document) bool { return strings.EqualFold(s.Title, subject) })
		switch {
		case seen[line]:
		case kind == "blocker":
			d.Summary = slices.Insert(d.Summary, 0, remark)
		case kind == "missing":
			d.Summarize("%s", remark)
		case i >= 0:
			d.Sections[i].Summarize("%s", remark)
		default:
			d.Note("%s", remark)
		}
		seen[line] = true
	}
}
