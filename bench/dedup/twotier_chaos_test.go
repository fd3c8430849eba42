package dedup_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// The chaos test fails tier calls at random, before or after they take effect, and switches
// consumers at every call. Only one consumer runs at a time, so a seed reproduces a run exactly.

const (
	chaosLease  = 10
	chaosHotTTL = 15
	// chaosCall is the maximum duration of a TwoTier call. The guarantees assume at most half a
	// lease.
	chaosCall = chaosLease / 2
)

// A chaosCase names the failing tiers. In every case a key has one claim at a time, no claim is lost
// within its lease, a completed key is never claimed again, and tokens increase.
type chaosCase struct {
	claims dedup.Claims
	fails  string // hot, durable or both
}

func (c chaosCase) String() string { return fmt.Sprintf("claims=%s/fails=%s", c.claims, c.fails) }

func chaosCases() (cases []chaosCase) {
	for _, fails := range []string{"hot", "durable", "both"} {
		cases = append(cases, chaosCase{dedup.ClaimsDurable, fails}, chaosCase{dedup.ClaimsHot, fails})
	}
	return cases
}

// An interval is the start and end time of a TwoTier call.
type interval struct {
	start, end dedup.Time
	err        error
}

// A claimHistory is the history of a successful claim.
type claimHistory struct {
	key       string
	claimed   interval
	token     dedup.Token
	expires   dedup.Time
	completes []interval
	release   *interval // nil if not released; its end is 0 during the call
}

// An observation is a claim that found an existing record.
type observation struct {
	key     string
	asked   dedup.Time
	outcome dedup.Outcome
	token   dedup.Token
}

type waiter struct {
	resume chan struct{}
	began  dedup.Time // start of the current call, or -1
	wakes  dedup.Time
	over   bool
}

// A chaos is the state of one randomised fault-injection run.
type chaos struct {
	chaosCase
	rng          *rand.Rand
	clock        dedup.Time
	turns        []*waiter
	current      *waiter
	yielded      chan struct{}
	histories    []*claimHistory
	observations []observation
	faults       int
}

// yield runs other consumers until at least the given time.
func (c *chaos) yield(until dedup.Time) {
	me := c.current
	me.wakes = until
	c.yielded <- struct{}{}
	<-me.resume
}

// hook injects faults and scheduling points around a tier's calls.
func (c *chaos) hook(cache dedup.Cache, fails bool) *faulty {
	fault := func() error {
		if fails && c.rng.IntN(20) == 0 {
			c.faults++
			return errDown
		}
		return nil
	}
	return &faulty{Cache: cache,
		before: func(string) error { c.yield(0); return fault() },
		after:  func(string) error { return fault() },
	}
}

// run schedules the consumers until all have finished.
func (c *chaos) run(consumers, rounds int, stores []*dedup.TwoTier, flush func()) {
	c.yielded = make(chan struct{})
	for i := range consumers {
		t := &waiter{resume: make(chan struct{}), began: -1}
		c.turns = append(c.turns, t)
		go func() {
			<-t.resume
			for range rounds {
				c.consume(stores[i%len(stores)])
			}
			t.over = true
			c.yielded <- struct{}{}
		}()
	}
	for {
		var ready []*waiter
		latest, wakes := dedup.MaxTime, dedup.MaxTime
		for _, t := range c.turns {
			switch {
			case t.over:
				continue
			case t.wakes <= c.clock:
				ready = append(ready, t)
			default:
				wakes = min(wakes, t.wakes)
			}
			if t.began >= 0 {
				latest = min(latest, t.began+chaosCall)
			}
		}
		if len(ready) == 0 {
			if wakes == dedup.MaxTime {
				return
			}
			c.clock = wakes
			continue
		}
		if c.rng.IntN(4) == 0 {
			c.clock = max(c.clock, min(latest, c.clock+dedup.Time(c.rng.IntN(4))))
		}
		if c.rng.IntN(300) == 0 && flush != nil {
			flush()
		}
		c.current = ready[c.rng.IntN(len(ready))]
		c.current.resume <- struct{}{}
		<-c.yielded
	}
}

// call runs and times one TwoTier call.
func (c *chaos) call(do func(now dedup.Time) error) interval {
	me := c.current
	requestedAt := c.clock
	me.began = requestedAt
	err := do(requestedAt)
	me.began = -1
	return interval{requestedAt, c.clock, err}
}

