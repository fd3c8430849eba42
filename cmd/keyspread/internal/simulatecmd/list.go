package simulatecmd

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/reports/document"
)

// An entry describes a built-in scenario or strategy.
type entry struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// List shows the built-in scenarios with their questions, and the built-in strategies.
func List() (*document.Document, error) {
	var scenarios, strategies []entry
	for _, name := range scenario.Examples() {
		content, path, err := scenario.OpenExample(name)
		if err != nil {
			return nil, err
		}
		file, err := scenario.ReadFile(content, path)
		if err != nil {
			return nil, err
		}
		scenarios = append(scenarios, entry{Name: name, Text: file.Question()})
	}
	for _, s := range scenario.Selectable() {
		strategies = append(strategies, entry{Name: s.Name, Text: s.Help})
	}
	return listView(scenarios, strategies), nil
}

func listView(scenarios, strategies []entry) *document.Document {
	var csv document.Table
	d := &document.Document{Rows: csv.Each, Result: map[string][]entry{"scenarios": scenarios, "strategies": strategies}}
	add := func(kind string, entries []entry) {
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
