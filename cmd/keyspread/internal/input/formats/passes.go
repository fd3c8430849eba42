package formats

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file reads an input again if the first pass leaves a question, or has guessed wrong. Each pass has its own collector.

// mayReadAgain reports whether the columns of a table leave a question that only another pass can answer.
func (in *collector) mayReadAgain() bool {
	return in.origin.format == Parquet || in.columns.measures != nil || in.columns.weigher != nil ||
		len(in.times.candidates) > 1 || in.times.dates.guessed ||
		in.judge.canIgnoreTimes() && in.times.timeline != nil && len(in.times.timeline.Records) > 0
}

// restarted returns the options for a pass that replaces this one, and that does not repeat its remarks.
func (in *collector) restarted() Options {
	o, said := in.given, slices.Clone(in.log.notes)
	o.Progress = nil
	o.Note = func(line string) {
		if !slices.Contains(said, line) {
			in.log.note(line)
		}
	}
	return o
}

// loadInOtherOrder reads the input again after [dateColumn.disprovesGuess].
func (in *collector) loadInOtherOrder() (*Input, error) {
	o := in.restarted()
	o.dateOrder = dayFirst + monthFirst - in.times.dates.order
	return loadAgain(in.log.name, o)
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

// loadWeighted reads the input again, after a pass that has found the mean.
func (in *collector) loadWeighted(keys *keytable.Table) (*Input, error) {
	o := in.given
	// The rows of a table such as hour,key,total_ms do not say how many records there are, and so give only proportions.
	isTrace := !in.columns.reading.doubted && !in.counter.hasRowPerKey(keys) && !isRegular(keys) &&
		!totalName.MatchString(spaced(in.columns.weigher.name))
	o.asProportions = !in.counter.counts.present && !isTrace || in.columns.weigher.total == 0
	if !o.asProportions {
		o.perAmount = float64(in.counter.counts.records) / in.columns.weigher.total
	}
	return loadAgain(in.log.name, o)
}

// settleTime compares the readings of a table, of which in has made the first. It returns the pass that gives the
// answer, with its traffic and the readings that agree with it.
func (in *collector) settleTime(t *traffic.Traffic) (*collector, *traffic.Traffic, otherTimes) {
	if in.times.candidates == nil || in.times.timeline == nil {
		return in, t, otherTimes{}
	}
	best, possible := in.judge.reading(t)
	bestPass := in
	var rivals []timeCandidate
	if possible {
		rivals = append(rivals, best.timeCandidate)
	}
	var others []*traffic.Traffic
	agree := true
	for i := 1; i < len(in.times.candidates); i++ {
		candidate := in.times.candidates[i]
		isOutranked := candidate.minor && rivals != nil && !best.doubtful && !best.minor
		if isOutranked || in.counter.hasOnlyTotals(t.Keys) && !in.judge.needsTimes() {
			break
		}
		var pass *collector
		var r *timeReading
		if agree { // After a disagreement, further readings could not change the question.
			pass, r, possible = in.reread(i)
		}
		switch {
		case r == nil:
			agree = false
		case !possible:
			continue
		case rivals == nil:
			best, bestPass = r, pass
		default:
			agree = best.agrees(r)
			// Of readings that agree, the busiest is the safe one, and no name has a say in that choice.
			if !r.doubtful && (best.doubtful || agree && r.busiest() > best.busiest()) {
				best, r = r, best
				bestPass = pass
			}
			others = append(others, r.keysAndTimes())
		}
		rivals = append(rivals, candidate)
	}
	bestPass.log.say = in.log.say
	best.others = otherTimes{keys: best.traffic.Keys, readings: others}
	best.conclude(rivals, agree)
	return bestPass, best.traffic, best.others
}

// reread is like [timeJudge.reading] for another candidate. The reading is nil if the input is gone, or if the
// column has a fault, which the user sees after choosing that column.
func (in *collector) reread(candidate int) (_ *collector, _ *timeReading, possible bool) {
	o := in.given
	if o.Reopen == nil {
		return nil, nil, false
	}
	file, err := o.Reopen()
	if err != nil {
		return nil, nil, false
	}
	defer file.Close()
	o.Note, o.Progress = nil, nil
	o.Times = in.times.level
	src := newSource(file, in.log.name, bufferSize)
	again, f, err := begin(src, in.log.name, o, nil)
	if err != nil {
		return nil, nil, false
	}
	again.times.chosen = candidate
	if again.run(src, f) != nil || again.times.candidates == nil {
		return nil, nil, false
	}
	t, err := again.doubts.finish()
	if err != nil {
		return nil, nil, false
	}
	r, possible := again.judge.reading(t)
	return again, r, possible
}

// loadAgain is like [Load] for an input that has been read before.
func loadAgain(name string, o Options) (*Input, error) {
	if o.Reopen == nil {
		return nil, errNotKept
	}
	file, err := o.Reopen()
	if err != nil {
		return nil, &ReadError{Name: name, Problem: err.Error(), Err: err}
	}
	defer file.Close()
	return Load(file, name, o)
}
