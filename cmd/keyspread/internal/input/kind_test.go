package input

import (
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"
)

func TestTheStartOfAFileShowsItsKind(t *testing.T) {
	const setup = `{"schema": "keyspread/setup/v1", "command": "simulate"}`
	for start, want := range map[string]Kind{
		"key,count\nworkload,5\n":                                                 File,
		`{"schema": "keyspread/profile/v1", "keys": []}`:                          File,
		`{"key": "a", "setup": "quick"}`:                                          File,
		`{"schema": "keyspread/plan/v1"}` + "\n" + `{"key": 1}`:                   File,
		"name: a\nworkload:\n  rate: 5/s\n":                                       Scenario,
		`{"name": "a", "workload": {"rate": "5/s"}}`:                              Scenario,
		`{"setup": ` + setup + `, "schema": "keyspread/plan/v1", "plans": [{"cho`: Plan,
		`{"findings": [], "setup": ` + setup + `, "comparisons": []}`:             SavedSetup,
		setup: SavedSetup,
	} {
		assert.Check(t, is.Equal(kindOf([]byte(start)), want), start)
	}
}
