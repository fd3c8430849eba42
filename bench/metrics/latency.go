package metrics

import (
	"math"

	"github.com/keyspread/keyspread/partition"
)

// Latency collects end-to-end record latencies.
type Latency struct {
	Total Histogram // ns from the application's send to completion

	warmup int64
}

// NewLatency returns a collector that ignores records sent before warmup.
func NewLatency(warmup int64) *Latency { return &Latency{warmup: warmup} }

// Arrive implements sim.Observer.
func (l *Latency) Arrive(b *partition.Batch, _ []int32, _, done []int64) {
	l.add(b.SendTimes(), done)
}

// Resolve implements sim.Observer.
func (l *Latency) Resolve(b *partition.Batch, slots []int32, begun, done []int64) {
	l.Arrive(b, slots, begun, done)
}

// Finish implements sim.Observer.
func (l *Latency) Finish() {}

// add skips records sent during the warm-up, and deferred records, which Resolve reports later.
func (l *Latency) add(times, done []int64) {
	for len(times) > 0 {
		known, rest := 0, 0
		for known < len(times) && done[known] != unknown && times[known] >= l.warmup {
			known++
		}
		for rest = known; rest < len(times) && (done[rest] == unknown || times[rest] < l.warmup); rest++ {
		}
		l.Total.AddDifferences(times[:known], done[:known])
		times, done = times[rest:], done[rest:]
	}
}

// unknown equals sim.Unknown, the completion time of a deferred record.
const unknown = math.MaxInt64
