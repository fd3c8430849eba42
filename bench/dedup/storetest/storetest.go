// Package storetest tests and benchmarks a [dedup.Store]. The conformance suite covers
// linearizability, expiry, fencing, key handling and durability.
//
//	func TestStore(t *testing.T) {
//	    storetest.Run(t, storetest.Subject{Open: openStore})
//	}
//
//	func BenchmarkStore(b *testing.B) {
//	    storetest.Benchmark(b, storetest.Subject{Open: openStore})
//	}
//
// Its own tests verify that it rejects deliberately broken stores.
package storetest

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A Subject is a store under test.
type Subject struct {
	// Open returns an empty, isolated store and registers its cleanup with t.
	Open func(t testing.TB, lifetimes dedup.Lifetimes) dedup.Store

	// Reopen simulates a crash and reopens the store's data. It is nil for in-memory stores.
	Reopen func(t testing.TB, store dedup.Store, lifetimes dedup.Lifetimes) dedup.Store

	// OwnClock means that the store ignores the caller's time. The suite then sleeps and does not
	// test exact expiry boundaries.
	OwnClock bool

	// Tick is the store's time resolution (default 1 ns).
	Tick time.Duration

	// Latest is the maximum supported time, if limited. The suite then starts at time 0 instead of
	// in 2025.
	Latest dedup.Time

	// NeedsTTL means that the store rejects a TTL of 0.
	NeedsTTL bool

	// EarlyExpires means that the store may report an expiry before the true one, as a TwoTier
	// does for a hot hit.
	EarlyExpires bool

	// ForgetsResults means that the store keeps HasResult but not Result.
	ForgetsResults bool

	// ForgetsExpired means that Claim.TookOver may be false after a takeover.
	ForgetsExpired bool

	// TransientClaims means that the store has only the weaker guarantee of [dedup.TwoTier] for
	// concurrent calls.
	TransientClaims bool

	// Rounds scales the concurrency tests (default 1,000). Use fewer for network stores.
	Rounds int

	// Entries is the number of completed keys that [Benchmark] starts with (default 10,000, at least 200).
	// If the store has a fixed capacity, set it to two thirds of that capacity, because concurrent
	// callers add keys before the oldest ones expire. B/entry then includes that room.
	Entries int

	// AfterFill, if set, receives the store that [Benchmark] has filled, and returns the store to time.
	// For example, Open can turn fsync off for a quick fill, and AfterFill can turn it on again.
	AfterFill func(t testing.TB, filled dedup.Store, lifetimes dedup.Lifetimes) dedup.Store

	// OnHeap means that the store keeps all its records on the Go heap. [Benchmark] then reports
	// their size, and times a hot key. Leave it false if any record is in a file or on a server.
	OnHeap bool

	step    time.Duration // real duration of one time unit if OwnClock is set
	tooSlow *bool         // set by skipIfSlow to make runTimed retry
	only    string        // space-separated tests to run; empty for all
}

// Run runs the whole suite. With -short, it checks fewer histories. The subtest History is a property test of
// pgregory.net/rapid, and takes its seed and its number of cases from the flags of that package, which Run does not change.
func Run(t *testing.T, subject Subject) {
	subject.Tick = cmp.Or(subject.Tick, 1)
	subject.Rounds = cmp.Or(subject.Rounds, 1000)
	for _, test := range []struct {
		name string
		run  func(*testing.T, Subject)
	}{
		{"StrictExpiry", strictExpiry},
		{"LeaseAndTTLApart", leaseAndTTLApart},
		{"Forever", forever},
		{"Fixed", fixed},
		{"ExpiredThenClaimedOnce", expiredThenClaimedOnce},
		{"Takeover", takeover},
		{"CompleteAfterLeaseUntaken", completeAfterLeaseUntaken},
		{"TokensIncrease", tokensIncrease},
		{"ReleaseFrees", releaseFrees},
		{"DoneReturnsResult", doneReturnsResult},
		{"CompleteAgain", completeAgain},
		{"BuffersReused", buffersReused},
		{"NoOverMatching", noOverMatching},
		{"ManyKeys", manyKeys},
		{"BadArguments", badArguments},
		{"Linearizable", linearizable},
		{"Batch", batch},
		{"BatchRace", batchRace},
		{"Cache", cache},
		{"Restart", restart},
		{"History", history},
		{"Notebook", notebook},
	} {
		if subject.only != "" && !slices.Contains(strings.Fields(subject.only), test.name) {
			continue
		}
		t.Run(test.name, func(t *testing.T) {
			if subject.OwnClock {
				t.Parallel() // these tests mostly sleep
				runTimed(t, subject, test.run)
				return
			}
			test.run(t, subject)
		})
	}
}

// runTimed runs a test against a real clock. If the machine is too slow for the result to be
// meaningful, it retries with longer lifetimes and eventually fails.
func runTimed(t *testing.T, subject Subject, test func(*testing.T, Subject)) {
	for _, ticks := range []time.Duration{50, 200, 800} {
		tooSlow := false
		subject.step = ticks * max(subject.Tick, time.Millisecond)
		subject.tooSlow = &tooSlow
		if !t.Run("step="+subject.step.String(), func(t *testing.T) { test(t, subject) }) || !tooSlow {
			return
		}
	}
	t.Errorf("the store or this machine is too slow, even with steps of %s", subject.step)
}
