// Package redis provides a [dedup.Store] on Redis 7 or a compatible server.
//
//	client, err := redis.Dial("redis://localhost:6379")
//	store, err := redis.New(client, redis.Options{Lifetimes: lifetimes})
//	risks, err := store.Risks(ctx)
//
// Each operation is one Lua script and one round trip. A record and its token counter share a hash
// tag, so the store works with Redis Cluster.
//
// The store uses the server's clock, in milliseconds, and ignores the caller's time. Redis deletes
// expired claims, so a takeover looks like a first claim.
//
// # Durability
//
// A lost completion causes a duplicate. [Store.Risks] reports the settings that can lose records:
// eviction, missing or delayed persistence, and asynchronous replicas. A single server with
// appendfsync always survives a crash.
//
// Redis forgets its evictions when it restarts. So the [dedup.Notebook], which is in the hashes
// PREFIX:notes:FOLDER, vouches only for the time since the last start, and for none after an eviction.
//
// When memory is full under the noeviction policy, new claims fail with [dedup.ErrFull].
// Duplicates are still detected, and existing claims can be completed or released.
//
// After a broken connection, repeat the call. A claim that had succeeded then blocks the key until
// its lease expires.
package redis
