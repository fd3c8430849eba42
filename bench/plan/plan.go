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
//   - [Advice.Limits] says what would have to happen for the plan to fail.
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

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
)

// The planner has four jobs. Each has types of its own, and can reach only the jobs before it:
//
//  1. The load of a candidate. An estimate has the rate of every key in the busiest time windows, from the same source as
//     bench.Run (estimate.go, names.go, trials.go). An allocation assigns keys to partitions, and partitions to consumers
//     (allocation.go). A model gives the load of an allocation under a demand (model.go, load.go). Small types on top of the
//     model each add one subject: polls, backlogs, limiter, breakdown, margins and strain.
//  2. The search. A space lists the candidates of each option, or Choice (candidates.go, tables.go), and a counter says how many
//     partitions must last (count.go). A pricer gives a candidate its figures and its cost (price.go, cost.go). A ranker finds the
//     cheapest candidate of one option (rank.go, groups.go), and a chooser the option to recommend (choose.go, precedence.go).
//  3. The confirmation. A simulator runs an allocation with the Kafka model of package bench (simulate.go, bursts.go). A
//     confirmer runs the cheapest candidate of each option, and arrives at a decision (confirm.go, contain.go).
//  4. The explanation, which changes no decision. A describer turns a remedy into a Proposal (proposal.go), with the cost of its
//     rollout (switch.go). The types whatIf, unfitOptions, warner, doubter, assumer, backtester, reviewer and tenantReviewer each
//     answer one further question. The planner calls them in turn (planner.go).
//
// A saved plan needs only the first job and the simulator (situation.go, apply.go), and the count for the writes alone only the
// first two (writes.go). The weights and thresholds of the search are in the variable weights in cost.go, with their reasons.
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
	if err := p.useOldKey(topic, d); err != nil {
		return nil, err
	}
	a, err := p.advise(ctx, review)
	if err != nil {
		return nil, err
	}
	a.AssumedKeys = t == nil
	a.Assumptions = assumer{p.model}.assumptions(d, a)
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
