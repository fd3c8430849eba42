package sketch

import "fmt"

// Sliding counts keys in a sliding time window. It keeps one [SpaceSaving] sketch for the current
// half window and one for the previous half, so it covers between half a window and a full window.
type Sliding struct {
	half              int64 // half the window length in ns
	end               int64 // end of the current half window
	current, previous *SpaceSaving
}

// NewSliding returns a counter with the given sketch size per half window. window is in ns and
// must be at least 2.
func NewSliding(counters int, window int64) (*Sliding, error) {
	if window < 2 {
		return nil, fmt.Errorf("window of %d ns: must be 2 or more", window)
	}
	current, err := NewSpaceSaving(counters)
	if err != nil {
		return nil, err
	}
	previous, _ := NewSpaceSaving(counters) // The same call succeeded above.
	return &Sliding{half: window / 2, end: window / 2, current: current, previous: previous}, nil
}

// Advance moves the window to now and reports whether a half window has ended. Half windows start
// at multiples of their length. now must not decrease.
func (s *Sliding) Advance(now int64) (rotated bool) {
	if now < s.end {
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
	if s.previous.n > 0 {
		old, _ := s.previous.Estimate(key)
		e.Count += old.Count
		e.Error += old.Error
	}
	return e
}

// Estimate returns a key's estimated count in the window.
func (s *Sliding) Estimate(key uint64) Estimate {
	e, _ := s.current.Estimate(key)
	old, _ := s.previous.Estimate(key)
	e.Count += old.Count
	e.Error += old.Error
	return e
}

// N returns the number of records in the window.
func (s *Sliding) N() int64 { return s.current.n + s.previous.n }

// Covered returns the length in ns of the period being counted. It is at least half a window even
// at the start, so that the first few records do not imply a high rate.
func (s *Sliding) Covered(now int64) int64 { return s.half + now - (s.end - s.half) }
