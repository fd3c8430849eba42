package dedup_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/bench/dedup"
)

// stub is a dedup.Prefilter with no false positives.
type stub struct {
	mu      sync.Mutex
	keys    map[string]bool
	trusted bool
}

func newStub(trusted bool) *stub { return &stub{keys: map[string]bool{}, trusted: trusted} }

func (s *stub) MayContain(key dedup.Key) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.keys[string(key)]
}

func (s *stub) Add(key dedup.Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keys[string(key)] = true
}

func (s *stub) Trusted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.trusted
}

// wipe empties the filter, as a restart does; it is not trusted until it is rebuilt.
func (s *stub) wipe() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.keys)
	s.trusted = false
}

// A pair is a TwoTier with access to both tiers.
type pair struct {
	*dedup.TwoTier
	t            testing.TB
	hotReference *dedup.Reference
	hot, durable *flaky
	calls        []string
}

// newPair returns a pair with a hot TTL of 5 ticks and no durable expiry.
func newPair(t testing.TB, claims dedup.Claims, change ...func(*dedup.TwoTierOptions)) *pair {
	t.Helper()
	p := &pair{t: t, hotReference: newReference(t, dedup.Lifetimes{Lease: 5, TTL: 5})}
	p.hot = &flaky{Cache: p.hotReference, name: "hot", calls: &p.calls}
	p.durable = &flaky{Cache: newReference(t, dedup.Lifetimes{Lease: 5}), name: "durable", calls: &p.calls}
	options := dedup.TwoTierOptions{Claims: claims, HotTTL: 5}
	for _, set := range change {
		set(&options)
	}
	p.TwoTier = tiers(t, p.hot, p.durable, options)
	return p
}

func (p *pair) claim(key string, now dedup.Time) dedup.Claim {
	p.t.Helper()
	claim, err := p.Claim(p.t.Context(), dedup.Key(key), now)
	if err != nil {
		p.t.Fatalf("claim %s at %d: %v", key, now, err)
	}
	return claim
}

// consume sends an e-mail unless it is a duplicate, and describes the outcome.
func (p *pair) consume(key string, now dedup.Time, sent *[]string) string {
	p.t.Helper()
	claim := p.claim(key, now)
	switch claim.Outcome {
	case dedup.Done:
		return "skipped_duplicate"
	case dedup.InProgress:
		return "wait"
	}
	*sent = append(*sent, key)
	if err := p.Complete(p.t.Context(), dedup.Key(key), claim.Token, nil, now); err != nil {
		p.t.Fatal(err)
	}
	return "sent"
}

var bothClaims = []dedup.Claims{dedup.ClaimsDurable, dedup.ClaimsHot}

// In both claim modes, an e-mail is sent once, even if its duplicate comes after the hot tier has forgotten the key.
func TestEmailSteps(t *testing.T) {
	for _, claims := range bothClaims {
		var sent []string
		p := newPair(t, claims)
		step := func(now dedup.Time, key, want string, log int) {
			t.Helper()
			if got := p.consume(key, now, &sent); got != want || len(sent) != log {
				t.Errorf("claims %s: %s at %d: %s, log %v, want %s and %d entries", claims, key, now, got, sent, want, log)
			}
		}
		step(0, "welcome-e100", "sent", 1)
		step(1, "welcome-e100", "skipped_duplicate", 1)
		fresh := newPair(t, claims)
		if first, second := fresh.claim("race-1", 0), fresh.claim("race-1", 0); first.Outcome != dedup.Claimed ||
			second.Outcome == dedup.Claimed {
			t.Errorf("claims %s: two claims of race-1: %s and %s", claims, first.Outcome, second.Outcome)
		}
		for tick, want := range map[dedup.Time]bool{5: true, 6: false} {
			if _, ok, err := p.hotReference.Peek(t.Context(), dedup.Key("welcome-e100"), tick); ok != want || err != nil {
				t.Errorf("claims %s: in the hot tier at %d: %v, %v", claims, tick, ok, err)
			}
		}
		step(6, "welcome-e100", "skipped_duplicate", 1)
		step(6, "welcome-e101", "sent", 2)
	}
}

// Every send requires a successful claim, whatever the hot tier contains.
func TestLookupBeforeEverySend(t *testing.T) {
	for _, claims := range bothClaims {
		p := newPair(t, claims)
		var sent []string
		for now := dedup.Time(0); now < 200; now++ {
			p.consume(fmt.Sprint("e", now%20), now, &sent)
			if now%7 == 0 {
				p.hotReference.Flush()
			}
		}
		if len(sent) != 20 {
			t.Errorf("claims %s: %d sends of 20 e-mails", claims, len(sent))
		}
	}
}

