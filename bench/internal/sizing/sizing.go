// Package sizing sizes the strategies: how many keys or tenants each lists, and which partitions those get. The planner
// and the simulator both call it, so a name means the same in a plan and in a simulation.
//
// For hot keys, sizes follow from the shares of the keys, and not from the rate or the speed of a consumer. A sweep over
// the rate thus compares one routing, and a higher rate never gives the planner a cheaper candidate.
package sizing

import (
	"bytes"
	"math"
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
)

// The keys that a strategy lists, by their peak rate relative to the mean partition.
const (
	// HotLoad is the size from which a key is hot. Such a key puts its partition at about 1.5 times the mean. With a lower
	// value, salting would give up the order of more keys, and an isolated key would leave most of its partition unused.
	HotLoad = 0.5
	// pinnedLoad is lower, because pinning costs neither order nor a partition. Still smaller keys even out by
	// themselves, and would make the table go stale sooner.
	pinnedLoad = 0.1
	// MaxListed limits every default list. People must review the list, and a longer one goes stale sooner.
	MaxListed = 64
	// isolatedOneIn limits isolation to a quarter of the partitions. Every key that is not listed, now or later, must
	// fit into the others. The planner's back-test was in view when this value was chosen.
	isolatedOneIn = 4
	// saltsPerLoad makes each part of a key at most a quarter of a mean partition, which fits beside the hashed keys.
	saltsPerLoad = 4
	// FewestSalts is the number of chosen salts for a small hot key.
	FewestSalts = 8
)

// RateOf returns the peak rate of a serialised key, or 0 if the key is not among the largest.
func RateOf(p *traffic.Peaks, key []byte) float64 {
	if i := slices.IndexFunc(p.Keys, func(k traffic.Peak) bool { return bytes.Equal(k.Key, key) }); i >= 0 {
		return p.Keys[i].Rate
	}
	return 0
}

// Above counts the keys that exceed load times the mean rate of n partitions, up to [MaxListed]. The largest key counts
// in any case, so that a strategy shows what it would do even where no key is hot.
func Above(p *traffic.Peaks, load float64, n int) int {
	const slack = 1 + 1e-9 // A key at exactly the threshold must not be listed by a rounding error.
	above := sort.Search(len(p.Keys), func(i int) bool { return p.Keys[i].Rate <= slack*load*p.Total/float64(n) })
	return min(max(1, above), MaxListed, len(p.Keys))
}

// Hot returns the number of keys that are salted, or sent to a separate topic, if the topic has n partitions.
func Hot(p *traffic.Peaks, n int) int { return Above(p, HotLoad, n) }

// Isolated returns the number of keys that each get one of n partitions to themselves.
func Isolated(p *traffic.Peaks, n int) int { return min(Hot(p, n), MostIsolated(n)) }

// MostIsolated returns the largest number of n partitions that keys may have to themselves.
func MostIsolated(n int) int { return min(n-1, (n+isolatedOneIn-1)/isolatedOneIn) }

// Pinned returns the number of keys that are pinned on n partitions.
func Pinned(p *traffic.Peaks, n int) int { return Above(p, pinnedLoad, n) }

// ChosenSalts returns the number of chosen salts for a key with the given rate, on n partitions whose consumers have so
// many threads each. With one thread and 48 partitions, a key of 25% gets 48 salts, and a key of 5% gets 10.
//
// With one number for all keys, either the parts of the largest would be too large, or small keys would be scattered
// for nothing. With threads, a part must be small beside one thread, and not only beside its partition.
func ChosenSalts(p *traffic.Peaks, rate float64, n, threads int) int {
	parts := saltsPerLoad * float64(n*max(1, threads)) * rate / p.Total
	const digits = 9 // 12.000000000001 parts are 12.
	return min(n, max(FewestSalts, int(math.Ceil(units.Round(parts, digits)))))
}

// Pin returns one partition for each of some of p.Keys, which keeps the load of the consumers most even. The rest is the
// load of all other keys by window and partition, and owners has the consumer of each partition.
func Pin(p *traffic.Peaks, keys []traffic.Peak, rest [][]float64, owners []int) []int {
	// The packing sees each key's rate in every window. Two keys that are hot at different times can then share a consumer.
	packing := Packing{Hashed: rest}
	for _, k := range keys {
		packing.Keys = append(packing.Keys, k.Rates)
	}
	// Only the proportions matter, so every consumer gets the same limit.
	packing.Limits = slices.Repeat([]Limit{{Load: p.Total}}, slices.Max(owners)+1)
	for at, consumer := range owners {
		packing.Limits[consumer].Partitions = append(packing.Limits[consumer].Partitions, at)
	}
	// Among the partitions of one consumer, a key takes the emptiest. That keeps the table good for a larger group.
	for at := range owners {
		packing.Limits = append(packing.Limits, Limit{Partitions: []int{at}, Load: p.Total})
	}
	return packing.Place()
}

// NeedsPool reports whether per-tenant routing gives a tenant partitions of its own. The tenant's peak rate and the limit for
// one consumer have the same unit.
func NeedsPool(peak, limit float64) bool {
	const share = 0.5 // A smaller tenant would leave most of its consumer unused. A larger one would crowd a shared one.
	return peak >= share*limit
}
