package dedupsim

import "github.com/keyspread/keyspread/bench/consumer/dedup"

// samples is the number of hot tier size samples taken while messages arrive.
const samples = 128

// A sampler tracks the peak number of live records in the hot tier.
type sampler struct {
	tiers *stack
	tick  Duration
	every Duration
	next  Duration
	last  Duration
	peak  int64
}

func newSampler(p *SimulateParameters, tiers *stack) sampler {
	length := Duration(float64(p.Messages) / max(p.Rate, 1e-9) * 1e9)
	if len(p.Trace) > 0 {
		length = p.Trace[len(p.Trace)-1].At
	}
	return sampler{tiers: tiers, tick: p.Tick, every: max(length/samples, 1)}
}

// until takes a sample if one is due at now.
func (s *sampler) until(now Duration) {
	if s.tiers == nil || s.tiers.hot == nil {
		return
	}
	s.last = max(s.last, now)
	if now < s.next {
		return
	}
	s.observe(now)
	s.next = now/s.every*s.every + s.every
}

func (s *sampler) observe(now Duration) {
	at := dedup.Time(now / s.tick)
	s.tiers.table.Sweep(at)
	s.peak = max(s.peak, int64(s.tiers.table.Len()))
}

func (s *sampler) end() int64 {
	if s.tiers != nil && s.tiers.hot != nil {
		s.observe(s.last)
	}
	return s.peak
}