// A record holds its status and write time.
func TestRecordContents(t *testing.T) {
	for _, claims := range bothClaims {
		p := newPair(t, claims)
		claim := p.claim("e100", 7)
		record, ok, err := p.Peek(t.Context(), dedup.Key("e100"), 8)
		if err != nil || !ok || record.Outcome != dedup.InProgress || record.Written != 7 {
			t.Errorf("claims %s: after the claim at 7: %+v, %v, %v", claims, record, ok, err)
		}
		if err := p.Complete(t.Context(), dedup.Key("e100"), claim.Token, nil, 9); err != nil {
			t.Fatal(err)
		}
		for _, now := range []dedup.Time{9, 14, 15, 1000} { // from the hot tier, then from the durable one
			record, ok, err = p.Peek(t.Context(), dedup.Key("e100"), now)
			if err != nil || !ok || record.Outcome != dedup.Done || record.Written != 9 {
				t.Errorf("claims %s: at %d, after completion at 9: %+v, %v, %v", claims, now, record, ok, err)
			}
		}
	}
}

// A hot miss consults the durable tier, and a hot hit does not.
func TestDurableBeforeNew(t *testing.T) {
	for claims, want := range map[dedup.Claims][]string{
		dedup.ClaimsDurable: {"hot peek", "durable claim", "hot remember"},
		dedup.ClaimsHot:     {"hot claim", "durable peek"},
	} {
		p := newPair(t, claims)
		if got := callsOf(&p.calls, func() { p.claim("new", 0) }); !slices.Equal(got, want) {
			t.Errorf("claims %s: a new key calls %v, want %v", claims, got, want)
		}
		if got := callsOf(&p.calls, func() { p.claim("new", 0) }); len(got) != 1 {
			t.Errorf("claims %s: a key in progress calls %v, want the hot tier only", claims, got)
		}
	}
}

// The hot and durable TTLs are independent.
func TestTwoLifetimes(t *testing.T) {
	for _, claims := range bothClaims {
		for retention, until := range map[dedup.Time]dedup.Time{0: 1 << 40, 20: 20, 5: 5} {
			durable := newReference(t, dedup.Lifetimes{Lease: 5, TTL: time.Duration(retention)})
			fast := newReference(t, dedup.Lifetimes{Lease: 5, TTL: 5})
			p := &pair{t: t, TwoTier: tiers(t, fast, durable, dedup.TwoTierOptions{Claims: claims, HotTTL: 5})}
			var sent []string
			p.consume("e100", 0, &sent)
			if _, ok, _ := fast.Peek(t.Context(), dedup.Key("e100"), 6); ok {
				t.Errorf("claims %s: in the hot tier after its ttl", claims)
			}
			if got := p.consume("e100", until, &sent); got != "skipped_duplicate" {
				t.Errorf("claims %s, retention %d: at %d %s", claims, retention, until, got)
			}
			if retention > 0 {
				// A promoted copy must not outlive the durable record.
				if got := p.consume("e100", until+1, &sent); got != "sent" {
					t.Errorf("claims %s, retention %d: at %d %s", claims, retention, until+1, got)
				}
			}
		}
	}
	durable := newReference(t, dedup.Lifetimes{Lease: 5, TTL: 4})
	if _, err := dedup.NewTwoTier(newReference(t, dedup.Lifetimes{Lease: 5, TTL: 5}), durable, dedup.TwoTierOptions{
		Claims: dedup.ClaimsDurable, HotTTL: 5,
	}); err == nil {
		t.Error("a hot TTL above the durable TTL was accepted")
	}
}

// Duplicates are still detected after the hot tier is flushed or has expired.
func TestLongOutage(t *testing.T) {
	for _, claims := range bothClaims {
		p := newPair(t, claims)
		var sent []string
		for i := range 50 {
			p.consume(fmt.Sprint("e", i), dedup.Time(i%5), &sent)
		}
		p.hotReference.Flush()
		for i := range 50 {
			if got := p.consume(fmt.Sprint("e", i), 5, &sent); got != "skipped_duplicate" {
				t.Errorf("claims %s: e%d after a flush: %s", claims, i, got)
			}
			if got := p.consume(fmt.Sprint("e", i), 10_000, &sent); got != "skipped_duplicate" {
				t.Errorf("claims %s: e%d after a long outage: %s", claims, i, got)
			}
		}
		if len(sent) != 50 {
			t.Errorf("claims %s: %d sends", claims, len(sent))
		}
	}
}

