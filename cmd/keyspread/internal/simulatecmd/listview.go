// Package views turns the result of each command into a [reports.Document].
//
// A view is a pure function of its result.
package simulatecmd

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/reports"
)

// An Entry describes a built-in scenario or strategy.
type Entry struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// ListView lists built-in scenarios and strategies.
func ListView(scenarios, strategies []Entry) *reports.Document {
	var csv reports.Table
	d := &reports.Document{Rows: csv.Each, Result: map[string][]Entry{"scenarios": scenarios, "strategies": strategies}}
	add := func(kind string, entries []Entry) {
		t := d.Table("")
		for _, e := range entries {
			t.Add(cell.Text(kind, e.Name), cell.Text("description", e.Text))
			csv.Add(cell.Text("kind", kind), cell.Text("name", e.Name), cell.Text("about", e.Text))
		}
	}
	add("scenario", scenarios)
	add("strategy", strategies)
	return d
}
