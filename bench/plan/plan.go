// Package plan compares the remedies for a topic whose consumers must keep up, and recommends one.
//
// The usual formula divides the topic's rate by the throughput of one consumer. That assumes even load. But all records
// of a key go to one partition, and a partition is read by one consumer, so the busiest consumer decides whether a
// group keeps up. The planner therefore works with the rate of every key, in the worst time windows.
//
// Start with these:
//
//   - [Advise] returns a plan for each remedy. The first is the recommendation, and can be used if it is feasible. It is
//     not if no plan meets the [Demand], or if the traffic has a blocker. Advice.Routing configures the producers.
//   - [Review] adds the evidence for a design review.
//   - [Advice.Apply] tests the plan against later traffic.
//   - [Advice.Deployed] gives the demand for planning again, once the plan is deployed.
//
// # How it works
//
//  1. The planner takes the rate of every key in the worst time windows from the same model as [bench.Run] (estimate.go).
//  2. It lists the candidates of each [Choice]: a partition count, a group and a routing (candidates.go, overflow.go,
//     tenants.go). Each has an allocation, from which the load of every consumer follows (allocation.go, load.go).
//  3. It removes the candidates that break a constraint, such as those that cannot clear a backlog (catchup.go),
//     and finds the cheapest of the others (rank.go). The cost adds up what a candidate takes to run, the effort to
//     get there, and what may go wrong (cost.go). Its risk comes from trials, in which the hot keys have other names
//     (trials.go). A new topic gets its count first, and the cost selects only its group (count.go).
//     Invented keys get the names that have the median load (names.go), also under a
//     partitioner that is not uniform (uniform.go). A throughput that was only measured limits the count (measured.go).
//  4. It simulates the cheapest candidate of each choice with the Kafka model of package bench (simulate.go, poll.go),
//     and recommends the cheapest feasible plan (remedy.go), unless more consumers are enough (precedence.go). If a key is
//     too large for any plan, isolation may still protect the other keys (contain.go). Quotas come only on request
//     (quota.go, quotarates.go). A latency target is judged on the bursts of a trace, and may let them wait (bursts.go).
//  5. It describes the result (proposal.go, delay.go, findings.go, whatif.go, margin.go, switch.go, rollout.go, oldkey.go,
//     unfit.go, assumptions.go), and
//     tests on the second half of a trace what the first half would have given (backtest.go).
//     None of this changes the ranking.
//
// The other files ask further questions of the same estimate: what a review shows (evidence.go,
// surge.go), and what happens to a saved plan (apply.go, base.go).
//
// The weights and thresholds of the ranking are in the variable weights, in cost.go, with their reasons. README.md
// shows how well the advice holds on real and on generated traffic.
package plan

import (
	"context"
	"sync"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
)

// ErrNoKeys means that all records of the traffic have a null key. Demand.AssumeEvenLoad plans without any traffic.
var ErrNoKeys = keyload.ErrNoKeys

// Advise returns the cheapest plan of each [Choice] that applies. A plan that cannot be recommended has an [Obstacle].
//
// The traffic needs Keys or Users, and its Trace or Timeline reveals bursts. Nil traffic is an error, unless
// Demand.AssumeEvenLoad is set. The topic has today's client, key encoding and partition count, which is 0 for a new
// topic. A nil client means the Java client.
//
// Hot keys, tenants and the other fields of a simulation apply as in [traffic.Traffic.Counted], and the peak of the
// result is the default rate in records. Synthetic keys load the partitions as in the median of many sets of names, as in
// [bench.Run].
//
// Advise returns a [*finding.FieldError] for invalid parameters, [ErrNoKeys] if no record has a key, and the error of ctx if
// that ends. A client from [partition.FromFunc] that fails on any count that the planner tries gives a [*partition.Fault], and
// any other panic a [*partition.PanicError]. A demand that no plan meets is no error.
func Advise(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d Demand) (*Advice, error) {
	return advise(ctx, t, topic, d, false)
}

// Review is like [Advise], has the same errors, and also sets Advice.Evidence. That takes about eight more simulations.
func Review(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d Demand) (*Advice, error) {
	return advise(ctx, t, topic, d, true)
}

