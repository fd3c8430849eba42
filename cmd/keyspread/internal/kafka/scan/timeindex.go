package scan

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"github.com/keyspread/keyspread/bench/units"
)

// This file measures the traffic of a period by its offsets, without reading records.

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

// contains reports whether p has all records of another span.
func (p span) contains(other span) bool {
	return !other.from.next.Before(p.from.time) && !other.to.time.After(p.to.time)
}

func byRate(a, b span) int { return cmp.Compare(a.rate(), b.rate()) }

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

// minutes cuts a span into minutes, with one request for each. The last one can be shorter.
func (x *timeIndex) minutes(whole span) []span {
	const inFlight = 16 // This hides the round trips to a distant cluster. A broker still answers one request at a time.
	marks := make([]mark, 1+max(1, (whole.to.time.Sub(whole.from.time)+time.Minute-1)/time.Minute))
	var requests errgroup.Group
	requests.SetLimit(inFlight)
	ctx, cancel := context.WithCancelCause(x.ctx)
	defer cancel(nil)
	for i := range marks {
		requests.Go(func() error {
			own := timeIndex{scanner: x.scanner, ctx: ctx, err: cmp.Or(x.err, context.Cause(ctx))}
			marks[i] = own.within(whole.from, whole.to, whole.from.time.Add(time.Duration(i)*time.Minute))
			if own.err != nil {
				cancel(own.err)
			}
			return own.err
		})
	}
	x.err = cmp.Or(x.err, requests.Wait())
	var list []span
	for i, end := range marks[1:] {
		list = append(list, span{marks[i], end})
	}
	return list
}

// align moves a minute by up to another one, to where it has the highest score. A burst could otherwise be cut in two.
func (x *timeIndex) align(whole, minute span, score func(span) float64) span {
	for _, step := range []time.Duration{30 * time.Second, 15 * time.Second, 8 * time.Second, 4 * time.Second, 2 * time.Second} {
		for _, start := range []time.Time{minute.from.time.Add(-step), minute.from.time.Add(step)} {
			moved := span{x.within(whole.from, whole.to, start), x.within(whole.from, whole.to, start.Add(time.Minute))}
			if score(moved) > score(minute) {
				minute = moved
			}
		}
	}
	return minute
}

// busiest looks for the busiest minute of a span, with a fixed number of requests. It first halves the parts with the
// most offsets, which gives a day parts of about 20 minutes, and then those with the highest rate. So it finds the top
// of a daily cycle and a large burst, but can miss a burst that hardly raises the rate of its part.
func (x *timeIndex) busiest(whole span) span {
	// Each step is one request. The 64 surveys cut a day of 1,440 minutes into the parts of about 20 minutes. Five
	// refinements narrow such a part to a minute, so 32 are enough for about six candidates. More steps would find
	// smaller bursts, and delay every plan of a live topic.
	const surveys, refinements = 64, 32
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
