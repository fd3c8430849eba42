// Package collect measures load, lag, latency, ordering and fairness while a simulation runs.
//
// Collectors such as [Loads], [Lag], [Latency], [Order] and [Tenants] implement engine.Observer and
// process records as a stream. Read their results after the simulation has finished.
//
// A slot is a partition, numbered consecutively across all topics. An entity is a key, user or
// tenant whose records must stay in order. A record is pending until it has been processed, and
// deferred if its completion time is unknown until the next resize or rebalance. Durations are in
// nanoseconds, and times count from the start of the run.
//
// Every record of a run passes through every collector, and a run can have more records than fit in memory. So the
// collectors keep counts, histograms and pending records, and never the whole stream. Their loops are written for
// speed, and the tests compare them with plain definitions.
package collect
