package bench

import (
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file compares a run with the best balance that any routing could reach with every key in order.

// boundOf returns what no strategy can beat with the experiment's own group.
func boundOf(e *Experiment, load *keyload.Traffic, keys *keyTracker) metrics.Bound {
	g := e.groupOn(routers.Layout{{Partitions: e.Topic.Partitions}}, e.Group.Consumers)
	fastest := 1.0
	for _, s := range e.Group.Speeds { // The bound must hold whichever consumer gets the largest key.
		fastest = max(fastest, s.Factor)
	}
	g.Rate *= fastest
	b := load.MeanBound(g, e.target())
	if e.ofPeak > 0 { // The imbalance of a window is relative to the mean at the peak.
		b = load.Bound(g, e.target())
	}
	// If a user or a tenant has several keys, all of its records must share a thread to stay in order.
	var split int64
	for _, records := range keys.byEntity {
		share := float64(records) / float64(keys.records)
		utilisation := share * max(load.Mean.Total(), e.ofPeak*load.PeakRate()) / g.Rate
		b.Utilisation = max(b.Utilisation, utilisation)
		b.Imbalance = max(b.Imbalance, share*float64(e.Topic.Partitions))
		if utilisation > e.target() {
			split += records
		}
	}
	b.SplitShare = max(b.SplitShare, float64(split)/float64(max(1, keys.records)))
	return b
}

// raiseToBound corrects a simulated balance that is below the bound, although the bound applies. Only the noise of a run
// can do that: a key of 212% may send a little less, or its records may happen to take less time.
func raiseToBound(r *Result, d *deployment, calculated bool) {
	e, g := d.experiment, d.group(0)
	sameGroup := d.hasStableGroup() && r.ExtraPartitions == 0 && g.Threads == max(1, e.Group.Threads) && !g.Unordered
	if !sameGroup || r.SplitShare > 0 || r.SplitsAnyKey || r.Imbalance == nil && !calculated {
		return
	}
	raised := func(simulated, bound float64) float64 {
		const noise = 1.1 // A wider gap would be a fault, and must stay visible.
		if bound > noise*simulated {
			return simulated
		}
		return max(simulated, bound)
	}
	r.Utilisation = raised(r.Utilisation, r.Bound.Utilisation)
	if !d.config.Service.PerByte && r.Imbalance != nil {
		r.Imbalance = new(raised(*r.Imbalance, r.Bound.Imbalance))
	}
}
