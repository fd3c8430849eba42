package hotkeys

import (
	"fmt"
	"slices"
)

// Sliding counts keys in a sliding time window. It keeps one [SpaceSaving] sketch for the current
// half window and one for the previous half, so it covers between half a window and a full window.
type Sliding struct {
	half              int64 // half the window length in ns; 0 if the whole stream is counted
	end               int64 // end of the current half window
	current, previous *SpaceSaving
}

// NewSliding returns a counter with the given sketch size per half window. window is in ns and
// must be at least 2, or 0 to count the whole stream.
func NewSliding(counters int, window int64) (*Sliding, error) {
	if window < 0 || window == 1 {
		return nil, fmt.Errorf("window of %d ns: must be 2 or more, or 0 for the whole stream", window)
	}
	now, err := NewSpaceSaving(counters)
	if err != nil {
		return nil, err
	}
	s := &Sliding{half: window / 2, current: now}
	s.end = s.half
	if window > 0 {
		s.previous, _ = NewSpaceSaving(counters)
	}
	return s, nil
}

// Advance moves the window to now and reports whether a half window has ended. Half windows start
// at multiples of their length. now must not decrease.
func (s *Sliding) Advance(now int64) (rotated bool) {
	if s.half == 0 || now < s.end {
		return false
	}
	start := now - now%s.half
	s.current, s.previous = s.previous, s.current
	s.current.Reset()
	if start > s.end { // The previous half window was empty.
		s.previous.Reset()
	}
	s.end = start + s.half
	return true
}

// Add counts a key at the time of the last Advance and returns its new estimate.
func (s *Sliding) Add(key uint64) Estimate {
	e := s.current.Add(key)
	if s.half > 0 && s.previous.n > 0 {
		old, _ := s.previous.Estimate(key)
		e.Count += old.Count
		e.Error += old.Error
	}
	return e
}

// Estimate returns a key's estimated count in the window.
func (s *Sliding) Estimate(key uint64) Estimate {
	e, _ := s.current.Estimate(key)
	if s.half > 0 {
		old, _ := s.previous.Estimate(key)
		e.Count += old.Count
		e.Error += old.Error
	}
	return e
}

// N returns the number of records in the window.
func (s *Sliding) N() int64 {
	if s.half > 0 {
		return s.current.n + s.previous.n
	}
	return s.current.n
}

// Covered returns the length in ns of the period being counted, or 0 without a window. It is at
// least half a window even at the start, so that the first few records do not imply a high rate.
func (s *Sliding) Covered(now int64) int64 {
	if s.half == 0 {
		return 0
	}
	return s.half + now - (s.end - s.half)
}

// AppendAbove appends the tracked keys whose Count exceeds limit, in descending order. list must
// be empty.
func (s *Sliding) AppendAbove(list []Estimate, limit float64) []Estimate {
	if s.half == 0 {
		return s.current.AppendAbove(list, limit)
	}
	// A key tracked in both halves must exceed limit/2 in one of them. A key tracked in only one
	// half may have occurred up to UntrackedMax times in the other.
	currentLimit := min(limit/2, limit-float64(s.previous.UntrackedMax()))
	previousLimit := min(limit/2, limit-float64(s.current.UntrackedMax()))
	list = s.current.appendAbove(list, currentLimit)
	now := len(list)
	list = s.previous.appendAbove(list, previousLimit)
	kept := list[:0]
	for i, e := range list {
		if i >= now {
			if e, tracked := s.current.Estimate(e.Key); tracked && float64(e.Count) > currentLimit {
				continue // Already listed for the current half.
			}
		}
		if e = s.Estimate(e.Key); float64(e.Count) > limit {
			kept = append(kept, e)
		}
	}
	slices.SortFunc(kept, largerFirst)
	return kept
}
