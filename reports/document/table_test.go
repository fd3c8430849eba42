package document

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/units"
)

func TestShareStaysOnItsSideOfTheLimit(t *testing.T) {
	for want, c := range map[string]Cell{
		"80%":             {Value: 0.804},
		"80.4%":           {Value: 0.804, Limit: 0.8},
		"80.2% (75-80.4)": {Value: Interval{Median: 0.802, Low: 0.751, High: 0.804}, Limit: 0.8},
		"75%":             {Value: Interval{Median: 0.752, Low: 0.751, High: 0.753}, Limit: 0.8},
	} {
		c.Unit = units.KindShare
		assert.Check(t, is.Equal(c.String(), want))
	}
	assert.Check(t, is.Equal(Cell{Value: 0.804, Unit: units.KindRatio, Limit: 0.8}.String(), "0.80×"))
}

func TestColumnsShareAHeading(t *testing.T) {
	d := new(Document)
	table := d.Table("a title")
	table.Add(Cell{Column: "row", Value: "a"}, Cell{Column: "keys moved", Value: "1"}.Under("churn", "keys"),
		Cell{Column: "traffic moved", Value: "2"}.Under("churn", "traffic"))
	var text strings.Builder
	assert.NilError(t, Encode(&text, Text, d))
	assert.Equal(t, text.String(), "a title      churn\nrow      keys  traffic\na        1     2\n")

	table.Title = strings.Repeat("x", lineWidth) // Without room for the heading, the columns need their full names.
	assert.NilError(t, Encode(&text, Text, d))
	assert.Check(t, !table.Fits() && strings.Contains(text.String(), "keys moved"))
}

func TestListHasALineForEachItem(t *testing.T) {
	var d Document
	d.Table("").Add(Cell{Column: "Option", Value: "Grow"}, Cell{Column: "Cost", Value: List{"a pause", "more\x1bdisk"}})
	assert.Equal(t, encode(t, Text, &d), "Option  Cost\nGrow    a pause\n        more\\x1bdisk\n")
	assert.Check(t, strings.Contains(encode(t, Markdown, &d), "| Grow | a pause; more"))
}
