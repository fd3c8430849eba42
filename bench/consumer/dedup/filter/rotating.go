package filter

import (
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// RotatingOptions size a [Rotating].
type RotatingOptions struct {
	// Window is how long a key is surely remembered after it was added, above 0: at
	// least as long as the store remembers a completion, since a key that the
	// filter forgot and the store did not would be taken for new.
	Window time.Duration
	// Keys is how many distinct keys are added in one window.
	Keys int
	// Rate of false positives, when both generations are full.
	Rate float64
	// Seed of the hash, for tests; 0 draws one at random.
	Seed [16]byte
}

// A Rotating is two generations of [Bloom], each of one window: keys go into the
// younger, and when that is a window old it becomes the older, and the older is
// dropped. A key is remembered for at least one window and at most two.
type Rotating struct {
	window time.Duration
	bloom  BloomOptions

	generations atomic.Pointer[generations]
	advance     sync.Mutex
}

type generations struct {
	younger, older *Bloom
	began          dedup.Time // of the younger
}

var _ Set = (*Rotating)(nil)

// NewRotating returns an empty filter whose first window begins at now.
func NewRotating(o RotatingOptions, now dedup.Time) (*Rotating, error) {
	if o.Window <= 0 {
		return nil, fmt.Errorf("rotating filter with a window of %s: give the time for which the store remembers a completion", o.Window)
	}
	// Either of two generations may be wrong: 1 − (1 − r)² is the wanted rate.
	each := -math.Expm1(math.Log1p(-o.Rate) / 2)
	if !(o.Rate <= MaxRate) { // also NaN: let NewBloom say so
		each = o.Rate
	}
	r := &Rotating{window: o.Window, bloom: BloomOptions{Keys: o.Keys, Rate: each, Seed: o.Seed}}
	first := &generations{began: now}
	var err error
	if first.younger, err = NewBloom(r.bloom); err != nil {
		return nil, fmt.Errorf("rotating filter: %w", err)
	}
	if first.older, err = NewBloom(r.bloom); err != nil {
		return nil, fmt.Errorf("rotating filter: %w", err)
	}
	first.older.seed = first.younger.seed // one hash serves both
	r.generations.Store(first)
	return r, nil
}

// Advance rotates if more than a window has passed since it last did: a key counts to
// the end of its window. Whoever owns the clock calls it, at least a few times a
// window: the later it is called, the longer keys are remembered and the fuller the
// generation is. A time before the last one changes nothing.
func (r *Rotating) Advance(now dedup.Time) (rotated bool) {
	r.advance.Lock()
	defer r.advance.Unlock()
	g := r.generations.Load()
	if now <= g.began.Add(r.window) {
		return false
	}
	// The next window begins now, not when the last one should have ended: a key
	// that was added a moment ago has a whole window before it.
	r.generations.Store(&generations{
		younger: &Bloom{seed: g.younger.seed, blocks: make([][laneCount / 2]atomic.Uint64, len(g.younger.blocks))},
		older:   g.younger,
		began:   now,
	})
	return true
}

// Add implements [Set]; its error is always nil.
func (r *Rotating) Add(key dedup.Key) error {
	g := r.generations.Load()
	h, _ := g.younger.seed.hash(key)
	g.younger.add(h)
	if now := r.generations.Load(); now != g {
		now.younger.add(h) // it rotated meanwhile: the window counts from now
	}
	return nil
}

// MayContain implements [Set].
func (r *Rotating) MayContain(key dedup.Key) bool {
	g := r.generations.Load()
	h, _ := g.younger.seed.hash(key)
	return g.younger.mayContain(h) || g.older.mayContain(h)
}

// Bytes returns the memory of both generations.
func (r *Rotating) Bytes() int64 {
	g := r.generations.Load()
	return g.younger.Bytes() + g.older.Bytes()
}
