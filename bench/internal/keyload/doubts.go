package keyload

import (
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// This file has the doubts about the rates. Every answer that rests on those rates repeats them.

// Doubts lists the reasons to doubt the rates. The findings of the traffic itself are not among them, unless they weigh
// more here.
func (t *Traffic) Doubts() (list []finding.Finding) {
	list = append(t.RateDoubts(), t.LongWindows()...)

	// This is the standard error of the load of a full partition, relative to that load. Such a partition has 1/n of
	// the N records, which gives √((n − 1)/N) for a binomial count. N is rate²/variance, which also allows for records
	// of different sizes.
	partitions := math.Ceil(t.PeakRate() / t.limit * (1 - roundingSlack))
	noise := math.Sqrt((partitions-1)*t.Sum.Variance) / t.Sum.Rate
	const noisy, wanted = 0.05, 0.02 // With the first error, another sample often gives another plan, and with the second rarely.
	if noise > noisy && t.Table.Sampling() == nil {
		records, _ := t.Table.Total()
		// The error falls with the square root of the records. The result is rounded up to one digit, since it is
		// rough.
		needed := float64(records) * noise * noise / (wanted * wanted)
		magnitude := math.Pow10(int(math.Log10(needed)))
		needed = math.Ceil(needed/magnitude) * magnitude
		list = append(list, finding.Finding{Code: finding.NoisyPlan, Count: records, Total: int64(needed), Value: noise})
	}

	// A timeline shows a burst only for the keys that it lists.
	listsKey := func(r traffic.Row) bool { return r.Key != OtherKeys }
	if t.capped {
		list = append(list, finding.Finding{Code: finding.HiddenBursts, Count: traffic.MaxHotKeys})
	} else if t.RecordedInTime() && !slices.ContainsFunc(t.Rows, listsKey) {
		list = append(list, finding.Finding{Code: finding.HiddenBursts})
	}
	return list
}

// RateDoubts lists the reasons to doubt a peak rate that comes from the times, or that they contradict.
func (s Sample) RateDoubts() (list []finding.Finding) {
	for _, code := range []finding.Code{finding.SparseRecords, finding.UnusedCount} {
		if f, found := finding.Find(s.Counted.Findings, code); found && s.Measured {
			f.Severity = finding.Blocker
			list = append(list, f)
		}
	}

	// The whole trace is one window, so its "peak" is only its mean.
	if s.Measured && s.Width == s.Covered() {
		list = append(list, finding.Finding{Code: finding.ShortTrace, Duration: time.Duration(s.Width)})
	}
	return append(list, s.scaledDown()...)
}

// LongWindows returns a doubt if the windows are longer than was asked for, because the times are too coarse or too few.
func (s Sample) LongWindows() []finding.Finding {
	f, hidden := s.HiddenPeak()
	switch {
	case hidden:
	case s.Widened && s.Origin == nil:
		f.Duration = time.Duration(s.Width)
		f.Count, _ = s.Table.Total()
	case s.Timed() && s.Resolution() > s.requested:
		f.Duration = time.Duration(s.Resolution())
	default:
		return nil
	}
	return []finding.Finding{f}
}

// HotKeysChange returns the finding for the largest hot key that is hot for only part of the time. The next such key can be
// larger. The rate is that of one thread.
func (t *Traffic) HotKeysChange(rate float64) []finding.Finding {
	return t.HotKeysChangeAs(rate, func(key int) partition.Name { return t.Table.Name(key, t.Encoding) })
}

// HotKeysChangeAs is like [Traffic.HotKeysChange] for keys whose names are not those of the table.
func (t *Traffic) HotKeysChangeAs(rate float64, name func(key int) partition.Name) []finding.Finding {
	// A table moves keys from a tenth of a partition's mean load, which is this part of the limit if the consumers are half
	// busy. With a higher value, a table could rest on keys whose change goes unreported.
	const listedShare = 0.1 * 0.5 / metrics.UtilisationLimit
	for rank, k := range t.Top[:t.KeysAbove(listedShare*t.limit)] {
		if !slices.ContainsFunc(t.Mean.Bursty, func(l KeyLoad) bool { return l.Key == k.Key }) {
			continue
		}
		if stable := t.StableKeys(); stable != nil && !stable[rank] {
			return []finding.Finding{{Code: finding.HotKeysChange, Name: name(k.Key), Value: k.Peak / rate}}
		}
	}
	return nil
}

// SuspectKey returns a finding if the largest key is hot, and is empty or nearly all the traffic. Such a key is usually a
// default value that was never meant to keep anything in order.
func (t *Traffic) SuspectKey() []finding.Finding {
	const suspectShare = 0.9 // A real customer rarely has so much.
	hot := t.HotKeys()
	if len(hot) == 0 {
		return nil
	}
	// The share is of the whole period, because one customer's import can well be nearly all of a single window.
	key := hot[0].Key
	share := min(1, t.Rate(key)/t.Mean.Sum.Rate)
	if share < suspectShare && len(t.Table.Key(key)) > 0 {
		return nil
	}
	return []finding.Finding{{Code: finding.SuspectKey, Name: t.Table.Name(key, t.Encoding), Value: share}}
}

// stableFactor is the most by which the peaks of a stable key differ. A higher factor would trust tables for keys that come
// and go. A lower one would take ordinary variation for a new key.
const stableFactor = 2

// StableKeys reports for each top key whether it is hot throughout the trace. It returns nil without usable times.
//
// It compares the key's peaks in the thirds of the trace. A peak may be lower where all traffic is lower, as at night.
func (t *Traffic) StableKeys() []bool {
	peaks, totals := t.peaksInThirds()
	if peaks == nil {
		return nil
	}
	stable := slices.Repeat([]bool{true}, len(t.Top))
	for id := range stable {
		for hot := range peaks {
			for calm := range peaks {
				// If all traffic triples by day, a key may triple too and still be the same steady customer. Every pair
				// of periods is compared in both directions, so a key that appears or vanishes fails.
				expected := peaks[calm][id] * max(1, totals[hot]/totals[calm])
				stable[id] = stable[id] && peaks[hot][id] <= stableFactor*expected
			}
		}
	}
	return stable
}

// thirds are the fewest periods that show a change. With two halves, a burst in the middle would be in both.
const thirds = 3

// topPeaks returns the peak of each top key, and of all traffic, in the thirds of the trace. The keys' peaks are by period
// and rank. Both results are nil without usable times.
func (t *Traffic) topPeaks() (peaks [][]float64, totals []float64) {
	periods := t.Split(thirds)
	if periods == nil {
		return nil, nil
	}
	ranks := make([]int, t.Keys) // from 1; all other keys have rank 0
	for i, k := range t.Top {
		ranks[k.Key] = i + 1
	}
	for _, s := range periods {
		peaks = append(peaks, s.GroupPeaks(len(t.Top)+1, func(key int) int { return ranks[key] })[1:])
		totals = append(totals, s.Peak())
	}
	return peaks, totals
}

// KeysExpire reports whether the trace shows that keys are used for a while and then never again, as a session or a site
// with its hour is. That is so if no hot key, and only a minority of the top keys, has records in both the first and the
// last third. One burst among keys that last is no such evidence, because that key may return.
func (t *Traffic) KeysExpire() bool {
	peaks, _ := t.peaksInThirds()
	if hasBucket := t.Counted.KeyBucket > 0; hasBucket || peaks == nil { // The input may lie within one bucket.
		return hasBucket
	}
	lasting := 0
	for id := range t.Top {
		if peaks[0][id] > 0 && peaks[len(peaks)-1][id] > 0 {
			if id < len(t.HotKeys()) {
				return false
			}
			lasting++
		}
	}
	return 2*lasting < len(t.Top)
}
