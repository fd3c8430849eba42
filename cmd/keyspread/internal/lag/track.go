package lag

import (
	"math"
	"slices"
	"time"
)

// A track is what one member did since the last rebalance.
type track struct {
	Assignment
	// unowned means that the track stands for all the partitions without a known member. Flink commits for those.
	unowned bool
	// commits are the samples that first showed a commit. Offsets move in steps, so only the time from one commit to
	// another gives a true rate, and only the lag at a commit is free of finished work.
	commits []*Sample

	stalls  []stall // of partitions that stand still, the longest first
	working []int   // the other partitions
	waiting []int   // those of working that wait for their turn

	// These describe the working partitions.
	trend    Trend
	from, to *Sample // the period that is measured
	flow     flow    // in that period
	busy     bool    // there was a backlog at every commit of that period
	error    float64 // offsets by which flow.processed can be wrong
	sudden   bool    // the first of two tables shows no backlog, so the member can have stopped at any time since
	slow     bool    // its peers process more
	reliable bool    // the rate is within maxError
}

// follow finds the commits of a member.
func (d *diagnosis) follow(a Assignment) *track {
	t := &track{Assignment: a}
	if d.Saved && !d.isSnapshot() {
		t.commits = []*Sample{d.first(), d.last()}
		return t
	}
	for i := 1; i < len(d.calm); i++ {
		before, s := &d.calm[i-1], &d.calm[i]
		moved := func(p int) bool { return s.Committed[p] != before.Committed[p] }
		isFirst := func(p int) bool { return moved(p) && before.Committed[p] < 0 }
		switch {
		case slices.ContainsFunc(a.Partitions, isFirst): // It is unknown where the member began.
			t.commits = []*Sample{s}
		case !slices.ContainsFunc(a.Partitions, moved):
		case t.commits == nil || s.Time.Sub(t.latest().Time) >= minStep:
			t.commits = append(t.commits, s)
		}
	}
	return t
}

func (t *track) latest() *Sample { return t.commits[len(t.commits)-1] }

// allowance returns the backlog, in offsets, that partitions can have at a commit although their member keeps up.
func (d *diagnosis) allowance(partitions []int) float64 {
	markers := float64(markerOffsets * len(partitions))
	if d.isSnapshot() {
		return markers + minBacklog
	}
	rate := d.flow(d.first(), d.last(), partitions...).arrived / d.length().Seconds()
	chance := min(minBacklog, maxWaitSeconds*rate)
	return markers + max(chance, minBacklogSeconds*rate)
}

// measure finds the rates and the trend of the working partitions.
func (d *diagnosis) measure(t *track) {
	t.from, t.to = &d.calm[0], d.last()
	if len(t.commits) > 1 {
		t.from, t.to = t.commits[0], t.latest()
	}
	t.flow = d.flow(t.from, t.to, t.working...)
	switch {
	case d.isSnapshot() || len(t.commits) == 0:
		t.trend = Unclear
		waits := func(p int) bool { return float64(d.backlog(d.last(), p)) > d.allowance([]int{p}) }
		if !slices.ContainsFunc(t.working, waits) {
			t.trend = Current
		}
	case d.Saved:
		d.compareTables(t)
	default:
		d.compareCommits(t)
	}
}

