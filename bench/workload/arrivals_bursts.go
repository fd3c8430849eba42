package workload

import (
	"fmt"
	"math"
	"sort"
	"time"

	"github.com/keyspread/keyspread/partition"
)

// Bursts are on and off: records come by a Poisson process while it is on, and
// none while it is off. Over whole periods the mean rate is that of the traffic:
//
//	mean = peak · On,   peak = rate / On
//
// On and off have fixed lengths, the run beginning with the first burst, so that
// the mean is kept in every period and a short run can be compared with another.
// With Exponential the lengths are exponential with the same means and the run
// begins anywhere in them: the interrupted Poisson process of queueing theory
// (Kuczura, Bell System Technical Journal 52, 1973), whose mean needs many
// periods to show.
type Bursts struct {
	On          float64       // share of the time, above 0 to 1
	Period      time.Duration // of one burst and the pause after it, on average
	Exponential bool
}

func (b Bursts) String() string {
	text := fmt.Sprintf("bursts:%s,%v", number(b.On), b.Period)
	if b.Exponential {
		text += ",exponential"
	}
	return text
}

// maxBursts bounds what a run with exponential lengths remembers, 16 bytes each.
const maxBursts = 1 << 22

func (b Bursts) problem(run int64) (parameter, what, fix string) {
	switch {
	case !(b.On > 0 && b.On <= 1):
		return "on", fmt.Sprintf("%s is not a share of the time above 0 and at most 1", number(b.On)), "write for example 0.2: a fifth of the time, at five times the rate"
	case b.Period <= 0:
		return "period", fmt.Sprintf("%v is not above 0", b.Period), "write for example 10s"
	case b.on() == 0:
		return "on", fmt.Sprintf("%s of %v is less than a nanosecond", number(b.On), b.Period), "write a longer period"
	case b.Exponential && run/int64(b.Period) > maxBursts:
		return "period", fmt.Sprintf("%v is so short that a run of %v has more than %d bursts", b.Period, time.Duration(run), maxBursts), "write a longer period"
	}
	return "", "", ""
}

// on returns the length of a burst in ns.
func (b Bursts) on() int64 { return int64(math.Round(b.On * float64(b.Period))) }

func (b Bursts) base(rate float64, run int64, seed uint64) process {
	p := &bursts{to: run, period: int64(b.Period), on: b.on()}
	if !b.Exponential {
		p.gap = second / rate * float64(p.on) / float64(p.period)
		return p
	}
	p.gap = second / rate * b.On
	p.drawn = drawBursts(b, run, generator(partition.DrawBase(seed, burstStream, 0)))
	return p
}

func (Bursts) extra(rate float64, from, to int64) process { return Poisson{}.extra(rate, from, to) }

// A burst is when records come, in ns.
type burst struct{ from, to int64 }

// drawBursts draws the bursts of a run and one after it.
func drawBursts(b Bursts, run int64, random generator) []burst {
	on, off := b.On*float64(b.Period), (1-b.On)*float64(b.Period)
	var all []burst
	at := 0.0
	if random.unit() >= b.On { // begins with a pause; what is left of it is exponential, too
		at = off * exponential(random.next())
	}
	for from := int64(at); from < run; from = int64(at) {
		at += on * exponential(random.next())
		all = append(all, burst{from, int64(min(at, float64(run)))})
		at += off * exponential(random.next())
	}
	return append(all, burst{math.MaxInt64, math.MaxInt64})
}

// A bursts process is a Poisson process whose clock stands still between bursts.
type bursts struct {
	gap        float64 // mean within a burst, ns
	to         int64   // end of the run
	period, on int64
	drawn      []burst // instead of period and on, if lengths are random

	more    generator
	start   int64   // of the slice, ns
	length  float64 // ns
	number  int     // of the burst
	current struct{ from, to float64 }
	at      float64 // of the last record, ns after start
}

// find returns the first burst that ends after t.
func (p *bursts) find(t int64) int {
	if p.drawn != nil {
		return sort.Search(len(p.drawn)-1, func(i int) bool { return p.drawn[i].to > t })
	}
	i := t / p.period
	if t-i*p.period >= p.on {
		i++
	}
	return int(i)
}

// enter makes burst i the current one.
func (p *bursts) enter(i int) {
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

func (p *bursts) open(base uint64, start, end int64) {
	end = min(end, p.to)
	p.more, p.start, p.length = generator(base), start, float64(end-start)
	p.enter(p.find(start))
	p.at = max(0, p.current.from)
}

func (p *bursts) times(at []int64) int {
	now, more := p.at, p.more
	n := 0
	for ; n < len(at); n++ {
		now += p.gap * exponential(more.next())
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
	p.at, p.more = now, more
	return n
}
