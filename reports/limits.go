package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// This file shows what breaks first, as a table and as a chart.

// LimitsTable returns the table of what breaks first, for the result of [bench.Experiment.Limits] or the Limits of a plan. If those
// are of several consumer groups, they are those of [NearestLimits]. The heading names the first column, and
// is usually [WhatBreaksFirst]. The column of the unchanged values has the name present, such as "Planned".
func LimitsTable(heading, present string, limits metrics.Limits) *document.Table {
	table := &document.Table{Whole: true}
	exceeds := exceedsTarget(limits)
	for _, l := range NearestLimits(limits) {
		row := limitRow{l}
		overload := row.level(l.Overload, l.Target == nil)
		cells := []document.Cell{
			{Column: heading, Value: row.name()}, document.Cell{Column: "Group", Value: l.Group}.If(hasGroups(limits)),
			{Column: present, Value: row.planned()}, {Column: exceeds, Value: row.level(l.Target, true)}, {Column: "Falls behind", Value: overload},
		}
		table.Add(cells...)
	}
	return table
}

// WhatBreaksFirst is the usual heading of [LimitsTable].
const WhatBreaksFirst = "What breaks first"

// NearestLimits returns the rows of [LimitsTable], in the order of the list. Of several groups, each kind of limit has the one that
// exceeds its target first, and any other that falls behind before that one does.
func NearestLimits(limits metrics.Limits) (nearest metrics.Limits) {
	behindAt := func(l metrics.Limit) float64 {
		switch {
		case l.Overload == nil:
			return math.Inf(1)
		case l.Planned == 0:
			return *l.Overload
		}
		return l.Multiple(l.Overload)
	}
	for _, l := range limits {
		hides := func(n metrics.Limit) bool {
			isTypical := l.Bottleneck == metrics.UnluckyAssignment && n.Bottleneck == metrics.BusiestConsumer
			return n.Change == l.Change && (n.Bottleneck == l.Bottleneck || isTypical) && behindAt(n) <= behindAt(l)
		}
		if !slices.ContainsFunc(nearest, hides) {
			nearest = append(nearest, l)
		}
	}
	return nearest
}

func hasGroups(limits metrics.Limits) bool {
	return slices.ContainsFunc(limits, func(l metrics.Limit) bool { return l.Group != limits[0].Group })
}

// exceedsTarget names the first level. A recovery time or a group can have a target of its own.
func exceedsTarget(limits metrics.Limits) string {
	if len(limits) == 0 || slices.ContainsFunc(limits, func(l metrics.Limit) bool { return l.TargetUtilisation != limits[0].TargetUtilisation }) {
		return "Exceeds its target"
	}
	return "Exceeds " + targetName(limits[0].TargetUtilisation)
}

// A limitRow words one limit.
type limitRow struct{ metrics.Limit }

func (r limitRow) name() string {
	sender := "The largest " + string(r.Change)
	if !r.Name.IsZero() {
		sender = fmt.Sprintf("%s, %s,", sender, wording.Name(r.Name))
	}
	switch isRate := r.Change == metrics.RateGrows; {
	case r.Change == metrics.TimeGrows:
		return "A record takes longer"
	case r.Change == metrics.SpeedFalls:
		return "The consumers get slower"
	case r.Change == metrics.ConsumersLost:
		return "Consumers are lost"
	case r.Change == metrics.Outage:
		return "An outage outlasts the retention"
	case isRate && r.Bottleneck == metrics.BusiestPartition:
		return "The peak rate fills a partition's write limit"
	case isRate && r.Bottleneck == metrics.UnluckyAssignment:
		return "The peak rate meets an unlucky assignment"
	case isRate:
		return "The peak rate grows"
	case r.Bottleneck == metrics.BusiestPartition:
		return sender + " fills a partition's write limit"
	case r.Bottleneck == metrics.TenantsQuota:
		return sender + " reaches its quota"
	}
	return sender + " grows"
}

func (r limitRow) planned() string {
	switch r.Change {
	case metrics.ConsumersLost:
		return "0 of " + units.FormatCount(int64(r.Consumers))
	case metrics.Outage:
		return "-"
	case metrics.RateGrows: // The user has usually typed this rate.
		return r.exactly(r.Planned)
	}
	return r.exactly(units.Round(r.Planned, LimitDigits))
}

// LimitDigits is the number of significant digits with which a limit is shown. Further ones would be chance.
const LimitDigits = 3

func (r limitRow) exactly(x float64) string {
	switch r.Unit {
	case "consumers":
		return units.FormatCount(int64(x))
	case "seconds":
		return units.FormatSecondsTo(x, LimitDigits)
	}
	return units.Rate{PerSecond: x, Bytes: r.Unit == "bytes/s"}.Format()
}

// level words the value at which a level is reached, with or without its multiple.
func (r limitRow) level(value *float64, withMultiple bool) string {
	switch {
	case value == nil && r.Bottleneck != metrics.BusiestConsumer && r.Bottleneck != metrics.BusiestPartition:
		return "-"
	case value == nil:
		return "never"
	case r.Change == metrics.Outage:
		return "after " + units.FormatSeconds(*value)
	case *value == 0:
		return "already"
	case r.Change == metrics.ConsumersLost:
		return r.exactly(*value) + " lost"
	}
	text, multiple := r.exactly(units.Round(*value, LimitDigits)), r.Multiple(value)
	switch {
	case multiple < 1 && formatMultiple(multiple) != formatMultiple(1):
		return "already, from " + text
	case !withMultiple:
		return text
	case multiple >= farMultiple && (r.Change == metrics.KeyGrows || r.Change == metrics.TenantGrows):
		return fmt.Sprintf("%s (%s of all)", text, units.FormatPercent(units.Round(*value/(r.Rate+*value), 2)))
	}
	return fmt.Sprintf("%s (%s)", text, formatMultiple(multiple))
}

