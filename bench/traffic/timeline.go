package traffic

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
)

// This file keeps the rate of recorded traffic over time, in bounded memory. A topic must be planned for its peak and
// not for its mean. The span of an input is unknown until its end, so a timeline starts with one-second buckets and
// combines them whenever they get too many.

// maxBuckets is the usual limit on the buckets of a [Timeline]. The width is the smallest of 1s, 5s, 15s, 1m, 5m and
// so on that keeps to it.
//
// The limit keeps the seconds of half an hour and the minutes of a day. Wider buckets average a short peak away, so a
// lower limit would understate peaks, and a higher one would need more memory for hot keys.
const maxBuckets = 2_000

// A Timeline is a histogram of recorded traffic over time: it counts records and bytes in consecutive time buckets of equal
// width. It also remembers the busiest keys of each bucket. Unlike a [Trace], it needs bounded memory for any number of
// records, and still shows the peaks.
//
// The zero value is empty and ready to use. It starts with buckets of one second, and widens them to 5 s, 15 s, one minute and
// so on whenever there would be more than 2,000. The buckets are aligned to the Unix epoch, so timelines can be merged.
type Timeline struct {
	Width   int64   // the width of a bucket in seconds; if it is 0, the first record sets it to 1
	First   int64   // the first bucket starts at the Unix time First*Width, in seconds
	Records []int64 // the number of records in each bucket
	Bytes   []int64 // their total size in each bucket
	Fine    bool    // allows 11,000 buckets once they are a minute wide, so that a week keeps its minutes

	// MaxBuckets, if it is above 2,000, allows so many buckets of any width. Each takes up to [BucketBytes] of memory.
	MaxBuckets int

	hot []*hotTable // per bucket; may be shorter than Records
}

// widths lists the adaptive bucket widths in seconds. Each is a multiple of the previous one. At the last width,
// maxBuckets buckets cover all valid times. Buckets can therefore be combined without ever splitting one, and any two
// adaptive timelines can be merged.
var widths = func() []int64 {
	const minute, hour, day = 60, 3600, 86400
	list := []int64{1, 5, 15, minute, 5 * minute, 15 * minute, hour, 6 * hour, day, 7 * day}
	// Widths beyond a week only ensure that every valid time fits, so their factor is arbitrary. One bucket is held
	// back, because a span need not start at the edge of a bucket.
	for list[len(list)-1] < (MaxSecond-MinSecond)/(maxBuckets-1) {
		list = append(list, 4*list[len(list)-1])
	}
	return list
}()

// MinSecond and MaxSecond are the earliest and the latest time that a [Timeline] accepts, as Unix times in seconds. They cover
// the years 1000 to 9999.
var (
	MinSecond = time.Date(1000, 1, 1, 0, 0, 0, 0, time.UTC).Unix()
	MaxSecond = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC).Unix()
)

// Add counts a number of records, with their total size in bytes, at a Unix time in seconds from [MinSecond] to [MaxSecond].
// The times may come in any order. The caller must keep the totals within an int64.
//
// Add fails only if the buckets must be widened, and the caller has set a Width that divides none of the standard widths that
// would fit.
func (t *Timeline) Add(second, records, bytes int64) error {
	return t.AddKey(second, -1, records, bytes)
}

// AddKey is like [Timeline.Add] for records of one key, which [Timeline.HotKeys] can then report. key is an index in
// [Traffic.Keys].
func (t *Timeline) AddKey(second int64, key int, records, bytes int64) error {
	if t.Width == 0 {
		t.Width = widths[0]
	}
	at := floorDiv(second, t.Width) - t.First
	if at < 0 || at >= int64(len(t.Records)) {
		if err := t.cover(second, second); err != nil {
			return err
		}
		at = floorDiv(second, t.Width) - t.First
	}
	t.Records[at] += records
	t.Bytes[at] += bytes
	t.addHot(at, key, records, bytes)
	return nil
}

// cover extends the timeline to include the given Unix times, and widens the buckets if necessary.
func (t *Timeline) cover(from, to int64) error {
	if n := len(t.Records); n > 0 {
		from = min(from, t.First*t.Width)
		to = max(to, (t.First+int64(n)-1)*t.Width)
	}
	need := func(width int64) int64 { return floorDiv(to, width) - floorDiv(from, width) + 1 }
	const minute = 60 // the narrowest width, in seconds, for which Fine allows more buckets
	fits := func(w int64) bool {
		return need(w) <= int64(max(maxBuckets, t.MaxBuckets)) || t.Fine && w >= minute && need(w) <= maxHotBuckets
	}
	if !fits(t.Width) {
		at := slices.IndexFunc(widths, func(w int64) bool { return w%t.Width == 0 && fits(w) })
		if at < 0 {
			return fmt.Errorf("buckets of %v cannot be combined into %d buckets from %s to %s",
				seconds(t.Width), maxBuckets, timeText(from), timeText(to))
		}
		t.widen(widths[at])
	}
	// Records need not arrive in time order, as when partitions are read one after another, so the timeline can also
	// grow at its start.
	first, n := floorDiv(from, t.Width), int(need(t.Width))
	before := 0
	if len(t.Records) > 0 && first < t.First {
		before = int(t.First - first)
		t.hot = shifted(t.hot, before, n)
	}
	t.Records = shifted(t.Records, before, n)
	t.Bytes = shifted(t.Bytes, before, n)
	t.First = first
	return nil
}

