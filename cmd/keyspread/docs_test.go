package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/invopop/jsonschema"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

var (
	consoleBlock   = regexp.MustCompile("(?ms)^```console\n.*?^```\n")
	measuredBlock  = regexp.MustCompile("(?ms)^```console measured\n\\$ (.*?)\n(.*?)^```\n")
	benchmarkName  = regexp.MustCompile(`store=memory/(claims=[a-z-]*[a-z]|callers=\d+)`)
	guideMention   = regexp.MustCompile(`keyspread guide ([a-z-]+)`)
	namedYAMLBlock = regexp.MustCompile("(?ms)^```yaml\n(# (\\S+)\n.*?)^```\n")
	generatedBlock = regexp.MustCompile(`(?s)(<!-- generated: (\w+) -->\n).*?(<!-- end -->)`)
	localLink      = regexp.MustCompile(`\]\(([^):#]+)[)#]`)
	makeCommand    = regexp.MustCompile("(?m)(?:^|`)make ([a-z-]+)")
)

// documents returns the paths of the pages whose commands are tested.
func documents() []string {
	paths, _ := filepath.Glob("guides/*.md")
	reference, _ := filepath.Glob("guides/reference/*.md")
	paths = append(paths, reference...)
	for _, path := range []string{
		"README.md", "ARCHITECTURE.md", ".github/CONTRIBUTING.md", "bench/README.md",
	} {
		paths = append(paths, "../../"+path)
	}
	return paths
}

// TestDocumentation checks the generated sections, links and make targets of the README and the guides. It then runs
// their commands, and checks the output and the figures.
func TestDocumentation(t *testing.T) {
	testmode.Sequential(t)
	for _, path := range documents() {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			text := readText(t, path)
			text = generatedBlock.ReplaceAllStringFunc(text, func(block string) string {
				parts := generatedBlock.FindStringSubmatch(block)
				return parts[1] + generate(t, parts[2]) + parts[3]
			})
			checkGolden(t, path, text)
			var figures []string
			for _, link := range localLink.FindAllStringSubmatch(text, -1) {
				target := filepath.Join(filepath.Dir(path), link[1])
				// The other charts are drawn by TestGallery and TestResultsPage.
				if strings.HasPrefix(filepath.ToSlash(target), repository+"reports/gallery/guides/") {
					figures = append(figures, target)
				} else if _, err := os.Stat(target); err != nil {
					t.Errorf("broken link: %v", err)
				}
			}
			for _, target := range makeCommand.FindAllStringSubmatch(text, -1) {
				if !strings.Contains(readText(t, "../../Makefile"), "\n"+target[1]+":") {
					t.Errorf("the Makefile has no target %s", target[1])
				}
			}
			t.Run("commands", func(t *testing.T) { checkCommands(t, path, figures) })
		})
	}
}

func checkCommands(t *testing.T, page string, figures []string) {
	testmode.SkipUnlessLong(t) // The commands simulate at full length.
	text := readText(t, page)
	dir := exampleDirectory(t, text)
	text = consoleBlock.ReplaceAllStringFunc(text, func(block string) string { return runBlock(t, dir, block) })
	checkGolden(t, page, text)
	for _, figure := range figures {
		drawn := filepath.Join(dir, "slides", filepath.Base(figure))
		checkGolden(t, figure, readText(t, drawn))
	}
}

// TestMeasuredExamples runs the commands that need the repository and the go command. Their times differ in every run, so
// the pages keep the output of one run, and the test compares only the names of the benchmarks.
func TestMeasuredExamples(t *testing.T) {
	testmode.SkipUnlessLong(t) // The test needs git.
	outputs := map[string]string{}
	for _, path := range documents() {
		for _, block := range measuredBlock.FindAllStringSubmatch(readText(t, path), -1) {
			command, shown := block[1], block[2]
			if strings.Contains(command, "compare --base") && !testmode.Nightly() {
				continue // The tests of compare do the same in a small repository.
			}
			if outputs[command] == "" {
				// Exit code 3 is a verdict on the times, which a busy machine can cause.
				outputs[command] = shell(t, "../..", command+" 2>&1 || [ $? = 3 ]")
			}
			got := outputs[command]
			if !benchmarkName.MatchString(shown) {
				// The go command can first report its downloads.
				assert.Check(t, shown != "" && strings.HasSuffix(got, shown), "%s: %s prints:\n%s", path, command, got)
				continue
			}
			names := func(output string) []string {
				return slices.Compact(slices.Sorted(slices.Values(benchmarkName.FindAllString(output, -1))))
			}
			assert.Check(t, cmp.DeepEqual(names(got), names(shown)), "%s: %s prints:\n%s", path, command, got)
		}
	}
}

