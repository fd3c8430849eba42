package comparecmd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/reports"
)

// This file says who is delayed. As in simulate, that shows only where some records have to wait.

// The units of metrics.Delay.
const (
	delayedKeysUnit      = "delayed-key-share"
	delayedTenantsUnit   = "delayed-tenants"
	otherUtilisationUnit = "other-utilisation"
)

func isDelayUnit(unit string) bool {
	return unit == delayedKeysUnit || unit == delayedTenantsUnit || unit == otherUtilisationUnit
}

// A result is a benchmark, in any of the forms in which the page holds one.
type result interface {
	median(unit string) float64
	isBound() bool
}

// leavesBacklog reports whether some records have to wait, at a consumer or for a quota.
func leavesBacklog[R result](r R) bool {
	return r.median("utilisation") > 1 || r.median(delayedKeysUnit) > 0 || r.median(delayedTenantsUnit) > 0
}

// delayUnit returns the unit in which results compare who is delayed: tenants if all have some, and otherwise keys. It
// returns "" if no records wait, or if the results do not say whose.
func delayUnit[R result](results []R) string {
	reporting := func(unit string) int {
		return len(where(results, func(r R) bool { return r.median(unit) >= 0 }))
	}
	switch keys, tenants := reporting(delayedKeysUnit), reporting(delayedTenantsUnit); {
	case keys+tenants == 0, !slices.ContainsFunc(results, func(r R) bool { return !r.isBound() && leavesBacklog(r) }):
		return ""
	case tenants >= keys:
		return delayedTenantsUnit
	}
	return delayedKeysUnit
}

// delayedBy says whom the entries delay, from the fewest: "no other key with isolated, and 9.0% of the other keys with
// key-hash". It is empty if no entry reports the unit.
func delayedBy(entries []entry, unit string) string {
	entries = where(entries, func(e entry) bool { return e.median(unit) >= 0 })
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.median(unit), b.median(unit)) })
	tenants := unit == delayedTenantsUnit
	whom := func(e entry) string { return reports.Others(e.median(unit), tenants) }
	var parts []string
	hasNoun := false // After the first number, the reader knows what is counted.
	for _, same := range layout.GroupBy(entries, whom) {
		number, value := whom(same[0]), same[0].median(unit)
		if hasNoun {
			number = layout.DelayColumn(tenants).Unit.Format(value)
		}
		hasNoun = value > 0
		parts = append(parts, number+" with "+strategiesOf(same))
	}
	if last := len(parts) - 1; last > 0 {
		parts[last] = "and " + parts[last]
	}
	return strings.Join(parts, ", ")
}

func (c contest) floodFinding() string {
	delayed := delayedBy(c.entries, delayUnit(c.entries))
	if c.problem != floodProblem || delayed == "" {
		return ""
	}
	finding := "A key that exceeds the capacity of the whole group delays " + delayed + "."
	if lowest(c.entries, entry.utilisation).utilisation() > 1 {
		finding += " The lag of that key keeps growing with each of those."
	}
	return finding + c.addedConsumers()
}

// containment is the title of a chart that shows only a flood. It is empty unless some strategy spares all others.
func (c contest) containment() string {
	unit := delayUnit(c.entries)
	containing := where(c.entries, func(e entry) bool { return e.median(unit) == 0 })
	if c.problem != floodProblem || containing == nil {
		return ""
	}
	return "The flood delays " + delayedBy(containing, unit)
}

func (c contest) tenantFinding() string {
	delayed := delayedBy(c.entries, delayedTenantsUnit)
	if c.problem != tenantProblem || delayed == "" {
		return ""
	}
	finding := "The noisy tenant delays " + delayed + "."
	// The others spare the neighbours at the expense of the noisy tenant.
	within := where(c.entries, entry.withinLimit)
	if within != nil && len(within) < len(c.entries) {
		finding += " Every consumer is within the target only with " + strategiesOf(within) + "."
	}
	// Without an overload, only a quota can delay a key.
	if holding := where(within, func(e entry) bool { return e.median(delayedKeysUnit) > 0 }); holding != nil {
		finding += " With " + strategiesOf(holding) + ", the excess is held back at the producers."
	}
	return finding + c.addedConsumers()
}

// addedConsumers returns a sentence for each strategy that enlarges the group. Each starts with a space.
func (c contest) addedConsumers() (sentences string) {
	for _, e := range where(c.entries, func(e entry) bool { return e.added > 0 }) {
		sentences += " With " + e.strategy + ", the group has " + units.Plural(e.added, "more consumer") + "."
	}
	return sentences
}
