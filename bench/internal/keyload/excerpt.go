package keyload

import (
	"cmp"
	"slices"

	"github.com/keyspread/keyspread/bench/traffic"
)

// Excerpt returns a shorter trace that has the busiest windows, for a search that sends every record through a router again
// and again. It has the topic's peak, and then the windows with the largest keys, until it has about so many rows. It returns
// false if that would not halve the trace.
//
// Each window comes with one before it, in which a router can settle, and half of one after it. The time between those periods
// is removed, because a router accepts a burst after a pause.
func (t *Traffic) Excerpt(rows int) (_ Sample, shorter bool) {
	const fewest = 3 // The topic, its steady keys and its largest key can each have another peak.
	windows := slices.Clone(t.Windows)
	if len(windows) > 2 {
		slices.SortStableFunc(windows[2:], func(a, b *Window) int { return cmp.Compare(t.largestIn(b), t.largestIn(a)) })
	}
	var periods []Span
	for i, w := range windows {
		if rows <= 0 && i >= fewest {
			break
		}
		end := t.Rows[w.to-1].Time
		p := Span{from: t.firstFrom(end - 2*t.Width), to: t.firstFrom(end + t.Width/2 + 1)}
		periods = append(periods, p)
		rows -= p.to - p.from
	}
	slices.SortFunc(periods, func(a, b Span) int { return a.from - b.from })
	var length, end int
	for i, p := range periods { // They can overlap.
		periods[i].from = min(max(p.from, end), p.to)
		length += p.to - periods[i].from
		end = max(end, p.to)
	}
	if 2*length > len(t.Rows) {
		return Sample{}, false
	}

	s := t.Sample
	s.Rows, s.Partial, s.memo = make(traffic.Trace, 0, length), true, new(memo)
	var removed int64 // in ns
	end = periods[0].from
	for _, p := range periods {
		if p.from > end {
			removed += t.Rows[p.from].Time - t.Rows[end].Time
		}
		for _, row := range t.Rows[p.from:p.to] {
			row.Time -= removed
			s.Rows = append(s.Rows, row)
		}
		end = max(end, p.to)
	}
	return s, true
}
