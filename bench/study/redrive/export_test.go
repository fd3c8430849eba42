package redrive

// DrainOf returns the drain estimate for replaying the given messages.
func DrainOf(s *Scenario, messages []int) (Drain, error) {
	t, err := newTraffic(s)
	if err != nil {
		return Drain{}, err
	}
	backlog := make([]int, s.partitions())
	for _, m := range messages {
		backlog[t.places[t.keyOf(m)]]++
	}
	return t.drain(backlog), nil
}
