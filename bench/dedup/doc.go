// Package dedup lets a consumer apply each message once, although Kafka may deliver it several
// times.
//
// An effect is the work that a message causes, such as a charge. A [Key] identifies the effect. A
// consumer claims the key in a [Store], applies the effect and completes the claim. A [Guard] runs
// these steps:
//
//	guard, err := dedup.NewGuard(store, dedup.FailClosed, dedup.Now)
//	key := dedup.Key(payment.ID)
//	verdict, receipt, err := guard.DoAtMostOnce(ctx, key, payment.Created, charge) // Do is at-least-once.
//
// Package consumer runs a guard on a Kafka topic, with commits, retries and a dead-letter topic.
//
// Each store has its own package, so a program links only the drivers that it uses:
//
//	memory    a compact in-memory table
//	bolt      a local file
//	postgres  a table, optionally in the caller's transaction
//	redis     keys with a TTL
//
// [TwoTier] puts a cache in front of a durable store, and package filter saves durable reads.
// Package storetest checks a store against [Reference]. Read [Guard] and [WithTimeout] before
// using the package in production.
//
// Exactly-once processing requires a receiver that shares the store's transaction or deduplicates
// by key or token. Otherwise a crash forces a choice between at-least-once and at-most-once.
package dedup
