package bench

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/fault"
)

// This file asks what happens if the largest key or tenant sends more, on top of the other traffic.

// WithLargestKeyRate returns a copy of the experiment in which the largest key has the given peak rate. All other keys keep their
// rates, so the topic's rate changes too. The rate is in records/s, or in bytes/s if Group.Service.PerByte is set. The key keeps
// the times of its records, and generated keys still get the median over many key sets.
//
// As with [Experiment.WithLargestKey], the keys are given weights, and a trace is no longer replayed. The errors wrap
// [ErrImpossibleShare] or [ErrCannotScale], or are those of [Run].
func (e *Experiment) WithLargestKeyRate(rate float64) (*Experiment, error) {
	return e.withLargestRate(ofKey, rate)
}

// WithLargestTenantRate is like [Experiment.WithLargestKeyRate] for the largest tenant, all of whose keys grow alike.
func (e *Experiment) WithLargestTenantRate(rate float64) (*Experiment, error) {
	return e.withLargestRate(ofTenant, rate)
}

func (e *Experiment) withLargestRate(kind senderKind, rate float64) (_ *Experiment, err error) {
	defer fault.Recover(&err)
	if err := e.Validate(); err != nil {
		return nil, err
	}
	m, err := e.tableModel()
	if err != nil {
		return nil, err
	}
	index, peak := m.largest(kind)
	switch {
	case peak == 0:
		return nil, fmt.Errorf("%w: the traffic has no largest %s", ErrCannotScale, kind)
	case !(rate > 0):
		return nil, fmt.Errorf("%w: the rate %g must be above 0", ErrImpossibleShare, rate)
	}
	var weights []float64
	if kind == ofTenant {
		weights = m.tenants().WeightsFor(index, rate/peak)
	} else {
		for key := range m.load.Keys {
			weights = append(weights, m.load.Weight(key))
		}
		weights[index] *= rate / peak
	}
	grown, t := *m.given, *m.given.Traffic
	grown.Traffic = &t
	if err := m.stopReplay(&grown); err != nil {
		return nil, err
	}
	grown.weighted = keyWeights{t.Keys, weights}
	scaleRates(&t, m.load.Weighted(weights).Peak()/m.load.Peak())
	return &grown, impossibleShare(grown.Validate())
}

// tableModel returns the model of the experiment's traffic as a table, whose keys can be weighted.
func (e Experiment) tableModel() (*skewModel, error) {
	if given := e.withDefaults(); given.recorded() == nil {
		counted, err := e.Traffic.Counted(e.Topic, e.Peak, traffic.HeavyKeys)
		if err != nil {
			return nil, err
		}
		t := *counted
		t.Duration, t.Producers = cmp.Or(t.Duration, e.Traffic.Length()), e.Traffic.Producers
		e.Traffic, e.Peak = &t, given.Peak
	}
	if e.withDefaults().recorded() == nil {
		return nil, fmt.Errorf("%w: other fields of the traffic change its keys", ErrCannotScale)
	}
	return newSkewModel(&e)
}
