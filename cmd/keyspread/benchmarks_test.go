package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/perf/benchfmt"
	"golang.org/x/perf/benchunit"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy/strategytest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/benchfile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparecmd"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/figures"
)

const resultsDirectory = "../../bench/results/"

var measuredValue = regexp.MustCompile(`\s+\S+ (ns|B|allocs)/op`)

// TestResultsPage keeps README.md and details.md of bench/results and their charts current. The simulated half comes from a
// fresh run of the benchmarks, and the measured half from the files that make speed has saved.
func TestResultsPage(t *testing.T) {
	skipUnlessNightlyOrUpdating(t)
	t.Parallel()
	fresh := shell(t, "../..", "go test -vet=off -run '^$' -benchtime 1x ./bench -bench .")
	fresh = measuredValue.ReplaceAllString(fresh, "")
	byWorkload := checkAgainstSimulate(t, fresh)
	assert.Equal(t, len(byWorkload), len(strategytest.Workloads()))

	notes := readText(t, resultsDirectory+"notes.txt")
	simulated, err := comparecmd.Page(strings.NewReader(notes+fresh), "the output")
	assert.NilError(t, err)
	checkStrategyConclusions(t, fresh)
	checkQuotedLines(t, fresh)
	checkGalleryFindings(t)
	recorded := readText(t, resultsDirectory+"bench.txt")
	measured, err := comparecmd.Page(strings.NewReader(notes+recorded), "bench.txt")
	assert.NilError(t, err)
	assert.Equal(t, len(measured.Summary), 1, "a store was not measured: %s", measured.Summary)

	strategies, filters := sectionOf(t, simulated, "Strategy"), sectionOf(t, measured, "Filter")
	strategies.Summary = simulated.Summary
	stores := sectionOf(t, measured, "Dedup")
	blocks := map[string]string{
		"advice": strategyAdvice(t, fresh),
		"stores": storeAdvice(t, recorded),

		"workloads": markdown(t, &document.Document{Tables: strategies.Tables}),
		"strategy": pageSection(t, strategies,
			sectionOf(t, simulated, "All figures", "Strategy"), sectionOf(t, measured, "All figures", "Strategy").Charts),
		"dedup":  pageSection(t, stores, sectionOf(t, measured, "All figures", "Dedup"), nil),
		"filter": pageSection(t, filters, filters, nil),
		"method": markdown(t, &document.Document{Sections: sectionOf(t, measured, "Method").Sections}),
	}
	blocks["peers"], blocks["memory"] = peerTables(t)
	blocks["commands"] = commandTable(t)
	for _, path := range []string{resultsDirectory + "README.md", resultsDirectory + "details.md"} {
		page := generatedBlock.ReplaceAllStringFunc(readText(t, path), func(block string) string {
			parts := generatedBlock.FindStringSubmatch(block)
			assert.Check(t, blocks[parts[2]] != "", "there are no results for %s", parts[2])
			return parts[1] + blocks[parts[2]] + parts[3]
		})
		checkGolden(t, path, page)
	}
}

// checkQuotedLines compares the simulated figures in the lines that bench/README.md quotes with those of a fresh run.
func checkQuotedLines(t *testing.T, fresh string) {
	current := map[string][]benchfmt.Value{}
	for _, r := range readResults(t, fresh) {
		current[nameOf(r)] = r.Values
	}
	lines := regexp.MustCompile(`(?m)^BenchmarkStrategy/.*\n`).FindAllString(readText(t, "../../bench/README.md"), -1)
	assert.Assert(t, lines != nil, "bench/README.md quotes no line")
	simulated := measuredValue.ReplaceAllString(strings.Join(lines, ""), "")
	for _, r := range readResults(t, simulated) {
		for _, value := range r.Values {
			assert.Check(t, slices.Contains(current[nameOf(r)], value), "bench/README.md: %s has another %s now", r.Name, value.Unit)
		}
	}
}

// The front page of the results must lead to every other page of its folder, and no page may have a broken link.
func TestResultsAreLinked(t *testing.T) {
	front := readText(t, resultsDirectory+"README.md")
	pages, err := filepath.Glob(resultsDirectory + "*.md")
	assert.NilError(t, err)
	for _, path := range pages {
		if name := filepath.Base(path); name != "README.md" {
			assert.Check(t, strings.Contains(front, "]("+name+")"), "README.md has no link to %s", name)
		}
		for _, link := range localLink.FindAllStringSubmatch(readText(t, path), -1) {
			_, err := os.Stat(resultsDirectory + link[1])
			assert.Check(t, err, "%s has a broken link", path)
		}
	}
}

