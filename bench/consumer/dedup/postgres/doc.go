// Package postgres keeps claims in a table: the durable tier, and the only one that
// can commit a claim together with the effect it guards.
//
//	store, err := postgres.New(pool, postgres.Options{Lifetimes: lifetimes})
//	err = store.Migrate(ctx) // once; makes the table if it is not there
//	claim, err := store.Claim(ctx, key, now)
//
// One effect in the same database needs one transaction: the row of the claim and
// the row of the ledger commit together, or neither does. [Store.Apply] claims, lets
// the effect insert into the ledger, completes and commits.
//
//	verdict, receipt, err := store.Apply(ctx, key, dedup.Now, func(ctx context.Context, tx pgx.Tx, token dedup.Token) ([]byte, error) {
//		_, err := tx.Exec(ctx, "INSERT INTO ledger …")
//		return receipt, err
//	})
//
// Parts of a transaction that begins and ends elsewhere use [Store.InTx]. A hot tier
// goes before either with [dedup.TwoTier.DoInTx]; a TwoTier on a store in a
// transaction is refused, since it would remember what is rolled back.
//
// A claim is one statement and one round trip. It reads the keys first, so that a
// duplicate takes no lock and writes nothing, then inserts what it did not find, ON
// CONFLICT taking over only rows that have expired. A batch is the same statement
// with more keys, inserted in the order of the keys, so that two batches never wait
// for each other.
//
// The claim of a transaction that is still open is visible to nobody: who claims the
// same key waits for its end, for as long as the context or the server's
// lock_timeout allows. A consumer that must do something else meanwhile claims
// outside of its transaction.
//
// # Servers that hang
//
// The driver waits for an answer as long as the context allows, for ever if that has no
// deadline. Wrap the store in [dedup.WithTimeout], or set DurableTimeout of a TwoTier: a
// second is usual. Where the context bounds nothing, the DSN does in part: connect_timeout
// for connections, statement_timeout and lock_timeout (in milliseconds) for a server that
// still runs. A call that has to wait for a free connection of the pool is bounded by the
// context only.
//
// # Sweeping
//
// Nothing expires by itself: [Store.Sweep] deletes expired rows in batches, and must
// be called, each minute or each hour, or the table grows without bound.
//
// # What a crash leaves
//
// What was answered is on disk, provided that synchronous_commit is on, which is the
// server's default. If a connection breaks before the answer, the caller does not
// know whether its claim was made: it claims again, and waits for its own lease to
// end if it was. Completing again is safe.
//
// # Tokens
//
// Tokens come from a sequence of the table. A claim that has to wait for another one
// draws its token after the wait, not before, since a number drawn before could be
// smaller than the one it follows. A row that was completed with a token from
// elsewhere, as by a hot tier that owns the claims, is followed by a larger one.
package postgres
