package workload

import (
	"slices"
)

// Rates are the mean rates of the keys of a stream, as far as its parameters tell
// them: share times rate, and windows in which hot keys have more. [Rates.RateWindows] and
// [Rates.ShareWindows] tell how base rates vary during the run.
type Rates struct {
	Base     []float64 // records/s of each key outside of its windows
	Windows  []Window  // in the order of the hot keys they come from
	Duration int64     // of the run, ns

	arrivals varying // nil unless the arrival process changes its rate
	counts   *counts // nil unless keys come from a trace or are sessions
}

// A Window is a time in which a key has more records than its base rate. Windows
// of one key may overlap; their rates add up. The fields are those of
// hotkeys.Window, which finds out what is hot.
type Window struct {
	Key      int32
	From, To int64   // ns since the start of the run
	Rate     float64 // records/s on top
}

// Mean returns the rate of each key over the whole run, windows included.
func (r *Rates) Mean() []float64 {
	mean := slices.Clone(r.Base)
	for _, w := range r.Windows {
		mean[w.Key] += w.Rate * float64(w.To-w.From) / float64(r.Duration)
	}
	return mean
}

// Rates returns the rates of the keys. Sessions come and go, so that theirs are
// over the whole run what the run will have, and there are no windows.
func (s *Stream) Rates() *Rates {
	r := &Rates{Base: make([]float64, s.keys.Len()), Duration: s.run}
	if s.traffic.key() == BySession {
		r.counts = s.count(s.run)
		for key, bins := range r.counts.keys {
			for _, b := range bins {
				r.Base[key] += float64(b.records)
			}
			r.Base[key] *= second / float64(s.run)
		}
		return r
	}
	if replay := s.traffic.Replay; replay != nil {
		base := *s.scene
		base.hot = nil
		r.counts = base.count(min(s.run, replay.length()))
	} else {
		r.arrivals, _ = s.traffic.arrivals().(varying)
	}
	for _, h := range s.hot {
		r.Windows = append(r.Windows, h.Window)
	}
	of := s.people.rates(s)
	switch s.traffic.key() {
	case ByTenant:
		addUp(r.Base, of, s.people.tenant)
	case ByGroup:
		addUp(r.Base, of, s.people.group)
	default:
		copy(r.Base, of)
	}
	return r
}

// addUp adds the rates of users to those of their groups.
func addUp(groups, users []float64, of groupOf) {
	for u, rate := range users {
		groups[of[u]] += rate
	}
}

// rates returns the rate of each user's base traffic with a key.
func (p *people) rates(s *Stream) []float64 {
	keyed := 1 - s.null
	if t := s.traffic.Replay; t != nil {
		records, _ := t.records(s.run)
		rates := make([]float64, len(records))
		for i, n := range records {
			rates[i] = keyed * float64(n) * second / float64(s.run)
		}
		return rates
	}
	weights, err := p.weights()
	if err != nil {
		panic(err) // they were there when the stream was opened
	}
	rates := make([]float64, len(weights))
	total := pairwiseSum(weights)
	for i, w := range weights {
		rates[i] = w / total * keyed * s.traffic.Rate
	}
	return rates
}
