package comparecmd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
)

const repository = "../../../.."

func listOf(t *testing.T, text string) (*gateList, error) {
	return findList(filepath.Dir(cmdtest.File(t, ListName, text)), "cart/total/")
}

// The gate checks the names of sub-benchmarks too, but a change can be merged without it.
func TestOurListNamesExistingBenchmarks(t *testing.T) {
	list, err := findList(repository, "")
	assert.NilError(t, err)
	var gated []string
	for _, e := range list.Benchmarks {
		files, _ := filepath.Glob(filepath.Join(repository, e.Package, "*_test.go"))
		before := len(gated)
		for _, file := range files {
			source, err := os.ReadFile(file)
			assert.NilError(t, err)
			for _, match := range benchmarkFunction.FindAllStringSubmatch(string(source), -1) {
				if selectsFunction(e.Bench, match[1]) {
					gated = append(gated, match[1])
				}
			}
		}
		assert.Check(t, len(gated) > before, "%+v matches nothing", e)
	}
	for _, promised := range []string{"BenchmarkStrategy", "BenchmarkMurmur2", "BenchmarkRoute", "BenchmarkDedup"} {
		assert.Check(t, slices.Contains(gated, promised), "the README says that the gate has %s", promised)
	}
}

func TestTheListOfTheGuide(t *testing.T) {
	guide, err := os.ReadFile("../../guides/ci.md")
	assert.NilError(t, err)
	var text string
	for _, block := range strings.Split(string(guide), "```yaml\n# "+ListName)[1:] {
		yaml, _, _ := strings.Cut(block, "```")
		text += yaml
	}
	list, err := listOf(t, text)
	assert.NilError(t, err)
	assert.Equal(t, list.selections()[0].pattern, ".")
	fewerSalts := list.Accepted[0]
	assert.Check(t, fewerSalts.covers(benchmark{name: "Strategy/workload=zipf/strategy=salted-2"}, "utilisation"))
	assert.Check(t, !fewerSalts.covers(benchmark{name: "Strategy/workload=zipf/strategy=salted-2"}, "split-share"))
	assert.Check(t, !fewerSalts.covers(benchmark{name: "Strategy/workload=zipf/strategy=isolated-2"}, "imbalance"))
}

func TestAnAcceptanceUnderstandsEverySpelling(t *testing.T) {
	work := benchmark{"example.com/shop/cart", "Work-2"}
	for name, want := range map[string]bool{"^Work$": true, "BenchmarkWork": true, "shop/cart/Work-2": true, "tax/Work": false} {
		for _, metric := range []string{"allocs", "allocations", "allocs/op"} {
			assert.Equal(t, acceptance{Name: name, Metrics: []string{metric}}.covers(work, allocsMetric), want, "%s %s", name, metric)
		}
	}
}

func TestAModuleDoesNotInheritAList(t *testing.T) {
	root := filepath.Dir(cmdtest.File(t, ListName, "benchmarks: [{package: ./cart}]"))
	assert.NilError(t, os.Mkdir(filepath.Join(root, "tools"), 0o755))
	assert.NilError(t, os.WriteFile(filepath.Join(root, "tools", "go.mod"), nil, 0o644))
	list, err := findList(root, "tools/lint/")
	assert.NilError(t, err)
	assert.Check(t, list.Benchmarks == nil)
}

func TestMistakesInAList(t *testing.T) {
	for text, want := range map[string]string{
		"benchmarks: [{package: ./a, bench: 'A('}]":                "benchmarks[0].bench",
		"benchmarks: [{pakage: ./a}]":                              "package",
		"accepted: [{name: A, metrics: [time]}]":                   "because",
		"accepted: [{name: A, metrics: [], because: b}]":           "accepted[0].metrics",
		"accepted: [{name: '*', metrics: [time], because: speed}]": "accepted[0].name",
	} {
		_, err := listOf(t, text)
		assert.ErrorContains(t, err, want)
	}
}
