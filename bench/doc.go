// Package bench simulates partitioning strategies, and reports balance, lag, latency, ordering and fairness.
//
// Describe an [Experiment] and pass it to [Run], as the example shows. Each [Result] has metrics and findings. To
// get a recommendation instead, start at package plan. For balance and churn without time, use package placement.
//
// A run passes through these packages, as runPass in run.go shows:
//
//	traffic    keys and their rates over time, synthetic or recorded
//	strategy   routers that assign records to partitions
//	sim        Kafka clients, or ideal queues, that process the records
//	metrics    the definitions of the results
//
// Brokers are never a bottleneck in a simulation. [Generate] and [Evaluate] let real clients take the place of
// package sim.
package bench
