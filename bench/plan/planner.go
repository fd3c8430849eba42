package plan

import (
	"context"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// A planner has the search and the confirmation decide, and then collects the explanations into an [Advice]. It is not safe for
// concurrent use.
type planner struct {
	describer
	old        *planner    // for Demand.OldKey; may be nil
	backtester *backtester // nil without usable times
	best       *remedy     // set by advise
}

// newPlanner returns a planner for traffic that is not nil. Invalid parameters yield a [*finding.FieldError].
func newPlanner(t *traffic.Traffic, topic partition.Topic, d Demand) (*planner, error) {
	m, err := newModel(keyload.AsStated, t, topic, d)
	if err != nil {
		return nil, err
	}
	return plannerWith(m, newBackground()), nil
}

func plannerWith(m model, b *background) *planner {
	return &planner{describer: describer{confirmer: newConfirmer(m, b), rollout: &rollout{model: m}}}
}

func (p *planner) advise(ctx context.Context, review bool) (*Advice, error) {
	// A router for hot keys needs at least one key to list. Without any, the selected remedy would have no row.
	if c := p.demand.Choice; c.treatsHotKeys() && len(p.traffic.Top) == 0 {
		return nil, finding.Invalid("Demand.Choice", "remove it",
			"%s has no effect, because the client hashes no frequent key", c)
	}
	// No simulation may go on reading the caller's traffic after an error.
	ctx, cancel := context.WithCancel(ctx)
	defer p.runs.background.running.Wait()
	defer cancel()

	if p.needsOnlyNewQuotas() {
		p.demand.Choice = Quota
	}
	p.demand.Brief = p.demand.Brief && !review && p.demand.LatencyP99Seconds == 0
	requested := *p.demand         // The advice keeps the user's maximum, so that a stated throughput lifts the limit again.
	requested.OldKey = nil         // A later plan starts from the new key.
	if requested.Choice == Quota { // The ranking then finds the plan that holds nobody back.
		p.demand.Choice = ""
		p.onlyToday = !review && requested.LatencyP99Seconds == 0 && p.withinLimit(p.judge(Today, p.today()))
	}
	if requested.LimitsCount() {
		p.demand.MaxPartitions = p.justifiedCount(ctx)
	}
	p.backtester = newBacktester(p.model)
	decided, err := p.decide(ctx, requested.Choice == Quota, review)
	if err != nil {
		return nil, err
	}
	p.best = decided.best
	for _, r := range decided.remedies {
		if r == decided.best || review && r.simulated != nil { // Each back-test is another ranking, and only a review compares them.
			r.backtest = p.backtester.backtest(ctx, r)
		}
	}
	a, err := p.advice(ctx, requested, decided)
	if err != nil || !review || finding.Blocked(a.Findings) {
		return a, err
	}
	if a.Evidence, err = (reviewer{p}).evidence(ctx, a, decided.best, decided.remedies); err != nil {
		return nil, err
	}
	return a, nil
}

// advice describes the remedies, with the best one first.
func (p *planner) advice(ctx context.Context, requested Demand, decided decision) (*Advice, error) {
	d, best, remedies := p.demand, decided.best, decided.remedies
	a := &Advice{Demand: requested, Need: d.need(), Oversized: p.oversized(decided.prospect), WithoutQuotas: decided.withoutQuotas}
	a.Need.IdleP99Seconds = p.runs.idleP99
	a.Enough = p.enough(remedies)
	wantsRoom := best.obstacle == "" && !p.withinLimit(best.candidate)
	for _, r := range remedies {
		r.skipsRoom = d.Brief && r != best && r.choice == Overflow && !wantsRoom // Only that router takes a search.
		proposal := p.proposal(r)
		if r == best {
			a.Plans = slices.Insert(a.Plans, 0, proposal)
		} else {
			a.Plans = append(a.Plans, proposal)
		}
	}
	if larger := a.Find(Consumers); larger.Feasible {
		larger.GivesWay = with(p.chooser, func(d *Demand) { d.Choice = Consumers }).recommend(remedies).choice != Consumers
	}
	left := unfitOptions{p.describer, decided.contained}
	if a.HotKeyDecides = left.hotKeyDecides(best); a.HotKeyDecides {
		a.Unfit = left.unfit(ctx, a, best)
	}
	p.describeTraffic(a)
	if err := p.addOldKey(ctx, a); err != nil {
		return nil, err
	}
	if best.obstacle == "" {
		a.Routing = p.deployable(best.allocation)
		a.Routing.InventedNames = a.Routing.InventedNames || a.Plans[0].ListsGeneratedKeys()
		a.Brokers = p.brokers(best.allocation)
	}
	ordinary := best.obstacle == "" && best.flood == nil && best.choice != Quota && best.wait == nil
	if ordinary {
		a.Need.EvenConsumers = whatIf{p.describer}.evenConsumers(ctx, best)
	}
	if ordinary && best.choice == Today {
		// "Change nothing" raises two more questions: for how long, and whether a smaller group would do.
		a.Plans[0].Headroom.ActRate = whatIf{p.describer}.actRate(ctx, best.candidate)
		a.Plans[0].Headroom.FewestConsumers = whatIf{p.describer}.fewestConsumers(ctx, best.candidate)
	}
	var err error
	if first := p.addRollout(ctx, a, best); first != nil {
		if a.Limits, err = p.starting(first).limits(a.Plans[0]); err != nil {
			return nil, err
		}
	}
	a.Stated = whatIf{p.describer}.statedGroup(ctx, a.Plans[0], best)
	if a.Faster, err = (whatIf{p.present().describer}).faster(ctx, best); err != nil {
		return nil, err
	}
	if a.Binding, err = (whatIf{p.describer}).binding(ctx, best); err != nil {
		return nil, err
	}
	if ordinary && best.choice != PerTenant {
		if a.OtherAssignor, err = (whatIf{p.describer}).otherAssignor(ctx, best); err != nil {
			return nil, err
		}
	}
	if ordinary && best.partitions > d.Partitions && best.choice != PerTenant {
		if a.Count, err = (whatIf{p.describer}).explainCount(ctx, best.candidate); err != nil {
			return nil, err
		}
	}
	// The findings come last, because a blocker withdraws much of what is set above.
	risks := append(whatIf{p.describer}.sharedLimit(ctx, a, best, remedies), warner{p.describer}.risks(best, a.Plans[0])...)
	a.AddFindings(slices.Concat(d.shortRetention(), doubter{p.model}.inputFindings(a.Plans[0]), warner{p.describer}.keyMistakes(), risks, doubter{p.model}.doubts(requested.Choice))...)
	if best.obstacle != "" { // A refusal has no risks, but its ways out do.
		a.AddFindings(p.traffic.HotKeysChange(p.demand.ConsumerRate)...)
	}
	return a, ctx.Err()
}

// describeTraffic sets the fields that do not depend on a plan.
func (p *planner) describeTraffic(a *Advice) {
	d, busiest := p.demand, p.traffic.Windows[0]
	a.Today = p.baselineToday()
	if p.traffic.RecordedInTime() {
		a.Window = &Window{
			Start: p.traffic.StartOf(busiest.Span), Seconds: float64(p.traffic.Width) / 1e9,
			Rate: p.traffic.RecordedRate(), Widened: p.traffic.Widened, Scaled: !p.traffic.Measured, Replayed: p.simulator().replay() != nil,
		}
	}
	if origin := p.traffic.Origin; origin != nil {
		a.Generated = &Generated{Users: origin.Traffic.Users, Tenants: origin.Traffic.Tenants}
		if p.traffic.Timed() {
			a.Generated.PeakSeconds = p.traffic.WindowOf(p.traffic.AtPeak()).Seconds()
		}
	}
	if d.By == placement.Bytes && !p.traffic.InBytes {
		a.AssumedRecordBytes = d.recordBytes()
	}
	for key := range p.traffic.Keys {
		if !p.traffic.Digests.Rule(key).Decides() {
			a.UnkeyedShare += p.traffic.LoadOf(key, busiest).Rate / p.traffic.PeakRate()
		}
	}
	if len(p.traffic.HotKeys()) > 0 {
		a.LargestKey = new(p.hotKey(p.traffic.Top[0].Key, p.traffic.Top[0].Peak, nil))
	}
	a.LatencyUnconfirmed = p.simulator().latencyUnconfirmed()
	a.IgnoresKeys = p.client.IgnoresKey()
}

// baselineToday returns Advice.Today.
func (p *planner) baselineToday() *Baseline {
	d := p.demand
	if d.Partitions == 0 {
		return nil
	}
	today := p.present().today()
	return &Baseline{
		Partitions: d.Partitions, Consumers: p.groupSize(today), Threads: today.threadsEach(),
		Remedy: d.deployedRemedy(), Utilisation: p.present().utilisation(today),
	}
}

// oversized returns the largest key if it cannot be kept in order.
func (p *planner) oversized(prospect Prospect) *Oversized {
	d := p.demand
	key, utilisation, limit := p.largestKeyLoad()
	if utilisation < weights.fullKey {
		return nil
	}
	peak := slices.Max(p.traffic.Rates(key))
	if largest, rate := p.largestKey(); largest == key { // The windows can miss a little of its burst.
		peak = rate
	}
	o := &Oversized{
		HotKey: p.hotKey(key, peak, nil), Limit: limit, Utilisation: max(1, utilisation),
		PeakSeconds: float64(d.window()) / 1e9, Isolation: prospect,
	}
	// A refusal should also say what happens without a change. A consumer at 300% gets three minutes of work in each
	// minute, and so falls two minutes behind: the wait is the time × (utilisation − 1).
	a := p.baseline()
	window := floats.MaxIdx(p.traffic.Rates(key))
	consumers := p.owners(a)
	home := a.home(p.traffic.Digests, key) // A deployed plan may have salted the key.
	together := keyload.ByOwner(p.partitionRates(a)[window], consumers)[consumers[home[0]]]
	busiest := together / (d.ConsumerRate * float64(a.threads))
	if !a.shared { // The key has one thread, unless the members of a share group divide it among them.
		busiest = max(busiest, o.Utilisation/float64(len(home)))
	}
	o.WaitSeconds = o.PeakSeconds * max(0, busiest-1)
	return o
}

// enough returns Advice.Enough.
func (p *planner) enough(remedies []*remedy) Choice {
	for _, r := range remedies {
		confirmed := r.simulated != nil && (r.obstacle == "" || r.obstacle == OtherCount)
		if confirmed && p.suffices(r.candidate) {
			return r.choice
		}
	}
	return ""
}
