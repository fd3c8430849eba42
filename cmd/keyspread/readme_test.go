package main

import (
	"html"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/units"
)

// TestDocumentation keeps the outputs and the generated sections of the README current. The tests here cover the rest of it.

const (
	repository = "../../"
	readme     = repository + "README.md"
)

var (
	picture    = regexp.MustCompile(`!\[(.*?)\]\((.*?)\)`)
	chartTitle = regexp.MustCompile(`aria-label="(.*?)\. `)
	csvBlock   = regexp.MustCompile("(?ms)^```csv\n(.*?)^```\n")

	// A command without its output stands on a line of its own, or fills a cell of a table.
	commandWithoutOutput = regexp.MustCompile("(?m)(?:^|\\| `)(keyspread [^`\n]*[^.`\n])(?:$|` \\|)")
)

// readmeWithWholeCommands returns the README with each command on one line.
func readmeWithWholeCommands(t *testing.T) string {
	return regexp.MustCompile(`\\\n +`).ReplaceAllString(readText(t, readme), "")
}

// titleOf returns the title of a chart in an SVG file.
func titleOf(t *testing.T, path string) string {
	t.Helper()
	title := chartTitle.FindStringSubmatch(readText(t, path))
	assert.Assert(t, title != nil, "%s has no title", path)
	return html.UnescapeString(title[1])
}

// The README says that its commands work as they are written, and that one of them has drawn all its charts.
func TestCommandsOfTheREADME(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	page, dir := readmeWithWholeCommands(t), t.TempDir()
	writeFile(t, filepath.Join(dir, "counts.csv"), csvBlock.FindStringSubmatch(page)[1])
	commands := commandWithoutOutput.FindAllStringSubmatch(page, -1)
	assert.Assert(t, len(commands) > 10, "the search has found only %q", commands)
	for _, match := range commands {
		switch command := match[1]; strings.Fields(command)[1] {
		case "compare": // It needs a git repository, and has its own tests.
		case "lag":
			shell(t, dir, command+" || [ $? = 3 ]") // The group of the example is behind.
		default:
			shell(t, dir, command)
		}
	}
	for _, shown := range picture.FindAllStringSubmatch(page, -1) {
		path := shown[2]
		checkGolden(t, repository+path, readText(t, filepath.Join(dir, "plots", filepath.Base(path))))
	}
}

func TestPicturesOfTheREADMEAreDescribedByTheirTitles(t *testing.T) {
	pictures := picture.FindAllStringSubmatch(readText(t, readme), -1)
	assert.Assert(t, pictures != nil)
	for _, shown := range pictures {
		description, path := shown[1], shown[2]
		assert.Check(t, is.Equal(description, titleOf(t, repository+path)))
	}
}

// Each pattern takes figures from the page that is their source. The README must have the sentence with those figures.
func TestFiguresThatTheREADMEQuotes(t *testing.T) {
	for _, c := range []struct{ source, pattern, sentence string }{{
		"reports/gallery/load.svg", `(?s)falls from \S+ to (\S+);.*With [^<]*salt[^<]*, expect (\S+ to \S+)\.`,
		"salting typically reaches $1, but anything from $2 is likely",
	}, {
		"bench/results/simulator.md", `in (\d+) figures from`, "compared $1 predictions",
	}, {
		"bench/results/simulator.md", `(\d+) measurements\s+are close to the prediction. (\d+) are further off.* (\d+) are misses`,
		"$1 were within 10% or a small fixed margin, $2 were further off but inside the predicted range, and $3 were wrong",
	}, {
		"bench/results/planner.md", `\| The (\d+) with a plan that keeps order \| .plan. \| (\d+) \|`,
		"Of the other $1 plans, $2 were overloaded",
	}} {
		pattern := regexp.MustCompile(c.pattern)
		found := pattern.FindString(readText(t, repository+c.source))
		assert.Assert(t, found != "", "%s does not match %s", c.source, c.pattern)
		want := pattern.ReplaceAllString(found, c.sentence)
		assert.Check(t, strings.Contains(readText(t, readme), want), "the README should say %q", want)
	}
}

// dedupSpeed returns the README's table of dedup stores, from the recorded output of BenchmarkDedup.
func dedupSpeed(t *testing.T) string {
	median := mediansIn(t, readText(t, resultsDirectory+"bench.txt"))
	table := tableRow("Dedup store", "Time for each record", "Throughput of 1 thread", "Throughput of 16 threads")
	table += "|---|--:|--:|--:|\n"
	for _, s := range []struct{ store, name string }{
		{"memory", "In the consumer's memory"},
		{"bbolt", "bbolt, a file beside the consumer"},
		{"redis", "Redis, which syncs each write to disk"},
		{"postgres", "Postgres"},
	} {
		one := median("Dedup/store="+s.store+"/callers=1", "records/s")
		sixteen := median("Dedup/store="+s.store+"/callers=16", "records/s")
		latency := units.FormatSeconds(units.Round(1/one, 2))
		table += tableRow(s.name, latency, roughNumber(one)+" records/s", roughNumber(sixteen)+" records/s")
	}
	return table
}

// A newcomer runs the demo after reading the README, and should recognise its examples.
func TestDemoFollowsTheREADME(t *testing.T) {
	examples := regexp.MustCompile(`(?m)^DEMO_\w+ += (.*)`).FindAllStringSubmatch(readText(t, repository+"Makefile"), -1)
	assert.Assert(t, examples != nil)
	for _, example := range examples {
		assert.Check(t, strings.Contains(readmeWithWholeCommands(t), example[1]+"\n"), "the README has no command with %s", example[1])
	}
}
