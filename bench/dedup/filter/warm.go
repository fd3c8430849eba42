package filter

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A Warm is a [dedup.Prefilter] that tracks whether its set contains every key of the store. It
// matches all keys until a rebuild completes, and again after a failed insert.
//
// Only one process may write to the store, because the filter does not see other writers' keys.
type Warm struct {
	set atomic.Pointer[Set]

	// trust is odd while the set is trusted. Distrust always increases it, so Rebuild can detect a
	// concurrent invalidation.
	trust      atomic.Uint64
	rebuilding sync.Mutex
}

// NewWarm wraps an empty set. The filter is untrusted until it is rebuilt.
func NewWarm(set Set) *Warm {
	w := new(Warm)
	w.set.Store(&set)
	return w
}

// MayContain returns false only if the key is not in the store.
func (w *Warm) MayContain(key dedup.Key) bool {
	trust := w.trust.Load()
	if trust%2 == 0 || (*w.set.Load()).MayContain(key) {
		return true
	}
	return w.trust.Load() != trust // a miss is unreliable if Distrust ran during the lookup
}

// Add inserts a key. Call it before writing the key to the store, or while holding its claim. If
// the set is full, the filter becomes untrusted.
func (w *Warm) Add(key dedup.Key) {
	set := w.set.Load()
	if (*set).Add(key) != nil {
		w.Distrust()
	}
	if now := w.set.Load(); now != set && (*now).Add(key) != nil {
		w.Distrust()
	}
}

// Trusted reports whether the set contains every key of the store.
func (w *Warm) Trusted() bool { return w.trust.Load()%2 == 1 }

// Distrust makes all keys match until the next rebuild. Call it if the store may have keys that
// were not added.
func (w *Warm) Distrust() {
	for {
		if now := w.trust.Load(); w.trust.CompareAndSwap(now, now&^1+2) {
			return
		}
	}
}

var errInvalidated = errors.New("the set filled up, or was replaced or distrusted, during the rebuild")

// Rebuild adds all keys and then marks the filter as trusted. It keeps concurrently added keys.
// After an error the filter is untrusted. Before retrying with a [Cuckoo], call [Warm.Replace].
func (w *Warm) Rebuild(ctx context.Context, keys iter.Seq2[dedup.Key, error]) error {
	w.rebuilding.Lock()
	defer w.rebuilding.Unlock()
	w.Distrust()
	began, set, n := w.trust.Load(), *w.set.Load(), 0
	for key, err := range keys {
		if err == nil && n%1024 == 0 {
			err = ctx.Err()
		}
		if err == nil {
			err = set.Add(key)
		}
		if err != nil {
			return fmt.Errorf("rebuilding the filter after %d keys: %w", n, err)
		}
		n++
	}
	if !w.trust.CompareAndSwap(began, began+1) {
		return fmt.Errorf("rebuilding the filter after %d keys: %w", n, errInvalidated)
	}
	return nil
}

// Replace installs a new set, which is untrusted until the next rebuild. Let pending store writes
// finish before that rebuild, or it may miss keys that were added only to the old set.
func (w *Warm) Replace(set Set) {
	w.Distrust()
	w.set.Store(&set)
	w.Distrust() // a rebuild of the old set may have just finished
}

// Forget deletes a key that the store has swept. It returns an error if the set cannot delete or
// does not contain the key. A missing key implies an earlier wrong deletion, so the filter becomes
// untrusted.
func (w *Warm) Forget(key dedup.Key) error {
	set, ok := (*w.set.Load()).(interface{ Delete(dedup.Key) bool })
	if !ok {
		return fmt.Errorf("a %T cannot forget single keys: use a cuckoo filter", *w.set.Load())
	}
	if !set.Delete(key) {
		w.Distrust()
		return fmt.Errorf("key %q was not in the filter: it is not trusted until it is rebuilt", key)
	}
	return nil
}
