package keyload

import (
	"hash/maphash"
	"runtime"
	"sync"

	"github.com/keyspread/keyspread/bench/traffic"
)

// This file remembers what passes over the rows have found. One answer asks the same questions of a trace dozens of times: a
// plan and its simulation for the same routing, and each chart for the same bursts. Those callers share nothing but the
// trace, so its memo is found by its content. A caller that changes its rows therefore gets a new one.

// A memo holds the results of passes over one list of rows. It is safe for concurrent use.
type memo struct {
	mu      sync.Mutex
	results map[any]any // each is a function from sync.OnceValue
	size    int         // of the results, in bytes
	rows    int         // the most that any question has had
}

// A memo starts again when it is full. It may take as much memory as its rows, and enough for a few thousand routings. With
// less, a plan would repeat its passes.
const (
	memoBytesPerRow = 32
	leastMemoBytes  = 32 << 20
)

var (
	memos           sync.Map // by the fingerprint of a trace
	fingerprintSeed = maphash.MakeSeed()
)

// memoOf returns the memo of a trace that is not empty. It lasts until that trace is garbage, so no result may refer to the rows.
func memoOf(rows traffic.Trace) *memo {
	id := fingerprint(rows)
	m, known := memos.LoadOrStore(id, new(memo))
	if !known {
		runtime.AddCleanup(&rows[0], func(id uint64) { memos.Delete(id) }, id)
	}
	return m.(*memo)
}

// fingerprint returns a number that differs for different lists, except once in 2⁶⁴ cases.
func fingerprint[T comparable](list []T) uint64 {
	const block = 128 // Hashing the elements one by one would take several times as long.
	var h maphash.Hash
	h.SetSeed(fingerprintSeed)
	for ; len(list) >= block; list = list[block:] {
		maphash.WriteComparable(&h, [block]T(list))
	}
	for _, x := range list {
		maphash.WriteComparable(&h, x)
	}
	return h.Sum64()
}

// ofRows returns the result of a pass that depends only on the rows of a sample, and on a comparable question. size is about
// the bytes of that result, which the caller must not change.
func ofRows[T any](s *Sample, question any, size int, pass func() T) T {
	m := s.memo
	if m == nil {
		return pass()
	}
	const entryBytes = 500
	key := [2]any{[2]int{s.skipped, len(s.Rows)}, question}
	m.mu.Lock()
	result, known := m.results[key]
	if !known {
		m.rows = max(m.rows, len(s.Rows))
		if m.size += size + entryBytes; m.results == nil || m.size > leastMemoBytes+memoBytesPerRow*m.rows {
			m.results, m.size = map[any]any{}, size
		}
		result = sync.OnceValue(pass)
		m.results[key] = result
	}
	m.mu.Unlock()
	return result.(func() T)()
}

// ofAmounts is like ofRows for a pass that also depends on the amounts of the rows, and on the width of a window.
func ofAmounts[T any](s *Sample, question any, size int, pass func() T) T {
	type reading struct {
		question         any
		keys             int
		width            int64
		inBytes, singles bool
		part             float64
		weights          uint64
	}
	return ofRows(s, reading{question, s.Keys, s.Width, s.InBytes, s.singles, s.part, s.weightsID}, size, pass)
}
