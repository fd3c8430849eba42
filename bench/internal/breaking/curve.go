package breaking

import (
	"cmp"
	"math"
	"slices"
)

// A curve is a utilisation as a function of a factor on some rate, where 1 is the planned rate. It does not fall, and consists of
// a few straight pieces. Each point can take a pass over a trace, so the search follows those lines instead of halving a range.
type curve struct {
	at func(factor float64) float64

	// whole says that the factor applies to all of the load, so that the curve starts at 0. Otherwise a level that is passed at
	// 1 counts as passed at 0.
	whole bool
	slope float64 // an estimate for the start, unless the curve is whole
	most  float64 // the highest factor to try, unless the curve is whole

	points []point // those that are known, by factor
}

type point struct{ factor, load float64 }

const (
	// tolerance is the distance from a level at which a point has reached it. Loads are shown in whole percent.
	tolerance = 0.002
	// mostPoints ends a search on a curve that jumps over the level, as one with the noise of a simulation can.
	mostPoints = 12
	// longestStep is the factor beyond which a line is not followed. The curve can be flat for a long way, as while the overflow
	// router keeps a partition at its budget, and a flat line reaches a level anywhere.
	longestStep = 8
)

// reach returns the factor at which the curve reaches a level, and false if it stays below.
func (c *curve) reach(level float64) (factor float64, found bool) {
	if c.points == nil {
		c.points = []point{{1, c.at(1)}}
		if c.whole {
			c.points = slices.Insert(c.points, 0, point{0, 0})
			c.slope, c.most = c.points[1].load, farAway*farAway/c.points[1].load
		}
	}
	if c.points[0].load > level*(1+roundingSlack) {
		return 0, true
	}
	for try := range mostPoints {
		factor = c.guess(level, try)
		if math.IsNaN(factor) { // There is no load at all.
			return 0, false
		}
		p := point{factor, c.at(factor)}
		c.add(p)
		switch {
		case math.Abs(p.load-level) <= tolerance:
			return factor, true
		case factor >= c.most && p.load < level:
			return 0, false
		}
	}
	above := c.firstAbove(level)
	if above == len(c.points) {
		return 0, false
	}
	return c.points[above].factor, true
}

func (c *curve) add(p point) {
	if i, known := slices.BinarySearchFunc(c.points, p, func(a, b point) int { return cmp.Compare(a.factor, b.factor) }); !known {
		c.points = slices.Insert(c.points, i, p)
	}
}

// firstAbove returns the index of the first point above a level, or the number of points.
func (c *curve) firstAbove(level float64) int {
	if i := slices.IndexFunc(c.points, func(p point) bool { return p.load > level*(1+roundingSlack) }); i >= 0 {
		return i
	}
	return len(c.points)
}

// guess returns the next factor to try.
func (c *curve) guess(level float64, try int) float64 {
	above := c.firstAbove(level)
	low := c.points[above-1]
	if above == len(c.points) {
		next := low.factor + (level-low.load)/c.slope
		if above > 1 {
			next = cross(c.points[above-2], low, level)
		}
		if !(next >= low.factor) || try > 0 && next > longestStep*low.factor {
			next = longestStep * low.factor
		}
		if try >= mostPoints/2 {
			return c.most
		}
		return min(next, c.most)
	}
	high := c.points[above]
	// A growing key often leaves the busiest consumer as it is at first. The line through two points beyond that bend is exact.
	if above+1 < len(c.points) {
		least := cmp.Or(low.factor, high.factor/longestStep) // The origin of a whole curve is too far to bound the step.
		if next := cross(high, c.points[above+1], level); least < next && next < high.factor {
			return next
		}
	}
	if try > 1 && try%2 == 0 { // The line between the ends can keep landing on one side.
		return (low.factor + high.factor) / 2
	}
	return cross(low, high, level)
}

// cross returns the factor at which the line through two points has a level.
func cross(a, b point, level float64) float64 {
	return b.factor + (level-b.load)*(b.factor-a.factor)/(b.load-a.load)
}
