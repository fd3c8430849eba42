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
	// points are the moments at which the lag of all its partitions is known. They are the commits, unless the partitions
	// are committed at different times. In that case, cycle is the time in which each has its commit.
	points []*Sample
	cycle  time.Duration

	stalls  []stall // of partitions that stand still, the longest first
	working []int   // the other partitions
	waiting []int   // those of working that wait for their turn

	// These describe the working partitions.
	trend    Trend
	from, to *Sample // the period that is measured
	flow     flow    // in that period
	busy     bool    // there was a backlog at every commit of that period
	error    float64 // offsets by which flow.processed can be wrong
	sudden   bool    // the first of two tables proves no backlog, so the member can have stopped at any time since
	slow     bool    // its peers process more
	reliable bool    // the rate is within maxError
}

// reportsWait reports whether the member keeps trying a record. Its other records on that partition are then partly held
// up and partly worked on, so its rates show neither an overload nor a capacity.
func (t *track) reportsWait() bool {
	return slices.ContainsFunc(t.stalls, func(s stall) bool { return s.reported })
}

// allowance returns the backlog, in offsets, that partitions can have at a commit although their member keeps up.
func (d *diagnosis) allowance(partitions []int) float64 {
	markers := float64(markerOffsets * len(partitions))
	if d.isSnapshot() {
		return markers + minBacklog
	}
	rate := arrivals(d.first(), d.last(), partitions) / d.length().Seconds()
	chance := min(minBacklog, maxWaitSeconds*rate)
	return markers + max(chance, minBacklogSeconds*rate)
}

