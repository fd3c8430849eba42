package lag

import (
	"cmp"
	"slices"
	"time"
)

// CommitInterval is the default time between automatic commits in most clients.
const CommitInterval = 5 * time.Second

const (
	// minBacklog is the most offsets by which a partition can lag without any work to do. Clients differ in whether
	// they commit past transaction markers and aborted records.
	minBacklog = 10
	// minBacklogSeconds is the work that must be waiting. Batching delays records even for an idle consumer.
	minBacklogSeconds = 2
	// minSpan is the shortest time over which a rate is measured. Samples must be 20 times as frequent.
	minSpan = 4 * time.Second
	// maxError is the accepted uncertainty of a rate.
	maxError = 0.1
)

// Add appends a sample. While a rebalance or a crash leaves partitions without a member, the earlier assignment counts.
func (h *History) Add(s Sample) {
	if len(h.Samples) > 0 && s.assigned() < h.last().assigned() {
		s.Members = h.last().Members
		s.interrupted = true
	}
	h.Samples = append(h.Samples, s)
}

// assigned returns the number of partitions that have a member.
func (s Sample) assigned() (n int) {
	for _, a := range s.Members {
		n += len(a.Partitions)
	}
	return n
}

// HasOffsets reports whether the group has committed any offset.
func (h *History) HasOffsets() bool { return slices.Max(h.last().Committed) >= 0 }

// patience returns the time for which a partition must stand still to be called stuck. A Java consumer commits only
// between polls of 500 records, and Kafka Connect only once a minute.
func (h *History) patience() time.Duration { return max(4*h.Period, 75*time.Second) }

// Limit returns the longest time that [History.Settled] asks for.
func (h *History) Limit() time.Duration { return 2 * h.patience() }

func (h *History) last() Sample { return h.Samples[len(h.Samples)-1] }

func (h *History) elapsed() time.Duration { return h.last().Time.Sub(h.Samples[0].Time) }

// Settled reports whether the group has been watched for long enough: for its period, until each member with a backlog
// has a reliable rate, and until each partition that stands still has either moved or proved to be stuck.
func (h *History) Settled() bool {
	if elapsed := h.elapsed(); elapsed < h.Period || elapsed >= h.Limit() {
		return elapsed >= h.Period
	}
	if !h.HasOffsets() { // Its first poll may be a long one.
		return h.elapsed() >= h.patience() || slices.Max(h.last().End) == 0
	}
	for _, t := range h.tracks() {
		if len(t.suspects) > 0 || t.unclear || t.behind && !t.reliable() {
			return false
		}
	}
	return true
}

// CaughtUp reports whether the members have processed all that was there at the start, and have no new backlog.
func (h *History) CaughtUp() bool {
	return !slices.ContainsFunc(h.tracks(), func(t *track) bool {
		backlog := max(minBacklogSeconds*h.arrivalRate(t.Partitions...), float64(minBacklog+len(t.Partitions)))
		waiting := t.latest != nil && float64(h.lag(*t.latest, t.Partitions...)) > backlog
		return waiting || h.pending(t.Partitions, h.Samples[0], h.last())
	})
}

// position returns the committed offset of a partition. Without one, it returns the end at the start of the history,
// because the consumer may have begun there.
func (h *History) position(s Sample, p int) int64 {
	if s.Committed[p] < 0 {
		return h.Samples[0].End[p]
	}
	return s.Committed[p]
}

func (h *History) lag(s Sample, partitions ...int) (total int64) {
	for _, p := range partitions {
		total += max(0, s.End[p]-h.position(s, p))
	}
	return total
}

// pending reports whether records that existed at one sample were still waiting at a later one.
func (h *History) pending(partitions []int, from, to Sample) bool {
	return slices.ContainsFunc(partitions, func(p int) bool { return from.End[p]-h.position(to, p) > minBacklog })
}

// arrivalRate returns the offsets per second that the partitions have received.
func (h *History) arrivalRate(partitions ...int) float64 {
	var arrived int64
	for _, p := range partitions {
		arrived += h.last().End[p] - h.Samples[0].End[p]
	}
	return float64(arrived) / max(h.elapsed().Seconds(), 1e-9)
}

// A track is what one member did.
type track struct {
	Assignment
	latest    *Sample    // in which it last committed; nil if it has not
	intervals []interval // between its commits
	busy      []interval // in which records were always waiting
	behind    bool       // it has a backlog on partitions that are not stuck
	unclear   bool       // records were waiting at its latest commit, but too few intervals show a trend

	stuck, suspects, waiting []int // partitions that stand still
}

// An interval lasts from one commit of a member to its next. Offsets move in steps, so only this gives a true rate.
type interval struct {
	from, to Sample
	offsets  int64
}

func (i interval) duration() time.Duration { return i.to.Time.Sub(i.from.Time) }

