// Package sizing decides how many keys or tenants each strategy treats, and which partitions those get. The planner and the
// simulator both call it, so that a strategy does the same in a plan and in a simulation.
//
// Chosen salts, pins and isolation each make a routing table that brings the busiest consumer down to a target load, and they
// move or split no more keys than that takes; see [Fit]. The caller gives a limit, which is the highest rate that a thread
// should get, usually 80% of its capacity. The target load is usually nine tenths of that limit, which leaves room for rates
// that drift after the table is made.
//
// The other sizes follow from the shares of the keys alone.
package sizing

import (
	"sort"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
)

// The keys that a strategy lists, by their peak rate relative to the mean partition.
const (
	// HotLoad is the size from which a key is hot. Such a key puts its partition at about 1.5 times the mean. With a lower
	// value, fixed salts would give up the order of more keys.
	HotLoad = 0.5
	// largeLoad is the size from which a table may move a key. It is lower, because that costs neither order nor a
	// partition. Still smaller keys even out by themselves, and would make the table go stale sooner.
	largeLoad = 0.1
	// MaxListed limits every default list. People must review the list, and a longer one goes stale sooner.
	MaxListed = 64
)

// above counts the keys that exceed load times the mean rate of n partitions, up to [MaxListed].
func above(p *traffic.Peaks, load float64, n int) int {
	keys := sort.Search(len(p.Keys), func(i int) bool { return p.Keys[i].Rate <= slack*load*p.Total/float64(n) })
	return min(keys, MaxListed)
}

// Hot returns the number of keys that get fixed salts, if the topic has n partitions. The
// largest key counts in any case, so that a strategy shows what it would do even where no key is hot.
func Hot(p *traffic.Peaks, n int) int { return min(max(1, above(p, HotLoad, n)), len(p.Keys)) }

// HotRate returns the rate above which a key is hot, if a topic with a peak rate has n partitions. The limit is the rate
// that one thread may receive.
func HotRate(peak float64, n int, limit float64) float64 { return min(HotLoad*peak/float64(n), limit) }

// HotKeys returns the keys above the [HotRate], largest first, and at most [MaxListed].
func HotKeys(t *keyload.Traffic, n int, limit float64) (keys []int) {
	for _, k := range t.Top[:min(t.KeysAbove(HotRate(t.PeakRate(), n, limit)), MaxListed)] {
		keys = append(keys, k.Key)
	}
	return keys
}

// Large is like [Hot] for the keys that a [Fit] places one by one, whether or not they move.
func Large(p *traffic.Peaks, n int) int { return min(max(1, above(p, largeLoad, n)), len(p.Keys)) }

// NeedsPool reports whether per-tenant routing gives a tenant partitions of its own. The tenant's peak rate and the limit for
// one consumer have the same unit.
func NeedsPool(peak, limit float64) bool {
	const share = 0.5 // A smaller tenant would leave most of its consumer unused. A larger one would crowd a shared one.
	return peak >= share*limit
}