// This checks the sequence of tier calls for a new key, a hot hit and a durable hit.
func TestClaimOrder(t *testing.T) {
	for claims, want := range map[dedup.Claims]struct{ hit, promoted []string }{
		dedup.ClaimsDurable: {[]string{"hot peek"}, []string{"hot peek", "durable claim", "hot remember"}},
		dedup.ClaimsHot:     {[]string{"hot claim"}, []string{"hot claim", "durable peek", "hot release", "hot remember"}},
	} {
		p := newPair(t, claims)
		var sent []string
		p.consume("e100", 0, &sent)
		checkClaim := func(now dedup.Time, outcome dedup.Outcome, calls []string) {
			t.Helper()
			got := callsOf(&p.calls, func() {
				if claim := p.claim("e100", now); claim.Outcome != outcome {
					t.Errorf("claims %s: at %d %s, want %s", claims, now, claim.Outcome, outcome)
				}
			})
			if !slices.Equal(got, calls) {
				t.Errorf("claims %s: at %d tier calls are %v, want %v", claims, now, got, calls)
			}
		}
		checkClaim(5, dedup.Done, want.hit)      // the last instant of the hot copy
		checkClaim(6, dedup.Done, want.promoted) // expired in the hot tier
		checkClaim(11, dedup.Done, want.hit)     // the promoted copy lasts 5 more ticks
		checkClaim(12, dedup.Done, want.promoted)
	}
}

// Complete writes the durable tier first. Peek reads the hot tier first.
func TestCompleteWritesBothTiers(t *testing.T) {
	for _, claims := range bothClaims {
		p := newPair(t, claims)
		claim := p.claim("e100", 0)
		calls := callsOf(&p.calls, func() {
			if err := p.Complete(t.Context(), dedup.Key("e100"), claim.Token, nil, 0); err != nil {
				t.Fatal(err)
			}
		})
		if len(calls) != 3 || calls[1] != "durable complete" || calls[2] != "hot remember" && calls[2] != "hot complete" {
			t.Errorf("claims %s: Complete made calls %v", claims, calls)
		}
		for now, want := range map[dedup.Time][]string{1: {"hot peek"}, 6: {"hot peek", "durable peek"}} {
			calls := callsOf(&p.calls, func() {
				record, ok, err := p.Peek(t.Context(), dedup.Key("e100"), now)
				if err != nil || !ok || record.Outcome != dedup.Done {
					t.Errorf("claims %s: status at %d: %+v, %v, %v", claims, now, record, ok, err)
				}
			})
			if !slices.Equal(calls, want) {
				t.Errorf("claims %s: status at %d calls %v, want %v", claims, now, calls, want)
			}
		}
		if _, ok, err := p.Peek(t.Context(), dedup.Key("e101"), 1); ok || err != nil {
			t.Errorf("claims %s: status of an unknown key: %v, %v", claims, ok, err)
		}
		// If the durable write fails, the hot tier must not record a completion.
		claim = p.claim("e102", 0)
		p.durable.down.Store(true)
		if err := p.Complete(t.Context(), dedup.Key("e102"), claim.Token, nil, 0); !errors.Is(err, errDown) {
			t.Errorf("claims %s: %v", claims, err)
		}
		if record, ok, _ := p.hotReference.Peek(t.Context(), dedup.Key("e102"), 0); ok && record.Outcome == dedup.Done {
			t.Errorf("claims %s: done in the hot tier only", claims)
		}
	}
}

// Repeating a completion must not change the hot copy.
func TestTwoTierCompleteAgain(t *testing.T) {
	for _, claims := range bothClaims {
		p := newPair(t, claims)
		claim := p.claim("e100", 0)
		for range 2 {
			if err := p.Complete(t.Context(), dedup.Key("e100"), claim.Token, nil, 1); err != nil {
				t.Fatal(err)
			}
		}
		if got := callsOf(&p.calls, func() { p.claim("e100", 2) }); len(got) != 1 {
			t.Errorf("claims %s: after completing twice a claim calls %v, want the hot tier only", claims, got)
		}
	}
}

func durableReads(calls []string) (n int) {
	for _, call := range calls {
		if call == "durable peek" {
			n++
		}
	}
	return n
}

