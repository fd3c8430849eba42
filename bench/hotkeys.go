package bench

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

const (
	maxHeavyKeys    = 5       // maximum length of Result.HeavyKeys
	watchedCounters = 1 << 12 // limit on tracked keys × partitions
	minWatchedKeys  = 64      // keys to track even if that exceeds watchedCounters
)

// watchKeys selects the busiest keys for per-partition counting.
func watchKeys(s *scenario.Scenario, rates *traffic.Rates) *metrics.KeyWatch {
	n := min(metrics.MaxWatchedKeys, max(minWatchedKeys, watchedCounters/s.MaxPartitions()))
	mean := rates.Mean()
	var list []int32 // highest rate first
	before := func(a, b int32) int { return cmp.Or(cmp.Compare(mean[b], mean[a]), cmp.Compare(a, b)) }
	for k := range int32(len(mean)) {
		if len(list) == n && before(k, list[n-1]) > 0 {
			continue
		}
		at, _ := slices.BinarySearchFunc(list, k, before)
		list = slices.Insert(list, at, k)
		list = list[:min(len(list), n)]
	}
	return metrics.NewKeyWatch(list)
}

func (t *trial) heaviest(slot int) *Heaviest {
	h := &Heaviest{Slot: slot}
	if key, n, ok := t.keyLoads.Top(slot); ok {
		h.TopKey = &KeyLoad{t.stream.keys.Text(int(key), t.scenario.Encoding), n}
	}
	return h
}

// heavyKeys lists the dominant keys and how the strategy salts them.
func (t *trial) heavyKeys() []HeavyKey {
	partitions := t.phases[len(t.phases)-1].partitions
	list := []HeavyKey{}
	for _, k := range peaks(t.stream.rates, 0.5/float64(partitions)) {
		h := HeavyKey{KeyText: t.stream.keys.Text(int(k.key), t.scenario.Encoding), PeakShare: k.share, Salting: []KeySalting{}}
		for _, p := range t.phases {
			slots, available := salting.Parts(p.router, int(k.key))
			if parts := len(slots); parts > 0 {
				slices.Sort(slots)
				h.Salting = append(h.Salting, KeySalting{p.partitions, parts, min(parts, available), len(slices.Compact(slots))})
			}
		}
		list = append(list, h)
	}
	return list
}

// A peak is a key's highest share of the traffic.
type peak struct {
	key   int32
	share float64
}

// peaks returns up to maxHeavyKeys keys that reach the given share of the traffic at some time, largest first.
func peaks(r *traffic.Rates, share float64) []peak {
	base := 0.0
	for _, rate := range r.Base {
		base += rate
	}
	times := []int64{0}
	for _, w := range r.Windows {
		times = append(times, w.From, w.To)
	}
	slices.Sort(times)
	lowest := -1.0 // lowest total rate at any time
	peakShare := map[int32]float64{}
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
			peakShare[k] = max(peakShare[k], (r.Base[k]+rate)/total)
		}
	}
	if lowest > 0 {
		for _, w := range r.ShareWindows(share) {
			peakShare[w.Key] = max(peakShare[w.Key], min(1, w.Rate/lowest))
		}
		for k, rate := range r.Base {
			if rate/lowest >= share { // A steady key's share peaks when total traffic is lowest.
				peakShare[int32(k)] = max(peakShare[int32(k)], rate/lowest)
			}
		}
	}
	var list []peak
	for _, k := range slices.Sorted(maps.Keys(peakShare)) {
		if peakShare[k] >= share {
			list = append(list, peak{k, peakShare[k]})
		}
	}
	slices.SortStableFunc(list, func(a, b peak) int { return cmp.Compare(b.share, a.share) })
	return list[:min(len(list), maxHeavyKeys)]
}

// entityName returns the name of the key, user or tenant whose ordering is measured.
func (t *trial) entityName(i int) partition.KeyText {
	if t.stream.Entities() > 0 {
		return partition.TextOf(t.stream.EntityName(i))
	}
	return t.stream.keys.Text(i, t.scenario.Encoding)
}
