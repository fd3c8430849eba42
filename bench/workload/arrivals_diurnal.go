package workload

import (
	"fmt"
	"math"
	"time"
)

// Diurnal arrivals follow the day: a Poisson process of the rate
//
//	λ(t) = λ0 · (1 + Amplitude · sin(2π·(t + Start)/Day))
//
// λ0 being the rate of the traffic, which is the mean over whole days. A run
// that begins at Start 0 begins where the rate is the mean and rises.
type Diurnal struct {
	Amplitude float64       // above 0 to 1: at 1 the rate falls to nothing once a day
	Day       time.Duration // 24h, or shorter to see a day in a short run
	Start     time.Duration // of the run after the rise through the mean, 0 to Day
}

func (d Diurnal) String() string {
	text := fmt.Sprintf("diurnal:%s,%v", number(d.Amplitude), d.Day)
	if d.Start != 0 {
		text += fmt.Sprintf(",%v", d.Start)
	}
	return text
}

func (d Diurnal) problem(int64) (parameter, what, fix string) {
	switch {
	case !(d.Amplitude > 0 && d.Amplitude <= 1):
		return "amplitude", fmt.Sprintf("%s is not above 0 and at most 1", number(d.Amplitude)), "write for example 0.6: from 0.4 to 1.6 times the rate"
	case d.Day <= 0:
		return "day", fmt.Sprintf("%v is not above 0", d.Day), "write for example 24h"
	case d.Start < 0 || d.Start > d.Day:
		return "start", fmt.Sprintf("%v is not from 0 to the length of the day, %v", d.Start, d.Day), "write when in the day the run begins"
	}
	return "", "", ""
}

func (d Diurnal) base(rate float64, run int64, _ uint64) process {
	return &diurnal{amplitude: d.Amplitude, day: int64(d.Day), shift: int64(d.Start), mean: second / rate, to: run}
}

func (Diurnal) extra(rate float64, from, to int64) process { return Poisson{}.extra(rate, from, to) }

// A diurnal process thins a faster Poisson process (Lewis and Shedler, Naval
// Research Logistics Quarterly 26, 1979): a candidate at t is kept with the
// probability λ(t)/bound. The bound λ0(1 + Amplitude) would do; the highest rate
// within the slice wastes fewer candidates, and the lowest one tells of most that
// they are kept, without a sine.
type diurnal struct {
	amplitude  float64
	day, shift int64   // ns
	mean       float64 // gap at the mean rate, ns
	to         int64

	more      generator
	start     int64 // of the slice
	length    float64
	at        float64
	gap       float64 // of candidates
	low, high float64 // bounds within the slice of λ/λ0
}

// relative returns λ(t)/λ0.
func (p *diurnal) relative(t int64) float64 {
	return 1 + p.amplitude*math.Sin(2*math.Pi*float64((t%p.day+p.shift)%p.day)/float64(p.day))
}

func (p *diurnal) open(base uint64, start, end int64) {
	end = min(end, p.to)
	p.more, p.start, p.length, p.at = generator(base), start, float64(end-start), 0
	p.low, p.high = p.bounds(start, end)
	p.gap = p.mean / p.high
}

// bounds returns the lowest and highest λ/λ0 from start to end, with room for
// rounding.
func (p *diurnal) bounds(start, end int64) (low, high float64) {
	const room = 1e-9
	low, high = p.relative(start), p.relative(end)
	if low > high {
		low, high = high, low
	}
	if p.passes(start, end, 0.25) {
		high = 1 + p.amplitude
	}
	if p.passes(start, end, 0.75) {
		low = 1 - p.amplitude
	}
	return low - room, high + room
}

// passes reports whether a time of day, as a part of the day, may lie between
// start and end.
func (p *diurnal) passes(start, end int64, part float64) bool {
	length := float64(end-start) / float64(p.day)
	from := float64((start%p.day+p.shift)%p.day) / float64(p.day)
	const room = 1e-9
	return length >= 1 || math.Mod(part-from+2+room, 1) <= length+2*room
}

func (p *diurnal) times(at []int64) int {
	now, more := p.at, p.more
	sure := p.low / p.high
	n := 0
	for n < len(at) {
		now += p.gap * exponential(more.next())
		if now >= p.length {
			break
		}
		t := p.start + int64(now)
		if u := more.unit(); u < sure || u*p.high < p.relative(t) {
			at[n] = t
			n++
		}
	}
	p.at, p.more = now, more
	return n
}
