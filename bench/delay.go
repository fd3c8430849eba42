package bench

import (
	"cmp"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/metrics"
)

// This file finds the keys and tenants that are delayed; see [metrics.Delay]. The overloaded consumers have the same source as the
// utilisation beside them: the rates of the keys if that is calculated, and otherwise the meter of the simulator.

// others returns the keys of a model that are not too large.
func (s *sharedStream) others(e *Experiment, load *keyload.Traffic) keyload.Others {
	return once(s.generated, [3]any{"others", load, e.loadKey()}, func() keyload.Others { return load.Others(e.loadKey().limit) })
}

// A delayFinder finds who is delayed in a finished run.
type delayFinder struct {
	deployment *deployment
	throttle   *throttle
	sim        *engine.Sim
	noisy      []string       // the names of the noisy tenants
	median     *metrics.Delay // over the key sets, without the tenants; nil unless the balance is a median too
}

// fill sets who is delayed, once the result has its utilisation. calculated says whether that comes from the rates.
func (f delayFinder) fill(r *Result, load *keyload.Traffic, calculated bool) {
	d := f.deployment
	facts := trafficFacts{d.experiment, d.stream}
	others := d.stream.others(d.experiment, load)
	for _, k := range others.TooLarge[:min(len(others.TooLarge), sizing.MaxListed)] {
		r.TooLarge = append(r.TooLarge, facts.keyPeak(load, k.Key, k.Peak))
	}
	if r.TooLarge == nil && finding.Has(r.Findings, finding.SmallFetches) { // No load shows which consumers are behind then.
		return
	}
	if d.stream.tenants != nil {
		others.Tenants = d.stream.tenantsOf(d.experiment)
		others.Noisy = indexesOf[int](others.Tenants.Names, f.noisy)
	}
	overNames := f.median != nil
	switch {
	case !calculated || d.config.Quota != nil || f.mayAbsorb():
		r.Delay = f.meteredDelay(others, load, r.Utilisation)
	case f.throttle.holdsBack():
		others.HeldBack = f.throttle.admitted.HeldBack
		r.Delay = others.DelayBy(f.throttle.admitted.Overload, inStream(load, d.producers.last().slotsOf))
	case overNames && others.Tenants == nil:
		r.Delay = *f.median
	default:
		r.Delay = others.Delay(keyload.Setup{Routing: d.routing(d.producers.last(), load), Group: d.group(0)})
		if overNames { // Only the tenants are counted for the simulated key set alone.
			r.DelayedKeyShare, r.OtherUtilisation = f.median.DelayedKeyShare, f.median.OtherUtilisation
		}
	}
	if fair := d.config.Fair; fair != nil && r.Delays() && r.Utilisation > 1 {
		excess := (r.Utilisation - 1) * d.experiment.threadRate() / load.RecordSize
		r.BufferSeconds = float64(fair.Buffer) / excess
	}
}

// mayAbsorb reports whether a fair queue could take in an overload. Steady traffic never ends, however short its run is.
func (f delayFinder) mayAbsorb() bool {
	d := f.deployment
	return d.config.Fair != nil && len(d.stream.tenants.Names) > 1 && !d.stream.rates.Steady()
}

// meteredDelay returns the worst delay in any stage of the run. No consumer counts as busier than the given utilisation,
// which can be a calculated one without the noise of the meter.
func (f delayFinder) meteredDelay(others keyload.Others, load *keyload.Traffic, utilisation float64) (worst metrics.Delay) {
	stages := stages{f.deployment, f.sim.Layout()}
	var from int64
	for _, to := range stages.ends() {
		overload, slotsOf := f.sim.Overload(from, to), inStream(load, stages.homesBefore(to))
		others.SlotFor = stages.tenantSlotsBefore(to, load, others.Tenants)
		if utilisation <= 1 {
			overload.Windows = nil
		}
		others.HeldBack = f.throttle.apply(others.Tenants, &overload, slotsOf)
		for consumer, u := range overload.Utilisations {
			overload.Utilisations[consumer] = min(u, utilisation)
			if f.mayAbsorb() && f.sim.Absorbs(consumer, load.RecordSize) {
				overload.Set(consumer, false)
			}
		}
		worst = worseDelay(worst, others.DelayBy(overload, slotsOf))
		from = to
	}
	return worst
}

// worseDelay returns the higher of each figure.
func worseDelay(a, b metrics.Delay) metrics.Delay {
	return metrics.Delay{
		DelayedKeyShare:  higher(a.DelayedKeyShare, b.DelayedKeyShare),
		DelayedTenants:   higher(a.DelayedTenants, b.DelayedTenants),
		OtherUtilisation: higher(a.OtherUtilisation, b.OtherUtilisation),
	}
}

func higher[T cmp.Ordered](a, b *T) *T {
	if a == nil || b != nil && *b > *a {
		return b
	}
	return a
}
