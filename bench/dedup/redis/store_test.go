package redis_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/bench/dedup/storetest"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

func TestStore(t *testing.T) {
	var servers sync.Map // maps each store to its URL
	testmode.SkipUnlessLong(t)
	const rounds = 1000
	open := func(t testing.TB, url string, l dedup.Lifetimes) dedup.Store {
		store := newStore(t, dial(t, url), l)
		servers.Store(store, url)
		return store
	}
	storetest.Run(t, storetest.Subject{
		Open: func(t testing.TB, l dedup.Lifetimes) dedup.Store { return open(t, servertest.Redis(t), l) },
		// This only reconnects. TestSurvivesARestart kills the server.
		Reopen: func(t testing.TB, store dedup.Store, l dedup.Lifetimes) dedup.Store {
			url, _ := servers.Load(store)
			return open(t, url.(string), l)
		},
		OwnClock: true, Tick: time.Millisecond, ForgetsExpired: true, Rounds: rounds,
	})
}

// A record written at w with lifetime d must exist during millisecond w+d and not after it.
func TestMillisecondExpiry(t *testing.T) {
	ctx := context.Background()
	store, client := open(t, dedup.Lifetimes{Lease: 5 * time.Millisecond, TTL: time.Hour})
	// Redis freezes its clock when a script starts. That time lies between the end of the previous
	// script and this script's first clock reading.
	const probeScript = `
		local function ms() local t = redis.call('TIME'); return t[1] * 1000 + math.floor(t[2] / 1000) end
		local before = ms()
		local there = #redis.call('KEYS', '*:payment-*')
		return {before, there, ms()}`
	onEdge := 0
	for round := 0; onEdge < 3; round++ {
		if round == 200 {
			t.Fatalf("in %d rounds the last valid millisecond was sampled only %d times: the machine is too busy", round, onEdge)
		}
		last := int64(claim(t, store, key(round), dedup.Claimed).Expires) / int64(time.Millisecond)
		var earliest int64
		for seen := false; ; {
			reply, err := client.Do(ctx, client.B().Eval().Script(probeScript).Numkeys(0).Build()).AsIntSlice()
			if err != nil {
				t.Fatal(err)
			}
			latest, exists, after := reply[0], reply[1] != 0, reply[2]
			if !exists && latest <= last {
				t.Fatalf("gone at %d, but %d is its last valid millisecond", latest, last)
			}
			if exists && earliest > last {
				t.Fatalf("still there at %d, but %d was its last valid millisecond", earliest, last)
			}
			if exists && latest == last && !seen {
				seen = true
				onEdge++
			}
			if !exists && earliest > last {
				break
			}
			earliest = after
		}
	}
}

// During a rebalance two consumers process the same batch. Claims apply each message once, whereas
// GET then SET applies it twice.
func TestRebalanceRace(t *testing.T) {
	const messages = 500
	ctx := context.Background()
	url := servertest.Redis(t)
	var lock sync.Mutex
	charges := make(map[int]int)
	charge := func(i int) {
		lock.Lock()
		defer lock.Unlock()
		charges[i]++
	}
	var group sync.WaitGroup
	for range 2 {
		store := newStore(t, dial(t, url), lifetimes)
		group.Go(func() {
			for i := range messages {
				c, err := store.Claim(ctx, key(i), 0)
				if err != nil {
					t.Error(err)
				}
				if c.Outcome == dedup.Claimed {
					charge(i)
				}
			}
		})
	}
	group.Wait()
	for i := range messages {
		if charges[i] != 1 {
			t.Errorf("message %d: %d charges, want 1", i, charges[i])
		}
	}

	clear(charges)
	a, b := dial(t, url), dial(t, url)
	for i := range messages {
		seenByA := do(t, a, "GET", "seen:"+string(key(i))).Error() == nil
		seenByB := do(t, b, "GET", "seen:"+string(key(i))).Error() == nil
		for _, seen := range []bool{seenByA, seenByB} {
			if !seen {
				charge(i)
				do(t, a, "SET", "seen:"+string(key(i)), "1")
			}
		}
	}
	for i := range messages {
		if charges[i] != 2 {
			t.Errorf("message %d, GET then SET: %d charges, want 2", i, charges[i])
		}
	}
}

