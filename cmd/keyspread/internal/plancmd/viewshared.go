package plancmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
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
