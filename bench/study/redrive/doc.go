// Package redrive answers what replaying a dead-letter queue does: to the messages, to
// the order of their keys, and to the live traffic that it meets again.
//
//	scenario, err := redrive.Read(file, "incident.yaml", false)
//	result, err := redrive.Simulate(ctx, scenario)
//
// Start with [Read], or with the scenarios that come with the package: [Names] and [Open].
// A scenario is traffic, what of it fails, and several ways to replay that; [Simulate]
// plays it once for each of them.
//
// It is a model in ticks, and its queue is a real one: every message that fails goes
// through the states of package deadletter, is approved by its policies, and is checked
// by its [deadletter.Replayer], with a store of claims that the consumer has, too. In a
// tick, in this order: retries come again, new messages arrive, each partition handles as
// much as it can, and the redrive sends what was approved to the end of its partitions.
// What it sends is handled in the next tick, before the messages that arrive then.
//
// Left out: rebalances, batches, the time that a check takes, and more than one consumer
// for a partition. What a partition can handle is a number and never varies.
//
// The simulated dedup store has no TTL and consumers do not crash, so no replay is [deadletter.Unsafe].
package redrive