// Each operation costs one command. A batch pipelines one command per distinct key.
func TestOneCommand(t *testing.T) {
	ctx := context.Background()
	server := servertest.NewRedis(t)
	client := dial(t, server.Address())
	store := newStore(t, client, lifetimes)
	calls := func(work func()) int64 {
		do(t, client, "CONFIG", "RESETSTAT")
		work()
		text, err := do(t, client, "INFO", "commandstats").ToString()
		if err != nil {
			t.Fatal(err)
		}
		var n int64
		for line := range strings.Lines(text) {
			var calls int64
			if rest, found := strings.CutPrefix(line, "cmdstat_evalsha:"); found {
				fmt.Sscanf(rest, "calls=%d", &calls)
				n += calls
			} else if rest, found := strings.CutPrefix(line, "cmdstat_eval:"); found {
				fmt.Sscanf(rest, "calls=%d", &calls)
				n += calls
			}
		}
		return n
	}
	warm := claim(t, store, key(0), dedup.Claimed)
	complete(t, store, key(0), warm.Token, "") // loads the scripts
	store.Release(ctx, key(0), warm.Token, 0)
	var c dedup.Claim
	for _, row := range []struct {
		name string
		want int64
		work func()
	}{
		{"claim", 1, func() { c = claim(t, store, key(1), dedup.Claimed) }},
		{"duplicate", 1, func() { claim(t, store, key(1), dedup.InProgress) }},
		{"complete", 1, func() { complete(t, store, key(1), c.Token, "r") }},
		{"release", 1, func() {
			if err := store.Release(ctx, key(1), c.Token, 0); !errors.Is(err, dedup.ErrLost) {
				t.Error(err)
			}
		}},
		{"batch", 3, func() {
			claims := make([]dedup.Claim, 5)
			if err := store.ClaimBatch(ctx, []dedup.Key{key(1), key(2), key(1), key(3), key(2)}, 0, claims); err != nil {
				t.Error(err)
			}
		}},
	} {
		if n := calls(row.work); n != row.want {
			t.Errorf("%s: %d commands, want %d", row.name, n, row.want)
		}
	}
}

// The server deletes expired keys even if they are never read again.
func TestRecordsExpireWithoutSweep(t *testing.T) {
	client := dial(t, servertest.NewRedis(t).Address())
	store := newStore(t, client, dedup.Lifetimes{Lease: time.Minute, TTL: 20 * time.Millisecond})
	const n = 500
	for i := range n {
		complete(t, store, key(i), claim(t, store, key(i), dedup.Claimed).Token, "")
	}
	counters, err := do(t, client, "KEYS", "*}").AsStrSlice()
	if err != nil {
		t.Fatal(err)
	}
	deadline := time.Now().Add(20 * time.Second)
	for {
		left, err := do(t, client, "DBSIZE").AsInt64()
		if err != nil {
			t.Fatal(err)
		}
		if left == int64(len(counters)) {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d keys remain, want only the %d token counters", left, len(counters))
		}
		time.Sleep(10 * time.Millisecond)
	}
	if len(counters) == 0 || len(counters) > redis.Tags {
		t.Errorf("%d counters, want 1 to %d", len(counters), redis.Tags)
	}
}

