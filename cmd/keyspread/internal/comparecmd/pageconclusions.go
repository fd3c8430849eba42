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
	growthProblem     = "growth"
	tenantProblem     = "noisy-tenant"
)

// baseline is the strategy that producers have today.
const baseline = "key-hash"

// nearlyAll is the split traffic from which a strategy counts as giving up order altogether. Two choices keep the order
// of one key in 12 on as many partitions, and so split 92%.
const nearlyAll = 0.8

// conclusions returns what the suite shows, with the main finding first.
func (s suite) conclusions() []string {
	kinds := map[string][][]entry{}
	for _, record := range s.onHotKeys() {
		kind := s.about[parameter{"strategy", record[0].strategy}]["list"]
		if lowest(record, entry.split).split() >= nearlyAll {
			kind = "unordered"
		}
		kinds[kind] = append(kinds[kind], record)
	}
	others := ""
	if kinds["true"] != nil || kinds["false"] != nil {
		others = "Of the strategies that do not state their needs, "
	}
	all := []string{
		s.hashingFinding(),
		bestRemedy("With a list of the hot keys in advance, ", kinds["true"]),
		bestRemedy("Without a list, ", kinds["false"]),
		bestRemedy(others, kinds[""]),
		unorderedFinding(kinds["unordered"]),
	}
	for _, c := range s.workloads {
		finding := cmp.Or(c.growthFinding(), c.tenantFinding())
		alike := where(s.workloads, func(other contest) bool { return other.problem == c.problem })
		if finding != "" && len(alike) > 1 {
			finding = c.name + ": " + finding
		}
		all = append(all, finding)
	}
	return slices.DeleteFunc(all, func(s string) bool { return s == "" })
}

// onHotKeys returns the results of each remedy on the workloads whose hot keys need one.
func (s suite) onHotKeys() [][]entry {
	var all []entry
	for _, c := range s.workloads {
		hashing, found := c.entry(baseline)
		if (c.problem == hotKeysProblem || c.problem == movingKeysProblem) && !(found && hashing.withinLimit()) {
			all = append(all, where(c.entries, func(e entry) bool { return e.strategy != baseline })...)
		}
	}
	return layout.GroupBy(all, func(e entry) string { return e.strategy })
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
	if above := where(record, exceedsLimit); above != nil {
		return fmt.Sprintf("With key hashing, a consumer exceeds the limit of %s on %s, and reaches %s.",
			limit, workloadsOf(above, record, ""), worstOf(record))
	}
	return fmt.Sprintf("With key hashing, every consumer is within the limit of %s on %s.", limit,
		workloadsOf(record, record, ""))
}

// boundFinding is the title of the chart.
func (s suite) boundFinding() string {
	var bounds []entry
	for _, c := range s.workloads {
		if c.bound.Values != nil {
			bounds = append(bounds, entry{benchmarkSummary: c.bound, workload: c.name})
		}
	}
	hopeless := where(bounds, func(e entry) bool { return e.split() > 0 })
	if hopeless == nil {
		return ""
	}
	return "On " + workloadsOf(hopeless, bounds, "") +
		", one key alone exceeds the limit, so a strategy must split traffic to be within it"
}

// bestRemedy describes the strategy that is within the limit most often, and among such strategies splits the least traffic.
func bestRemedy(condition string, records [][]entry) string {
	if records == nil {
		return ""
	}
	score := func(record []entry) (successes int, split float64) {
		for _, e := range where(record, entry.withinLimit) {
			successes++
			split += e.split()
		}
		return successes, split
	}
	best := slices.MinFunc(records, func(a, b []entry) int {
		successesA, splitA := score(a)
		successesB, splitB := score(b)
		return cmp.Or(successesB-successesA, cmp.Compare(splitA, splitB))
	})
	within := where(best, entry.withinLimit)
	if within == nil {
		nearest := lowest(slices.Concat(records...), entry.utilisation)
		return fmt.Sprintf("%s%s comes nearest to the limit on a workload with hot keys, but still has %s on %s.",
			condition, nearest.strategy, worstOf([]entry{nearest}), nearest.workload)
	}
	return fmt.Sprintf("%s%s is within the limit on %s. %s",
		condition, best[0].strategy, workloadsOf(within, best, " with hot keys"), priceOf(within))
}