// Round robin has the lowest utilisation there, but gives up all order.
func TestFigureOfTheTenantsNamesSalting(t *testing.T) {
	testmode.SkipUnlessLong(t) // The test simulates eleven strategies.
	t.Parallel()
	figure := filepath.Join(t.TempDir(), "comparison.svg")
	shell(t, resultsDirectory, "keyspread simulate workloads/tenants.yaml -o "+figure)
	image := readText(t, figure)
	assert.Check(t, regexp.MustCompile(`aria-label="[^"]*salting onto quiet partitions`).MatchString(image) && strings.Contains(image, "others that wait"))
}

func TestThePageOfAFunctionSaysWhatItsTimeIncludes(t *testing.T) {
	testmode.SkipUnlessLong(t) // The test builds the benchmarks of another package.
	t.Parallel()
	output := shell(t, "../..", "go test -vet=off -run '^$' -bench Mine/workload=even -benchtime 1x ./bench/strategy/strategytest")
	d, err := comparecmd.Page(strings.NewReader(output), "the output")
	assert.NilError(t, err)
	assert.Equal(t, len(sectionOf(t, d, "Method", "Mine").Notes), 1)
	checkBenchstatHeading(t, output)
}

func TestBenchstatIgnoresTheNotesOfTheResults(t *testing.T) {
	t.Parallel()
	checkBenchstatHeading(t, readText(t, resultsDirectory+"notes.txt")+readText(t, resultsDirectory+"bench.txt"))
}

// checkBenchstatHeading requires that only the lines of go test count as configuration, which benchstat prints above
// its tables. Package benchfmt is the reader that benchstat uses.
func checkBenchstatHeading(t *testing.T, output string) {
	results := readResults(t, output)
	assert.Assert(t, results != nil)
	for _, r := range results {
		for _, c := range r.Config {
			isFromGoTest := slices.Contains([]string{"goos", "goarch", "pkg", "cpu"}, c.Key)
			assert.Assert(t, isFromGoTest, "benchstat would head %s with %s: %s", r.Name, c.Key, c.Value)
		}
	}
}

// sectionOf follows titles down into a document.
func sectionOf(t *testing.T, d *document.Document, titles ...string) *document.Document {
	t.Helper()
	for _, title := range titles {
		i := slices.IndexFunc(d.Sections, func(s *document.Document) bool { return s.Title == title })
		assert.Assert(t, i >= 0, "there is no section %s", title)
		d = d.Sections[i]
	}
	return d
}

// pageSection returns the finding, the chart and the conclusions of a section as Markdown. The tables of another section,
// with all their columns, and any further charts are folded away.
func pageSection(t *testing.T, section, all *document.Document, further []*document.Chart) string {
	return markdown(t, &document.Document{
		Summary: section.Summary, Charts: drawn(t, section.Charts), Verbose: true,
		Sections: []*document.Document{
			{Notes: section.Notes},
			{Title: "All figures", Collapsed: true, Tables: all.Tables, Legend: all.Legend, Charts: drawn(t, further)},
		},
	})
}

// drawn keeps the file of each chart current, and links the chart to it.
func drawn(t *testing.T, charts []*document.Chart) []*document.Chart {
	for _, chart := range charts {
		image, err := figures.Render(chart, document.SVG)
		assert.NilError(t, err)
		chart.Link = chart.Name + ".svg"
		checkGolden(t, resultsDirectory+chart.Link, string(image))
	}
	return charts
}

func markdown(t *testing.T, d *document.Document) string {
	var text bytes.Buffer
	assert.NilError(t, document.Encode(&text, document.Markdown, d))
	return text.String() + "\n"
}

func readResults(t *testing.T, output string) (results []*benchfmt.Result) {
	_, err := benchfile.Read(strings.NewReader(output), "the output", func(r *benchfmt.Result) error {
		results = append(results, r.Clone())
		return nil
	})
	assert.NilError(t, err)
	return results
}