// Records survive a server kill with appendfsync always. Without an append-only file they do not,
// and Check warns about it.
func TestSurvivesARestart(t *testing.T) {
	ctx := context.Background()
	for _, durable := range []bool{true, false} {
		t.Run(fmt.Sprintf("durable %v", durable), func(t *testing.T) {
			settings := []string{"--appendonly", "yes", "--appendfsync", "always"}
			if !durable {
				settings = nil
			}
			server := servertest.NewRedis(t, settings...)
			store := newStore(t, dial(t, server.Address()), lifetimes)
			const n = 50
			var claims, duplicates []time.Duration
			tokens := make([]dedup.Token, n)
			for i := range n {
				start := time.Now()
				tokens[i] = claim(t, store, key(i), dedup.Claimed).Token
				claims = append(claims, time.Since(start))
				start = time.Now()
				claim(t, store, key(i), dedup.InProgress)
				duplicates = append(duplicates, time.Since(start))
				if i%2 == 0 {
					complete(t, store, key(i), tokens[i], fmt.Sprint(i))
				}
			}
			server.Kill()
			if _, err := store.Claim(ctx, key(0), 0); err == nil || errors.Is(err, dedup.ErrLost) {
				t.Fatalf("call after the server was killed: %v", err)
			}
			server.Restart()
			store = newStore(t, dial(t, server.Address()), lifetimes)
			for i := range n {
				record, ok, err := store.Peek(ctx, key(i), 0)
				switch {
				case err != nil:
					t.Fatal(err)
				case ok != durable:
					t.Fatalf("key %d after a crash: found %v, want %v", i, ok, durable)
				case !durable:
				case record.Token != tokens[i] || (record.Outcome == dedup.Done) != (i%2 == 0) ||
					i%2 == 0 && string(record.Result) != fmt.Sprint(i):
					t.Errorf("key %d after a crash: %+v", i, record)
				}
			}
			if durable {
				for i := range n { // the token counters were persisted too
					if err := store.Forget(ctx, key(i)); err != nil {
						t.Fatal(err)
					}
					if c := claim(t, store, key(i), dedup.Claimed); c.Token <= tokens[i] {
						t.Errorf("token %d after %d", c.Token, tokens[i])
					}
				}
			}
			slices.Sort(claims)
			slices.Sort(duplicates)
			t.Logf("measured on this machine, Unix socket, one connection, appendfsync always %v: new p50 %s p90 %s; duplicate p50 %s p90 %s",
				durable, claims[n/2], claims[n*9/10], duplicates[n/2], duplicates[n*9/10])
		})
	}
}

// A call must reload flushed scripts transparently.
func TestScriptReload(t *testing.T) {
	ctx := context.Background()
	server := servertest.NewRedis(t)
	client := dial(t, server.Address())
	store := newStore(t, client, lifetimes)
	flush := func() { do(t, client, "SCRIPT", "FLUSH") }
	flush()
	c := claim(t, store, key(1), dedup.Claimed)
	flush()
	complete(t, store, key(1), c.Token, "r")
	flush()
	claims := make([]dedup.Claim, 4)
	if err := store.ClaimBatch(ctx, []dedup.Key{key(1), key(2), key(3), key(2)}, 0, claims); err != nil {
		t.Fatal(err)
	}
	for i, want := range []dedup.Outcome{dedup.Done, dedup.Claimed, dedup.Claimed, dedup.InProgress} {
		if claims[i].Outcome != want {
			t.Errorf("claim %d: %s, want %s", i, claims[i].Outcome, want)
		}
	}
	flush()
	if _, ok, err := store.Peek(ctx, key(1), 0); !ok || err != nil {
		t.Errorf("%v, %v", ok, err)
	}
	flush()
	if err := store.Release(ctx, key(2), claims[1].Token, 0); err != nil {
		t.Error(err)
	}
}

