package storetest

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/dedup"
)

// history compares the store with [dedup.Reference] on random call sequences.
func history(t *testing.T, subject Subject) {
	if subject.OwnClock {
		t.Skip("the store uses its own clock")
	}
	variants := []dedup.Lifetimes{
		{Lease: 3, TTL: 7}, {Lease: 7, TTL: 3}, {Lease: 1, TTL: 1},
	}
	if !subject.NeedsTTL {
		variants = append(variants, dedup.Lifetimes{Lease: 2})
	}
	stores := make([]dedup.Store, len(variants))
	for i := range variants {
		variants[i].Lease *= subject.Tick
		variants[i].TTL *= subject.Tick
		stores[i] = subject.Open(t, variants[i])
	}
	now, runs := subject.epoch(), 0
	rapid.Check(t, func(r *rapid.T) {
		variant := rapid.IntRange(0, len(variants)-1).Draw(r, "variant")
		reference, err := dedup.NewReference(variants[variant])
		if err != nil {
			r.Fatal(err)
		}
		runs++
		pair := &comparison{
			T: r, subject: subject, test: t, own: stores[variant], reference: reference,
			prefix: fmt.Sprintf("run-%d-", runs), now: now, issued: map[string][]tokens{},
		}
		steps := rapid.IntRange(1, 60).Draw(r, "steps")
		for range steps {
			pair.step()
		}
		now = pair.now // stores are shared between runs, so time must not go backwards
	})
}

// tokens pairs the tokens that the two stores issued for the same claim.
type tokens struct{ own, reference dedup.Token }

// A comparison applies one call sequence to both stores.
type comparison struct {
	*rapid.T
	subject   Subject
	test      *testing.T
	own       dedup.Store
	reference *dedup.Reference
	prefix    string
	now       dedup.Time
	issued    map[string][]tokens
}

func (c *comparison) step() {
	c.now = c.now.Add(time.Duration(rapid.IntRange(0, 4).Draw(c.T, "ticks later")) * c.subject.Tick)
	name := rapid.SampledFrom([]string{"a", "b", "ab"}).Draw(c.T, "key")
	key := dedup.Key(c.prefix + name)
	ctx := c.test.Context()
	switch op := rapid.SampledFrom([]string{"claim", "claim", "claim", "complete", "release", "peek", "batch"}).Draw(c.T,
		"call"); op {
	case "claim":
		got, err := c.own.Claim(ctx, key, c.now)
		if err != nil {
			c.Fatalf("claim %s: %v", name, err)
		}
		want, _ := c.reference.Claim(ctx, key, c.now)
		c.compareClaim(name, got, want)
	case "batch":
		store, ok := c.own.(dedup.BatchStore)
		if !ok {
			return
		}
		names := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "ab", "c"}), 0, 6).Draw(c.T, "keys")
		keys := make([]dedup.Key, len(names))
		for i, name := range names {
			keys[i] = dedup.Key(c.prefix + name)
		}
		got, want := make([]dedup.Claim, len(keys)), make([]dedup.Claim, len(keys))
		if err := store.ClaimBatch(ctx, keys, c.now, got); err != nil {
			c.Fatalf("batch %v: %v", names, err)
		}
		if err := c.reference.ClaimBatch(ctx, keys, c.now, want); err != nil {
			c.Fatal(err)
		}
		for i := range names {
			c.compareClaim(names[i], got[i], want[i])
		}
	case "complete", "release":
		if len(c.issued[name]) == 0 {
			return
		}
		token := rapid.SampledFrom(c.issued[name]).Draw(c.T, "token")
		var got, want error
		if op == "complete" {
			result := rapid.SliceOfN(rapid.Byte(), 0, 3).Draw(c.T, "result")
			got = c.own.Complete(ctx, key, token.own, result, c.now)
			want = c.reference.Complete(ctx, key, token.reference, result, c.now)
		} else {
			got = c.own.Release(ctx, key, token.own, c.now)
			want = c.reference.Release(ctx, key, token.reference, c.now)
		}
		if !errors.Is(got, want) || (want == nil) != (got == nil) {
			c.Fatalf("%s %s with token %d: %v, the reference with its %d: %v", op, name, token.own, got, token.reference, want)
		}
	case "peek":
		got, found, err := c.own.Peek(ctx, key, c.now)
		if err != nil {
			c.Fatalf("peek %s: %v", name, err)
		}
		want, exists, _ := c.reference.Peek(ctx, key, c.now)
		if found != exists {
			c.Fatalf("peek %s: found %v, the reference %v", name, found, exists)
		}
		if found {
			c.compareRecord(name, "peek", got, want)
		}
	}
}

func (c *comparison) compareClaim(name string, got, want dedup.Claim) {
	if got.Outcome != want.Outcome {
		c.Fatalf("claim %s: %s, the reference: %s", name, got.Outcome, want.Outcome)
	}
	if got.TookOver != want.TookOver && (got.TookOver || !c.subject.ForgetsExpired) {
		c.Fatalf("claim %s: took over: %v, the reference: %v", name, got.TookOver, want.TookOver)
	}
	if got.Outcome == dedup.Claimed {
		for _, earlier := range c.issued[name] {
			if got.Token <= earlier.own {
				c.Fatalf("claim %s: token %d after %d", name, got.Token, earlier.own)
			}
		}
		c.issued[name] = append(c.issued[name], tokens{got.Token, want.Token})
	}
	c.compareRecord(name, "claim",
		dedup.Record{Outcome: got.Outcome, Token: got.Token, Expires: got.Expires, Result: got.Result,
			HasResult: got.HasResult},
		dedup.Record{Outcome: want.Outcome, Token: want.Token, Expires: want.Expires, Result: want.Result,
			HasResult: want.HasResult})
}

func (c *comparison) compareRecord(name, call string, got, want dedup.Record) {
	same := false
	for _, token := range c.issued[name] {
		same = same || token == tokens{got.Token, want.Token}
	}
	if !same {
		c.Fatalf("%s %s: token %d does not correspond to reference token %d", call, name, got.Token, want.Token)
	}
	early := c.subject.EarlyExpires && got.Expires >= c.now && got.Expires < want.Expires
	if got.Outcome != want.Outcome || (got.Expires != want.Expires && !early) || got.HasResult != want.HasResult {
		c.Fatalf("%s %s at %d: %+v, the reference: %+v", call, name, c.now, got, want)
	}
	if c.subject.ForgetsResults {
		if got.Result != nil {
			c.Fatalf("%s %s: got result %q from a store that does not keep results", call, name, got.Result)
		}
	} else if string(got.Result) != string(want.Result) {
		c.Fatalf("%s %s: result %q, the reference: %q", call, name, got.Result, want.Result)
	}
}
