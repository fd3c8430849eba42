package keyload

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/partition/assignor"
)

// This file judges a group whose assignor does not guarantee which partitions share a consumer. One assignment would be lucky
// or unlucky, so the group is judged over all that it can end up with.

// Assignments lists the ways in which a group can divide the slots. Each element is a value for [Group.Owners].
type Assignments [][]int

// AssignmentsOf returns the samples of a rule for a group that grows from today's size, which is zero for a new group. There
// is only one if the rule is guaranteed, or if it cannot matter which partitions share a consumer.
func AssignmentsOf(rule assignor.Rule, today, planned assignor.Size) Assignments {
	if rule.Guaranteed() || planned.Members <= 1 || planned.Members >= planned.Partitions {
		return Assignments{rule.Owners(planned.Partitions, planned.Members)}
	}
	list := make(Assignments, assignor.Samples)
	for i := range list {
		list[i] = rule.Sample(today, planned, i)
	}
	return list
}

// Busiest returns the rate of the busiest consumer under each assignment, in the window that is worst for that assignment.
// The rates are given by window and then by slot, as by [Traffic.SlotWindows].
func (a Assignments) Busiest(byWindow [][]float64) Outcomes {
	// With the windows side by side, one vector addition gives a slot to its consumer in all of them.
	windows, slots := len(byWindow), len(byWindow[0])
	bySlot, byConsumer := make([]float64, slots*windows), []float64(nil)
	for w, rates := range byWindow {
		for slot, rate := range rates {
			bySlot[slot*windows+w] = rate
		}
	}
	outcomes := make([]Outcome, len(a))
	for i, owners := range a {
		byConsumer = append(byConsumer[:0], make([]float64, (slices.Max(owners)+1)*windows)...)
		for slot, owner := range owners {
			floats.Add(byConsumer[owner*windows:][:windows], bySlot[slot*windows:][:windows])
		}
		outcomes[i] = Outcome{Load: floats.Max(byConsumer), Owners: owners}
	}
	return Sorted(outcomes)
}

// Outcomes returns the utilisation of a setup under each assignment, which takes the place of its Owners. To judge one routing
// for many groups, keep its [Traffic.SlotWindows], and call [Assignments.Busiest] and [Traffic.Recounted] for each.
func (t *Traffic) Outcomes(s Setup, a Assignments) Outcomes {
	var ofKey float64
	if s.limitsKeys() && s.SlotsOf != nil {
		ofKey = floats.Max(t.KeyRates(len(s.Owners), s.SlotsOf))
	} else if s.limitsKeys() {
		for _, w := range t.Windows {
			ofKey = max(ofKey, s.In(w).largestKey)
		}
	}
	// So many rows take about a tenth of a second. With fewer passes, the luck of one assignment would shift all the others.
	rates := t.Recounted(s.Routing, a.Busiest(t.SlotWindows(s.Routing)), Effort{Rows: 3_000_000, Passes: 5})
	return rates.Per(s.capacity()).AtLeast(ofKey / s.Rate)
}

// An Outcome is the load of the busiest consumer under one assignment, as a rate or as a utilisation.
type Outcome struct {
	Load    float64
	Owners  []int
	Counted bool // [Traffic.Recounted] has searched all windows for this load
}

// Outcomes are sorted by their load, from the lowest. There is at least one.
type Outcomes []Outcome

// Sorted sorts a list in place, and returns it. Equal loads keep their order.
func Sorted(list []Outcome) Outcomes {
	slices.SortStableFunc(list, func(a, b Outcome) int { return cmp.Compare(a.Load, b.Load) })
	return list
}

// Per converts rates to the utilisations of consumers that have the given capacity, with all of their threads.
func (o Outcomes) Per(capacity float64) Outcomes {
	return o.changed(func(load float64) float64 { return load / capacity })
}

// AtLeast raises each load to one that no assignment changes, such as that of the thread of the largest key.
func (o Outcomes) AtLeast(floor float64) Outcomes {
	return o.changed(func(load float64) float64 { return max(load, floor) })
}

func (o Outcomes) changed(f func(load float64) float64) Outcomes {
	o = slices.Clone(o)
	for i := range o {
		o[i].Load = f(o[i].Load)
	}
	return o
}

// Range returns the typical load, and the range of the loads.
func (o Outcomes) Range() Range {
	loads := make([]float64, len(o))
	for i, outcome := range o {
		loads[i] = outcome.Load
	}
	return RangeOf(loads)
}

// ShareAbove returns the share of the outcomes whose load exceeds a limit. For utilisations and a limit of 1, that is the
// share that is overloaded.
func (o Outcomes) ShareAbove(limit float64) float64 {
	first := slices.IndexFunc(o, func(x Outcome) bool { return x.Load > limit*(1+roundingSlack) })
	if first < 0 {
		return 0
	}
	return float64(len(o)-first) / float64(len(o))
}

// Typical returns an assignment that has the median load. It prefers one whose load was counted, because that load is certain.
func (o Outcomes) Typical() []int {
	median := o.Range().Median
	if counted := slices.DeleteFunc(slices.Clone(o), func(x Outcome) bool { return !x.Counted }); len(counted) > 0 {
		o = counted
	}
	return o.Nearest(median)
}

// Nearest returns the first assignment whose load is nearest to the given one.
func (o Outcomes) Nearest(load float64) []int {
	return slices.MinFunc(o, func(a, b Outcome) int { return cmp.Compare(math.Abs(a.Load-load), math.Abs(b.Load-load)) }).Owners
}
