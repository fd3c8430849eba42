package workload

import (
	"fmt"
	"time"
)

// Arrivals is an arrival process: [Constant], [Poisson], [Bursts] or [Diurnal]. All keep the
// requested mean rate. Values are comparable with ==.
//
// Hot keys do not follow bursts or daily cycles. Their records are evenly spaced under Constant,
// and Poisson otherwise.
type Arrivals interface {
	// String returns the process in scenario syntax, such as bursts:0.2,10s.
	fmt.Stringer

	// validate describes the first invalid parameter. It returns empty strings if all are valid.
	validate(run int64) (parameter, problem, fix string)

	// base returns the process for the base traffic. The rate is in records/s and the run length
	// in ns.
	base(rate float64, run int64, seed uint64) process

	// extra returns the process for a hot key that is active between two times, in ns.
	extra(rate float64, from, to int64) process
}

// A process generates arrival times, one time slice after another.
type process interface {
	// open starts a slice. Times are in ns since the start of the run, and base seeds the slice's
	// random numbers.
	open(base uint64, start, end int64)

	// times fills at with the next arrival times and returns their number. A short result ends the
	// slice.
	times(at []int64) int
}

// second is one second in nanoseconds.
const second = float64(time.Second)