// advise is the common part of [Advise] and [Review]. It marks an advice that assumes even load, because real keys can
// only be less even.
func advise(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d Demand, review bool) (_ *Advice, err error) {
	defer fault.Recover(&err)
	if ctx == nil {
		return nil, finding.Invalid("ctx", "", "is missing")
	}
	assumed := t == nil && d.AssumeEvenLoad
	if assumed {
		if d.PeakRate == 0 {
			return nil, finding.Invalid("Demand.PeakRate", "give the peak rate", "there is no input with timestamps")
		}
		t = assumedTraffic()
	}

	p, err := newPlanner(t, topic, d)
	if err != nil {
		return nil, err
	}
	if p.old, err = d.OldKey.planner(topic, d); err != nil {
		return nil, err
	}
	a, err := p.advise(ctx, review)
	if err != nil {
		return nil, err
	}
	a.AssumedKeys = assumed
	a.Assumptions = p.assumptions(d, a)
	return a, nil
}

// AssumedKeyCount is the number of equally busy keys that stand in for a missing input. A million keys are practically
// even load.
const AssumedKeyCount = 1_000_000

func assumedTraffic() *traffic.Traffic {
	users := &traffic.Traffic{Users: traffic.Population{Count: AssumedKeyCount}}
	// The names stay raw, because the topic's encoding may accept only numbers. Nothing else could fail.
	t, _ := users.Counted(partition.Topic{}, 0, traffic.HeavyKeys)
	return t
}

func (p *planner) advise(ctx context.Context, review bool) (*Advice, error) {
	// A router for hot keys needs at least one key to list. Without any, the selected remedy would have no row.
	if c := p.demand.Choice; c.treatsHotKeys() && len(p.Top) == 0 {
		return nil, finding.Invalid("Demand.Choice", "remove it",
			"%s has no effect, because the client hashes no frequent key", c)
	}
	// No simulation may go on reading the caller's traffic after an error.
	ctx, cancel := context.WithCancel(ctx)
	defer p.background.running.Wait()
	defer cancel()

	if p.needsOnlyNewQuotas() {
		p.demand.Choice = Quota
	}
	requested := *p.demand         // The advice keeps the user's maximum, so that a stated throughput lifts the limit again.
	requested.OldKey = nil         // A later plan starts from the new key.
	if requested.Choice == Quota { // The ranking then finds the plan that holds nobody back.
		p.demand.Choice = ""
		p.onlyToday = !review && requested.LatencyP99Seconds == 0 && p.withinLimit(p.judge(Today, p.today()))
	}
	if requested.LimitsCount() {
		p.demand.MaxPartitions = p.justifiedCount(ctx)
	}
	p.prepareBacktest()
	if err := p.findIdleLatency(ctx); err != nil {
		return nil, err
	}
	remedies, err := p.remedies(ctx, review)
	if err != nil {
		return nil, err
	}
	if p.recommend(remedies).obstacle != "" {
		if p.prospect, err = p.contain(ctx, remedies); err != nil {
			return nil, err
		}
	}
	best := p.recommend(remedies)
	if requested.Choice == Quota {
		if best.obstacle == "" {
			p.withoutQuotas = best.choice
		}
		if best, err = p.quota(ctx); err != nil {
			return nil, err
		}
		remedies = append(remedies, best)
	}
	for _, r := range remedies {
		if r == best || review && r.simulated != nil { // Each back-test is another ranking, and only a review compares them.
			r.backtest = p.backtest(ctx, r)
		}
	}
	a, err := p.advice(ctx, requested, best, remedies)
	if err != nil || !review || finding.Blocked(a.Findings) {
		return a, err
	}
	if a.Evidence, err = p.evidence(ctx, a, best, remedies); err != nil {
		return nil, err
	}
	return a, nil
}

// A planner holds the estimated rate of every key, for several questions about the same traffic.
// It is not safe for concurrent use.
type planner struct {
	ranker
	client        *partition.Client // of the topic, as the caller has given it
	gaps          []finding.Finding // set if the times were dropped, because too many records have none
	before, after *planner          // for the halves of a trace; nil without usable times
	old           *planner          // for Demand.OldKey; may be nil

	other      keyload.Others // caches otherKeys
	otherLimit float64        // for which that was calculated

	replayed   func() (*traffic.Traffic, bool) // caches newReplay
	background *background
	simulated  map[string]*simulation // by allocation and seed
	now        *ranker                // caches beforeGrowth
	waiting    keyload.Waiting        // at the worst moment of a replay today; nil until it is needed
	namedToday *keysets.Today         // see routingCost
	namedLag   []float64              // of namedToday
	idleP99    float64                // see Need.IdleP99Seconds
	prospect   Prospect               // see Oversized.Isolation
	contained  *remedy                // the isolation that would contain an overload, unless that is the plan; may be nil

	limitsTenants bool   // the user has asked for quotas
	onlyToday     bool   // quotas are for a topic that needs no other remedy, so the search for one is saved
	withoutQuotas Choice // see Advice.WithoutQuotas
}

