package hotkeys

import (
	"math"
	"slices"
	"sort"
)

// A Source says which keys are hot at a time.
type Source interface {
	// Hot returns the keys that are hot from now on, as indices into the stream's
	// table of keys in rising order, and until when that holds: keys are the same
	// before until, which is later than now, [Forever] if they never change. Times
	// are nanoseconds since the start of the run. The slice must not be changed; it
	// is valid until the next call.
	Hot(now int64) (keys []int32, until int64)
}

// Forever is the time of a change that never comes.
const Forever = math.MaxInt64

// A schedule is a Source that is known beforehand: what is hot in which phase. It
// may be shared, even between goroutines.
type schedule []phase

// A phase lasts until the next one.
type phase struct {
	from int64
	hot  []int32
}

// Hot implements [Source]. Before the start is as at the start.
func (s schedule) Hot(now int64) (keys []int32, until int64) {
	next := sort.Search(len(s), func(i int) bool { return s[i].from > now })
	until = Forever
	if next == 0 {
		next = 1
	}
	if next < len(s) {
		until = s[next].from
	}
	return s[next-1].hot, until
}

// Ever returns the keys that the source ever calls hot, in rising order, and which
// of them it calls hot all the time. It asks the source about all times from 0 on,
// so the source must know them, as those of this package do.
func Ever(s Source) (ever, always []int32) {
	for now := int64(0); ; {
		keys, until := s.Hot(now)
		if now == 0 {
			ever, always = slices.Clone(keys), slices.Clone(keys)
		} else {
			ever, always = union(ever, keys), intersection(always, keys)
		}
		if until == Forever {
			return ever, always
		}
		if until <= now {
			panic("hotkeys: Source.Hot returned an expiry time that is not in the future")
		}
		now = until
	}
}

// union merges two rising lists.
func union(a, b []int32) []int32 {
	if isWithin(b, a) {
		return a
	}
	all := append(slices.Clone(a), b...)
	slices.Sort(all)
	return slices.Compact(all)
}

// isWithin reports whether all of a rising list are in another.
func isWithin(part, whole []int32) bool {
	at := 0
	for _, k := range part {
		for at < len(whole) && whole[at] < k {
			at++
		}
		if at == len(whole) || whole[at] != k {
			return false
		}
	}
	return true
}

// intersection returns what two rising lists have in common.
func intersection(a, b []int32) []int32 {
	both := make([]int32, 0, min(len(a), len(b)))
	for _, k := range a {
		if _, ok := slices.BinarySearch(b, k); ok {
			both = append(both, k)
		}
	}
	return both
}
