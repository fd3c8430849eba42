package collect

import "github.com/keyspread/keyspread/partition/routers"

// Throughput counts the records that are processed while the traffic lasts. It leaves out lost records, and counts a record
// that is delivered twice only once.
type Throughput struct {
	duration  int64
	processed int64
}

// NewThroughput returns a collector for traffic that lasts so many ns, which must be above 0.
func NewThroughput(duration int64) *Throughput { return &Throughput{duration: duration} }

// Arrive implements engine.Observer.
func (t *Throughput) Arrive(_ *routers.Batch, _ []int32, begun, done []int64) {
	for i, end := range done {
		if end <= t.duration && begun[i] != lost {
			t.processed++
		}
	}
}

// Resolve implements engine.Observer.
func (t *Throughput) Resolve(b *routers.Batch, slots []int32, begun, done []int64) {
	t.Arrive(b, slots, begun, done)
}

// Finish implements engine.Observer.
func (t *Throughput) Finish() {}

// PerSecond returns the records that were processed per second.
func (t *Throughput) PerSecond() float64 { return float64(t.processed) / float64(t.duration) * 1e9 }
