package plan

import (
	"cmp"
	"errors"
	"iter"
	"math"
	"slices"
	"sort"
	"time"

	"gonum.org/v1/gonum/stat"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// This file gives three kinds of input one form: a trace, a timeline of buckets, and counts without times. It also
// slides a window over them. Fixed minutes would cut a burst in two, and could halve its rate. An "amount" is a number
// of records or bytes, which estimate.go later converts to a rate.

// A sample is recorded traffic in time order. Input without timestamps has one row per key, all at time 0.
type sample struct {
	rows       traffic.Trace
	table      *partition.KeyTable
	origin     *traffic.Origin       // nil for recorded traffic
	encoding   partition.KeyEncoding // of the table
	recordSize float64               // the work of an average record in the unit of the demand: 1, or its bytes
	maxNamings int                   // see Demand.MaxNamings
	keys       int                   // upper bound of the key indexes
	null       int                   // index of the null key, or -1
	by         placement.Weight      // the unit of the amounts; records if the input has no sizes
	width      int64                 // length of a window, in ns
	widened    bool                  // the requested window had too few records
	// measured is true if the rows are all of the topic's records. Otherwise they are scaled to a stated rate.
	measured bool
	sampled  *partition.Sampling // set if each row is a key of a sampled table

	// A sample from a timeline has rows only for the hot keys of each bucket, and a row of otherKeys for the rest.
	bucket int64   // width in ns; 0 without a timeline
	others []load  // by key, its part of each record or byte of otherKeys
	part   float64 // fraction of otherKeys that belongs to the sample
	capped bool    // some bucket lists the maximum number of hot keys

	keyBucket time.Duration // see traffic.Traffic.KeyBucket
}

// otherKeys is the key of a row that stands for many keys.
const otherKeys = -1

func newSample(source source, d *Demand) sample {
	s := sample{
		rows: source.Trace, table: source.Keys, origin: source.Origin, keys: source.Keys.Len(), null: source.Keys.NullIndex(),
		by: d.By, measured: d.Rate == 0, encoding: source.Encoding, recordSize: 1, maxNamings: max(0, d.MaxNamings),
		keyBucket: source.KeyBucket,
	}
	if d.By == placement.Bytes {
		s.recordSize = d.recordBytes()
	}
	if _, size := source.Keys.Total(); size == 0 {
		s.by = placement.Records // Assume equal record sizes.
	}
	s.rows.Sort()
	if !s.timed() {
		// Without times, the whole input is one window. Its width does not matter, because it is scaled to the stated
		// rate.
		s.rows = make([]traffic.Row, s.keys)
		s.width = 1
		for k := range s.rows {
			s.rows[k] = traffic.Row{Key: int32(k), Records: source.Keys.Records(k), Bytes: source.Keys.Bytes(k)}
		}
		s.sampled = source.Keys.Sampling()
		if source.Trace != nil || source.Timeline == nil {
			return s
		}
		timeline := *source.Timeline
		// A scenario of a minute stands for a day, and its bursts are meant. So each of its steps lasts a whole window.
		if source.Origin != nil && d.WindowSeconds == 0 {
			timeline.Width = max(timeline.Width, int64(defaultWindow.Seconds()))
		}
		s.useTimeline(&timeline, source.Keys)
	} else if s.aggregated() {
		s.rows = slices.Clone(s.rows) // They belong to the caller.
		s.removeJitter()
	}
	// A window that is longer than the trace would count the missing time as idle, and understate the rate.
	s.width = min(s.wholeSteps(d.window()), s.covered())
	// Scaled up to a stated rate, a handful of records would look like a hot key. Near their own rate, they are one.
	stated := d.Rate
	if s.by != d.By {
		stated /= d.recordBytes()
	}
	if !s.measured && stated > sampleFactor*s.peak()/float64(s.width)*1e9 {
		s.widen(weights.windowRecords)
	}
	return s
}

// sampleFactor is the factor by which a trace can be scaled up before it counts as a sample, whose windows are widened.
// A lower one would average away real bursts, and a higher one would scale up chance.
const sampleFactor = 2

// PeakFactor returns the rate in the busiest window of recorded traffic, divided by the mean rate. It reads d.Rate as
// the mean of the topic, of which the traffic may be a sample. There is a doubt if the traffic covers less than a day.
// The error says why the times show no peak at all.
func PeakFactor(t *traffic.Traffic, d Demand) (factor float64, doubts []finding.Finding, err error) {
	const peakLasts = 2 * time.Hour // A longer window would average a daily peak with the quieter hours around it.
	source, unusable, err := newSource(t, partition.Topic{}, 0)
	if err != nil || unusable != "" {
		return 0, nil, cmp.Or(err, errors.New(unusable))
	}
	d.setDefaults()
	s := newSample(source, &d)
	switch _, hidden := s.hiddenPeak(d.window()); {
	case s.origin != nil || !s.timed() || s.peak() == 0:
		return 0, nil, errors.New("the input has no timestamps to show the peak")
	case hidden || s.widened && s.width > int64(peakLasts) || s.width >= min(s.duration(), int64(units.Day)):
		return 0, nil, errors.New("the times of the input are too few or too coarse to show the peak")
	}
	factor = max(1, s.peak()/s.mean())
	if !s.coversDay() {
		doubts = []finding.Finding{{Code: finding.ShortTrace, Duration: time.Duration(s.duration()), Value: factor}}
	}
	return factor, doubts, nil
}

// mean returns the amount in an average window. Of a long recording, only whole days count: two working days and the
// one night between them would give a mean that is 50% too high.
func (s sample) mean() float64 {
	period := s.duration()
	days := time.Duration(period + int64(missingOfDay)).Truncate(units.Day)
	cuts := s.coversDay() && int64(days) < period && !s.hasStrayTimes()
	if cuts {
		period = int64(days)
	}
	var amount float64
	for _, row := range s.rows {
		if !cuts || row.Time-s.rows[0].Time < period {
			amount += s.amount(row)
		}
	}
	return amount * float64(s.width) / float64(period)
}

// duration is the length without stray timestamps. Unlike covered, it keeps a quiet night at either end.
func (s sample) duration() int64 {
	if s.hasStrayTimes() {
		return s.covered()
	}
	return s.length()
}

// missingOfDay is how much of a day a recording may lack. That changes the mean by about 4%.
const missingOfDay = time.Hour

// coversDay reports whether a recording has a daily cycle.
func (s sample) coversDay() bool {
	return s.origin == nil && s.duration() >= int64(units.Day-missingOfDay)
}

// useTimeline replaces one row per key with rows per bucket.
func (s *sample) useTimeline(t *traffic.Timeline, keys *partition.KeyTable) {
	// A timeline has the total of each bucket and its few hot keys, while the key table has the total of each key. What
	// the hot rows leave of a bucket is assumed to be divided as what they leave of the key totals.
	byKey, hot := s.rows, t.HotKeys(keys)
	s.rows = nil
	s.bucket = t.Width * 1e9
	s.part = 1
	for i, records := range t.Records {
		rest := traffic.Row{Time: t.Start(i).UnixNano(), Key: otherKeys, Records: records, Bytes: t.Bytes[i]}
		// A full list may have left out further hot keys, whose bursts the plan then cannot see.
		s.capped = s.capped || len(hot) >= traffic.MaxHotKeys && hot[traffic.MaxHotKeys-1].Bucket == i
		for ; len(hot) > 0 && hot[0].Bucket == i; hot = hot[1:] {
			k := hot[0]
			s.rows = append(s.rows, traffic.Row{Time: rest.Time, Key: int32(k.Key), Records: k.Records, Bytes: k.Bytes})
			for _, r := range []*traffic.Row{&rest, &byKey[k.Key]} {
				r.Records = max(0, r.Records-k.Records)
				r.Bytes = max(0, r.Bytes-k.Bytes)
			}
		}
		s.rows = append(s.rows, rest)
	}
	total := 0.0
	for _, r := range byKey {
		total += s.amount(r)
	}
	s.others = make([]load, s.keys)
	for key, r := range byKey {
		s.others[key].add(s.load(r), 1/max(1, total))
	}
	s.sampled = nil
}

// widen doubles the window until the busiest one has enough records, or covers the sample.
func (s *sample) widen(enough float64) {
	// The noise of a window depends on its number of records, so they are counted even if the plan is in bytes.
	records := *s
	records.by = placement.Records
	widest := s.covered()
	if s.keyBucket > 0 { // A wider window would average the partitions that a hot key has in turn.
		widest = min(widest, int64(s.keyBucket))
	}
	for records.width < widest && records.peak() < enough {
		records.width = min(2*records.width, widest)
	}
	s.widened = s.widened || records.width > s.width
	s.width = records.width
}

// hasOutliers reports whether outlying timestamps have made the buckets so wide that one holds much of the load.
func (s sample) hasOutliers() bool {
	// A timeline has a limited number of buckets. One record from last year widens them until the real traffic is in
	// one or two, whose mean hides the peak. The sign is a long timeline with much of its load in one window. The two
	// numbers are far apart, so that an ordinary daily peak does not look like that.
	const (
		manyBuckets = 100 // Even traffic would have at most 1% in each.
		muchOneIn   = 3   // Traffic that falls into two buckets has at least half in one of them.
	)
	if s.bucket <= int64(defaultWindow) || s.length()/manyBuckets < s.bucket {
		return false
	}
	_, sum := s.totals()
	return muchOneIn*s.peak() > sum.rate
}

// coarseness returns the step of the times in ns if they are far too coarse for a window, as dates are. That is the
// case if most records share their time with others, and no record follows for ten windows. Otherwise it returns 0.
func (s sample) coarseness(window int64) int64 {
	// With dates as times, a whole day's records seem to arrive in one instant. Their real peak could be anything from
	// the day's mean upwards. A "pile" is the records that share one time. A single record before a long gap is no
	// pile, because a quiet topic has those too.
	//
	// The factor lets counts per five minutes pass for a window of a minute, and stops hourly ones.
	const coarseWindows = 10
	var total, piled, records, gap int64
	step := int64(math.MaxInt64)
	previous := s.rows[0].Time
	endPile := func() {
		if records > 1 && gap/coarseWindows >= window {
			piled += records
			step = min(step, gap)
		}
		total += records
		records = 0
	}
	for _, r := range s.rows {
		if r.Records > 0 && r.Time != previous {
			gap = r.Time - previous
			previous = r.Time
			endPile()
		}
		records += r.Records
	}
	// The last pile has no gap after it, so it takes the gap before it.
	gap = max(gap, s.bucket)
	endPile()
	if 2*piled <= total {
		return 0
	}
	return step
}

// hiddenPeak returns a finding if the times are too coarse to show the peak of a window. With dates as times, for
// example, a day's records could have arrived evenly or all in one minute, and no plan suits both.
func (s sample) hiddenPeak(window int64) (_ finding.Finding, hidden bool) {
	var step int64
	if s.timed() && s.hasOutliers() {
		step = s.bucket
	} else if s.timed() {
		step = s.coarseness(window)
	}
	return finding.Finding{Code: finding.HiddenBursts, Duration: time.Duration(step)}, step > 0
}

// aggregated reports whether some row is not exactly one record. Such rows have no arrival times to replay.
func (s sample) aggregated() bool {
	return s.bucket > 0 || slices.ContainsFunc(s.rows, func(r traffic.Row) bool { return r.Records != 1 })
}

// removeJitter aligns counts that were collected at regular intervals, such as metrics scrapes. Otherwise a window of
// one interval could hold two counts of the same key.
func (s sample) removeJitter() {
	// For example, scrapes at 0 s, 60.2 s and 119.9 s put two counts into one minute, which doubles the peak. But to
	// align times that are really irregular would invent a pattern. So these limits err towards leaving times alone.
	const (
		jitterOneIn   = 10  // A gap is regular if it is within a tenth of the median.
		regularFifths = 4   // So many fifths of the gaps must be regular. The rest can be missed scrapes.
		driftOneIn    = 100 // The interval must be within 1% of whole seconds, as a configured interval is.
	)

	// The key with the most rows is the most likely to be in every scrape.
	rows, key := make([]int, s.keys), s.rows[0].Key
	for _, r := range s.rows {
		rows[r.Key]++
		if rows[r.Key] > rows[key] {
			key = r.Key
		}
	}
	var gaps []float64 // between the rows of the most frequent key, in seconds
	previous := int64(math.MaxInt64)
	for _, r := range s.rows {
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
	interval, start := stat.Mean(gaps, nil), s.rows[0].Time
	seconds := math.Round(interval)
	if len(gaps) < all*regularFifths/5 || math.Abs(seconds-interval) > interval/driftOneIn {
		return // The intervals are not regular.
	}
	for i, r := range s.rows {
		s.rows[i].Time = start + int64(math.Round(float64(r.Time-start)/1e9/interval)*seconds)*1e9
	}
}

// wholeSteps rounds a time up to a multiple of the resolution. Hourly timestamps say nothing about minutes.
func (s sample) wholeSteps(ns int64) int64 {
	step := s.resolution()
	return (ns + step - 1) / step * step
}

// covered is like length, but is not affected by a few stray timestamps.
func (s sample) covered() int64 {
	// The earliest and the latest 1% of the rows are left out. The 98% between them are stretched by 100/98, which is 1
	// + 1/49, so that even traffic gets its whole length back.
	stray := len(s.rows) / negligibleOneIn
	central := s.rows[len(s.rows)-1-stray].Time - s.rows[stray].Time
	return min(s.length(), s.wholeSteps(central+central/(negligibleOneIn/2-1)+1))
}

// timed reports whether the sample has times that can show a rate. One time for all rows shows none.
func (s sample) timed() bool {
	return len(s.rows) > 0 && (s.bucket > 0 || s.rows[0].Time < s.rows[len(s.rows)-1].Time)
}

// resolution returns the greatest common divisor of the times between rows, in ns.
func (s sample) resolution() (step int64) {
	// No input states its precision, but times in whole seconds differ only by multiples of a second. The inner loop is
	// Euclid's algorithm.
	step = s.bucket
	for _, r := range s.rows {
		divisor := r.Time - s.rows[0].Time
		for rest := step; rest != 0; {
			divisor, rest = rest, divisor%rest
		}
		step = divisor
	}
	return max(1, step)
}

// length returns the time that the sample covers, in ns. The last row lasts one step too: counts for 60 minutes are
// only 59 minutes apart.
func (s sample) length() int64 { return s.rows[len(s.rows)-1].Time - s.rows[0].Time + s.resolution() }

// amount returns the records or bytes of a row. The row of otherKeys counts only with the fraction of it that belongs
// to this sample.
func (s *sample) amount(r traffic.Row) float64 {
	if r.Key == otherKeys {
		return s.part * float64(s.by.Of(r.Records, r.Bytes))
	}
	return float64(s.by.Of(r.Records, r.Bytes))
}

// load returns the amount of a row, and its variance if records arrive independently.
func (s *sample) load(r traffic.Row) load {
	x := s.amount(r)
	// A count of n independent records has the variance n (Poisson). If each has the size x/n, their sum has the
	// variance n × (x/n)² = x²/n.
	l := load{rate: x, variance: x * x / float64(max(1, r.Records))}
	if s.sampled != nil {
		// A sampled key carries the load of omitted keys, which really goes to other partitions. The added variance
		// also makes the key rare, which keeps it out of routing tables.
		l.variance += x * float64(s.by.Of(s.sampled.Extra[r.Key].Records, s.sampled.Extra[r.Key].Bytes))
	}
	return l
}

// totals returns the amount of each key, and their sum.
func (s sample) totals() (byKey []load, sum load) {
	byKey = make([]load, s.keys)
	others := 0.0
	for _, r := range s.rows {
		if r.Key == otherKeys {
			// s.others holds shares of the whole row, so the part that amount has applied is taken out again.
			others += s.amount(r) / s.part
			continue
		}
		byKey[r.Key].add(s.load(r), 1)
		sum.add(s.load(r), 1)
	}
	for key, l := range s.others {
		byKey[key].add(l, others)
		sum.add(l, others)
	}
	return byKey, sum
}

// A span is a window of a sample: rows[from:to].
type span struct {
	from, to int
	amount   float64 // records or bytes
}

// slide moves a window over the sample, and stops at each distinct time. It calls change with the amount of each
// row that enters, and with the negative amount of each row that leaves. It yields the window and its new rows.
func (s sample) slide(change func(key int, amount float64)) iter.Seq2[span, []traffic.Row] {
	// An amount rises only when a row enters, so every peak is in a window that ends at some row. Each row enters and
	// leaves once, so the time does not depend on the width. Rows with the same time enter together, because their
	// order means nothing.
	return func(yield func(span, []traffic.Row) bool) {
		var w span
		apply := func(r traffic.Row, sign float64) {
			w.amount += sign * s.amount(r)
			change(int(r.Key), sign*s.amount(r))
		}
		for w.to < len(s.rows) {
			first, now := w.to, s.rows[w.to].Time
			for ; s.rows[w.from].Time <= now-s.width; w.from++ {
				apply(s.rows[w.from], -1)
			}
			for ; w.to < len(s.rows) && s.rows[w.to].Time == now; w.to++ {
				apply(s.rows[w.to], 1)
			}
			if !yield(w, s.rows[first:w.to]) {
				return
			}
		}
	}
}

// peaks returns the highest amount that each of n groups of keys has in any window.
func (s sample) peaks(n int, groupOf func(key int) int) []float64 {
	now, peaks := make([]float64, n), make([]float64, n)
	others, shares := 0.0, make([]float64, n)
	for key, l := range s.others {
		shares[groupOf(key)] += l.rate / s.part
	}
	for _, rows := range s.slide(func(key int, amount float64) {
		if key == otherKeys {
			others += amount
		} else {
			now[groupOf(key)] += amount
		}
	}) {
		for _, r := range rows {
			// Only a group that has just got a row can have a new peak. A row of otherKeys belongs to every group.
			from, to := 0, n
			if r.Key != otherKeys {
				from, to = groupOf(int(r.Key)), groupOf(int(r.Key))+1
			}
			for g := from; g < to; g++ {
				peaks[g] = max(peaks[g], now[g]+others*shares[g])
			}
		}
	}
	return peaks
}

// peak returns the amount in the busiest window. The window slides, because fixed minutes could cut a burst in two.
func (s sample) peak() (highest float64) {
	for w := range s.slide(func(int, float64) {}) {
		highest = max(highest, w.amount)
	}
	return highest
}

// deviance returns the log-likelihood ratio of a Poisson count x against its expected value: ln P(x | mean x) − ln P(x
// | mean expected). It is about z²/2 for a count that is z standard deviations too high. Unlike z, it also works for
// small counts, where 3 records instead of 0.1 would be nine standard deviations.
func deviance(x, expected float64) float64 { return x*math.Log(x/expected) - (x - expected) }

// bursts finds the keys whose share of some window is significantly above their overall share. It returns each
// one's busiest window, with the key's own amount.
func (s sample) bursts(totals []load, sum load) map[int]span {
	if !s.timed() {
		return nil
	}
	now, busiest, bursts := make([]float64, s.keys), make([]span, s.keys), map[int]span{}
	for w, rows := range s.slide(func(key int, amount float64) {
		if key != otherKeys {
			now[key] += amount
		}
	}) {
		for _, r := range rows {
			if r.Key == otherKeys {
				continue
			}
			x, total := now[r.Key], totals[r.Key]
			if x > busiest[r.Key].amount {
				busiest[r.Key] = span{w.from, w.to, x}
			}
			// The key is expected to keep its overall share, so a rise of all traffic is no burst. The test is for
			// counts, and a deviance in bytes is too high by the size of a record, which is variance/amount.
			expected, recordSize := w.amount*total.rate/sum.rate, total.variance/total.rate
			if x > expected && deviance(x, expected) > weights.burstDeviance*recordSize {
				bursts[int(r.Key)] = span{}
			}
		}
	}
	// The window that proves a burst need not be the key's busiest, which is known only now.
	for key := range bursts {
		bursts[key] = busiest[key]
	}
	return bursts
}

// busiestWindows divides the sample into periods of one window length. It returns the busiest window that ends in
// each period, busiest first, and the window in which the keys without bursts are busiest.
func (s sample) busiestWindows(bursts map[int]span) (busiest []span, steady span) {
	// The busiest windows overall would be nearly the same one, each shifted by a record. One for each period gives
	// different moments. The steady keys need a window of their own, because a burst can make another time the busiest.
	period, now, highest := int64(-1), 0.0, -1.0
	for w, rows := range s.slide(func(key int, amount float64) {
		if _, bursty := bursts[key]; !bursty {
			now += amount
		}
	}) {
		if now > highest {
			highest = now
			steady = w
		}
		if p := (rows[0].Time - s.rows[0].Time) / s.width; p != period {
			period = p
			busiest = append(busiest, w)
		} else if last := &busiest[len(busiest)-1]; w.amount > last.amount {
			*last = w
		}
	}
	slices.SortStableFunc(busiest, func(a, b span) int { return cmp.Compare(b.amount, a.amount) })
	return busiest, steady
}

// split divides the sample into n periods, which have windows of the same length. It returns nil if a period has no
// duration or no load.
func (s sample) split(n int) []sample {
	if !s.timed() {
		return nil
	}
	parts := slices.Repeat([]sample{s}, n)
	rest, width := s.rows, s.width
	for i := range parts {
		end := len(rest)
		if i < n-1 {
			// The periods have equal times, but a few very old or very new timestamps must not leave one almost empty.
			// So a boundary stays within half a period's rows of an equal split: for halves, from 25% to 75% of them.
			earliest := s.rows[len(s.rows)*(2*i+1)/(2*n)].Time
			latest := s.rows[len(s.rows)*(2*i+3)/(2*n)].Time
			boundary := min(max(s.rows[0].Time+s.length()/int64(n)*int64(i+1), earliest), latest)
			end = sort.Search(len(rest), func(i int) bool { return rest[i].Time >= boundary })
		}
		parts[i].rows, rest = rest[:end], rest[end:]
		if !parts[i].timed() || parts[i].peak() == 0 {
			return nil
		}
		width = min(width, parts[i].covered())
	}
	for i := range parts {
		// Peaks can be compared only if their windows are equally long.
		parts[i].width = width
	}
	return parts
}
