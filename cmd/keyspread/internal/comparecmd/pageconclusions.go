package comparecmd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/reports/wording"
)

// This file words what benchmarks show. Every name and number in a conclusion comes from the file, and a conclusion is
// empty if the file lacks its figures. So anybody's benchmarks get only the conclusions that they support.

// The problems of package strategytest, which the command does not import, because that would link package testing.
const (
	hotKeysProblem    = "hot-keys"
	movingKeysProblem = "moving-keys"
	floodProblem      = "flood"
	growthProblem     = "growth"
	tenantProblem     = "noisy-tenant"
)

// baseline is the strategy that producers have today.
const baseline = "key-hash"

// conclusions returns what the suite shows, with the main finding first.
func (s suite) conclusions() []string {
	all := []string{
		s.hashingFinding(),
		s.limitFinding(hotKeysProblem, "the same keys are hot all the time"),
		s.limitFinding(movingKeysProblem, "the hot keys change"),
	}
	for _, c := range s.workloads {
		all = append(all, c.backtestFinding())
		finding := cmp.Or(c.floodFinding(), c.growthFinding(), c.tenantFinding())
		alike := where(s.workloads, func(other contest) bool { return other.problem == c.problem })
		if finding != "" && len(alike) > 1 {
			finding = c.name + ": " + finding
		}
		all = append(all, finding)
	}
	return slices.DeleteFunc(all, func(s string) bool { return s == "" })
}

func (s suite) hashingFinding() string {
	var record []entry
	for _, c := range s.workloads {
		if e, found := c.entry(baseline); found {
			record = append(record, e)
		}
	}
	if record == nil {
		return ""
	}
	limit := units.FormatLimit(metrics.UtilisationLimit)
	above := where(record, func(e entry) bool { return !e.withinLimit() })
	if above == nil {
		return fmt.Sprintf("With key hashing, every consumer is within the %s target on %s.", limit, workloadsOf(record, record))
	}
	worst := highest(above, entry.utilisation)
	reached := units.FormatUtilisation(worst.utilisation(), metrics.UtilisationLimit)
	if len(record) > 1 {
		reached += " on " + worst.workload
	}
	return fmt.Sprintf("With key hashing, a consumer exceeds the %s target on %s, and reaches %s.",
		limit, workloadsOf(above, record), reached)
}

// boundFinding is the title of the chart.
func (s suite) boundFinding() string {
	var bounds []entry
	for _, c := range s.workloads {
		if c.bound.Values != nil {
			bounds = append(bounds, entry{benchmarkSummary: c.bound, workload: c.name})
		}
	}
	mustSplit := where(bounds, func(e entry) bool { return e.split() > 0 })
	if mustSplit == nil {
		return ""
	}
	finding := fmt.Sprintf("On %s, the target cannot be met without ordering loss", workloadsOf(mustSplit, bounds))
	// A bound has no split if even load exceeds the limit.
	if hopeless := where(bounds, func(e entry) bool { return math.IsNaN(e.split()) }); hopeless != nil {
		finding += fmt.Sprintf(". On %d more, even that is not enough", len(hopeless))
	}
	return finding
}

// limitFinding names every strategy that is within the limit on all workloads with a problem, in the order of the tables.
func (s suite) limitFinding(problem, situation string) string {
	var workloads, strategies []string
	var within []entry
	for _, c := range where(s.workloads, func(c contest) bool { return c.problem == problem }) {
		workloads = append(workloads, c.name)
		within = append(within, where(c.entries, func(e entry) bool { return e.withinLimit() && !e.hindsight })...)
	}
	if workloads == nil {
		return ""
	}
	for _, record := range layout.GroupBy(within, func(e entry) string { return e.strategy }) {
		if len(record) == len(workloads) {
			strategies = append(strategies, record[0].strategy+" ("+priceOf(record)+")")
		}
	}
	if strategies == nil {
		strategies = []string{"none"}
	}
	return fmt.Sprintf("On %s, %s. These strategies always meet the target there: %s.",
		wording.Series(workloads, "and"), situation, wording.Series(strategies, "and"))
}

