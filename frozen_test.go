package keyspread_test

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/assert"
)

// frozenList has the format of sha256sum. No flag rewrites it, because a new sum would hide the change that it is there to find.
const frozenList = "testdata/frozen.sha256"

// firstRelease has a sample of every format.
const firstRelease = "51b57908"

// promisedFormats gives each stored format the commit from which it must open, and the place of a sample.
var promisedFormats = []struct{ name, since, dir, file string }{
	{"plan 1", "9a3aa07f", "partition/deploy", "salted.json"},
	{"profile 1", "a2c6dc3e", "cmd/keyspread", "profile.json"},
	{"Spark summary 1", "891576fa", "cmd/keyspread", "spark-topic.json"},
	{"contract", "67c23214", "cmd/keyspread", "contracts.yaml"},
	{"scenario", "a42925a3", "cmd/keyspread", "scenario.yaml"},
	{"benchmark list", "62b1f469", "cmd/keyspread/internal/comparecmd", "benchmarks.yaml"},
	{"journal 1", "2a4de1c3", "cmd/keyspread/internal/redrivecmd", "payments.journal"},
	{"redrive policy", "2a4de1c3", "cmd/keyspread/internal/redrivecmd", "policy.yaml"},
	{"bbolt 2", "d1ed8ee6", "bench/dedup", "claims.db.gz"},
	{"Redis", "d1ed8ee6", "bench/dedup", "claims.redis"},
	{"Postgres", "d1ed8ee6", "bench/dedup", "claims.sql"},
	{"outcome keys", "c1802cba", "bench/consumer/outcome", "entries.json"},
	{"commit metadata 1", "b616c704", "bench/consumer", "metadata.json"},
	{"dead-letter headers", "507c0e84", "bench/consumer/deadletter/headers", "records.json"},
}

// frozenProblems compares the files in all folders testdata/frozen with a list of their sums.
func frozenProblems(t *testing.T, files fs.FS, list string) (problems []string) {
	t.Helper()
	listed := map[string]string{}
	for line := range strings.Lines(list) {
		sum, name, ok := strings.Cut(strings.TrimSuffix(line, "\n"), "  ")
		assert.Assert(t, ok && listed[name] == "", "%s: the line %q is invalid or repeats a file", frozenList, line)
		listed[name] = sum
	}
	assert.NilError(t, fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && strings.HasPrefix(entry.Name(), "."): // Tools keep other checkouts there.
			return fs.SkipDir
		case entry.IsDir() || !strings.Contains("/"+name, "/testdata/frozen/"):
			return nil
		}
		data, err := fs.ReadFile(files, name)
		switch sum := fmt.Sprintf("%x", sha256.Sum256(data)); listed[name] {
		case sum:
		case "":
			problems = append(problems, fmt.Sprintf("%s is not listed: add its SHA-256 to %s", name, frozenList))
		default:
			problems = append(problems, name+" has changed: restore it, and add a new sample instead")
		}
		delete(listed, name)
		return err
	}))
	for _, name := range slices.Sorted(maps.Keys(listed)) {
		problems = append(problems, name+" is missing: restore it")
	}
	return problems
}

func TestFrozenSamplesAreUnchanged(t *testing.T) {
	list, err := os.ReadFile(frozenList)
	assert.NilError(t, err)
	assert.DeepEqual(t, frozenProblems(t, os.DirFS("."), string(list)), []string(nil))
}

func TestFrozenProblemsAreFound(t *testing.T) {
	const dir = "a/testdata/frozen/1/"
	var list string
	for _, name := range []string{"kept", "edited", "deleted"} {
		list += fmt.Sprintf("%x  %s\n", sha256.Sum256([]byte("old")), dir+name)
	}
	files := fstest.MapFS{
		dir + "kept": {Data: []byte("old")}, dir + "edited": {Data: []byte("new")}, dir + ".added": {}, "a/testdata/other": {},
	}
	assert.DeepEqual(t, frozenProblems(t, files, list), []string{
		dir + ".added is not listed: add its SHA-256 to " + frozenList,
		dir + "edited has changed: restore it, and add a new sample instead",
		dir + "deleted is missing: restore it",
	})
}

func TestEveryPromisedFormatIsFrozen(t *testing.T) {
	guide, err := os.ReadFile(".github/CONTRIBUTING.md")
	assert.NilError(t, err)
	for _, format := range promisedFormats {
		for _, commit := range []string{format.since, firstRelease} {
			_, err := os.Stat(path.Join(format.dir, "testdata/frozen", commit, format.file))
			assert.Check(t, err, "%s has no sample of %s", format.name, commit)
		}
		row := fmt.Sprintf("| %s | `%s` | `%s` |", format.name, format.since, format.dir)
		assert.Check(t, strings.Contains(string(guide), row), "CONTRIBUTING.md lacks the row %s", row)
	}
}