// measure finds the rates and the trend of the working partitions.
func (d *diagnosis) measure(t *track) {
	t.from, t.to = &d.calm[0], d.last()
	if len(t.points) > 1 {
		t.from, t.to = t.points[0], t.points[len(t.points)-1]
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
//
// A member without a backlog always commits the end of the log. If it commits once a minute, its lag is anything from
// 0 to a minute of traffic, so a change in that lag is no trend. But its new commit is then beyond the end in the first
// table, and its lag is no larger than the step from the old commit to the new one.
func (d *diagnosis) compareTables(t *track) {
	timed := d.since(d.first()) > 0
	share := func(interval time.Duration) float64 { return float64(interval) / float64(d.length()) }
	before, after := float64(d.lag(t.from, t.working...)), float64(d.lag(t.to, t.working...))
	timing, chance := share(d.commitInterval())*t.flow.processed, sureDeviations*t.flow.deviation()
	// ordinary returns the lag of a member that keeps up, and trails by so many of the usual commits.
	ordinary := func(steps time.Duration) float64 {
		return d.allowance(t.working) + share(min(max(steps*CommitInterval, d.commitInterval()), maxTrail))*t.flow.arrived
	}
	// exceedsStep reports whether a table shows a lag that no commit interval explains.
	exceedsStep := func(s *Sample) bool {
		return slices.ContainsFunc(t.working, func(p int) bool {
			f := d.flow(t.from, t.to, p)
			step := f.processed
			if timed {
				step = min(step, share(MaxCommitInterval)*max(f.arrived, f.processed))
			}
			excess := float64(d.lag(s, p)) - step
			return f.processed > 0 && excess > d.allowance([]int{p})+causeDeviations*f.deviation()
		})
	}
	// A member may also have finished most of a poll, which is no larger than its lag or its progress.
	t.error = max(timing, min(pollRecords, max(before, after), t.flow.processed))
	t.busy = exceedsStep(t.from)
	t.sudden = !t.busy || before <= ordinary(backlogSteps)
	growth := t.flow.growth()
	holds := growth <= chance+timing && after <= ordinary(backlogSteps+1) // The table can be just before a commit.
	if !timed {
		// The tables could be hours apart, so only the first one shows how large a step between commits is. And an
		// overload of maxError all that time would have left twice the lag that passes here.
		holds = holds && after <= chance+d.allowance(t.working)+backlogSteps*d.largestLag(t.from) &&
			after <= d.allowance(t.working)+maxError/2*t.flow.arrived
	}
	changed := math.Abs(growth) > math.Hypot(chance, t.error) && t.flow.standsOut()
	switch {
	case holds && !d.pending(t.working, t.from, t.to):
		t.trend = Current
		t.error = timing
	case t.flow.processed == 0, slices.ContainsFunc(t.working, d.startIsUnknown):
		t.trend = Unclear
	case changed && (t.busy || timed && growth > 0 && exceedsStep(t.to)):
		t.trend = d.direction(t)
		t.busy = true
	case t.busy && timed && math.Abs(growth) <= chance:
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
	start := len(t.points)
	for start > 0 && float64(d.backlog(t.points[start-1], t.working...)) > allowance {
		start--
		// The commit that jumps over deleted records includes an unknown amount of work on them.
		jumped := func(p int) bool { return d.passedOver(t.points[start-1], t.points[start], p) > 0 }
		if start > 0 && slices.ContainsFunc(t.working, jumped) {
			break
		}
	}
	run := t.points[start:] // since the member last had no backlog, or lost records
	switch {
	case len(run) == 0:
		t.trend = Current
		if t.CommitsAhead && len(t.points) > 1 { // The last poll may still be waiting.
			t.error = d.commitError(t, t.points)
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
	if t.cycle > 0 { // The points are interpolated, and the member may have given a whole cycle to one partition.
		t.error += t.cycle.Seconds() * t.flow.rate() / 2
	}
	enough := t.flow.processed >= minRecords || maxError*t.flow.span >= CommitInterval.Seconds()
	t.reliable = enough && t.error <= maxError*t.flow.processed

	growth := t.flow.growth()
	continues := growth*d.flow(later[0], t.to, t.working...).growth() > 0
	// A backlog that began during the watch must last for half of the period. It could be a short burst.
	lasts := t.to.Time.Sub(t.from.Time) >= d.Period/2
	// A slight overload needs more time to stand out from chance than a clear one. Near the limit, no more will come.
	// The factor of 1.5 puts final at three quarters of History.Limit. A lower factor would end the watch sooner, and
	// miss more slight overloads.
	long, final := d.since(t.from) >= d.Period*3/2, d.since(t.from) >= d.patience()*3/2
	flat := flatDeviations * t.flow.deviation()
	step := t.flow.processed / float64(len(run)-1)
	// With rare commits, even a real backlog is only a step or two. Its member then processes far more than arrives.
	backlog := float64(d.backlog(t.to, t.working...))
	small := backlog <= backlogSteps*step+allowance && t.flow.processed <= distinct*t.flow.arrived
	// But a step can be ten minutes. So a long backlog needs rates that exclude an overload, and that no deletion has
	// flattered.
	harmless := backlog <= maxTrail.Seconds()*t.flow.rate() ||
		growth+t.error+causeDeviations*t.flow.deviation() < maxError*t.flow.processed && !d.wasOvertaken(t.working)
	switch sure := math.Abs(growth) > d.noise(t, run) && t.flow.standsOut(); {
	case small && harmless && (long && growth <= flat || final && !sure):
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
	// A producer that sends a batch every 10 s makes the lag rise and fall by that batch.
	var most, least float64
	for i := range d.calm {
		if s := &d.calm[i]; s.Time.After(commits[0].Time) && s.Time.Before(commits[len(commits)-1].Time) {
			ahead := arrivals(commits[0], s, t.working) - f.arrivalRate()*s.Time.Sub(commits[0].Time).Seconds()
			most, least = max(most, ahead), min(least, ahead)
		}
	}
	return max(sureDeviations*f.deviation(), d.commitError(t, commits), most-least)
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
			if t.commits[i].progress(p) > t.commits[i-1].progress(p) {
				moves++
			}
		}
		// A consumer with one thread changes partitions within at most every second interval of a long backlog. So a
		// partition must move in two thirds of the intervals, which is clearly more than half. It must also move at
		// least three times, so that one or two intervals cannot decide.
		if moves >= 3 && 3*moves >= 2*(len(t.commits)-1) {
			partitions = append(partitions, p)
		}
	}
	return partitions
}
