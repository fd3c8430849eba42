package comparecmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// ListName is the name of the file in which a repository lists its gated benchmarks.
const ListName = ".keyspread-benchmarks.yaml"

// A gateList says which benchmarks guard a repository, and which regressions its team has accepted.
type gateList struct {
	Benchmarks []listEntry  `json:"benchmarks,omitempty"` // none means all
	Accepted   []acceptance `json:"accepted,omitempty"`

	dir    string // of the file, from the top of the repository, with slashes
	source *config.Document
}

// A listEntry has the arguments of one go test -bench.
type listEntry struct {
	Package string `json:"package" jsonschema:"minLength=1,example=./consumer"` // relative to the list
	Bench   string `json:"bench,omitempty"`                                     // all by default
}

// Check implements [config.Checker].
func (e listEntry) Check() error { return checkRegexp("bench", e.Bench) }

// An acceptance lets some metrics of some benchmarks get worse.
type acceptance struct {
	Name    string   `json:"name" jsonschema:"minLength=1,example=strategy=salted"` // a regular expression
	Metrics []string `json:"metrics" jsonschema:"minItems=1"`                       // as the output names them, or by their units
	Because string   `json:"because" jsonschema:"minLength=1"`
}

// Check implements [config.Checker].
func (a acceptance) Check() error { return checkRegexp("name", a.Name) }

func checkRegexp(field, pattern string) error {
	if _, err := regexp.Compile(pattern); err != nil {
		return finding.Invalid(field, "write it like 'Encode|Decode'", "%v", err)
	}
	return nil
}

// covers reports whether a metric of a benchmark may get worse. The pattern sees the name as the output has it, and as the
// source has it. It need not have the core count at the end, which differs between machines.
func (a acceptance) covers(b benchmark, metric string) bool {
	label, _ := describeMetric(metric)
	unit := map[string]string{timeMetric: "ns/op", allocsMetric: "allocs/op", bytesMetric: "B/op"}[metric]
	if !slices.ContainsFunc(a.Metrics, func(m string) bool { return m == metric || m == label || m == unit }) {
		return false
	}
	pattern := regexp.MustCompile(a.Name)
	matches := func(name string) bool {
		return pattern.MatchString(name) || pattern.MatchString(procsSuffix.ReplaceAllString(name, ""))
	}
	return matches(b.name) || matches("Benchmark"+b.name) || matches(path.Join(b.pkg, b.name))
}

// findList returns the list of the directory dir in a repository, or else that of the nearest directory above within the
// same module. It returns an empty list if there is none.
func findList(root, dir string) (*gateList, error) {
	for dir = path.Clean(dir); ; dir = path.Dir(dir) {
		list, err := readList(root, dir)
		if !errors.Is(err, fs.ErrNotExist) {
			return list, err
		}
		if _, err := os.Stat(filepath.Join(root, dir, "go.mod")); err == nil || dir == "." {
			return new(gateList), nil
		}
	}
}

func readList(root, dir string) (*gateList, error) {
	file, err := os.Open(filepath.Join(root, dir, ListName))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	list, source, err := config.Load(file, path.Join(dir, ListName), gateList{})
	if err != nil {
		return nil, err
	}
	list.dir, list.source = dir, source
	return list, nil
}

// addedSince returns the acceptances that the list in another copy of the repository lacks. Once a change is merged, its
// acceptances are part of the base, so they cannot excuse a later regression.
func (l *gateList) addedSince(root string) []acceptance {
	earlier, err := readList(root, l.dir)
	if err != nil { // The change adds the list, or repairs it.
		return l.Accepted
	}
	return slices.DeleteFunc(slices.Clone(l.Accepted), func(a acceptance) bool {
		return slices.ContainsFunc(earlier.Accepted, func(old acceptance) bool { return reflect.DeepEqual(a, old) })
	})
}

// selections returns what the list selects. A renamed benchmark must not drop out of the gate unnoticed, so each entry
// has to match on its own.
func (l *gateList) selections() (all []selection) {
	for i, e := range l.Benchmarks {
		s := selection{packages: []string{e.Package}, pattern: cmp.Or(e.Bench, ".")}
		s.unmatched = l.source.ErrorAt(config.Item("benchmarks", i),
			fmt.Sprintf("no benchmark in %s matches %q", e.Package, s.pattern), "correct this entry, or remove it")
		all = append(all, s)
	}
	return all
}
