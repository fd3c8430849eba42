package profile

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"
)

// MaxBuckets is how many buckets a [Timeline] has at most, unless their width was
// asked for; then it is MaxFixedBuckets.
const (
	MaxBuckets      = 2_000
	MaxFixedBuckets = 1_000_000
)

// A Timeline says when records were written: how many, and of how many bytes, in
// each of consecutive buckets of equal width. Buckets begin at multiples of their
// width since 1970-01-01T00:00:00Z, so that those of several timelines fit. The zero
// value has no records.
type Timeline struct {
	Width   int64   // of a bucket, in seconds; 0 as long as there is none
	First   int64   // number of the first bucket: it begins First*Width seconds after 1970-01-01T00:00:00Z
	Records []int64 // of each bucket
	Bytes   []int64 // of each bucket
	Fixed   bool    // the width was asked for, so that buckets never become wider
}

// widths are those that buckets take by themselves, in seconds: each is a multiple
// of the one before, so that buckets can be joined. The last has all times within
// MaxBuckets.
var widths = func() []int64 {
	const minute, hour, day = 60, 3600, 86400
	list := []int64{1, 5, 15, minute, 5 * minute, 15 * minute, hour, 6 * hour, day, 7 * day}
	for list[len(list)-1] < (MaxSecond-MinSecond)/(MaxBuckets-1) {
		list = append(list, 4*list[len(list)-1])
	}
	return list
}()

// Times that are read, in seconds since 1970: those of four digits for the year.
var (
	MinSecond = time.Date(1000, 1, 1, 0, 0, 0, 0, time.UTC).Unix()
	MaxSecond = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC).Unix()
)

// ErrBucketWidth is the error of times that were counted in wider buckets than are asked for.
var ErrBucketWidth = errors.New("choose a multiple")

// NewTimeline returns an empty timeline whose buckets have a width of whole
// seconds, or, if that is 0, of 1 s, 5 s, 15 s, 1 min, 5 min, 15 min, 1 h, 6 h, 1 day,
// 7 days, 28 days, …: the least of these with which it has up to [MaxBuckets].
func NewTimeline(width time.Duration) (*Timeline, error) {
	if width == 0 {
		return &Timeline{}, nil
	}
	if most := seconds(widths[len(widths)-1]); width < time.Second || width%time.Second != 0 || width > most {
		return nil, fmt.Errorf("a bucket of %v: want whole seconds, from 1s to %v", width, most)
	}
	return &Timeline{Width: int64(width / time.Second), Fixed: true}, nil
}

// Add counts records at a second since 1970-01-01T00:00:00Z, in any order; the year
// must have four digits. The error says that there would be too many buckets of a
// fixed width. Totals must not exceed the range of int64.
func (t *Timeline) Add(second, records, bytes int64) error {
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
	return nil
}

// cover makes sure that there are buckets from one second to another, wider ones if
// need be.
func (t *Timeline) cover(from, to int64) error {
	if n := len(t.Records); n > 0 {
		from, to = min(from, t.First*t.Width), max(to, (t.First+int64(n)-1)*t.Width)
	}
	need := func(width int64) int64 { return floorDiv(to, width) - floorDiv(from, width) + 1 }
	switch {
	case t.Fixed && need(t.Width) > MaxFixedBuckets:
		return fmt.Errorf("from %s to %s are %d buckets of %v: at most %d are kept, so choose wider ones",
			timeText(from), timeText(to), need(t.Width), seconds(t.Width), MaxFixedBuckets)
	case !t.Fixed && need(t.Width) > MaxBuckets:
		at := slices.IndexFunc(widths, func(w int64) bool { return w%t.Width == 0 && need(w) <= MaxBuckets })
		if at < 0 {
			return fmt.Errorf("buckets of %v cannot be joined to up to %d from %s to %s: choose the width of buckets", seconds(t.Width), MaxBuckets, timeText(from), timeText(to))
		}
		t.widen(widths[at])
	}
	first, n := floorDiv(from, t.Width), int(need(t.Width))
	switch before := int(t.First - first); {
	case len(t.Records) == 0:
		t.Records, t.Bytes = make([]int64, n), make([]int64, n)
	case before > 0:
		t.Records, t.Bytes = shifted(t.Records, before, n), shifted(t.Bytes, before, n)
	default:
		t.Records, t.Bytes = shifted(t.Records, 0, n), shifted(t.Bytes, 0, n)
	}
	t.First = first
	return nil
}

// shifted returns a list of n numbers, those of the list from index before on.
func shifted(list []int64, before, n int) []int64 {
	if before == 0 {
		return append(list, make([]int64, n-len(list))...)
	}
	wider := make([]int64, n)
	copy(wider[before:], list)
	return wider
}

