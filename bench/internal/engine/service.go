package engine

import (
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/routers"
)

// serviceStream separates the random numbers for service times from other uses of
// [routers.Draw].
//
// Any number will do that no other use has. Changing it changes all random processing times.
const serviceStream = 200

// maxService caps one service time, in ns. It is high enough that no valid Service reaches it,
// even with a 2 GiB record at 1,000 bytes/s.
const maxService = 100_000_000 * second // 3 years

// Units of time, in ns.
const (
	microsecond = 1000
	second      = 1_000_000_000
)

// ServiceP99 returns the 99th percentile of the service time in ns per record, or per byte if PerByte is set. The Service
// must be valid.
func ServiceP99(s sim.Service) float64 {
	switch s.Distribution {
	case sim.Exponential: // The share of the records that take longer than t is exp(−t/mean).
		return math.Log(100) * s.Mean()
	case sim.FromQuantiles:
		sampler := newServiceSampler(s, 0)
		return float64(sampler.fromQuantiles(math.MaxUint64 / 100 * 99))
	}
	return s.Mean()
}

// checkService rejects rates that whole nanoseconds cannot represent well.
func checkService(s sim.Service) error {
	switch s.Distribution {
	case sim.Constant, sim.Exponential:
		// The lower limits keep every time below maxService: 10,000 s per record, or 1 ms per byte. The upper limits
		// are 1 ns per byte and 100 ns per record, at which rounding changes a record's time by at most 0.5%. The
		// negated form also rejects NaN.
		if !(s.Rate >= 1e-4 && s.Rate <= 1e9) {
			return configErrorf("Service.Rate", "%g/s must be from 0.0001 to 1e9", s.Rate)
		}
		if !s.PerByte && s.Rate > 1e7 {
			return configErrorf("Service.Rate", "%g records/s exceeds the limit of 1e7 (100 ns per record)", s.Rate)
		}
		if s.PerByte && s.Rate < 1000 {
			return configErrorf("Service.Rate", "%g bytes/s is below the minimum of 1000", s.Rate)
		}
		if len(s.Quantiles) > 0 {
			return configErrorf("Service.Quantiles", "quantiles require the FromQuantiles distribution")
		}
	case sim.FromQuantiles:
		return checkQuantiles(s)
	default:
		return configErrorf("Service.Distribution", "%d is unknown", int(s.Distribution))
	}
	return nil
}

// checkQuantiles checks that the quantiles describe a whole distribution.
func checkQuantiles(s sim.Service) error {
	if s.Rate != 0 || s.PerByte {
		return configErrorf("Service.Rate", "a rate cannot be combined with quantiles; remove the rate")
	}
	if len(s.Quantiles) == 0 {
		return configErrorf("Service.Quantiles", "at least one quantile is required")
	}
	before := sim.Quantile{}
	for i, q := range s.Quantiles {
		field := fmt.Sprintf("Service.Quantiles[%d]", i)
		switch {
		case !(q.Share >= 0 && q.Share <= 1):
			return configErrorf(field+".Share", "%g must be from 0 to 1", q.Share)
		// The sampler divides by the difference of two shares.
		case i > 0 && q.Share <= before.Share:
			return configErrorf(field+".Share", "%g must be above the previous share, %g", q.Share, before.Share)
		// An hour is twelve times the default max.poll.interval.ms, so more is probably a wrong unit.
		case q.Time < before.Time || q.Time > 3600*second:
			return configErrorf(field+".Time", "%d ns must be between the previous time, %d ns, and one hour", q.Time,
				before.Time)
		}
		before = q
	}
	// The slowest records decide the queueing, so the simulator does not guess the tail.
	if before.Share != 1 {
		return configErrorf("Service.Quantiles", "the last share is %g; add the maximum time with share 1", before.Share)
	}
	if s.Mean() < 1 {
		return configErrorf("Service.Quantiles", "the mean service time must be at least 1 ns")
	}
	return nil
}

// ServiceTimes returns a function that gives each record of a batch the service time, in ns, that a simulation with this
// seed would use. Each call of the function reuses the slice.
func ServiceTimes(s sim.Service, seed uint64) func(*routers.Batch) []int64 {
	sampler := newServiceSampler(s, seed)
	return sampler.times
}

// A serviceSampler draws service times.
type serviceSampler struct {
	sim.Service
	seed     uint64
	mean     float64 // ns per record or byte
	buffer   []int64
	segments []segment
}

// A segment is a linear piece of the inverse CDF.
type segment struct {
	to          uint64  // largest random value in the segment
	share, time float64 // start of the segment: a random value, and its time in ns
	slope       float64 // ns per unit of the random value
}