// farMultiple is the multiple from which a key's share says more. One of a million equal keys must grow 40,000 times.
const farMultiple = 100

// formatMultiple keeps the digits that tell a multiple from 1.
func formatMultiple(x float64) string {
	switch {
	case x < 1.995:
		return strconv.FormatFloat(x, 'f', 2, 64) + "×"
	case x < 9.95:
		return strconv.FormatFloat(x, 'f', 1, 64) + "×"
	}
	return units.FormatCount(int64(units.Round(x, 2))) + "×"
}

// Limits returns the chart [Limits], with a bar for each row of [LimitsTable] that has a multiple. It returns nil if none has.
// Its scope is the rate and the group of the limits, on the date c.When.
func (c *Charts) Limits(limits metrics.Limits) *document.Chart {
	shown := slices.DeleteFunc(NearestLimits(limits), func(l metrics.Limit) bool { return math.IsInf(l.Margin(), 1) })
	if len(shown) == 0 {
		return nil
	}
	chart := c.newChart(Limits, limitsTitle(shown[0]),
		"Each row changes one thing, under the plan. A shorter bar means less room, and so a greater danger.", calculated)
	chart.Scope = c.limitsScope(limits).String()
	// A far limit would shrink the near ones, which are the point, so its bar ends at the edge.
	const longest = 5.0
	var end float64
	for _, l := range shown {
		end = max(end, min(longest, l.Multiple(cmp.Or(l.Overload, l.Target))))
	}
	column := func(title string) document.BarColumn {
		return document.BarColumn{Title: title, Axis: document.Axis{Label: "room beyond the planned value", Unit: units.KindRatio}, AtLeast: end - 1}
	}
	chart.Table = &document.BarTable{Columns: []document.BarColumn{column(exceedsTarget(limits)), column("Falls behind")}}
	for i, l := range shown {
		row := limitRow{l}
		bar := func(value *float64, tone document.Tone) document.BarCell {
			return document.BarCell{Value: math.Max(0, math.Min(longest, l.Multiple(value))-1), Text: row.level(value, true), Tone: tone}
		}
		remark := "planned: " + row.planned()
		if hasGroups(limits) {
			remark = fmt.Sprintf("group %s; %s", l.Group, remark)
		}
		chart.Table.Rows = append(chart.Table.Rows, document.BarRow{
			Name: row.name(), Remark: remark, Stated: i == 0, Cells: []document.BarCell{bar(l.Target, document.AtRisk), bar(l.Overload, document.Overloaded)},
		})
		if l.Multiple(cmp.Or(l.Overload, l.Target)) > longest {
			addNotes(chart, fmt.Sprintf("Bars are cut at %s.", formatMultiple(longest)))
		}
	}
	for _, l := range NearestLimits(limits) {
		if l.Change == metrics.ConsumersLost && *l.Overload > 0 {
			addNotes(chart, lostConsumers(l))
		}
	}
	return chart
}

func (c *Charts) limitsScope(limits metrics.Limits) Scope {
	l := limits[0]
	s := Scope{When: c.When, Rate: units.Rate{PerSecond: l.Rate, Bytes: c.PeakRate.Bytes}, Group: "as each row says"}
	if !hasGroups(limits) {
		s.GroupName, s.Group = cmp.Or(l.Group, c.GroupName), Option{Consumers: l.Consumers, Threads: l.Threads}.group()
	}
	return s
}

func limitsTitle(l metrics.Limit) string {
	subject, cause := "The plan", map[metrics.Change]string{
		metrics.RateGrows: "the peak rate", metrics.TimeGrows: "the time for a record", metrics.SpeedFalls: "the time for a record",
		metrics.KeyGrows: "the largest key's rate", metrics.TenantGrows: "the largest tenant's rate",
	}[l.Change]
	if l.Group != "" {
		subject = "Group " + l.Group
	}
	margin, target := formatMultiple(l.Margin()), targetName(l.TargetUtilisation)
	switch {
	case l.Bottleneck == metrics.TenantsQuota && l.Margin() <= 1:
		return "The largest tenant is held back by its quota already"
	case l.Bottleneck == metrics.TenantsQuota:
		return fmt.Sprintf("The largest tenant reaches its quota first, at %s its rate", margin)
	case l.Bottleneck == metrics.UnluckyAssignment:
		return fmt.Sprintf("An unlucky assignment overloads a consumer first, at %s the peak rate", margin)
	case l.Bottleneck == metrics.BusiestPartition:
		return fmt.Sprintf("The writes to a partition exceed %s first, at %s %s", target, margin, cause)
	case l.Margin() < 1:
		return fmt.Sprintf("%s is above %s already", subject, target)
	}
	return fmt.Sprintf("%s exceeds %s from %s %s", subject, target, margin, cause)
}

func lostConsumers(l metrics.Limit) string {
	subject := "The group"
	if l.Group != "" {
		subject = "Group " + l.Group
	}
	return fmt.Sprintf("%s also falls behind if it loses %s of its %s.", subject, units.FormatCount(int64(*l.Overload)), units.Plural(l.Consumers, "consumer"))
}

// limits is for the plan as it starts.
func (c *PlanCharts) limits() *document.Chart {
	return (&Charts{Source: c.Source, Notes: c.Notes, GroupName: c.GroupName, PeakRate: c.rate(c.advice.Demand.PeakRate)}).Limits(c.advice.Limits)
}
