package filter

import (
	"context"
	"errors"
	"iter"
	"math"
	"math/rand/v2"
	"sync"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// A tier is a store behind a filter. It counts store reads and applied effects. The filter may
// reduce the reads but must not change the effects.
type tier struct {
	store  *dedup.Reference
	filter interface {
		MayContain(dedup.Key) bool
		Add(dedup.Key)
	}
	skipsOnMatch bool

	deliveries, reads, dropped int
	effects                    map[string]int
}

func newTier(t testing.TB, filter interface {
	MayContain(dedup.Key) bool
	Add(dedup.Key)
}) *tier {
	store, err := dedup.NewReference(dedup.Lifetimes{Lease: 10})
	if err != nil {
		t.Fatal(err)
	}
	return &tier{store: store, filter: filter, effects: make(map[string]int)}
}

func (d *tier) deliver(t testing.TB, key dedup.Key) {
	t.Helper()
	ctx := context.Background()
	d.deliveries++
	if d.filter.MayContain(key) {
		if d.skipsOnMatch {
			if d.effects[string(key)] == 0 {
				d.dropped++
			}
			return
		}
		d.reads++
		if _, seen, err := d.store.Peek(ctx, key, 0); err != nil {
			t.Fatal(err)
		} else if seen {
			return
		}
	}
	// A false negative causes a duplicate here.
	d.effects[string(key)]++
	if err := d.store.Complete(ctx, key, 1, nil, 0); err != nil {
		t.Fatal(err)
	}
	d.filter.Add(key)
}

func (d *tier) keys() iter.Seq2[dedup.Key, error] {
	return func(yield func(dedup.Key, error) bool) {
		for key := range d.effects {
			if !yield(dedup.Key(key), nil) {
				return
			}
		}
	}
}

// rawBloom is a filter that is always trusted.
type rawBloom struct{ *Bloom }

func (r rawBloom) Add(key dedup.Key) { _ = r.Bloom.Add(key) }

func newBloom(t testing.TB, keys int, rate float64, seed int) *Bloom {
	t.Helper()
	b, err := NewBloom(BloomOptions{Keys: keys, Rate: rate, Seed: fixed(seed)})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func warmed(t testing.TB, set Set) *Warm {
	t.Helper()
	w := NewWarm(set)
	if err := w.Rebuild(t.Context(), none); err != nil {
		t.Fatal(err)
	}
	return w
}

// A rebuilt filter must catch every duplicate. Treating matches as duplicates must drop messages
// at the false-positive rate.
func TestNoFalseNegativesWhileWarm(t *testing.T) {
	const keys = 20_000
	d := newTier(t, warmed(t, newBloom(t, keys, 0.01, 1)))
	for i := range uint64(keys) {
		d.deliver(t, numbered(i))
		d.deliver(t, numbered(i/2)) // a duplicate
	}
	for key, n := range d.effects {
		if n != 1 {
			t.Fatalf("%q: %d effects", key, n)
		}
	}
	if len(d.effects) != keys {
		t.Errorf("%d effects, want %d", len(d.effects), keys)
	}
	if d.reads < keys || d.reads > keys+keys/50 {
		t.Errorf("%d reads for %d repeats", d.reads, keys)
	}

	certain := newTier(t, warmed(t, newBloom(t, keys, 0.01, 1)))
	certain.skipsOnMatch = true
	for i := range uint64(keys) {
		certain.deliver(t, numbered(i))
	}
	// Sum the false-positive rate as the filter fills up, and allow five standard deviations.
	want, blocks := 0.0, BloomBlocks(keys, 0.01)
	for i := range keys {
		want += BloomRate(i, blocks)
	}
	if got := float64(certain.dropped); !scalar.EqualWithinAbs(got, want, 5*math.Sqrt(want)) || want < 20 {
		t.Errorf("%g first deliveries dropped, expected %.1f", got, want)
	}
}

// Wiping a Warm only adds reads. As a control, wiping an always-trusted filter causes duplicates.
func TestWipeDoesNotChangeOutcomes(t *testing.T) {
	const keys, wipes = 6000, 5
	seed := testmode.Seed(t)
	run := func(wipe func(d *tier), rebuild func(d *tier), filter interface {
		MayContain(dedup.Key) bool
		Add(dedup.Key)
	}) *tier {
		rng := rand.New(rand.NewPCG(seed, 1))
		d := newTier(t, filter)
		for i := range uint64(keys) {
			switch i % (keys / wipes) {
			case 500:
				wipe(d)
			case 900:
				rebuild(d)
			}
			d.deliver(t, numbered(i))
			if rng.IntN(3) == 0 {
				d.deliver(t, numbered(rng.Uint64N(i+1)))
			}
		}
		return d
	}
	nothing := func(*tier) {}
	kept := run(nothing, nothing, warmed(t, newBloom(t, keys, 0.01, 1)))
	wiped := run(
		func(d *tier) { d.filter.(*Warm).Replace(newBloom(t, keys, 0.01, 2)) },
		func(d *tier) {
			if err := d.filter.(*Warm).Rebuild(t.Context(), d.keys()); err != nil {
				t.Fatal(err)
			}
		}, warmed(t, newBloom(t, keys, 0.01, 1)))
	never := run(nothing, nothing, NewWarm(newBloom(t, keys, 0.01, 1)))
	unconfirmed := run(func(d *tier) { d.filter = rawBloom{newBloom(t, keys, 0.01, 2)} }, nothing,
		rawBloom{newBloom(t, keys, 0.01, 1)})

	twice := func(d *tier) (n int) {
		for _, effects := range d.effects {
			if effects > 1 {
				n++
			}
		}
		return n
	}
	for name, d := range map[string]*tier{"kept": kept, "wiped": wiped, "never trusted": never} {
		if len(d.effects) != keys || twice(d) != 0 {
			t.Errorf("seed %d, %s: %d keys, %d twice; want %d and 0", seed, name, len(d.effects), twice(d), keys)
		}
	}
	if kept.reads >= wiped.reads || wiped.reads >= never.reads || never.reads != never.deliveries {
		t.Errorf("seed %d: reads %d kept, %d wiped, %d of %d never trusted",
			seed, kept.reads, wiped.reads, never.reads, never.deliveries)
	}
	if twice(unconfirmed) == 0 {
		t.Errorf("seed %d: the control caused no duplicates", seed)
	}
}

// With 1% duplicates and 1% false positives, 0.01 + 0.99 × 0.01 = 1.99% of deliveries reach the store.
func TestPrefilterReads(t *testing.T) {
	testmode.RaceNightly(t)
	const keys, fresh = 40_000, 99_000
	rate := BloomRate(keys, BloomBlocks(keys, 0.01))
	if !scalar.EqualWithinAbs(rate, 0.01, 5e-5) { // A filter has whole blocks.
		t.Fatalf("false-positive rate = %g, want about 1%%", rate)
	}
	// Keys are looked up but not added, so each filter stays at its nominal capacity.
	mean, bound := falsePositives(func(r int) Set { return newBloom(t, keys, 0.01, r) }, keys, 30_000)
	reads := 0.01 + 0.99*mean
	if !scalar.EqualWithinAbs(reads, 0.0199, 0.99*bound+5e-5) {
		t.Errorf("reads %.4f %% of deliveries, want 1.99 %% ± %.4f", 100*reads, 99*bound)
	}
	// Also count one run in which every 100th delivery is a duplicate.
	filter := warmed(t, newBloom(t, keys, 0.01, 1))
	for i := range uint64(keys) {
		filter.Add(numbered(i))
	}
	count := 0
	for i := range uint64(fresh) {
		if filter.MayContain(numbered(1<<50 + i)) {
			count++
		}
		if i%99 == 0 && filter.MayContain(numbered(i%keys)) {
			count++ // every duplicate matches, because the filter has no false negatives
		}
	}
	// The lookups alone have a standard error of 0.0003, and one filter differs from the mean of many.
	if share := float64(count) / (fresh + fresh/99); !scalar.EqualWithinAbs(share, 0.0199, 0.002) {
		t.Errorf("%.3f %% of deliveries were looked up, want 1.99 %%", 100*share)
	}
}

// Two consumers can both get a filter miss. Only the claim decides between them.
func TestMissDoesNotReplaceClaim(t *testing.T) {
	w := warmed(t, newBloom(t, 100, 0.01, 1))
	store, err := dedup.NewReference(dedup.Lifetimes{Lease: 10})
	if err != nil {
		t.Fatal(err)
	}
	key := numbered(1)
	for consumer := range 2 {
		if w.MayContain(key) {
			t.Fatalf("consumer %d got a match", consumer)
		}
	}
	won := 0
	for range 2 { // both consumers skipped the read and claim the key
		claim, err := store.Claim(t.Context(), key, 0)
		if err != nil {
			t.Fatal(err)
		}
		if claim.Outcome == dedup.Claimed {
			won++
			w.Add(key)
		}
	}
	if won != 1 || !w.MayContain(key) {
		t.Errorf("%d claims succeeded; key in filter: %v", won, w.MayContain(key))
	}
}

// A new filter must match every key until its rebuild completes.
func TestEmptyAfterRestart(t *testing.T) {
	d := newTier(t, warmed(t, newBloom(t, 1000, 0.01, 1)))
	for i := range uint64(1000) {
		d.deliver(t, numbered(i))
	}
	w := NewWarm(newBloom(t, 1000, 0.01, 2))
	d.filter = w
	broken := errors.New("the store went away")
	half := func(yield func(dedup.Key, error) bool) {
		n := 0
		for key := range d.keys() {
			if n++; n == 500 {
				yield(nil, broken)
				return
			}
			if !yield(key, nil) {
				return
			}
		}
	}
	if err := w.Rebuild(t.Context(), half); !errors.Is(err, broken) {
		t.Errorf("interrupted rebuild: %v", err)
	}
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := w.Rebuild(cancelled, d.keys()); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled rebuild: %v", err)
	}
	if w.Trusted() || !w.MayContain(numbered(1<<40)) {
		t.Error("filter is trusted after a partial rebuild")
	}
	if err := w.Rebuild(t.Context(), d.keys()); err != nil || !w.Trusted() {
		t.Fatal(err)
	}
	for i := range uint64(1000) {
		d.deliver(t, numbered(i))
		if d.effects[string(numbered(i))] != 1 {
			t.Fatalf("key %d was applied again", i)
		}
	}
	w.Distrust()
	if w.Trusted() || !w.MayContain(numbered(1<<40)) {
		t.Error("filter is trusted after Distrust")
	}
}

// Deleting a non-member can remove a member with the same fingerprint. Warm becomes untrusted when
// it detects a wrong deletion.
func TestDeleteOfNonMember(t *testing.T) {
	c := newCuckoo(t, 1000, 12, 1)
	member := numbered(0)
	if err := c.Add(member); err != nil {
		t.Fatal(err)
	}
	fingerprint, first := c.locate(member)
	collider := uint64(1)
	for ; collider < 1<<30; collider++ {
		if f, b := c.locate(numbered(collider)); f == fingerprint && (b == first || b == c.altBucket(fingerprint, first)) {
			break
		}
	}
	if !c.MayContain(numbered(collider)) {
		t.Fatal("the keys do not collide")
	}
	if !c.Delete(numbered(collider)) || c.MayContain(member) {
		t.Error("deleting a colliding key did not remove the member")
	}

	w := warmed(t, newCuckoo(t, 1000, 12, 1))
	for i := range uint64(500) {
		w.Add(numbered(i))
	}
	if err := w.Forget(numbered(7)); err != nil || !w.Trusted() {
		t.Fatal(err)
	}
	if err := w.Forget(numbered(1 << 40)); err == nil || w.Trusted() || !w.MayContain(numbered(1<<41)) {
		t.Errorf("Forget of a non-member: %v, trusted %v", err, w.Trusted())
	}
	if err := warmed(t, newBloom(t, 10, 0.1, 1)).Forget(member); err == nil {
		t.Error("Forget succeeded on a Bloom filter, want an error")
	}
}

// A full filter matches every key until it is replaced and rebuilt.
func TestFullIsNotTrusted(t *testing.T) {
	w := warmed(t, newCuckoo(t, 50, 12, 1))
	var keys []dedup.Key
	for i := uint64(0); w.Trusted(); i++ {
		if i == 1000 {
			t.Fatal("Add never returned ErrFull")
		}
		keys = append(keys, numbered(i))
		w.Add(keys[i])
		if !w.MayContain(keys[i]) {
			t.Fatalf("key %d is missing", i)
		}
	}
	all := func(yield func(dedup.Key, error) bool) {
		for _, key := range keys {
			if !yield(key, nil) {
				return
			}
		}
	}
	w.Replace(newCuckoo(t, 20, 12, 1))
	if err := w.Rebuild(t.Context(), all); !errors.Is(err, ErrFull) || w.Trusted() {
		t.Errorf("rebuilt into too small a set: %v", err)
	}
	w.Replace(newCuckoo(t, 200, 12, 1))
	if err := w.Rebuild(t.Context(), all); err != nil || !w.Trusted() {
		t.Fatal(err)
	}
	for i, key := range keys {
		if !w.MayContain(key) {
			t.Errorf("key %d is missing", i)
		}
	}
}

// A rebuild keeps concurrently added keys, and fails after a concurrent Distrust or Replace.
func TestConcurrentRebuild(t *testing.T) {
	const old, each = 5000, 5000
	w := NewWarm(newBloom(t, old+2*each, 0.01, 1))
	var wg sync.WaitGroup
	for g := range uint64(2) {
		wg.Go(func() {
			for i := range uint64(each) {
				key := numbered(1<<40 + g<<20 + i)
				w.Add(key)
				if !w.MayContain(key) {
					t.Errorf("key %d of %d is missing", i, g)
					return
				}
			}
		})
	}
	err := w.Rebuild(t.Context(), func(yield func(dedup.Key, error) bool) {
		for i := range uint64(old) {
			if !yield(numbered(i), nil) {
				return
			}
		}
	})
	wg.Wait()
	if err != nil || !w.Trusted() {
		t.Fatal(err)
	}
	for i := range uint64(old) {
		if !w.MayContain(numbered(i)) {
			t.Fatalf("key %d is missing", i)
		}
	}
	for g := range uint64(2) {
		for i := range uint64(each) {
			if !w.MayContain(numbered(1<<40 + g<<20 + i)) {
				t.Fatalf("key %d of %d is missing", i, g)
			}
		}
	}
	for name, interfere := range map[string]func(){
		"distrust": w.Distrust,
		"replace":  func() { w.Replace(newBloom(t, 10, 0.1, 1)) },
	} {
		err := w.Rebuild(t.Context(), func(func(dedup.Key, error) bool) { interfere() })
		if !errors.Is(err, errInvalidated) || w.Trusted() {
			t.Errorf("%s during a rebuild: %v, trusted %v", name, err, w.Trusted())
		}
	}
}
