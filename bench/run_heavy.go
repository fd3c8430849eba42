package bench

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// A Heaviest is the partition that makes the imbalance: the one with most records
// for its even share.
type Heaviest struct {
	Slot   int      `json:"slot"`   // an index in Load
	TopKey *KeyLoad `json:"topKey"` // with most records there, of the keys with the highest rates; null if none of these is there
}

// A KeyLoad is a key with its records on a partition.
type KeyLoad struct {
	partition.KeyText
	Records int64 `json:"records"`
}

// A HeavyKey is a key that has half of the even share of a partition or more, at
// some time.
type HeavyKey struct {
	partition.KeyText
	PeakShare float64    `json:"peakShare"` // largest at any time, of the records with a key
	Splits    []KeySplit `json:"splits"`    // over each partition count of the run; empty if the strategy does not split it
}

// A KeySplit is what a strategy makes of a key.
type KeySplit struct {
	Partitions int `json:"partitions"` // of the topic
	Parts      int `json:"parts"`      // salts, or the two choices
	Possible   int `json:"possible"`   // partitions that so many parts could reach
	Reached    int `json:"reached"`    // that they do reach
}

const (
	maxHeavyKeys    = 5       // listed in a result
	watchedCounters = 1 << 12 // counts of watched keys on all partitions of a row, about
	minWatchedKeys  = 64      // watched whatever the partitions
)

// watch returns the keys with the highest rates, whose records all rows count.
func watchKeys(s *Scenario, rates *workload.Rates) *metrics.KeyWatch {
	n := min(metrics.WatchedKeys, max(minWatchedKeys, watchedCounters/s.MaxPartitions()))
	mean := rates.Mean()
	var list []int32 // sorted
	before := func(a, b int32) int { return cmp.Or(cmp.Compare(mean[b], mean[a]), cmp.Compare(a, b)) }
	for k := range int32(len(mean)) {
		if len(list) == n && before(k, list[n-1]) > 0 {
			continue
		}
		at, _ := slices.BinarySearchFunc(list, k, before)
		list = slices.Insert(list, at, k)
		list = list[:min(len(list), n)]
	}
	return metrics.NewKeyWatch(len(mean), list)
}

// heaviest finds the partition that makes the imbalance.
func (c *trial) heaviest(slot int) *Heaviest {
	h := &Heaviest{Slot: slot}
	if key, n, ok := c.keyLoads.Top(slot); ok {
		h.TopKey = &KeyLoad{c.stream.keys.Text(int(key), c.scenario.Encoding), n}
	}
	return h
}

// heavyKeys lists heavy keys and what the strategy makes of them.
func (c *trial) heavyKeys() []HeavyKey {
	highest := c.phases[len(c.phases)-1].partitions
	list := []HeavyKey{}
	for _, k := range peaks(c.stream.rates, 0.5/float64(highest)) {
		h := HeavyKey{KeyText: c.stream.keys.Text(int(k.key), c.scenario.Encoding), PeakShare: k.share, Splits: []KeySplit{}}
		for _, p := range c.phases {
			slots, of := salting.Parts(p.router, int(k.key))
			if parts := len(slots); parts > 0 {
				slices.Sort(slots)
				h.Splits = append(h.Splits, KeySplit{p.partitions, parts, min(parts, of), len(slices.Compact(slots))})
			}
		}
		list = append(list, h)
	}
	return list
}

// A peak is the largest share that a key has at any time.
type peak struct {
	key   int32
	share float64
}

// peaks returns the keys with a share at some time, those with the largest first.
func peaks(r *workload.Rates, share float64) []peak {
	base := 0.0
	for _, rate := range r.Base {
		base += rate
	}
	times := []int64{0}
	for _, w := range r.Windows {
		times = append(times, w.From, w.To)
	}
	slices.Sort(times)
	lowest := -1.0 // total at any time
	highest := map[int32]float64{}
	for _, t := range slices.Compact(times) {
		if t >= r.Duration {
			break
		}
		total, now := base, map[int32]float64{}
		for _, w := range r.Windows {
			if w.From <= t && t < w.To {
				total += w.Rate
				now[w.Key] += w.Rate
			}
		}
		if total <= 0 {
			continue
		}
		if lowest < 0 || total < lowest {
			lowest = total
		}
		for k, rate := range now {
			highest[k] = max(highest[k], (r.Base[k]+rate)/total)
		}
	}
	if lowest > 0 {
		for _, w := range r.ShareWindows(share) {
			highest[w.Key] = max(highest[w.Key], min(1, w.Rate/lowest))
		}
		for k, rate := range r.Base {
			if rate/lowest >= share { // windows hold others' records, too
				highest[int32(k)] = max(highest[int32(k)], rate/lowest)
			}
		}
	}
	var list []peak
	for _, k := range slices.Sorted(maps.Keys(highest)) {
		if highest[k] >= share {
			list = append(list, peak{k, highest[k]})
		}
	}
	slices.SortStableFunc(list, func(a, b peak) int { return cmp.Compare(b.share, a.share) })
	return list[:min(len(list), maxHeavyKeys)]
}

// entityName returns the name of a key or another entity.
func (c *trial) entityName(i int) partition.KeyText {
	if c.stream.Entities() > 0 {
		return partition.TextOf(c.stream.EntityName(i))
	}
	return c.stream.keys.Text(i, c.scenario.Encoding)
}
