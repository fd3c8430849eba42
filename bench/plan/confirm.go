package plan

import (
	"context"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/internal/engine"
)

// A confirmer takes each remedy from a ranked candidate to a verdict. Arithmetic ranks thousands of candidates, but knows
// nothing of queues, polls or locks. So the cheapest candidate of each remedy is then confirmed in a simulation.
type confirmer struct {
	chooser
	runs *runs
}

func newConfirmer(m model, b *background) confirmer {
	return confirmer{chooser: chooser{ranker: newRanker(m)}, runs: newRuns(m, b)}
}

func (cf confirmer) simulator() simulator { return simulator{cf.model, cf.runs} }

// A decision is all that the search and the simulations have found.
type decision struct {
	best     *remedy // the recommendation, or the remedy that explains why there is none
	remedies []*remedy

	prospect      Prospect // see Oversized.Isolation
	contained     *remedy  // the isolation that would contain an overload, unless that is the plan; may be nil
	withoutQuotas Choice   // see Advice.WithoutQuotas
}

// decide sizes and confirms every remedy. With quotas, the result is [Quota], whatever the others cost.
func (cf confirmer) decide(ctx context.Context, quotas, review bool) (decided decision, err error) {
	if err := cf.simulator().findIdleLatency(ctx); err != nil {
		return decided, err
	}
	if decided.remedies, err = cf.remedies(ctx, cf.choices(), review); err != nil {
		return decided, err
	}
	if cf.recommend(decided.remedies).obstacle != "" {
		if decided.prospect, decided.contained, err = cf.contain(ctx, decided.remedies); err != nil {
			return decided, err
		}
	}
	if decided.best = cf.recommend(decided.remedies); decided.best.simulated == nil && cf.maySkip(decided.best) { // It explains a refusal.
		if err := cf.confirm(ctx, decided.best, 0); err != nil {
			return decided, err
		}
	}
	if !quotas {
		return decided, nil
	}
	if decided.best.obstacle == "" {
		decided.withoutQuotas = decided.best.choice
	}
	decided.best, err = cf.quota(ctx)
	decided.remedies = append(decided.remedies, decided.best)
	return decided, err
}

// A remedy is the planner's result for one option: its cheapest candidate, with what the simulation and the back-test have
// shown.
type remedy struct {
	choice     Choice
	*candidate // nil if none meets the constraints
	obstacle   Obstacle
	ceiling    float64 // the highest utilisation that its candidates could have

	simulated *bench.Result
	backtest  *Backtest

	// These are nil unless the remedy only contains an overload. others has its figures for the keys outside the flood.
	flood  *flood
	others *remedy

	throttled *throttled // only for Quota

	skipsRoom bool // nobody needs its headroom; see Demand.Brief
}

// remedies returns the cheapest candidate of each choice, in the same order. The remedies that the demand
// forbids have a size too, which shows what a permission would gain. They are simulated only if it would gain
// something, or for the charts of a review.
func (cf confirmer) remedies(ctx context.Context, choices []Choice, review bool) (list []*remedy, err error) {
	// Simulations take most of the time. Today is always simulated, because every plan is compared with it.
	shown := func(r *remedy) bool {
		return r.candidate != nil && (r.obstacle == "" || r.choice == Today || cf.suffices(r.candidate) || review && r.choice.treatsHotKeys())
	}
	for _, choice := range choices {
		r := cf.size(ctx, choice)
		if err := cf.letBurstsWait(ctx, r); err != nil {
			return nil, err
		}
		if r.isIdle() {
			continue
		}
		list = append(list, r)
		if shown(r) && !choice.treatsHotKeys() && !cf.maySkip(r) { // This row stays in any case, so it can run beside the further searches.
			cf.simulator().simulate(ctx, r.allocation, cf.demand.Seed)
		}
	}
	list = cf.withoutIdleRouters(list)
	for _, r := range list {
		if shown(r) && !cf.maySkip(r) {
			cf.simulator().simulate(ctx, r.allocation, cf.demand.Seed)
		}
	}

	// A remedy that already costs more than a feasible one is not worth enlarging to meet the latency target.
	bound := math.Inf(1)
	for _, r := range slices.SortedStableFunc(slices.Values(list), cheaperFirst) {
		if !shown(r) && r.candidate != nil && r.cost >= bound {
			continue
		}
		if cf.maySkip(r) && (r.obstacle != "" || r.cost >= bound && !cf.canComeFirst(r.choice)) {
			continue
		}
		if err := cf.confirm(ctx, r, bound); err != nil {
			return nil, err
		}
		if r.obstacle == "" && cf.demand.selects(r.choice) && !cf.givesWay(r.candidate, cf.feasible(list)) {
			bound = min(bound, r.cost)
		}
	}
	return list, ctx.Err()
}

