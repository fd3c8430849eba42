package hotkeys

import (
	"fmt"
	"slices"
)

// Sliding counts keys in a sliding time window. It keeps one [SpaceSaving] sketch for the current
// half window and one for the previous half, so it covers between half a window and a full window.
type Sliding struct {
	half     int64 // ns; 0 without a window
	end      int64 // end of the current half window
	now, old *SpaceSaving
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
	s := &Sliding{half: window / 2, now: now}
	s.end = s.half
	if window > 0 {
		s.old, _ = NewSpaceSaving(counters)
	}
	return s, nil
}

// Advance moves the window to now and reports whether a half window has ended. Half windows start
// at multiples of their length. now must not decrease.
func (s *Sliding) Advance(now int64) (turned bool) {
	if s.half == 0 || now < s.end {
		return false
	}
	start := now - now%s.half
	s.now, s.old = s.old, s.now
	s.now.Reset()
	if start > s.end { // The previous half window was empty.
		s.old.Reset()
	}
	s.end = start + s.half
	return true
}

// Add counts a key at the time of the last Advance and returns its new estimate.
func (s *Sliding) Add(key uint64) Estimate {
	e := s.now.Add(key)
	if s.half > 0 && s.old.n > 0 {
		old, _ := s.old.Estimate(key)
		e.Count += old.Count
		e.Error += old.Error
	}
	return e
}

// Estimate returns a key's estimated count in the window.
func (s *Sliding) Estimate(key uint64) Estimate {
	e, _ := s.now.Estimate(key)
	if s.half > 0 {
		old, _ := s.old.Estimate(key)
		e.Count += old.Count
		e.Error += old.Error
	}
	return e
}

// N returns the number of records in the window.
func (s *Sliding) N() int64 {
	if s.half > 0 {
		return s.now.n + s.old.n
	}
	return s.now.n
}

// Covered returns the time covered in ns, or 0 without a window. It includes an empty half window
// before the start, so that the first few records do not imply a high rate.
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
		return s.now.AppendAbove(list, limit)
	}
	// A key tracked in both halves must exceed limit/2 in one of them. A key tracked in only one
	// half may have occurred up to UntrackedMax times in the other.
	ofNow, ofOld := min(limit/2, limit-float64(s.old.UntrackedMax())), min(limit/2, limit-float64(s.now.UntrackedMax()))
	list = s.now.appendAbove(list, ofNow)
	now := len(list)
	list = s.old.appendAbove(list, ofOld)
	kept := list[:0]
	for i, e := range list {
		if i >= now {
			if e, held := s.now.Estimate(e.Key); held && float64(e.Count) > ofNow {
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
