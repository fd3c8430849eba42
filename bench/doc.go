// Package bench simulates partitioning strategies, and reports balance, lag, latency, ordering and fairness.
//
// This compares hashing with salting and isolation, for a bot that sends as much as all other users together:
//
//	results, err := bench.Run(ctx, &bench.Experiment{
//		Traffic: &traffic.Traffic{
//			Duration: time.Minute,
//			Rate:     1000, // records per second, without the hot keys
//			Users:    traffic.Population{Count: 10_000},
//			Hot:      []traffic.HotKey{{Key: "bot", Rate: 1000}},
//		},
//		Topic:      partition.Topic{Partitions: 6},
//		Group:      bench.Group{Service: sim.Service{Rate: 800}}, // records per second of one consumer
//		Strategies: []strategy.Strategy{&strategy.KeyHash{}, &strategy.Salted{Salts: 6, Chosen: true}, &strategy.Isolated{}},
//	})
//
// Salting lowers the Utilisation of the busiest consumer, and costs the order of the records in SplitShare. Isolation
// leaves that consumer overloaded, but no other key waits there, so judge isolation by DelayedKeyShare. A [Result] has
// these fields from [metrics.Summary] and [metrics.Delay].
//
// Start with these:
//
//   - [Experiment] describes the traffic, the topic, the consumers and the strategies to compare.
//   - [Run] simulates the experiment, and returns a [Result] with metrics and findings for each strategy.
//   - [Runner.Run] does the same for several experiments or seeds.
//
// To get a recommendation instead, start at package plan. For balance and churn without time, use package placement.
//
// A run passes through these packages:
//
//	traffic    keys and their rates over time, synthetic or recorded
//	strategy   routers that assign records to partitions
//	sim        the settings of the clients that process the records
//	metrics    the definitions of the results
//
// Brokers are never a bottleneck in a simulation. [Generate] and [Evaluate] let real clients take the place of
// the simulator.
//
// # How it works
//
// Start reading at runPass in run.go.
// A replication (replication.go) is one simulation: one strategy with one seed and one [sim.Timing]. A pass
// generates the traffic once (stream.go) and feeds it to several replications (feed.go), so strategies are compared on the
// same records. In each replication, producers (producers.go, quota.go) route the records to the simulator, and collectors
// (collectors.go) turn its output into a Result. median.go combines the replications of a strategy.
//
// Some figures follow from the rates of the keys, and need no simulation: the bounds, the cost of a switch, the balance
// of a router without state, and who is delayed (calculate.go, moves.go, delay.go).
// For invented keys, names.go takes those over many names.
package bench