// peerTables returns the tables of ratios and of memory. See describe in peers.sh for the configuration lines.
func peerTables(t *testing.T) (ratios, memory string) {
	type figure struct{ work, variant, label, unit string }
	var order []figure
	runs := map[figure][]float64{}
	results := readResults(t, readText(t, resultsDirectory+"peers.txt"))
	for _, r := range results {
		_, variant, _ := strings.Cut(nameOf(r), "/")
		for shown := range strings.SplitSeq(r.GetConfig("shown"), ";") {
			unit, label, _ := strings.Cut(shown, "=")
			_, unit = benchunit.Tidy(1, unit)
			value, ok := r.Value(unit)
			assert.Assert(t, ok, "%s reports no %s", r.Name, unit)
			if unit == "rate-ratio" {
				value = 1 / value
			}
			f := figure{r.GetConfig("work"), variant, label, unit}
			if runs[f] == nil {
				order = append(order, f)
			}
			runs[f] = append(runs[f], value)
		}
	}
	ratios = "| work | case | peer | our time ÷ the peer's |\n|---|---|---|--:|\n"
	memory = "| work | case | memory |\n|---|---|--:|\n"
	for _, f := range order {
		spread := document.Interval{Median: benchfile.Median(runs[f]), Low: slices.Min(runs[f]), High: slices.Max(runs[f])}
		if strings.Contains(f.unit, "B") {
			memory += fmt.Sprintf("| %s | %s | %s %s |\n", f.work, f.variant, units.KindBytes.Format(spread.Median), f.label)
		} else {
			ratios += fmt.Sprintf("| %s | %s | %s | %s |\n", f.work, f.variant, f.label, document.Cell{Value: spread, Unit: units.KindRatio})
		}
	}
	return ratios + fmt.Sprintf("\nMeasured on %s, with %s.\n", results[0].GetConfig("cpu"), results[0].GetConfig("versions")), memory + "\n"
}

// commandTable returns the table of BenchmarkCommands.
func commandTable(t *testing.T) string {
	var order []string
	runs := map[string][]*benchfmt.Result{}
	for _, r := range readResults(t, readText(t, resultsDirectory+"commands.txt")) {
		_, command, _ := strings.Cut(nameOf(r), "/")
		if runs[command] == nil {
			order = append(order, command)
		}
		runs[command] = append(runs[command], r)
	}
	table := "| command | processor time | ÷ a small table | ÷ DuckDB | memory |\n|---|--:|--:|--:|--:|\n"
	for _, command := range order {
		median := func(unit string) float64 {
			var values []float64
			for _, r := range runs[command] {
				value, ok := r.Value(unit)
				assert.Assert(t, ok, "%s reports no %s", r.Name, unit)
				values = append(values, value)
			}
			return benchfile.Median(values)
		}
		table += fmt.Sprintf("| `%s` | %.1f s | %.1f× | %.1f× | %.0f MB |\n", strings.ReplaceAll(command, "_", " "),
			median("cpu-sec/op"), median("x-small"), median("x-duckdb"), median("peak-RSS-B")/1e6)
	}
	first := runs[order[0]]
	return table + fmt.Sprintf("\nMedians of %d runs on two cores of an %s.\n", len(first), first[0].GetConfig("cpu"))
}

