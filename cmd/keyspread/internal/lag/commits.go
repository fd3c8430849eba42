package lag

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"time"
)

// This file finds the moments at which offsets can be trusted, and how far apart those are.

// findMoves finds the commits of each partition. A commit that repeats the progress is invisible.
func (d *diagnosis) findMoves() {
	d.moves = make([][]*Sample, len(d.Partitions))
	for i := 1; i < len(d.calm); i++ {
		for p := range d.Partitions {
			if d.calm[i].progress(p) != d.calm[i-1].progress(p) {
				d.moves[p] = append(d.moves[p], &d.calm[i])
			}
		}
	}
}

// follow finds the commits of a member, or of the partitions without one.
func (d *diagnosis) follow(a Assignment, unowned bool) *track {
	t := &track{Assignment: a, unowned: unowned}
	if d.Saved && !d.isSnapshot() {
		t.commits = []*Sample{d.first(), d.last()}
		t.points = t.commits
		return t
	}
	var latest *Sample
	closest := time.Duration(math.MaxInt64) // between two commits, of whichever partitions
	for i := 1; i < len(d.calm); i++ {
		before, s := &d.calm[i-1], &d.calm[i]
		moved := func(p int) bool { return s.progress(p) != before.progress(p) }
		isFirst := func(p int) bool { return moved(p) && before.Committed[p] < 0 }
		switch {
		case !slices.ContainsFunc(a.Partitions, moved):
			continue
		case slices.ContainsFunc(a.Partitions, isFirst): // It is unknown where the member began.
			t.commits = []*Sample{s}
		case t.commits == nil || s.Time.Sub(t.commits[len(t.commits)-1].Time) >= minStep:
			t.commits = append(t.commits, s)
		}
		if latest != nil {
			closest = min(closest, s.Time.Sub(latest.Time))
		}
		latest = s
	}
	t.points = t.commits
	// Two tasks that commit in turn are at most half a cycle apart. The commits of one consumer are a whole cycle
	// apart, give or take a poll. Until a partition has its second commit, the cycle can be of any length. Partitions
	// without a member can belong to any number of tasks, even if those have so far committed at the same moment.
	cycle := d.shortestCycle(a.Partitions)
	if cycle >= minStep && (unowned || closest < cycle*3/4) || cycle == 0 && closest <= d.since(&d.calm[0]) {
		t.cycle = cmp.Or(cycle, d.since(&d.calm[0]))
		t.points = d.align(t)
	}
	return t
}

// shortestCycle returns the shortest time between two commits of the same partition, or 0 if none had two.
func (d *diagnosis) shortestCycle(partitions []int) (shortest time.Duration) {
	for _, p := range partitions {
		for i := 1; i < len(d.moves[p]); i++ {
			cycle := d.moves[p][i].Time.Sub(d.moves[p][i-1].Time)
			shortest = min(cmp.Or(shortest, cycle), cycle)
		}
	}
	return shortest
}

// cycleOf returns the time between two commits of a partition, or 0 if its member commits all its partitions at once.
// Tasks that have not joined the group can each have another.
func (d *diagnosis) cycleOf(t *track, p int) time.Duration {
	switch moves := d.moves[p]; {
	case !t.unowned || t.cycle == 0 || len(moves) == 0:
		return t.cycle
	case len(moves) == 1:
		return max(t.cycle, d.timeToArrive(d.position(moves[0], p)-d.position(&d.calm[0], p), p))
	}
	return d.shortestCycle([]int{p})
}

// align returns the points of a track whose partitions are committed at different times.
//
// Take two tasks that commit once a minute, one a second after the other. At the commit of the first, the lag of the
// second includes 59 s of finished work, and so no sample shows the lag of both. Each partition is therefore measured
// at its own commits, and a point has the lag of each partition, interpolated between two of those commits.
func (d *diagnosis) align(t *track) (points []*Sample) {
	hasBacklog := func(p int) bool {
		n := len(d.moves[p])
		return n > 0 && float64(d.backlog(d.moves[p][n-1], p)) > d.allowance(t.Partitions)
	}
	trusted := map[int][]*Sample{}
	from, to := t.commits[0].Time, d.last().Time // Between these, each partition has a trusted sample on both sides.
	for _, p := range t.Partitions {
		samples := d.trusted(p, d.cycleOf(t, p))
		// Without a backlog elsewhere, this partition is not waiting for its turn. Its task may commit more rarely.
		if t.unowned && d.moves[p] == nil && !slices.ContainsFunc(t.Partitions, hasBacklog) {
			samples = nil
		}
		if samples != nil {
			trusted[p] = samples
		}
		switch {
		case d.arrived(p) <= minBacklog && d.lag(d.last(), p) <= minBacklog:
			// A partition that got a single record must not cut the period short for the others.
		case samples == nil:
			to = from
		default:
			from = slices.MaxFunc([]time.Time{from, samples[0].Time}, time.Time.Compare)
			to = slices.MinFunc([]time.Time{to, samples[len(samples)-1].Time}, time.Time.Compare)
		}
	}
	span := max(0, to.Sub(from))
	steps := time.Duration(math.Ceil(float64(span) / float64(t.cycle) / distinct)) // Timers are not exact.
	for i := range steps + 1 {
		point := *d.calmAt(from.Add(span / max(1, steps) * i))
		point.Committed = slices.Clone(point.Committed)
		for p, samples := range trusted {
			point.Committed[p] = max(0, point.readable(p)-d.backlogAt(samples, point.Time, p)-point.Finished[p])
		}
		points = append(points, &point)
	}
	return points
}

