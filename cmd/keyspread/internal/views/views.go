// Package views turns the result of each command into a [reports.Document].
//
// A view is a pure function of its result.
package views

import (
	"github.com/keyspread/keyspread/reports"
)

func schema(kind string) string { return "keyspread/" + kind + "/v1" }

// An Entry describes a built-in scenario or strategy.
type Entry struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// Catalog lists built-in scenarios and strategies.
func Catalog(scenarios, strategies []Entry) *reports.Document {
	var csv reports.Table
	d := &reports.Document{Rows: csv.Each, Result: map[string][]Entry{"scenarios": scenarios, "strategies": strategies}}
	add := func(kind string, entries []Entry) {
		t := d.Table("")
		for _, e := range entries {
			t.Add(text(kind, e.Name), text("description", e.Text))
			csv.Add(text("kind", kind), text("name", e.Name), text("about", e.Text))
		}
	}
	add("scenario", scenarios)
	add("strategy", strategies)
	return d
}
