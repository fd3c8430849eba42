// Package plan answers the question of how many partitions and consumers a Kafka topic needs, and what to do if a hot key keeps
// its consumer group from keeping up. It compares options such as more consumers, more partitions, salting and isolation, and
// recommends one.
//
// The usual formula divides the topic's rate by the throughput of one consumer, which assumes that the load is even. But all
// records of a key go to one partition, and one consumer reads that partition, so the busiest consumer decides whether a group
// keeps up. The planner therefore works with the rate of every key, in the busiest time windows.
//
// Start with [Advise]. It takes the traffic, the topic as it is today, and a [Demand], which holds your rates and requirements:
//
//	workload := &traffic.Traffic{Users: traffic.Population{Count: 5000}}
//	topic := partition.Topic{Partitions: 6} // 0 for a topic that does not exist yet
//	demand := plan.Demand{PeakRate: 9000, ConsumerRate: 1000} // records per second
//	advice, err := plan.Advise(ctx, workload, topic, demand)
//	if err != nil {
//		return err
//	}
//	best := advice.Plans[0]
//	if !best.Feasible {
//		return fmt.Errorf("no plan: %s", best.Obstacle)
//	}
//	fmt.Println(best.Choice, best.Partitions, best.Consumers, best.Utilisation)
//
// That workload has 5,000 equally busy generated keys. The package's example plans for real key counts instead. If the speed of
// the consumers is unknown, [SizeForWrites] gives the count that the writes alone need.
//
// # Reading the advice
//
// [Advice.Plans] has a [Proposal], or plan, for each option that applies. The first is the recommendation, but only if its
// Feasible field is true. Always check that field: it is no error if no plan meets the demand, and the plan's [Obstacle] then
// says why.
//
// In a plan, Choice names the option. Partitions, Consumers and Threads are its size, and Utilisation is the load of its
// busiest consumer divided by that consumer's capacity. Risk is the chance of overload, and KeepsOrder says whether every key
// stays in order. If the option needs a partitioner or quotas in the producers, [Advice.Routing] configures those. Read
// [Advice.Findings] too, which has the warnings. A finding with the severity Blocker means that the input cannot be trusted,
// and makes every plan infeasible.
// If no partition count and group make an option work, its plan has no size, which means that its Consumers is 0.
//
// Rates are in records per second, or in bytes per second if [Demand.By] says so. Unless a comment says otherwise, they are
// peak rates at the planning horizon, which is after any growth. Utilisations and shares are fractions, so 0.8 is 80%. "Today"
// means the topic and the group as they are now. "The target" is [Demand.Utilisation], which is 80% by default.
//
// # After the plan
//
//   - [Review] is like Advise, and adds the data for the charts of a design review. Package reports draws them.
//   - [Advice.Apply] checks whether the plan still holds under later traffic.
//   - [Advice.Deployed] returns the demand from which to plan again, once the plan is in production.
//
// # How the planner decides
//
// For each option, the planner lists candidates, which are combinations of a partition count, a group size and a routing of the
// keys. It calculates their loads with the same model as [bench.Run], drops those that cannot keep up or clear a backlog, and
// keeps the one with the lowest cost; see [Costs]. It then simulates that candidate, to confirm the calculation and to get its
// latency.
//
// A candidate could fit only because today's hot keys happen to hash well. So its cost includes a chance of overload, which is
// estimated from 200 Monte Carlo trials. A trial keeps the rates of the keys, and varies the partitions to which they hash, and
// the random noise of their arrivals. The chance of overload is the share of the trials in which a consumer exceeds its
// capacity. No trial makes a key larger than it is in the input.
//
// Generated keys have arbitrary hashes. For those, the planner repeats the placement for many key sets, each of which is one
// random renaming of the keys, and reports the median utilisation.
//
// The same arguments always give the same advice. The page bench/results/planner.md shows how well that advice holds on real
// and on generated traffic.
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

// The files of this package follow the steps of the planner:
//
//  1. It takes the rate of every key in the busiest time windows from the same model as bench.Run (estimate.go).
//  2. It lists the candidates of each option, or Choice (candidates.go, tables.go, overflow.go, tenants.go). A candidate has an
//     allocation, which assigns keys to partitions and partitions to consumers, and from which the load of every consumer
//     follows (allocation.go, load.go).
//  3. It removes the candidates that break a constraint, such as those that cannot clear a backlog (catchup.go), and finds the
//     cheapest of the others (rank.go). The cost adds up what a candidate takes to run, the effort to get there, and what may
//     go wrong (cost.go). The chance of overload comes from Monte Carlo trials that vary where the hot keys hash (trials.go,
//     and uniform.go for a partitioner that is not uniform). Generated keys are judged under the key set with the median load
//     (names.go). A new topic gets its partition count first, and the cost selects only its group (count.go). A throughput
//     that was only measured limits the count (measured.go).
//  4. It simulates the cheapest candidate of each option with the Kafka model of package bench (simulate.go, poll.go), and
//     recommends the cheapest feasible plan (remedy.go), unless more consumers are enough (precedence.go). If a key is too
//     large for any plan, isolation may still protect the other keys (contain.go). Quotas come only on request (quota.go,
//     quotarates.go). A latency target is judged on the bursts of a trace, and may allow a backlog during them (bursts.go).
//  5. It describes the result (proposal.go, delay.go, findings.go, whatif.go, faster.go, margin.go, switch.go, rollout.go,
//     oldkey.go, stated.go, unfit.go, assumptions.go), and tests on the second half of a trace the plan that the first half
//     would have given (backtest.go). None of this changes the ranking.
//
// The other files ask further questions of the same estimate: what a review shows (evidence.go, surge.go), what the writes alone
// need (writes.go), and what happens to a saved plan (situation.go, laterrate.go, apply.go, tolerance.go, othergroups.go,
// base.go). The weights and thresholds of the ranking are in the variable weights in cost.go, with their reasons.
//
// In the unexported code, a "remedy" is an option with its cheapest candidate, "the limit" is the target in
// Demand.Utilisation, and the "risk" is the chance of overload.