// Every page is in the index, and help and messages name only pages that exist.
func TestGuideIndex(t *testing.T) {
	var names []string
	for _, section := range guideSections {
		files, _ := filepath.Glob(filepath.Join("guides", section.dir, "*.md"))
		for _, file := range files {
			name := strings.TrimSuffix(filepath.Base(file), ".md")
			assert.Check(t, name == "README" || slices.Contains(section.names, name), "%s is not in the index", file)
		}
		names = append(names, section.names...)
	}
	names = slices.AppendSeq(names, maps.Keys(mergedGuides))
	assert.NilError(t, filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if extension := filepath.Ext(path); extension == ".go" || extension == ".md" {
			for _, mention := range guideMention.FindAllStringSubmatch(readText(t, path), -1) {
				assert.Check(t, slices.Contains(names, mention[1]), "%s: there is no page %s", path, mention[1])
			}
		}
		return err
	}))
}

func TestNameOfAMergedGuidePrintsItsSection(t *testing.T) {
	for name, heading := range map[string]string{
		"benchmarks": "## The rules of `compare`",
		"connect":    "## Connections, TLS and SASL",
		"lag-causes": "## 2. Act on the cause",
		"limits":     "## Limits",
		"plot":       "## 4. Draw the slides",
	} {
		var page strings.Builder
		run(t.Context(), []string{"guide", name}, nil, &page, &page)
		assert.Check(t, strings.Contains(page.String(), "\n"+heading+"\n"), "the guide %s lacks %q", name, heading)
	}
}

// exampleDirectory returns a directory with a file for each YAML block that starts with "# NAME".
func exampleDirectory(t *testing.T, text string) string {
	dir := t.TempDir()
	for _, file := range namedYAMLBlock.FindAllStringSubmatch(text, -1) {
		writeFile(t, filepath.Join(dir, file[2]), file[1])
	}
	return dir
}

func runBlock(t *testing.T, dir, block string) string {
	result := "```console\n"
	for line := range strings.Lines(block) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			output := shell(t, dir, command)
			checkWidth(t, output)
			if strings.Count(command, "keyspread ") == 1 {
				assert.Check(t, cmp.Len(wrongHints(strings.Fields(command), output), 0), command)
			}
			result += line + output
		}
	}
	return result + "```\n"
}

func shell(t *testing.T, dir, script string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir, cmd.Stderr = dir, &stderr
	output, err := cmd.Output()
	if err != nil {
		t.Errorf("$ %s\n%v\n%s", script, err, &stderr)
	}
	return string(output)
}

func checkWidth(t *testing.T, output string) {
	t.Helper()
	for line := range strings.SplitSeq(output, "\n") {
		if utf8.RuneCountInString(line) > 100 {
			t.Errorf("line is wider than 100 columns: %s", line)
		}
	}
}

