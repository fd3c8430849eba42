// Package redis keeps claims in Redis 7 or a server that speaks its language: keys
// that expire by themselves, at the latency of one command.
//
//	client, err := redis.Dial("redis://localhost:6379")
//	store, err := redis.New(client, redis.Options{Lifetimes: lifetimes})
//	findings, err := store.Check(ctx) // does the server forget what it must not?
//	claim, err := store.Claim(ctx, key, 0)
//
// A claim is SET NX PX with a token: a script of one round trip that reads the key,
// or else draws a token and writes it with the lease. Complete and release are
// scripts that compare the token. Each script touches a key and the counter of its
// tokens, which share a hash tag, so that a cluster runs them: keys are spread over
// [Tags] tags by a hash.
//
// # The clock is the server's
//
// Times that callers pass are ignored; what is returned is the server's time in whole
// milliseconds. A record written at w with lifetime d is valid in the millisecond
// w+d and gone in the next one. Expired claims leave no trace, so that a takeover
// cannot be told from a first claim.
//
// # What Redis can lose
//
// A completion that is forgotten is applied again. [Store.Check] names the settings
// under which the server forgets: an eviction policy, no append-only file, an
// append-only file that is synced later than it answers, replicas that may take over
// without the last writes. With appendfsync always and one server, what was answered
// survives a crash. A dedup row that must commit together with its effect needs the
// effect's database: see dedup/postgres.
//
// When memory is full under the noeviction policy, new claims fail with
// [dedup.ErrFull]; duplicates are still told, and claims that were made can be
// completed and released.
//
// If a connection breaks before the answer, the caller does not know whether its
// claim was made: it claims again, and waits for its own lease to end if it was.
// Completing again is safe.
package redis