// compareTables measures a member from two tables. Each was saved at some point between two commits, so its lag
// includes an unknown amount of finished work.
func (d *diagnosis) compareTables(t *track) {
	timed := d.since(d.first()) > 0
	share := func(interval time.Duration) float64 { return float64(interval) / float64(d.length()) }
	before, after := float64(d.lag(t.from, t.working...)), float64(d.lag(t.to, t.working...))
	timing, chance := share(d.commitInterval())*t.flow.processed, sureDeviations*t.flow.deviation()
	// ordinary returns the lag of a member that keeps up, and trails by so many of the usual commits.
	ordinary := func(steps time.Duration) float64 {
		return d.allowance(t.working) + share(max(steps*CommitInterval, d.commitInterval()))*t.flow.arrived
	}
	// A member may also have finished most of a poll, which is no larger than its lag or its progress.
	t.error = max(timing, min(pollRecords, max(before, after), t.flow.processed))
	t.busy = d.pending(t.working, t.from, t.to)
	t.sudden = before <= ordinary(backlogSteps)
	growth := t.flow.growth()
	holds := growth <= chance+timing
	if !timed { // The tables could be hours apart, so only the first one shows how large a step between commits is.
		holds = holds && after <= chance+d.allowance(t.working)+backlogSteps*d.largestLag(t.from)
	}
	switch {
	case !t.busy && holds && after <= ordinary(backlogSteps+1): // The table can be just before a commit.
		t.trend = Current
		t.error = timing
	case t.flow.processed == 0, slices.ContainsFunc(t.working, d.startIsUnknown):
		t.trend = Unclear
	case !t.busy && !timed: // The tables could be seconds apart, so that this is only the work of one commit.
		t.trend = Unclear
	case math.Abs(growth) > math.Hypot(chance, t.error):
		t.trend = d.direction(t)
		t.busy = true
	case timed && math.Abs(growth) <= chance:
		t.trend = Steady
	default:
		t.trend = Unclear
	}
}

// largestLag returns the lag of the member that has most.
func (d *diagnosis) largestLag(s *Sample) (most float64) {
	for _, t := range d.tracks {
		most = max(most, float64(d.lag(s, t.Partitions...)))
	}
	return most
}

// compareCommits measures a live member.
func (d *diagnosis) compareCommits(t *track) {
	allowance := d.allowance(t.working)
	start := len(t.commits)
	for start > 0 && float64(d.backlog(t.commits[start-1], t.working...)) > allowance {
		start--
	}
	run := t.commits[start:] // since the member last had no backlog
	switch {
	case len(run) == 0:
		t.trend = Current
		if t.CommitsAhead && len(t.commits) > 1 { // The last poll may still be waiting.
			t.error = d.commitError(t, t.commits)
		}
		return
	case run[len(run)-1].Time.Sub(run[0].Time) < minSpan:
		t.trend = Unclear
		return
	}
	// After a burst, the lag is higher than at the start although it falls. The later half decides then.
	later := run[(len(run)-1)/2:]
	if f := d.flow(later[0], t.to, t.working...); d.flow(run[0], t.to, t.working...).growth() > 0 &&
		-f.growth() > d.noise(t, later) {
		run = later
	}
	t.busy = true
	t.from = run[0]
	t.flow = d.flow(t.from, t.to, t.working...)
	t.error = d.commitError(t, run)
	enough := t.flow.processed >= minRecords || maxError*t.flow.span >= CommitInterval.Seconds()
	t.reliable = enough && t.error <= maxError*t.flow.processed

	growth := t.flow.growth()
	continues := growth*d.flow(later[0], t.to, t.working...).growth() > 0
	// A backlog that began during the watch must last for half of the period. It could be a short burst.
	lasts := t.to.Time.Sub(t.from.Time) >= d.Period/2
	// A slight overload needs more time to stand out from chance than a clear one. Near the limit, no more will come.
	// The factor of 1.5 is a judgement. It puts final at three quarters of History.Limit. A lower factor would end the
	// watch sooner, and miss more slight overloads.
	long, final := d.since(t.from) >= d.Period*3/2, d.since(t.from) >= d.patience()*3/2
	flat := flatDeviations * t.flow.deviation()
	step := t.flow.processed / float64(len(run)-1)
	// With rare commits, even a real backlog is only a step or two. Its member then processes far more than arrives.
	small := float64(d.backlog(t.to, t.working...)) <= backlogSteps*step+allowance &&
		t.flow.processed <= distinct*t.flow.arrived
	switch sure := math.Abs(growth) > d.noise(t, run); {
	case small && (long && growth <= flat || final && !sure):
		// The member takes all that there is, and is slow to commit it. A larger batch may take no longer.
		t.trend = Current
		t.busy = false
	case sure && continues && lasts && (growth > 0 || !small):
		t.trend = d.direction(t)
	case !sure && (long && math.Abs(growth) <= flat || final):
		t.trend = Steady
	default:
		t.trend = Unclear
	}
}

