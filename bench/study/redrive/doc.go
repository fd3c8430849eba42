// Package redrive simulates replaying a dead-letter queue. It reports duplicates, reordering and
// the lag added to live traffic.
//
//	scenario, err := redrive.Read(file, "incident.yaml", false)
//	result, err := redrive.Simulate(ctx, scenario)
//
// A scenario describes traffic, failures and the redrives to compare. [Names] lists the embedded
// examples. Failed messages go through the real queue, policies and replayer of package
// deadletter.
//
// Time advances in ticks. In each tick, due retries run, new messages arrive, each partition is
// consumed up to its capacity, and approved records are appended to their partitions.
//
// Rebalances, batching and the duration of checks are not simulated. The dedup store has no TTL
// and consumers do not crash, so no replay is [deadletter.Unsafe].
package redrive
