// Package dedup holds what a consumer needs to apply every message once although
// Kafka delivers it at least once: keys that stand for one effect, stores that let
// exactly one consumer claim a key, and the guard that ties claim and effect
// together.
//
//	fields, err := dedup.ParseFields("payment_id")
//	guard, err := dedup.NewGuard(store, dedup.FailClosed, dedup.Now)
//	key, err := fields.Key(message.Get)
//	effect := func(ctx context.Context, token dedup.Token) ([]byte, error) {
//		return charge(ctx, payment, token)
//	}
//	verdict, receipt, err := guard.DoAtMostOnce(ctx, key, payment.Created, effect) // Do is at-least-once.
//
// A [Store] is the contract. Its implementations are packages of their own, so that
// a program links only the ones it uses:
//
//	dedup/hot        own table in memory, for the hot path
//	dedup/bolt       a file of this process
//	dedup/postgres   a table, also within the caller's transaction
//	dedup/redis      keys that expire by themselves
//
// What is worth knowing before production: how long a message waits, what happens while
// a store is down or hangs, how to shut down, and how effects in a database are made
// ([Guard], [WithTimeout], [TwoTier.DoInTx]). The example Consumer has all of it.
//
// [Reference] is a map and a mutex: slow, obvious, and what the others are tested
// against. [TwoTier] puts a store that is fast before one that is durable, and
// dedup/filter saves reads of the durable one ([Prefilter]). Every store passes the
// suite of dedup/storetest.
//
// Package dedup/model answers what does not need a store: how large one gets, what
// slips through it, and what a crash does.
//
// Left out: exactly-once delivery to a receiver that neither shares a transaction
// with the store nor honours a key or token. No store can give that: see [Guard].
package dedup
