package sim

import "math/bits"

// work128 is an exact amount of work: nanoseconds multiplied by a speed in millionths.
type work128 struct{ high, low uint64 }

func workDone(time int64, speed uint64) work128 {
	high, low := bits.Mul64(uint64(time), speed)
	return work128{high, low}
}

func (w work128) less(other work128) bool {
	return w.high < other.high || w.high == other.high && w.low < other.low
}

func (w work128) minus(done work128) work128 {
	low, borrow := bits.Sub64(w.low, done.low, 0)
	high, _ := bits.Sub64(w.high, done.high, borrow)
	return work128{high, low}
}

// duration returns the time in ns that w takes at the given speed, rounded up. ok is false on
// overflow.
func (w work128) duration(speed uint64) (time int64, ok bool) {
	if w.high >= speed {
		return 0, false
	}
	quotient, rest := bits.Div64(w.high, w.low, speed)
	if rest > 0 {
		quotient++
	}
	return int64(quotient), quotient < maxTime
}