// trusted returns the samples that show where the consumer of a partition really is. Those are its commits, and the
// samples after which it had the time for a commit and made none, as when a partition waits for its turn.
func (d *diagnosis) trusted(p int, cycle time.Duration) (samples []*Sample) {
	next := d.moves[p]
	for i := range d.calm {
		s, until := &d.calm[i], d.last()
		if len(next) > 0 {
			until = next[0]
		}
		if len(next) > 0 && s == until {
			samples, next = append(samples, s), next[1:]
		} else if s.Committed[p] >= 0 && until.Time.Sub(s.Time).Seconds() > distinct*cycle.Seconds() {
			samples = append(samples, s)
		}
	}
	return samples
}

// backlogAt interpolates the backlog of a partition between samples. Outside them, the nearest one applies.
func (d *diagnosis) backlogAt(samples []*Sample, at time.Time, p int) int64 {
	i := sort.Search(len(samples)-1, func(i int) bool { return !samples[i].Time.Before(at) })
	a, b := samples[max(0, i-1)], samples[i]
	if a == b || !at.Before(b.Time) {
		return d.backlog(b, p)
	}
	part := at.Sub(a.Time).Seconds() / b.Time.Sub(a.Time).Seconds()
	return d.backlog(a, p) + int64(math.Round(part*float64(d.backlog(b, p)-d.backlog(a, p))))
}

// calmAt returns the first calm sample that is not before a time, or else the last one.
func (d *diagnosis) calmAt(at time.Time) *Sample {
	return &d.calm[sort.Search(len(d.calm)-1, func(i int) bool { return !d.calm[i].Time.Before(at) })]
}

// arrived returns the offsets that a partition has received in the whole history.
func (d *diagnosis) arrived(p int) int64 { return d.last().End[p] - d.first().End[p] }

// timeToArrive returns the time in which a partition receives so many offsets, up to MaxCommitInterval.
func (d *diagnosis) timeToArrive(offsets int64, p int) time.Duration {
	seconds := float64(offsets) / float64(max(1, d.arrived(p))) * d.length().Seconds()
	return time.Duration(min(seconds, MaxCommitInterval.Seconds()) * float64(time.Second))
}

// commitGap returns the time that the members have shown to need for a commit, or 0 if there was no commit. The members
// of a group run the same program, so that is what a partition which has not moved can be held to.
func (d *diagnosis) commitGap() (gap time.Duration) {
	repeated := d.shortestCycle(d.everyPartition()) > 0
	var estimates []float64
	for p, moves := range d.moves {
		if len(moves) == 0 {
			continue
		}
		step := d.lag(&d.calm[0], p)
		switch cleared := float64(d.backlog(moves[0], p)) <= d.allowance([]int{p}); {
		case d.Saved: // The commit in a table is no older than its lag.
			step = max(step, d.lag(d.last(), p))
		case cleared: // The wait for this commit began before the watch, and the lag at the start shows how long before.
			gap = max(gap, d.timeToArrive(step-minBacklog, p))
			fallthrough
		default:
			step = d.position(moves[0], p) - d.position(&d.calm[0], p)
		}
		estimates = append(estimates, float64(d.timeToArrive(step, p)))
	}
	if estimates == nil {
		return 0
	}
	if !repeated { // No interval was seen, so only the size of the commits hints at it.
		gap = max(gap, time.Duration(median(estimates)))
	}
	for _, t := range d.tracks {
		gap = max(gap, t.cycle, d.longestWait(t))
	}
	return max(gap, minStep)
}

// longestWait returns the longest time for which records were seen to wait until the member's next commit.
func (d *diagnosis) longestWait(t *track) (longest time.Duration) {
	var waitingSince *Sample
	for i := 1; i < len(d.calm) && !d.Saved; i++ {
		before, s := &d.calm[i-1], &d.calm[i]
		if waitingSince == nil && d.backlog(before, t.Partitions...) > int64(markerOffsets*len(t.Partitions)) {
			waitingSince = before
		}
		moved := slices.ContainsFunc(t.Partitions, func(p int) bool { return s.progress(p) != before.progress(p) })
		if moved && waitingSince != nil {
			longest = max(longest, s.Time.Sub(waitingSince.Time))
			waitingSince = nil
		}
	}
	return longest
}
