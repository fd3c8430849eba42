package partition

// A LagObserver is a Router that reacts to consumer lag. As in a real system, it receives periodic
// and delayed measurements.
type LagObserver interface {
	Router

	// LagTiming returns the polling interval (positive) and the reporting delay (non-negative), in
	// nanoseconds.
	LagTiming() (every, delay int64)

	// ObserveLag receives the number of unprocessed records per slot at time now-delay. It is
	// called once per polling interval, but intervals without records may be skipped. The router
	// must not retain lag.
	ObserveLag(now int64, lag []int64)
}
