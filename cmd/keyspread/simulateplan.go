package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/partition"
)

// A planHeader holds the fields of a plan file that say what it is, and what it was made from.
type planHeader struct {
	Schema string
	Source *views.Source
}

// readPlanHeader reads the first JSON value of a file. It returns the zero value if there is none.
func readPlanHeader(path string) (h planHeader) {
	if !isFile(path) {
		return h
	}
	if file, err := os.Open(path); err == nil {
		defer file.Close()
		_ = json.NewDecoder(file).Decode(&h) // The reader of whatever else the file is reports its errors.
	}
	return h
}

func isPlanFile(path string) bool {
	return filepath.Ext(path) == ".json" && strings.HasPrefix(readPlanHeader(path).Schema, "keyspread/plan/")
}

// loadPlan returns the experiment of a saved plan as scenarios, so that --set and --sweep apply to it.
func (o *simulateOptions) loadPlan(r *runner) ([]*scenario.Scenario, error) {
	path := r.args[0]
	switch {
	case len(r.args) > 2:
		return nil, exit.Usagef("give a plan and at most one INPUT, not %d", len(r.args)-1)
	case setsTraffic(r):
		return nil, exit.Usagef("%s is a plan, which has its own rates and group; change them with --set, "+
			"as in --set workload.rate=8000/s --set consumers.count=6", path)
	}
	saved, err := r.readSavedPlan(path)
	if err != nil {
		return nil, err
	}
	advice := saved.Advice()
	topic := partition.Topic{Client: saved.Client, Encoding: saved.KeyEncoding}
	source, t, err := r.readPlannedInput(path, saved)
	if err != nil {
		return nil, err
	}
	e, err := advice.Experiment(t, topic)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	s := scenario.Describe(saved.Topic, source, e.Experiment)
	if e.OneWindow {
		o.Focus = e.Focus
	}
	s.Question = fmt.Sprintf("How does the plan (%s) run?", advice.Plans[0].Choice)
	return o.sweep(r, s, o.Options, e.Traffic)
}

// readPlannedInput reads the second argument or, without one, the input from which a plan was made. The traffic is nil
// for a plan that had no input.
func (r *runner) readPlannedInput(planPath string, saved *contract.Contract) (path string, _ *traffic.Traffic, _ error) {
	source := readPlanHeader(planPath).Source
	switch {
	case len(r.args) > 1:
		path = r.args[1]
	case source == nil:
		return "keys", nil, nil
	default:
		if path = findSource(planPath, source.Path); path == "" {
			return "", nil, exit.Usagef("%s was made from %s, which cannot be read again; give the input, as in "+
				"keyspread simulate %s keys.csv", planPath, cmp.Or(inputName(source.Path), "standard input"), input.ShellQuote(planPath))
		}
	}
	if source != nil && !r.isSet(sourceFlags...) {
		flags := maps.Clone(source.Flags)
		maps.DeleteFunc(flags, func(name, _ string) bool { return !slices.Contains(sourceFlags, name) }) // Such as --output.
		if err := r.setFlags(flags); err != nil {
			return "", nil, err
		}
	}
	r.detail = traffic.HeavyKeys
	r.seed = 1                      // The plan has drawn synthetic keys with this seed.
	r.input.Columns.Partition = "-" // The plan says where records go, whatever partitions they are on now.
	in, err := r.readKeys(path, input.Settings{Clients: []*partition.Client{saved.Client}, Encoding: &saved.KeyEncoding}, input.Rows)
	if err != nil {
		return "", nil, err
	}
	return path, in.Traffic, saved.StripSalts(in)
}

// findSource returns the path of a plan's input, or "" if it is gone. A plan that went to standard output did not know
// its own directory, and names its input relative to the working directory.
func findSource(planPath, source string) string {
	switch beside := filepath.Join(filepath.Dir(planPath), source); {
	case isTopic(source), traffic.IsKeySpace(source), strings.HasPrefix(source, scenario.ExamplePrefix),
		slices.Contains(builtIn.names, source):
		return source
	case !filepath.IsAbs(source) && isFile(beside):
		return beside
	case isFile(source):
		return source
	}
	return ""
}
