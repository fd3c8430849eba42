package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// TestJSONIsStable holds the public JSON of the commands to the recordings in testdata/json. The output may gain fields and
// rows, and may reword its prose. It may not lose or rename a field, lose a row, or change a figure.
//
// Scripts read this JSON, so -update leaves the recordings alone. If a change is intended, edit the recording by hand, and say
// so in the changelog. A recording has only the first and the last row of a long list, and "*" in the place of prose.
func TestJSONIsStable(t *testing.T) {
	testmode.SkipUnlessLong(t)
	paths, err := filepath.Glob("testdata/json/*.json")
	assert.NilError(t, err)
	assert.Assert(t, len(paths) >= 20)
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".json"), func(t *testing.T) {
			t.Parallel()
			var recorded struct {
				Command string
				Exit    int
				Output  any
			}
			assert.NilError(t, json.Unmarshal([]byte(readText(t, path)), &recorded))
			args := strings.Fields(recorded.Command + " --format json")
			var stdout, stderr bytes.Buffer
			exit := run(t.Context(), args, strings.NewReader(""), &stdout, &stderr)
			assert.Equal(t, exit, recorded.Exit, stderr.String())
			var output any
			assert.NilError(t, json.Unmarshal(stdout.Bytes(), &output))
			for _, change := range jsonChanges("", recorded.Output, output) {
				t.Error(change)
			}
		})
	}
}

// jsonChanges lists what a decoded value has lost or changed since it was recorded.
func jsonChanges(path string, recorded, got any) []string {
	const tolerance = 1e-9 // The recordings have ten digits, and processors differ in the last bits.
	switch recorded := recorded.(type) {
	case map[string]any:
		if got, ok := got.(map[string]any); ok {
			return fieldChanges(path, recorded, got)
		}
	case []any:
		if got, ok := got.([]any); ok {
			return listChanges(path, recorded, got)
		}
	case float64:
		if got, ok := got.(float64); ok && scalar.EqualWithinAbsOrRel(recorded, got, tolerance*tolerance, tolerance) {
			return nil
		}
	default:
		if recorded == "*" || recorded == got {
			return nil
		}
	}
	return []string{fmt.Sprintf("%s is %v, and was %v", path, got, recorded)}
}

func fieldChanges(path string, recorded, got map[string]any) (changes []string) {
	for _, name := range slices.Sorted(maps.Keys(recorded)) {
		if value, ok := got[name]; ok {
			changes = append(changes, jsonChanges(path+"."+name, recorded[name], value)...)
		} else {
			changes = append(changes, path+"."+name+" is missing")
		}
	}
	return changes
}

// listChanges compares a list of plain values by position. In a list of objects, each recorded row is compared with the most
// similar row after the previous one, so that new rows can come in between. Only the findings may also change their order.
func listChanges(path string, recorded, got []any) (changes []string) {
	isRow := func(item any) bool { _, ok := item.(map[string]any); return ok }
	if !slices.ContainsFunc(slices.Concat(recorded, got), isRow) && len(got) != len(recorded) {
		return []string{fmt.Sprintf("%s is %v, and was %v", path, got, recorded)}
	}
	for i, row := range recorded {
		rowPath := fmt.Sprintf("%s[%d]", path, i)
		if len(got) == 0 {
			return append(changes, rowPath+" is missing")
		}
		match, fewest := mostSimilar(rowPath, row, got)
		changes = append(changes, fewest...)
		if !strings.HasSuffix(path, ".findings") {
			got = got[match+1:]
		}
	}
	return changes
}

// mostSimilar returns the index of the first row with the fewest changes, and those changes.
func mostSimilar(path string, recorded any, rows []any) (index int, fewest []string) {
	for i, row := range rows {
		if changes := jsonChanges(path, recorded, row); i == 0 || len(changes) < len(fewest) {
			index, fewest = i, changes
		}
	}
	return index, fewest
}

func TestJSONChanges(t *testing.T) {
	const recorded = `{"text": "*", "loads": [1, 2], "plans": [{"choice": "a", "load": 0.5}, {"choice": "b", "load": 0.7}]}`
	for _, c := range []struct {
		old, new string
		allowed  bool
	}{
		{`"*"`, `"Other words."`, true},
		{`"loads"`, `"new": 1, "loads"`, true},
		{`{"choice": "b"`, `{"choice": "new", "load": 0.7}, {"choice": "b"`, true},
		{`"text"`, `"prose"`, false},
		{`0.7`, `0.700001`, false},
		{`0.7`, `"0.7"`, false},
		{`[1, 2]`, `[2, 1]`, false},
		{`[1, 2]`, `[1, 2, 3]`, false},
		{`"load": 0.5`, `"utilisation": 0.5`, false},
		{`, {"choice": "b", "load": 0.7}`, ``, false},
		{`"a", "load": 0.5}, {"choice": "b", "load": 0.7`, `"b", "load": 0.7}, {"choice": "a", "load": 0.5`, false},
	} {
		var before, after any
		assert.NilError(t, json.Unmarshal([]byte(recorded), &before))
		assert.NilError(t, json.Unmarshal([]byte(strings.Replace(recorded, c.old, c.new, 1)), &after))
		changes := jsonChanges("", before, after)
		assert.Check(t, (changes == nil) == c.allowed, "%s to %s: %v", c.old, c.new, changes)
	}
}