// widen joins buckets to wider ones, whose width is a multiple.
func (t *Timeline) widen(width int64) {
	if width == t.Width {
		return
	}
	first := floorDiv(t.First*t.Width, width)
	n := 0
	for i := range t.Records {
		at := int(floorDiv((t.First+int64(i))*t.Width, width) - first)
		records, bytes := t.Records[i], t.Bytes[i]
		t.Records[i], t.Bytes[i] = 0, 0
		t.Records[at] += records
		t.Bytes[at] += bytes
		n = at + 1
	}
	t.Width, t.First, t.Records, t.Bytes = width, first, t.Records[:n], t.Bytes[:n]
}

// Merge adds the records of another timeline, which is left as it is. Buckets
// become as wide as the wider ones, or wider: then as wide as adding all records to
// one timeline would make them. The error says that they do not fit into each
// other, or into those of a fixed width.
func (t *Timeline) Merge(other *Timeline) error {
	if len(other.Records) == 0 {
		return nil
	}
	if t.Width == 0 {
		t.Width = other.Width
	}
	width := t.Width
	if t.Fixed {
		if width%other.Width != 0 {
			return fmt.Errorf("buckets of %v do not fit into buckets of %v: %w", seconds(other.Width), seconds(width), ErrBucketWidth)
		}
	} else if width = joint(t.Width, other.Width); width == 0 {
		return fmt.Errorf("buckets of %v and of %v do not fit into each other: choose the width of buckets", seconds(t.Width), seconds(other.Width))
	}
	t.widen(width)
	from := other.First * other.Width
	if err := t.cover(from, from+int64(len(other.Records)-1)*other.Width); err != nil {
		return err
	}
	for i, records := range other.Records {
		if err := t.Add((other.First+int64(i))*other.Width, records, other.Bytes[i]); err != nil {
			return err
		}
	}
	return nil
}

// joint returns the width to which buckets of two widths can be joined, 0 if there
// is none.
func joint(a, b int64) int64 {
	a, b = max(a, b), min(a, b)
	if a%b == 0 {
		return a
	}
	at := slices.IndexFunc(widths, func(w int64) bool { return w%a == 0 && w%b == 0 })
	if at < 0 {
		return 0
	}
	return widths[at]
}

// Start returns when the i'th bucket begins.
func (t *Timeline) Start(i int) time.Time {
	return time.Unix((t.First+int64(i))*t.Width, 0).UTC()
}

// check returns what is wrong with a timeline that was read from a file of so many
// records and bytes.
func (t *Timeline) check(records, bytes int64) error {
	switch {
	case t.Width < 1 || t.Width > widths[len(widths)-1]:
		return fmt.Errorf("bucketSeconds is %d: want 1 to %d", t.Width, widths[len(widths)-1])
	case len(t.Records) == 0 || len(t.Records) > MaxFixedBuckets:
		return fmt.Errorf("records has %d buckets: want 1 to %d", len(t.Records), MaxFixedBuckets)
	case len(t.Bytes) != len(t.Records):
		return fmt.Errorf("bytes has %d buckets, records %d", len(t.Bytes), len(t.Records))
	case t.First*t.Width < MinSecond-t.Width || t.Start(len(t.Records)-1).Unix() > MaxSecond:
		return fmt.Errorf("start is %s: want a year of four digits, up to the last bucket", timeText(t.First*t.Width))
	}
	if err := sumUpTo("records", t.Records, records); err != nil {
		return err
	}
	return sumUpTo("bytes", t.Bytes, bytes)
}

// sumUpTo returns an error unless the numbers are 0 or more and add up to at most
// a total.
func sumUpTo(name string, list []int64, total int64) error {
	left := total
	for i, n := range list {
		if n < 0 {
			return fmt.Errorf("%s[%d] is %d: want 0 or more", name, i, n)
		}
		if n > left {
			return fmt.Errorf("%s add up to more than the profile's %d", name, total)
		}
		left -= n
	}
	return nil
}

// floorDiv returns a / b, rounded down.
func floorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}

func seconds(n int64) time.Duration {
	if n > math.MaxInt64/int64(time.Second) {
		return math.MaxInt64
	}
	return time.Duration(n) * time.Second
}

// timeText writes a second since 1970 as files have it.
func timeText(second int64) string { return time.Unix(second, 0).UTC().Format(time.RFC3339) }

// Busiest returns the bucket with the most records and that with the most bytes; there
// must be one.
func (t *Timeline) Busiest() (records, bytes int) {
	for i := range t.Records {
		if t.Records[i] > t.Records[records] {
			records = i
		}
		if t.Bytes[i] > t.Bytes[bytes] {
			bytes = i
		}
	}
	return records, bytes
}