// rateOf returns the offsets per second in the intervals, and their total length.
func rateOf(intervals []interval) (rate float64, span time.Duration) {
	var offsets int64
	for _, i := range intervals {
		offsets += i.offsets
		span += i.duration()
	}
	return float64(offsets) / max(span.Seconds(), 1e-9), span
}

// tracks returns one track for each member that the group has at the end.
func (h *History) tracks() (tracks []*track) {
	var longest time.Duration
	for _, a := range h.last().Members {
		t := h.follow(a)
		tracks = append(tracks, t)
		for _, i := range t.intervals {
			longest = max(longest, i.duration())
		}
	}
	if !h.HasOffsets() {
		return tracks
	}
	// Members that keep crashing have no intervals, but the commits of the whole group have.
	gap, commits := h.longestGap()
	onlyOnce := longest == 0 && commits > 0 && commits <= len(tracks)
	longest = max(longest, gap)
	patience := max(h.patience(), 3*longest)
	if onlyOnce { // The group works, but its polls may be very long.
		patience = h.Limit()
	}
	overloaded := slices.ContainsFunc(tracks, h.worksOnBacklog)
	for _, t := range tracks {
		h.findStalls(t, longest, patience, overloaded)
		h.findBacklog(t)
	}
	return tracks
}

// longestGap returns the longest time between two commits of any members, and the number of commits.
func (h *History) longestGap() (longest time.Duration, commits int) {
	var latest time.Time
	for i, s := range h.Samples[1:] {
		if slices.Equal(h.Samples[i].Committed, s.Committed) {
			continue
		}
		if commits > 0 {
			longest = max(longest, s.Time.Sub(latest))
		}
		latest = s.Time
		commits++
	}
	return longest, commits
}

// follow finds the commits of a member.
func (h *History) follow(a Assignment) *track {
	t := &track{Assignment: a}
	var start *Sample // the latest commit, unless the assignment has changed since
	for i := 1; i < len(h.Samples); i++ {
		before, s := h.Samples[i-1], h.Samples[i]
		if !before.has(a) || !s.has(a) || s.interrupted {
			start = nil
			continue
		}
		offsets, known := advance(before, s, a.Partitions)
		if known && offsets == 0 {
			continue
		}
		if known && start != nil {
			t.intervals = append(t.intervals, interval{from: *start, to: s, offsets: offsets})
		}
		t.latest = &s
		start = &s
	}
	return t
}

func (s Sample) has(a Assignment) bool {
	i, found := slices.BinarySearchFunc(s.Members, a.ID, func(m Assignment, id string) int { return cmp.Compare(m.ID, id) })
	return found && slices.Equal(s.Members[i].Partitions, a.Partitions)
}

// advance returns the offsets that were committed between two samples. These are unknown for the first commit of a
// partition, and after a reset.
func advance(from, to Sample, partitions []int) (offsets int64, known bool) {
	for _, p := range partitions {
		step := to.Committed[p] - from.Committed[p]
		if step < 0 || step > 0 && from.Committed[p] < 0 {
			return 0, false
		}
		offsets += step
	}
	return offsets, true
}

// stallStart returns the sample since which a partition has had a backlog and has not moved. That is the last sample
// if it has no backlog.
func (h *History) stallStart(p int) Sample {
	i := len(h.Samples) - 1
	for i > 0 && h.Samples[i-1].Committed[p] == h.last().Committed[p] && h.lag(h.Samples[i-1], p) > minBacklog {
		i--
	}
	return h.Samples[i]
}

// findStalls sorts the partitions of a member that have stood still for longer than the group's commits explain.
func (h *History) findStalls(t *track, longest, patience time.Duration, overloaded bool) {
	for _, p := range t.Partitions {
		start := h.stallStart(p)
		if h.lag(start, p) <= minBacklog {
			continue
		}
		stall := h.last().Time.Sub(start.Time)
		passedOver := slices.ContainsFunc(t.intervals, func(i interval) bool { return i.from.Time.After(start.Time) })
		unsettled := h.handovers(p, start) > 1
		switch {
		case unsettled && overloaded: // Each new member starts again with its other partitions.
			t.waiting = append(t.waiting, p)
		case unsettled && stall >= h.patience(): // Its members crash, which also makes their other commits rare.
			t.stuck = append(t.stuck, p)
		case unsettled:
			t.suspects = append(t.suspects, p)
		case stall <= 2*max(longest, CommitInterval) && !passedOver: // The next commit may move it.
		case h.hasOlderWork(t, start) && len(t.parallel()) < 2:
			// A consumer finishes a whole fetch of one partition before it turns to the next. That can take minutes.
			t.waiting = append(t.waiting, p)
		case stall >= patience:
			t.stuck = append(t.stuck, p)
		default:
			t.suspects = append(t.suspects, p)
		}
	}
	slices.SortStableFunc(t.stuck, func(a, b int) int { return h.stallStart(a).Time.Compare(h.stallStart(b).Time) })
}

