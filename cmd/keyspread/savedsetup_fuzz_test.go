package main

import (
	"encoding/json"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
)

// A setup that is accepted has the schema, and opens again after it is saved.
func FuzzReadSetup(f *testing.F) {
	const setup = `{"schema":"keyspread/setup/v1","command":"plan","arguments":["keys=10"],"flags":{"rate":"1k/s","set":["a","b"],"runs":2}}`
	f.Add(setup)
	f.Add("\ufeff" + `{"setup":` + setup + "}")
	f.Fuzz(func(t *testing.T, text string) {
		saved, err := readSetup(strings.NewReader(text), "setup.json")
		if err != nil {
			assert.ErrorContains(t, err, "setup.json")
			return
		}
		assert.Equal(t, saved.Schema, input.SetupSchema)
		again, err := json.Marshal(saved)
		assert.NilError(t, err)
		_, err = readSetup(strings.NewReader(string(again)), "setup.json")
		assert.NilError(t, err)
	})
}
