package dedup

import (
	"context"
	"errors"
	"fmt"
)

// Optional methods of a [Store].
type (
	hasLifetimes  interface{ Lifetimes() Lifetimes }
	transactional interface{ Transactional() bool }
	wrapper       interface{ Unwrap() Store }

	sweeper interface {
		Sweep(context.Context, Time) (int, error)
	}
	renewer interface {
		Renew(context.Context, Key, Time) error
	}
	hasIdentity interface {
		Identity(context.Context) (string, error)
	}
	hasRisks interface {
		Risks(context.Context) ([]Risk, error)
	}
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

// DurableTier returns the durable tier of a [TwoTier], and any other store unchanged.
func DurableTier(store Store) Store {
	if tiers, ok := capability[*TwoTier](store); ok {
		return DurableTier(tiers.durableTier.store)
	}
	return store
}

// isTransactional reports whether the store's writes can still be rolled back by the caller.
func isTransactional(store Store) bool {
	of, ok := capability[transactional](store)
	return ok && of.Transactional()
}

// Sweep deletes the expired records of a store, or of both tiers of a [TwoTier], and returns their number. It does
// nothing for a store that deletes them itself, such as Redis. A sweep can take long, so only ctx limits it, and
// [WithTimeout] does not.
func Sweep(ctx context.Context, store Store, now Time) (deleted int, err error) {
	if tiers, ok := capability[*TwoTier](store); ok {
		hot, hotErr := Sweep(ctx, tiers.hotTier.store, now)
		durable, durableErr := Sweep(ctx, tiers.durableTier.store, now)
		err := errors.Join(tiers.hotTier.explain("sweep", hotErr), tiers.durableTier.explain("sweep", durableErr))
		return hot + durable, err
	}
	if s, ok := capability[sweeper](store); ok {
		return s.Sweep(ctx, now)
	}
	return 0, nil
}

// Renew starts the TTL of a completed key again, in a store or in the durable tier of a [TwoTier]. It does nothing for
// any other key. Of the stores in this module, only Postgres and Redis can renew a key. Only ctx limits the call.
func Renew(ctx context.Context, store Store, key Key, now Time) error {
	if s, ok := capability[renewer](DurableTier(store)); ok {
		return s.Renew(ctx, key, now)
	}
	return nil
}

// LifetimesOf returns the lifetimes of a store, or false if it does not report them. A [TwoTier] has the lease of
// the tier that arbitrates claims, and the TTL of its durable tier.
func LifetimesOf(store Store) (Lifetimes, bool) {
	if known, ok := capability[hasLifetimes](store); ok {
		return known.Lifetimes(), true
	}
	tiers, ok := capability[*TwoTier](store)
	if !ok {
		return Lifetimes{}, false
	}
	durable, ok := LifetimesOf(tiers.durableTier.store)
	if !ok || tiers.options.Claims == ClaimsDurable {
		return durable, ok
	}
	hot, ok := LifetimesOf(tiers.hotTier.store)
	if !ok {
		return Lifetimes{}, false
	}
	return Lifetimes{Lease: hot.Lease, TTL: durable.TTL}, true
}

// Identity returns the ID of a store, or of the durable tier of a [TwoTier]. It is "postgres:", "redis:" or "bolt:"
// followed by random text, and empty for an in-memory store.
//
// The first call creates the ID and stores it with the records. So it changes when the store is emptied or replaced,
// and it survives a dump and restore. Only ctx limits the call.
func Identity(ctx context.Context, store Store) (string, error) {
	if s, ok := capability[hasIdentity](DurableTier(store)); ok {
		return s.Identity(ctx)
	}
	return "", nil
}

// IsLocal reports whether a store, or the durable tier of a [TwoTier], is in memory or in a file, so that other
// processes cannot share it.
func IsLocal(store Store) bool {
	_, ok := capability[interface{ Local() }](DurableTier(store))
	return ok
}

// KeepsResults reports whether a store, or the durable tier of a [TwoTier], returns the results of completions.
func KeepsResults(store Store) bool {
	_, drops := capability[interface{ DropsResults() }](DurableTier(store))
	return !drops
}

// SharesClaims reports whether the store that [Identity] names is a server that sees every claim. Another process can
// then take a key, and no effect starts while that process holds the claim.
func SharesClaims(store Store) bool {
	if tiers, ok := capability[*TwoTier](store); ok {
		return tiers.options.Claims == ClaimsDurable && SharesClaims(tiers.durableTier.store)
	}
	_, named := capability[hasIdentity](store)
	return named && !IsLocal(store)
}

// A Risk is a server setting that can lose records.
type Risk struct {
	Server  string // address
	Setting string // its name on the server, such as maxmemory-policy
	Value   string // the unsafe value that the server has
	Advice  string // consequence and fix
}

// String describes the risk, for logs.
func (r Risk) String() string {
	return fmt.Sprintf("%s: %s %s: %s", r.Server, r.Setting, r.Value, r.Advice)
}

// Risks returns the unsafe settings of a store, or of the durable tier of a [TwoTier]. Of the stores in this module,
// Redis and Postgres report some. Only ctx limits the call.
func Risks(ctx context.Context, store Store) ([]Risk, error) {
	if s, ok := capability[hasRisks](DurableTier(store)); ok {
		return s.Risks(ctx)
	}
	return nil, nil
}
