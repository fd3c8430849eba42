package formats

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file reads a table with each candidate as its time. Unless one of those readings can be trusted, the table without
// times is a reading too, and is the one that gives the answer. If the readings disagree, a blocker asks the user to choose.

// A timeReading is a whole table with one candidate as its time.
type timeReading struct {
	*collector
	timeCandidate
	traffic *traffic.Traffic
	span    int64 // in seconds

	peak placement.Peak // today and on manyPartitions; see measure
}

// These limit what the times of a trusted column cover, in seconds. A wrong column gives a wrong rate, and a plan may add
// partitions for that rate. Narrower limits would ask about more real times.
const (
	shortestSpan = 30                 // A bulk load gives all its rows a loaded_at within seconds, whereas a trace of a minute must pass.
	longestSpan  = 45 * secondsPerDay // An export of traffic rarely has more than a month, whereas sign-ups spread over years.
	shuffledSpan = 2 * secondsPerDay  // A join puts recent sign-ups in no order, whereas an unsorted export of a day must pass.
)

// judgeTime adds what only the whole table shows about the candidate that has been read. It reports false if that
// column is no time at all.
func (in *collector) judgeTime(t *traffic.Traffic) (_ *timeReading, possible bool) {
	r := &timeReading{collector: in, timeCandidate: in.times.candidates[in.times.chosen], traffic: t}
	if t.Timeline == nil {
		return r, false
	}
	var timed int64
	r.span, timed = centralSpan(t.Timeline)
	hasGaps := !in.counter.counts.negligible(in.counter.counts.records - timed)
	// Nothing but traffic is counted by the hour or the minute, for however long.
	isSeries := in.counter.counts.present && in.times.period() > 0 && !r.dates
	isLong := r.span > longestSpan && !isSeries
	isOddTrace := !in.counter.counts.present && (r.span < shortestSpan || r.shuffled && r.span > shuffledSpan)
	// A key that contains the time has one time by its nature.
	isInKey := in.keys.derived != nil && in.keys.derived.timeField >= 0 || in.needsTimes()
	describesKey := !in.times.byKey.varies && !isInKey || in.counter.hasOnlyTotals(t.Keys)
	// In a trace, the lines of one order can really share a moment, so the column is then only in doubt.
	r.doubtful = r.doubtful || hasGaps || isLong || isOddTrace || describesKey && !in.counter.hasRowPerKey(t.Keys)
	isConstant := len(t.Timeline.Records) == 1 && (t.Trace == nil || t.Trace[0].Time == t.Trace[len(t.Trace)-1].Time)
	isNoTime := isConstant || describesKey && (in.counter.counts.present || r.dates)
	return r, !isNoTime || in.needsTimes()
}

// canIgnoreTimes reports whether the caller has a use for the input if its times cannot be read.
func (in *collector) canIgnoreTimes() bool {
	return in.given.SharesOnly && in.given.Columns.Time == "" && !in.needsTimes() && in.keyBucket() == 0
}

// loadWithoutTimes reads the input again after a fault in its times, which becomes a blocker.
func (in *collector) loadWithoutTimes(fault *ReadError) (*Input, error) {
	o := in.restarted()
	o.Times = NoTimes
	input, err := loadAgain(in.log.name, o)
	if err != nil {
		return nil, fault
	}
	f := finding.Finding{
		Code: UnreadableTimes, Severity: finding.Blocker, Subject: in.log.name, Count: int64(fault.Line),
		Description: fault.Problem, Without: in.times.flag(noColumn),
	}
	input.Findings = append(input.Findings, f)
	input.Traffic.Findings = append(input.Traffic.Findings, f)
	return input, nil
}

// hasDateOfEachKey reports whether the column that is tried as the time has only one day for each key, and so will not be used.
func (in *collector) hasDateOfEachKey() bool {
	return in.times.candidates != nil && in.times.candidates[in.times.chosen].dates && !in.times.byKey.varies && !in.needsTimes()
}

// needsTimes reports whether the table has no reading without times.
func (in *collector) needsTimes() bool {
	return in.times.level == Replay || in.counter.sums.unlisted > 0 || in.keys.derived != nil && in.keys.derived.Bucket() > 0
}

// centralSpan returns the seconds that a timeline covers without the stray records at its ends, and all its records.
func centralSpan(t *traffic.Timeline) (seconds, total int64) {
	var before int64
	for _, records := range t.Records {
		total += records
	}
	stray := total / negligibleOneIn
	for _, records := range t.Records {
		if before > stray && before < total-stray {
			seconds += t.Width
		}
		before += records
	}
	return seconds, total
}

// settleTime compares the readings of a table, of which in has made the first. It returns the reading that gives the
// answer.
func (in *collector) settleTime(t *traffic.Traffic) (*collector, *traffic.Traffic) {
	if in.times.candidates == nil || in.times.timeline == nil {
		return in, t
	}
	best, possible := in.judgeTime(t)
	var rivals []timeCandidate
	if possible {
		rivals = append(rivals, best.timeCandidate)
	}
	var others []*traffic.Traffic
	agree := true
	for i := 1; i < len(in.times.candidates); i++ {
		candidate := in.times.candidates[i]
		isOutranked := candidate.minor && rivals != nil && !best.doubtful && !best.minor
		if isOutranked || in.counter.hasOnlyTotals(t.Keys) && !in.needsTimes() {
			break
		}
		var r *timeReading
		if agree { // After a disagreement, further readings could not change the question.
			r, possible = in.reread(i)
		}
		switch {
		case r == nil:
			agree = false
		case !possible:
			continue
		case rivals == nil:
			best = r
		default:
			agree = best.agrees(r)
			// Of readings that agree, the busiest is the safe one, and no name has a say in that choice.
			if !r.doubtful && (best.doubtful || agree && r.busiest() > best.busiest()) {
				best, r = r, best
			}
			others = append(others, r.keysAndTimes())
		}
		rivals = append(rivals, candidate)
	}
	best.log.say = in.log.say
	best.otherTimes = otherTimes{keys: best.traffic.Keys, readings: others}
	best.conclude(rivals, agree)
	return best.collector, best.traffic
}

