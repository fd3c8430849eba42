package lag

import (
	"cmp"
	"slices"
)

// A loss is a range of offsets that was deleted before the group had committed it.
//
// A consumer that finds its next record deleted goes on from the start or from the end of the log, as auto.offset.reset
// says. Its lag falls at once, which would look like a recovery.
type loss struct {
	partition int
	deleted   int64
	skipped   int64   // the offsets that were still there, if the consumer went on from the end
	jump      *Sample // that first showed a commit beyond the range; nil if there was none
	// proved means that the range is larger than what a member can have processed without committing it.
	proved bool
}

// findLosses compares the committed offsets with the start of the log.
func (d *diagnosis) findLosses() {
	var largest int64 // of the commits that deletion has no part in
	for i := 1; i < len(d.Samples); i++ {
		before, s := &d.Samples[i-1], &d.Samples[i]
		for p, offset := range before.Committed {
			start := s.start(p)
			// Kafka Streams deletes from its repartition topics what it has just committed. A sample reads the commit
			// before the start, so one sample can show that deletion without its commit.
			purged := s.Committed[p] == start && (i == 1 || d.Samples[i-2].start(p) <= offset)
			switch {
			case offset < 0:
			case offset >= start-markerOffsets, purged:
				largest = max(largest, s.Committed[p]-offset)
			case s.Committed[p] >= start:
				d.losses = append(d.losses, loss{partition: p, deleted: start - offset, jump: s})
			}
		}
	}
	for p, offset := range d.last().Committed {
		if deleted := d.last().start(p) - offset; offset >= 0 && deleted > markerOffsets {
			d.losses = append(d.losses, loss{partition: p, deleted: deleted})
		}
	}
	if d.losses == nil {
		return
	}
	shared := d.shortestCycle(d.everyPartition())
	stopped := d.joins() && !d.NoMembers && !slices.ContainsFunc(d.Samples, func(s Sample) bool { return len(s.Members) > 0 })
	for i := range d.losses {
		l := &d.losses[i]
		p := l.partition
		interval := shared
		if !d.joins() { // Each task can have its own.
			interval = d.shortestCycle([]int{p})
		}
		// Retention can be shorter than a commit interval. It then deletes no more than the work of one commit.
		step := max(float64(largest), d.arrivalRate(p)*cmp.Or(interval, MaxCommitInterval).Seconds())
		step = distinct*step + minBacklog
		switch {
		case stopped:
			l.proved = true
		case d.Saved: // Between two tables, a commit can pass the start by honest work. One that is still below it cannot.
			f := d.flow(d.first(), d.last(), p)
			step = distinct*f.processed + causeDeviations*f.deviation()
			l.proved = l.jump == nil && f.processed > 0 && float64(d.lag(d.last(), p)) > step
		default:
			l.proved = !d.isSnapshot() && float64(l.deleted) > step
		}
		if l.proved && l.jump != nil && float64(l.jump.Committed[p]-l.jump.start(p)) > step {
			l.skipped = l.jump.Committed[p] - l.jump.start(p)
		}
	}
}

// passedOver returns the offsets of a partition that the group went past between two samples without reading them.
func (d *diagnosis) passedOver(from, to *Sample, p int) (offsets int64) {
	for _, l := range d.losses {
		if l.partition == p && l.proved && l.jump != nil && l.jump.Time.After(from.Time) && !l.jump.Time.After(to.Time) {
			offsets += l.deleted + l.skipped
		}
	}
	return offsets
}

// wasOvertaken reports whether the start of the log has passed the committed offset of any of the partitions.
func (d *diagnosis) wasOvertaken(partitions []int) bool {
	return slices.ContainsFunc(d.losses, func(l loss) bool { return slices.Contains(partitions, l.partition) })
}

// askLosses reports the records that were deleted unread, or that may have been.
func (d *diagnosis) askLosses() {
	proved := slices.ContainsFunc(d.losses, func(l loss) bool { return l.proved })
	var c Cause
	for _, l := range d.losses {
		// Once a loss is certain, the smaller ranges are part of the same trouble.
		if !proved && d.wasRead(l) {
			continue
		}
		c.Deleted += l.deleted
		c.Skipped += l.skipped
		if p := d.partitions[l.partition]; !slices.Contains(c.Partitions, p) {
			c.Partitions = append(c.Partitions, p)
		}
	}
	switch {
	case proved:
		c.Kind = RecordsLost
	case c.Deleted > 0:
		d.open = true
		c.Kind, c.Check, c.Candidates = CannotTell, ReadLog, []Kind{RecordsLost, RareCommits}
	default:
		return
	}
	d.add(c)
}

// wasRead reports whether a consumer that keeps up explains a deleted range.
func (d *diagnosis) wasRead(l loss) bool {
	p := l.partition
	// Tables can be further apart than the retention. That says nothing if the lag is a small part of the log in both. A
	// group that keeps jumping to the end is that close to it only in one table of ten.
	isNear := func(s *Sample) bool { return 10*d.lag(s, p) > s.End[p]-s.start(p) }
	if d.Saved && d.last().start(p) > d.first().End[p] && !isNear(d.first()) && !isNear(d.last()) {
		return true
	}
	if d.partitions[p].Trend != Current {
		return false
	}
	if d.Saved { // The first table must not show a backlog.
		return l.jump != nil && d.since(d.first()) > 0 && d.timeToArrive(d.lag(d.first(), p), p) <= maxTrail
	}
	// One commit that clears the lag could also be a jump to the end, and so could a second.
	lags := func(s *Sample) bool { return d.timeToArrive(d.backlog(s, p)-minBacklog, p) > maxTrail/2 }
	return len(d.moves[p]) > 2 && !slices.ContainsFunc(d.moves[p], lags)
}
