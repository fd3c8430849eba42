// Package bench compares partitioning strategies for a Kafka topic by simulation. For each strategy, it reports how evenly the
// consumers are loaded (balance), how many records lose their order guarantee (ordering loss) and how many change their
// partition (churn), as well as lag, latency and fairness between tenants. It needs no broker.
//
// Start with these:
//
//   - [Experiment] describes the traffic, the topic, the consumer group and the strategies to compare.
//   - [Run] simulates an experiment, and returns a [Result] for each strategy.
//   - [strategy.FromFunc] makes a strategy of your own from a function that maps a record to a partition. The directory
//     cmd/examples/ownstrategy has a complete program that compares such a strategy with salting and isolation.
//   - [Runner.Run] runs several experiments, or repeats one with several random seeds.
//
// To get a recommendation instead of a comparison, use package plan. For balance and churn alone, without simulating queues,
// use package placement.
//
// # A complete experiment
//
// This compares key hashing with salting and isolation on a Zipf workload, prints a table and saves a chart. Besides bench, it
// imports bench/traffic, bench/strategy and reports, all from github.com/keyspread/keyspread:
//
//	e := &bench.Experiment{Traffic: &traffic.Traffic{
//		Users:    traffic.Population{Count: 5000, Top: 0.25}, // The largest user sends 25% of the records.
//		Rate:     6000,                                       // The records/s of all users together.
//		Duration: time.Minute,                                // This is simulated time.
//	}}
//	e.Topic.Partitions = 12     // By default, each partition has a consumer of its own.
//	e.Group.Service.Rate = 1000 // One consumer processes 1,000 records/s.
//	e.Strategies = []strategy.Strategy{&strategy.KeyHash{}, &strategy.Salted{}, &strategy.Isolated{}}
//
//	results, err := bench.Run(context.Background(), e)
//	if err != nil {
//		return err
//	}
//	if err := reports.PrintTable(os.Stdout, results...); err != nil {
//		return err
//	}
//	return reports.SaveChart("load.png", reports.Load, results...)
//
// Salting lowers the utilisation of the busiest consumer, and costs the order of the salted keys. Isolation leaves that
// consumer overloaded, but no other key waits there, so judge it by the share of the keys that are delayed. [Result] says
// which fields have these figures.
//
// By default, the key of a generated record is its user. Run renames such keys, so do not look for one by a name such as
// "user-0"; see "The names of generated keys" in package [traffic]. That package also shows how to use recorded keys instead.
//
// # Terms
//
// The utilisation of a consumer is its load divided by its capacity. Above 1, its lag grows. The target is the highest
// utilisation that counts as healthy. It is 80%, unless [Experiment.Target] states another. A window is the period over which
// rates are averaged, by default a minute, and a peak rate is that of the busiest window. A share is a fraction from 0 to 1.
//
// "Today" means key hashing on the topic's present partition count, and the rollout is the change from that to a strategy. A
// router is the part of a strategy that picks the partition of each record. A finding is a note or a warning that comes with a
// result; see package finding.
//
// # How it works
//
// A run passes through these packages:
//
//	traffic    generates the records, or replays recorded ones
//	strategy   assigns each record to a partition
//	sim        has the settings of the simulated producers and consumers
//	metrics    defines the figures of a result
//
// Brokers are never a bottleneck in a simulation. [Generate] and [Evaluate] let real clients take the place of the simulator.
package bench

// Start reading the code at runPass in run.go. The files of this package fit together as follows:
//
//   - A replication (replication.go) is one simulation of one strategy, with one seed and one sim.Timing. A pass generates the
//     traffic once (stream.go) and feeds it to several replications (feed.go), so strategies are compared on the same records.
//   - A replication starts from a deployment (deployment.go), which is the sized strategy with its routers and its consumers
//     (assignment.go). Whatever needs only the routing, such as the choice of a window (windows.go), stops there.
//   - In each replication, the producers (producers.go, quota.go) route the records to the simulator, and the collectors
//     (collectors.go) turn its output into a Result. median.go combines the replications of a strategy.
//   - Some figures follow from the rates of the keys, and need no simulation: the lower bounds, the cost of the rollout, the
//     balance of a router without state, and which keys are delayed (calculate.go, bound.go, rollout.go, delay.go). For
//     generated keys, names.go repeats those calculations over many key sets.
//   - typical.go repeats them over many assignments, if the group's assignor guarantees none.
//   - observe.go finds out which keys a router splits if the router does not declare that.
