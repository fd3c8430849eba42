package plancmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// This file says what it means for several consumer groups that they share the partitions and the routing.

// permission names the groups that keep the others from an option that gives up order.
func (s several) permission() string {
	if s.Ordered == nil || s.reorders() {
		return ""
	}
	return fmt.Sprintf("Salting and overflow are ruled out, because the groups share the routing, and order is needed in %s.",
		wording.Series(s.Ordered, "and"))
}

// reorders reports whether the routing of the plan gives up order, which it then does for every group.
func (s several) reorders() bool {
	return s.best.Feasible && slices.Contains([]plan.Choice{plan.Salted, plan.Overflow, plan.NoKey}, s.best.Remedy())
}

// overruled warns of a --choice that gives up an order which some groups need.
func (s several) overruled() string {
	if s.Ordered == nil || !s.reorders() {
		return ""
	}
	return fmt.Sprintf("The groups share the routing, so this choice also gives up the order in %s, without that permission.",
		wording.Series(s.Ordered, "and"))
}

// leftOut warns of the described groups that --group has not selected.
func (s several) leftOut() string {
	if s.Site.LeftOut == nil {
		return ""
	}
	return words.Paragraph(fmt.Sprintf("This plan leaves out %s. It can cause an overload or a loss of order there, which check would not see.",
		wording.Series(s.Site.LeftOut, "and")), s.hint("To plan for every group that reads the topic, remove --group."))
}

// order corrects what is said of the order in the deciding group, if only some groups are share groups.
func (s several) order(text string) string {
	var sharing, plain []string
	var first *plan.GroupPlan
	for _, g := range s.ConsumerGroups {
		switch {
		case g.Plan == nil:
		case g.Plan.Remedy() == plan.ShareGroup:
			sharing = append(sharing, g.Name)
		default:
			plain, first = append(plain, g.Name), cmp.Or(first, g)
		}
	}
	if sharing == nil || plain == nil || s.Demand.Unordered {
		return text
	}
	return fmt.Sprintf("A share group keeps no order, so no key stays in order in %s. For %s: %s",
		wording.Series(sharing, "and"), wording.Series(plain, "and"), facts{s.ofGroup(first)}.order())
}

// tightest returns the view of the group for which the partitions last least.
func (s several) tightest() planView {
	lasts := func(v planView) float64 { return v.CountLastsTo(v.best) }
	tightest := s.planView
	for _, g := range s.others() {
		if g.Plan != nil && lasts(s.ofGroup(g)) < lasts(tightest) {
			tightest = s.ofGroup(g)
		}
	}
	return tightest
}

// busier names the group that is nearest to its target as the plan starts, unless that is the deciding one.
func (s several) busier() string {
	if !s.best.Feasible {
		return ""
	}
	share := func(v planView) float64 { return v.best.AtStart().Utilisation / v.limit() }
	nearest := s.planView
	for _, g := range s.others() {
		if share(s.ofGroup(g)) > share(nearest) {
			nearest = s.ofGroup(g)
		}
	}
	if nearest.best == s.best {
		return ""
	}
	return fmt.Sprintf("Group %s has less room, at %s.", nearest.Demand.Group, nearest.utilisation(nearest.best.AtStart().Utilisation))
}

// status corrects the state of the deciding group if another is worse off: today, or on a new topic with the plan.
func (s several) status(tone document.Tone, problem string) (document.Tone, string) {
	order := []document.Tone{document.Fine, document.AtRisk, document.Overloaded}
	for _, g := range s.others() {
		var load float64
		if g.Today != nil {
			load = g.Today.Utilisation * g.Demand.PeakRate / g.Need.Rate
		} else if g.Plan != nil {
			load = g.Plan.AtStart().Utilisation
		}
		target := (&plan.Advice{Demand: g.Demand}).ConsumerTarget()
		if own := document.ToneOf(load, target); slices.Index(order, own) > slices.Index(order, tone) {
			tone, problem = own, fmt.Sprintf("The busiest consumer of group %s gets %s of the work that it can do, against a target of %s.",
				g.Name, units.FormatUtilisation(load, target), units.FormatLimit(target))
		}
	}
	if s.Today == nil {
		problem = words.Paragraph(problem, s.busier())
	}
	return tone, problem
}