// noise returns the change in a member's lag, between the first and the last of some commits, that means nothing.
func (d *diagnosis) noise(t *track, commits []*Sample) float64 {
	f := d.flow(commits[0], commits[len(commits)-1], t.working...)
	return max(sureDeviations*f.deviation(), d.commitError(t, commits))
}

// commitError returns the offsets by which commits can misstate what a member has processed. A timer that commits only
// whole polls makes them seem to end early or late, which shows as a deviation from a constant rate.
func (d *diagnosis) commitError(t *track, commits []*Sample) float64 {
	whole := d.flow(commits[0], commits[len(commits)-1], t.working...)
	var most, least float64
	for _, s := range commits[1:] {
		f := d.flow(commits[0], s, t.working...)
		ahead := f.processed - whole.rate()*f.span
		most = max(most, ahead)
		least = min(least, ahead)
	}
	offsets := most - least
	step := whole.processed / float64(len(commits)-1)
	if len(commits) <= 3 { // Two intervals can be wrong by the same amount.
		offsets = max(offsets, min(step, CommitInterval.Seconds()*whole.rate()))
	}
	if t.CommitsAhead {
		offsets += min(step, pollRecords)
	}
	return offsets
}

// direction returns the trend of a lag that has changed. Records of two topics can differ in cost by any factor, so
// their lags must not be set off against each other.
func (d *diagnosis) direction(t *track) Trend {
	trend, sign := Grows, 1.0
	if t.flow.growth() < 0 {
		trend, sign = Shrinks, -1
	}
	for _, partitions := range d.byTopic(t.working) {
		if f := d.flow(t.from, t.to, partitions...); -sign*f.growth() > max(minBacklog, sureDeviations*f.deviation()) {
			return Unclear
		}
	}
	return trend
}

// parallel returns the partitions that moved in most intervals between commits. It is empty if there are too few
// intervals to tell.
func (t *track) parallel() (partitions []int) {
	for _, p := range t.Partitions {
		moves := 0
		for i := 1; i < len(t.commits); i++ {
			if t.commits[i].Committed[p] > t.commits[i-1].Committed[p] {
				moves++
			}
		}
		// A consumer with one thread changes partitions within at most every second interval of a long backlog. So a
		// partition must move in two thirds of the intervals, which is clearly more than half. The minimum of three
		// moves is a judgement, so that one or two intervals cannot decide.
		if moves >= 3 && 3*moves >= 2*(len(t.commits)-1) {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// longestGap returns the longest time for which records waited until the member's next commit.
func (d *diagnosis) longestGap(t *track) (longest time.Duration) {
	var waitingSince *Sample
	for i := 1; i < len(d.calm) && t.commits != nil; i++ {
		before, s := &d.calm[i-1], &d.calm[i]
		if waitingSince == nil && d.backlog(before, t.Partitions...) > int64(markerOffsets*len(t.Partitions)) {
			waitingSince = before
		}
		moved := slices.ContainsFunc(t.Partitions, func(p int) bool { return s.Committed[p] != before.Committed[p] })
		if moved && waitingSince != nil {
			longest = max(longest, s.Time.Sub(waitingSince.Time))
			waitingSince = nil
		}
	}
	// The wait for the first commit began before the watch. If that commit cleared the lag, its size shows how long ago.
	rate := d.arrivalRate(t.Partitions...)
	if t.commits != nil && rate > 0 && float64(d.backlog(t.commits[0], t.Partitions...)) <= d.allowance(t.Partitions) {
		seconds := float64(d.lag(&d.calm[0], t.Partitions...)-minBacklog) / rate
		longest = max(longest, time.Duration(min(seconds, pollInterval.Seconds())*float64(time.Second)))
	}
	return longest
}
