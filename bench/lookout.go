package bench

import (
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition"
)

// A lagPoller tells a router how far consumers are behind.
type lagPoller struct {
	feed         *sim.LagFeed
	every, delay int64
	next         int64 // when it tells next
	lag          []int64
}

// newLagPoller returns one for the routers of a run if they look at lag, else nil.
func newLagPoller(phases []phase, since []int64) *lagPoller {
	o, ok := phases[0].router.(partition.LagObserver)
	if !ok {
		return nil
	}
	l := &lagPoller{feed: sim.NewLagFeed(len(since)), lag: make([]int64, len(since))}
	l.every, l.delay = o.LagTiming()
	l.next = l.every
	return l
}

// poll tells a router the lag as it is known at the last multiple of every up to now.
// All records before that have been pushed.
func (l *lagPoller) poll(now int64, s *sim.Sim, r partition.Router) {
	at := now - now%l.every
	l.next = at + l.every
	s.Advance(at)
	l.feed.At(at-l.delay, l.lag)
	r.(partition.LagObserver).ObserveLag(at, l.lag)
}
