package bench

import (
	"cmp"
	"context"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition/assignor"
)

// This file judges a group whose assignor does not guarantee which partitions share a consumer. The utilisation is then the
// median over the assignments that the group can end up with, and the run simulates one that is nearest to that median.

// A sampledGroup holds the utilisations of such a group, and the assignment to simulate. It is nil for any other group.
type sampledGroup struct {
	outcomes keyload.Outcomes // for generated keys, over the key sets too
	owners   []int
}

// sampleGroup returns the sampled group of a replication. m holds its medians, or is nil if the keys keep their names. All
// timings of a strategy share the result.
func sampleGroup(ctx context.Context, spec replicationSpec, stream *sharedStream, m *medians) (*sampledGroup, error) {
	if !spec.drawsAssignment() {
		return nil, nil
	}
	m = cmp.Or(m, &medians{stream: stream})
	return onceOrError(stream, [3]any{"sampled group", spec.Experiment, spec.strategy}, func() (*sampledGroup, error) {
		// Probes and records change the state of a router, so they go to a second one.
		d, err := deployRoutes(spec, m.stream, m.strategy)
		if err != nil {
			return nil, err
		}
		own, err := outcomesOf(ctx, d)
		if own == nil || err != nil {
			return nil, err
		}
		g := &sampledGroup{outcomes: own}
		if m.outcomes != nil {
			g.outcomes = m.outcomes
		}
		g.owners = own.Nearest(g.outcomes.Range().Median)
		return g, nil
	})
}

// outcomesOf returns the utilisation of a deployment under each of its assignments, or nil if it has only one.
func outcomesOf(ctx context.Context, d *deployment) (keyload.Outcomes, error) {
	assignments := d.assignments()
	if assignments == nil {
		return nil, nil
	}
	load := d.stream.load(d.experiment, nil)
	if routing := d.routing(d.producers.last(), load); routing != nil {
		return load.Outcomes(keyload.Setup{Routing: routing, Group: d.group(0)}, assignments), nil
	}
	_, outcomes, err := meterRecords(ctx, d, assignments)
	return outcomes, err
}

// typically returns a setup with the typical one of some assignments, or with its own if those are nil.
func typically(load *keyload.Traffic, s keyload.Setup, a keyload.Assignments) keyload.Setup {
	if a != nil {
		s.Owners = load.Outcomes(s, a).Typical()
	}
	return s
}

// fill gives a result the range of its utilisation over the assignments, and the share of them that is overloaded. If the
// utilisation is not calculated, it is that of the simulator's meter.
func (g *sampledGroup) fill(r *Result, s *engine.Sim, calculated bool) {
	outcomes := g.outcomes
	var ofKey float64
	if r.Threads > 1 {
		ofKey = s.KafkaStats().KeyUtilisation
	}
	switch median := outcomes.Range().Median; {
	case calculated || median == 0:
	case r.Utilisation <= ofKey*runNoise: // The thread of one key decides, under any assignment.
		outcomes = outcomes.AtLeast(r.Utilisation)
	default: // The meter sees every window, and the outcomes have only some.
		outcomes = outcomes.Per(median / r.Utilisation).AtLeast(ofKey)
	}
	r.Assignments = assignor.Samples
	ends := outcomes.Range()
	if r.overNames == nil {
		r.overNames = map[string][2]float64{}
	}
	r.overNames["utilisation"] = [2]float64{min(ends.Low, r.Utilisation), max(ends.High, r.Utilisation)}
	r.OverloadedShare = outcomes.ShareAbove(1)
	if r.OverloadedShare > metrics.OverloadedShareLimit && r.Utilisation <= 1 { // Otherwise the overload is plain already.
		r.add(finding.Finding{Code: finding.UnluckyAssignment, Value: r.OverloadedShare, Limit: outcomes[len(outcomes)-1].Load})
	}
}
