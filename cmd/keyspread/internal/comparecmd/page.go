package comparecmd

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

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/benchfile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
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
	machine    []string // the system, the architecture and the processor
	oneCore    bool     // the benchmark ran with -cpu 1
	tooShort   bool     // a run was too short to show a throughput
}

// A benchmarkValue holds the median, minimum and maximum over all runs.
type benchmarkValue struct {
	Unit   string  `json:"unit"`
	Median float64 `json:"median"`
	Low    float64 `json:"low"`
	High   float64 `json:"high"`

	simulated *metrics.Metric // nil unless the value comes from the simulator
}

// Page summarises the output of go test -bench. Each benchmark function gets a section with a chart, and tables with the
// median and range of each metric. For strategies and dedup stores, that section has conclusions instead, and the tables
// follow in a later section. The method comes last. Errors start with the name of the file.
func Page(file io.Reader, name string) (*document.Document, error) {
	s := &benchmarkResults{Schema: layout.Schema("benchmark"), Basis: "measured"}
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
	for _, function := range layout.GroupBy(runs, func(r *benchfmt.Result) string { return string(r.Name.Base()) }) {
		names, err := distinctNames(function)
		if err != nil {
			return nil, err
		}
		for _, same := range layout.GroupBy(function, func(r *benchfmt.Result) string { return names[r] }) {
			summary, err := summarizeRuns(names[same[0]], same)
			if _, line := same[0].Pos(); err != nil {
				return nil, fmt.Errorf("%s:%d: %w", name, line, err)
			}
			s.Results = append(s.Results, summary)
		}
	}
	return benchmarks(s, content.String()), nil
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
				names[r] += "/" + layout.BenchName(f.Name) + "=" + layout.BenchName(keys[i].Get(f))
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
	for _, same := range layout.GroupBy(runs, withoutCores) {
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
	s.oneCore = !coreSuffix.Match(runs[0].Name)
	s.tooShort = slices.ContainsFunc(runs, benchfile.IsTooShort)
	for _, key := range []string{"goos", "goarch", "cpu"} {
		s.machine = append(s.machine, runs[0].GetConfig(key))
	}
	var all []benchfmt.Value
	for _, r := range runs {
		all = append(all, r.Values...)
	}
	for _, group := range layout.GroupBy(all, func(v benchfmt.Value) string { return v.Unit }) {
		var values []float64
		for _, v := range group {
			if math.IsNaN(v.Value) || math.IsInf(v.Value, 0) {
				return s, fmt.Errorf("benchmark %s reports %g %s, which is not a finite number", name, v.Value, v.Unit)
			}
			values = append(values, v.Value)
		}
		median := benchfile.Median(values)
		s.Values = append(s.Values,
			benchmarkValue{Unit: group[0].Unit, Median: median, Low: slices.Min(values), High: slices.Max(values)})
	}
	s.identifyMetrics()
	return s, nil
}

func benchmarks(s *benchmarkResults, content string) *document.Document {
	var csv document.Table
	for _, b := range s.Results {
		for _, v := range b.Values {
			csv.Add(cell.Text("benchmark", b.Name), cell.Count("runs", b.Runs), cell.Text("unit", v.Unit),
				cell.Number("median", v.Median),
				cell.Number("low", v.Low), cell.Number("high", v.High))
		}
	}
	d := &document.Document{Title: "Benchmarks", Result: s, Rows: csv.Each}
	d.Basis = fmt.Sprintf("Times are %s. Values are medians, with the range of the runs in brackets.", measuredOn(s.Results))
	if !slices.ContainsFunc(s.Results, func(b benchmarkSummary) bool { return b.Runs > 1 }) {
		d.Basis = fmt.Sprintf("Times are %s. Each comes from one run; add -count 5 to go test to see how much they vary.",
			measuredOn(s.Results))
	}
	if slices.ContainsFunc(s.Results, benchmarkSummary.isSimulated) {
		d.Basis = "Balance, delays, ordering loss and churn are simulated. " + d.Basis
	}
	rest := &document.Document{Title: "All figures"}
	var functions []string
	for _, results := range layout.GroupBy(s.Results, benchmarkSummary.function) {
		f := newFamily(results)
		functions = append(functions, f.name)
		f.about = describedIn(content, f.name)
		measured := measuredOn(results)
		overview := f.overview(measured)
		figures := f.figures(overview, measured)
		if overview == nil {
			d.Sections = append(d.Sections, figures)
			continue
		}
		if d.Summary == nil { // The first finding opens the page.
			d.Summary, overview.Summary = overview.Summary, nil
		}
		d.Sections = append(d.Sections, overview)
		rest.Sections = append(rest.Sections, figures)
	}
	if d.Summary == nil {
		d.Summary = []string{spanFinding(s.Results)}
	}
	method := addRemarks(d, functions, content)
	for _, section := range []*document.Document{rest, method} {
		if len(section.Sections)+len(section.Notes) > 0 {
			d.Sections = append(d.Sections, section)
		}
	}
	return d
}

// measuredOn names the machines of some results, as in "measured on linux, amd64".
func measuredOn(results []benchmarkSummary) string {
	var machines []string
	for _, b := range results {
		for _, part := range b.machine {
			if part != "" && !slices.Contains(machines, part) {
				machines = append(machines, part)
			}
		}
	}
	if machines == nil {
		return "measured"
	}
	return "measured on " + words.List(machines, 6)
}

// remarkLine matches the lines that are meant for the reader. Most start with "# ", which hides them from package
// benchfmt and so from benchstat. Without that, such a line is also configuration, as a blocker should be.
var remarkLine = regexp.MustCompile(`(?m)^(?:# )?(blocker|missing|note|about)(?:-(\S+))?:[ \t]+(.*\S)`)

// addRemarks puts a line such as "# missing-redis: …" in the summary, and returns the method. A line such as
// "# note-dedup: …" goes to the method of BenchmarkDedup, or to the top of the method if there is no such benchmark.
func addRemarks(d *document.Document, functions []string, content string) (method *document.Document) {
	method = &document.Document{Title: "Method"}
	for _, function := range functions {
		method.Sections = append(method.Sections, &document.Document{Title: function})
	}
	seen := map[string]bool{}
	for _, match := range remarkLine.FindAllStringSubmatch(content, -1) {
		line, kind, subject, remark := match[0], match[1], match[2], match[3]
		i := slices.IndexFunc(functions, func(function string) bool { return strings.EqualFold(function, subject) })
		switch {
		case seen[line], kind == "about":
		case kind == "blocker":
			d.Findings = append(d.Findings, document.Finding{Code: finding.Code(subject), Severity: finding.Blocker, Text: remark})
		case kind == "missing":
			d.Summarize("%s", remark)
		case i >= 0:
			method.Sections[i].Note("%s", remark)
		default:
			method.Note("%s", remark)
		}
		seen[line] = true
	}
	method.Sections = slices.DeleteFunc(method.Sections, func(s *document.Document) bool { return s.Notes == nil })
	return method
}

// descriptions holds the properties of parameters. The line "# about-strategy: workload=zipf problem=hot-keys" gives
// workload=zipf of BenchmarkStrategy the property "problem". Any text after " -- " is the property "description".
type descriptions map[parameter]map[string]string

func describedIn(content, function string) descriptions {
	all := descriptions{}
	for _, match := range remarkLine.FindAllStringSubmatch(content, -1) {
		properties, description, _ := strings.Cut(match[3], " -- ")
		parts := parametersOf("/" + strings.Join(strings.Fields(properties), "/"))
		if match[1] != "about" || !strings.EqualFold(match[2], function) {
			continue
		}
		all[parts[0]] = map[string]string{"description": description}
		for _, property := range parts[1:] {
			all[parts[0]][property.name] = property.value
		}
	}
	return all
}
