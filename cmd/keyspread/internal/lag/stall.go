package lag

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// A stall is a partition that has records waiting, and has stood still for longer than the group's commits explain.
type stall struct {
	partition int
	start     *Sample // since which that is so
	held      bool    // the member has read up to a transaction that has been open all that time
	reported  bool    // the consumer names the record that it keeps trying
	proved    bool    // it has lasted long enough to be a fault
	// open means that watching for longer could still prove the stall, or end it.
	open bool
	// longPoll means that the member could still be in one poll: it has not committed since, may have taken a full poll,
	// and has not exceeded the default time for one.
	longPoll bool
}

// stallStart returns the sample since which a partition has had lag and has not moved, or nil if it has no lag or
// no record left.
func (d *diagnosis) stallStart(samples []Sample, p int) (start *Sample) {
	for i := range slices.Backward(samples) {
		s := &samples[i]
		if s.Committed[p] != d.last().Committed[p] || !d.hasRecords(s, p) || s.start(p) >= s.End[p] {
			break
		}
		start = s
	}
	return start
}

// findStalls divides the partitions of a member into those that stand still and those that it works on.
func (d *diagnosis) findStalls(t *track) {
	for _, p := range t.Partitions {
		start := d.stallStart(d.calm, p)
		if d.waited(p) > 0 {
			t.stalls = append(t.stalls, stall{partition: p, start: cmp.Or(start, d.last()), reported: true})
			continue
		}
		// A table does not show when the records arrived, so a standstill since the first one is only a suspicion.
		fresh := d.Saved && start == d.last() && d.first().Committed[p] == start.Committed[p] && d.lag(start, p) > minBacklog
		if fresh {
			start = d.first()
		}
		if start == nil || start == d.last() || d.isSnapshot() {
			t.working = append(t.working, p)
			continue
		}
		length := d.since(start)
		held := start.Stable != nil && start.Stable[p] == d.last().Stable[p] && d.last().readable(p) < d.last().End[p] &&
			d.backlog(d.last(), p) <= minBacklog
		// A commit on another partition shows that the member is alive, and has left this one out. The first commit
		// does not, because its poll can have begun earlier.
		passedOver := len(t.commits) > 1 && t.commits[len(t.commits)-2].Time.After(start.Time) &&
			length > max(CommitInterval, suspectGaps*d.cycleOf(t, p))
		ordinary := suspectGaps * max(d.gap, CommitInterval, d.cycleOf(t, p))
		switch {
		case held && (length > ordinary || start == &d.calm[0]):
			// An ordinary transaction lasts for a fraction of a second, so two commit intervals settle this.
			proved := length > suspectGaps*CommitInterval
			t.stalls = append(t.stalls, stall{partition: p, start: start, held: true, proved: proved, open: !proved})
		case !d.Saved && length <= ordinary && !passedOver: // The next commit may move it.
			t.working = append(t.working, p)
		case d.hasOlderWork(t, start) && len(t.parallel()) < 2:
			// A consumer finishes a whole fetch of one partition before it turns to the next. That can take minutes.
			t.working = append(t.working, p)
			t.waiting = append(t.waiting, p)
		default:
			long := !fresh && length >= min(d.patience(), MaxCommitInterval)
			proved := long && d.exceedsCommitInterval(p, length)
			t.stalls = append(t.stalls, stall{
				// If no commit was seen, the proof takes ten minutes. Nobody should wait for that without being asked.
				partition: p, start: start, proved: proved, open: !proved && (!long || d.gap > 0),
				longPoll: !passedOver && length < pollInterval && float64(d.lag(start, p)) > d.allowance(t.Partitions),
			})
		}
	}
	slices.SortStableFunc(t.stalls, func(a, b stall) int { return a.start.Time.Compare(b.start.Time) })
}

// waited returns for how long the consumer of a partition has been trying one record. It is 0 for a short wait that
// began during the watch, because a healthy group has some of those at any moment.
func (d *diagnosis) waited(p int) time.Duration {
	wait, waits := d.last().Waits[p]
	length := d.last().Time.Sub(wait.Since)
	switch {
	case waits && wait == d.first().Waits[p]:
		return max(length, d.since(d.first()), time.Second) // The consumer's clock may be ahead.
	case waits && length >= minWait:
		return length
	}
	return 0
}

// askWaits passes on what the consumers report about their waiting records. That needs no inference from the offsets.
func (d *diagnosis) askWaits() {
	waiting := slices.DeleteFunc(d.everyPartition(), func(p int) bool { return d.waited(p) == 0 })
	if len(waiting) == 0 {
		return
	}
	slices.SortStableFunc(waiting, func(a, b int) int { return cmp.Compare(d.waited(b), d.waited(a)) })
	c := Cause{Kind: StuckPartition, Reported: true, Seconds: d.waited(waiting[0]).Seconds()}
	for _, p := range waiting {
		c.Partitions = append(c.Partitions, d.partitions[p])
	}
	switch {
	case d.waited(waiting[0]) < minWait:
		d.open = true
		c.Kind, c.Check, c.Candidates = CannotTell, ReadLog, []Kind{StuckPartition}
	case len(waiting) > max(1, len(d.Partitions)/2) && d.flow(d.first(), d.last(), d.everyPartition()...).processed == 0:
		c.Kind = GroupStopped // So many records are unlikely to have faults of their own.
	}
	d.add(c)
}

// exceedsCommitInterval reports whether a partition has stood still for too long to be waiting for its next commit.
func (d *diagnosis) exceedsCommitInterval(p int, length time.Duration) bool {
	switch {
	case d.Saved && length >= MaxCommitInterval:
		return true
	case d.gap == 0:
		return length >= MaxCommitInterval
	case d.Saved:
		// The others may have made only one commit between the tables. Their interval is then that time plus the gap,
		// which this partition exceeds only if its commit was already older than theirs.
		usual := suspectGaps*d.gap.Seconds()*d.arrivalRate(p) + d.allowance([]int{p})
		return length >= stuckGaps*d.gap && float64(d.lag(d.first(), p)) > usual
	}
	return length >= stuckGaps*d.gap
}

// hasOlderWork reports whether the member is working on records that it could have fetched before the given sample.
func (d *diagnosis) hasOlderWork(t *track, since *Sample) bool {
	// If the member has just finished those records, its work on the next partition is not committed yet.
	recently := d.last()
	if at := recently.Time.Add(-suspectGaps * max(d.gap, CommitInterval)); !d.Saved && at.After(since.Time) {
		recently = d.calmAt(at)
	}
	return slices.ContainsFunc(t.Partitions, func(p int) bool {
		older := func(s *Sample) bool { return s.Committed[p] != since.Committed[p] && d.pending([]int{p}, since, s) }
		return older(d.last()) || older(recently)
	})
}

// committedSince reports whether any offset of the group has moved after a sample.
func (d *diagnosis) committedSince(s *Sample) bool {
	return !slices.Equal(s.Committed, d.last().Committed) || !maps.Equal(s.Finished, d.last().Finished)
}
