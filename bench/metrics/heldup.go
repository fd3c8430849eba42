package metrics

import "math"

// HeldUp counts records that do not enter a topic when they are sent, of a tenant or of
// all. The zero value is ready to use.
type HeldUp struct {
	Delayed  int64 // enter later
	Rejected int64 // never enter
	Held     int64 // had not entered when the run ended
	Longest  int64 // that one was delayed or held, ns

	delay wide // of all that were, ns
}

// Delay counts a record that enters later, by some ns.
func (h *HeldUp) Delay(ns int64) {
	h.Delayed++
	h.Longest = max(h.Longest, ns)
	h.delay.add(uint64(ns))
}

// Add counts what another has.
func (h *HeldUp) Add(other HeldUp) {
	h.Delayed += other.Delayed
	h.Rejected += other.Rejected
	h.Held += other.Held
	h.Longest = max(h.Longest, other.Longest)
	h.delay.add(other.delay.low)
	h.delay.high += other.delay.high
}

// All returns how many records they are.
func (h *HeldUp) All() int64 { return h.Delayed + h.Rejected + h.Held }

// Mean returns by how many ns records that enter later do, NaN if there are none.
func (h *HeldUp) Mean() float64 {
	if h.Delayed == 0 {
		return math.NaN()
	}
	return h.delay.float() / float64(h.Delayed)
}
