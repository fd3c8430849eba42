package dedup

// A Prefilter is an approximate set of the keys in a durable tier. A miss saves a read, and a
// match is always confirmed with the store. It must be safe for concurrent use. See package
// filter.
type Prefilter interface {
	// MayContain is false only if the key was certainly never added.
	MayContain(key Key) bool
	// Add makes MayContain true for the key.
	Add(key Key)
	// Trusted reports whether the filter contains every key of the durable tier. After a restart
	// it must be false until the filter is rebuilt.
	Trusted() bool
}
