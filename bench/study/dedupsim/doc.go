// Package dedupsim sizes dedup stores and simulates their failure modes.
//
// [Size] computes memory and disk use, optionally with the stores from [ReadBenchmark].
// [Simulate] counts duplicated and lost effects.
//
// The simulations run the real stores of package dedup on a logical clock. An effect is the work
// that a message should cause exactly once, such as a charge or an e-mail.
//
// Store latency is a constant, and an unavailable store fails immediately. Clock skew is not
// simulated.
package dedupsim