func (t *Timeline) mostBuckets() int { return max(maxHotBuckets, t.MaxBuckets) }

// shifted moves the contents of list right by before positions, and pads it with zeros to length n.
func shifted[T any](list []T, before, n int) []T {
	if before == 0 {
		return append(list, make([]T, n-len(list))...)
	}
	wider := make([]T, n)
	copy(wider[before:], list)
	return wider
}

// widen combines buckets. The new width must be a multiple of the current one.
func (t *Timeline) widen(width int64) {
	if width == t.Width {
		return
	}
	first := floorDiv(t.First*t.Width, width)
	// The counts are combined in place. That is safe because a bucket never moves to a higher index. narrow keeps the
	// old width and hot keys for mergeHot.
	narrow, n := *t, 0
	for i := range t.Records {
		at := int(floorDiv((t.First+int64(i))*t.Width, width) - first)
		records, bytes := t.Records[i], t.Bytes[i]
		t.Records[i], t.Bytes[i] = 0, 0
		t.Records[at] += records
		t.Bytes[at] += bytes
		n = at + 1
	}
	t.Width = width
	t.First = first
	t.Records = t.Records[:n]
	t.Bytes = t.Bytes[:n]
	t.hot = nil
	if len(narrow.Records) <= t.mostBuckets() {
		t.mergeHot(&narrow, sameIndex)
	}
}

// Merge adds the counts of other to t, and widens the buckets of t if necessary. It fails if neither width is a multiple of
// the other, or as [Timeline.Add] does. The key indexes of both timelines must refer to the same table; see
// [Timeline.Renumber].
func (t *Timeline) Merge(other *Timeline) error {
	if len(other.Records) == 0 {
		return nil
	}
	if t.Width == 0 {
		t.Width = other.Width
	}
	width := max(t.Width, other.Width)
	if width%t.Width != 0 || width%other.Width != 0 {
		return fmt.Errorf("buckets of %v and of %v are incompatible", seconds(t.Width), seconds(other.Width))
	}
	t.widen(width)
	// Covering the whole span first settles the width, so the loop below never has to widen again.
	from := other.First * other.Width
	if err := t.cover(from, from+int64(len(other.Records)-1)*other.Width); err != nil {
		return err
	}
	for i, records := range other.Records {
		if err := t.Add((other.First+int64(i))*other.Width, records, other.Bytes[i]); err != nil {
			return err
		}
	}
	t.mergeHot(other, sameIndex)
	return nil
}

// Start returns the time at which bucket i starts, in UTC.
func (t *Timeline) Start(i int) time.Time {
	return time.Unix((t.First+int64(i))*t.Width, 0).UTC()
}

// Validate returns a [*finding.FieldError] if a field is out of range, or if the buckets together hold more than the given
// records or bytes. Pass the totals of [Traffic.Keys].
func (t *Timeline) Validate(records, bytes int64) error {
	switch {
	case t.Width < 1 || t.Width > widths[len(widths)-1]:
		return finding.Invalid("Width", "", "is %d: want 1 to %d", t.Width, widths[len(widths)-1])
	case len(t.Records) == 0 || len(t.Records) > t.mostBuckets():
		return finding.Invalid("Records", "", "has %d buckets: want 1 to %d", len(t.Records), t.mostBuckets())
	case t.First*t.Width < MinSecond-t.Width || t.Start(len(t.Records)-1).Unix() > MaxSecond:
		return finding.Invalid("First", "", "is %s: all buckets must have four-digit years", timeText(t.First*t.Width))
	}
	if err := sumUpTo("Records", t.Records, records); err != nil {
		return err
	}
	return sumUpTo("Bytes", t.Bytes, bytes)
}

// sumUpTo checks that the numbers are non-negative and sum to at most total.
func sumUpTo(name string, list []int64, total int64) error {
	// Subtracting from the total cannot overflow, whereas a sum of numbers from a damaged file could.
	left := total
	for i, n := range list {
		if n < 0 {
			return finding.Invalid(fmt.Sprintf("%s[%d]", name, i), "", "is %d: want 0 or more", n)
		}
		if n > left {
			return finding.Invalid(name, "", "add up to more than the total of %d", total)
		}
		left -= n
	}
	return nil
}

// floorDiv divides by a positive b and rounds down. Go's division rounds towards zero, which would put the seconds just
// before and just after 1970 into one bucket.
func floorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}

// seconds converts a width for an error message. It saturates, because a time.Duration holds only 292 years.
func seconds(n int64) time.Duration {
	if n > math.MaxInt64/int64(time.Second) {
		return math.MaxInt64
	}
	return time.Duration(n) * time.Second
}

func timeText(second int64) string { return time.Unix(second, 0).UTC().Format(time.RFC3339) }
