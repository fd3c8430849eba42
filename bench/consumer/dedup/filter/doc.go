// Package filter answers in memory whether a durable store can know a key, so that
// most first deliveries spare a read of it. Its answers are "certainly not" and
// "maybe"; "maybe" goes to the store and is never taken for "seen", or first payments
// would be dropped.
//
//	bloom, err := filter.NewBloom(filter.BloomOptions{Keys: 43_200_000, Rate: 0.01})
//	warm := filter.NewWarm(bloom)                     // a dedup.Prefilter
//	err = warm.Rebuild(ctx, store.Keys(ctx))     // until then all is "maybe"
//
// Three sets to choose from:
//
//	Bloom     one cache line a lookup, any number of goroutines, never full, cannot forget
//	Rotating  two of them, to forget what is older than a window
//	Cuckoo    forgets single keys, for a store that tells what it sweeps; can be full
//
// Keys are hashed by 128-bit murmur3 with a secret seed, drawn at random unless given.
// A filter guards no money: somebody who makes keys collide causes reads of the store.
//
// A "certainly not" does not replace the claim. Two consumers may both be told so of
// one key at the same time; only the atomic claim of the store decides between them.
//
// Left out: saving a filter. One that is not rebuilt from the store after a restart
// may lack keys, and is not to be trusted.
package filter
