package filter

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A Warm is a set that knows whether it can be trusted. Its answer "certainly not"
// needs every key of the store to be in the set, so until a complete rebuild, and
// again after a key found no place, everything is "maybe": that costs reads, and
// never an effect.
//
// A Warm belongs to the only process that writes to the store: keys that others add
// there are not in it.
type Warm struct {
	set atomic.Pointer[Set]

	// trust counts up by 2 with each reason not to trust, and is odd while the set
	// is trusted: so a rebuild can tell whether something went wrong meanwhile.
	trust      atomic.Uint64
	rebuilding sync.Mutex
}

// NewWarm returns a filter over an empty set that is not trusted yet.
func NewWarm(set Set) *Warm {
	w := new(Warm)
	w.set.Store(&set)
	return w
}

// MayContain is false only for keys that the store certainly does not know.
func (w *Warm) MayContain(key dedup.Key) bool {
	trust := w.trust.Load()
	if trust%2 == 0 || (*w.set.Load()).MayContain(key) {
		return true
	}
	return w.trust.Load() != trust // replaced or distrusted while it was asked
}

// Add puts in a key that the store has, or is about to have. It does so before the
// store is asked to remember the key, or while nobody else can take the key for new.
// A set that is full is not trusted from then on.
func (w *Warm) Add(key dedup.Key) {
	set := w.set.Load()
	if (*set).Add(key) != nil {
		w.Distrust()
	}
	if now := w.set.Load(); now != set && (*now).Add(key) != nil {
		w.Distrust()
	}
}

// Trusted tells whether "certainly not" is an answer that MayContain gives.
func (w *Warm) Trusted() bool { return w.trust.Load()%2 == 1 }

// Distrust makes everything "maybe" until the next rebuild. It is for owners who know
// that the store has keys which were not added, after an outage for example.
func (w *Warm) Distrust() {
	for {
		if now := w.trust.Load(); w.trust.CompareAndSwap(now, now&^1+2) {
			return
		}
	}
}

// errMeanwhile is a rebuild that is not complete.
var errMeanwhile = errors.New("a key found no place meanwhile, or the set was replaced or distrusted")

// Rebuild adds all keys of the store and then trusts the set. Keys that are added
// meanwhile stay. After an error nothing is trusted; call it again, after
// [Warm.Replace] if the set was full or cannot take a key twice ([Cuckoo]).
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
		return fmt.Errorf("rebuilding the filter after %d keys: %w", n, errMeanwhile)
	}
	return nil
}

// Replace puts another set in the place of this one, empty and larger for example. It
// is not trusted before the next rebuild. A key whose Add has returned while the
// store still writes it is lost to the new set if the rebuild passes its place
// before that: begin the rebuild when such writes have ended, or add their keys again.
func (w *Warm) Replace(set Set) {
	w.Distrust()
	w.set.Store(&set)
	w.Distrust() // a rebuild of the old set that ended in between
}

// Forget drops a key that the store has removed, from a set that can delete. It
// reports a set that cannot, and a key that was not in the set: then the fingerprint
// of another key may have been dropped before, and the set is not trusted any more.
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