const chaosKeys = 12

func (c *chaos) consume(store *dedup.TwoTier) {
	ctx := context.Background()
	name := strconv.Itoa(c.rng.IntN(chaosKeys))
	key := dedup.Key(name)
	var claim dedup.Claim
	claimed := c.call(func(now dedup.Time) (err error) { claim, err = store.Claim(ctx, key, now); return err })
	if claimed.err != nil {
		return
	}
	if claim.Outcome != dedup.Claimed {
		c.observations = append(c.observations, observation{name, claimed.start, claim.Outcome, claim.Token})
		return
	}
	h := &claimHistory{key: name, claimed: claimed, token: claim.Token, expires: claim.Expires}
	c.histories = append(c.histories, h)
	if c.rng.IntN(2) == 0 {
		c.yield(c.clock + dedup.Time(c.rng.IntN(2*chaosLease)))
	}
	switch c.rng.IntN(4) {
	case 0: // simulate a crash
	case 1:
		h.release = &interval{start: c.clock}
		*h.release = c.call(func(now dedup.Time) error { return store.Release(ctx, key, claim.Token, now) })
	default:
		for range 1 + c.rng.IntN(3) {
			done := c.call(func(now dedup.Time) error { return store.Complete(ctx, key, claim.Token, nil, now) })
			h.completes = append(h.completes, done)
			if done.err == nil || errors.Is(done.err, dedup.ErrLost) {
				break
			}
		}
	}
}

// check returns the violated guarantees.
func (c *chaos) check() (broken []string) {
	failf := func(format string, args ...any) { broken = append(broken, fmt.Sprintf(format, args...)) }
	for i, a := range c.histories {
		for j, b := range c.histories {
			if i == j || a.key != b.key {
				continue
			}
			if a.token == b.token {
				failf("two claims of key %s have token %d", a.key, a.token)
			}
			if a.claimed.end < b.claimed.start && a.token > b.token {
				failf("key %s: token %d and later %d", a.key, a.token, b.token)
			}
			free := a.release != nil && a.release.start <= b.claimed.end
			for _, done := range a.completes {
				free = free || errors.Is(done.err, dedup.ErrLost) && done.start <= b.claimed.end
			}
			if i < j && b.claimed.end <= a.expires && a.claimed.end <= b.expires && !free {
				failf("key %s is claimed twice: from %d till %d with token %d, and from %d till %d with token %d",
					a.key, a.claimed.end, a.expires, a.token, b.claimed.end, b.expires, b.token)
			}
			for _, done := range a.completes {
				if done.err == nil && b.claimed.start > done.end {
					failf("key %s was completed at %d (%v) and claimed at %d", a.key, done.end, done.err, b.claimed.start)
				}
			}
		}
		if a.release != nil && errors.Is(a.release.err, dedup.ErrLost) && a.release.end <= a.expires {
			failf("key %s, token %d: Release at %d returned ErrLost, but the lease ends at %d", a.key, a.token,
				a.release.end, a.expires)
		}
		for _, done := range a.completes {
			if errors.Is(done.err, dedup.ErrLost) && done.end <= a.expires && !c.late(a) {
				failf("key %s, token %d: Complete at %d returned ErrLost, but the lease ends at %d", a.key, a.token, done.end,
					a.expires)
			}
		}
	}
	for _, s := range c.observations {
		known := false
		for _, h := range c.histories {
			if h.key != s.key || h.token != s.token {
				continue
			}
			known = true
			if r := h.release; r != nil && r.err == nil && r.end < s.asked && s.outcome == dedup.InProgress &&
				(c.claims == dedup.ClaimsHot || c.fails == "durable") { // Otherwise a hot copy may outlast the release.
				failf("key %s is in progress at %d with token %d, which was released at %d", s.key, s.asked, s.token, r.end)
			}
			if s.outcome == dedup.Done && len(h.completes) == 0 {
				failf("key %s is done with token %d, which was not completed", s.key, s.token)
			}
		}
		if s.outcome == dedup.Done && !known {
			failf("key %s is done with token %d, which was never issued", s.key, s.token)
		}
	}
	return broken
}

