package workload

import (
	"fmt"
	"math"
	"time"
)

// Diurnal is a Poisson process with a daily cycle around the mean rate λ0:
//
//	λ(t) = λ0 · (1 + Amplitude · sin(2π·(t + Start)/Day))
type Diurnal struct {
	Amplitude float64       // in (0, 1]; at 1 the rate drops to zero once a day
	Day       time.Duration // length of the cycle; shorten it to fit a short run
	Start     time.Duration // offset into the cycle, from 0 to Day
}

func (d Diurnal) String() string {
	text := fmt.Sprintf("diurnal:%s,%v", formatFloat(d.Amplitude), d.Day)
	if d.Start != 0 {
		text += fmt.Sprintf(",%v", d.Start)
	}
	return text
}

func (d Diurnal) validate(int64) (parameter, problem, fix string) {
	switch {
	case !(d.Amplitude > 0 && d.Amplitude <= 1):
		return "amplitude", fmt.Sprintf("%s must be above 0 and at most 1", formatFloat(d.Amplitude)), "use a value such as 0.6, which gives 0.4 to 1.6 times the mean rate"
	case d.Day <= 0:
		return "day", fmt.Sprintf("%v must be above 0", d.Day), "use a value such as 24h"
	case d.Start < 0 || d.Start > d.Day:
		return "start", fmt.Sprintf("%v must be from 0 to the length of the day, %v", d.Start, d.Day), "set the time of day at which the run starts"
	}
	return "", "", ""
}

func (d Diurnal) base(rate float64, run int64, _ uint64) process {
	return &diurnalProcess{amplitude: d.Amplitude, day: int64(d.Day), shift: int64(d.Start), mean: second / rate, to: run}
}

func (Diurnal) extra(rate float64, from, to int64) process { return Poisson{}.extra(rate, from, to) }

// A diurnalProcess thins a faster Poisson process (Lewis and Shedler, Naval Research Logistics
// Quarterly 26, 1979). It keeps a candidate at time t with probability λ(t)/λmax, where λmax is
// the highest rate in the slice. The lowest rate in the slice lets it accept most candidates
// without computing a sine.
type diurnalProcess struct {
	amplitude  float64
	day, shift int64   // ns
	mean       float64 // gap at the mean rate, ns
	to         int64

	random    splitMix
	start     int64 // slice boundary, ns
	length    float64
	at        float64
	gap       float64 // mean gap between candidates, ns
	low, high float64 // bounds of λ/λ0 in the slice
}

// relative returns λ(t)/λ0.
func (p *diurnalProcess) relative(t int64) float64 {
	return 1 + p.amplitude*math.Sin(2*math.Pi*float64((t%p.day+p.shift)%p.day)/float64(p.day))
}

func (p *diurnalProcess) open(base uint64, start, end int64) {
	end = min(end, p.to)
	p.random, p.start, p.length, p.at = splitMix(base), start, float64(end-start), 0
	p.low, p.high = p.bounds(start, end)
	p.gap = p.mean / p.high
}

// bounds returns the lowest and highest λ/λ0 between start and end, with a margin for rounding.
func (p *diurnalProcess) bounds(start, end int64) (low, high float64) {
	const margin = 1e-9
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
	return low - margin, high + margin
}

// passes reports whether the given fraction of the day may fall between start and end.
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
		now += p.gap * exponential(random.next())
		if now >= p.length {
			break
		}
		t := p.start + int64(now)
		if u := random.unit(); u < acceptBelow || u*p.high < p.relative(t) {
			at[n] = t
			n++
		}
	}
	p.at, p.random = now, random
	return n
}
