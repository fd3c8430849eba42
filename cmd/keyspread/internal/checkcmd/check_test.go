package checkcmd

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
)

const balanced = "{topic: orders, client: java, partitions: 2, maxImbalance: 1.5}"

func newRequest(t *testing.T, stdin string, args ...string) *Request {
	source, _ := cmdtest.Reader(t, stdin)
	return &Request{Source: source, Args: args}
}

func TestScenarioIsASample(t *testing.T) {
	first, second := cmdtest.File(t, "a.yaml", balanced), cmdtest.File(t, "b.yaml", balanced)
	sample := cmdtest.File(t, "c.yaml", "workload: {rate: 1/s}")
	o := newRequest(t, "", first, sample, second)
	assert.NilError(t, o.sortArgs())
	assert.DeepEqual(t, o.sources.Paths, []string{first, second})
	assert.Equal(t, o.sample, sample)
	assert.ErrorContains(t, newRequest(t, "", first, sample, "keys.csv").sortArgs(), "keys.csv")
}

func TestSampleDecides(t *testing.T) {
	for sample, want := range map[string]bool{"uniform,keys=200": true, "-": false} {
		o := newRequest(t, "key,count\nbot,9000\nuser,10\n", cmdtest.File(t, "a.yaml", balanced), sample)
		got, err := o.Run(t.Context())
		assert.NilError(t, err)
		assert.Equal(t, got.Verdicts[0].Passed, want, sample)
	}
}

// A gate that checks nothing would always pass.
func TestRulesNeedASample(t *testing.T) {
	_, err := newRequest(t, "", cmdtest.File(t, "a.yaml", balanced)).Run(t.Context())
	assert.ErrorContains(t, err, "--base")
}
