package dedup

// Stores may tell more of themselves than [Store] asks, in methods that are looked for
// where they matter:
//
//	Lifetimes() Lifetimes   what the store was made with: two tiers compare theirs
//	Transactional() bool    the store works within a transaction of the caller, and
//	                        what it answers is true only if that commits
//	Retention() Duration    how long no record can be lost: see [Guard.Retention]
//	Unwrap() Store          a wrapper, which is looked through for the methods above
type (
	limited       interface{ Lifetimes() Lifetimes }
	transactional interface{ Transactional() bool }
	wrapper       interface{ Unwrap() Store }
)

// capability finds an optional method of a store, or of the one that it wraps.
func capability[T any](store Store) (found T, ok bool) {
	for store != nil {
		if found, ok = store.(T); ok {
			return found, true
		}
		outer, is := store.(wrapper)
		if !is {
			break
		}
		store = outer.Unwrap()
	}
	return found, false
}

// isTransactional tells whether what a store answers may yet be rolled back.
func isTransactional(store Store) bool {
	of, ok := capability[transactional](store)
	return ok && of.Transactional()
}
