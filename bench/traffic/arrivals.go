package traffic

import (
	"fmt"
	"math"
	"math/bits"
	"time"

	"github.com/keyspread/keyspread/bench/internal/splitmix"
)

// This file decides when records arrive. Queues depend on that as much as on the mean rate: evenly spaced records never
// wait below capacity, whereas bursts with the same mean can build up lag.
//
// Each exported type is a description, and has a process that generates its times. A process starts afresh in every
// time slice of a [Stream]. The random processes count time from the start of the slice, because a float64 that counted
// from the start of the run would lose whole nanoseconds after 104 days.

// Arrivals is an arrival process, which decides how records are spaced in time. It is one of [Poisson], [Constant], [Bursts]
// and [Diurnal], and other packages cannot implement it. The spacing matters for lag and latency: bursts can build up a
// backlog even if the consumers keep up with the mean rate. Every process has the mean rate that [Traffic.Rate] states. Values
// are comparable with ==.
//
// The extra records of a [HotKey] or of [Trends] do not follow bursts or daily cycles. They are evenly spaced under Constant,
// and a Poisson process otherwise.
type Arrivals interface {
	// validate describes the first invalid parameter. It returns empty strings if all are valid.
	validate() (parameter, problem, fix string)

	// base returns the process for all traffic except hot keys. rate is in records/s and run in
	// ns.
	base(rate float64, run int64) process

	// extra returns the process for a hot key that is active between two times, in ns.
	extra(rate float64, from, to int64) process
}

// A process generates arrival times, one time slice after another.
type process interface {
	// open starts the time slice [start, end), in ns, with base as its random seed.
	open(base uint64, start, end int64)

	// times fills at with the next arrival times and returns how many it wrote. Fewer than len(at)
	// means that the time slice has ended.
	times(at []int64) int
}

// second is one second in nanoseconds.
const second = float64(time.Second)

// Poisson is the default arrival process, and models many users who act independently. The gaps between records are
// independent and exponentially distributed.
type Poisson struct{}

func (Poisson) validate() (parameter, problem, fix string) { return "", "", "" }

func (Poisson) base(rate float64, run int64) process {
	return &poissonProcess{gap: second / rate, to: run}
}

func (Poisson) extra(rate float64, from, to int64) process {
	return &poissonProcess{gap: second / rate, from: from, to: to}
}

// A poissonProcess generates Poisson arrivals. They are memoryless, so time slices are
// independent.
type poissonProcess struct {
	gap      float64 // mean gap between records, ns
	from, to int64   // period in which records are sent, in ns

	random splitmix.Source
	start  int64   // of the current time slice, or of the period if that is later, in ns
	length float64 // ns from start in which records are sent
	at     float64 // time of the last record, ns after start
}

func (p *poissonProcess) open(base uint64, start, end int64) {
	start = max(start, p.from)
	end = min(end, p.to)
	p.random = splitmix.Source(base)
	p.start = start
	p.length = float64(end - start)
	p.at = 0
}

func (p *poissonProcess) times(at []int64) int {
	now, random := p.at, p.random
	n := 0
	for ; n < len(at); n++ {
		now += p.gap * exponential(random.Uint64())
		if now >= p.length {
			// The gap that crosses the end of the slice is dropped. That causes no bias: the rest of an exponential gap
			// has the same distribution as the new gap with which the next slice starts.
			break
		}
		at[n] = p.start + int64(now)
	}
	p.at = now
	p.random = random
	return n
}

// Constant spaces the records evenly: record k, counted from 0, is sent after k/rate seconds, rounded down to a nanosecond.
// Rounding errors do not accumulate. A rate with up to nine decimals is exact, and any other is rounded to a multiple of 2^−32
// records/s.
type Constant struct{}

func (Constant) validate() (parameter, problem, fix string) { return "", "", "" }

func (Constant) base(rate float64, run int64) process {
	return newConstant(rate, 0, run)
}

