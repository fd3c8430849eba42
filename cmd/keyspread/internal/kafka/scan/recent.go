package scan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
)

// The limits of a scan of recent traffic.
const (
	// RecentRecords take seconds to plan, and give the load of each of 100 partitions to within 1%.
	RecentRecords = 1_000_000
	// recentBytes, before compression, take seconds on a gigabit link. They bind from 500 bytes per record.
	recentBytes = 500e6
)

// UnreadPeak: the scan leaves out a minute with Value offsets per second, and has at most Limit itself. That minute
// lies in the period that starts at Time and lasts for Duration. The Variant may be [RegularPeak].
const UnreadPeak finding.Code = "unread-peak"

// RegularPeak is the variant of [UnreadPeak] that is likely to return: it is from the last day, or another day has one too.
const RegularPeak finding.Variant = "regular"

// selectRecent is like snapshot for Options.Recent. It selects the last day of traffic, so that a plan made at night
// also fits at noon. If the day has too many records, it selects the newest ones and the busy minutes; see [survey].
func (s *scanner) selectRecent(ctx context.Context) error {
	newest, limit, total, err := s.readTail(ctx)
	unordered := fmt.Errorf("cannot find the recent records of topic %s, because timestamps are missing or out of "+
		"order; read a sample and give the peak rate, as in --sample %d --rate 1000/s", s.topic, limit)
	switch {
	case err != nil:
		return err
	case newest.IsZero() && total > limit:
		return unordered
	case newest.IsZero():
		return retry(ctx, s.client, s.snapshot)
	}
	x := &timeIndex{ctx: ctx, scanner: s}
	if next := x.at(newest.Add(clockSkew)).next; next.After(newest.Add(clockSkew)) && next.Before(s.Now) {
		newest = s.Now // The last records have old timestamps, as during a backfill.
	}
	s.result.Idle = max(0, s.Now.Sub(newest))
	s.Since = s.Now.Add(-s.result.Idle - units.Day)
	if err := retry(ctx, s.client, s.snapshot); err != nil {
		return err
	}
	// Where retention has cut into the day, only the rest of the day has all partitions.
	first := x.at(cmp.Or(s.result.CommonStart, s.Since))
	first.time = first.next.Truncate(time.Second)
	s.result.CommonStart = time.Time{}
	end := mark{time: newest.Truncate(time.Second).Add(time.Second)}
	for _, c := range s.cursors {
		end.offsets = append(end.offsets, c.End)
	}
	day := span{first, end}
	spans := []span{x.newest(day, limit)}
	if x.err == nil && spans[0].offsets() == 0 && day.offsets() > 0 {
		return unordered // For every time, the index leads to the same record from the future.
	}

	// In a compacted log, the removed offsets pile up at the times of the remaining records, and look like peaks.
	if !s.result.Assignment.Compacted && x.err == nil {
		var peak span
		var covered float64 // offsets per second in the busiest minute that is read
		if spans[0].offsets() == day.offsets() {
			peak = x.busiest(day)
			covered = peak.rate()
		} else {
			v := newSurvey(x, day, span{x.within(first, end, newest.Add(-time.Minute)), end})
			spans = v.choose(spans[0], limit)
			peak, covered = v.peak, v.covered
		}
		if len(spans) == 1 && spans[0].length() < time.Minute { // The plan then has the rate of those seconds.
			covered = float64(spans[0].offsets()) / spans[0].length().Seconds()
		}
		x.comparePeaks(covered, peak, span{x.at(time.Unix(minTimestamp, 0)), first})
	}
	s.narrow(spans)
	return x.err
}

// newest returns the end of a span, with at most limit offsets.
func (x *timeIndex) newest(day span, limit int64) span {
	return widest(limit, func(d time.Duration) span { return span{x.within(day.from, day.to, day.to.time.Add(-d)), day.to} })
}

