package document

import (
	"encoding/json"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
)

func assumingDocument() *Document {
	d := &Document{Summary: []string{"Go."}, Method: Simulated, Next: "Next: stop.", Result: map[string]int{"a": 1}}
	d.Assumptions = []Assumption{
		{finding.Assumption{Setting: finding.Assignor, Name: "range", Minor: true}, "the range assignor", ""},
		{finding.Assumption{Setting: finding.Partitions, Value: 12}, "12 partitions", "-p"},
	}
	d.Legend = []Term{{"Load", "against the capacity"}}
	t := d.Table("")
	for _, load := range []float64{1.8, 0.86, 0.05} {
		t.Add(Cell{Column: "Load", Value: load, Unit: units.KindShare}.Judged(ToneOf(load, 0.8)))
	}
	return d
}

func TestScreenEndsWithTheLegendAndTheAssumptions(t *testing.T) {
	assert.Equal(t, encode(t, Text, assumingDocument()), `Go.

  Load
✗ 180%
!  86%
✓ 5.0%

Load        against the capacity

Simulated, assuming  To change it
  12 partitions      -p

Next: stop.
`)
}

func TestOnlyVerboseOutputHasMinorAssumptions(t *testing.T) {
	for _, format := range []Format{Text, Markdown} {
		d := assumingDocument()
		assert.Check(t, strings.Contains(encode(t, format, d), "12 partitions"))
		assert.Check(t, !strings.Contains(encode(t, format, d), "range"))
		d.Verbose = true
		assert.Check(t, strings.Contains(encode(t, format, d), "range"))
	}
}

func TestJSONHasAllAssumptions(t *testing.T) {
	var got struct{ Assumptions []map[string]any }
	assert.NilError(t, json.Unmarshal([]byte(encode(t, JSON, assumingDocument())), &got))
	assert.DeepEqual(t, got.Assumptions, []map[string]any{
		{"setting": "assignor", "name": "range", "minor": true, "text": "the range assignor"},
		{"setting": "partitions", "value": 12.0, "text": "12 partitions", "change": "-p"},
	})
}