func generate(t *testing.T, section string) (text string) {
	switch section {
	case "simulation":
		return excerpt(t, "bench/example_test.go", "func Example() {", "\t// Output:")
	case "hotuser":
		return excerpt(t, "bench/example_test.go", "func Example_hotUser() {", "}\n\n// LastForHot")
	case "dedupspeed":
		return dedupSpeed(t)
	case "ownstrategy":
		return "```go\n" + readText(t, "../examples/ownstrategy/main.go") + "```\n"
	case "partitioner":
		return "```go\n" + readText(t, "../../bench/example_jump_test.go") + "```\n"
	case "email":
		return excerpt(t, "bench/dedup/example_test.go", "return err == nil && found\n\t}\n", "}\n\n// A payment")
	case "quota":
		_, code, _ := strings.Cut(readText(t, "../../partition/deploy/examples/producer/producer.go"), "\npackage ")
		return "```go\npackage " + code + "```\n"
	case "payments":
		return excerpt(t, "bench/consumer/example_test.go", "// from postgres.New", "\t_ = consumer.Config")
	case "charges":
		_, code, _ := strings.Cut(readText(t, "../../bench/consumer/examples/charges/main.go"), "\npackage ")
		return "```go\npackage " + code + "```\n"
	case "mailer":
		_, code, _ := strings.Cut(readText(t, "../../bench/consumer/examples/mailer/main.go"), "Migrate(ctx))\n\n")
		code, _, _ = strings.Cut(code, "\nfunc eventID")
		return "```go\n" + code + "```\n"
	case "guides":
		for _, section := range guideSections {
			text += "\n## " + section.heading + "\n\n"
			for _, name := range section.names {
				title, _, err := readGuide(section.dir, name)
				assert.NilError(t, err)
				text += fmt.Sprintf("- [%s](%s.md)\n", title, path.Join(section.dir, name))
			}
		}
		return text
	case "limits":
		return limitsTable()
	case "python":
		return "```python\n" + readText(t, "../../partition/deploy/python/keyspread.py") + "```\n"
	case "strategybenchmark":
		_, code, _ := strings.Cut(readText(t, "../../bench/strategy/strategytest/example_test.go"), "\nfunc ")
		return "```go\nfunc " + code + "```\n"
	case "trafficbenchmark":
		_, code, _ := strings.Cut(readText(t, "../../bench/strategy/strategytest/traffic_example_test.go"), "\nfunc ")
		return "```go\nfunc " + code + "```\n"
	case "metrics":
		for _, m := range metrics.Table {
			text += fmt.Sprintf("| `%s` | %s | %s |\n", m.Name, m.Label, m.Help)
		}
		return "| Name | Label | Definition |\n|---|---|---|\n" + text
	case "scenario":
		var schema jsonschema.Schema
		if err := json.Unmarshal(scenario.Schema(), &schema); err != nil {
			t.Fatal(err)
		}
		return fieldList(&schema, "", "", map[string]string{})
	}
	t.Fatalf("unknown generated section %q", section)
	return ""
}

// excerpt returns a code block with the part of a function that lies between two strings.
func excerpt(t *testing.T, file, after, before string) string {
	_, code, foundStart := strings.Cut(readText(t, "../../"+file), after)
	code, _, foundEnd := strings.Cut(code, before)
	assert.Assert(t, foundStart && foundEnd, "%s lacks %q or %q", file, after, before)
	return "```go" + strings.ReplaceAll(code, "\n\t", "\n") + "```\n"
}

// fieldList returns the described fields of a schema as a nested list. Neighbouring fields that an earlier parent has
// described in the same words share one line, which gives that parent's path. firstParent maps each entry to its first parent.
func fieldList(s *jsonschema.Schema, parent, indent string, firstParent map[string]string) (text string) {
	if s == nil {
		return ""
	}
	for _, alternative := range slices.Concat(s.OneOf, s.AnyOf, []*jsonschema.Schema{s.Items, s.Then, s.Else}) {
		text += fieldList(alternative, parent, indent, firstParent)
	}
	var repeated []string
	var describedUnder string
	endRepeated := func() {
		if repeated != nil {
			text += fmt.Sprintf("%s- `%s`: As under `%s`.\n", indent, strings.Join(repeated, "`, `"), describedUnder)
		}
		repeated = nil
	}
	for field := s.Properties.Oldest(); field != nil; field = field.Next() {
		entry := strings.TrimSuffix(fmt.Sprintf("- `%s`: %s", field.Key, field.Value.Description), ": ")
		if len(field.Value.Enum) > 0 {
			entry += " Values: " + strings.Join(strings.Fields(fmt.Sprintln(field.Value.Enum...)), ", ") + "."
		}
		earlier := firstParent[entry]
		if earlier != describedUnder {
			endRepeated()
		}
		describedUnder = earlier
		if earlier != "" {
			repeated = append(repeated, field.Key)
			continue
		}
		if field.Value.Description != "" { // A bare name, such as count, has another meaning under each parent.
			firstParent[entry] = parent
		}
		path := strings.TrimPrefix(parent+"."+field.Key, ".")
		text += indent + entry + "\n" + fieldList(field.Value, path, indent+"  ", firstParent)
	}
	endRepeated()
	return text
}