// priceOf says what one strategy gives up on some workloads.
func priceOf(record []entry) string {
	price := "It keeps every key in order there"
	if most := highest(record, entry.split).split(); most > 0 {
		price = "It splits " + rangeText(units.KindShare, lowest(record, entry.split).split(), most) + " of the traffic there"
		excess := func(e entry) float64 { return e.split() - e.leastSplit }
		if !slices.ContainsFunc(record, func(e entry) bool { return math.IsNaN(e.leastSplit) }) {
			const printed = 1e-4 // Package testing prints four digits.
			points := max(1, int(math.Ceil(100*(excess(highest(record, excess))-printed))))
			price += ", which is at most " + units.Plural(points, "point") + " above the bound"
		}
	}
	if added := highest(record, func(e entry) float64 { return float64(e.added) }).added; added > 0 {
		price += ", and adds up to " + units.Plural(added, "consumer")
	}
	if slices.ContainsFunc(record, entry.splitsAnyKey) {
		price += ", but any key may be split in another run"
	}
	return price + "."
}

func unorderedFinding(records [][]entry) string {
	if records == nil {
		return ""
	}
	all := slices.Concat(records...)
	finding := fmt.Sprintf("With %s, %s of the traffic has no order.", strategiesOf(all),
		rangeText(units.KindShare, lowest(all, entry.split).split(), highest(all, entry.split).split()))
	worst := slices.MaxFunc(records, func(a, b []entry) int { return len(where(a, exceedsLimit)) - len(where(b, exceedsLimit)) })
	if above := where(worst, exceedsLimit); above != nil {
		return finding + fmt.Sprintf(" Even so, %s exceeds the limit on %s, and reaches %s.",
			worst[0].strategy, workloadsOf(above, worst, " with hot keys"), worstOf(worst))
	}
	return finding + " In return, the hot keys take no consumer above the limit."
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

func (c contest) tenantFinding() string {
	delayed := func(e entry) float64 { return e.median("delayed-tenants") }
	entries := where(c.entries, func(e entry) bool { return delayed(e) >= 0 })
	if c.problem != tenantProblem || entries == nil {
		return ""
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(delayed(b), delayed(a)) })
	var parts []string
	for _, same := range layout.GroupBy(entries, delayed) {
		number := "none"
		if n := int(delayed(same[0])); parts == nil {
			number = units.Plural(n, "other tenant")
		} else if n > 0 {
			number = units.FormatCount(int64(n))
		}
		parts = append(parts, number+" with "+strategiesOf(same))
	}
	if last := len(parts) - 1; last > 0 {
		parts[last] = "and " + parts[last]
	}
	finding := fmt.Sprintf("The noisy tenant delays %s.", strings.Join(parts, ", "))
	// The others spare the neighbours at the expense of the noisy tenant.
	if within := where(entries, entry.withinLimit); within != nil && len(within) < len(entries) {
		finding += " Every consumer is within the limit only with " + strategiesOf(within) + "."
	}
	for _, e := range where(entries, func(e entry) bool { return e.added > 0 }) {
		finding += fmt.Sprintf(" With %s, the group has %s.", e.strategy, units.Plural(e.added, "more consumer"))
	}
	return finding
}

func exceedsLimit(e entry) bool { return !e.withinLimit() }

// workloadsOf returns a phrase such as "4 of 6 workloads", or the name if there is only one. A kind follows the noun.
func workloadsOf(some, all []entry, kind string) string {
	switch {
	case len(all) == 1:
		return all[0].workload
	case len(some) < len(all):
		return fmt.Sprintf("%d of %d workloads%s", len(some), len(all), kind)
	case len(all) == 2:
		return "both workloads" + kind
	}
	return fmt.Sprintf("all %d workloads%s", len(all), kind)
}

// worstOf returns the highest utilisation, with its workload if there are several.
func worstOf(record []entry) string {
	worst := highest(record, entry.utilisation)
	text := units.FormatUtilisation(worst.utilisation(), metrics.UtilisationLimit)
	if len(record) > 1 {
		text += " on " + worst.workload
	}
	return text
}

func strategiesOf(entries []entry) string {
	var names []string
	for _, same := range layout.GroupBy(entries, func(e entry) string { return e.strategy }) {
		names = append(names, same[0].strategy)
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