// newServiceSampler prepares inverse transform sampling: a uniform random number is taken as a share, and the time at
// that share is the sample. Shares are scaled by 2⁶⁴ here, so that a 64-bit draw can be compared with them directly.
func newServiceSampler(s sim.Service, seed uint64) serviceSampler {
	c := serviceSampler{Service: s, seed: seed}
	if s.Distribution != sim.FromQuantiles {
		c.mean = s.Mean()
		return c
	}
	before := sim.Quantile{}
	for i, q := range s.Quantiles {
		// A share of 0 gives the minimum time. It starts the first segment, and is not one itself.
		if i == 0 && q.Share == 0 {
			before = q
			continue
		}
		p := segment{to: math.MaxUint64, share: before.Share * 0x1p64, time: float64(before.Time)}
		// 2⁶⁴ does not fit in a uint64, so the last segment keeps the largest value.
		if q.Share < 1 {
			p.to = uint64(q.Share * 0x1p64)
		}
		p.slope = float64(q.Time-before.Time) / ((q.Share - before.Share) * 0x1p64)
		c.segments = append(c.segments, p)
		before = q
	}
	return c
}

// constantTime returns the service time if it is the same for all records, or 0. Push can then use a faster loop, which
// needs no column of times.
func (c *serviceSampler) constantTime() int64 {
	if c.Distribution == sim.Constant && !c.PerByte {
		return toTime(c.mean)
	}
	return 0
}

// times returns a positive service time for each record. The next call reuses the slice.
func (c *serviceSampler) times(b *routers.Batch) []int64 {
	n := b.Len()
	if cap(c.buffer) < n {
		c.buffer = make([]int64, n)
	}
	times := c.buffer[:n]
	// A draw depends on the record's position in the stream, and not on earlier draws. Every strategy thus gets the
	// same slow records, and a difference between two results is not the luck of the draw.
	base := routers.DrawBase(c.seed, serviceStream, b.Slice)
	switch {
	case c.PerByte:
		c.byBytes(times, b, base)
	case c.Distribution == sim.Exponential:
		for i := range times {
			times[i] = toTime(c.mean * exponential(routers.DrawAt(base, b.First+i)))
		}
	case c.Distribution == sim.FromQuantiles:
		for i := range times {
			times[i] = c.fromQuantiles(routers.DrawAt(base, b.First+i))
		}
	default:
		constant := c.constantTime()
		for i := range times {
			times[i] = constant
		}
	}
	return times
}

// byBytes sets times in proportion to the record sizes. With Exponential, one factor applies to the whole record,
// because a draw for each byte would average out to a constant.
func (c *serviceSampler) byBytes(times []int64, b *routers.Batch, base uint64) {
	if b.Bytes == nil {
		panic("sim: the service rate is in bytes, but the stream has no record sizes")
	}
	for i, size := range b.Bytes {
		time := c.mean * float64(size)
		if c.Distribution == sim.Exponential {
			time *= exponential(routers.DrawAt(base, b.First+i))
		}
		times[i] = toTime(time)
	}
}

// fromQuantiles returns the time at the share draw/2⁶⁴. A linear search is enough, because there are few quantiles.
func (c *serviceSampler) fromQuantiles(draw uint64) int64 {
	i := 0
	for draw > c.segments[i].to {
		i++
	}
	p := &c.segments[i]
	return toTime(p.time + (float64(draw)-p.share)*p.slope)
}

// toTime rounds ns to an integer and clamps it to [1, maxService].
//
// A time of at least 1 ns makes a server's completions strictly ascend, and leaves 0 free to mean "not constant".
func toTime(ns float64) int64 { return max(1, min(maxService, int64(ns+0.5))) }

// exponential maps a uniform 64-bit value to an exponential variable with mean 1. It computes
// -ln(u) for u = draw/2⁶⁴, using a table for speed.
//
// Write u = 2^-k · centre · (1 + d), where centre is the nearest of 256 table entries in [1, 2)
// and |d| ≤ 2^-9. Then
//
//	-ln(u) ≈ k · ln 2 - ln(centre) - d + d²/2 - d³/3
//
// with an error below 4e-12.
func exponential(draw uint64) float64 {
	const fraction, bias = 52, 1023 // float64 mantissa bits and exponent bias
	// Halving makes the draw fit an int64, which converts faster, so u is this value divided by 2⁶³. Setting the lowest
	// bit avoids ln(0).
	f := math.Float64bits(float64(int64(draw>>1 | 1)))
	// The top 8 bits of the mantissa select the centre, and m is the mantissa as a number in [1, 2).
	part := &logarithms[f>>(fraction-8)&0xff]
	m := math.Float64frombits(f&(1<<fraction-1) | bias<<fraction)
	d := m*part.inverse - 1
	// The exponent gives k. The polynomial is the Taylor series of ln(1 + d), whose next term, d⁴/4, is the error.
	return powers[(bias+63-f>>fraction)&63] - part.log - d*(1-d*(0.5-d*(1.0/3)))
}

// logarithms holds 1/centre and ln(centre) for the 256 equal parts of [1, 2). The table takes 4 kB, so it stays in the
// CPU cache. A smaller one would need more terms of the series for the same error.
var logarithms = func() (table [256]struct{ inverse, log float64 }) {
	for i := range table {
		centre := 1 + (float64(i)+0.5)/256
		table[i].inverse = 1 / centre
		table[i].log = math.Log(centre)
	}
	return table
}()

// powers[k] is ln(2^k).
var powers = func() (table [64]float64) {
	for k := range table {
		table[k] = float64(k) * math.Ln2
	}
	return table
}()
