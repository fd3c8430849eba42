package dedup

// A Prefilter saves reads of a durable tier: it remembers in little memory which keys
// may be there. It is safe for concurrent use. It is never the source of truth: "may
// contain" is a reason to look, and losing the filter costs reads, not correctness.
// Package dedup/filter has two kinds.
type Prefilter interface {
	// MayContain is false only if the key was certainly never added.
	MayContain(key Key) bool
	// Add makes MayContain true for the key.
	Add(key Key)
	// Trusted tells that everything in the durable tier was added. It is false after
	// a restart until the filter was rebuilt from there: an empty filter would call
	// every key new.
	Trusted() bool
}
