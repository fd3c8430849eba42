package comparecmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// This file answers "which store for my rate?" from the results of package storetest.

// A store holds the speed of a dedup store in each sub-benchmark.
type store struct {
	name                        string
	oneCaller, manyCallers      speed // whole records
	redelivery, newClaim, batch speed // claims alone; each is zero if the file lacks it
	serialClaims                bool  // the claims had one caller too, so they compare with oneCaller
}

// A speed holds the operations per second of several runs.
type speed struct{ median, low, high float64 }

// clearGain is the least factor that a conclusion calls faster. A shared disk alone changes a time by half.
const clearGain = 2

// beats reports whether s is clearly faster than another speed, and was faster in every run.
func (s speed) beats(other speed) bool {
	return other.median > 0 && s.over(other) >= clearGain && s.low > other.high
}

func (s speed) over(other speed) float64 { return s.median / other.median }

func (s speed) seconds() float64 { return 1 / s.median }

// best returns the records per second with the better number of callers.
func (s store) best() float64 { return max(s.oneCaller.median, s.manyCallers.median) }

// stores holds the stores of one benchmark, from the slowest to the fastest.
type stores []store

// newStores returns nil unless the rows differ only in the store and the sub-benchmark, and each store has whole records
// for both numbers of callers, in runs that are long enough. A benchmark without the parameter "store" is one store.
func newStores(f family) (all stores) {
	for _, rows := range layout.GroupBy(f.rows, func(r familyRow) string { return r.parameter("store") }) {
		speeds := map[string]speed{}
		for _, r := range rows {
			rest := where(r.parameters, func(p parameter) bool { return p.name != "store" })
			seconds := r.Values[0]
			if len(rest) != 1 || seconds.Unit != "sec/op" || r.tooShort {
				return nil
			}
			if rest[0].name == "claims" || r.median("records/s") > 0 {
				speeds[rest[0].String()] = speed{median: 1 / seconds.Median, low: 1 / seconds.High, high: 1 / seconds.Low}
			}
		}
		s := store{
			name:      cmp.Or(rows[0].parameter("store"), f.name),
			oneCaller: speeds["callers=1"], manyCallers: speeds["callers=16"],
			redelivery: speeds["claims=redelivered"], newClaim: speeds["claims=new"], batch: speeds["claims=batch"],
			serialClaims: rows[0].oneCore,
		}
		if s.oneCaller.median == 0 || s.manyCallers.median == 0 {
			return nil
		}
		all = append(all, s)
	}
	slices.SortStableFunc(all, func(a, b store) int { return cmp.Compare(a.best(), b.best()) })
	return all
}

func (all stores) find(name string) (s store, found bool) {
	if i := slices.IndexFunc(all, func(s store) bool { return s.name == name }); i >= 0 {
		return all[i], true
	}
	return s, false
}

func (all stores) names(conjunction string) string {
	var names []string
	for _, s := range all {
		names = append(names, s.name)
	}
	return wording.Series(names, conjunction)
}

// conclusions returns what the stores show, with the main finding first.
func (all stores) conclusions() []string {
	var tiers, syncs []string
	// The order of the names is the same in every run, whereas noise can change that of the rates.
	byName := slices.SortedFunc(slices.Values(all), func(a, b store) int { return cmp.Compare(a.name, b.name) })
	for _, s := range byName {
		if front, alone, isTiered := all.tiersOf(s); isTiered {
			tiers = append(tiers, tierFinding(front, s, alone))
		}
		syncs = append(syncs, all.syncFinding(s))
	}
	plain := stores(where(all, func(s store) bool {
		_, _, isTiered := all.tiersOf(s)
		return !isTiered
	}))
	findings := slices.Concat([]string{plain.rateFinding(), plain.callersFinding()}, tiers, syncs)
	findings = append(findings, all.batchFinding())
	return slices.DeleteFunc(findings, func(s string) bool { return s == "" })
}

func (all stores) rateFinding() string {
	var limits []string
	for _, s := range all {
		limits = append(limits, fmt.Sprintf("%s records/s with %s", units.FormatNumber(rough(s.best())), s.name))
	}
	return fmt.Sprintf("With up to 16 consumer threads, deduplication reaches %s.", wording.Series(limits, "and"))
}

func (all stores) callersFinding() string {
	var gains []string
	var others stores
	for _, s := range all {
		if s.manyCallers.beats(s.oneCaller) {
			gains = append(gains, fmt.Sprintf("%s (%s)", s.name, factorText(s.manyCallers.over(s.oneCaller))))
		} else {
			others = append(others, s)
		}
	}
	if gains == nil {
		return "16 threads bring no clear gain over one thread in " + others.names("or") + "."
	}
	finding := "16 threads handle more records than one thread in " + wording.Series(gains, "and") + "."
	if others != nil {
		finding += " They bring no clear gain in " + others.names("or") + "."
	}
	return finding
}