// checkAgainstSimulate runs two workloads through the command, from their scenario files, and compares all metrics. The
// nightly run takes every workload. It returns the results of the benchmarks by workload.
func checkAgainstSimulate(t *testing.T, output string) map[string][]*benchfmt.Result {
	byWorkload := map[string][]*benchfmt.Result{}
	for _, r := range readResults(t, output) {
		workload := strings.TrimPrefix(strings.Split(r.Name.String(), "/")[1], "workload=")
		byWorkload[workload] = append(byWorkload[workload], r)
	}
	for workload, results := range byWorkload {
		if !testmode.Nightly() && workload != "hot-user" && workload != "flood" {
			continue
		}
		command := "keyspread simulate workloads/" + workload + ".yaml --format bench"
		if workload == "wikipedia" { // The standard workload has the wikis as tenants.
			command += " --tenant tenant"
		}
		simulated := readResults(t, shell(t, resultsDirectory, command))
		// In a scenario, a hash is the client of the topic, and not a strategy.
		if i := slices.IndexFunc(results, isOfStrategy("jump")); i >= 0 {
			jump := readResults(t, shell(t, resultsDirectory, command+" --strategy key-hash --set topic.client=jump"))
			simulated = slices.Insert(simulated, i, jump...)
		}
		results = slices.DeleteFunc(slices.Clone(results), isOfStrategy(metrics.BoundBenchmark))
		assert.Equal(t, len(simulated), len(results))
		for i, r := range results {
			for _, unit := range []string{
				"imbalance", "utilisation", "p99-sec", "split-share", "reordered-share", "keys-moved-share", "records-moved-share",
				"delayed-key-share", "delayed-tenants", "other-utilisation",
			} {
				got, reported := r.Value(unit)
				want, exists := simulated[i].Value(unit)
				// Package testing prints four digits, and at most seven decimals.
				equal := reported == exists && scalar.EqualWithinAbsOrRel(got, want, 1e-7, 5.1e-4)
				assert.Check(t, equal, "%s has %g %s, but simulate has %g", r.Name, got, unit, want)
			}
		}
	}
	return byWorkload
}

func isOfStrategy(name string) func(*benchfmt.Result) bool {
	return func(r *benchfmt.Result) bool { return strings.HasSuffix(nameOf(r), "/strategy="+name) }
}

var coreCount = regexp.MustCompile(`-\d+$`)

func nameOf(r *benchfmt.Result) string { return coreCount.ReplaceAllString(r.Name.String(), "") }

var (
	// A command stands in backquotes, on a line of its own, or in a code block of a Go comment.
	goTestCommand     = regexp.MustCompile("(?m)(?:`|^(?:\\$ |//\t)?)(go test (?:'[^'\n]*'|[^`'\n>|#])*)")
	benchFlag         = regexp.MustCompile(` -bench[ =]['"]?([^'" /]+)`)
	listArguments     = regexp.MustCompile(` (-C \S+|-tags[ =]\S+)`)
	packageArgument   = regexp.MustCompile(` \./\S+`)
	benchmarkFunction = regexp.MustCompile(`(?m)^func (Benchmark\w*)\(`)
)

// TestDocumentedBenchmarksRun exists because go test prints PASS if -bench matches nothing. The long version looks for
// a matching function. The nightly version runs the command, which also checks the names of sub-benchmarks.
func TestDocumentedBenchmarksRun(t *testing.T) {
	testmode.SkipUnlessLong(t) // The test asks the go command about each command.
	t.Parallel()
	commands := map[string]string{} // the values are the files
	assert.NilError(t, filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		if extension := filepath.Ext(path); extension == ".md" || extension == ".go" {
			text := readText(t, path)
			if !strings.Contains(text, " -bench") {
				return err
			}
			for _, match := range goTestCommand.FindAllStringSubmatch(text, -1) {
				// Without a package, a command is meant for the reader's own code.
				if benchFlag.MatchString(match[1]) && packageArgument.MatchString(match[1]) {
					commands[strings.TrimSpace(match[1])] = path
				}
			}
		}
		return err
	}))
	const inReadme = "go test -run '^$' -bench 'Murmur2|Strategy|Dedup' -benchtime 100ms ./partition ./bench ./bench/dedup"
	assert.Check(t, commands[inReadme] != "", "the search has missed the README's command")
	for command, path := range commands {
		list := "go list" + strings.Join(listArguments.FindAllString(command, -1), "") +
			` -f '{{range .TestGoFiles}}{{$.Dir}}/{{println .}}{{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{println .}}{{end}}'` +
			strings.Join(packageArgument.FindAllString(command, -1), "")
		pattern := regexp.MustCompile(benchFlag.FindStringSubmatch(command)[1])
		found := false
		for file := range strings.Lines(shell(t, "../..", list)) {
			for _, function := range benchmarkFunction.FindAllStringSubmatch(readText(t, strings.TrimSpace(file)), -1) {
				found = found || pattern.MatchString(function[1])
			}
		}
		if found && testmode.Nightly() {
			found = readResults(t, shell(t, "../..", command+" -vet=off -run '^$' -benchtime 1x -count 1")) != nil
		}
		assert.Check(t, found, "%s: %s runs no benchmark", path, command)
	}
}