// readTail reads the last records of each partition. It returns their latest plausible time, if any, the number of
// records that a scan may read at their size, and the number of offsets in the topic.
func (s *scanner) readTail(ctx context.Context) (newest time.Time, limit, total int64, _ error) {
	log := Log{Uncommitted: true, client: s.client, topic: s.topic, detail: s.detail}
	ranges, _, err := log.Ranges(ctx, time.Time{})
	if err != nil {
		return newest, 0, 0, err
	}
	// The last offset can be a transaction marker, so each partition gives at least two. The partitions also share
	// sizeSample offsets, for a rough mean size. That size only limits how much is read, so a small sample will do.
	const minTail, sizeSample = 2, 50
	for i, r := range ranges {
		total += r.End - r.Start
		ranges[i].Start = max(r.Start, r.End-int64(minTail+sizeSample/len(ranges)))
	}
	var records, bytes float64
	err = log.Read(ctx, ranges, func(r *kgo.Record) {
		records++
		bytes += float64(sizeOf(r))
		if t := r.Timestamp; t.After(newest) && t.Unix() > minTimestamp && t.Unix() <= s.Now.Unix()+maxDisorder {
			newest = t
		}
	})
	return newest, min(s.Recent, int64(recentBytes*max(1, records)/max(1, bytes))), total, err
}

// comparePeaks adds a finding if the busiest minute of the day, or else one before the day, is clearly above what is read.
func (x *timeIndex) comparePeaks(covered float64, peak, before span) {
	const clearly = 1.25 // A plan at the default limit of 80% has room for less.
	exceeds := func(p span) bool { return p.rate() > clearly*covered }
	regular := exceeds(peak)
	if !regular {
		if peak = x.busiest(before); !exceeds(peak) {
			return
		}
		// A backfill happens once, but a plan that is made on a Sunday must also fit the weekdays.
		apart := func(d time.Duration) mark { return x.within(before.from, before.to, peak.from.next.Add(d)) }
		regular = exceeds(x.busiest(span{before.from, apart(-units.Day / 2)})) || exceeds(x.busiest(span{apart(units.Day / 2), before.to}))
	}
	f := unread(UnreadPeak, peak)
	f.Value, f.Limit = peak.rate(), covered
	if regular {
		f.Variant = RegularPeak
	}
	x.result.Findings = append(x.result.Findings, f)
}

// unread returns a finding about a minute. That minute can have half of a burst, so the period has its neighbours as well.
func unread(code finding.Code, minute span) finding.Finding {
	return finding.Finding{Code: code, Time: minute.from.next.Add(-time.Minute).Truncate(time.Second).UTC(), Duration: 3 * time.Minute}
}

// narrow limits the cursors to spans, which are in ascending order and do not overlap.
func (s *scanner) narrow(spans []span) {
	first := spans[0]
	var unread time.Duration
	for i, p := range spans {
		s.result.Periods = append(s.result.Periods, profile.Period{Since: p.from.time.UTC(), Until: p.to.time.UTC()})
		if i == 0 {
			continue
		}
		previous := spans[i-1].to
		unread += p.from.time.Sub(previous.time)
		for j, c := range s.cursors {
			c.skipped += max(0, p.from.offsets[j]-previous.offsets[j])
			c.shifts = append(c.shifts, shift{p.from.offsets[j], unread})
		}
	}
	s.result.Since = first.from.time.UTC()
	s.offsets = 0
	for i, c := range s.cursors {
		if start := first.from.offsets[i]; start > c.Start {
			c.Start = start
			c.removedBefore = 0
			s.Since = first.from.time // Older records then get a finding.
		}
		c.blocks = nil
		for _, p := range spans {
			if start, end := max(c.Start, p.from.offsets[i]), p.to.offsets[i]; start < end {
				c.blocks = append(c.blocks, block{start, end, end - start})
			}
		}
		c.seek(c.Start)
		s.offsets += c.End - c.Start
	}
}

// A shift moves the times of a period back, so that the unread time before it does not look like silence and lower the mean rate.
type shift struct {
	from   int64 // the first offset of the period
	unread time.Duration
}

// unreadBefore returns the time that the scan has left out before an offset.
func (c *cursor) unreadBefore(offset int64) time.Duration {
	for _, s := range slices.Backward(c.shifts) {
		if offset >= s.from {
			return s.unread
		}
	}
	return 0
}
