package dedup_test

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A protocol handles one delivery in two atomic steps, and calls pause between them.
type protocol func(t *testing.T, store dedup.Store, key dedup.Key, pause, apply func())

// checkThenSet is the mistake: a GET, and later a SET if the GET found nothing.
func checkThenSet(t *testing.T, store dedup.Store, key dedup.Key, pause, apply func()) {
	_, found, err := store.Peek(t.Context(), key, 0)
	if err != nil {
		t.Error(err)
	}
	pause()
	if found {
		return
	}
	if err := store.Complete(t.Context(), key, 1, nil, 0); err != nil {
		t.Error(err)
	}
	apply()
}

// atomicClaim uses a guard. The claim is the first step, and the effect with its completion the second.
func atomicClaim(t *testing.T, store dedup.Store, key dedup.Key, pause, apply func()) {
	newGuard(t, store, dedup.FailClosed).do(key, func(context.Context, dedup.Token) ([]byte, error) {
		pause()
		apply()
		return nil, nil
	})
}

// interleavings returns every order in which the consumers can take two steps each.
func interleavings(consumers int) (orders [][]int) {
	taken := make([]int, consumers)
	var extend func(order []int)
	extend = func(order []int) {
		if len(order) == 2*consumers {
			orders = append(orders, slices.Clone(order))
		}
		for c := range consumers {
			if taken[c] < 2 {
				taken[c]++
				extend(append(order, c))
				taken[c]--
			}
		}
	}
	extend(nil)
	return orders
}

// race delivers one message to all consumers, runs their steps in the given order, and returns the number of effects.
func race(t *testing.T, store dedup.Store, handle protocol, order []int) (effects int) {
	key := dedup.Key(fmt.Sprint(order))
	steps := make([]func() (struct{}, bool), len(order)/2)
	for c := range steps {
		next, stop := iter.Pull(func(yield func(struct{}) bool) {
			handle(t, store, key, func() { yield(struct{}{}) }, func() { effects++ })
		})
		defer stop()
		steps[c] = next
	}
	for _, c := range order {
		steps[c]()
	}
	return effects
}

// In every interleaving the guard applies a message once, and check-then-set mostly does not.
func TestInterleavings(t *testing.T) {
	lifetimes := dedup.Lifetimes{Lease: 5, TTL: 5}
	for _, row := range []struct {
		consumers, orders, failing int
		byEffects                  []int // orders with 0, 1, 2, … effects under check-then-set
	}{
		{2, 6, 4, []int{0, 2, 4}},
		{3, 90, 72, []int{0, 18, 36, 36}},
		{4, 2520, 2160, nil},
	} {
		orders := interleavings(row.consumers)
		unsafe, safe := newTable(t, lifetimes), newTable(t, lifetimes)
		byEffects := make([]int, row.consumers+1)
		for _, order := range orders {
			byEffects[race(t, unsafe, checkThenSet, order)]++
			if effects := race(t, safe, atomicClaim, order); effects != 1 {
				t.Errorf("order %v: the guard applied the message %d times", order, effects)
			}
		}
		if failing := len(orders) - byEffects[1]; len(orders) != row.orders || failing != row.failing {
			t.Errorf("%d consumers: check-then-set fails in %d of %d orders, want %d of %d",
				row.consumers, failing, len(orders), row.failing, row.orders)
		}
		if row.byEffects != nil && !slices.Equal(byEffects, row.byEffects) {
			t.Errorf("%d consumers: orders by effects are %v, want %v", row.consumers, byEffects, row.byEffects)
		}
	}
}

// Check-then-set passes any test in which one consumer finishes before the next starts.
func TestCheckThenSetPassesSequentially(t *testing.T) {
	store := newTable(t, dedup.Lifetimes{Lease: 5, TTL: 5})
	if effects := race(t, store, checkThenSet, []int{0, 0, 1, 1, 2, 2}); effects != 1 {
		t.Errorf("%d effects in sequence, want 1", effects)
	}
	if effects := race(t, store, checkThenSet, []int{0, 1, 0, 1}); effects != 2 {
		t.Errorf("%d effects when both check first, want 2", effects)
	}
}
