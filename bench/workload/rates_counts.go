package workload

import (
	"math"
	"sort"

	"github.com/keyspread/keyspread/partition"
)

// counts are the records per second at the start of a stream.
type counts struct {
	span          int64  // counted time, ns
	end           uint32 // number of seconds; the last one includes the remainder of span
	keys, tenants [][]bin
	all           []bin     // records with a key
	before        []float64 // before[i] is the sum of all[:i]
}

// A bin is a second with at least one record.
type bin struct{ second, records uint32 }

func addToBins(bins []bin, second uint32) []bin {
	if n := len(bins); n > 0 && bins[n-1].second == second {
		bins[n-1].records++
		return bins
	}
	return append(bins, bin{second, 1})
}

// count counts the records of the first span nanoseconds.
func (s *streamPlan) count(span int64) *counts {
	c := &counts{
		span: span, end: uint32(max(1, span/minWindow)), before: []float64{0},
		keys: make([][]bin, s.keys.Len()), tenants: make([][]bin, len(s.users.tenants)),
	}
	var b partition.Batch
	for stream := s.stream(); stream.Next(&b) && b.Time[0] < span; {
		for i, now := range b.Time {
			if now >= span {
				break
			}
			at := min(uint32(now/minWindow), c.end-1)
			if key := b.Key[i]; key >= 0 {
				c.keys[key], c.all = addToBins(c.keys[key], at), addToBins(c.all, at)
			}
			if b.Tenant != nil {
				c.tenants[b.Tenant[i]] = addToBins(c.tenants[b.Tenant[i]], at)
			}
		}
	}
	for i, b := range c.all {
		c.before = append(c.before, c.before[i]+float64(b.records))
	}
	return c
}

// time returns the start of a second in ns.
func (c *counts) time(second uint32) int64 {
	if second == c.end {
		return c.span
	}
	return int64(second) * minWindow
}

// An exposure is the denominator for the records in an interval: [counts.seconds] for a rate, or
// [counts.records] for a share.
type exposure func(from, to uint32) float64

func (c *counts) seconds(from, to uint32) float64 { return float64(c.time(to)-c.time(from)) / second }

func (c *counts) records(from, to uint32) float64 {
	before := func(second uint32) float64 {
		if len(c.all) == int(c.end) { // no second is empty
			return c.before[second]
		}
		return c.before[sort.Search(len(c.all), func(i int) bool { return c.all[i].second >= second })]
	}
	return before(to) - before(from)
}

// A segment is a time with a constant rate. It starts where the previous one ends.
type segment struct {
	end               uint32 // second
	records, exposure float64
}

func (s segment) rate() float64 { return s.records / s.exposure }

// logLikelihood returns the Poisson log-likelihood without the terms that cancel in a ratio.
func (s segment) logLikelihood() float64 {
	if s.records == 0 {
		return 0
	}
	return s.records * math.Log(s.rate())
}

const (
	// significant is the log-likelihood ratio at which two rates differ by six standard deviations.
	significant = 18
	// minBurst is the least number of records in a burst. Ordinary users send a few at once.
	minBurst = 10
)

// segments divides the counted time where the rate changes significantly. It starts with
// single seconds and merges neighbours, the most similar ones first.
func (c *counts) segments(bins []bin, per exposure) (list []segment) {
	from := uint32(0)
	add := func(to, records uint32) {
		if e := per(from, to); e > 0 {
			list, from = append(list, segment{to, float64(records), e}), to
		}
	}
	for _, b := range bins {
		add(b.second, 0)
		add(b.second+1, b.records)
	}
	add(c.end, 0)
	for limit := significant / 64.0; limit <= significant; limit *= 2 {
		merged := list[:0]
		for _, s := range list {
			for len(merged) > 0 {
				last := merged[len(merged)-1]
				both, higher := segment{s.end, last.records + s.records, last.exposure + s.exposure}, s
				if last.rate() > s.rate() {
					higher = last
				}
				differ := last.logLikelihood()+s.logLikelihood()-both.logLikelihood() > limit
				if differ && (limit < significant || higher.records >= minBurst) {
					break
				}
				s, merged = both, merged[:len(merged)-1]
			}
			merged = append(merged, s)
		}
		list = merged
	}
	return list
}

// peak returns the rate of the highest segment, in records/s.
func (c *counts) peak(bins []bin) (rate float64) {
	for _, s := range c.segments(bins, c.seconds) {
		rate = max(rate, s.rate())
	}
	return rate
}
