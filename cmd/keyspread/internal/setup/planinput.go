package setup

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// This file reads the input of a saved plan again, or a later one in the same way.

// FieldFlags select the records of an input and their fields, and a plan saves them. They hold no secrets, unlike those for a
// connection.
var FieldFlags = []string{
	"input-format", "columns", "key", "tenant", "null-marker", "totals", "coverage", "skip-bad", "key-schema",
	"value-schema", "since", "until", "sample",
}

// findOwnInput makes the source the input from which the plan was made, if it had one.
func (s *Setup) findOwnInput(ctx context.Context) (err error) {
	made := s.Plan.Input
	if made == nil {
		return nil
	}
	path := input.Named(made.Path).FoundFrom(s.Plan.Name)
	if path == "" {
		return exit.Usagef("%s was made from %s, which cannot be read again; give the input after the plan, "+
			"as in %s keys.csv", s.Plan.Name, cmp.Or(input.Name(made.Path), "standard input"), words.ShellPath(s.Plan.Name))
	}
	s.Source, err = s.Reader.Identify(ctx, path)
	return err
}

// useFields offers the plan's values for the FieldFlags, and derives a Reader that has those that count.
func (s *Setup) useFields() (err error) {
	made := s.Plan.Input
	if made == nil {
		return nil
	}
	planned := made.Flags
	if !s.Plan.OwnInput {
		planned = laterFields(made, s.Source)
	}
	fields, taken := map[string]Value[string]{}, map[string]string{}
	for _, name := range FieldFlags { // An edited file cannot set others, such as --output.
		field := s.Fields[name]
		offer(&field, planned[name], FromPlan)
		if field.Known() {
			fields[name] = field
		}
		if field.Origin != FromPlan {
			continue
		}
		taken[name] = field.V
		if !s.Plan.OwnInput {
			s.Notef("reading with --%s %s, as for %s", name, words.ShellQuote(field.V), s.Plan.Name)
		}
	}
	s.Fields = fields
	if len(taken) == 0 {
		return nil
	}
	if key := taken["key"]; key != "" && s.Purpose == Planning {
		s.Keys = []string{key}
	}
	s.Reader, err = s.WithFields(s.Reader, taken)
	return err
}

// laterFields returns the saved flags of a plan that also select the fields of a later input. Values may be empty.
// A plan for the column customer must not be judged by the column key. An input of another kind has other fields.
func laterFields(made *contract.PlanInput, later input.Source) map[string]string {
	own := input.Named(made.Path)
	if (own.Kind == input.Topic) != (later.Kind == input.Topic) || own.IsGenerated() != later.IsGenerated() {
		return nil
	}
	flags := map[string]string{}
	for _, name := range []string{"key", "tenant", "columns", "null-marker"} {
		flags[name] = made.Flags[name]
	}
	if filepath.Base(later.Path) == filepath.Base(own.Path) { // Another export can list more keys, or all of them.
		flags["coverage"] = made.Flags["coverage"]
	}
	planned, err := traffic.ParseKeySpace(own.Path)
	described, _ := traffic.ParseKeySpace(later.Path)
	if err == nil && described.Tenants.Count > 0 && described.Key != planned.Key { // The two imply different keys.
		flags["key"] = cmp.Or(flags["key"], planned.Key, traffic.ByUser)
	}
	if later.Kind == input.Topic { // The steps have made the planned field the key of the records.
		delete(flags, "key")
	}
	// The partitions from before the plan may have been ignored, but the later ones show whether it is deployed.
	columns := slices.DeleteFunc(strings.Split(flags["columns"], ","), func(c string) bool { return c == "partition=-" })
	flags["columns"] = strings.Join(columns, ",")
	return flags
}