// Tokens above 2^53 must stay exact.
func TestLargeTokens(t *testing.T) {
	ctx := context.Background()
	store, _ := open(t, lifetimes)
	const large = dedup.Token(1)<<53 + 10
	if err := store.Remember(ctx, key(1), dedup.Record{Outcome: dedup.InProgress, Token: large, Expires: dedup.MaxTime},
		0); err != nil {
		t.Fatal(err)
	}
	for _, token := range []dedup.Token{large - 1, large + 1} {
		if err := store.Complete(ctx, key(1), token, nil, 0); !errors.Is(err, dedup.ErrLost) {
			t.Errorf("token %d completes the claim of %d: %v", token, large, err)
		}
	}
	if err := store.Release(ctx, key(1), large, 0); err != nil {
		t.Fatal(err)
	}
	for want := large + 1; want < large+4; want++ {
		c := claim(t, store, key(1), dedup.Claimed)
		if c.Token != want {
			t.Errorf("token %d, want %d", c.Token, want)
		}
		if err := store.Release(ctx, key(1), c.Token, 0); err != nil {
			t.Fatal(err)
		}
	}
	if err := store.Complete(ctx, key(1), 1<<63, nil, 0); err == nil {
		t.Error("a token that overflows the counter was accepted")
	}
}

// When memory is full, only new claims fail.
func TestFullMemory(t *testing.T) {
	ctx := context.Background()
	server := servertest.NewRedis(t)
	client := dial(t, server.Address())
	store := newStore(t, client, lifetimes)
	done, held, given := claim(t, store, key(1), dedup.Claimed), claim(t, store, key(2), dedup.Claimed), claim(t, store,
		key(3), dedup.Claimed)
	complete(t, store, key(1), done.Token, "receipt")
	if err := store.Release(ctx, []byte("warm"), 1, 0); err != nil { // loads the script
		t.Fatal(err)
	}
	do(t, client, "CONFIG", "SET", "maxmemory", "1")
	_, err := store.Claim(ctx, key(4), 0)
	if !errors.Is(err, dedup.ErrFull) || !strings.Contains(err.Error(), "redis: claim") {
		t.Errorf("Claim at maxmemory = %v, want %v", err, dedup.ErrFull)
	}
	if c := claim(t, store, key(1), dedup.Done); string(c.Result) != "receipt" {
		t.Errorf("%+v", c)
	}
	claim(t, store, key(2), dedup.InProgress)
	complete(t, store, key(2), held.Token, "")
	claim(t, store, key(2), dedup.Done)
	if err := store.Release(ctx, key(3), given.Token, 0); err != nil {
		t.Error(err)
	}
	claims := make([]dedup.Claim, 2)
	if err := store.ClaimBatch(ctx, []dedup.Key{key(1), key(5)}, 0, claims); !errors.Is(err, dedup.ErrFull) {
		t.Errorf("ClaimBatch at maxmemory: %v", err)
	}
	if claims[0].Outcome != dedup.Done || claims[1].Outcome != 0 {
		t.Errorf("%+v, want only the first filled in", claims)
	}
	do(t, client, "CONFIG", "SET", "maxmemory", "0")
	claim(t, store, key(4), dedup.Claimed)
	claim(t, store, key(5), dedup.Claimed)
}

