package traffic

import (
	"fmt"
	"math"
	"math/bits"
	"time"

	"github.com/keyspread/keyspread/bench/internal/splitmix"
)

// Arrivals is an arrival process: [Constant], [Poisson], [Bursts] or [Diurnal]. All keep the
// requested mean rate. Values are comparable with ==.
//
// Hot keys do not follow bursts or daily cycles. Their records are evenly spaced under Constant,
// and Poisson otherwise.
type Arrivals interface {
	// String returns the process with its parameters, such as bursts:0.2,10s.
	fmt.Stringer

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

// Poisson models many independent users. The gaps between records are independent and exponential.
type Poisson struct{}

func (Poisson) String() string { return "poisson" }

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
	start  int64
	length float64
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
			break
		}
		at[n] = p.start + int64(now)
	}
	p.at = now
	p.random = random
	return n
}

// Constant sends record k at time k/rate, rounded down to a nanosecond. Rounding errors do not
// accumulate. Rates with up to nine decimals are exact, and others are rounded to 2^−32
// records/s.
type Constant struct{}

func (Constant) String() string { return "constant" }

func (Constant) validate() (parameter, problem, fix string) { return "", "", "" }

func (Constant) base(rate float64, run int64) process {
	return newConstant(rate, 0, run)
}

func (Constant) extra(rate float64, from, to int64) process { return newConstant(rate, from, to) }

// A constantProcess sends record k at from + ⌊k·gap/unit⌋.
type constantProcess struct {
	gap, unit uint64 // records are gap/unit ns apart
	from, to  int64

	next      int64  // time of the next record
	remainder uint64 // fraction of a nanosecond dropped from next, multiplied by unit
	end       int64
}

func newConstant(rate float64, from, to int64) *constantProcess {
	c := &constantProcess{from: from, to: to}
	c.gap, c.unit = gapOf(rate)
	return c
}

// gapOf returns the time between records, 1e9/rate ns, as the fraction gap/unit. Both values are
// below 2^62 for rates from 1e-9 to 1e9.
func gapOf(rate float64) (gap, unit uint64) {
	power := 1.0
	for range 10 { // Treat the rate as a decimal, so that 0.1 is exactly one tenth.
		if units := math.Round(rate * power); units/power == rate {
			return uint64(second * power), uint64(units)
		}
		power *= 10
	}
	const fine = 1 << 32
	return uint64(second) * fine, max(1, uint64(math.Round(rate*fine)))
}

func (c *constantProcess) open(_ uint64, start, end int64) {
	start = max(start, c.from)
	c.end = min(end, c.to)
	// Find the first record at or after start: the smallest k with k·gap/unit ≥ start − from.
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

// Bursts alternates between Poisson arrivals at rate/On and pauses without records.
// The run starts with a burst, and every period has the mean rate.
type Bursts struct {
	On     float64       // share of time spent in bursts, in (0, 1]
	Period time.Duration // length of a burst plus a pause
}

// String returns a text such as "bursts:0.2,10s".
func (b Bursts) String() string { return fmt.Sprintf("bursts:%s,%v", formatFloat(b.On), b.Period) }

func (b Bursts) validate() (parameter, problem, fix string) {
	switch {
	case !(b.On > 0 && b.On <= 1):
		return "on", fmt.Sprintf("%s must be above 0 and at most 1", formatFloat(b.On)),
			"use a value such as 0.2, which gives bursts at five times the mean rate"
	case b.Period <= 0:
		return "period", fmt.Sprintf("%v must be above 0", b.Period), "use a value such as 10s"
	case b.on() == 0:
		return "on", fmt.Sprintf("%s of %v is less than a nanosecond", formatFloat(b.On), b.Period), "use a longer period"
	}
	return "", "", ""
}

// on returns the length of a burst in ns.
func (b Bursts) on() int64 { return int64(math.Round(b.On * float64(b.Period))) }

func (b Bursts) base(rate float64, run int64) process {
	p := &burstProcess{to: run, period: int64(b.Period), on: b.on()}
	p.gap = second / rate * float64(p.on) / float64(p.period)
	return p
}

func (Bursts) extra(rate float64, from, to int64) process { return Poisson{}.extra(rate, from, to) }

// A burstProcess is a Poisson process whose clock stops between bursts.
type burstProcess struct {
	gap        float64 // mean gap between records in a burst, ns
	to         int64   // end of the run
	period, on int64

	random  splitmix.Source
	start   int64
	length  float64
	number  int // index of the current burst
	current struct{ from, to float64 }
	at      float64 // time of the last record, ns after start
}

// find returns the first burst that ends after t.
func (p *burstProcess) find(t int64) int {
	i := t / p.period
	if t-i*p.period >= p.on {
		i++
	}
	return int(i)
}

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

// Diurnal is a Poisson process with a daily cycle around the mean rate λ0:
//
//	λ(t) = λ0 · (1 + Amplitude · sin(2π·(t + Start)/Day))
type Diurnal struct {
	Amplitude float64       // in (0, 1]; at 1 the rate drops to zero once a day
	Day       time.Duration // length of the cycle; shorten it to fit a short run
	Start     time.Duration // offset into the cycle, from 0 to Day
}

// String returns "diurnal:" and the parameters.
func (d Diurnal) String() string {
	text := fmt.Sprintf("diurnal:%s,%v", formatFloat(d.Amplitude), d.Day)
	if d.Start != 0 {
		text += fmt.Sprintf(",%v", d.Start)
	}
	return text
}

func (d Diurnal) validate() (parameter, problem, fix string) {
	switch {
	case !(d.Amplitude > 0 && d.Amplitude <= 1):
		return "amplitude", fmt.Sprintf("%s must be above 0 and at most 1", formatFloat(d.Amplitude)),
			"use a value such as 0.6, which gives 0.4 to 1.6 times the mean rate"
	case d.Day <= 0:
		return "day", fmt.Sprintf("%v must be above 0", d.Day), "use a value such as 24h"
	case d.Start < 0 || d.Start > d.Day:
		return "start", fmt.Sprintf("%v must be from 0 to the length of the day, %v", d.Start, d.Day),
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
	day, shift int64
	mean       float64 // time between records at the mean rate, in ns
	to         int64

	random    splitmix.Source
	start     int64
	length    float64
	at        float64
	gap       float64 // mean time between candidate arrivals, in ns
	low, high float64 // lowest and highest rate in the time slice, relative to the mean rate
}

// relative returns the rate at time t divided by the mean rate.
func (p *diurnalProcess) relative(t int64) float64 {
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
	const margin = 1e-9
	low = p.relative(start)
	high = p.relative(end)
	if low > high {
		low, high = high, low
	}
	if p.passes(start, end, 0.25) {
		high = 1 + p.amplitude
	}
	if p.passes(start, end, 0.75) {
		low = 1 - p.amplitude
	}
	return low - margin, high + margin
}

// passes reports whether a time of day, given as a fraction of the day, occurs between start and
// end.
func (p *diurnalProcess) passes(start, end int64, part float64) bool {
	length := float64(end-start) / float64(p.day)
	from := float64((start%p.day+p.shift)%p.day) / float64(p.day)
	const margin = 1e-9
	return length >= 1 || math.Mod(part-from+2+margin, 1) <= length+2*margin
}

func (p *diurnalProcess) times(at []int64) int {
	now, random := p.at, p.random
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
