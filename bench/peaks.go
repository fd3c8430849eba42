package bench

import (
	"bytes"
	"cmp"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

const (
	// peakKeys is the longest list that a strategy can take from the ranking. Any other steady key has under 0.1%.
	peakKeys = 1000
	// peakWindows limits the passes over all keys. They go to the busiest window, and to the bursts of the largest keys.
	peakWindows = 16
)

// peaks finds the largest keys of the stream, in the unit that limits the consumers of e.
func (s *sharedStream) peaks(e *Experiment) *traffic.Peaks {
	client := e.Topic.Client
	size, nullSize := s.recordSizes(e)
	largest, busiest := s.rates.Peaks(peakKeys, e.Peak, func(key int) float64 {
		if !client.RuleOf(s.keys.Key(key)).Decides() {
			return 0
		}
		return size(key)
	})
	p := new(traffic.Peaks)
	windows := []hotkeys.Window{busiest}
	for _, w := range largest {
		p.Keys = append(p.Keys, traffic.Peak{Key: s.keys.Key(int(w.Key)), Rate: w.Rate})
		known := slices.ContainsFunc(windows, func(other hotkeys.Window) bool { return other.From == w.From })
		if !known && len(windows) < peakWindows {
			windows = append(windows, w)
		}
	}
	ratesIn := func(w hotkeys.Window) []float64 {
		rates := s.rates.Between(w.From, w.To)
		for key := range rates {
			rates[key] *= size(key)
		}
		return rates
	}
	null := s.rates.Unkeyed * nullSize
	for _, w := range windows {
		rates := ratesIn(w)
		p.Total = max(p.Total, floats.Sum(rates)+null)
		for i, k := range largest {
			p.Keys[i].Rates = append(p.Keys[i].Rates, rates[k.Key])
		}
	}
	p.Hashed = func(n int) (byWindow [][]float64) {
		placements := s.placements(client, n)
		for _, w := range windows {
			loads := make([]float64, n)
			spread := 0.0
			add := func(placement partition.Placement, rate float64) {
				if at, hashed := placement.Partition(); hashed {
					loads[at] += rate
				} else {
					spread += rate
				}
			}
			for key, rate := range ratesIn(w) {
				add(placements[key], rate)
			}
			if null > 0 { // A function need not cope with a null key that no record has.
				add(client.Place(nil, n), null)
			}
			floats.AddConst(spread/float64(n), loads)
			byWindow = append(byWindow, loads)
		}
		return byWindow
	}
	return p
}

// recordSizes returns the relative work for one record of a key, and for one without a key. Keys differ only if the
// consumers are limited in bytes, and the keys are recorded ones with their sizes.
func (s *sharedStream) recordSizes(e *Experiment) (ofKey func(key int) float64, ofNull float64) {
	table := cmp.Or(e.Traffic.Keys, new(partition.KeyTable))
	records, total := table.Total()
	if !e.Group.Service.PerByte || total == 0 {
		return func(int) float64 { return 1 }, 1
	}
	mean := float64(total) / float64(records)
	return func(key int) float64 {
		recorded := key
		if null := table.NullIndex(); null >= 0 && key >= null { // The stream's table has no null key.
			recorded++
		}
		if recorded >= table.Len() || !bytes.Equal(table.Key(recorded), s.keys.Key(key)) {
			return mean // The key is derived from the recorded ones, or was added to them.
		}
		return float64(table.Bytes(recorded)) / float64(max(1, table.Records(recorded)))
	}, mean
}
