package keyload

import (
	"math"
	"slices"
	"sort"
	"time"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file gives three kinds of input one form: a trace, a timeline of buckets, and counts without times. An "amount" is a
// number of records or bytes, which windows.go later converts to a rate.

// A Sample is counted traffic in time order. Input without timestamps has a single row of [OtherKeys].
type Sample struct {
	Table    *keytable.Table
	Digests  *keytable.Digests     // of Table, under the topic's client
	Encoding partition.KeyEncoding // of Table
	Origin   *traffic.Origin       // nil for recorded traffic
	Keys     int                   // upper bound of the key indexes
	Null     int                   // index of the null key, or -1; for a stream, it is just beyond Table

	Rows    traffic.Trace
	InBytes bool  // the amounts are bytes; they are records if the input has no sizes
	Width   int64 // length of a window, in ns
	Widened bool  // the requested window had too few records
	Partial bool  // the rows have only some keys of Table; see [Sample.Only]

	// RecordSize is an average record, and unit is an amount of 1, both in the unit of the rates. For rates in records,
	// both are 1.
	RecordSize, unit float64
	sizes            traffic.Sizes // set if the input has no sizes, but a size is stated or the rates need one
	byteRates        bool          // the rates are in bytes

	// Measured is true if the times give the rate, so that the rows are all of the topic's records. Otherwise they are
	// scaled to a stated rate.
	Measured bool
	// Known is the rate that the input shows by itself, and stated the one to which it was scaled instead, or 0.
	Known  KnownRate
	stated float64
	// Whole is true if the rows are a trace that is used at its recorded rate, or within [NearFactor] of it. The loads are
	// then counted exactly, in every sliding window. Otherwise only the bursty keys are counted, and the steady keys get their
	// mean shares.
	Whole   bool
	Sampled *keytable.Sampling // set for a sampled table without times
	singles bool               // each row is one real record, although its duration makes it count as more or less

	// A sample from a timeline has rows only for the hot keys of each bucket, and a row of OtherKeys for the rest.
	Bucket    int64                     // width in ns; 0 without a timeline
	others    func(key int) traffic.Row // the total that a key has in the rows of OtherKeys; nil for a trace
	allOthers traffic.Row               // the sum of those totals
	part      float64                   // fraction of OtherKeys that belongs to the sample
	capped    bool                      // some bucket lists the maximum number of hot keys

	weights   []float64 // by key; nil unless the sample is [Sample.Weighted]
	weightsID uint64    // their fingerprint

	// memo is nil if no pass is worth remembering. Code that replaces Rows must replace it too, unless the new rows are a part of
	// the old ones, which starts after so many skipped rows.
	memo    *memo
	skipped int
	isPart  bool

	rowKeys []int32 // by row, in the place of its key; set only in a [Rekeyed]

	requested int64 // the window that was asked for, in ns

	// Counted is the traffic of the rows, with only the times that are usable. It is nil for a stream.
	Counted *traffic.Traffic
}

// OtherKeys is the key of a row that stands for many keys.
const OtherKeys = -1

// WindowRecords is the fewest records in the busiest window of a sample. With fewer, a handful of records would be scaled
// up to a hot key.
const WindowRecords = 1000

// NearFactor is the largest factor by which a stated rate may differ from the recorded one, for the trace still to be counted
// exactly; see [Sample.Whole]. A lower factor would average away real bursts, and a higher one would scale up random
// fluctuation.
const NearFactor = 2.0

// ScaleTo prepares the sample for another peak rate than its own. Far above that rate, a handful of records would look like
// a hot key, so the windows are widened. Near that rate, such records are a hot key.
func (s *Sample) ScaleTo(rate float64) { s.scaleFrom(s.RecordedRate(), rate) }

// scaleFrom is like ScaleTo for a known RecordedRate. It returns that rate in the new windows.
func (s *Sample) scaleFrom(recorded, rate float64) float64 {
	if !(rate > NearFactor*recorded) {
		return recorded
	}
	width := s.Width
	s.Measured, s.Whole = false, false
	if s.Widen(WindowRecords); s.Width == width {
		return recorded
	}
	return s.RecordedRate()
}

// MeanAmount returns the amount in an average window. Of a long recording, only whole days count: two working days and the
// one night between them would give a mean that is 50% too high.
func (s Sample) MeanAmount() float64 {
	period := s.Duration()
	days := time.Duration(period + int64(missingOfDay)).Truncate(units.Day)
	cuts := s.CoversDay() && int64(days) < period && !s.HasStrayTimes()
	if cuts {
		period = int64(days)
	}
	rows := s.Rows
	if cuts {
		rows = rows[:s.firstFrom(rows[0].Time+period)]
	}
	var amount float64
	for i := range rows {
		amount += s.amount(&rows[i])
	}
	return amount * float64(s.Width) / float64(period)
}

// Duration is the length without stray timestamps. Unlike covered, it keeps a quiet night at either end.
func (s Sample) Duration() int64 {
	if s.HasStrayTimes() {
		return s.Covered()
	}
	return s.Length()
}

// missingOfDay is how much of a day a recording may lack. That changes the mean by about 4%.
const missingOfDay = time.Hour

// CoversDay reports whether a recording has a daily cycle.
func (s Sample) CoversDay() bool {
	return s.Origin == nil && s.Duration() >= int64(units.Day-missingOfDay)
}

// useTimeline replaces the single row with rows per bucket.
func (s *Sample) useTimeline(t *traffic.Timeline) {
	byKey, hot := make([]traffic.Row, s.Keys), t.HotKeys(s.Table)
	for key := range byKey {
		byKey[key] = s.others(key)
	}
	s.Rows = nil
	s.Bucket = t.Width * 1e9
	for i, records := range t.Records {
		rest := traffic.Row{Time: t.Start(i).UnixNano(), Key: OtherKeys, Records: records, Bytes: t.Bytes[i]}
		// A full list may have left out further hot keys, whose bursts then stay hidden.
		s.capped = s.capped || len(hot) >= traffic.MaxHotKeys && hot[traffic.MaxHotKeys-1].Bucket == i
		for ; len(hot) > 0 && hot[0].Bucket == i; hot = hot[1:] {
			k := hot[0]
			s.Rows = append(s.Rows, traffic.Row{Time: rest.Time, Key: int32(k.Key), Records: k.Records, Bytes: k.Bytes})
			for _, r := range []*traffic.Row{&rest, &byKey[k.Key]} {
				r.Records = max(0, r.Records-k.Records)
				r.Bytes = max(0, r.Bytes-k.Bytes)
			}
		}
		s.Rows = append(s.Rows, rest)
	}
	s.divideOthers(byKey)
}

// divideOthers assumes that every row of OtherKeys is divided as their total is, which is given by key.
func (s *Sample) divideOthers(byKey []traffic.Row) {
	s.others = func(key int) traffic.Row { return byKey[key] }
	s.allOthers = traffic.Row{}
	for _, r := range byKey {
		s.allOthers.Records += r.Records
		s.allOthers.Bytes += r.Bytes
	}
	s.part, s.Sampled, s.memo = 1, nil, new(memo)
}

// otherShares returns the share of the rows of OtherKeys that each of n groups of keys has.
func (s Sample) otherShares(n int, groupOf func(key int) int) []float64 {
	shares := make([]float64, n)
	for key := 0; key < s.Keys && s.others != nil; key++ {
		shares[groupOf(key)] += s.amount(new(s.others(key)))
	}
	floats.Scale(ratio(1, floats.Sum(shares)), shares)
	return shares
}

// Only returns the sample of some keys, such as those of one tenant.
func (s Sample) Only(keeps func(key int) bool) Sample {
	if all := s.others; all != nil {
		s.others = func(key int) (r traffic.Row) {
			if keeps(key) {
				return all(key)
			}
			return r
		}
		kept := 0.0
		for key := range s.Keys {
			kept += s.amount(new(s.others(key)))
		}
		s.part = ratio(kept, s.amount(&s.allOthers))
	}
	kept := make([]bool, s.Keys-OtherKeys)
	for _, key := range s.keysWithRows() {
		kept[key-OtherKeys] = key == OtherKeys || keeps(int(key))
	}
	rows := make(traffic.Trace, 0, len(s.Rows)) // Growing would take several times the memory of a large trace.
	for _, r := range s.Rows {
		if kept[r.Key-OtherKeys] && s.amount(&r) > 0 {
			rows = append(rows, r)
		}
	}
	s.Rows, s.Partial, s.memo = rows, true, new(memo)
	return s
}

// Widen doubles the window until the busiest one has enough records, or covers the sample.
func (s *Sample) Widen(enough float64) {
	// The noise of a window depends on its number of records, so they are counted even if the rates are in bytes.
	records := *s
	records.InBytes = false
	widest := s.Covered()
	if s.Counted.KeyBucket > 0 { // A wider window would average the partitions that a hot key has in turn.
		widest = min(widest, int64(s.Counted.KeyBucket))
	}
	for records.Width < widest && records.Peak() < enough {
		records.Width = min(2*records.Width, widest)
	}
	s.Widened = s.Widened || records.Width > s.Width
	s.Width = records.Width
}

// hasOutliers reports whether outlying timestamps have made the buckets so wide that one holds much of the load.
func (s Sample) hasOutliers() bool {
	// A timeline has a limited number of buckets. One record from last year widens them until the real traffic is in
	// one or two, whose mean hides the peak. The sign is a long timeline with much of its load in one window. The two
	// numbers are far apart, so that an ordinary daily peak does not look like that.
	const (
		manyBuckets = 100 // Even traffic would have at most 1% in each.
		muchOneIn   = 3   // Traffic that falls into two buckets has at least half in one of them.
	)
	if s.Bucket <= int64(DefaultWindow) || s.Length()/manyBuckets < s.Bucket {
		return false
	}
	_, sum := s.Totals()
	return muchOneIn*s.Peak() > sum.Rate
}

// coarseness returns the step of the times in ns if they are far too coarse for a window, as dates are. That is the
// case if most records share their time with others, and no record follows for ten windows. Otherwise it returns 0.
func (s Sample) coarseness() int64 {
	type question struct{ window int64 }
	return ofRows(&s, question{s.requested}, 0, s.findCoarseness)
}

func (s *Sample) findCoarseness() int64 {
	// With dates as times, a whole day's records seem to arrive in one instant. Their real peak could be anything from
	// the day's mean upwards. A "pile" is the records that share one time. A single record before a long gap is no
	// pile, because a quiet topic has those too.
	//
	// The factor lets counts per five minutes pass for a window of a minute, and stops hourly ones.
	const coarseWindows = 10
	var total, piled, records, gap int64
	step := int64(math.MaxInt64)
	previous := s.Rows[0].Time
	endPile := func() {
		if records > 1 && gap/coarseWindows >= s.requested {
			piled += records
			step = min(step, gap)
		}
		total += records
		records = 0
	}
	for i := range s.Rows {
		r := &s.Rows[i]
		if r.Records > 0 && r.Time != previous {
			gap = r.Time - previous
			previous = r.Time
			endPile()
		}
		records += r.Records
	}
	// The last pile has no gap after it, so it takes the gap before it.
	gap = max(gap, s.Bucket)
	endPile()
	if 2*piled <= total {
		return 0
	}
	return step
}

// HiddenPeak returns a finding if the times are too coarse to show the peak of a window. With dates as times, for
// example, a day's records could have arrived evenly or all in one minute, and no plan suits both.
func (s Sample) HiddenPeak() (_ finding.Finding, hidden bool) {
	var step int64
	if s.Timed() && s.hasOutliers() {
		step = s.Bucket
	} else if s.Timed() {
		step = s.coarseness()
	}
	return finding.Finding{Code: finding.HiddenBursts, Duration: time.Duration(step)}, step > 0
}

// Aggregated reports whether some row is not exactly one record. Such rows have no arrival times to replay.
func (s Sample) Aggregated() bool {
	return s.Bucket > 0 || ofRows(&s, "aggregated", 0, func() bool {
		return slices.ContainsFunc(s.Rows, func(r traffic.Row) bool { return r.Records != 1 })
	})
}

// removeJitter aligns counts that were collected at regular intervals, such as metrics scrapes. Otherwise a window of
// one interval could hold two counts of the same key.
func (s Sample) removeJitter() {
	// For example, scrapes at 0 s, 60.2 s and 119.9 s put two counts into one minute, which doubles the peak. But to
	// align times that are really irregular would invent a pattern. So these limits err towards leaving times alone.
	const (
		jitterOneIn   = 10  // A gap is regular if it is within a tenth of the median.
		regularFifths = 4   // So many fifths of the gaps must be regular. The rest can be missed scrapes.
		driftOneIn    = 100 // The interval must be within 1% of whole seconds, as a configured interval is.
	)

	// The key with the most rows is the most likely to be in every scrape.
	rows, key := make([]int, s.Keys), s.Rows[0].Key
	for _, r := range s.Rows {
		rows[r.Key]++
		if rows[r.Key] > rows[key] {
			key = r.Key
		}
	}
	var gaps []float64 // between the rows of the most frequent key, in seconds
	previous := int64(math.MaxInt64)
	for _, r := range s.Rows {
		if r.Key != key {
			continue
		}
		if r.Time > previous {
			gaps = append(gaps, float64(r.Time-previous)/1e9)
		}
		previous = r.Time
	}
	if len(gaps) == 0 {
		return
	}
	all, median := len(gaps), slices.Sorted(slices.Values(gaps))[len(gaps)/2]
	gaps = slices.DeleteFunc(gaps, func(gap float64) bool { return math.Abs(gap-median) > median/jitterOneIn })
	interval, start := stat.Mean(gaps, nil), s.Rows[0].Time
	seconds := math.Round(interval)
	if len(gaps) < all*regularFifths/5 || math.Abs(seconds-interval) > interval/driftOneIn {
		return // The intervals are not regular.
	}
	for i, r := range s.Rows {
		s.Rows[i].Time = start + int64(math.Round(float64(r.Time-start)/1e9/interval)*seconds)*1e9
	}
}

// WholeSteps rounds a time up to a multiple of the resolution. Hourly timestamps say nothing about minutes.
func (s Sample) WholeSteps(ns int64) int64 {
	step := s.Resolution()
	return (ns + step - 1) / step * step
}

// Covered is like length, but is not affected by a few stray timestamps.
func (s Sample) Covered() int64 {
	// The earliest and the latest 1% of the rows are left out. The 98% between them are stretched by 100/98, which is 1
	// + 1/49, so that even traffic gets its whole length back.
	stray := len(s.Rows) / NegligibleOneIn
	central := s.Rows[len(s.Rows)-1-stray].Time - s.Rows[stray].Time
	return min(s.Length(), s.WholeSteps(central+central/(NegligibleOneIn/2-1)+1))
}

// Timed reports whether the sample has times that can show a rate. One time for all rows shows none.
func (s Sample) Timed() bool {
	return len(s.Rows) > 0 && (s.Bucket > 0 || s.Rows[0].Time < s.Rows[len(s.Rows)-1].Time)
}

// Resolution returns the greatest common divisor of the times between rows, in ns.
func (s Sample) Resolution() int64 { return ofRows(&s, "resolution", 0, s.findResolution) }

func (s *Sample) findResolution() (step int64) {
	// No input states its precision, but times in whole seconds differ only by multiples of a second. The inner loop is
	// Euclid's algorithm.
	step = s.Bucket
	for i := 1; i < len(s.Rows) && step != 1; i++ {
		divisor := s.Rows[i].Time - s.Rows[i-1].Time
		for rest := step; rest != 0; {
			divisor, rest = rest, divisor%rest
		}
		step = divisor
	}
	return max(1, step)
}

// Length returns the time that the sample covers, in ns. The last row lasts one step too: counts for 60 minutes are
// only 59 minutes apart.
func (s Sample) Length() int64 { return s.Rows[len(s.Rows)-1].Time - s.Rows[0].Time + s.Resolution() }

// amount returns the records or bytes of a row. The row of OtherKeys counts only with the fraction of it that belongs
// to this sample.
func (s *Sample) amount(r *traffic.Row) float64 {
	factor := s.part
	if r.Key != OtherKeys {
		factor = s.Weight(int(r.Key))
	}
	return factor * s.of(r.Records, r.Bytes)
}

// of returns the records or the bytes, whichever the amounts are.
func (s *Sample) of(records, bytes int64) float64 {
	if s.InBytes {
		return float64(bytes)
	}
	return float64(records)
}

// load returns the amount of a row, and its variance if records arrive independently.
func (s *Sample) load(r *traffic.Row) Load {
	x := s.amount(r)
	// A count of n independent records has the variance n (Poisson). If each has the size x/n, their sum has the
	// variance n × (x/n)² = x²/n.
	l := Load{Rate: x, Variance: x * x / float64(max(1, r.Records))}
	if s.singles { // One slow record that counts as 200 is no more evidence of a hot key than one large record is.
		l.Variance = x * x
	}
	if s.Sampled != nil && !s.Origin.HasGeneratedKeys() {
		// A sampled key carries the load of omitted keys, which really goes to other partitions. The added variance
		// also makes the key rare, which keeps it out of routing tables. Generated keys are merged without any error.
		l.Variance += x * s.Weight(int(r.Key)) * s.of(s.Sampled.Extra[r.Key].Records, s.Sampled.Extra[r.Key].Bytes)
	}
	return l
}

// Totals returns the amount of each key, and their sum.
func (s Sample) Totals() (byKey []Load, sum Load) {
	const loadBytes = 24
	all := ofAmounts(&s, "totals", loadBytes*s.Keys, s.findTotals)
	if byKey = all[:s.Keys]; s.memo != nil {
		byKey = slices.Clone(byKey)
	}
	return byKey, all[s.Keys]
}

// findTotals returns the amount of each key, followed by their sum.
func (s *Sample) findTotals() []Load {
	byKey := make([]Load, s.Keys, s.Keys+1)
	var sum Load
	others := 0.0
	for i := range s.Rows {
		r := &s.Rows[i]
		if r.Key == OtherKeys {
			others += s.of(r.Records, r.Bytes)
			continue
		}
		l := s.load(r)
		byKey[r.Key].add(l, 1)
		sum.add(l, 1)
	}
	fraction := ratio(others, s.of(s.allOthers.Records, s.allOthers.Bytes))
	for key := 0; key < s.Keys && fraction > 0; key++ {
		l := s.load(new(s.others(key)))
		byKey[key].add(l, fraction)
		sum.add(l, fraction)
	}
	return append(byKey, sum)
}

// StartOf returns the time of the first record of a window.
func (s Sample) StartOf(w Span) time.Time { return time.Unix(0, s.Rows[w.from].Time).UTC() }

// RecordedRate returns the rate in the busiest window, before any scaling. The sample must be timed.
func (s Sample) RecordedRate() float64 { return s.Peak() * s.unit / float64(s.Width) * 1e9 }

// RecordedInTime reports whether the traffic has real times. Generated traffic can also change over time, but its
// second half is no evidence about its first, and its times are not dates.
func (s Sample) RecordedInTime() bool { return s.Timed() && s.Origin == nil }

// Split divides the sample into n periods, which have windows of the same length. It returns nil if a period has no
// duration or no load.
func (s Sample) Split(n int) []Sample {
	if !s.Timed() {
		return nil
	}
	parts := slices.Repeat([]Sample{s}, n)
	rest, width := s.Rows, s.Width
	for i := range parts {
		end := len(rest)
		if i < n-1 {
			// The periods have equal times, but a few very old or very new timestamps must not leave one almost empty.
			// So a boundary stays within half a period's rows of an equal split: for halves, from 25% to 75% of them.
			earliest := s.Rows[len(s.Rows)*(2*i+1)/(2*n)].Time
			latest := s.Rows[len(s.Rows)*(2*i+3)/(2*n)].Time
			boundary := min(max(s.Rows[0].Time+s.Length()/int64(n)*int64(i+1), earliest), latest)
			end = sort.Search(len(rest), func(i int) bool { return rest[i].Time >= boundary })
		}
		parts[i].isPart = true
		parts[i].skipped += len(s.Rows) - len(rest)
		parts[i].Rows, rest = rest[:end], rest[end:]
		if !parts[i].Timed() || parts[i].Peak() == 0 {
			return nil
		}
		width = min(width, parts[i].Covered())
	}
	for i := range parts {
		// Peaks can be compared only if their windows are equally long.
		parts[i].Width = width
	}
	return parts
}

// HasStrayTimes reports whether a few timestamps would squeeze all others into less than half of a chart.
func (s Sample) HasStrayTimes() bool { return s.Length()/2 > s.Covered() }

// RecordsIn counts the records of a window.
func (s Sample) RecordsIn(w Span) (records float64) {
	for _, r := range s.Rows[w.from:w.to] {
		records += float64(r.Records)
	}
	return records
}
