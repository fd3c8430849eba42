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
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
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
		s.limitFinding(hotKeysProblem, "the same keys are hot for the whole run"),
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
		return fmt.Sprintf("With key hashing, every consumer is within the limit of %s on %s.", limit, workloadsOf(record, record))
	}
	worst := highest(above, entry.utilisation)
	reached := units.FormatUtilisation(worst.utilisation(), metrics.UtilisationLimit)
	if len(record) > 1 {
		reached += " on " + worst.workload
	}
	return fmt.Sprintf("With key hashing, a consumer exceeds the limit of %s on %s, and reaches %s.",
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
	finding := "On " + workloadsOf(mustSplit, bounds) + ", a strategy must split traffic to be within the limit"
	// A bound has no split if even load exceeds the limit.
	if hopeless := where(bounds, func(e entry) bool { return math.IsNaN(e.split()) }); hopeless != nil {
		finding += fmt.Sprintf(", and on %d more even that is not enough", len(hopeless))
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
		strategies = []string{"none of these strategies"}
	}
	return fmt.Sprintf("On %s, %s. Always within the limit there: %s.",
		enumerate(workloads, "and"), situation, enumerate(strategies, "and"))
}

// priceOf says what one strategy gives up on some workloads.
func priceOf(record []entry) string {
	price := "splits " + rangeText(units.KindShare, lowest(record, entry.split).split(), highest(record, entry.split).split())
	if added := highest(record, func(e entry) float64 { return float64(e.added) }).added; added > 0 {
		price += ", and adds up to " + units.Plural(added, "consumer")
	}
	if slices.ContainsFunc(record, entry.splitsAnyKey) {
		price += ", and can split any key"
	}
	return price
}

func (c contest) backtestFinding() string {
	var figures []string
	for _, e := range where(c.entries, entry.hasBacktest) {
		figures = append(figures, units.FormatUtilisation(e.backtest(), metrics.UtilisationLimit)+" with "+e.strategy)
	}
	if figures == nil {
		return ""
	}
	return fmt.Sprintf("A list for the whole of %s is made with hindsight. "+
		"With a list from the first half, the busiest consumer of the second half is at %s.", c.name, enumerate(figures, "and"))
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
	return enumerate(names, "or")
}

// A claim is the time of one kind of claim in one store, from package storetest.
type claim struct {
	benchmarkValue
	store string
}

// claimTimes holds the claims by their kind, such as "new".
type claimTimes map[string][]claim

// newClaimTimes returns nil unless all rows have a time, and differ only in the store and the kind of claim.
func newClaimTimes(f family) claimTimes {
	times := claimTimes{}
	for _, r := range f.rows {
		store, kind := r.parameter("store"), r.parameter("claims")
		if store == "" || kind == "" || len(r.parameters) != 2 || r.Values[0].Unit != "sec/op" || r.Values[0].Low <= 0 {
			return nil
		}
		times[kind] = append(times[kind], claim{r.Values[0], store})
	}
	return times
}

func (t claimTimes) find(kind, store string) (c claim, found bool) {
	if i := slices.IndexFunc(t[kind], func(c claim) bool { return c.store == store }); i >= 0 {
		return t[kind][i], true
	}
	return c, false
}

func (c claim) String() string { return units.FormatSeconds(c.Median) }

// clearGain is the least factor that a conclusion calls faster. A shared disk alone changes a time by half.
const clearGain = 2

// beats reports whether c is clearly faster than another claim, and was faster in every run.
func (c claim) beats(other claim) bool {
	return other.Median >= clearGain*c.Median && other.Low > c.High
}

// conclusions returns what the stores show, with the main finding first.
func (t claimTimes) conclusions() []string {
	all := []string{
		t.extremes("new", "A new claim"), t.extremes("redelivered", "A redelivery"), t.batchFinding(), t.tierFinding(),
		t.syncFinding(),
	}
	return slices.DeleteFunc(all, func(s string) bool { return s == "" })
}

func (t claimTimes) extremes(kind, subject string) string {
	if len(t[kind]) == 0 {
		return ""
	}
	byTime := slices.SortedStableFunc(slices.Values(t[kind]), func(a, b claim) int { return cmp.Compare(a.Median, b.Median) })
	finding := fmt.Sprintf("%s takes %s with the %s store", subject, byTime[0], byTime[0].store)
	switch others := byTime[1:]; len(others) {
	case 0:
		return finding + "."
	case 1:
		return fmt.Sprintf("%s, and %s with the %s store.", finding, others[0], others[0].store)
	default:
		return fmt.Sprintf("%s, and %s with the other stores.", finding,
			rangeText(units.KindSeconds, others[0].Median, others[len(others)-1].Median))
	}
}

func (t claimTimes) batchFinding() string {
	var gaining, others []string
	var gains []float64
	for _, batched := range t["batch"] {
		switch single, found := t.find("new", batched.store); {
		case found && batched.beats(single):
			gaining = append(gaining, batched.store)
			gains = append(gains, single.Median/batched.Median)
		case found:
			others = append(others, batched.store)
		}
	}
	if gaining == nil {
		return ""
	}
	finding := fmt.Sprintf("Batches make a new claim %s as fast in %s.", gainText(gains), enumerate(gaining, "and"))
	if others != nil {
		finding += " They bring no clear gain in " + enumerate(others, "or") + "."
	}
	return finding
}

// tierFinding compares a store such as two-tier-postgres with postgres alone.
func (t claimTimes) tierFinding() string {
	var stores []string
	var gains []float64
	sameForNew := true
	for _, tiered := range t["redelivered"] {
		store, isTiered := strings.CutPrefix(tiered.store, "two-tier-")
		alone, found := t.find("redelivered", store)
		if !isTiered || !found || !tiered.beats(alone) {
			continue
		}
		stores = append(stores, store)
		gains = append(gains, alone.Median/tiered.Median)
		newTiered, hasTiered := t.find("new", tiered.store)
		newAlone, hasAlone := t.find("new", store)
		sameForNew = sameForNew && hasTiered && hasAlone && !newTiered.beats(newAlone)
	}
	if stores == nil {
		return ""
	}
	finding := fmt.Sprintf("A tier in memory in front of %s makes a redelivery %s as fast.", enumerate(stores, "or"),
		gainText(gains))
	if sameForNew {
		finding += " That tier brings no clear gain for a new claim."
	}
	return finding
}

// syncFinding compares a store such as redis-no-fsync with redis.
func (t claimTimes) syncFinding() string {
	for _, unsynced := range t["new"] {
		store, skipsSync := strings.CutSuffix(unsynced.store, "-no-fsync")
		if synced, found := t.find("new", store); skipsSync && found && unsynced.beats(synced) {
			return fmt.Sprintf("The sync to disk is most of a new claim in %s, which takes %s with the sync and %s without.",
				store, synced, unsynced)
		}
	}
	return ""
}

// gainText rounds to two digits, because measured times are no more exact.
func gainText(gains []float64) string {
	return rangeText(units.KindNumber, units.Round(slices.Min(gains), 2), units.Round(slices.Max(gains), 2)) + " times"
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

// enumerate joins names as a sentence does: "a, b and c".
func enumerate(names []string, conjunction string) string {
	last := len(names) - 1
	return words.Join(" "+conjunction+" ", strings.Join(names[:last], ", "), names[last])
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
