package sketch

func (s *SpaceSaving) UntrackedMax() int64 { return s.untrackedMax() }

// Len returns the number of counters in use.
func (s *SpaceSaving) Len() int { return s.capacity - int(s.from) }