// maySkip reports whether a remedy needs a simulation only if it could be recommended; see Demand.Brief. To contradict a
// remedy within the target, a simulation would have to find more load by chance, or a consumer that its client holds up.
func (cf confirmer) maySkip(r *remedy) bool {
	const slowRecord = 0.1 // seconds; if records take longer, a run can have so few that chance decides
	d := cf.demand
	if !d.Brief || d.meanRecord().Seconds > slowRecord {
		return false
	}
	if r.candidate == nil || r.choice == Today || cf.suffices(r.candidate) || !cf.withinLimit(r.candidate) {
		return false
	}
	settings := polls{cf.model}.kafka(r.allocation)
	settings.Share, settings.Concurrency = r.shared, 0
	if r.hasThreads() {
		settings.Concurrency = r.threads
	}
	return !engine.ClientsCanStall(settings, d.meanRecord())
}

// confirm simulates a remedy. If it misses the latency target at a cost below the bound, a larger
// candidate takes its place.
func (cf confirmer) confirm(ctx context.Context, r *remedy, bound float64) (err error) {
	if r.candidate == nil {
		return nil
	}
	fast := true
	// An overloaded candidate is here only to be shown. Its queues grow without end, so it meets no latency target. One
	// that lets bursts wait has met the target already.
	if cf.fits(r.candidate) && r.wait == nil {
		if fast, err = cf.meetLatency(ctx, r, bound); err != nil {
			return err
		}
	}
	if r.simulated, err = cf.simulator().simulate(ctx, r.allocation, cf.demand.Seed).result(); err != nil {
		return err
	}
	switch { // These come before what the demand forbids, because no permission would make the remedy work.
	case !cf.withoutWaits().fits(r.candidate):
	case !fast:
		r.obstacle = TooSlow
	case cf.simulator().contradicts(r.simulated, r.candidate):
		r.obstacle = Contradicted
	}
	return nil
}

// meetLatency reports whether a remedy meets the latency target. Queues shorten as the utilisation falls, so a
// bisection finds the highest utilisation at which the cheapest candidate does.
func (cf confirmer) meetLatency(ctx context.Context, r *remedy, bound float64) (bool, error) {
	met, err := cf.simulator().meetsLatency(ctx, r.allocation)
	if err != nil || met || r.cost >= bound && !cf.canComeFirst(r.choice) {
		return met, err
	}
	// No size helps if the clients and the network, or the processing time alone, already miss the target.
	if lowest := max(cf.runs.idleP99, cf.demand.processingP99()); lowest*weights.latencyMargin > cf.demand.LatencyP99Seconds {
		return false, nil
	}
	// The bisection is over the utilisation, because the candidates differ in three sizes and have no order of their
	// own. Each step ranks them again under a lower ceiling, so the result is still the cheapest of its kind.
	calmer := cf.ranker
	calmer.fewestTreated = 1 // The remedy has its row by now, and must do what its name says.
	low, high := 0.0, cf.ceiling
	for range weights.latencyHalves {
		calmer.ceiling = (low + high) / 2
		c := calmer.cheapest(ctx, r.choice, math.Inf(1))
		if c == nil { // No candidate is this calm, so only a higher ceiling can give one.
			low = calmer.ceiling
			continue
		}
		fast, err := cf.simulator().meetsLatency(ctx, c.allocation)
		if err != nil {
			return false, err
		}
		if !fast {
			high = calmer.ceiling
			continue
		}
		low = calmer.ceiling
		r.candidate = c
		r.ceiling = calmer.ceiling
		met = true
	}
	return met, nil
}
