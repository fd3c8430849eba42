package html

import (
	"encoding/json"
	"html/template"
	"slices"

	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

// The widths of a chart in CSS pixels, for the column of page.css and for a phone.
const wide, narrow = 840, 368

// charts are the charts of one section.
type charts struct {
	Fixed    []figure // No control affects these.
	Controls []control
	Default  []figure // These match the first value of every control.
	Other    []figure
}

type control struct {
	Name   string
	Values []string
}

type figure struct {
	Name, Title  string
	Index        int
	Selection    string // a JSON object from the index of a control to the index of its value
	Wide, Narrow template.HTML
}

func newCharts(all []*reports.Chart) (c charts, err error) {
	c.Controls = controlsOf(all)
	for index, chart := range all {
		f := figure{Name: chart.Name, Title: chart.Title, Index: index}
		if f.Wide, err = draw(chart, wide); err != nil {
			return c, err
		}
		if f.Narrow, err = draw(chart, narrow); err != nil {
			return c, err
		}
		selection, group := map[int]int{}, &c.Default
		for _, o := range chart.Selection {
			if i := indexOf(c.Controls, o.Name); i >= 0 {
				if selection[i] = slices.Index(c.Controls[i].Values, o.Value); selection[i] > 0 {
					group = &c.Other
				}
			}
		}
		if len(selection) == 0 {
			group = &c.Fixed
		} else {
			text, _ := json.Marshal(selection) // A map of integers cannot fail.
			f.Selection = string(text)
		}
		*group = append(*group, f)
	}
	return c, nil
}

// controlsOf returns a control for each name that has several values.
func controlsOf(charts []*reports.Chart) (controls []control) {
	for _, chart := range charts {
		for _, o := range chart.Selection {
			if i := indexOf(controls, o.Name); i < 0 {
				controls = append(controls, control{o.Name, []string{o.Value}})
			} else if !slices.Contains(controls[i].Values, o.Value) {
				controls[i].Values = append(controls[i].Values, o.Value)
			}
		}
	}
	return slices.DeleteFunc(controls, func(c control) bool { return len(c.Values) == 1 })
}

func indexOf(controls []control, name string) int {
	return slices.IndexFunc(controls, func(c control) bool { return c.Name == name })
}

// draw returns trusted markup, because package figures escapes all text.
func draw(chart *reports.Chart, width int) (template.HTML, error) {
	svg, err := figures.Inline(chart, width)
	return template.HTML(svg), err
}
