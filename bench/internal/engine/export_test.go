package engine

// Advance runs the simulation up to now, so that observers are up to date. It must not change any
// result. Records pushed afterwards must not be earlier than now.
func (s *Sim) Advance(now int64) {
	if s.kafka != nil {
		s.kafka.advance(now)
		return
	}
	if s.queues != nil {
		s.catchUp(now)
	}
	for s.phaseEnd <= now && s.err == nil {
		s.enterPhase(s.phase + 1)
	}
}

// Steps returns how often the Kafka model has visited a member or made a commit.
func (s *Sim) Steps() int64 { return s.kafka.steps }