func (Constant) extra(rate float64, from, to int64) process { return newConstant(rate, from, to) }

// A constantProcess sends record k at from + ⌊k·gap/unit⌋.
//
// The gap is kept as an exact fraction. Adding a rounded gap again and again would change the rate: at 300 million
// records/s, a gap of 3 ns instead of 3⅓ would send 11% too many.
type constantProcess struct {
	gap, unit uint64 // records are gap/unit ns apart
	from, to  int64

	next      int64  // time of the next record
	remainder uint64 // fraction of a nanosecond dropped from next, multiplied by unit
	end       int64  // of the current time slice, or of the period if that is earlier, in ns
}

func newConstant(rate float64, from, to int64) *constantProcess {
	c := &constantProcess{from: from, to: to}
	c.gap, c.unit = gapOf(rate)
	return c
}

// gapOf returns the time between records, 1e9/rate ns, as the fraction gap/unit. Both values are
// below 2^62 for rates from 1e-9 to 1e9.
func gapOf(rate float64) (gap, unit uint64) {
	// Treat the rate as a decimal, so that 0.1 is exactly one tenth. With a tenth decimal, gap would be 1e19, which is
	// above 2^62.
	const maxDecimals = 9
	power := 1.0
	for range maxDecimals + 1 {
		if units := math.Round(rate * power); units/power == rate {
			return uint64(second * power), uint64(units)
		}
		power *= 10
	}
	// Other rates are rounded to a multiple of 1/fine. This is the largest power of two that keeps gap below 2^62.
	const fine = 1 << 32
	return uint64(second) * fine, max(1, uint64(math.Round(rate*fine)))
}

func (c *constantProcess) open(_ uint64, start, end int64) {
	start = max(start, c.from)
	c.end = min(end, c.to)
	// Find the first record at or after start: the smallest k with k·gap/unit ≥ start − from. The products need 128
	// bits, because both of their factors can be close to 2^62.
	high, low := bits.Mul64(uint64(start-c.from), c.unit)
	k, over := bits.Div64(high, low, c.gap)
	if over > 0 {
		k++
	}
	high, low = bits.Mul64(k, c.gap)
	since, remainder := bits.Div64(high, low, c.unit)
	c.next = c.from + int64(since)
	c.remainder = remainder
}

func (c *constantProcess) times(at []int64) int {
	// Carrying the remainder from record to record gives ⌊k·gap/unit⌋ without a division for each record.
	whole, part := int64(c.gap/c.unit), c.gap%c.unit
	for i := range at {
		if c.next >= c.end {
			return i
		}
		at[i] = c.next
		c.next += whole
		c.remainder += part
		if c.remainder >= c.unit {
			c.remainder -= c.unit
			c.next++
		}
	}
	return len(at)
}

// Bursts alternates between bursts of Poisson arrivals and pauses without any records. For example, Bursts{On: 0.2, Period: 10
// * time.Second} sends at five times [Traffic.Rate] for 2 s, and then pauses for 8 s. The run starts with a burst, and each
// whole period has the mean rate. Both fields are required.
type Bursts struct {
	On     float64       // the share of each period that the burst takes; above 0, and at most 1
	Period time.Duration // the length of one burst and one pause together
}

func (b Bursts) validate() (parameter, problem, fix string) {
	switch {
	case !(b.On > 0 && b.On <= 1):
		return "On", fmt.Sprintf("%s must be above 0 and at most 1", formatFloat(b.On)),
			"use a value such as 0.2, which gives bursts at five times the mean rate"
	case b.Period <= 0:
		return "Period", fmt.Sprintf("%v must be above 0", b.Period), "use a value such as 10s"
	case b.on() == 0:
		return "On", fmt.Sprintf("%s of %v is less than a nanosecond", formatFloat(b.On), b.Period), "use a longer period"
	}
	return "", "", ""
}

// on returns the length of a burst in ns.
func (b Bursts) on() int64 { return int64(math.Round(b.On * float64(b.Period))) }