// late reports whether a claim may legitimately be lost within its lease. That happens if an
// earlier claim completed near its expiry while the hot tier was failing.
func (c *chaos) late(a *claimHistory) bool {
	if c.claims != dedup.ClaimsHot || c.fails == "durable" {
		return false
	}
	for _, b := range c.histories {
		if b == a || b.key != a.key {
			continue
		}
		for _, done := range b.completes {
			if !errors.Is(done.err, dedup.ErrLost) && done.end > b.expires-chaosCall {
				return true
			}
		}
	}
	return false
}

// runChaos runs the fault-injection test with one seed. injectBug, if not nil, wraps the durable
// tier.
func runChaos(t testing.TB, of chaosCase, seed uint64, injectBug func(dedup.Cache) dedup.Cache) *chaos {
	c := &chaos{chaosCase: of, rng: rand.New(rand.NewPCG(seed, 0))}
	lifetimes := dedup.Lifetimes{Lease: chaosLease, TTL: chaosHotTTL}
	var durable dedup.Cache = newReference(t, dedup.Lifetimes{Lease: chaosLease})
	if injectBug != nil {
		durable = injectBug(durable)
	}
	processes := 1
	if of.claims == dedup.ClaimsDurable {
		processes = 2
	}
	var stores []*dedup.TwoTier
	var flush func()
	for range processes {
		var fast dedup.Cache = newTable(t, lifetimes)
		if seed%2 == 0 {
			reference := newReference(t, lifetimes)
			fast = reference
			if of.claims == dedup.ClaimsDurable {
				flush = reference.Flush
			}
		}
		stores = append(stores, tiers(t, c.hook(fast, of.fails != "durable"), c.hook(durable, of.fails != "hot"),
			dedup.TwoTierOptions{
				Claims: of.claims, HotTTL: chaosHotTTL,
			}))
	}
	c.run(6, 30, stores, flush)
	return c
}

func TestTwoTierChaos(t *testing.T) {
	first, runs := testmode.Seed(t), testmode.BySize(60, 300, 2000)
	for _, of := range chaosCases() {
		t.Run(of.String(), func(t *testing.T) {
			var claims, lost, faults, done int
			for seed := first; seed < first+uint64(runs); seed++ {
				c := runChaos(t, of, seed, nil)
				for _, broken := range c.check() {
					t.Errorf("RAPID_SEED=%d: %s", seed, broken)
				}
				if t.Failed() {
					for _, h := range c.histories {
						t.Logf("key %s token %d: claimed %+v till %d, completes %+v, release %+v",
							h.key, h.token, h.claimed, h.expires, h.completes, h.release)
					}
					return
				}
				claims += len(c.histories)
				faults += c.faults
				for _, h := range c.histories {
					for _, s := range h.completes {
						if errors.Is(s.err, dedup.ErrLost) {
							lost++
						} else if s.err == nil {
							done++
						}
					}
				}
			}
			t.Logf("%d claims, %d completed, %d lost, %d faults", claims, done, lost, faults)
			if faults < runs || claims < 10*runs || lost == 0 {
				t.Errorf("too little coverage: %d claims, %d lost, %d faults", claims, lost, faults)
			}
		})
	}
}

// A buggyCache is a tier with an injected bug that the chaos test must detect.
type buggyCache struct {
	dedup.Cache
	what string
}

func (c buggyCache) Complete(
	ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time,
) error {
	switch c.what {
	case "drops completions":
		return nil
	case "ignores the token in Complete":
		if record, ok, _ := c.Peek(ctx, key, now); ok {
			token = record.Token
		}
	}
	return c.Cache.Complete(ctx, key, token, result, now)
}

func (c buggyCache) Release(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
	if c.what == "ignores the token in Release" {
		return c.Forget(ctx, key)
	}
	return c.Cache.Release(ctx, key, token, now)
}

// As a control, the checks must detect broken tiers.
func TestTwoTierChaosDetectsBugs(t *testing.T) {
	for _, what := range []string{"drops completions", "ignores the token in Complete", "ignores the token in Release"} {
		found := 0
		for seed := range uint64(40) {
			c := runChaos(t, chaosCases()[0], seed, func(cache dedup.Cache) dedup.Cache { return buggyCache{cache, what} })
			found += len(c.check())
		}
		if found == 0 {
			t.Errorf("undetected bug: the durable tier %s", what)
		}
	}
}