// A filter changes the number of reads but never the outcomes, even if wiped or untrusted.
func TestFilterDoesNotChangeOutcomes(t *testing.T) {
	const messages = 400
	run := func(filter *stub, wipe bool) (sent []string, reads int) {
		p := newPair(t, dedup.ClaimsHot, func(o *dedup.TwoTierOptions) {
			if filter != nil {
				o.Filter = filter
			}
		})
		for i := range messages {
			now := dedup.Time(i)
			p.consume(fmt.Sprint("e", i), now, &sent)
			p.consume(fmt.Sprint("e", i*7%(i+1)), now, &sent) // a duplicate
			if wipe && i == messages/2 {
				filter.wipe()
			}
		}
		return sent, durableReads(p.calls)
	}
	want, plain := run(nil, false)
	if len(want) != messages {
		t.Fatalf("%d sends of %d messages", len(want), messages)
	}
	reads := map[string]int{"none": plain}
	for name, row := range map[string]struct {
		filter *stub
		wipe   bool
	}{"warm": {newStub(true), false}, "wiped": {newStub(true), true}, "untrusted": {newStub(false), false}} {
		got, n := run(row.filter, row.wipe)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("filter %s changes the outcome (-none +%s):\n%s", name, name, diff)
		}
		reads[name] = n
	}
	p := newPair(t, dedup.ClaimsHot, func(o *dedup.TwoTierOptions) { o.Filter = newStub(true) })
	if got := callsOf(&p.calls, func() { _, _, _ = p.Peek(t.Context(), dedup.Key("new"), 0) }); !slices.Equal(got,
		[]string{"hot peek"}) {
		t.Errorf("a lookup of a new key calls %v, want the hot tier only", got)
	}
	if reads["untrusted"] != reads["none"] || !(reads["warm"] < reads["wiped"] && reads["wiped"] < reads["none"]) {
		t.Errorf("durable reads %v, want warm < wiped < none = untrusted", reads)
	}
	if reads["warm"] != plain-messages {
		t.Errorf("%d durable reads with a warm filter, want one for each of %d new messages less than %d",
			reads["warm"], messages, plain)
	}
}

// Results are fetched from the durable tier only if they exist and the hot tier lacks them.
func TestTwoTierFetchesResults(t *testing.T) {
	for _, claims := range bothClaims {
		var calls []string
		durable := &flaky{Cache: newReference(t, dedup.Lifetimes{Lease: 5}), name: "durable", calls: &calls}
		p := &pair{t: t, TwoTier: tiers(t, newTable(t, dedup.Lifetimes{Lease: 5, TTL: 5}), durable,
			dedup.TwoTierOptions{Claims: claims, HotTTL: 5})}
		for _, result := range []string{"", "ch_1"} {
			key := "k" + result
			claim := p.claim(key, 0)
			if err := p.Complete(t.Context(), dedup.Key(key), claim.Token, []byte(result), 0); err != nil {
				t.Fatal(err)
			}
			calls = nil
			if claim := p.claim(key, 1); claim.Outcome != dedup.Done || string(claim.Result) != result {
				t.Errorf("claims %s: %s with %q, want done with %q", claims, claim.Outcome, claim.Result, result)
			}
			if got, want := durableReads(calls), min(len(result), 1); got != want {
				t.Errorf("claims %s: %d durable reads for result %q, want %d", claims, got, result, want)
			}
		}
	}
}

