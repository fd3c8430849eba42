package plan

import (
	"cmp"
	"slices"
	"sync"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// This file describes an allocation to package keyload, which calculates its loads.

// An estimate is the model of the traffic, with what the search would otherwise calculate again for each candidate.
type estimate struct {
	// The field has a name, because each type that embeds an estimate would get a wrapper for each of its methods.
	// Those wrappers double the time to compile this package.
	traffic *keyload.Traffic

	largest    *traffic.Peaks // the top keys, in the form by which strategies are sized
	maxKeySets int            // see Demand.MaxKeySets

	// These calculate their results on the first call.
	trials           func() *trials
	keySets          func() *keySetCache
	excerpt, glimpse func() *estimate

	uniform    sync.Map // caches isUniform, by partition count
	hashings   map[hashing]*keyload.Routing
	placements []partition.Placement // the result of place
	overflow   overflowReplay
	fluid      fluid          // the latest result of hashedFluid
	other      keyload.Others // the latest result of otherKeys
	otherLimit float64        // for which that was calculated

	// inBytes is for a demand in records whose partitions have a limit in bytes, and is otherwise nil. Its rates count
	// each record by its size relative to the mean.
	inBytes *estimate
}

// A hashing identifies where an allocation sends the small keys.
type hashing struct {
	partitions int
	isolation  string
}

// newEstimate has the arguments of [keyload.New].
func newEstimate(s keyload.Sample, scale, limit float64, maxKeySets int) *estimate {
	t := &estimate{traffic: keyload.New(s, scale, limit), maxKeySets: max(0, maxKeySets), hashings: map[hashing]*keyload.Routing{}}
	t.trials = sync.OnceValue(t.newTrials)
	t.keySets = sync.OnceValue(t.newKeySetCache)
	t.excerpt = sync.OnceValue(func() *estimate { return t.newExcerpt(excerptRows, limit) })
	t.glimpse = sync.OnceValue(func() *estimate { return t.newExcerpt(glimpseRows, limit) })
	t.largest = t.traffic.Peaks(s.Table.Key, func(n int) *keyload.Routing { return t.routing(keyHash(n)) })
	return t
}

// routing returns where an allocation sends the keys, before any overflow.
func (t *estimate) routing(a allocation) *keyload.Routing {
	listsSmallKey := slices.ContainsFunc(a.table, func(r route) bool { // The table can be that of another estimate.
		_, large := slices.BinarySearch(t.traffic.Large, r.key)
		return !large
	})
	switch {
	case a.keyless:
		return keyload.Keyless(a.partitions)
	case a.keySet != nil:
		return t.keySetRouting(a)
	case a.tenants != nil || a.fixed != nil || listsSmallKey:
		return t.traffic.Route(a.router(t.traffic.Digests), t.unkeyed(a))
	}
	// All tables for one count share one pass over the small keys, which dominates the time of a search.
	id := hashing{a.partitions, cmp.Or(a.isolation, new(isolation)).id}
	if t.hashings[id] == nil {
		placements := t.place(a.partitions)
		home := func(key int) []int { return partitionNumbers[a.isolation.avoid(key, int(placements[key])):][:1] }
		t.hashings[id] = t.traffic.Route(home, t.unkeyed(a))
	}
	return t.traffic.Reroute(*t.hashings[id], a.router(t.traffic.Digests))
}

// partitionRates returns the rate of each partition in each window. The caller must not change the result.
func (t *estimate) partitionRates(a allocation) [][]float64 {
	switch {
	case a.overflow == nil:
		return t.traffic.SlotRates(t.routing(a))
	case a.onlyHashes():
		return t.hashedFluid(a).rates
	}
	return t.newFluid(a, t.routing(a)).rates
}

// hasExactRates reports whether the records themselves give the rates of an allocation, in every window.
func (t *estimate) hasExactRates(a allocation) bool {
	// Without keys, the records do not determine their partitions. And the overflow router decides for each record, so it
	// cannot be given a row that stands for many.
	return t.traffic.Whole && !a.keyless && (a.overflow == nil || !t.traffic.Aggregated())
}

// highestRates returns the highest rate of each owner in any window.
func (t *estimate) highestRates(a allocation, o owners) []float64 {
	switch {
	case a.overflow == nil:
		return t.traffic.HighestRates(t.routing(a), o)
	case !t.hasExactRates(a):
		return keyload.HighestOf(t.partitionRates(a), o)
	}
	highest := t.diverted(a).GroupPeaks(slices.Max(o)+1, func(p int) int { return o[p] })
	floats.Scale(t.traffic.Scale, highest)
	return highest
}

// isGenerated reports whether a key is generated, so that its partition follows from a name that no real producer sends.
func (t *estimate) isGenerated(key int) bool {
	return t.traffic.Origin.IsGenerated(key) && t.traffic.Routable(key)
}

// place hashes every key to one of n partitions. The next call overwrites the result. The search tries many partition
// counts, and a new slice of a million keys for each would be mostly garbage.
func (t *estimate) place(n int) []partition.Placement {
	if t.placements == nil {
		t.placements = make([]partition.Placement, t.traffic.Keys)
	}
	t.traffic.Digests.Place(t.placements, n)
	return t.placements
}

// highestRate returns the highest rate of any owner.
func (t *estimate) highestRate(a allocation, o owners) float64 {
	return slices.Max(t.highestRates(a, o))
}

// expectedRate estimates the highest rate of any owner. If the keys are generated and the allocation has no key set yet, that
// is the median over key sets.
func (t *estimate) expectedRate(a allocation, o owners) float64 {
	// A fitted table evens out most luck, so the search takes the generated names. A candidate that passes gets the median.
	if t.dependsOnKeySet(a) && a.keySet == nil && a.fitting == nil {
		a = t.typicalFor(a, o.group())
	}
	return slices.Max(keyload.HighestOf(t.partitionRates(a), o))
}

// fewKeySets is the number of key sets from which the search takes its bounds. With fewer, those would reject less.
const fewKeySets = 64

// rateAtLeast returns a lower bound for highestRate, without a pass over all records or all key sets.
func (t *estimate) rateAtLeast(a allocation, o owners) float64 {
	if t.dependsOnKeySet(a) && a.keySet == nil && a.overflow == nil && a.fitting == nil {
		// The lower quartile of 64 key sets exceeds the median of all key sets only once in 80,000 cases.
		const quarter = 0.25
		return quantile(quarter, t.study(a, fewKeySets).Utilisations(o.group()))
	}
	rate := t.expectedRate(a, o)
	if a.fitting != nil {
		// This rate is for one key set. A fitted table leaves so little to chance that the median is rarely 3% lower.
		const margin = 0.97
		return margin * rate
	}
	if t.hasExactRates(a) { // The exact rate can be below the estimate, and a bound must not exceed it.
		return rate / keyload.WindowError
	}
	return rate
}

// written returns the highest rate of any partition, for a comparison with its write limit.
func (t *estimate) written(a allocation) float64 { return slices.Max(t.writeRates(a)) }

// writeRates is like written for each partition.
func (t *estimate) writeRates(a allocation) []float64 {
	w := cmp.Or(t.inBytes, t)
	// The router counts records, so it would overlook a key with few but large ones. If the largest key in bytes has
	// records far above the mean size, the write limit must therefore hold without the router. A lower factor would
	// deny the router its effect for ordinary differences in size.
	const largeRecords = 2
	if w != t && len(w.traffic.Top) > 0 && w.traffic.Top[0].Peak > largeRecords*slices.Max(t.traffic.Rates(w.traffic.Top[0].Key)) {
		a.overflow = nil
	}
	return w.highestRates(a.forPartitions(), a.eachPartition())
}