// newPlanner returns a planner for traffic that is not nil. It takes the rate and the record size from the traffic where
// possible. Invalid parameters yield a [*finding.FieldError].
func newPlanner(t *traffic.Traffic, topic partition.Topic, d Demand) (_ *planner, err error) {
	defer fault.Recover(&err)
	// The demand is completed in two stages. What does not depend on the traffic is checked first, so that a typing
	// error is reported before the passes over a large input.
	if err := d.Complete(topic); err != nil {
		return nil, err
	}
	in, err := keyload.Read(t, topic, d.reading())
	if err != nil {
		return nil, err
	}
	p := &planner{client: topic.WithDefaults().Client, gaps: in.Gaps}
	if err := checkDurations(in.Counted, d.Choice, d.deployedRemedy()); err != nil {
		return nil, err
	}
	// In a queue, one record of 3 s delays far more than 200 separate records of 15 ms do. Only a whole trace shows the former.
	if f, found := finding.Find(in.Counted.Findings, finding.CountedDurations); found && d.LatencyP99Seconds > 0 && (f.Count == 0 || !in.Whole) {
		return nil, finding.Invalid("Traffic.Keys", "use a trace at its own rate, or remove the latency target",
			"the durations of this input do not show how long records wait behind a slow one")
	}
	records, size := in.Table.Total()
	switch client := p.client; {
	case client.System != "Kafka":
		return nil, finding.Invalid("Topic.Client", "use a Kafka client", "%s is for %s", client.Name, client.System)
	case d.Choice.LimitsTenants() && !in.Table.HasTenants():
		return nil, finding.Invalid("Traffic.Tenants", "set it, or give Traffic.Keys tenants", "the keys have no tenants")
	case in.Table.Len() == 1 && in.Table.HasNull() && d.Choice != NoKey && d.deployedRemedy() != NoKey:
		return nil, ErrNoKeys
	case size > 0:
		d.RecordBytes = float64(size) / float64(records)
	}
	if p.layoutToday, err = layoutToday(&d, p.client, in.Table); err != nil {
		return nil, err
	}
	if err := in.Check("Demand.PeakRate"); err != nil {
		return nil, err
	}
	d.PeakRate = in.PeakRate
	d.shortenHorizon()
	if err := d.checkRates(); err != nil {
		return nil, err
	}
	return p.forSample(in.Sample, d), nil
}

// forSample returns a planner for the same topic, and scales the sample so that its busiest window has the rate to plan
// for. The demand must be complete and valid.
func (p *planner) forSample(s keyload.Sample, d Demand) *planner {
	t := newEstimate(s, d.designRate()/s.Peak(), d.partitionLimit(), d.MaxKeySets)
	// Consumers may be limited in records while partitions are limited in bytes. A key with few but large records then
	// matters only for the write limit, which takes a second estimate to see. That estimate is left out if the whole
	// topic would fit into one partition even with records of largerRecords times the mean size. A higher factor only
	// costs time, and a lower one could miss a peak of large records.
	const largerRecords = 2
	if _, size := s.Table.Total(); size > 0 && !s.InBytes && d.limitsBytes() &&
		largerRecords*d.designRate() > d.writeLimit() {
		s.InBytes = true
		s.Measured, s.Whole = false, false
		t.inBytes = newEstimate(s, t.Scale/d.RecordBytes, d.writeLimit(), d.MaxKeySets)
	}
	r := newRanker(t, &d)
	r.layoutToday = p.layoutToday
	scaled := &planner{
		ranker: r, client: p.client, gaps: p.gaps, background: &background{slots: make(chan struct{}, concurrentRuns)},
		simulated: map[string]*simulation{}, limitsTenants: d.Choice.LimitsTenants(),
	}
	scaled.replayed = sync.OnceValues(scaled.newReplay)
	return scaled
}
