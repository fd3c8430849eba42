package hotkeys

import (
	"fmt"
	"slices"
)

// Sliding counts the keys of the last stretch of a stream: a [SpaceSaving] of the
// present half of a window and one of the half before, which take turns. What it
// counts is between half a window and a whole one long. Without a window it counts
// the whole stream.
type Sliding struct {
	half     int64 // ns; 0 without a window
	end      int64 // of the present half
	now, old *SpaceSaving
}

// NewSliding returns one with so many counters in each half, see [NewSpaceSaving],
// and a window in ns: 2 or more, or 0 for the whole stream.
func NewSliding(counters int, window int64) (*Sliding, error) {
	if window < 0 || window == 1 {
		return nil, fmt.Errorf("window of %d ns: must be 2 or more, or 0 for the whole stream", window)
	}
	now, err := NewSpaceSaving(counters)
	if err != nil {
		return nil, err
	}
	s := &Sliding{half: window / 2, now: now}
	s.end = s.half
	if window > 0 {
		s.old, _ = NewSpaceSaving(counters)
	}
	return s, nil
}

// Advance moves the window on and reports whether it has turned: whether a half
// has ended. Halves begin at multiples of their length. Times never fall.
func (s *Sliding) Advance(now int64) (turned bool) {
	if s.half == 0 || now < s.end {
		return false
	}
	start := now - now%s.half
	s.now, s.old = s.old, s.now
	s.now.Reset()
	if start > s.end { // nothing came in a whole half
		s.old.Reset()
	}
	s.end = start + s.half
	return true
}

// Add adds a key at the time of the last Advance and returns what is known of it
// within the window.
func (s *Sliding) Add(key uint64) Estimate {
	e := s.now.Add(key)
	if s.half > 0 && s.old.n > 0 {
		old, _ := s.old.Estimate(key)
		e.Count += old.Count
		e.Error += old.Error
	}
	return e
}

// Estimate returns what is known of a key within the window.
func (s *Sliding) Estimate(key uint64) Estimate {
	e, _ := s.now.Estimate(key)
	if s.half > 0 {
		old, _ := s.old.Estimate(key)
		e.Count += old.Count
		e.Error += old.Error
	}
	return e
}

// N returns how many keys came within the window.
func (s *Sliding) N() int64 {
	if s.half > 0 {
		return s.now.n + s.old.n
	}
	return s.now.n
}

// Covered returns how much time the window covers, in ns: what came before the
// start counts as time without keys, so that the first few do not look like many. It
// is 0 without a window.
func (s *Sliding) Covered(now int64) int64 {
	if s.half == 0 {
		return 0
	}
	return s.half + now - (s.end - s.half)
}

// AppendAbove appends to list, which is empty, the keys with a counter that may have
// come more than limit times within the window, those with the largest counts first.
func (s *Sliding) AppendAbove(list []Estimate, limit float64) []Estimate {
	if s.half == 0 {
		return s.now.AppendAbove(list, limit)
	}
	// Of a key with counters in both halves one is above half the limit. One without a
	// counter in the other half may have come there as often as any such key.
	ofNow, ofOld := min(limit/2, limit-float64(s.old.UntrackedMax())), min(limit/2, limit-float64(s.now.UntrackedMax()))
	list = s.now.appendAbove(list, ofNow)
	now := len(list)
	list = s.old.appendAbove(list, ofOld)
	kept := list[:0]
	for i, e := range list {
		if i >= now {
			if e, held := s.now.Estimate(e.Key); held && float64(e.Count) > ofNow {
				continue // it was in the other half's list
			}
		}
		if e = s.Estimate(e.Key); float64(e.Count) > limit {
			kept = append(kept, e)
		}
	}
	slices.SortFunc(kept, largerFirst)
	return kept
}
