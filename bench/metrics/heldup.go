package metrics

import "math"

// ThrottleStats counts records that do not enter a topic when they are sent, of a tenant or of
// all. The zero value is ready to use.
type ThrottleStats struct {
	Delayed  int64 // enter later
	Rejected int64 // never enter
	Held     int64 // had not entered when the run ended
	DelayMax int64 // that one was delayed or held, ns

	delay wide // of all that were, ns
}

// Delay counts a record that enters later, by some ns.
func (h *ThrottleStats) Delay(ns int64) {
	h.Delayed++
	h.DelayMax = max(h.DelayMax, ns)
	h.delay.add(uint64(ns))
}

// Add counts what another has.
func (h *ThrottleStats) Add(other ThrottleStats) {
	h.Delayed += other.Delayed
	h.Rejected += other.Rejected
	h.Held += other.Held
	h.DelayMax = max(h.DelayMax, other.DelayMax)
	h.delay.add(other.delay.low)
	h.delay.high += other.delay.high
}

// Total returns how many records they are.
func (h *ThrottleStats) Total() int64 { return h.Delayed + h.Rejected + h.Held }

// DelayMean returns by how many ns records that enter later do, NaN if there are none.
func (h *ThrottleStats) DelayMean() float64 {
	if h.Delayed == 0 {
		return math.NaN()
	}
	return h.delay.float() / float64(h.Delayed)
}
