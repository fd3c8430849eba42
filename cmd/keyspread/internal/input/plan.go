package input

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// A planHeader holds the fields of a plan file that say what it is, and what it was made from.
type planHeader struct {
	Schema string
	Source *contract.PlanInput
}

// readPlanHeader reads the first JSON value of a file. It returns the zero value if there is none.
func readPlanHeader(path string) (h planHeader) {
	if !IsFile(path) {
		return h
	}
	if file, err := os.Open(path); err == nil {
		defer file.Close()
		_ = json.NewDecoder(file).Decode(&h) // The reader of whatever else the file is reports its errors.
	}
	return h
}

// IsPlan reports whether a file is a saved plan.
func IsPlan(path string) bool {
	return filepath.Ext(path) == ".json" && strings.HasPrefix(readPlanHeader(path).Schema, "keyspread/plan/")
}

// ReadPlan reads a file that plan has written. Its Advice is not nil.
func (r *Reader) ReadPlan(ctx context.Context, path string) (*contract.Contract, error) {
	contracts, err := ReadFile(ctx, r, path, contract.Parse)
	if err != nil {
		return nil, ConfigError(err)
	}
	saved := contracts[0]
	if saved.Advice() == nil {
		return nil, exit.Usagef("%s is not a whole plan; make one with keyspread plan -o plan.json", path)
	}
	if r.options.Files.Resolve != nil { // The encoding may need a schema.
		if saved.KeyEncoding, err = r.options.Files.Resolve(saved.KeyEncoding); err != nil {
			return nil, exit.Usagef("%s: %w", path, err)
		}
	}
	return saved, nil
}

// SavedFlags select the records of an input and their fields. They hold no secrets, unlike those for a connection.
var SavedFlags = []string{
	"input-format", "columns", "key", "tenant", "null-marker", "totals", "coverage", "skip-bad", "key-schema",
	"value-schema", "since", "until", "sample",
}

// PlannedFlags returns the values that a plan has for SavedFlags. An edited file cannot set others, such as --output.
func PlannedFlags(planPath string) map[string]string {
	flags := cmp.Or(readPlanHeader(planPath).Source, new(contract.PlanInput)).Flags
	maps.DeleteFunc(flags, func(name, _ string) bool { return !slices.Contains(SavedFlags, name) })
	return flags
}

// PlannedFields returns the saved flags of a plan that also select the fields of a later input. Values may be empty.
// A plan for the column customer must not be judged by the column key. An input of another kind has other fields.
func PlannedFields(planPath, later string) map[string]string {
	source := readPlanHeader(planPath).Source
	if source == nil || IsTopic(source.Path) != IsTopic(later) || IsGenerated(source.Path) != IsGenerated(later) {
		return nil
	}
	flags := map[string]string{}
	for _, name := range []string{"key", "tenant", "columns", "null-marker"} {
		flags[name] = source.Flags[name]
	}
	if filepath.Base(later) == filepath.Base(source.Path) { // Another export can list more keys, or all of them.
		flags["coverage"] = source.Flags["coverage"]
	}
	planned, err := traffic.ParseKeySpace(source.Path)
	described, _ := traffic.ParseKeySpace(later)
	if err == nil && described.Tenants.Count > 0 && described.Key != planned.Key { // The two imply different keys.
		flags["key"] = cmp.Or(flags["key"], planned.Key, traffic.ByUser)
	}
	if IsTopic(later) { // The steps have made the planned field the key of the records.
		delete(flags, "key")
	}
	// The partitions from before the plan may have been ignored, but the later ones show whether it is deployed.
	columns := slices.DeleteFunc(strings.Split(flags["columns"], ","), func(c string) bool { return c == "partition=-" })
	flags["columns"] = strings.Join(columns, ",")
	return flags
}

// PlannedPath returns the path of the input from which a plan was made, or "" for a plan that had no input. If that
// input cannot be read again, the result is a usage error.
func PlannedPath(planPath string) (string, error) {
	source := readPlanHeader(planPath).Source
	if source == nil {
		return "", nil
	}
	path := findSource(planPath, source.Path)
	if path == "" {
		return "", exit.Usagef("%s was made from %s, which cannot be read again; give the input after the plan, "+
			"as in %s keys.csv", planPath, cmp.Or(Name(source.Path), "standard input"),
			words.ShellQuote(planPath))
	}
	return path, nil
}

// CheckPlanMeasures adds a blocker if an unused column of sizes or durations reverses the verdict on a saved plan.
func (in *Result) CheckPlanMeasures(ctx context.Context, saved *plan.Advice) error {
	if !in.HasUnusedMeasures() {
		return nil
	}
	found, err := in.CheckMeasures(ctx, formats.SetupOf(saved, saved.LaterRate(in.Traffic, in.Topic)))
	in.Traffic.Findings = append(in.Traffic.Findings, found...)
	in.AllFindings = append(in.AllFindings, found...)
	return err
}

// findSource returns the path of a plan's input, or "" if it is gone. A plan that went to standard output did not know
// its own directory, and names its input relative to the working directory.
func findSource(planPath, source string) string {
	switch beside := filepath.Join(filepath.Dir(planPath), source); {
	case IsTopic(source), traffic.IsKeySpace(source), strings.HasPrefix(source, scenario.ExamplePrefix),
		slices.Contains(BuiltIn.Names, source):
		return source
	case !filepath.IsAbs(source) && IsFile(beside):
		return beside
	case IsFile(source):
		return source
	}
	return ""
}
