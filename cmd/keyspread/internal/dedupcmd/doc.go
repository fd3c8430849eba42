// Package dedupsize sizes dedup stores and simulates a consumer that uses one.
//
// [Size] computes memory and disk use, optionally with the stores from [ReadBenchmark].
// [Simulate] sends redelivered messages through a real dedup.Guard and real stores on a simulated
// clock, and counts the messages that are duplicated or lost.
package dedupcmd
