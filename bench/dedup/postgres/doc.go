// Package postgres provides a durable [dedup.Store] in a PostgreSQL table. It is the only store
// that can commit a claim atomically with its effect.
//
//	store, err := postgres.New(pool, postgres.Options{Lifetimes: lifetimes})
//	err = store.Migrate(ctx)
//	err = store.Transact(ctx, keys, dedup.Now(), insertIntoLedger)
//
// Use [Store.InTx] to join an existing transaction.
//
// A claim is one statement. Batches lock keys in sorted order, so they cannot deadlock.
// [Store.Claim] takes no lock and writes nothing for a duplicate, and it blocks while an open
// transaction holds the key. [Store.Transact] waits 100 ms for such a key and then gives up.
//
// # Operation
//
// The driver waits as long as the context allows. Give a guard [dedup.WithTimeout], typically with
// one second. The DSN settings connect_timeout, statement_timeout and
// lock_timeout do not cover a hung server or an exhausted pool.
//
// The table grows without bound unless [Store.Sweep] runs periodically. Package consumer does that.
//
// Writes are durable. If synchronous_commit is off, the store turns it on for its own transactions, and it keeps
// any other value. After a broken connection, repeat the call. A claim that had succeeded then blocks the key until
// its lease expires.
//
// Behind a pooler in transaction mode, add default_query_exec_mode=cache_describe to the URL, or set
// max_prepared_statements in PgBouncer 1.21 or later. Otherwise calls fail, and their errors name both settings.
// Never use the mode describe_exec there, because it can run the statement of another client without an error.
//
// Leases and TTLs follow the server's clock. The rows whose keys begin with keyspread/notes/ are the
// [dedup.Notebook], so keep them with the other rows.
//
// Tokens come from a sequence. A blocked claim draws its token after the wait, so tokens always
// increase for a key.
package postgres
