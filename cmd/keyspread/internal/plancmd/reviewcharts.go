package plancmd

import (
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

// charts selects the charts of a review, which package reports makes.
type charts struct{ planView }

// evidenceCharts follow the options, in this order. The chart of the tenants has a section of its own.
var evidenceCharts = []reports.ChartName{
	reports.Limits, reports.Strategies, reports.Partitions, reports.Growth, reports.Timeline, reports.Keys, reports.Churn, reports.Lag,
}

// all returns every chart that applies, with "load" first.
func (v charts) all() []*document.Chart {
	return v.named(slices.Concat([]reports.ChartName{reports.Load}, evidenceCharts, []reports.ChartName{reports.Tenants})...)
}

// few returns at most three charts, which show why the plan works and, if there is room, the cause and a tenant's surge.
func (v charts) few() []*document.Chart {
	const most = 3
	names := []reports.ChartName{reports.Load, reports.Strategies, reports.Growth, reports.Timeline, reports.Keys, reports.Tenants}
	switch {
	case v.best.Choice.LimitsTenants():
		names = []reports.ChartName{reports.Load, reports.Tenants, reports.Keys}
	case v.Today == nil || !v.best.Choice.Routes() && v.Oversized == nil: // Otherwise the count is not the point.
		names = slices.Insert(names, 1, reports.Partitions)
	}
	return layout.First(v.named(names...), most)
}

// named returns those of some charts that apply.
func (v charts) named(names ...reports.ChartName) (list []*document.Chart) {
	all, err := reports.ChartsOfPlan(v.Advice)
	if err != nil { // Only a review has the evidence.
		return nil
	}
	if v.Input != "" && v.Topic != words.UnnamedTopic {
		all.Source = "Topic " + v.Topic
	}
	all.LostOrder, all.GroupName = v.LostOrder, v.groupName()
	all.Compared = v.compared()
	for _, name := range names {
		chart, err := all.Chart(name)
		if err != nil {
			continue
		}
		if name == reports.Strategies {
			v.nameRows(chart.Table, all.Compared)
		}
		if name == reports.Lag && v.Site.Live { // The page also has the measured lag, which can be of any size.
			chart.Notes = append(chart.Notes, "The measured lag is the sum of all partitions, whereas this chart shows the worst one.")
		}
		list = append(list, chart)
	}
	return list
}

// compared returns the rows of the chart "strategies". It is nil unless an option treats a hot key, and the topic is above
// the target or the plan is such an option. Otherwise the table of options says it all.
func (v charts) compared() []*plan.Proposal {
	plans := optionTable(v).plans()
	treatable := v.Evidence.Keys.Hot > 0 && slices.ContainsFunc(plans, func(p *plan.Proposal) bool { return p.Remedy().Routes() })
	if !treatable || v.worstTone(v.Evidence.Hashing) == document.Fine && !v.best.Choice.Routes() {
		return nil
	}
	return plans
}

// nameRows gives each row its name in the table of options. It adds the verdict, because a low bar alone would look like a
// recommendation.
func (v charts) nameRows(t *document.BarTable, plans []*plan.Proposal) {
	for i, p := range plans {
		row := &t.Rows[i]
		row.Name = options(v).name(p)
		row.Remark = strings.Join(words.NonEmpty([]string{details(v).verdict(p), row.Remark}), "; ")
	}
}
