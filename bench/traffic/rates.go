package traffic

import (
	"maps"
	"math"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// This file tells strategies the true rate of each key, so that a simulation can treat a key as hot without running a
// detector. A mean over the run is not enough, because it hides a key that is hot for one minute. Synthetic traffic has
// formulas for its rates. Traces and sessions have none, so their records are counted per second, and the counts are
// divided into segments wherever the rate changes by more than chance explains.

// Rates holds the expected rate of each key of a [Stream], which lets a strategy know the hot keys in advance. For the mean
// rate of each key, call [Rates.Mean]. [Rates.RateWindows] and [Rates.ShareWindows] say how the base traffic varies over time.
//
// Keys are given by their index in [Stream.Keys], and times in nanoseconds since the start of the run.
type Rates struct {
	Base     []float64        // the mean records/s of each key, without the extra records in Windows
	Windows  []hotkeys.Window // the extra records of Traffic.Hot and Traffic.Trends, as periods with a constant rate
	Unkeyed  float64          // the mean records/s with a null key
	Duration int64            // the length of the run in nanoseconds

	arrivals varying // nil unless the arrival process changes its rate
	// counts is nil unless keys come from a trace or are sessions. Few strategies need those of a trace, and counting takes
	// longer than simulating it.
	counts func() *counts
}

// Steady reports whether the expected rate of every key is known to be constant over the whole run. It is false with [Bursts]
// or [Diurnal] arrivals, with a key that is hot for only part of the run, and if the rates are [Rates.Counted].
func (r *Rates) Steady() bool { return r.arrivals == nil && r.counts == nil && !r.sharesChange() }

// Mean returns the mean rate of each key over the whole run in records/s, including the extra records in r.Windows.
func (r *Rates) Mean() []float64 {
	mean := slices.Clone(r.Base)
	for _, w := range r.Windows {
		mean[w.Key] += w.Rate * float64(w.To-w.From) / float64(r.Duration)
	}
	return mean
}

// Select returns the rates for a smaller table of n keys, in which index i is the key keys[i] of r. n must be at least
// len(keys), and any further keys have no records. The base rates of the keys that are left out are added to Unkeyed, so each
// selected key keeps its share of the base traffic.
func (r *Rates) Select(keys []int, n int) *Rates {
	selected := &Rates{Base: make([]float64, n), Duration: r.Duration, arrivals: r.arrivals}
	if r.counts != nil {
		selected.counts = sync.OnceValue(func() *counts {
			c := *r.counts()
			c.keys = make([][]bin, n)
			for i, key := range keys {
				c.keys[i] = r.counts().keys[key]
			}
			return &c
		})
	}
	position := map[int32]int32{}
	for i, key := range keys {
		position[int32(key)] = int32(i)
		selected.Base[i] = r.Base[key]
	}
	for _, w := range r.Windows {
		if i, ok := position[w.Key]; ok {
			w.Key = i
			selected.Windows = append(selected.Windows, w)
		}
	}
	selected.Unkeyed = r.Unkeyed + max(0, pairwiseSum(r.Base)-pairwiseSum(selected.Base))
	return selected
}

// Rates returns the expected rates of the stream's keys. It does not advance the stream.
//
// If the rates cannot be calculated, as for keys with a session or a time bucket, Rates generates all records once and counts
// them. Base then includes the extra records of hot keys, and Windows is empty.
func (s *Stream) Rates() *Rates {
	r := &Rates{Base: make([]float64, s.keys.Len()), Duration: s.duration}
	r.Unkeyed = s.traffic.Rate * s.nullShare
	if s.needsCounting() {
		c := s.count(s.duration)
		r.counts = func() *counts { return c }
		for key, bins := range c.keys {
			for _, b := range bins {
				r.Base[key] += float64(b.records)
			}
			r.Base[key] *= second / float64(s.duration)
		}
		if s.replay != nil {
			r.Unkeyed = max(0, c.records(0, c.end)*second/float64(s.duration)-pairwiseSum(r.Base))
		}
		return r
	}
	if s.replay != nil {
		// The hot keys are listed as windows below. Counting their records too would include them twice.
		base := *s.streamPlan
		base.hot = nil
		r.counts = sync.OnceValue(func() *counts { return base.count(min(base.duration, base.replay.length())) })
	} else {
		r.arrivals, _ = s.traffic.arrivals().(varying)
	}
	for _, h := range s.hot {
		for _, key := range slices.Sorted(maps.Keys(h.keys)) {
			r.Windows = append(r.Windows, hotkeys.Window{Key: key, From: h.From, To: h.To, Rate: h.Rate * h.keys[key]})
		}
	}
	of := s.userRates()
	if s.replay != nil {
		r.Unkeyed = max(0, s.traffic.Records()*second/float64(s.duration)-pairwiseSum(of)-pairwiseSum(r.Mean()))
	}
	switch s.keyedBy {
	case ByTenant:
		s.users.sumByTenant(r.Base, of)
	case ByGroup:
		sumByGroup(r.Base, of, s.users.group)
	case ByUser:
		copy(r.Base, of)
	default:
		s.derivedKey.sum(r.Base, of)
	}
	return r
}

// needsCounting reports whether only the records can show the rates of the keys.
func (s *streamPlan) needsCounting() bool {
	unlisted := func(h resolvedHotKey) bool { return h.keys == nil }
	return s.classes(s.keyedBy, s.derivedKey) == nil || slices.ContainsFunc(s.hot, unlisted)
}

// sumByGroup adds the value of each user to the entry of its tenant or group.
func sumByGroup(groups, users []float64, of membership) {
	for u, rate := range users {
		groups[of[u]] += rate
	}
}

// rates returns each user's base rate in records/s, excluding records with a null key.
func (p *userSet) rates(s *streamPlan) []float64 {
	keyed := 1 - s.nullShare
	if s.replay != nil {
		records := s.replay.records(p.base, s.duration)
		rates := make([]float64, len(records))
		for i, n := range records {
			rates[i] = keyed * float64(n) * second / float64(s.duration)
		}
		return rates
	}
	weights, err := p.weights()
	if err != nil {
		panic(err) // Open has already validated the weights.
	}
	rates := make([]float64, len(weights))
	total := pairwiseSum(weights)
	for i, w := range weights {
		rates[i] = w / total * keyed * s.traffic.Rate
	}
	return rates
}

// minWindow is the shortest period over which a rate is averaged, in ns. Over a much shorter time, two records that
// arrive close together would look like a high rate. A longer window would average short bursts away.
const minWindow = int64(time.Second)

// maxWindows limits the number of rate windows. A run that needs more gets longer windows, each with the highest rate
// that occurs in it. The limit holds their memory to 32 MiB. Using the highest rate errs towards treating a key as hot.
const maxWindows = 1 << 20

// A varying arrival process changes the base rates of all keys by the same factor.
type varying interface {
	// peak returns the highest rate between two times in ns, as a multiple of the mean rate.
	peak(from, to int64) float64
	// mean is like peak for the mean rate between the two times.
	mean(from, to int64) float64
}

func (b Bursts) mean(from, to int64) float64 {
	period := int64(b.Period)
	// onUntil is the time spent in bursts up to t: a full burst for each whole period, and a part of the current one.
	onUntil := func(t int64) int64 { return t/period*b.on() + min(t%period, b.on()) }
	return float64(onUntil(to)-onUntil(from)) / float64(to-from) / b.On
}

func (d Diurnal) mean(from, to int64) float64 {
	angle := func(t int64) float64 { return 2 * math.Pi * (float64(t) + float64(d.Start)) / float64(d.Day) }
	// The mean of the sine over an interval is its value in the middle times sin(half)/half, where half is half of the
	// angle that the interval spans. A difference of two cosines would lose digits for a short interval.
	half := math.Pi * float64(to-from) / float64(d.Day)
	return 1 + d.Amplitude*math.Sin(angle(from)+half)*math.Sin(half)/half // the integral of the sine
}

// peak returns the relative rate of the busiest second, even for an interval between bursts. No
// records arrive in a pause, so it is harmless to keep treating a key as hot there.
func (b Bursts) peak(_, _ int64) float64 {
	period := int64(b.Period)
	// The busiest second starts with a burst. If bursts are much shorter than a second, they average out.
	on := minWindow/period*b.on() + min(minWindow%period, b.on())
	return float64(on) / float64(minWindow) / b.On
}

func (d Diurnal) peak(from, to int64) float64 {
	p := diurnalProcess{amplitude: d.Amplitude, day: int64(d.Day), shift: int64(d.Start)}
	_, high := p.bounds(from, to)
	return high
}

// RateWindows returns the periods in which the base rate of a key differs from its mean. During such a window, its Rate in
// records/s replaces the key's element of r.Base. The windows of one key do not overlap, and last at least a second.
//
// A key with a constant rate has no windows. A key whose rate never exceeds threshold, in records/s, may be left out.
func (r *Rates) RateWindows(threshold float64) []hotkeys.Window {
	switch {
	case r.counts != nil:
		return r.countedWindows(r.counts().seconds, threshold)
	case r.arrivals == nil:
		return nil
	}
	var keys []int32
	peak, hot := max(1, r.arrivals.peak(0, r.Duration)), r.hotKeys()
	for key, rate := range r.Base {
		if rate*peak > threshold || hot[key] {
			keys = append(keys, int32(key))
		}
	}
	// The keys share maxWindows. Counting at least this many keys limits a run to about a thousand steps. So the steps
	// do not depend on the threshold, unless it selects more keys than that.
	const minSharingKeys = 1000
	steps := max(1, maxWindows/max(len(keys), minSharingKeys))
	length := max(minWindow, r.Duration/int64(steps)+1)
	var list []hotkeys.Window
	for from := int64(0); from < r.Duration; {
		to := from + length
		factor := r.arrivals.peak(from, to)
		// Steps with the same peak become one window. Bursts have the same peak everywhere, and so need only one.
		for to < r.Duration && r.arrivals.peak(to, to+length) == factor {
			to += length
		}
		for _, key := range keys {
			list = append(list, hotkeys.Window{Key: key, From: from, To: to, Rate: r.Base[key] * factor})
		}
		from = to
	}
	return list
}

// ShareWindows is like [Rates.RateWindows], but follows each key's share of the base traffic instead of its rate. It therefore
// ignores bursts that affect all keys alike. The Rate of a window is the key's share multiplied by the mean rate of all base
// traffic, and threshold is a share from 0 to 1.
func (r *Rates) ShareWindows(threshold float64) []hotkeys.Window {
	// Synthetic arrivals scale all base rates by the same factor, so no share changes.
	if r.counts == nil {
		return nil
	}
	list, total := r.countedWindows(r.counts().records, threshold), pairwiseSum(r.Base)+r.Unkeyed
	for i := range list {
		list[i].Rate *= total
	}
	return list
}

// BasePeak returns the highest rate that the base traffic reaches during the run, in records/s. It includes the records with a
// null key.
func (r *Rates) BasePeak() float64 {
	switch {
	case r.counts != nil:
		return r.counts().peak(r.counts().all)
	case r.arrivals != nil:
		return (pairwiseSum(r.Base) + r.Unkeyed) * r.arrivals.peak(0, r.Duration)
	}
	return pairwiseSum(r.Base) + r.Unkeyed
}

// hotKeys returns the keys that have traffic on top of their base rate.
func (r *Rates) hotKeys() map[int]bool {
	keys := map[int]bool{}
	for _, w := range r.Windows {
		keys[int(w.Key)] = true
	}
	return keys
}

// countedWindows returns the segments of each counted key as windows. per decides whether their values, and the
// threshold, are rates or shares.
func (r *Rates) countedWindows(per exposure, threshold float64) []hotkeys.Window {
	c, hot := r.counts(), r.hotKeys()
	exceeds := func(b bin) bool { return float64(b.records) > threshold*per(b.second, b.second+1) }
	var windows []hotkeys.Window
	for key, bins := range c.keys {
		// A segment is a mean of its seconds, so it cannot exceed the threshold unless one of them does. That rules out
		// most keys cheaply. A hot key is kept, because its extra rate may lift it over the threshold.
		if !hot[key] && !slices.ContainsFunc(bins, exceeds) {
			continue
		}
		segments := c.segments(bins, per)
		// The key is steady, so its mean in Base says everything.
		if len(segments) < 2 {
			continue
		}
		from := int64(0)
		for _, s := range segments {
			if from < r.Duration {
				windows = append(windows, hotkeys.Window{Key: int32(key), From: from, To: c.time(s.end), Rate: s.rate()})
			}
			from = c.time(s.end)
		}
	}
	return windows
}

// counts holds a stream's record count for each second: per key and in total.
type counts struct {
	span   int64  // length of the counted period from the start of the run, in ns
	end    uint32 // number of whole seconds in span; the last one also covers any remaining fraction
	keys   [][]bin
	all    []bin     // totals of all records
	before []float64 // before[i] is the sum of all[:i]
}

// A bin holds the number of records in one second. Seconds without records have no bin.
type bin struct{ second, records uint32 }

// addToBins counts one record. Records come in time order, so only the last bin can be that of their second.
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
		keys: make([][]bin, s.keys.Len()),
	}
	var b routers.Batch
	for stream := s.stream(); stream.Next(&b) && b.Time[0] < span; {
		for i, now := range b.Time {
			if now >= span {
				break
			}
			// A final fraction of a second joins the last whole second. On its own, it could show a high rate by
			// chance.
			at := min(uint32(now/minWindow), c.end-1)
			if key := b.Key[i]; key >= 0 {
				c.keys[key] = addToBins(c.keys[key], at)
			}
			c.all = addToBins(c.all, at)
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

// An exposure returns the value by which to divide a record count for the seconds [from, to).
// Dividing by [counts.seconds] gives a rate, and dividing by [counts.records] gives a share.
type exposure func(from, to uint32) float64

func (c *counts) seconds(from, to uint32) float64 { return float64(c.time(to)-c.time(from)) / second }

// records returns the number of records in the seconds [from, to), as a difference of prefix sums.
func (c *counts) records(from, to uint32) float64 {
	before := func(second uint32) float64 {
		if len(c.all) == int(c.end) { // Every second has a bin, so no search is needed.
			return c.before[second]
		}
		return c.before[sort.Search(len(c.all), func(i int) bool { return c.all[i].second >= second })]
	}
	return before(to) - before(from)
}

// A segment is an interval with a constant rate. It starts where the previous one ends.
type segment struct {
	end               uint32 // in seconds since the start of the run
	records, exposure float64
}

func (s segment) rate() float64 { return s.records / s.exposure }

// logLikelihood returns the Poisson log-likelihood without the terms that cancel in a ratio. For n records at the rate
// λ = n/exposure, the full expression is n·ln λ − n, plus terms without λ. The sum of the n is the same whether or not
// two segments are merged.
func (s segment) logLikelihood() float64 {
	if s.records == 0 {
		return 0
	}
	return s.records * math.Log(s.rate())
}

const (
	// significant is the log-likelihood ratio at which two rates differ by six standard deviations. A difference of z
	// standard deviations has a ratio of about z²/2. Six is strict because every second of every key is a test, and a
	// usual level would find many bursts in steady traffic. A higher value would average weak bursts into their
	// surroundings.
	significant = 18
	// minBurst is the fewest records that count as a burst. Smaller clusters are normal for any user. Without this
	// limit, a few records of a rare key within one second could be significant. A higher value ignores more short
	// bursts.
	minBurst = 10
)

// segments splits the counted period wherever the rate changes significantly. It starts with one
// segment per second and merges neighbours, the most similar ones first.
func (c *counts) segments(bins []bin, per exposure) (list []segment) {
	from := uint32(0)
	add := func(to, records uint32) {
		// An interval without exposure has no rate, and becomes part of the next segment.
		if e := per(from, to); e > 0 {
			list = append(list, segment{to, float64(records), e})
			from = to
		}
	}
	for _, b := range bins {
		// The empty seconds before a bin form one segment, so the work depends on the bins and not on the length of the
		// run.
		add(b.second, 0)
		add(b.second+1, b.records)
	}
	add(c.end, 0)
	// Each pass merges the neighbours whose log-likelihood ratio is within a limit, and the limit doubles from pass to
	// pass. With the final limit at once, the seconds of a weak burst would each be absorbed by the quiet time before
	// them, although together they are significant. The first limit, about 0.75 standard deviations, must be
	// significant divided by a power of two, so that the last pass uses exactly significant.
	const firstLimit = significant / 64.0
	for limit := firstLimit; limit <= significant; limit *= 2 {
		merged := list[:0]
		for _, s := range list {
			for len(merged) > 0 {
				last := merged[len(merged)-1]
				both, higher := segment{s.end, last.records + s.records, last.exposure + s.exposure}, s
				if last.rate() > s.rate() {
					higher = last
				}
				differ := last.logLikelihood()+s.logLikelihood()-both.logLikelihood() > limit
				// minBurst applies only in the last pass, because small segments may still grow into a burst before
				// that.
				if differ && (limit < significant || higher.records >= minBurst) {
					break
				}
				s = both
				merged = merged[:len(merged)-1]
			}
			merged = append(merged, s)
		}
		list = merged
	}
	return list
}

// peak returns the rate of the highest segment, in records/s. The busiest single second would overstate the peak,
// because some second of a steady run is always high by chance.
func (c *counts) peak(bins []bin) (rate float64) {
	for _, s := range c.segments(bins, c.seconds) {
		rate = max(rate, s.rate())
	}
	return rate
}