// tiersOf returns "redis" and the store postgres for two-tier-redis-postgres, if postgres was also measured alone.
func (all stores) tiersOf(s store) (front string, alone store, ok bool) {
	tiers, isTiered := strings.CutPrefix(s.name, "two-tier-")
	front, durable, _ := strings.Cut(tiers, "-")
	alone, found := all.find(durable)
	return front, alone, isTiered && found
}

// tierFinding says when a tier in front of a durable store pays.
func tierFinding(front string, s, alone store) string {
	finding := fmt.Sprintf("With %s in front, %s handles %s as many records", front, alone.name, recordFactors(s, alone))
	if !s.redelivery.beats(alone.redelivery) {
		return finding + "."
	}
	finding += fmt.Sprintf(", and answers a redelivery %s as fast.", factorText(s.redelivery.over(alone.redelivery)))
	if s.oneCaller.beats(alone.oneCaller) || s.manyCallers.beats(alone.manyCallers) {
		return finding
	}
	if share, known := breakEven(s, alone); known {
		return fmt.Sprintf("%s Calculated for one thread, that tier pays once about %s of the records are redeliveries.",
			finding, units.FormatPercent(units.Round(share, 1)))
	}
	return finding + " That tier pays only where many records are recent redeliveries."
}

// visibleLookup is the least share of a record's time that a lookup in a tier must take. The cost of a faster tier, such
// as one in memory, is lost in the noise of the disk.
const visibleLookup = 0.02

// breakEven returns the share of redeliveries at which a tier saves one caller as much time as the tier adds to the new
// records. The tier must speed up a redelivery.
func breakEven(tiered, alone store) (share float64, known bool) {
	added := tiered.oneCaller.seconds() - alone.oneCaller.seconds()
	saved := alone.redelivery.seconds() - tiered.redelivery.seconds()
	isVisible := tiered.redelivery.seconds() >= visibleLookup*alone.oneCaller.seconds()
	return added / (added + saved), tiered.serialClaims && isVisible && added > 0
}

// syncFinding compares a store such as redis-no-fsync with redis.
func (all stores) syncFinding(s store) string {
	name, skipsSync := strings.CutSuffix(s.name, "-no-fsync")
	synced, found := all.find(name)
	if !skipsSync || !found || !s.oneCaller.beats(synced.oneCaller) {
		return ""
	}
	return fmt.Sprintf("Without the sync to disk, %s handles %s as many records, but a crash loses IDs.",
		name, recordFactors(s, synced))
}

func (all stores) batchFinding() string {
	var gaining stores
	var gains []float64
	for _, s := range all {
		if s.batch.beats(s.newClaim) {
			gaining = append(gaining, s)
			gains = append(gains, s.batch.over(s.newClaim))
		}
	}
	if gaining == nil {
		return ""
	}
	return fmt.Sprintf("Batches make a new claim %s as fast in %s. Each record still needs its own completion.",
		factorText(gains...), gaining.names("and"))
}

// chart shows the records per second of each store, for both numbers of callers.
func (all stores) chart(function, measured string) *document.Chart {
	c := &document.Chart{Name: "rates-" + strings.ToLower(function), Wide: true, X: layout.LogAxis("records", units.KindRate)}
	for _, s := range all {
		c.Dots = append(c.Dots, s.oneCaller.dot("1 consumer thread", s.name))
	}
	for _, s := range all {
		c.Dots = append(c.Dots, s.manyCallers.dot("16 consumer threads", s.name))
	}
	rate := func(d document.Dot) float64 { return d.Value }
	rates := rangeText(units.KindNumber, lowest(c.Dots, rate).Value, highest(c.Dots, rate).Value)
	c.Title = fmt.Sprintf("The stores handle %s records/s: those left of your peak rate are too slow", rates)
	c.Subtitle = fmt.Sprintf("For each record, a thread claims its ID in the store, and then marks the ID as done. "+
		"A point is the median of the runs, and a line is their range. The rates were %s.", measured)
	return c
}

func (s speed) dot(group, name string) document.Dot {
	return document.Dot{Group: group, Name: name, Value: rough(s.median), Low: rough(s.low), High: rough(s.high)}
}

// recordFactors compares the whole records of two stores, for both numbers of callers.
func recordFactors(s, other store) string {
	return factorText(s.oneCaller.over(other.oneCaller), s.manyCallers.over(other.manyCallers))
}

func factorText(factors ...float64) string {
	return rangeText(units.KindNumber, rough(slices.Min(factors)), rough(slices.Max(factors))) + " times"
}

// rough rounds to two digits, because measured times are no more exact.
func rough(x float64) float64 { return units.Round(x, 2) }