func (b Bursts) base(rate float64, run int64) process {
	p := &burstProcess{to: run, period: int64(b.Period), on: b.on()}
	// All records of a period arrive during its burst. The gap follows from the rounded length of the burst, and not
	// from b.On, so that the rounding does not change the mean rate.
	p.gap = second / rate * float64(p.on) / float64(p.period)
	return p
}

func (Bursts) extra(rate float64, from, to int64) process { return Poisson{}.extra(rate, from, to) }

// A burstProcess is a Poisson process whose clock stops between bursts.
type burstProcess struct {
	gap        float64 // mean gap between records in a burst, ns
	to         int64   // end of the run
	period, on int64   // lengths of a period and of its burst, in ns

	random  splitmix.Source
	start   int64                      // of the current time slice, in ns
	length  float64                    // of the current time slice, in ns
	number  int                        // index of the current burst
	current struct{ from, to float64 } // the current burst, in ns after start
	at      float64                    // time of the last record, ns after start
}

// find returns the first burst that ends after t.
func (p *burstProcess) find(t int64) int {
	i := t / p.period
	if t-i*p.period >= p.on {
		i++
	}
	return int(i)
}

// enter makes burst i the current one. A burst after the run gets the latest possible time, which ends the loop in
// times and avoids an overflow of i·period.
func (p *burstProcess) enter(i int) {
	from, to := int64(math.MaxInt64), int64(math.MaxInt64) // There are no bursts after the run.
	if int64(i) <= p.to/p.period {
		from = int64(i) * p.period
		to = from + p.on
	}
	p.number = i
	p.current.from = float64(from - p.start)
	p.current.to = float64(to - p.start)
}

func (p *burstProcess) open(base uint64, start, end int64) {
	end = min(end, p.to)
	p.random = splitmix.Source(base)
	p.start = start
	p.length = float64(end - start)
	p.enter(p.find(start))
	p.at = max(0, p.current.from)
}

func (p *burstProcess) times(at []int64) int {
	now, random := p.at, p.random
	n := 0
	for ; n < len(at); n++ {
		now += p.gap * exponential(random.Uint64())
		// The part of a gap that reaches beyond the burst continues in the next burst. At a low rate, a gap can span
		// several bursts.
		for now >= p.current.to && now < p.length {
			over := now - p.current.to
			p.enter(p.number + 1)
			now = p.current.from + over
		}
		if now >= p.length {
			break
		}
		at[n] = p.start + int64(now)
	}
	p.at = now
	p.random = random
	return n
}

// Diurnal is a Poisson process whose rate follows a daily cycle. For example, an Amplitude of 0.6 varies the rate between 0.4
// and 1.6 times [Traffic.Rate], which is the mean over a whole cycle. At time t of the run, the rate is
//
//	Rate · (1 + Amplitude · sin(2π·(t + Start)/Day))
//
// Amplitude and Day are required. By default, the run starts at the mean rate, and reaches the peak after a quarter of Day.
type Diurnal struct {
	Amplitude float64       // above 0, and at most 1; at 1, the rate falls to zero once in each cycle
	Day       time.Duration // the length of the cycle; shorten it to fit a whole cycle into a short run
	Start     time.Duration // how far into the cycle the run starts, from 0 to Day
}

func (d Diurnal) validate() (parameter, problem, fix string) {
	switch {
	case !(d.Amplitude > 0 && d.Amplitude <= 1):
		return "Amplitude", fmt.Sprintf("%s must be above 0 and at most 1", formatFloat(d.Amplitude)),
			"use a value such as 0.6, which gives 0.4 to 1.6 times the mean rate"
	case d.Day <= 0:
		return "Day", fmt.Sprintf("%v must be above 0", d.Day), "use a value such as 24h"
	case d.Start < 0 || d.Start > d.Day:
		return "Start", fmt.Sprintf("%v must be from 0 to the length of the day, %v", d.Start, d.Day),
			"set the time of day at which the run starts"
	}
	return "", "", ""
}

