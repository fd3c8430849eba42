package dedup

// Optional methods of a [Store].
type (
	hasLifetimes  interface{ Lifetimes() Lifetimes }
	transactional interface{ Transactional() bool }
	wrapper       interface{ Unwrap() Store }
)

// capability finds an optional interface in store or in the stores that it wraps.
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

// isTransactional reports whether the store's writes can still be rolled back by the caller.
func isTransactional(store Store) bool {
	of, ok := capability[transactional](store)
	return ok && of.Transactional()
}
