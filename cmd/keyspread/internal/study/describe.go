package study

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// This file tells a table what its scenarios no longer show: its source, its assumptions, and the time that it is for.

// A Start is the group with which a saved plan begins, before its growth.
type Start struct {
	Consumers, Threads int
	Rate               units.Rate // the peak that the plan expects at first
	Simulated          bool       // the rows have that group
	Later              bool       // the rows have the group for the horizon
}

// describe completes a table with what the setups of its rows know.
func (t *Table) describe(points ...point) {
	s := points[0].Setup
	t.setup = s
	for i, p := range points {
		t.Findings = finding.Merge(t.Findings, p.Findings)
		if p.Plan == nil && p.Input == nil { // The sweep may have added to those of a scenario file.
			t.Findings = finding.Merge(t.Findings, p.scenario.Findings())
		}
		own := p.Setup.Assumptions(p.scenario, t.Premise.WindowSeconds)
		t.Assumptions = common(t.Assumptions, own)
		if i == 0 {
			t.Assumptions = own
		}
	}
	if t.Scenario.Workload.Users == nil && s.Input != nil {
		t.Premise.Key = cmp.Or(t.Premise.Key, s.Input.Premise.Key)
	}
	t.OfInput = s.Plan == nil && s.Source.Kind != input.Scenario
	if t.OfInput {
		t.Scenario = t.Scenario.Described()
	}
	t.Standard = t.Scenario.HasStandard
	t.Source = sourceName(s, t.Scenario.Name)
	if names := s.GroupNames(); len(names) > 1 {
		t.Group = s.Subject
		if !s.Selected.Stated() {
			t.OtherGroups = slices.DeleteFunc(names, func(name string) bool { return name == s.Subject })
		}
	}
	t.describeTime(s)
	t.describeOrder(points[0])
	if t.Assumed = s.Assumed; t.Assumed != nil {
		for _, r := range t.Results {
			r.Untime()
		}
		t.Scaled = t.Scaled || !t.Assumed.KnownPeak
	}
	if s.Plan != nil { // A plan can change the group and keep the count, so no row is today's.
		for _, r := range t.Results {
			r.Today = false
		}
	}
}

// common joins the assumptions for two values of a sweep. It leaves out the shares that differ between them.
func common(first, later []finding.Assumption) []finding.Assumption {
	merged := finding.MergeAssumptions(first, later)
	for i, a := range merged {
		if slices.ContainsFunc(later, func(b finding.Assumption) bool { return b.Setting == a.Setting && !slices.Equal(a.Values, b.Values) }) {
			merged[i].Values = nil
		}
	}
	return merged
}

// sourceName returns the subject of a chart. A description has none, because the chart spells it out.
func sourceName(s *setup.Setup, name string) string {
	switch {
	case name == words.UnnamedTopic:
		return ""
	case s.Plan != nil, s.Source.Kind == input.Topic:
		return "The topic " + name
	case s.Source.IsExample():
		return "The example " + name
	case s.Source.Kind == input.Scenario:
		return "The scenario " + name
	}
	return filepath.Base(s.Source.Path)
}

// describeTime says whether the rows are for today or for the end of a growth.
func (t *Table) describeTime(s *setup.Setup) {
	t.Grown = s.Horizon.Stated() || s.Horizon.Known() && s.Growth.Stated() && s.Plan.AtHorizon
	t.Scaled = s.Rate.Stated() || t.Grown
	if s.Plan == nil || s.Plan.AtHorizon {
		t.Horizon = s.Horizon.V
	}
	if s.Plan == nil {
		return
	}
	if s.Plan.Deployed.GrowthPerYear != 0 {
		t.Start = &Start{
			Rate:      s.Rate.V.Rate,
			Later:     !s.Plan.FirstGroup,
			Consumers: s.Plan.Deployed.Consumers, Threads: s.Plan.Deployed.Threads,
			Simulated: s.Plan.FirstGroup && s.Consumers.Origin == setup.FromPlan && s.Threads.Origin <= setup.FromPlan,
		}
	}
}

// describeOrder says whose order the rows are about.
func (t *Table) describeOrder(p point) {
	if p.survey != nil {
		t.OrderedBy = p.survey.OrderedBy
	}
	if p.scenario.KeysLoseOrder {
		t.LostOrder = p.Input.LostOrder
	}
	// The bound would need the worst window of each value, which is known only if that value is the key.
	if t.LostOrder != "" || t.cases[0].Traffic.Ordering != nil && !p.comparesKeys {
		t.Bounds = []Bound{}
	}
}

// dropRepeatedRows leaves out the usual strategies that only repeat key hashing, and the findings that say so or that another
// finding covers.
func (t *Table) dropRepeatedRows() {
	// The curve of a parameter needs all of its points.
	isCurve := slices.ContainsFunc(t.cases, func(c scenario.Case) bool { return len(c.Settings()) > len(c.Situation()) })
	if t.Standard && !isCurve && slices.ContainsFunc(t.Results, (*scenario.Row).Hashes) {
		t.Results = slices.DeleteFunc(t.Results, func(r *scenario.Row) bool { return r.HotKeys != nil && *r.HotKeys == 0 })
	}
	for _, r := range t.Results { // Nobody has set the parameters of a usual strategy.
		r.Findings = slices.DeleteFunc(r.Findings, func(f finding.Finding) bool { return t.Standard && f.Code == finding.NoEffect })
	}
	treatsHotKeys := slices.ContainsFunc(t.Results, func(r *scenario.Row) bool { return r.HotKeys != nil })
	t.NoHotKey = t.Standard && !treatsHotKeys && !finding.Has(t.Findings, finding.UnevenBytes)
	t.dropGeneralWarning()
}

// dropGeneralWarning removes the input's warning about shared keys if another names the strategies that reorder them.
func (t *Table) dropGeneralWarning() {
	reorders := func(row *scenario.Row) bool { return finding.Has(row.Findings, finding.ReordersSharedKeys) }
	if !slices.ContainsFunc(t.Results, reorders) {
		return
	}
	general := func(f finding.Finding) bool { return f.Code == finding.SharedKeys }
	t.Findings = slices.DeleteFunc(slices.Clone(t.Findings), general)
	for _, row := range t.Results {
		row.Findings = slices.DeleteFunc(row.Findings, general)
	}
}
