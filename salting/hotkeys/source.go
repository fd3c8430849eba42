package hotkeys

import (
	"math"
	"slices"
	"sort"
)

// A Source provides hot keys that are known in advance.
type Source interface {
	// Hot returns the keys that are hot during [now, until), as ascending key table indexes. until
	// is later than now, or [Forever]. Times are in ns since the start of the run. The slice is
	// read-only and valid until the next call.
	Hot(now int64) (keys []int32, until int64)
}

// Forever is the expiry time of a hot key set that never changes.
const Forever = math.MaxInt64

// A schedule is a precomputed Source. It is safe for concurrent use.
type schedule []phase

type phase struct {
	from int64
	hot  []int32
}

// Hot implements [Source]. Negative times use the first phase.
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

// Ever returns the keys that are hot at some time and the keys that are hot at all times, in
// ascending order. It queries s from time 0 to [Forever].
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

// union merges two sorted sets.
func union(a, b []int32) []int32 {
	if isSubset(b, a) {
		return a
	}
	all := append(slices.Clone(a), b...)
	slices.Sort(all)
	return slices.Compact(all)
}

// isSubset reports whether whole contains part. Both must be sorted.
func isSubset(part, whole []int32) bool {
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

// intersection returns the common elements of two sorted sets.
func intersection(a, b []int32) []int32 {
	both := make([]int32, 0, min(len(a), len(b)))
	for _, k := range a {
		if _, ok := slices.BinarySearch(b, k); ok {
			both = append(both, k)
		}
	}
	return both
}