// priceOf says what one strategy gives up on some workloads.
func priceOf(record []entry) string {
	loss := rangeText(units.KindShare, lowest(record, entry.split).split(), highest(record, entry.split).split())
	costs := []string{loss + " ordering loss"}
	if added := highest(record, func(e entry) float64 { return float64(e.added) }).added; added > 0 {
		costs = append(costs, "up to "+units.Plural(added, "more consumer"))
	}
	if threads := highest(record, func(e entry) float64 { return float64(e.threads()) }).threads(); threads > 1 {
		costs = append(costs, units.Plural(threads, "thread")+" in each consumer")
	}
	if slices.ContainsFunc(record, entry.splitsAnyKey) {
		costs = append(costs, "any key can lose its order")
	}
	return strings.Join(costs, "; ")
}

func (c contest) backtestFinding() string {
	var figures []string
	for _, e := range where(c.entries, entry.hasBacktest) {
		figures = append(figures, units.FormatUtilisation(e.backtest(), metrics.UtilisationLimit)+" with "+e.strategy)
	}
	if figures == nil {
		return ""
	}
	return fmt.Sprintf("On %s, some strategies were given the hot keys in advance. "+
		"Given only those of the first half, the busiest consumer of the second half is at %s.", c.name, wording.Series(figures, "and"))
}

func (c contest) growthFinding() string {
	moved := func(e entry) float64 { return e.median("keys-moved-share") }
	entries := where(c.entries, func(e entry) bool { return moved(e) >= 0 })
	if c.problem != growthProblem || entries == nil {
		return ""
	}
	best := lowest(entries, moved)
	growth := "When the topic grows"
	if c.from != "" { // If the count doubles, every hash moves half of the keys.
		growth += fmt.Sprintf(" from %s to %s partitions", c.from, c.to)
	}
	finding := fmt.Sprintf("%s, %s moves %s of the keys", growth, best.strategy, units.FormatPercent(moved(best)))
	if hashing, found := c.entry(baseline); found && moved(hashing) >= 0 && best.strategy != baseline {
		finding += ", and key hashing moves " + units.FormatPercent(moved(hashing))
	}
	return finding + "."
}

// workloadsOf returns a phrase such as "4 of 6 workloads", or the name if there is only one.
func workloadsOf(some, all []entry) string {
	switch {
	case len(all) == 1:
		return all[0].workload
	case len(some) < len(all):
		return fmt.Sprintf("%d of %d workloads", len(some), len(all))
	case len(all) == 2:
		return "both workloads"
	}
	return fmt.Sprintf("all %d workloads", len(all))
}

func strategiesOf(entries []entry) string {
	var names []string
	for _, e := range entries {
		names = append(names, e.strategy)
	}
	return wording.Series(names, "or")
}

// spanFinding gives the lowest and the highest value of any benchmarks, for the time or else for their first metric.
func spanFinding(results []benchmarkSummary) string {
	unit := results[0].Values[0].Unit
	if slices.ContainsFunc(results, func(b benchmarkSummary) bool { return b.median("sec/op") >= 0 }) {
		unit = "sec/op"
	}
	median := func(b benchmarkSummary) float64 { return b.median(unit) }
	results = where(results, func(b benchmarkSummary) bool { return !math.IsNaN(median(b)) })
	subject := "An operation takes "
	if unit != "sec/op" {
		subject = "The metric " + unit + " is "
	}
	describe := func(b benchmarkSummary) string {
		return benchmarkValue{Unit: unit}.cell().Unit.Format(median(b)) + " in " + b.Name
	}
	low, high := describe(lowest(results, median)), describe(highest(results, median))
	if low == high {
		return subject + low + "."
	}
	return subject + "from " + low + " to " + high + "."
}

// rangeText returns both ends of a range, or one if they look the same.
func rangeText(unit units.Kind, low, high float64) string {
	return strings.Join(slices.Compact([]string{unit.Format(low), unit.Format(high)}), " to ")
}

// where returns the items that pass a test, or nil if none does.
func where[T any](items []T, passes func(T) bool) (passing []T) {
	for _, item := range items {
		if passes(item) {
			passing = append(passing, item)
		}
	}
	return passing
}

func lowest[T any](items []T, figure func(T) float64) T {
	return slices.MinFunc(items, func(a, b T) int { return cmp.Compare(figure(a), figure(b)) })
}

func highest[T any](items []T, figure func(T) float64) T {
	return slices.MaxFunc(items, func(a, b T) int { return cmp.Compare(figure(a), figure(b)) })
}
