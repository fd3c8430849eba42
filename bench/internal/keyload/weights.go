package keyload

import (
	"slices"
	"sync"

	"gonum.org/v1/gonum/floats"
)

// This file lets some keys of a sample send more or less than they have. Copied rows would take as much memory as the trace,
// and would make the chance in a key's counts look like bursts. With weights, a count keeps its relative error.

// Weighted returns the sample in which the load of each key is multiplied by its weight. The sample must have none yet.
func (s Sample) Weighted(weights []float64) Sample {
	s.setWeights(weights)
	if s.others != nil {
		var weighted float64
		for key := range s.Keys {
			weighted += s.amount(new(s.others(key)))
		}
		s.part = ratio(weighted, s.of(s.allOthers.Records, s.allOthers.Bytes))
	}
	return s
}

func (s *Sample) setWeights(weights []float64) {
	s.weights, s.weightsID = weights, fingerprint(weights)
}

// Weight returns the factor by which the load of a key exceeds that of its rows.
func (s *Sample) Weight(key int) float64 {
	if s.weights == nil {
		return 1
	}
	return s.weights[key]
}

// A Sender is a key or a tenant, with its rates.
type Sender struct {
	Index int
	Peak  float64
	Rates []float64 // in each of the chosen windows
}

// KeySender describes a key.
func (t *Traffic) KeySender(key int) Sender {
	s := Sender{Index: key, Rates: t.Rates(key)}
	s.Peak = slices.Max(s.Rates)
	if i := slices.IndexFunc(t.keyPeaks(), func(k TopKey) bool { return k.Key == key }); i >= 0 {
		s.Peak = t.keyPeaks()[i].Peak
	}
	return s
}

// Sender describes a tenant.
func (n *Tenants) Sender(tenant int) Sender {
	s := Sender{Index: tenant, Peak: n.peaks()[tenant]}
	for _, w := range n.traffic.Windows {
		s.Rates = append(s.Rates, n.ratesIn(w)[tenant])
	}
	return s
}

// FactorFor returns the factor by which a sender must grow, so that its peak is a share below 1 of the topic's peak. It is
// exact if the topic then has its peak in one of the chosen windows. The result is 0 if nobody else sends.
func (t *Traffic) FactorFor(s Sender, share float64) (factor float64) {
	for i, w := range t.Windows {
		factor = max(factor, s.factorIn(w.Total(), s.Rates[i], share))
	}
	return factor
}

// CountedFactorFor is like [Traffic.FactorFor] for a key of a trace with [Sample.Whole]. It searches all windows, and so is
// exact.
func (t *Traffic) CountedFactorFor(s Sender, share float64) (factor float64) {
	var own float64
	for w := range t.Slide(func(key int, amount float64) {
		if key == s.Index {
			own += amount
		}
	}) {
		factor = max(factor, s.factorIn(t.Scale*w.Amount, t.Scale*own, share))
	}
	return factor
}

// factorIn returns the factor at which the sender's peak is a share of one window's total rate, of which it has a part now.
// That solves factor × peak = share × (others + factor × own). The busiest window needs the highest factor.
func (s Sender) factorIn(total, own, share float64) float64 {
	own = min(own, s.Peak)
	if others := total - own; others > roundingSlack*total {
		return share * others / (s.Peak - share*own)
	}
	return 0
}

// KeysOf returns the keys of which a tenant has most. It returns false if those have more than a negligible part of other
// tenants, or lack such a part of this one.
func (n *Tenants) KeysOf(tenant int) (keys []int, separate bool) {
	var own, mixed float64
	for key := range n.traffic.Keys {
		for _, s := range n.of(key) {
			if s.Tenant != tenant {
				continue
			}
			rate := n.traffic.Rate(key)
			own += s.Share * rate
			mixed += min(s.Share, 1-s.Share) * rate
			if s.Share > 1-s.Share {
				keys = append(keys, key)
			}
		}
	}
	return keys, mixed <= own/NegligibleOneIn
}

// WeightsFor returns the weight of every key if a tenant sends so many times as much. A key that several tenants use grows only by
// that tenant's part.
func (n *Tenants) WeightsFor(tenant int, factor float64) []float64 {
	weights := make([]float64, n.traffic.Keys)
	for key := range weights {
		weights[key] = n.traffic.Weight(key)
		for _, s := range n.of(key) {
			if s.Tenant == tenant {
				weights[key] *= 1 + (factor-1)*s.Share
			}
		}
	}
	return weights
}

// Largest returns the tenant with the highest peak, and that peak. The peak is 0 with fewer than two tenants, or for nil tenants.
func (n *Tenants) Largest() (tenant int, peak float64) {
	if n == nil || floats.Count(func(peak float64) bool { return peak > 0 }, n.peaks()) < 2 {
		return 0, 0
	}
	return floats.MaxIdx(n.peaks()), floats.Max(n.peaks())
}

// WithKeyTimes returns the traffic in which one key sends so many times as much, at least 1, and all others keep their rates. It
// has the same windows and the same large keys, so every routing of t applies to it. Unlike [New] for a weighted sample, it takes
// no pass over the keys or the rows.
func (t Traffic) WithKeyTimes(key int, factor float64) *Traffic {
	grow := func(w *Window) *Window {
		added, grown := KeyLoad{key, t.LoadOf(key, w).times(Load{Rate: factor - 1})}, *w
		grown.Sum.add(added.Load, 1)
		grown.Bursty = slices.Clone(w.Bursty)
		if i, found := slices.BinarySearchFunc(w.Bursty, key, func(a KeyLoad, key int) int { return a.Key - key }); found {
			grown.Bursty[i].add(added.Load, 1)
		} else {
			grown.Bursty = slices.Insert(grown.Bursty, i, added)
		}
		return t.divided(grown)
	}
	t.Mean, t.Windows = grow(t.Mean), slices.Clone(t.Windows)
	for i, w := range t.Windows {
		t.Windows[i] = grow(w)
	}
	growTop := func(top []TopKey) []TopKey {
		top = slices.Clone(top)
		if i := slices.IndexFunc(top, func(k TopKey) bool { return k.Key == key }); i >= 0 {
			top[i] = TopKey{key, factor * top[i].Peak, t.Rates(key)}
		}
		return top
	}
	t.Top = growTop(t.Top)
	if !t.hasOtherWindows() {
		return &t
	}
	weights := slices.Repeat([]float64{1}, t.Keys)
	copy(weights, t.weights)
	weights[key] *= factor
	counted, bursts := t.countedTop, t.burstRows
	t.setWeights(weights)
	t.countedTop = sync.OnceValue(func() []TopKey { return growTop(counted()) })
	t.burstRows = sync.OnceValue(func() *burstRows {
		b := *bursts()
		b.setWeights(weights)
		return &b
	})
	return &t
}
