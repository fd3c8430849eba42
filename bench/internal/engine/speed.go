package engine

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/sim"
)

// A member's speed changes and pauses are known in advance, so they become a list of intervals of constant speed. A
// record can span several: one of 10 ms that is half done when the speed halves takes 15 ms.

// work128 is an exact amount of work: nanoseconds multiplied by a speed in millionths.
//
// The product overflows 64 bits after about five hours at normal speed. Floating point would round, so a record could
// complete at a different time in schedule than on the fast paths, which add integers.
type work128 struct{ high, low uint64 }

// workDone returns the work that a member does in time ns at the given speed.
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

// duration returns how many ns w takes at the given speed, rounded up, or false on overflow.
func (w work128) duration(speed uint64) (time int64, ok bool) {
	if w.high >= speed {
		// The quotient would not fit in 64 bits, and Div64 would panic.
		return 0, false
	}
	quotient, rest := bits.Div64(w.high, w.low, speed)
	// A record is not complete until all of its work is done.
	if rest > 0 {
		quotient++
	}
	return int64(quotient), quotient < maxTime
}

// A speedInterval is a period in which a member's speed is constant.
type speedInterval struct {
	from  int64
	speed uint64 // millionths of the normal speed; 0 while stopped
}

// speeds returns each member's speed intervals. Each list starts at time 0 and ends with a
// sentinel at math.MaxInt64.
//
// The sentinel lets every search read intervals[i+1] without a test for the end.
func (c *Config) speeds() [][]speedInterval {
	all := make([][]speedInterval, totalMembers(c.Layout, c.Members))
	for m := range all {
		all[m] = c.speedsOf(m)
	}
	return all
}

// lastSpeedChange returns the time after which no SpeedChange is left. Until then, a member that is too slow for
// max.poll.interval.ms may still recover, so its evictions are not a livelock.
func (c *Config) lastSpeedChange() (at int64) {
	for _, s := range c.Speeds {
		at = max(at, s.At)
	}
	return at
}

// speedsOf merges a member's speed changes and stops into one list of intervals. A stop overrides the speed without
// replacing it, so a slow member is still slow when it resumes.
func (c *Config) speedsOf(member int) []speedInterval {
	factors := []speedInterval{{0, speedUnit}}
	for _, s := range c.Speeds {
		if s.Member == member {
			factors = append(factors, speedInterval{s.At, uint64(math.Round(s.Factor * speedUnit))})
		}
	}
	// The sort is stable, so the last of several changes at one time wins, and a change at time 0 replaces the default.
	slices.SortStableFunc(factors, func(a, b speedInterval) int { return cmp.Compare(a.from, b.from) })
	speedAt := func(t int64) uint64 {
		for _, s := range c.Stops {
			if s.Member == member && s.From <= t && (s.To == 0 || t < s.To) {
				return 0
			}
		}
		return factors[sort.Search(len(factors), func(i int) bool { return factors[i].from > t })-1].speed
	}
	var times []int64
	for _, f := range factors {
		times = append(times, f.from)
	}
	for _, s := range c.Stops {
		if s.Member == member {
			times = append(times, s.From)
			if s.To != 0 {
				times = append(times, s.To)
			}
		}
	}
	slices.Sort(times)
	var all []speedInterval
	for _, t := range slices.Compact(times) {
		// Equal neighbours are merged, because resumeTime relies on a stop being a single interval.
		if speed := speedAt(t); len(all) == 0 || speed != all[len(all)-1].speed {
			all = append(all, speedInterval{t, speed})
		}
	}
	return append(all, speedInterval{math.MaxInt64, 0})
}

// runningSpeeds is like speedsOf, but ignores the stops in which the member leaves its group.
//
// The Kafka model plays out those stops itself, as a crash or a shutdown. As intervals, they would also freeze the last
// poll of a member that shuts down cleanly.
func (c *Config) runningSpeeds(member int) []speedInterval {
	pauses := *c
	pauses.Stops = slices.DeleteFunc(slices.Clone(c.Stops), sim.Stop.LeavesGroup)
	return pauses.speedsOf(member)
}

// Completion returns a function that gives the time at which a member finishes work that is ready at start, given
// its speed changes and pauses. All times are in ns. The result is [Unknown] if the member never finishes.
func (c *Config) Completion(member int) func(start, work int64) int64 {
	intervals := c.runningSpeeds(member)
	return func(start, work int64) int64 {
		_, done, _, _ := schedule(intervals, 0, start, work)
		return done
	}
}

// schedule computes when a record starts and completes while its consumer's speed changes. The
// record is ready at start, which lies in intervals[at]. end indexes the last interval used. If the
// record never completes, done is [Unknown] and ok is false.
func schedule(intervals []speedInterval, at int, start, work int64) (begun, done int64, end int, ok bool) {
	// Find the first moment from start on at which the member runs. Reaching the sentinel means that it never does.
	for intervals[at].speed == 0 || intervals[at+1].from <= start {
		at++
		if at == len(intervals)-1 {
			return Unknown, Unknown, 0, false
		}
		start = max(start, intervals[at].from)
	}
	begun = start
	// Spend the work interval by interval. A pause keeps what is already done.
	for left := workDone(work, speedUnit); at < len(intervals)-1; at++ {
		s, until := intervals[at], intervals[at+1].from
		start = max(start, s.from)
		if s.speed == 0 {
			continue
		}
		available := workDone(until-start, s.speed)
		if !available.less(left) {
			took, ok := left.duration(s.speed)
			if !ok || start+took > 2*maxTime {
				break
			}
			return begun, start + took, at, true
		}
		left = left.minus(available)
	}
	return begun, Unknown, 0, false
}

var errTimeOverflow = fmt.Errorf("the consumers are too slow: processing would take more than %d years",
	2*maxTime/(365*24*3600*second))
