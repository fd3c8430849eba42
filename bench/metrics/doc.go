// Package metrics measures partition balance, lag, latency, ordering and fairness. It does not
// depend on the strategies that it evaluates. [Table] lists the metrics of a simulation result.
//
// For static loads, start with [Imbalance] or [CV]. [ExpectedCV], [KeyCounts],
// [Weights.PlacementTest] and [Occupancy] compare loads with random placement.
//
// Collectors such as [Loads], [Lag], [Latency], [Order] and [Tenants] implement sim.Observer and
// process records as a stream. Read their results after the simulation has finished.
//
// A slot is a partition, numbered consecutively across all topics. An entity is a key, user or
// tenant whose records must stay in order. A record is pending until it has been processed, and
// deferred if its completion time is unknown until the next resize or rebalance. Durations are in
// nanoseconds, and times count from the start of the run.
package metrics
