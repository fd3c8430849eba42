package traffic

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

type event struct{ second, records, bytes int64 }

// drawEvents draws events that lie close together or far apart.
func drawEvents(t *rapid.T) []event {
	from := rapid.Int64Range(MinSecond, MaxSecond).Draw(t, "from")
	span := rapid.SampledFrom([]int64{1, 100, 3000, 100_000, 1e7, 1e10, 1e12}).Draw(t, "span")
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) event {
		second := from + rapid.Int64Range(0, span).Draw(t, "second")
		return event{
			min(second, MaxSecond), rapid.Int64Range(0, 100).Draw(t, "records"), rapid.Int64Range(0, 9).Draw(t, "bytes"),
		}
	}), 1, 60).Draw(t, "events")
}

// referenceTimeline builds the expected timeline by brute force.
func referenceTimeline(events []event) *Timeline {
	var seconds []int64
	for _, e := range events {
		seconds = append(seconds, e.second)
	}
	from, to := slices.Min(seconds), slices.Max(seconds)
	for _, width := range widths {
		first := floorDiv(from, width)
		n := floorDiv(to, width) - first + 1
		if n > maxBuckets {
			continue
		}
		t := &Timeline{Width: width, First: first, Records: make([]int64, n), Bytes: make([]int64, n)}
		for _, e := range events {
			t.Records[floorDiv(e.second, width)-first] += e.records
			t.Bytes[floorDiv(e.second, width)-first] += e.bytes
		}
		return t
	}
	panic("no bucket width covers the events")
}

func timelineOf(t *rapid.T, events []event) *Timeline {
	line := &Timeline{}
	for _, e := range events {
		if err := line.Add(e.second, e.records, e.bytes); err != nil {
			t.Fatal(err)
		}
	}
	return line
}

// TestTimeline checks that the narrowest valid width is chosen, regardless of how events are
// ordered or merged.
func TestTimeline(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		events := drawEvents(t)
		want := referenceTimeline(events)
		if diff := cmp.Diff(want, timelineOf(t, events), cmpopts.IgnoreUnexported(Timeline{}), cmp.Comparer(slices.Equal[[]int64])); diff != "" {
			t.Fatalf("added (-want +got):\n%s", diff)
		}
		cut := rapid.IntRange(0, len(events)).Draw(t, "cut")
		cut2 := rapid.IntRange(cut, len(events)).Draw(t, "second cut")
		a, b, c := timelineOf(t, events[:cut]), timelineOf(t, events[cut:cut2]), timelineOf(t, events[cut2:])
		merge := func(into *Timeline, others ...*Timeline) *Timeline {
			into = into.clone()
			for _, other := range others {
				if err := into.Merge(other); err != nil {
					t.Fatal(err)
				}
			}
			return into
		}
		for name, got := range map[string]*Timeline{
			"(a b) c": merge(a, b, c), "a (b c)": merge(a, merge(b, c)), "c (b a)": merge(c, merge(b, a)),
			"merged into an empty timeline": merge(&Timeline{}, c, a, b),
		} {
			if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(Timeline{}), cmp.Comparer(slices.Equal[[]int64])); diff != "" {
				t.Fatalf("merged as %s (-want +got):\n%s", name, diff)
			}
		}
	})
}

func TestIncompatibleTimelines(t *testing.T) {
	line := &Timeline{Width: 7, First: 1, Records: []int64{3}, Bytes: []int64{0}}
	if err := line.Merge(&Timeline{Width: 5, Records: []int64{1}, Bytes: []int64{0}}); err == nil {
		t.Error("Merge accepted 5s buckets into 7s buckets")
	}
}

func (t *Timeline) clone() *Timeline {
	c := *t
	c.Records, c.Bytes = slices.Clone(t.Records), slices.Clone(t.Bytes)
	return &c
}
