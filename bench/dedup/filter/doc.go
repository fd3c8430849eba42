// Package filter provides Bloom and cuckoo filters that save durable reads for new keys.
//
//	bloom, err := filter.NewBloom(filter.BloomOptions{Keys: 43_200_000, Rate: 0.01})
//	warm := filter.NewWarm(bloom) // a dedup.Prefilter
//	err = warm.Rebuild(ctx, store.Keys(ctx))
//
// A match must be confirmed with the store, or false positives would drop messages. A miss does
// not replace the claim, because two consumers can both get a miss for the same key.
//
// A [Bloom] never rejects a key but cannot delete. A [Cuckoo] can delete swept keys but can fill
// up. They are implemented here because they need concurrent access and a seeded hash, and must
// never lose a key on a failed insert. Both use murmur3, since a forced collision only costs a
// read.
//
// Filters are not persisted. Rebuild them from the store after a restart.
package filter
