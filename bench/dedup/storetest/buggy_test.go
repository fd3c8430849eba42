package storetest_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
)

// A buggyStore has one deliberate bug. fails lists the tests that must detect it.
type buggyStore struct {
	name   string
	fails  string
	open   func(reference *dedup.Reference, lifetimes dedup.Lifetimes) dedup.Store
	reopen func(store dedup.Store) dedup.Store

	ownClock bool
}

func (w buggyStore) subject() storetest.Subject {
	subject := storetest.Subject{
		Rounds: 40, OwnClock: w.ownClock,
		Open: func(t testing.TB, lifetimes dedup.Lifetimes) dedup.Store {
			return w.open(open(t, lifetimes), lifetimes)
		},
	}
	if w.reopen != nil {
		subject.Reopen = func(_ testing.TB, store dedup.Store, _ dedup.Lifetimes) dedup.Store { return w.reopen(store) }
	}
	return subject
}

// A patchedStore is the reference store with some methods replaced.
type patchedStore struct {
	*dedup.Reference
	key      func(dedup.Key) dedup.Key
	claim    func(context.Context, dedup.Key, dedup.Time) (dedup.Claim, error)
	batch    func(context.Context, []dedup.Key, dedup.Time, []dedup.Claim) error
	complete func(context.Context, dedup.Key, dedup.Token, []byte, dedup.Time) error
	release  func(context.Context, dedup.Key, dedup.Token, dedup.Time) error
	peek     func(context.Context, dedup.Key, dedup.Time) (dedup.Record, bool, error)
	remember func(context.Context, dedup.Key, dedup.Record, dedup.Time) error
	forget   func(context.Context, dedup.Key) error
}

func (c *patchedStore) mapped(key dedup.Key) dedup.Key {
	if c.key == nil || dedup.CheckKey(key) != nil {
		return key
	}
	return c.key(key)
}

func (c *patchedStore) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	if c.claim != nil {
		return c.claim(ctx, key, now)
	}
	return c.Reference.Claim(ctx, c.mapped(key), now)
}

func (c *patchedStore) ClaimBatch(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) error {
	if c.batch != nil {
		return c.batch(ctx, keys, now, claims)
	}
	return c.Reference.ClaimBatch(ctx, keys, now, claims)
}

func (c *patchedStore) Complete(
	ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time,
) error {
	if c.complete != nil {
		return c.complete(ctx, key, token, result, now)
	}
	return c.Reference.Complete(ctx, c.mapped(key), token, result, now)
}

func (c *patchedStore) Release(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
	if c.release != nil {
		return c.release(ctx, key, token, now)
	}
	return c.Reference.Release(ctx, c.mapped(key), token, now)
}

func (c *patchedStore) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
	if c.peek != nil {
		return c.peek(ctx, key, now)
	}
	return c.Reference.Peek(ctx, c.mapped(key), now)
}

func (c *patchedStore) Remember(ctx context.Context, key dedup.Key, record dedup.Record, now dedup.Time) error {
	if c.remember != nil {
		return c.remember(ctx, key, record, now)
	}
	return c.Reference.Remember(ctx, key, record, now)
}

func (c *patchedStore) Forget(ctx context.Context, key dedup.Key) error {
	if c.forget != nil {
		return c.forget(ctx, key)
	}
	return c.Reference.Forget(ctx, key)
}

func newBuggyStore(name, fails string, change func(c *patchedStore, lifetimes dedup.Lifetimes)) buggyStore {
	return buggyStore{name: name, fails: fails,
		open: func(reference *dedup.Reference, lifetimes dedup.Lifetimes) dedup.Store {
			c := &patchedStore{Reference: reference}
			change(c, lifetimes)
			return c
		}}
}

// withKeyBug returns a store that confuses some keys.
func withKeyBug(name string, key func(dedup.Key) dedup.Key) buggyStore {
	return newBuggyStore(name, "NoOverMatching", func(c *patchedStore, _ dedup.Lifetimes) { c.key = key })
}

// withLifetimeBug returns a store that uses incorrect lifetimes.
func withLifetimeBug(name, fails string, change func(l *dedup.Lifetimes)) buggyStore {
	return newBuggyStore(name, fails, func(c *patchedStore, lifetimes dedup.Lifetimes) {
		change(&lifetimes)
		if reference, err := dedup.NewReference(lifetimes); err == nil {
			c.Reference = reference
		}
	})
}

