package workload

import (
	"fmt"
	"math"
	"sort"
	"time"

	"github.com/keyspread/keyspread/partition"
)

// Bursts alternates between Poisson arrivals at rate/On and pauses without records.
//
// By default, bursts and pauses have fixed lengths and the run starts with a burst, so every
// period has the mean rate. With Exponential, their lengths are random and the run starts at a
// random point. This is the interrupted Poisson process (Kuczura, Bell System Technical Journal
// 52, 1973), which needs many periods to reach its mean.
type Bursts struct {
	On          float64       // share of time spent in bursts, in (0, 1]
	Period      time.Duration // mean length of a burst plus a pause
	Exponential bool
}

func (b Bursts) String() string {
	text := fmt.Sprintf("bursts:%s,%v", formatFloat(b.On), b.Period)
	if b.Exponential {
		text += ",exponential"
	}
	return text
}

// maxBursts limits the memory for random bursts, which take 16 bytes each.
const maxBursts = 1 << 22

func (b Bursts) validate(run int64) (parameter, problem, fix string) {
	switch {
	case !(b.On > 0 && b.On <= 1):
		return "on", fmt.Sprintf("%s must be above 0 and at most 1", formatFloat(b.On)), "use a value such as 0.2, which gives bursts at five times the mean rate"
	case b.Period <= 0:
		return "period", fmt.Sprintf("%v must be above 0", b.Period), "use a value such as 10s"
	case b.on() == 0:
		return "on", fmt.Sprintf("%s of %v is less than a nanosecond", formatFloat(b.On), b.Period), "use a longer period"
	case b.Exponential && run/int64(b.Period) > maxBursts:
		return "period", fmt.Sprintf("%v is so short that a run of %v has more than %d bursts", b.Period, time.Duration(run), maxBursts), "use a longer period"
	}
	return "", "", ""
}

// on returns the length of a burst in ns.
func (b Bursts) on() int64 { return int64(math.Round(b.On * float64(b.Period))) }

func (b Bursts) base(rate float64, run int64, seed uint64) process {
	p := &burstProcess{to: run, period: int64(b.Period), on: b.on()}
	if !b.Exponential {
		p.gap = second / rate * float64(p.on) / float64(p.period)
		return p
	}
	p.gap = second / rate * b.On
	p.drawn = drawBursts(b, run, splitMix(partition.DrawBase(seed, burstStream, 0)))
	return p
}

func (Bursts) extra(rate float64, from, to int64) process { return Poisson{}.extra(rate, from, to) }

// A burst is a time interval in ns.
type burst struct{ from, to int64 }

// drawBursts returns the bursts of a run, followed by a sentinel that never starts.
func drawBursts(b Bursts, run int64, random splitMix) []burst {
	on, off := b.On*float64(b.Period), (1-b.On)*float64(b.Period)
	var all []burst
	at := 0.0
	if random.unit() >= b.On { // The run starts in a pause, whose remainder is also exponential.
		at = off * exponential(random.next())
	}
	for from := int64(at); from < run; from = int64(at) {
		at += on * exponential(random.next())
		all = append(all, burst{from, int64(min(at, float64(run)))})
		at += off * exponential(random.next())
	}
	return append(all, burst{math.MaxInt64, math.MaxInt64})
}

// A burstProcess is a Poisson process whose clock stops between bursts.
type burstProcess struct {
	gap        float64 // mean gap between records in a burst, ns
	to         int64   // end of the run
	period, on int64
	drawn      []burst // replaces period and on if lengths are random

	random  splitMix
	start   int64   // slice boundary, ns
	length  float64 // ns
	number  int     // index of the current burst
	current struct{ from, to float64 }
	at      float64 // time of the last record, ns after start
}

// find returns the first burst that ends after t.
func (p *burstProcess) find(t int64) int {
	if p.drawn != nil {
		return sort.Search(len(p.drawn)-1, func(i int) bool { return p.drawn[i].to > t })
	}
	i := t / p.period
	if t-i*p.period >= p.on {
		i++
	}
	return int(i)
}

func (p *burstProcess) enter(i int) {
	var b burst
	switch {
	case p.drawn != nil:
		b = p.drawn[min(i, len(p.drawn)-1)]
	case int64(i) > p.to/p.period:
		b = burst{math.MaxInt64, math.MaxInt64}
	default:
		b = burst{int64(i) * p.period, int64(i)*p.period + p.on}
	}
	p.number = i
	p.current.from, p.current.to = float64(b.from-p.start), float64(b.to-p.start)
}

func (p *burstProcess) open(base uint64, start, end int64) {
	end = min(end, p.to)
	p.random, p.start, p.length = splitMix(base), start, float64(end-start)
	p.enter(p.find(start))
	p.at = max(0, p.current.from)
}

func (p *burstProcess) times(at []int64) int {
	now, random := p.at, p.random
	n := 0
	for ; n < len(at); n++ {
		now += p.gap * exponential(random.next())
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
	p.at, p.random = now, random
	return n
}