// ErrNoKeys is returned if every record of the traffic has a null key, so that there are no keys to plan for. To size a topic
// without any keys, pass nil traffic and set [Demand.AssumeEvenLoad].
var ErrNoKeys = keyload.ErrNoKeys

// Advise compares the options for a topic, and returns the cheapest plan of each [Choice] that applies. The first plan is the
// recommendation if it is feasible. A plan that is not feasible has an [Obstacle], and it is no error if that is true of all
// plans.
//
// The traffic must have either Keys, which are counts of real keys, or Users, which describes keys to generate. If it also has
// a Trace or a Timeline, the plans allow for its bursts. Its hot keys, tenants and other fields apply as in
// [traffic.Traffic.Counted], and the peak of that result is the default for a PeakRate in records. Nil traffic is an error,
// unless [Demand.AssumeEvenLoad] is set.
//
// The topic has the producers' client, the key encoding and today's partition count. A count of 0 asks for the size of a new
// topic, and a nil client means the Java client. The demand needs at least a ConsumerRate, and usually a PeakRate.
//
// Advise runs several simulations, and so can take seconds. It returns these errors:
//
//   - a [*finding.FieldError], which names the field, for an invalid argument;
//   - [ErrNoKeys] if no record has a key;
//   - the error of ctx, if that ends first;
//   - a [*partition.Fault] if a client from [partition.FromFunc] fails on any partition count that the planner tries;
//   - a [*partition.PanicError] for any other panic.
func Advise(ctx context.Context, t *traffic.Traffic, topic partition.Topic, d Demand) (*Advice, error) {
	return advise(ctx, t, topic, d, false)
}

// Review is like [Advise], and also sets [Advice.Evidence], from which reports.ChartsOfPlan makes the charts for a design
// review. That takes about eight more simulations. The arguments and the errors are those of Advise.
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
	p, err := plannerFor(t, topic, d)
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
	a.AssumedKeys = t == nil
	a.Assumptions = p.assumptions(d, a)
	return a, nil
}

// plannerFor is like newPlanner for the arguments of [Advise], whose traffic may be nil.
func plannerFor(t *traffic.Traffic, topic partition.Topic, d Demand) (*planner, error) {
	assumed := t == nil && d.AssumeEvenLoad
	if assumed && d.PeakRate == 0 {
		return nil, finding.Invalid("Demand.PeakRate", "give the peak rate", "there is no input with timestamps")
	}
	if err := new(d).Complete(topic); err != nil { // On a copy, so that no default is later taken for the caller's value.
		return nil, err
	}
	if assumed {
		t = assumedTraffic()
	}
	return newPlanner(t, topic, d)
}

// AssumedKeyCount is the number of equally busy keys that take the place of the traffic under [Demand.AssumeEvenLoad]. So many
// keys load the partitions almost perfectly evenly.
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

	replayed         func() (*traffic.Traffic, bool) // caches newReplay
	background       *background
	simulated        map[string]*simulation // by allocation and seed
	now              *ranker                // caches beforeGrowth
	waiting          keyload.Waiting        // at the worst moment of a replay today; nil until it is needed
	todayByKeySet    *keysets.Today         // see routingCost
	todayByKeySetLag []float64              // of todayByKeySet
	idleP99          float64                // see Need.IdleP99Seconds
	prospect         Prospect               // see Oversized.Isolation
	contained        *remedy                // the isolation that would contain an overload, unless that is the plan; may be nil

	limitsTenants bool   // the user has asked for quotas
	onlyToday     bool   // quotas are for a topic that needs no other remedy, so the search for one is saved
	withoutQuotas Choice // see Advice.WithoutQuotas
}

// newPlanner returns a planner for traffic that is not nil. It takes the rate and the record size from the traffic where
// possible. Invalid parameters yield a [*finding.FieldError].
func newPlanner(t *traffic.Traffic, topic partition.Topic, d Demand) (*planner, error) {
	return newPlannerBy(keyload.AsStated, t, topic, d)
}

// newPlannerBy is like newPlanner, with a rule for when the rate of the traffic takes the place of the demand's.
func newPlannerBy(rule keyload.RateRule, t *traffic.Traffic, topic partition.Topic, d Demand) (_ *planner, err error) {
	defer fault.Recover(&err)
	// The demand is completed in two stages. What does not depend on the traffic is checked first, so that a typing
	// error is reported before the passes over a large input.
	if err := d.complete(topic); err != nil {
		return nil, err
	}
	reading := d.reading()
	reading.Rule = rule
	in, err := keyload.Read(t, topic, reading)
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