// handovers returns how often a partition has changed its member since a sample.
func (h *History) handovers(p int, since Sample) (n int) {
	owner := since.owner(p)
	for _, s := range h.Samples {
		if s.Time.After(since.Time) && s.owner(p) != owner {
			owner = s.owner(p)
			n++
		}
	}
	return n
}

// owner returns the ID of the member that has a partition, or "".
func (s Sample) owner(p int) string {
	for _, a := range s.Members {
		if slices.Contains(a.Partitions, p) {
			return a.ID
		}
	}
	return ""
}

// worksOnBacklog reports whether a member has for some time advanced partitions without reaching their end.
func (h *History) worksOnBacklog(t *track) bool {
	_, span := rateOf(slices.DeleteFunc(slices.Clone(t.intervals), func(i interval) bool {
		return !slices.ContainsFunc(t.Partitions, func(p int) bool {
			return i.to.Committed[p] > i.from.Committed[p] && h.pending([]int{p}, i.from, i.to)
		})
	}))
	return span >= minSpan
}

// hasOlderWork reports whether the member is working on records that it could have fetched before the given sample.
func (h *History) hasOlderWork(t *track, since Sample) bool {
	return slices.ContainsFunc(t.Partitions, func(p int) bool {
		return h.last().Committed[p] != since.Committed[p] && h.pending([]int{p}, since, h.last())
	})
}

// parallel returns the partitions that moved in most intervals. It is empty if there are too few intervals to tell.
func (t *track) parallel() (partitions []int) {
	for _, p := range t.Partitions {
		moves := 0
		for _, i := range t.intervals {
			if i.to.Committed[p] > i.from.Committed[p] {
				moves++
			}
		}
		if moves >= 3 && 3*moves >= 2*len(t.intervals) {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// working returns the partitions whose backlog keeps the member busy.
func (t *track) working() []int {
	return slices.DeleteFunc(slices.Clone(t.Partitions), func(p int) bool {
		return slices.Contains(t.stuck, p) || slices.Contains(t.suspects, p)
	})
}

// findBacklog selects the intervals in which the member was never idle.
func (h *History) findBacklog(t *track) {
	working := t.working()
	rate, _ := rateOf(t.intervals)
	backlog := max(minBacklogSeconds*rate, float64(minBacklog+len(working)))
	for _, i := range t.intervals {
		before, after := h.lag(i.from, working...), h.lag(i.to, working...)
		// A member that fetches all there is can finish it within the interval, but has more waiting by then.
		// A single interval can seem fast by chance, so a member stays behind while its lag is above the first one.
		grows := after > before || t.behind && after > h.lag(t.intervals[0].from, working...)
		neverIdle := h.pending(working, i.from, i.to) || grows
		t.behind = neverIdle && float64(min(before, after)) > backlog
		if t.behind {
			t.busy = append(t.busy, i)
		}
	}
	if t.intervals == nil {
		backlog = max(backlog, minBacklogSeconds*h.arrivalRate(working...))
		leftOver := t.latest != nil && float64(h.lag(*t.latest, working...)) > backlog
		t.behind = leftOver || h.pending(working, h.Samples[0], h.last())
	}
	t.behind = t.behind && float64(h.lag(h.last(), working...)) > backlog
	const trend = 4 // intervals
	if !t.behind && t.latest != nil && len(t.intervals) < trend {
		t.unclear = float64(h.lag(*t.latest, working...)) > backlog
	}
}

// measured reports whether the member has shown its capacity.
func (t *track) measured() bool {
	_, span := rateOf(t.busy)
	return span >= minSpan
}

// reliable reports whether the capacity would be much the same between any two of the member's commits. It is not if
// a timer commits whole polls, which then seem to end early or late.
func (t *track) reliable() bool {
	rate, span := rateOf(t.busy)
	var ahead, most, least float64 // offsets by which the member is ahead of a constant rate
	for _, i := range t.busy {
		ahead += float64(i.offsets) - rate*i.duration().Seconds()
		most = max(most, ahead)
		least = min(least, ahead)
	}
	offsets := rate * span.Seconds()
	const poll = 500 // the default of max.poll.records
	// One poll must not use up the accepted error.
	if t.CommitsAhead && 1.5*poll > maxError*offsets {
		return false
	}
	// Two intervals can be wrong by the same amount. The mean of 400 exponential times has a deviation of 5%.
	enough := len(t.busy) > 2 && offsets >= 400
	long := maxError*span.Seconds() >= CommitInterval.Seconds()
	return t.measured() && (enough || long) && most-least <= maxError*offsets
}
