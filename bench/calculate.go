package bench

import (
	"cmp"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
)

// A calculator sets the figures of a finished run that follow from the rates of the keys: the balance of a router without
// state, the bounds, and the cost of the switch from today's routing. Package keyload has the arithmetic.
type calculator struct {
	deployment *deployment
	throttle   *throttle
	medians    *medians // nil if the keys keep their names
	balance    balanceWriter
	keepNames  bool // see Runner.KeepNames
	loadsOnly  bool // see Runner.LoadsOnly
}

// fill sets those figures, once the simulation has set its own. It returns nil if the utilisation is still that of the meter.
func (c calculator) fill(r *Result, load *keyload.Traffic) (calculated *calculation) {
	d := c.deployment
	e, keys := d.experiment, d.producers.keys
	r.Bound = boundOf(e, load, keys)
	r.LargestKey = trafficFacts{e, d.stream}.largestKey(load)
	r.SplitShare = keys.splitShare(load)
	r.SplitObserved = d.producers.observes()
	keys.extendOrder(r)
	if r.HotKeys != nil {
		r.HotKeys = new(max(*r.HotKeys, e.followed.hot))
	}

	var cost keyload.Cost
	if m := c.medians; m != nil && m.cost != nil {
		cost = *m.cost
	} else {
		routing := d.routing(d.producers.last(), load)
		if routing == nil || !c.loadsOnly { // Without a routing, this also finds the keys that the router splits.
			cost = switchCost(d, load, routing, r.Utilisation)
		}
		if m != nil && m.today != nil {
			cost = m.today.WithBacklog(cost)
		}
		// The noise of a run would set a row apart from a plan with the same routing, and could take it below the bound.
		if routing != nil && !routing.Keyless && load.HasKeys() && d.hasStableGroup() && !c.keepNames && !c.throttle.holdsBack() {
			calculated = c.calculateBalance(r, load, keyload.Setup{Routing: routing, Group: d.group(0)})
		}
	}
	if c.medians != nil {
		calculated = cmp.Or(c.fillMedians(r), calculated)
	}
	r.SplitsAnyKey = keys.splitsAnyKey(r)
	if c.throttle.atProducers() {
		r.Quotas = c.throttle.admitted.Quotas
	}
	if c.throttle.holdsBack() {
		calculated = c.calculateAdmitted(r, load)
		cost = cost.DrainingAt(r.Utilisation) // By the routing alone, the overload would go on.
	} else if !c.keepNames {
		raiseToBound(r, d, c.loadsOnly && calculated != nil)
	}
	if keys.adapts() && e.ofPeak > 0 { // Both shares are then of one window.
		cost.RecordsMoved = max(cost.RecordsMoved, keys.shareInRun(keys.splitByRecords))
	}
	if load.HasKeys() && !c.loadsOnly {
		r.setCost(cost)
	}
	return calculated
}

// fillMedians sets the figures over the key sets. It returns nil if the utilisation is not among them.
func (c calculator) fillMedians(r *Result) *calculation {
	m := c.medians
	r.KeySets = m.keySets
	if m.split != nil {
		r.SplitShare = *m.split
	}
	if c.throttle.holdsBack() { // The study has left out the quota, whose rates fit only the simulated key set.
		return nil
	}
	if m.diverted != nil {
		r.DivertedShare = m.diverted
	}
	if m.imbalance != nil {
		c.balance.setImbalance(r, *m.imbalance)
	}
	s := m.balance
	if s == nil {
		return nil
	}
	c.balance.set(r, keyload.Balance{
		Utilisation: s.Utilisation.Median, MeanUtilisation: s.MeanUtilisation.Median, Imbalance: s.Imbalance.Median,
	})
	// Small fetches can raise the median above its range.
	ends := func(x keysets.Range, median float64) [2]float64 { return [2]float64{x.Low, max(x.High, median)} }
	r.overNames = map[string][2]float64{
		"utilisation":     ends(s.Utilisation, r.Utilisation),
		"meanUtilisation": ends(s.MeanUtilisation, r.MeanUtilisation),
		"imbalance":       ends(s.Imbalance, s.Imbalance.Median),
	}
	return m.median
}

// modelHasRun reports whether the model of the load has the period of the run.
func (d *deployment) modelHasRun(load *keyload.Traffic) bool {
	e := d.experiment
	return e.Traffic.Replays() && load.Whole && e.Warmup == 0 || d.stream.rates.Steady()
}

// calculateBalance sets the balance of a routing, if the model has the period of the run. Otherwise it returns nil.
func (c calculator) calculateBalance(r *Result, load *keyload.Traffic, s keyload.Setup) *calculation {
	d := c.deployment
	var calculated *calculation
	switch e := d.experiment; {
	case !d.modelHasRun(load):
	case e.Traffic.Replays():
		calculated = d.stream.calculate(e, load, s)
		b := load.Balance(s.Routing, s.Group)
		b.Utilisation = keyload.Highest(calculated.usages)
		c.balance.set(r, b)
	default:
		calculated = d.stream.calculate(e, load, s)
		worst := keyload.Highest(calculated.usages)
		c.balance.set(r, keyload.Balance{Utilisation: worst, MeanUtilisation: worst, Imbalance: load.Imbalance(s.Routing)})
	}
	return calculated
}

// calculateAdmitted sets the balance of the admitted rates, unless only the run can show the loads. It then returns nil.
func (c calculator) calculateAdmitted(r *Result, load *keyload.Traffic) *calculation {
	d := c.deployment
	if !d.hasStableGroup() || d.routing(d.producers.last(), load) == nil || dropsKeys(d.strategy) {
		return nil
	}
	b := c.throttle.admitted.Balance
	if d.stream.rates.Steady() { // The run stands for the worst window, as in calculateBalance.
		b.MeanUtilisation = b.Utilisation
	} else {
		b.Imbalance = c.throttle.admitted.MeanImbalance
	}
	c.balance.set(r, b)
	return c.throttle.admitted.calculation
}
