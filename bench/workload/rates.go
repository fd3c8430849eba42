package workload

import (
	"slices"
)

// Rates holds the expected rate of each key in a stream. [Rates.RateWindows] and
// [Rates.ShareWindows] describe how the base rates vary over time.
type Rates struct {
	Base     []float64 // mean records/s by key, without hot-key traffic
	Windows  []Window  // one per element of Traffic.Hot
	Duration int64     // length of the run, ns

	arrivals varying // nil unless the arrival process changes its rate
	counts   *counts // nil unless keys come from a trace or are sessions
}

// A Window is an interval in which a key has extra traffic. The rates of overlapping windows add
// up. It converts to hotkeys.Window.
type Window struct {
	Key      int32
	From, To int64   // ns since the start of the run
	Rate     float64 // additional records/s
}

// Mean returns the rate of each key over the whole run, windows included.
func (r *Rates) Mean() []float64 {
	mean := slices.Clone(r.Base)
	for _, w := range r.Windows {
		mean[w.Key] += w.Rate * float64(w.To-w.From) / float64(r.Duration)
	}
	return mean
}

// Rates returns the expected rates of the keys. For session keys it counts the actual records,
// including those of hot keys, and returns no windows.
func (s *Stream) Rates() *Rates {
	r := &Rates{Base: make([]float64, s.keys.Len()), Duration: s.duration}
	if s.traffic.key() == BySession {
		r.counts = s.count(s.duration)
		for key, bins := range r.counts.keys {
			for _, b := range bins {
				r.Base[key] += float64(b.records)
			}
			r.Base[key] *= second / float64(s.duration)
		}
		return r
	}
	if replay := s.traffic.Replay; replay != nil {
		base := *s.streamPlan
		base.hot = nil
		r.counts = base.count(min(s.duration, replay.length()))
	} else {
		r.arrivals, _ = s.traffic.arrivals().(varying)
	}
	for _, h := range s.hot {
		r.Windows = append(r.Windows, h.Window)
	}
	of := s.users.rates(s)
	switch s.traffic.key() {
	case ByTenant:
		sumByGroup(r.Base, of, s.users.tenant)
	case ByGroup:
		sumByGroup(r.Base, of, s.users.group)
	default:
		copy(r.Base, of)
	}
	return r
}

// sumByGroup adds each user's rate to the user's group.
func sumByGroup(groups, users []float64, of membership) {
	for u, rate := range users {
		groups[of[u]] += rate
	}
}

// rates returns each user's base rate in records/s, excluding records with a null key.
func (p *userSet) rates(s *Stream) []float64 {
	keyed := 1 - s.nullShare
	if t := s.traffic.Replay; t != nil {
		records, _ := t.records(s.duration)
		rates := make([]float64, len(records))
		for i, n := range records {
			rates[i] = keyed * float64(n) * second / float64(s.duration)
		}
		return rates
	}
	weights, err := p.weights()
	if err != nil {
		panic(err) // Open has already validated the weights.
	}
	rates := make([]float64, len(weights))
	total := pairwiseSum(weights)
	for i, w := range weights {
		rates[i] = w / total * keyed * s.traffic.Rate
	}
	return rates
}
