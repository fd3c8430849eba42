package storetest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/internal/testrun"
)

const (
	clients       = 6 // the cost of checking a history grows exponentially with this number
	contendedKeys = 2
	phaseCalls    = 3 // per client; most races occur just after a record has expired
)

// linearizable records concurrent calls and checks the history of each key against a sequential
// model. Records expire only if the store uses the caller's time.
func linearizable(t *testing.T, subject Subject) {
	lease, ttl, phases := 2, 3, 20
	if subject.OwnClock {
		lease = long
		ttl = long
		phases = 2
	}
	s := start(t, subject, lease, ttl)
	seed := testrun.Seed(t)
	random := rand.New(rand.NewPCG(seed, 0))
	model := model{subject, dedup.Lifetimes{Lease: subject.units(lease), TTL: subject.units(ttl)}}
	checked := porcupine.Model{Init: func() any { return keyState{} }, Step: model.step}
	minPhases, minOverlapping := max(200, subject.Rounds), 1000
	if testrun.Quick() {
		minPhases, minOverlapping = 100, 1
	}
	calls, overlapping := 0, 0
	// Few calls overlap on a busy machine, so it needs more phases.
	for phase := 0; phase < minPhases || overlapping < minOverlapping && phase < 2000; phase += phases {
		for key, history := range s.record(fmt.Sprint(phase), phases, random) {
			var operations []porcupine.Operation
			for _, c := range history {
				if c.err != nil && !errors.Is(c.err, dedup.ErrLost) {
					t.Fatalf("%s (random seed %d)", c, seed)
				}
				c.duringComplete = slices.ContainsFunc(history, func(o *call) bool {
					return o.method == "Complete" && c.overlaps(o)
				})
				if c.concurrent = slices.ContainsFunc(history, c.overlaps); c.concurrent {
					overlapping++
				}
				operations = append(operations, porcupine.Operation{Input: c, Call: c.began, Return: c.ended})
			}
			calls += len(history)
			if result := porcupine.CheckOperationsTimeout(checked, operations, time.Minute); result != porcupine.Ok {
				slices.SortFunc(history, func(a, b *call) int { return int(a.began - b.began) })
				var lines strings.Builder
				for _, c := range history {
					fmt.Fprintln(&lines, c)
				}
				t.Fatalf("the history of %q is %s, want Ok (random seed %d):\n%s", key, result, seed, &lines)
			}
		}
	}
	if overlapping == 0 {
		t.Skipf("none of %d calls overlapped; the test needs two free cores", calls)
	}
	t.Logf("%d of %d calls overlapped another call on the same key", overlapping, calls)
}

// A call is one call on one key, with its response. A batch is one call for each of its keys.
type call struct {
	method       string
	key          string
	now          dedup.Time
	token        dedup.Token // argument of Complete and Release
	response     dedup.Claim // of Claim or Peek; zero if Peek found nothing
	err          error
	began, ended int64 // positions in the order of all invocations and responses

	concurrent, duringComplete bool // whether it overlaps any call, or a Complete, on its key
}

func (c *call) overlaps(o *call) bool { return c != o && c.began < o.ended && o.began < c.ended }

func (c *call) String() string {
	return fmt.Sprintf("%d-%d: %s(%q, token %d, time %d) = %+v, %v",
		c.began, c.ended, c.method, c.key, c.token, c.now, c.response, c.err)
}

// resultOf is the result that a client stores when it completes with token.
func resultOf(token dedup.Token) string { return fmt.Sprint("result-", token) }

// record runs the clients on new keys and returns the calls by key. The time advances between
// phases, while no call is running.
func (t *tester) record(prefix string, phases int, random *rand.Rand) map[string][]*call {
	var keys []string
	for k := range contendedKeys {
		keys = append(keys, fmt.Sprintf("%s/%d", prefix, k))
	}
	var order, arrivals atomic.Int64
	var all [clients]client
	for i := range all {
		all[i] = client{tester: t, order: &order, arrivals: &arrivals, tokens: map[string]dedup.Token{}}
	}
	for phase := range phases {
		var group sync.WaitGroup
		for i := range all {
			random := rand.New(rand.NewPCG(random.Uint64(), 0))
			group.Go(func() {
				if phase == 0 { // all clients race for a new key
					all[i].do([]string{"Claim", "ClaimBatch"}[i%2], keys)
				}
				for range phaseCalls {
					first := random.IntN(len(keys))
					all[i].do(methods[random.IntN(len(methods))], slices.Concat(keys[first:], keys[:first]))
				}
			})
		}
		group.Wait()
		for k := range keys { // this finds what a race left behind
			all[0].do("Peek", keys[k:])
		}
		if !t.subject.OwnClock {
			t.wait(2 + random.IntN(4))
		}
	}
	histories := map[string][]*call{}
	for _, client := range all {
		for _, c := range client.calls {
			histories[c.key] = append(histories[c.key], c)
		}
	}
	return histories
}

// methods lists the calls to choose from, with repetitions as weights.
var methods = []string{"Claim", "Claim", "ClaimBatch", "Release", "Release", "Peek", "Complete", "Complete"}

// A client calls the store from one goroutine.
type client struct {
	tester          *tester
	order, arrivals *atomic.Int64          // shared by all clients
	tokens          map[string]dedup.Token // of the last claim of each key, even if it has ended
	calls           []*call
}

// pairUp spins briefly until a client on another core is also about to call. Without it, calls to
// an in-memory store are too short to overlap.
func (c *client) pairUp() {
	runtime.Gosched()
	if n := c.arrivals.Add(1); n%2 == 1 {
		for began := time.Now(); c.arrivals.Load() == n && time.Since(began) < 50*time.Microsecond; {
		}
	}
}

// do calls a method on keys[0], or ClaimBatch on all keys. It calls Claim instead if the client
// has no token or the store has no batches.
func (c *client) do(method string, keys []string) {
	ctx, store, now := c.tester.Context(), c.tester.store, c.tester.now
	key, token := dedup.Key(keys[0]), c.tokens[keys[0]]
	result := []byte(resultOf(token))
	batches, hasBatches := store.(dedup.BatchStore)
	responses := make([]dedup.Claim, 1, len(keys))
	var err error
	c.pairUp()
	began := c.order.Add(1)
	switch {
	case method == "Complete" && token != 0:
		err = store.Complete(ctx, key, token, result, now)
	case method == "Release" && token != 0:
		err = store.Release(ctx, key, token, now)
	case method == "Peek":
		record, found, peekErr := store.Peek(ctx, key, now)
		err = peekErr
		if found {
			responses[0] = dedup.Claim{Outcome: record.Outcome, Token: record.Token, Result: record.Result}
		}
	case method == "ClaimBatch" && hasBatches:
		var batch []dedup.Key
		for _, key := range keys {
			batch = append(batch, dedup.Key(key))
		}
		responses = responses[:len(keys)]
		err = batches.ClaimBatch(ctx, batch, now, responses)
	default:
		method = "Claim"
		responses[0], err = store.Claim(ctx, key, now)
	}
	ended := c.order.Add(1)
	for i, response := range responses {
		c.calls = append(c.calls, &call{
			method: method, key: keys[i], now: now, token: token, response: response, err: err,
			began: began, ended: ended,
		})
		if response.Outcome == dedup.Claimed {
			c.tokens[keys[i]] = response.Token
		}
	}
}
