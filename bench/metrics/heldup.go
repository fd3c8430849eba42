package metrics

import "math"

// ThrottleStats counts the records that a producer quota delays or rejects. The zero value is
// ready to use.
type ThrottleStats struct {
	Delayed  int64 // records written late
	Rejected int64 // records never written
	Held     int64 // records still waiting at the end of the run
	DelayMax int64 // longest wait of a delayed or held record, in ns

	delay uint128 // total delay in ns
}

// Delay counts a record that was delayed by ns nanoseconds.
func (h *ThrottleStats) Delay(ns int64) {
	h.Delayed++
	h.DelayMax = max(h.DelayMax, ns)
	h.delay.add(uint64(ns))
}

// Add merges other into h.
func (h *ThrottleStats) Add(other ThrottleStats) {
	h.Delayed += other.Delayed
	h.Rejected += other.Rejected
	h.Held += other.Held
	h.DelayMax = max(h.DelayMax, other.DelayMax)
	h.delay.add(other.delay.low)
	h.delay.high += other.delay.high
}

// Total returns the number of delayed, rejected and held records.
func (h *ThrottleStats) Total() int64 { return h.Delayed + h.Rejected + h.Held }

// DelayMean returns the mean delay of the delayed records in ns, or NaN if none was delayed.
func (h *ThrottleStats) DelayMean() float64 {
	if h.Delayed == 0 {
		return math.NaN()
	}
	return h.delay.float() / float64(h.Delayed)
}