// checkThenSet returns a Claim that reads and then writes. The first two calls both write as if
// the key were free, whatever the schedule.
func checkThenSet(store *dedup.Reference) func(context.Context, dedup.Key, dedup.Time) (dedup.Claim, error) {
	var calls atomic.Int32
	var mu sync.Mutex
	second := make(chan struct{})
	return func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
		switch calls.Add(1) {
		case 1:
			<-second
		case 2:
			close(second)
		default:
			return store.Claim(ctx, key, now)
		}
		mu.Lock()
		defer mu.Unlock()
		_ = store.Forget(ctx, key)
		return store.Claim(ctx, key, now)
	}
}

var errRefused = errors.New("refused")

// unbounded is a lifetime that never expires during the suite.
const unbounded = 1 << 40 * time.Nanosecond

var buggyStores = []buggyStore{
	newBuggyStore("right", "", func(*patchedStore, dedup.Lifetimes) {}),

	// Stores whose claims are not atomic.
	newBuggyStore("check-then-set", "Linearizable", func(c *patchedStore, _ dedup.Lifetimes) {
		c.claim = checkThenSet(c.Reference)
	}),
	newBuggyStore("batch of check-then-set", "Linearizable BatchRace", func(c *patchedStore, _ dedup.Lifetimes) {
		claim := checkThenSet(c.Reference)
		c.batch = func(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) (err error) {
			for i := 0; i < len(keys) && err == nil; i++ {
				claims[i], err = claim(ctx, keys[i], now)
			}
			return err
		}
	}),
	newBuggyStore("last of equal keys in a batch wins", "Batch History", func(c *patchedStore, _ dedup.Lifetimes) {
		c.batch = func(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) error {
			if err := dedup.CheckBatch(keys, claims); err != nil {
				return err
			}
			for i := len(keys) - 1; i >= 0; i-- {
				var err error
				if claims[i], err = c.Reference.Claim(ctx, keys[i], now); err != nil {
					return err
				}
			}
			return nil
		}
	}),
	newBuggyStore("batch leaves stale claims", "Batch", func(c *patchedStore, _ dedup.Lifetimes) {
		c.batch = func(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) error {
			fresh := make([]dedup.Claim, len(claims))
			if err := c.Reference.ClaimBatch(ctx, keys, now, fresh); err != nil {
				return err
			}
			for i := range fresh {
				claims[i].Outcome, claims[i].Token, claims[i].Expires = fresh[i].Outcome, fresh[i].Token, fresh[i].Expires
			}
			return nil
		}
	}),

	// Stores with expiry bugs.
	withLifetimeBug("one tick too long", "StrictExpiry History", func(l *dedup.Lifetimes) {
		l.Lease++
		if l.TTL > 0 {
			l.TTL++
		}
	}),
	newBuggyStore("expiry not strict", "StrictExpiry History", func(c *patchedStore, _ dedup.Lifetimes) {
		c.claim = func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
			if record, exists, _ := c.Reference.Peek(ctx, key, now); exists && record.Expires == now && ctx.Err() == nil {
				_ = c.Reference.Forget(ctx, key)
			}
			return c.Reference.Claim(ctx, key, now)
		}
	}),
	newBuggyStore("peek returns expired records", "StrictExpiry ReleaseFrees", func(c *patchedStore, _ dedup.Lifetimes) {
		var mu sync.Mutex
		last := map[string]dedup.Record{}
		c.peek = func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
			mu.Lock()
			defer mu.Unlock()
			record, exists, err := c.Reference.Peek(ctx, key, now)
			if exists {
				last[string(key)] = record
			} else if old, ok := last[string(key)]; ok && err == nil {
				return old, true, nil
			}
			return record, exists, err
		}
	}),
	{
		name: "an own clock without Claim.Lease", fails: "ReleaseFrees", ownClock: true,
		open: func(reference *dedup.Reference, _ dedup.Lifetimes) dedup.Store { return reference },
	},
	withLifetimeBug("the lease lasts as long as the ttl", "LeaseAndTTLApart StrictExpiry Takeover",
		func(l *dedup.Lifetimes) {
			if l.TTL > 0 {
				l.Lease = l.TTL
			}
		}),
	withLifetimeBug("the ttl is as short as the lease", "LeaseAndTTLApart StrictExpiry Forever",
		func(l *dedup.Lifetimes) { l.TTL = l.Lease }),
	withLifetimeBug("nothing expires", "StrictExpiry LeaseAndTTLApart ExpiredThenClaimedOnce Takeover History",
		func(l *dedup.Lifetimes) { l.Lease, l.TTL = unbounded, unbounded }),
	withLifetimeBug("ttl 0 expires", "Forever", func(l *dedup.Lifetimes) {
		l.TTL = cmp.Or(l.TTL, 1e6)
	}),
	newBuggyStore("a duplicate renews the TTL", "Fixed StrictExpiry History", func(c *patchedStore, _ dedup.Lifetimes) {
		c.claim = func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
			claim, err := c.Reference.Claim(ctx, key, now)
			if claim.Outcome == dedup.Done {
				_ = c.Reference.Forget(ctx, key)
				err = c.Reference.Complete(ctx, key, claim.Token, claim.Result, now)
			}
			return claim, err
		}
	}),
	newBuggyStore("the ttl starts with the claim", "StrictExpiry LeaseAndTTLApart CompleteAfterLeaseUntaken History",
		func(c *patchedStore, _ dedup.Lifetimes) {
			var mu sync.Mutex
			claimed := map[string]dedup.Time{}
			c.claim = func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
				claim, err := c.Reference.Claim(ctx, key, now)
				if claim.Outcome == dedup.Claimed {
					mu.Lock()
					claimed[string(key)] = now
					mu.Unlock()
				}
				return claim, err
			}
			c.complete = func(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
				mu.Lock()
				at, ok := claimed[string(key)]
				mu.Unlock()
				if record, exists, _ := c.Reference.Peek(ctx, key, now); ok && exists && record.Token == token || !exists && ok {
					now = at
				}
				return c.Reference.Complete(ctx, key, token, result, now)
			}
		}),
	newBuggyStore("after the ttl every delivery is new", "ExpiredThenClaimedOnce",
		func(c *patchedStore, _ dedup.Lifetimes) {
			var mu sync.Mutex
			completed := map[string]bool{}
			c.complete = func(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
				mu.Lock()
				defer mu.Unlock()
				if completed[string(key)] { // the entry is never written again
					_ = c.Reference.Forget(ctx, key)
					return nil
				}
				completed[string(key)] = true
				return c.Reference.Complete(ctx, key, token, result, now)
			}
		}),

	// Stores that mishandle fencing tokens.
	newBuggyStore("complete ignores the token", "Takeover History", func(c *patchedStore, _ dedup.Lifetimes) {
		c.complete = func(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
			if record, exists, _ := c.Reference.Peek(ctx, key, now); exists && token != 0 {
				token = record.Token
			}
			return c.Reference.Complete(ctx, key, token, result, now)
		}
	}),
	newBuggyStore("release ignores the token", "Takeover ReleaseFrees", func(c *patchedStore, _ dedup.Lifetimes) {
		c.release = func(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
			if record, exists, _ := c.Reference.Peek(ctx, key, now); exists && token != 0 && record.Outcome == dedup.InProgress {
				token = record.Token
			}
			return c.Reference.Release(ctx, key, token, now)
		}
	}),
	newBuggyStore("release deletes completions", "ReleaseFrees", func(c *patchedStore, _ dedup.Lifetimes) {
		c.release = func(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
			if record, exists, _ := c.Reference.Peek(ctx, key, now); exists && record.Outcome == dedup.Done &&
				record.Token == token {
				return c.Reference.Forget(ctx, key)
			}
			return c.Reference.Release(ctx, key, token, now)
		}
	}),
	newBuggyStore("release does nothing", "ReleaseFrees", func(c *patchedStore, _ dedup.Lifetimes) {
		c.release = func(ctx context.Context, key dedup.Key, token dedup.Token, _ dedup.Time) error {
			if err := dedup.CheckCompletion(key, token, nil); err != nil {
				return err
			}
			return ctx.Err()
		}
	}),
	newBuggyStore("late completion is rejected without a takeover", "CompleteAfterLeaseUntaken History",
		func(c *patchedStore, _ dedup.Lifetimes) {
			c.complete = func(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
				if _, exists, _ := c.Reference.Peek(ctx, key, now); !exists && ctx.Err() == nil &&
					dedup.CheckCompletion(key, token, result) == nil {
					return dedup.ErrLost
				}
				return c.Reference.Complete(ctx, key, token, result, now)
			}
		}),
	newBuggyStore("tokens count down", "TokensIncrease Takeover History", func(c *patchedStore, _ dedup.Lifetimes) {
		const top = dedup.Token(1 << 50)
		c.claim = func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
			claim, err := c.Reference.Claim(ctx, key, now)
			claim.Token = top - claim.Token
			return claim, err
		}
		c.complete = func(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
			if token != 0 {
				token = top - token
			}
			return c.Reference.Complete(ctx, key, token, result, now)
		}
	}),
	newBuggyStore("TookOver is never set", "Takeover Batch History", func(c *patchedStore, _ dedup.Lifetimes) {
		c.claim = func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
			claim, err := c.Reference.Claim(ctx, key, now)
			claim.TookOver = false
			return claim, err
		}
		c.batch = func(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) error {
			err := c.Reference.ClaimBatch(ctx, keys, now, claims)
			for i := range claims {
				claims[i].TookOver = false
			}
			return err
		}
	}),
	newBuggyStore("TookOver is set after completions", "Takeover", func(c *patchedStore, _ dedup.Lifetimes) {
		var mu sync.Mutex
		seen := map[string]bool{}
		c.claim = func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
			mu.Lock()
			defer mu.Unlock()
			claim, err := c.Reference.Claim(ctx, key, now)
			claim.TookOver = claim.Outcome == dedup.Claimed && seen[string(key)]
			seen[string(key)] = true
			return claim, err
		}
	}),

	// Stores that mishandle results.
	newBuggyStore("results are lost", "DoneReturnsResult ManyKeys NoOverMatching",
		func(c *patchedStore, _ dedup.Lifetimes) {
			c.complete = func(ctx context.Context, key dedup.Key, token dedup.Token, _ []byte, now dedup.Time) error {
				return c.Reference.Complete(ctx, key, token, nil, now)
			}
		}),
	newBuggyStore("results end at a zero byte", "DoneReturnsResult", func(c *patchedStore, _ dedup.Lifetimes) {
		c.complete = func(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
			result, _, _ = bytes.Cut(result, []byte{0})
			return c.Reference.Complete(ctx, key, token, result, now)
		}
	}),
	newBuggyStore("completing again overwrites", "CompleteAgain", func(c *patchedStore, _ dedup.Lifetimes) {
		c.complete = func(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
			if record, exists, _ := c.Reference.Peek(ctx, key, now); exists && record.Token == token {
				_ = c.Reference.Forget(ctx, key)
			}
			return c.Reference.Complete(ctx, key, token, result, now)
		}
	}),
	newBuggyStore("the caller's buffer is kept", "BuffersReused", func(c *patchedStore, _ dedup.Lifetimes) {
		var mu sync.Mutex
		kept := map[string][]byte{}
		c.complete = func(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
			mu.Lock()
			defer mu.Unlock()
			err := c.Reference.Complete(ctx, key, token, result, now)
			if err == nil {
				kept[string(key)] = result
			}
			return err
		}
		c.claim = func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
			mu.Lock()
			defer mu.Unlock()
			claim, err := c.Reference.Claim(ctx, key, now)
			if result, ok := kept[string(key)]; ok && claim.HasResult {
				claim.Result = result
			}
			return claim, err
		}
	}),

	// Stores that confuse different keys.
	withKeyBug("keys truncated to 64 bytes", func(k dedup.Key) dedup.Key { return k[:min(len(k), 64)] }),
	withKeyBug("keys truncated to 1,023 bytes", func(k dedup.Key) dedup.Key { return k[:min(len(k), 1023)] }),
	withKeyBug("keys end at a zero byte", func(k dedup.Key) dedup.Key {
		cut, _, _ := bytes.Cut(k, []byte{0})
		return append(dedup.Key("="), cut...)
	}),
	withKeyBug("case-insensitive keys", func(k dedup.Key) dedup.Key { return bytes.ToLower(k) }),
	withKeyBug("keys as text", func(k dedup.Key) dedup.Key { return dedup.Key(strings.ToValidUTF8(string(k), "\ufffd")) }),
	withKeyBug("keys trimmed of spaces", func(k dedup.Key) dedup.Key {
		return append(dedup.Key("="), bytes.TrimSpace(k)...)
	}),
	withKeyBug("keys hashed to 8 bits", func(k dedup.Key) dedup.Key {
		var sum byte
		for _, b := range k {
			sum = sum*31 + b
		}
		return dedup.Key{sum}
	}),
	newBuggyStore("evicts old entries", "ManyKeys", func(c *patchedStore, _ dedup.Lifetimes) {
		var mu sync.Mutex
		var order []string
		c.claim = func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
			mu.Lock()
			defer mu.Unlock()
			claim, err := c.Reference.Claim(ctx, key, now)
			if claim.Outcome == dedup.Claimed {
				order = append(order, string(key))
			}
			if len(order) > 600 {
				_ = c.Reference.Forget(ctx, dedup.Key(order[0]))
				order = order[1:]
			}
			return claim, err
		}
	}),

	// Stores that mishandle invalid arguments.
	newBuggyStore("empty key is accepted", "BadArguments", func(c *patchedStore, _ dedup.Lifetimes) {
		c.claim = func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
			if len(key) == 0 {
				key = dedup.Key("\x00empty")
			}
			return c.Reference.Claim(ctx, key, now)
		}
	}),
	newBuggyStore("cancelled claim succeeds", "BadArguments", func(c *patchedStore, _ dedup.Lifetimes) {
		c.claim = func(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
			claim, err := c.Reference.Claim(context.WithoutCancel(ctx), key, now)
			if ctx.Err() != nil {
				return dedup.Claim{}, ctx.Err()
			}
			return claim, err
		}
	}),
	newBuggyStore("token 0 counts", "BadArguments", func(c *patchedStore, _ dedup.Lifetimes) {
		c.complete = func(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
			if token == 0 {
				if record, exists, _ := c.Reference.Peek(ctx, key, now); exists {
					token = record.Token
				}
			}
			return c.Reference.Complete(ctx, key, token, result, now)
		}
	}),
	newBuggyStore("rejected batch is partly applied", "BadArguments", func(c *patchedStore, _ dedup.Lifetimes) {
		c.batch = func(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) error {
			for i, key := range keys {
				claim, err := c.Reference.Claim(ctx, key, now)
				if err != nil {
					clear(claims) // hides the claims that succeeded
					return err
				}
				if i >= len(claims) {
					return errRefused
				}
				claims[i] = claim
			}
			return nil
		}
	}),

	// Stores with bugs in their dedup.Cache methods.
	newBuggyStore("remember always overwrites", "Cache", func(c *patchedStore, _ dedup.Lifetimes) {
		c.remember = func(ctx context.Context, key dedup.Key, record dedup.Record, now dedup.Time) error {
			_ = c.Reference.Forget(ctx, key)
			return c.Reference.Remember(ctx, key, record, now)
		}
	}),
	newBuggyStore("remember ignores the expiry", "Cache", func(c *patchedStore, l dedup.Lifetimes) {
		c.remember = func(ctx context.Context, key dedup.Key, record dedup.Record, now dedup.Time) error {
			record.Expires = l.TTLEnd(now)
			return c.Reference.Remember(ctx, key, record, now)
		}
	}),
	newBuggyStore("forget keeps completions", "Cache", func(c *patchedStore, _ dedup.Lifetimes) {
		c.forget = func(ctx context.Context, key dedup.Key) error {
			if record, exists, _ := c.Reference.Peek(ctx, key, 0); exists && record.Outcome == dedup.Done {
				return nil
			}
			return c.Reference.Forget(ctx, key)
		}
	}),

	// Stores for the restart test.
	{name: "correct after a restart", open: unchanged, reopen: func(store dedup.Store) dedup.Store { return store }},
	{name: "empty after a restart", fails: "Restart", open: unchanged, reopen: func(store dedup.Store) dedup.Store {
		store.(*dedup.Reference).Flush()
		return store
	}},
}

func unchanged(reference *dedup.Reference, _ dedup.Lifetimes) dedup.Store { return reference }
