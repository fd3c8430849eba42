// Package keyspread_test checks the import rules between the packages.
package keyspread_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

const module = "github.com/keyspread/keyspread/"

// The patterns in these rules match whole import paths, without the module prefix.
var (
	// allowedImporters restricts who may import a package directly.
	allowedImporters = map[string]string{
		`github.com/urfave/cli/.*`:              `cmd/.*`,
		`gonum.org/v1/plot.*`:                   `reports/figures`,
		`github.com/twmb/franz-go/.*`:           `partition/deploy|bench/kafka.*|bench/consumer(/deadletter/headers|/examples/.*)?`,
		`github.com/(twmb/avro|bufbuild/.*)`:    `bench/kafka/serde`,
		`github.com/parquet-go/.*`:              `bench/ingest.*`,
		`github.com/goccy/go-yaml.*`:            `bench/config`,
		`github.com/jackc/pgx/.*`:               `bench/(consumer/dedup/postgres|kafka/redrive|internal/testserver)`,
		`github.com/redis/rueidis`:              `bench/consumer/dedup/redis|bench/servertest`,
		`bench/consumer/dedup/(redis|postgres)`: `bench/kafka/redrive`,
		`go.etcd.io/bbolt.*`:                    `bench/consumer/dedup/bolt`,
		`bench/testseed`:                        `bench/consumer/dedup/storetest`,
		`bench/servertest`:                      `bench/servertest`,
		`github.com/hashicorp/.*`:               `bench/contract`,
		`github.com/aws/.*`:                     `bench/kafka`,
		`reports.*`:                             `(cmd|reports)/.*`,
		`bench.*`:                               `(cmd|reports|bench).*`,
	}
	// allowedDependencies restricts which packages of this module a package may depend on, even indirectly.
	allowedDependencies = map[string]string{
		`reports|reports/figures`:   `reports|partition|bench/(units|finding)`,
		`reports/html`:              `reports|reports/figures|partition|bench/(units|finding)`,
		`bench/traffic`:             `partition|salting/(hotkeys|internal/.*)|bench/(units|finding|internal/.*)`,
		`bench/consumer.*`:          `bench/(consumer.*|units|config|testseed|internal/.*)`,
		`bench/consumer/dedup.*`:    `bench/(consumer/dedup.*|units|testseed|internal/.*)`,
		`bench/consumer/deadletter`: `bench/(consumer/dedup|units)`,
	}
	// Only tests, examples and other programs may link an embedded database or a test server.
	neverImported = `bench/consumer/dedup/bolt|bench/servertest`
)

func matches(pattern, path string) bool {
	return regexp.MustCompile("^(" + pattern + ")$").MatchString(strings.TrimPrefix(path, module))
}

func TestImports(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{.ImportPath}};{{join .Imports " "}};{{join .Deps " "}}`, "./...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	applied := map[string]bool{}
	for line := range strings.Lines(string(out)) {
		fields := strings.Split(line, ";")
		pkg := fields[0]
		for imported := range strings.FieldsSeq(fields[1]) {
			if matches(neverImported, imported) && !matches(`bench/consumer/examples/.*`, pkg) {
				t.Errorf("%s imports %s outside a test", pkg, imported)
			}
			for pattern, importers := range allowedImporters {
				if !matches(pattern, imported) {
					continue
				}
				applied[pattern] = true
				if !matches(importers, pkg) {
					t.Errorf("%s imports %s, which only %s may import", pkg, imported, importers)
				}
			}
		}
		for pattern, allowed := range allowedDependencies {
			if !matches(pattern, pkg) {
				continue
			}
			applied[pattern] = true
			for dependency := range strings.FieldsSeq(fields[2]) {
				if strings.HasPrefix(dependency, module) && !matches(allowed, dependency) {
					t.Errorf("%s depends on %s, but may depend only on %s", pkg, dependency, allowed)
				}
			}
		}
	}
	if len(applied) != len(allowedImporters)+len(allowedDependencies) {
		t.Errorf("a rule matches no package; these do match: %v", applied)
	}
}

// Without package testseed, rapid draws a new seed in every run.
func TestSeedsAreFixed(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{.ImportPath}} {{.TestImports}} {{.XTestImports}}`, "./...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for line := range strings.Lines(string(out)) {
		pkg, imports, _ := strings.Cut(line, " ")
		if strings.Contains(imports, "pgregory.net/rapid") && !strings.Contains(imports, module+"bench/testseed") {
			t.Errorf("the tests of %s must import bench/testseed", pkg)
		}
	}
}
