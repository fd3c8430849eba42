package comparison

import (
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/reports"
)

// Only returns the comparison of some of the view's rows.
func (v View) Only(rows []*reports.Row) *reports.Comparison {
	c := v.Comparison
	c.Results = rows
	return &c
}

// ChartsFor returns the charts of a comparison for the view's traffic. Their subtitles also have what only the command knows:
// the name of the input, and which values are assumed.
func (v View) ChartsFor(c *reports.Comparison) *reports.Charts {
	charts := reports.ChartsOf(c)
	o := v.outcome
	if o == nil {
		return charts
	}
	charts.Source, charts.Scaled, charts.Assumptions = o.Source, o.Scaled, o.Assumptions
	charts.GroupName = o.Group
	// That the column "key" is the key goes without saying.
	if o.Premise.Key != "" && !strings.HasSuffix(o.Premise.Key, `"key"`) && o.Source != "" && !o.ComparesKeys() {
		charts.Source = fmt.Sprintf("%s, keyed by %s", o.Source, o.Premise.Key)
	}
	if o.Horizon > 0 {
		charts.When = reports.InYears(o.Horizon)
	}
	if o.LostOrder != "" {
		charts.Notes = append(charts.Notes, fmt.Sprintf("The key itself gives up the order of every %s.", reports.Entity(o.LostOrder)))
	}
	return charts
}
