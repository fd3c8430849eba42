package figures

import (
	"cmp"
	"fmt"

	"gonum.org/v1/gonum/stat"

	"github.com/keyspread/keyspread/reports/document"
)

// asLoadPanels converts the Loads and the Bars of a chart.
func asLoadPanels(chart *document.Chart) *document.Chart {
	converted := *chart
	add := func(name string, first int, values []float64) *document.LoadPanel {
		panel := &document.LoadPanel{Name: name, X: chart.X.Caption(), Numbered: first == 0}
		for i, value := range values {
			panel.Bars = append(panel.Bars, document.LoadBar{Value: value, Name: fmt.Sprint(chart.X.Label, " ", first+i)})
		}
		converted.LoadPanels = append(converted.LoadPanels, panel)
		return panel
	}
	for _, l := range chart.Loads {
		panel := add(l.Name, l.First, l.Values)
		panel.Follows = l.Follows
		for _, key := range l.Keys {
			bar := &panel.Bars[int(key.X)-l.First]
			bar.Highlighted, bar.Label = key.Y, key.Name
			converted.Highlight = "its largest hot key"
		}
	}
	for _, b := range chart.Bars {
		panel := add(b.Name, 0, b.Values)
		panel.Even = stat.Mean(b.Values, nil)
		for i, part := range b.Highlighted {
			panel.Bars[i].Highlighted = part
		}
		converted.Highlight = cmp.Or(converted.Highlight, b.Highlight)
	}
	return &converted
}
