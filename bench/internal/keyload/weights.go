package keyload

import "slices"

// This file lets some keys of a sample send more or less than they have. Copied rows would take as much memory as the trace,
// and would make the chance in a key's counts look like bursts. With weights, a count keeps its relative error.

// Weighted returns the sample in which the load of each key is multiplied by its weight. The sample must have none yet.
func (s Sample) Weighted(weights []float64) Sample {
	s.weights = weights
	if s.others != nil {
		var weighted float64
		for key := range s.Keys {
			weighted += s.amount(s.others(key))
		}
		s.part = ratio(weighted, s.of(s.allOthers.Records, s.allOthers.Bytes))
	}
	return s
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
