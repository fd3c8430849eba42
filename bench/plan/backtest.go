package plan

import (
	"context"
	"math"
)

// A Backtest is the plan that the first half of a trace would have given, applied to the second half. The first half
// is scaled to the peak rate of the whole, so that growth is not held against the plan.
type Backtest struct {
	Partitions  int     `json:"partitions"`
	Consumers   int     `json:"consumers"`
	Utilisation float64 `json:"utilisation"` // of the busiest consumer in the worst window of the second half
	// Passed is true up to 100%. If the trace is a sample that was scaled up, sampling error may explain an excess.
	Passed bool `json:"passed"`
}

// A history holds what the times of a trace say about its future. It is zero without usable times.
type history struct {
	before, after *Planner // for the two halves
	// surges holds the keys that are hot for only part of the trace, with the rate by which they then rise.
	// It is nil if the trace is too short to tell.
	surges map[int]float64
}

func (p *Planner) prepareBacktest() {
	p.surges = p.findSurges()
	halves := p.split(2)
	if halves == nil {
		return
	}
	first, second := halves[0], halves[1]
	if 2*first.peak()/float64(first.width) < p.peak()/float64(p.width) {
		first.measured = false // It is scaled up so much that it is a sample.
		first.widen(minWindowRecords)
	}
	p.before = plannerFor(p.source, first, p.digests, *p.demand)

	later := *p.demand
	later.Rate *= min(1, second.peak()/float64(second.width)/(p.peak()/float64(p.width)))
	p.after = plannerFor(p.source, second, p.digests, later)
}

// backtest returns nil without a trace, or if the remedy has no size for the first half.
func (p *Planner) backtest(ctx context.Context, whole *remedy) *Backtest {
	if p.before == nil {
		return nil
	}
	r := &remedy{choice: whole.choice, limits: p.before.fitter}
	r.limits.usable = whole.limits.usable
	r.limits.minConsumers = whole.limits.minConsumers
	p.before.size(ctx, r)
	if r.allocation == nil {
		return nil
	}
	return p.testLater(*r.allocation)
}

// testLater applies an allocation to the second half.
func (p *Planner) testLater(a allocation) *Backtest {
	b := &Backtest{Partitions: a.partitions, Consumers: a.members(), Utilisation: p.after.utilisation(a)}
	full := p.after.withoutMargin()
	b.Passed = full.fullness(a) <= 1 || !p.measured && full.withinError(a)
	return b
}

// findSurges compares the peak of each large key in three periods. With two, a burst in the middle would be in both.
// A key has a surge if its rate and its share both at least double, by more than chance and by enough to make it hot.
// A daily cycle therefore has none if the trace lasts a few days.
func (p *Planner) findSurges() map[int]float64 {
	periods := p.split(3)
	if periods == nil {
		return nil
	}
	ranks := make(map[int]int, len(p.top)) // from 1; all other keys have rank 0
	for i, k := range p.top {
		ranks[k.key] = i + 1
	}
	var peaks [][]float64 // by period and rank
	var totals []float64
	for _, s := range periods {
		peaks = append(peaks, s.peaks(len(p.top)+1, func(key int) int { return ranks[key] }))
		totals = append(totals, s.peak())
	}
	amounts, _ := p.totals()
	scale := p.scale * float64(p.width) / float64(periods[0].width)
	surges := map[int]float64{}
	for key, rank := range ranks {
		recordSize := amounts[key].variance / amounts[key].rate
		for hot := range periods {
			for calm := range periods {
				x := peaks[hot][rank]
				expected := max(recordSize, peaks[calm][rank]) * max(1, totals[hot]/totals[calm])
				rise := (x - expected) * scale
				if x > 2*expected && deviance(x, expected) > burstDeviance*recordSize &&
					rise > hotFraction*p.demand.partitionLimit() {
					surges[key] = max(surges[key], rise)
				}
			}
		}
	}
	return surges
}

// deviance returns the log-likelihood ratio of a Poisson count x against its expected value.
func deviance(x, expected float64) float64 { return x*math.Log(x/expected) - (x - expected) }

// largestSurge returns the key with the largest surge, and a rate of 0 if there is none.
func (p *Planner) largestSurge() (key int, rate float64) {
	for _, k := range p.top {
		if p.surges[k.key] > rate {
			key, rate = k.key, p.surges[k.key]
		}
	}
	return key, rate
}

// surgeGrowth is how much larger than any in the trace the next surge is taken to be. Their sizes have a long tail.
const surgeGrowth = 5

// threatened reports whether hot keys change, and the next one could overload a consumer.
func (p *Planner) threatened(a allocation) bool {
	_, surge := p.largestSurge()
	return surge > 0 && surgeGrowth*surge > p.roomForNewKey(a)
}

// keysAreStable reports whether the traffic shows that its hot keys stay the same.
func (p *Planner) keysAreStable() bool { return p.surges != nil && len(p.surges) == 0 }
