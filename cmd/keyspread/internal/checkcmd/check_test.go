package checkcmd

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
)

func tempFile(t *testing.T, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	assert.NilError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

const balanced = "{topic: orders, client: java, partitions: 2, maxImbalance: 1.5}"

func newRequest(stdin string) *Request {
	return &Request{Source: &input.Reader{Stdin: strings.NewReader(stdin), Console: ui.NewConsole(io.Discard, "")}}
}

func TestScenarioIsASample(t *testing.T) {
	first, second := tempFile(t, "a.yaml", balanced), tempFile(t, "b.yaml", balanced)
	sample := tempFile(t, "c.yaml", "workload: {rate: 1/s}")
	o := newRequest("")
	assert.NilError(t, o.SetPaths([]string{first, sample, second}))
	assert.DeepEqual(t, o.Contracts.Paths, []string{first, second})
	assert.Equal(t, o.Sample, sample)
	assert.ErrorContains(t, newRequest("").SetPaths([]string{first, sample, "keys.csv"}), "keys.csv")
}

func TestSampleDecides(t *testing.T) {
	for sample, want := range map[string]bool{"uniform,keys=200": true, "-": false} {
		o := newRequest("key,count\nbot,9000\nuser,10\n")
		assert.NilError(t, o.SetPaths([]string{tempFile(t, "a.yaml", balanced), sample}))
		assert.NilError(t, o.ReadContracts(t.Context()))
		got, err := o.Run(t.Context())
		assert.NilError(t, err)
		assert.Equal(t, got.Verdicts[0].Passed, want, sample)
	}
}

// A gate that checks nothing would always pass.
func TestRulesNeedASample(t *testing.T) {
	o := newRequest("")
	assert.NilError(t, o.SetPaths([]string{tempFile(t, "a.yaml", balanced)}))
	assert.ErrorContains(t, o.ReadContracts(t.Context()), "--base")
}
