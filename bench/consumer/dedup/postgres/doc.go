// Package postgres provides a durable [dedup.Store] in a PostgreSQL table. It is the only store
// that can commit a claim atomically with its effect.
//
//	store, err := postgres.New(pool, postgres.Options{Lifetimes: lifetimes})
//	err = store.Migrate(ctx)
//	verdict, receipt, err := store.Apply(ctx, key, dedup.Now, insertIntoLedger)
//
// Use [Store.InTx] to join an existing transaction.
//
// A claim is one statement. Duplicates take no locks and write nothing. Batches lock keys in
// sorted order, so they cannot deadlock. A claim of a key held by an open transaction blocks until
// that transaction ends.
//
// # Operation
//
// The driver waits as long as the context allows. Use [dedup.WithTimeout], typically with one
// second. The DSN settings connect_timeout, statement_timeout and lock_timeout do not cover a hung
// server or an exhausted pool.
//
// Call [Store.Sweep] periodically, or the table grows without bound.
//
// Writes are durable if synchronous_commit is on, which is the default. After a broken connection,
// repeat the call. A claim that had succeeded then blocks the key until its lease expires.
//
// Tokens come from a sequence. A blocked claim draws its token after the wait, so tokens always
// increase for a key.
package postgres
