package views

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/perf/benchfmt"
	"golang.org/x/perf/benchproc"
	"golang.org/x/perf/benchunit"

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
	Name    string            `json:"name"`
	Runs    int               `json:"runs"`
	Values  []benchmarkValue  `json:"values"`
	Targets []benchmarkTarget `json:"reach,omitempty"`
}

// A benchmarkValue holds the median, minimum and maximum over all runs.
type benchmarkValue struct {
	Unit   string  `json:"unit"`
	Median float64 `json:"median"`
	Low    float64 `json:"low"`
	High   float64 `json:"high"`
}

// A benchmarkTarget comes from a line such as "target: hashing: x-franz-go >= 2.5; allocs/op <= 0",
// which applies to the benchmarks below it.
type benchmarkTarget struct {
	About   string  `json:"about"`
	Unit    string  `json:"unit"`
	AtLeast bool    `json:"atLeast"`
	Value   float64 `json:"value"`
}

func parseTargets(line string) (targets []benchmarkTarget, err error) {
	about := ""
	if i := strings.LastIndex(line, ": "); i >= 0 {
		about, line = line[:i], line[i+2:]
	}
	for _, condition := range strings.FieldsFunc(line, func(r rune) bool { return r == ';' }) {
		t, operator := benchmarkTarget{About: about}, ""
		if _, err := fmt.Sscan(condition, &t.Unit, &operator, &t.Value); err != nil || operator != "<=" && operator != ">=" {
			return nil, fmt.Errorf("invalid target %q; write it like x-franz-go >= 2.5", condition)
		}
		t.Value, t.Unit = benchunit.Tidy(t.Value, t.Unit)
		t.AtLeast = operator == ">="
		targets = append(targets, t)
	}
	return targets, nil
}

// Benchmarks summarises the output of go test -bench: the median and range of each metric, and whether it meets its
// target. Errors start with the name of the file.
func Benchmarks(file io.Reader, name string) (*reports.Document, error) {
	s := &benchmarkResults{Schema: schema("benchmark"), Basis: "measured"}
	var runs []*benchfmt.Result
	err := benchfile.Read(file, name, func(run *benchfmt.Result) error {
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
	return benchmarks(s), nil
}

// distinctNames appends the configuration in which runs differ to their names, so that runs on
// different machines are never averaged.
func distinctNames(runs []*benchfmt.Result) (map[*benchfmt.Result]string, error) {
	projection, err := new(benchproc.ProjectionParser).Parse(".config,/gomaxprocs", nil)
	if err != nil {
		return nil, err
	}
	var keys []benchproc.Key
	for _, r := range runs {
		keys = append(keys, projection.Project(r))
	}
	fields := slices.DeleteFunc(benchproc.NonSingularFields(keys), func(f *benchproc.Field) bool {
		return f.Name == "target" || strings.HasPrefix(f.Name, "note")
	})
	names := map[*benchfmt.Result]string{}
	for i, r := range runs {
		names[r] = gomaxprocsSuffix.ReplaceAllString(string(r.Name), "")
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

var gomaxprocsSuffix = regexp.MustCompile(`-[0-9]+$`)

func summarizeRuns(name string, runs []*benchfmt.Result) (s benchmarkSummary, err error) {
	s = benchmarkSummary{Name: name, Runs: len(runs)}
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
		s.Values = append(s.Values, benchmarkValue{group[0].Unit, median, slices.Min(values), slices.Max(values)})
	}
	s.Targets, err = parseTargets(runs[0].GetConfig("target"))
	return s, err
}

func benchmarks(s *benchmarkResults) *reports.Document {
	var csv reports.Table
	var machine []string
	d := &reports.Document{Title: "Benchmarks", Result: s, Rows: csv.Each}
	for _, c := range s.Config {
		if strings.HasPrefix(c.Key, "note") {
			d.Note("%s", c.Value)
		} else if c.Key == "goos" || c.Key == "goarch" || c.Key == "cpu" {
			machine = append(machine, c.Value)
		}
	}
	d.Basis = join(" on ", "Measured", list(machine, 6)) + ". Values are medians, with the range of the runs in brackets."
	isImbalance := func(v benchmarkValue) bool { return v.Unit == "imbalance" }
	if slices.ContainsFunc(s.Results, func(b benchmarkSummary) bool { return slices.ContainsFunc(b.Values, isImbalance) }) {
		d.Note("Metrics such as imbalance and lag are simulated by the benchmarks, not timed.")
	}
	targets := d.Table("Targets")
	var misses []string
	function := func(b benchmarkSummary) string { return string(benchfmt.Name(b.Name).Base()) }
	for _, group := range groupBy(s.Results, function) {
		t := d.Table(function(group[0]))
		chart := &reports.Chart{
			Name: "benchmark-" + strings.ToLower(t.Title), Title: t.Title,
			Subtitle: join(" on ", "Measured", list(machine, 6)), X: logAxis("time per operation", units.KindSeconds),
		}
		for _, b := range group {
			name := strings.TrimPrefix(b.Name, t.Title+"/")
			row := reports.Row{text("benchmark", name), count("runs", b.Runs)}
			for _, v := range b.Values {
				row = append(row, v.cell(v.Unit))
				csv.Add(text("benchmark", b.Name), count("runs", b.Runs), text("unit", v.Unit), number("median", v.Median),
					number("low", v.Low), number("high", v.High))
				if v.Unit == "sec/op" && v.Low > 0 {
					chart.Dots = append(chart.Dots, reports.Dot{Name: name, Value: v.Median, Low: v.Low, High: v.High})
				}
				misses = append(misses, addTargets(targets, b, v)...)
			}
			t.Add(row...)
		}
		t.Verbose = !slices.ContainsFunc(group, func(b benchmarkSummary) bool { return b.Targets == nil })
		d.AddChart(chart)
	}
	switch all := len(targets.Rows); {
	case all == 0:
		d.Summarize("The file has %s.", units.Plural(len(s.Results), "benchmark"))
	case misses == nil:
		d.Summarize("Every target is met.")
	default:
		d.Summarize("The benchmarks meet %d of %s. The misses are in %s.", all-len(misses), units.Plural(all, "target"),
			list(slices.Compact(misses), 8))
	}
	return d
}

func (v benchmarkValue) cell(column string) reports.Cell {
	c := number(column, v.Median)
	if strings.Contains(v.Unit, "sec/") || strings.HasSuffix(v.Unit, "-sec") {
		c.Unit = units.KindSeconds
	} else if strings.HasSuffix(v.Unit, "-B") {
		c.Unit = units.KindBytes
	}
	if v.Low != v.High {
		c.Value = reports.Interval{Median: v.Median, Low: v.Low, High: v.High}
	}
	return c
}

// addTargets adds a row for each target of a value, and names the benchmark's function for each miss.
func addTargets(t *reports.Table, b benchmarkSummary, v benchmarkValue) (misses []string) {
	for _, target := range b.Targets {
		if target.Unit != v.Unit {
			continue
		}
		median, operator, met := v.cell("median"), "≤ ", v.Median <= target.Value
		if target.AtLeast {
			operator, met = "≥ ", v.Median >= target.Value
		}
		t.Add(text("benchmark", b.Name), text("description", target.About), text("metric", v.Unit),
			text("target", operator+median.Unit.Format(target.Value)), median, boolean("met", met))
		if !met {
			misses = append(misses, string(benchfmt.Name(b.Name).Base()))
		}
	}
	return misses
}
