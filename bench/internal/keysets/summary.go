package keysets

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
)

// A Range is the median of a figure over key sets, with its 10th and 90th percentile.
type Range = keyload.Range

// RangeOf returns the range of a figure that is given by key set.
func RangeOf(values []float64) Range { return keyload.RangeOf(values) }

func rangeOf[T any](list []T, figure func(T) float64) Range {
	values := make([]float64, len(list))
	for i, item := range list {
		values[i] = figure(item)
	}
	return RangeOf(values)
}

// A Summary holds the balance over key sets.
type Summary struct {
	Utilisation, MeanUtilisation, Imbalance Range
	// Nearest lists the indexes of all key sets. The first has the median utilisation, and the others follow in the order of
	// their distance from that median.
	Nearest []int
}

// Summarise returns the summary of balances that are given by key set. There must be at least one.
func Summarise(balances []keyload.Balance) Summary {
	s := Summary{
		Utilisation:     rangeOf(balances, func(b keyload.Balance) float64 { return b.Utilisation }),
		MeanUtilisation: rangeOf(balances, func(b keyload.Balance) float64 { return b.MeanUtilisation }),
		Imbalance:       rangeOf(balances, func(b keyload.Balance) float64 { return b.Imbalance }),
	}
	for keySet := range balances {
		s.Nearest = append(s.Nearest, keySet)
	}
	// If one key on its thread decides the utilisation, all key sets have the same one. The length of the list and the
	// imbalance then select among them.
	hotKeys := rangeOf(balances, func(b keyload.Balance) float64 { return float64(b.HotKeys) }).Median
	slices.SortStableFunc(s.Nearest, func(a, b int) int {
		return cmp.Or(
			cmp.Compare(s.distance(balances[a].Utilisation), s.distance(balances[b].Utilisation)),
			cmp.Compare(math.Abs(float64(balances[a].HotKeys)-hotKeys), math.Abs(float64(balances[b].HotKeys)-hotKeys)),
			cmp.Compare(math.Abs(balances[a].Imbalance-s.Imbalance.Median), math.Abs(balances[b].Imbalance-s.Imbalance.Median)),
		)
	})
	return s
}

// distance returns the relative difference from the median utilisation.
func (s Summary) distance(utilisation float64) float64 {
	return math.Abs(utilisation/cmp.Or(s.Utilisation.Median, 1) - 1)
}

// MeanCost returns the typical cost of a change of routing, given its cost in each of at least one key set.
//
// What moves is a mean, because a hot key moves or does not: from 12 to 24 partitions, the median would be either
// case by chance. The times are medians, because a recovery can be infinite.
func MeanCost(costs []keyload.Cost) keyload.Cost {
	mean := keyload.Cost{Backlog: costs[0].Backlog}
	for _, c := range costs {
		mean.KeysMoved += c.KeysMoved
		mean.RecordsMoved += c.RecordsMoved
		mean.Overtaken += c.Overtaken
		if c.Backlog == metrics.MinuteAtPeak { // One overload in a hundred key sets outweighs the mean lag of the others.
			mean.Backlog = c.Backlog
		}
	}
	mean.KeysMoved /= float64(len(costs))
	mean.RecordsMoved /= float64(len(costs))
	mean.Overtaken /= float64(len(costs))
	mean.UnluckyMoved = rangeOf(costs, func(c keyload.Cost) float64 { return c.RecordsMoved }).High
	medians := func(of func(keyload.Cost) keyload.Times) keyload.Times {
		return keyload.Times{
			Pause:     rangeOf(costs, func(c keyload.Cost) float64 { return of(c).Pause }).Median,
			Inherited: rangeOf(costs, func(c keyload.Cost) float64 { return of(c).Inherited }).Median,
			Recovery:  rangeOf(costs, func(c keyload.Cost) float64 { return of(c).Recovery }).Median,
		}
	}
	mean.Times = medians(func(c keyload.Cost) keyload.Times { return c.Times })
	mean.PerHour = medians(func(c keyload.Cost) keyload.Times { return c.PerHour })
	return mean
}
