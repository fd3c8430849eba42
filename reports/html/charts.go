package html

import (
	"html/template"

	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/figures"
)

// The widths of a chart in CSS pixels, for the column of page.css, for half of it, and for a phone.
const full, half, narrow = 918, 450, 366

type figure struct {
	Name, Title  string
	Wide, Narrow template.HTML
	Whole        bool // takes a whole row
}

// newFigures draws the charts of a section. Below the top level, they stand in pairs.
func newFigures(charts []*document.Chart, level int) (list []figure, err error) {
	for _, chart := range charts {
		f := figure{Name: chart.Name, Title: chart.Title, Whole: chart.Wide}
		wide := full
		if level > 1 && !chart.Wide {
			wide = half
		}
		if f.Wide, err = draw(chart, wide); err != nil {
			return nil, err
		}
		if f.Narrow, err = draw(chart, narrow); err != nil {
			return nil, err
		}
		list = append(list, f)
	}
	return list, nil
}

// draw returns trusted markup, because package figures escapes all text.
func draw(chart *document.Chart, width int) (template.HTML, error) {
	svg, err := figures.Inline(chart, width)
	return template.HTML(svg), err
}