// reread is like judgeTime for another candidate. The reading is nil if the input is gone, or if the column has a
// fault, which the user sees after choosing that column.
func (in *collector) reread(candidate int) (_ *timeReading, possible bool) {
	o := in.given
	if o.Reopen == nil {
		return nil, false
	}
	file, err := o.Reopen()
	if err != nil {
		return nil, false
	}
	defer file.Close()
	o.Note, o.Progress = nil, nil
	o.Times = in.times.level
	src := newSource(file, in.log.name, bufferSize)
	again, f, err := begin(src, in.log.name, o, nil)
	if err != nil {
		return nil, false
	}
	again.times.chosen = candidate
	if again.run(src, f) != nil || again.times.candidates == nil {
		return nil, false
	}
	t, err := again.finish()
	if err != nil {
		return nil, false
	}
	return again.judgeTime(t)
}

// conclude drops the times of the best reading unless they can be trusted, and tells the user. The rivals are the
// candidates that the table has not ruled out.
func (r *timeReading) conclude(rivals []timeCandidate, agree bool) {
	isRival := slices.ContainsFunc(rivals, func(c timeCandidate) bool { return c.selector == r.selector })
	switch t := r.traffic; {
	case isRival && !r.doubtful || r.needsTimes():
		agree = agree && !r.doubtful
		r.times.report(r.selector, r.times.candidates)
	default:
		timed := *r
		timed.traffic = r.keysAndTimes()
		r.times.timeline, r.times.trace, r.peak = nil, nil, placement.Peak{}
		t.Timeline, t.Trace, t.KeyBucket = nil, nil, r.keyBucket()
		if isRival {
			agree = agree && timed.agrees(r)
			r.otherTimes.readings = append(r.otherTimes.readings, timed.traffic)
		}
		if rivals != nil {
			r.log.note(fmt.Sprintf("%s: the column %s may not be the time, and is not used; if it is the time, use %s",
				r.log.name, quote(rivals[0].selector), r.times.flag(rivals[0].selector)))
		}
	}
	var flags []string
	for _, c := range rivals {
		flags = append(flags, r.times.flag(c.selector))
	}
	f := finding.Finding{Code: finding.HiddenBursts, Severity: finding.Blocker, With: strings.Join(flags, " or ")}
	if !r.needsTimes() {
		f.Without = r.times.flag(noColumn)
	}
	r.otherTimes.question = f
	if !agree {
		r.otherTimes.readings = nil
		r.log.findings = append(r.log.findings, f)
	}
}

// otherTimes holds the readings whose loads agree with the one that gives the answer.
type otherTimes struct {
	keys     *keytable.Table // of the answer, as they were counted
	readings []*traffic.Traffic
	question finding.Finding
}

// OtherTimes returns the keys of the input's traffic t with each other column that may be its time, and the blocker for a caller
// whose verdicts on them differ. The loads are known to agree. There are no readings if the keys of t have been
// rewritten since they were counted, as they are for a remainder.
func (in *Input) OtherTimes(t *traffic.Traffic) (readings []*traffic.Traffic, question finding.Finding) {
	if t.Keys != in.otherTimes.keys {
		return nil, question
	}
	return in.otherTimes.readings, in.otherTimes.question
}

// agrees reports whether two readings are alike in what verdicts depend on.
func (r *timeReading) agrees(other *timeReading) bool {
	alike := func(a, b float64) bool { return math.Abs(a-b) <= tolerance*min(a, b) }
	if r.measure() != nil || other.measure() != nil {
		return false
	}
	// The times give the peak and mean rates, unless the user has stated the peak. A reading without times gives no rate,
	// and so no wrong one.
	givesRates := r.given.Rate == 0 && !r.given.SharesOnly && other.times.timeline != nil
	sameRates := alike(r.peak.Rate, other.peak.Rate) && alike(float64(r.span), float64(other.span))
	return slices.EqualFunc(r.peak.Imbalances, other.peak.Imbalances, alike) && (sameRates || !givesRates)
}

// busiest returns a number in proportion to the load of today's busiest partition, after measure.
func (r *timeReading) busiest() float64 {
	return r.peak.Imbalances[0] * cmp.Or(r.given.Rate, r.peak.Rate)
}

// manyPartitions stands for the counts that a plan may choose. On so many, the burst of a key shows even if that key
// has a quiet partition today. A higher value would ask about bursts that no plan notices.
const manyPartitions = 100

// measure asks the planner for the peak of a reading, once.
func (r *timeReading) measure() (err error) {
	if r.peak.Imbalances != nil {
		return nil
	}
	topic := r.given.Stated.Topic()
	topic.Partitions = usualPartitions
	if len(r.given.Stated.Partitions) > 0 {
		topic.Partitions = r.given.Stated.Partitions[0]
	}
	r.peak, err = placement.PeakOf(r.keysAndTimes(), topic, r.given.Windows, manyPartitions)
	return err
}

// keysAndTimes returns the traffic without its observed partitions, which are the same in every reading.
func (r *timeReading) keysAndTimes() *traffic.Traffic {
	t := r.traffic
	return &traffic.Traffic{Keys: t.Keys, Trace: t.Trace, Timeline: t.Timeline, KeyBucket: t.KeyBucket}
}