func (d Diurnal) base(rate float64, run int64) process {
	return &diurnalProcess{amplitude: d.Amplitude, day: int64(d.Day), shift: int64(d.Start), mean: second / rate, to: run}
}

func (Diurnal) extra(rate float64, from, to int64) process { return Poisson{}.extra(rate, from, to) }

// A diurnalProcess generates candidate arrivals at λmax, the highest rate in the time slice, and
// keeps a candidate at time t with probability λ(t)/λmax (thinning; Lewis and Shedler, Naval
// Research Logistics Quarterly 26, 1979). Comparing with the slice's lowest rate first avoids
// computing a sine for most candidates.
type diurnalProcess struct {
	amplitude  float64
	day, shift int64   // Diurnal.Day and Diurnal.Start, in ns
	mean       float64 // time between records at the mean rate, in ns
	to         int64   // end of the run, in ns

	random    splitmix.Source
	start     int64   // of the current time slice, in ns
	length    float64 // of the current time slice, in ns
	at        float64 // time of the last candidate, ns after start
	gap       float64 // mean time between candidate arrivals, in ns
	low, high float64 // lowest and highest rate in the time slice, relative to the mean rate
}

// relative returns the rate at time t divided by the mean rate.
func (p *diurnalProcess) relative(t int64) float64 {
	// The time is reduced to one day in integers first, so the phase is as precise after years as on the first day.
	return 1 + p.amplitude*math.Sin(2*math.Pi*float64((t%p.day+p.shift)%p.day)/float64(p.day))
}

func (p *diurnalProcess) open(base uint64, start, end int64) {
	end = min(end, p.to)
	p.random = splitmix.Source(base)
	p.start = start
	p.length = float64(end - start)
	p.at = 0
	p.low, p.high = p.bounds(start, end)
	p.gap = p.mean / p.high
}

// bounds returns the lowest and highest λ/λ0 between start and end, with a margin for rounding.
func (p *diurnalProcess) bounds(start, end int64) (low, high float64) {
	const (
		// Thinning is exact for any bounds that enclose the rate, and wider bounds only waste candidates. The margin is
		// therefore far above the rounding error of the sine, and too small to cost time.
		margin = 1e-9
		// The sine has its maximum and its minimum at these fractions of the day.
		crest, trough = 0.25, 0.75
	)
	// The rate is monotonic between a crest and a trough, so it has its extremes at the ends of the interval unless the
	// interval contains one of the two.
	low = p.relative(start)
	high = p.relative(end)
	if low > high {
		low, high = high, low
	}
	if p.passes(start, end, crest) {
		high = 1 + p.amplitude
	}
	if p.passes(start, end, trough) {
		low = 1 - p.amplitude
	}
	return low - margin, high + margin
}

// passes reports whether a time of day, given as a fraction of the day, occurs between start and
// end.
func (p *diurnalProcess) passes(start, end int64, part float64) bool {
	length := float64(end-start) / float64(p.day)
	from := float64((start%p.day+p.shift)%p.day) / float64(p.day)
	// The margin, a fraction of the day, turns a doubt from rounding into a yes, which only widens the bounds.
	const margin = 1e-9
	// math.Mod gives the time until part next occurs. Adding whole days keeps its argument positive.
	return length >= 1 || math.Mod(part-from+2+margin, 1) <= length+2*margin
}

func (p *diurnalProcess) times(at []int64) int {
	now, random := p.at, p.random
	// The rate never falls below p.low in this slice, so a candidate with u below this ratio is kept at any time.
	acceptBelow := p.low / p.high
	n := 0
	for n < len(at) {
		now += p.gap * exponential(random.Uint64())
		if now >= p.length {
			break
		}
		t := p.start + int64(now)
		if u := random.Float64(); u < acceptBelow || u*p.high < p.relative(t) {
			at[n] = t
			n++
		}
	}
	p.at = now
	p.random = random
	return n
}