// Each key is applied once, even if the hot tier drops completions immediately.
func TestTwoTierHotLosesEntries(t *testing.T) {
	for _, claims := range bothClaims {
		const keys, consumers = 60, 16
		fast := newTable(t, dedup.Lifetimes{Lease: 1 << 30, TTL: 1})
		durable := newReference(t, dedup.Lifetimes{Lease: 1 << 30})
		store := tiers(t, fast, durable, dedup.TwoTierOptions{Claims: claims, HotTTL: 1})
		var clock atomic.Int64
		var effects [keys]atomic.Int32
		deliver := func(k int, fail bool) error {
			key, now := dedup.Key(fmt.Sprint(k)), dedup.Time(clock.Add(1))
			claim, err := store.Claim(t.Context(), key, now)
			switch {
			case err != nil:
				return err
			case claim.Outcome == dedup.Done && effects[k].Load() == 0:
				return fmt.Errorf("claims %s: key %d is done but was not applied", claims, k)
			case claim.Outcome != dedup.Claimed:
				return nil
			}
			defer fast.Sweep(t.Context(), now)
			if fail {
				return store.Release(t.Context(), key, claim.Token, now)
			}
			effects[k].Add(1)
			return store.Complete(t.Context(), key, claim.Token, []byte("r"), now)
		}
		var group sync.WaitGroup
		for c := range consumers {
			group.Go(func() {
				for step := range keys * 8 {
					if err := deliver((step*7+c)%keys, step%3 == 0); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		group.Wait()
		for k := range keys {
			// A consumer may release a key after all others have finished. Kafka would redeliver it.
			if err := deliver(k, false); err != nil {
				t.Error(err)
			}
			if n := effects[k].Load(); n != 1 {
				t.Errorf("claims %s: key %d was applied %d times", claims, k, n)
			}
		}
	}
}

// With ClaimsDurable, processes with separate hot tiers see each other's claims and releases.
func TestTwoTierProcesses(t *testing.T) {
	durable := newReference(t, dedup.Lifetimes{Lease: 5})
	process := func() *pair {
		return &pair{t: t, TwoTier: tiers(t, newReference(t, dedup.Lifetimes{Lease: 5, TTL: 5}), durable,
			dedup.TwoTierOptions{Claims: dedup.ClaimsDurable, HotTTL: 5})}
	}
	a, b := process(), process()
	first := a.claim("k", 0)
	if claim := b.claim("k", 0); claim.Outcome != dedup.InProgress || claim.Token != first.Token {
		t.Errorf("the other process gets %+v", claim)
	}
	if err := a.Release(t.Context(), dedup.Key("k"), first.Token, 1); err != nil {
		t.Fatal(err)
	}
	second := b.claim("k", 1)
	if second.Outcome != dedup.Claimed || second.Token <= first.Token {
		t.Errorf("after the release: %+v", second)
	}
	if err := b.Complete(t.Context(), dedup.Key("k"), second.Token, []byte("r"), 1); err != nil {
		t.Fatal(err)
	}
	if claim := a.claim("k", 1); claim.Outcome != dedup.Done || string(claim.Result) != "r" {
		t.Errorf("after the completion: %+v", claim)
	}
	if err := a.Complete(t.Context(), dedup.Key("k"), first.Token, nil, 1); !errors.Is(err, dedup.ErrLost) {
		t.Errorf("the first process completes late: %v, want ErrLost", err)
	}
}

func TestNewTwoTierErrors(t *testing.T) {
	lifetimes := dedup.Lifetimes{Lease: 5, TTL: 5}
	good := dedup.TwoTierOptions{Claims: dedup.ClaimsHot, HotTTL: 5}
	if _, err := dedup.NewTwoTier(newReference(t, lifetimes), newReference(t, lifetimes), good); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*dedup.TwoTierOptions){
		"claims 9":        func(o *dedup.TwoTierOptions) { o.Claims = 9 },
		"hot ttl below 0": func(o *dedup.TwoTierOptions) { o.HotTTL = -1 },
		"filter with ClaimsDurable": func(o *dedup.TwoTierOptions) {
			o.Claims, o.Filter = dedup.ClaimsDurable, newStub(true)
		},
		"hot TTL above durable TTL":  func(o *dedup.TwoTierOptions) { o.HotTTL = 6 },
		"hot ttl below the hot tier": func(o *dedup.TwoTierOptions) { o.HotTTL = 4 },
		"timeout below 0":            func(o *dedup.TwoTierOptions) { o.HotTimeout = -1 },
	} {
		options := good
		change(&options)
		if _, err := dedup.NewTwoTier(newReference(t, lifetimes), newReference(t, lifetimes), options); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	if _, err := dedup.NewTwoTier(nil, newReference(t, lifetimes), good); err == nil {
		t.Error("a nil hot tier was accepted")
	}
}

func TestTwoTierDefaults(t *testing.T) {
	key := dedup.Key("k")
	fast := newReference(t, dedup.Lifetimes{Lease: 5, TTL: 7})
	durable := newReference(t, dedup.Lifetimes{Lease: 5})
	store := tiers(t, fast, durable, dedup.TwoTierOptions{})
	claim, err := store.Claim(t.Context(), key, 0)
	if _, found, _ := durable.Peek(t.Context(), key, 0); err != nil || !found {
		t.Fatalf("the durable tier has no claim: %v", err)
	}
	err = store.Complete(t.Context(), key, claim.Token, nil, 1)
	if copied, _, _ := fast.Peek(t.Context(), key, 1); err != nil || copied.Expires != 8 {
		t.Errorf("the hot copy expires at %d, want 8: %v", copied.Expires, err)
	}
	if _, err := dedup.NewTwoTier(durable, durable, dedup.TwoTierOptions{}); err == nil {
		t.Error("a hot tier without a TTL was accepted")
	}
}