func TestRisks(t *testing.T) {
	ctx := context.Background()
	server := servertest.NewRedis(t, "--appendonly", "yes", "--appendfsync", "always")
	client := dial(t, server.Address())
	store := newStore(t, client, lifetimes)
	for _, row := range []struct {
		set  []string
		want []string
	}{
		{nil, nil},
		{[]string{"maxmemory-policy", "allkeys-lru", "maxmemory", "100mb"},
			[]string{"maxmemory-policy allkeys-lru: evicts completions"}},
		{[]string{"maxmemory-policy", "volatile-ttl"}, []string{"maxmemory-policy volatile-ttl: evicts claims in progress"}},
		{[]string{"maxmemory", "0"}, []string{"maxmemory-policy volatile-ttl: as soon as maxmemory is set"}},
		{[]string{"maxmemory-policy", "noeviction", "appendfsync", "everysec"},
			[]string{"appendfsync everysec: a machine crash"}},
		{[]string{"appendonly", "no"}, []string{"appendonly no: a restart loses"}},
	} {
		if row.set != nil {
			do(t, client, append([]string{"CONFIG", "SET"}, row.set...)...)
		}
		risks, err := store.Risks(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if len(risks) != len(row.want) {
			t.Fatalf("after %q: %v, want %q", row.set, risks, row.want)
		}
		for i, want := range row.want {
			if got := risks[i].String(); !strings.Contains(got, want) || risks[i].Server == "" {
				t.Errorf("after %q: %q, want %q", row.set, got, want)
			}
		}
	}
	// Past evictions are also reported.
	do(t, client, "CONFIG", "SET", "appendonly", "yes")
	for i := range 300 {
		do(t, client, "SET", fmt.Sprint("filler", i), strings.Repeat("x", 1000), "EX", "1000")
	}
	limit := info(t, client, "used_memory") - 100_000
	do(t, client, "CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", fmt.Sprint(limit))
	client.Do(ctx, client.B().Set().Key("more").Value("x").Build()) // triggers eviction, and may still fail
	risks, err := store.Risks(ctx)
	if err != nil || !slices.ContainsFunc(risks, func(f dedup.Risk) bool { return f.Setting == "evicted_keys" }) {
		t.Errorf("%v, %v: want evicted_keys", risks, err)
	}
}

func TestIdentity(t *testing.T) {
	server := servertest.NewRedis(t)
	client := dial(t, server.Address())
	identity := func(prefix string) string {
		t.Helper()
		store, err := redis.New(client, redis.Options{Lifetimes: lifetimes, Prefix: prefix})
		if err != nil {
			t.Fatal(err)
		}
		id, err := dedup.Identity(t.Context(), store)
		if err != nil || !strings.HasPrefix(id, "redis:") {
			t.Fatalf("identity %q, %v", id, err)
		}
		return id
	}
	first := identity("a")
	if identity("b") == first {
		t.Error("two prefixes have the same identity")
	}
	do(t, client, "CONFIG", "SET", "maxmemory", "1")
	if got := identity("a"); got != first {
		t.Errorf("with full memory: %s, want %s", got, first)
	}
	do(t, client, "CONFIG", "SET", "maxmemory", "0")
	do(t, client, "FLUSHALL")
	if identity("a") == first {
		t.Error("an emptied server kept its identity")
	}
}

// TestCluster runs on a cluster of one node, which refuses scripts whose keys are in
// different slots.
func TestCluster(t *testing.T) {
	ctx := context.Background()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	bus, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := listener.Addr().String()
	_, port, _ := net.SplitHostPort(address)
	_, busPort, _ := net.SplitHostPort(bus.Addr().String())
	listener.Close()
	bus.Close()
	server := servertest.NewRedis(t, "--cluster-enabled", "yes", "--bind", "127.0.0.1", "--port", port, "--cluster-port",
		busPort, "--databases", "1")
	node := dial(t, server.Address())
	do(t, node, "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		state, err := do(t, node, "CLUSTER", "INFO").ToString()
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(state, "cluster_state:ok") {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal(state)
		}
	}
	store := newStore(t, dial(t, "redis://"+address), lifetimes)
	server.Pause()
	late := dial(t, "redis://"+address)
	server.Resume()
	servertest.Eventually(t, func() error { return newStore(t, late, lifetimes).Forget(ctx, key(0)) })
	if client, _ := redis.Connected(late); client.Mode() != "cluster" {
		t.Errorf("a cluster that was down at first has a client of mode %s", client.Mode())
	}
	const n = 300
	keys := make([]dedup.Key, n)
	claims := make([]dedup.Claim, n)
	for i := range keys {
		keys[i] = key(i)
	}
	if err := store.ClaimBatch(ctx, keys, 0, claims); err != nil {
		t.Fatal(err)
	}
	for i, c := range claims {
		if c.Outcome != dedup.Claimed {
			t.Fatalf("key %d: %s", i, c.Outcome)
		}
		complete(t, store, key(i), c.Token, "r")
		claim(t, store, key(i), dedup.Done)
	}
	if risks, err := store.Risks(ctx); err != nil || len(risks) == 0 {
		t.Errorf("%v, %v", risks, err)
	}
}

func TestOptionsAndErrors(t *testing.T) {
	ctx := context.Background()
	url := servertest.Redis(t)
	client := dial(t, url)
	for _, options := range []redis.Options{
		{},
		{Lifetimes: dedup.Lifetimes{Lease: time.Microsecond, TTL: time.Second}},
		{Lifetimes: dedup.Lifetimes{Lease: time.Second, TTL: time.Microsecond}},
		{Lifetimes: lifetimes, Prefix: "a{b}"},
	} {
		if _, err := redis.New(client, options); err == nil {
			t.Errorf("%+v was accepted", options)
		}
	}
	for _, bad := range []string{"no url", servertest.NewRedis(t).Address() + "?db=9999"} {
		if _, err := redis.Dial(bad); err == nil {
			t.Errorf("connected to %q", bad)
		}
	}
	// A fraction of a millisecond counts as a whole one.
	short := newStore(t, client, dedup.Lifetimes{Lease: time.Hour - time.Nanosecond, TTL: time.Hour})
	claim(t, short, key(1), dedup.Claimed)
	names, err := do(t, client, "KEYS", "*:payment-000001").AsStrSlice()
	if err != nil || len(names) != 1 {
		t.Fatal(names, err)
	}
	if ms, err := do(t, client, "PTTL", names[0]).AsInt64(); err != nil || ms > 3_600_000 || ms < 3_590_000 {
		t.Errorf("%d ms left, %v", ms, err)
	}

	do(t, client, "DEL", names[0])
	do(t, client, "LPUSH", names[0], "x")
	_, err = short.Claim(ctx, key(1), 0)
	if err == nil || !strings.Contains(err.Error(), "redis: claim") || !strings.Contains(err.Error(), "another prefix") {
		t.Errorf("a list in place of a record: %v", err)
	}
	for _, foreign := range []string{"", "x", "p", "r5", "r5:", "0", "-1", "17x"} {
		do(t, client, "SET", names[0], foreign)
		if c, err := short.Claim(ctx, key(1), 0); err == nil {
			t.Errorf("value %q was read as %+v", foreign, c)
		}
	}
	client.Close()
	if _, err := short.Claim(ctx, key(2), 0); err == nil || !strings.Contains(err.Error(), "redis: claim") {
		t.Errorf("a closed client: %v", err)
	}
}

// The guard's lease check must work however far its clock is from the server's.
func TestGuardWithClockSkew(t *testing.T) {
	store, _ := open(t, dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour})
	for i, began := range []dedup.Time{0, dedup.Now() - dedup.Time(24*time.Hour), dedup.Now() + dedup.Time(24*time.Hour)} {
		for _, row := range []struct {
			took time.Duration
			want dedup.Verdict
		}{{31 * time.Second, dedup.Wait}, {30 * time.Second, dedup.Applied}} {
			now := began - dedup.Time(row.took)
			guard, err := dedup.NewGuard(store, dedup.FailClosed, func() dedup.Time { // advances on each call
				now = now.Add(row.took)
				return now
			})
			if err != nil {
				t.Fatal(err)
			}
			verdict, _, err := guard.Do(context.Background(), key(i),
				func(context.Context, dedup.Token) ([]byte, error) { return nil, nil })
			if verdict != row.want || errors.Is(err, dedup.ErrLate) != (row.want == dedup.Wait) {
				t.Errorf("clock %d, claim took %s: %s, %v, want %s", began, row.took, verdict, err, row.want)
			}
		}
	}
	claims := make([]dedup.Claim, 3)
	if err := store.ClaimBatch(context.Background(), []dedup.Key{key(7), key(8), key(7)}, 0, claims); err != nil {
		t.Fatal(err)
	}
	for i, want := range []time.Duration{time.Minute, time.Minute, 0} {
		if claims[i].Lease != want {
			t.Errorf("claim %d of a batch, %s: lease %s, want %s", i, claims[i].Outcome, claims[i].Lease, want)
		}
	}
}
