package scan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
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
// lies in the period that starts at Time and lasts for Duration.
const UnreadPeak finding.Code = "unread-peak"

// selectRecent is like snapshot for Options.Recent. It selects the last day of traffic, so that a plan made at night
// also fits at noon. If the day has too many records, it selects the newest ones and those around the busiest minute.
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
	present := func(limit int64) span {
		return widest(limit, func(d time.Duration) span { return span{x.within(first, end, end.time.Add(-d)), end} })
	}
	spans := []span{present(limit)}
	if x.err == nil && spans[0].offsets() == 0 && (span{first, end}).offsets() > 0 {
		return unordered // For every time, the index leads to the same record from the future.
	}

	// In a compacted log, the removed offsets pile up at the times of the remaining records, and look like peaks.
	if !s.result.Assignment.Compacted {
		peak := x.busiest(span{first, end})
		lastMinute := span{x.within(first, end, newest.Add(-time.Minute)), end}
		// The minutes of steady traffic differ a little, and the busiest of them is not worth half of the records. A
		// peak that this factor ignores is at most 5% above the last minute.
		const noise = 1.05
		if peak.from.next.Before(spans[0].from.time) && peak.rate() > noise*lastMinute.rate() {
			last, middle := present(limit/2), peak.from.next.Add(time.Minute/2)
			spans = []span{widest(limit/2, func(d time.Duration) span {
				return span{x.within(first, last.from, middle.Add(-d)), x.within(first, last.from, middle.Add(d))}
			}), last}
		}
		s.comparePeaks(spans[0], peak, x.busiest(span{x.at(time.Unix(minTimestamp, 0)), first}))
	}
	s.narrow(spans)
	return x.err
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

// comparePeaks adds a finding if the busiest minute of the day, or an older one, is clearly above what is read.
func (s *scanner) comparePeaks(read, recent, older span) {
	const clearly = 1.25 // A plan at the default limit of 80% has room for less.
	covered := recent.rate()
	if read.length() < time.Minute { // The plan then has the rate of those seconds.
		covered = float64(read.offsets()) / read.length().Seconds()
	}
	if older.rate() > recent.rate() {
		recent = older
	}
	if recent.rate() > clearly*covered {
		s.result.Findings = append(s.result.Findings, finding.Finding{
			Code: UnreadPeak, Value: recent.rate(), Limit: covered,
			// The search can cut a burst in two, so the period has the minutes before and after as well.
			Time: recent.from.next.Add(-time.Minute).Truncate(time.Second).UTC(), Duration: 3 * time.Minute,
		})
	}
}

// narrow limits the cursors to one span, or to two in ascending order.
func (s *scanner) narrow(spans []span) {
	first, last := spans[0], spans[len(spans)-1]
	for _, p := range spans {
		s.result.Periods = append(s.result.Periods, profile.Period{Since: p.from.time.UTC(), Until: p.to.time.UTC()})
	}
	s.result.Since = first.from.time.UTC()
	s.gap = max(0, last.from.time.Sub(first.to.time))
	s.offsets = 0
	for i, c := range s.cursors {
		if start := first.from.offsets[i]; start > c.Start {
			c.Start = start
			c.removedBefore = 0
			s.Since = first.from.time // Older records then get a finding.
		}
		c.afterGap = last.from.offsets[i]
		c.skipped = max(0, c.afterGap-first.to.offsets[i])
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

// A mark is a position in all partitions of a scan.
type mark struct {
	time    time.Time
	next    time.Time // of the first record from there on, or else equal to time
	offsets []int64   // by cursor
}

// A span is the records between two marks.
type span struct{ from, to mark }

func (p span) offsets() int64 { return sum(p.to.offsets) - sum(p.from.offsets) }

// length leaves out the silence before the first record.
func (p span) length() time.Duration { return max(time.Millisecond, p.to.time.Sub(p.from.next)) }

// rate returns the offsets per second, over at least a minute, which is the default window of a plan.
func (p span) rate() float64 { return float64(p.offsets()) / max(p.length(), time.Minute).Seconds() }

// widest returns the span for the longest duration, up to two days, with which it has at most limit offsets.
func widest(limit int64, around func(time.Duration) span) span {
	const longest = 2 * units.Day // the last day, and timestamps that are up to a day ahead
	if all := around(longest); all.offsets() <= limit {
		return all
	}
	millis := sort.Search(int(longest.Milliseconds()), func(n int) bool {
		return around(time.Duration(n+1)*time.Millisecond).offsets() > limit
	})
	return around(time.Duration(millis) * time.Millisecond)
}

// A timeIndex finds offsets by time, without reading records. After an error, it sends no more requests.
type timeIndex struct {
	*scanner
	ctx context.Context
	err error
}

func (x *timeIndex) at(t time.Time) mark {
	var listed kadm.ListedOffsets
	if x.err == nil {
		x.err = retry(x.ctx, x.client, func(ctx context.Context) (err error) {
			listed, err = x.client.Admin.ListOffsetsAfterMilli(ctx, t.UnixMilli(), x.topic)
			return cmp.Or(err, listed.Error())
		})
	}
	m := mark{time: t}
	for _, o := range listed[x.topic] {
		if next := time.UnixMilli(o.Timestamp); o.Timestamp > 0 && (m.next.IsZero() || next.Before(m.next)) {
			m.next = next
		}
	}
	m.next = cmp.Or(m.next, t)
	for _, c := range x.cursors {
		m.offsets = append(m.offsets, min(c.End, listed[x.topic][int32(c.Partition)].Offset))
	}
	return m
}

// within returns the mark for a time, but none outside first and last.
func (x *timeIndex) within(first, last mark, t time.Time) mark {
	switch {
	case !t.After(first.time):
		return first
	case !t.Before(last.time):
		return last
	}
	return x.at(t)
}

// busiest looks for the busiest minute of a span, with a fixed number of requests. It first halves the parts with the
// most offsets, which gives a day parts of about 20 minutes, and then those with the highest rate. So it finds the top
// of a daily cycle and a large burst, but can miss a burst that hardly raises the rate of its part.
func (x *timeIndex) busiest(whole span) span {
	// Each step is one request. The 64 surveys cut a day of 1,440 minutes into the parts of about 20 minutes. Five
	// refinements narrow such a part to a minute, so 32 are enough for about six candidates. More steps would find
	// smaller bursts, and delay every plan of a live topic.
	const surveys, refinements = 64, 32
	byRate := func(a, b span) int { return cmp.Compare(a.rate(), b.rate()) }
	order := func(a, b span) int { return cmp.Compare(a.offsets(), b.offsets()) }
	parts := []span{whole}
	for n := range surveys + refinements {
		if n == surveys {
			order = byRate
		}
		slices.SortStableFunc(parts, func(a, b span) int { return order(b, a) })
		i := slices.IndexFunc(parts, func(p span) bool { return p.offsets() > 0 && p.length() > time.Minute })
		if i < 0 {
			break
		}
		p := parts[i]
		middle := x.at(p.from.next.Add((p.length() / 2).Round(time.Minute)))
		parts[i].to = middle
		parts = append(parts, span{middle, p.to})
	}
	return slices.MaxFunc(parts, byRate)
}