// TestHelp records the help of every command and runs its examples.
func TestHelp(t *testing.T) {
	testmode.Sequential(t)
	var all string
	var visit func(path string, c command)
	visit = func(path string, c command) {
		var help strings.Builder
		run(t.Context(), append(strings.Fields(path)[1:], "--help"), nil, &help, &help)
		all += "$ " + path + " --help\n" + help.String() + "\n"
		if _, examples, ok := strings.Cut(c.help, "Examples:\n"); ok {
			t.Run(path, func(t *testing.T) {
				testmode.SkipUnlessNightly(t)
				t.Parallel()
				shell(t, t.TempDir(), "kcat() { echo 3 user-8831; }\n"+examples)
			})
		}
		for _, sub := range c.subcommands {
			visit(path+" "+sub.name, sub)
		}
	}
	visit("keyspread", rootCommand)
	all += "$ keyspread help input\n" + shell(t, "", "keyspread help input")
	checkWidth(t, all)
	checkGolden(t, "testdata/golden/help.txt", all)
}

func TestBashCompletion(t *testing.T) {
	testmode.SkipUnlessLong(t) // The test needs bash.
	for line, want := range map[string]string{
		"spr": "spread", "dedup si": "size simulate", "plan k": "", "review --max-c": "--max-consumers",
		"plan keys.csv --cons": "--consumer-rate --consumers --consumer-client",
	} {
		script := `source <(keyspread completion bash); COMP_WORDS=(keyspread ` + line + `)
			COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _keyspread; echo -n "${COMPREPLY[*]}"`
		if got := shell(t, "", "bash -c '"+script+"'"); got != want {
			t.Errorf("%q completes to %q, want %q", line, got, want)
		}
	}
}

// TestGuideWorkflow runs check with the action inputs of the CI guide, in a real git repository.
func TestGuideWorkflow(t *testing.T) {
	testmode.SkipUnlessLong(t) // The test needs git.
	guide := readText(t, "guides/ci.md")
	inputs := regexp.MustCompile(`files: (\S+)\s+base: (\S+)(?s:.*?)files: (\S+)\s+sample: (\S+)`)
	steps := inputs.ReplaceAllString(inputs.FindString(guide),
		"keyspread check --github $1 --base $2 >&2 && keyspread check --github $3 $4 >&2")
	const commit = "git add topics; git -c user.name=test -c user.email=test@example.com commit -qm change; "
	dir := exampleDirectory(t, guide)
	writeFile(t, filepath.Join(dir, "audit.yaml"), "{topic: audit, client: java, partitions: 3}")
	shell(t, dir, "git init -q; mkdir topics; cp orders.yaml audit.yaml topics; "+commit)
	shell(t, dir, "keyspread merge example:flights -o sample.json")
	for _, c := range []struct{ change, exit string }{
		{"sed 's/partitions: 12/partitions: 24/' orders.yaml > topics/orders.yaml", "0\n"},
		{"sed 's/partitions: 12/partitions: 42/' orders.yaml > topics/orders.yaml", "3\n"},
		{"rm topics/orders.yaml", "3\n"},
	} {
		got := shell(t, dir, c.change+"; "+commit+"set +e; export GITHUB_STEP_SUMMARY=summary.md; "+steps+"; echo $?")
		if got != c.exit {
			t.Errorf("%s: exit code %q, want %q", c.change, got, c.exit)
		}
	}
}
