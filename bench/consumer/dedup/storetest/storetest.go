// Package storetest is the suite that every [dedup.Store] passes: one winner among
// many, expiry to the tick, takeover and fencing, no over-matching, durability.
//
//	func TestStore(t *testing.T) {
//		storetest.Run(t, storetest.Subject{Open: func(t testing.TB, l dedup.Lifetimes) dedup.Store { … }})
//	}
//
// The tests of this package show that the suite can fail: it rejects a store for
// each mistake that it is there to find.
package storetest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A Subject is a store under test.
type Subject struct {
	// Open returns an empty store. It may share a server with others, if not their
	// data, and is closed by t.Cleanup.
	Open func(t testing.TB, lifetimes dedup.Lifetimes) dedup.Store

	// Reopen closes a store of Open the hard way and opens it on the same data, as
	// a new process would. Nil for stores in memory.
	Reopen func(t testing.TB, store dedup.Store, lifetimes dedup.Lifetimes) dedup.Store

	// OwnClock tells that the store ignores the caller's time and uses its own:
	// the suite then waits, and leaves instants on the edge to the store's tests.
	OwnClock bool

	// Tick is the shortest time that the store tells apart; times of the suite are
	// multiples of it. 0 is a nanosecond.
	Tick time.Duration

	// Latest is the last instant that the store can tell, for stores that count
	// small times only; 0 is any. The suite then starts at 0, else in 2025.
	Latest dedup.Time

	// NeedsTTL tells that the store refuses a TTL of 0, which lasts for ever.
	NeedsTTL bool

	// NoSliding tells that the store does not renew a TTL.
	NoSliding bool

	// EarlyExpires tells that the store may give an expiry that is before the real
	// one, such as that of a copy.
	EarlyExpires bool

	// ForgetsResults tells that the store remembers whether a result was
	// completed, but not which.
	ForgetsResults bool

	// ForgetsExpired tells that the store may not know of an expired claim, so that
	// Claim.TookOver may be false where a claim was taken over.
	ForgetsExpired bool

	// Rounds is how many keys are raced for; 0 is 1,000. Stores across a network
	// take fewer.
	Rounds int

	only string // names of tests; empty is all
}

// Run runs the whole suite.
func Run(t *testing.T, subject Subject) {
	if subject.Tick == 0 {
		subject.Tick = 1
	}
	if subject.Rounds == 0 {
		subject.Rounds = 1000
	}
	for _, test := range []struct {
		name string
		run  func(*testing.T, Subject)
	}{
		{"OneWinner", oneWinner},
		{"StrictExpiry", strictExpiry},
		{"LeaseAndTTLApart", leaseAndTTLApart},
		{"Forever", forever},
		{"Sliding", sliding},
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
		{"ConcurrentMixed", concurrentMixed},
		{"Batch", batch},
		{"BatchRace", batchRace},
		{"Cache", cache},
		{"Restart", restart},
		{"History", history},
	} {
		if subject.only != "" && !slices.Contains(strings.Fields(subject.only), test.name) {
			continue
		}
		t.Run(test.name, func(t *testing.T) {
			if subject.OwnClock {
				t.Parallel() // most of them wait
			}
			test.run(t, subject)
		})
	}
}
