package redrivecmd_test

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// onServers runs a test with the URL of an empty Postgres schema, and with that of a Redis server.
func onServers(t *testing.T, test func(s *shop, url string)) {
	t.Parallel()
	t.Run("postgres", func(t *testing.T) {
		s := newShop(t)
		test(s, servertest.Postgres(t))
	})
	t.Run("redis", func(t *testing.T) {
		s := newShop(t)
		url := servertest.NewRedis(t, "--appendonly", "yes").Address()
		awaitUptime(t, url)
		test(s, url)
	})
}

// chargeAndExpire has a payment charged under a short TTL, and returns once the store has deleted its ID.
func (s *shop) chargeAndExpire(url, id string, produced time.Time) {
	store := s.storeOn(url, dedup.Lifetimes{Lease: time.Minute, TTL: 500 * time.Millisecond})
	running := s.start(atLeastOnce(store, s.charge))
	running.deliver(id, produced)
	running.stop()
	await(s, "the end of the TTL", func() bool {
		_, found, err := store.Peek(s.Context(), stored(id), dedup.Now())
		assert.NilError(s, err)
		return !found
	})
	_, err := dedup.Sweep(s.Context(), store, dedup.Now())
	assert.NilError(s, err)
}

// The dead letter of the duplicate has the new TTL, under which the ID would still be there.
func TestRaisedTTLDoesNotMakeAnExpiredIDSafe(t *testing.T) {
	onServers(t, func(s *shop, url string) {
		produced := time.Now()
		s.chargeAndExpire(url, "expired", produced)

		running := s.start(atLeastOnce(s.storeOn(url, lifetimes), s.charge))
		running.decline("expired", produced)
		running.decline("later", time.Now())
		s.wantRun(url, "unsafe replayed")
		running.drain()
		s.wantCharges("expired later")
	})
}

// The dead letter and the store both have the long TTL, but the producer's retry was charged under the short one.
func TestTTLThatWasShortInBetween(t *testing.T) {
	onServers(t, func(s *shop, url string) {
		running := s.start(atLeastOnce(s.storeOn(url, lifetimes), s.charge))
		produced := time.Now()
		running.decline("expired", produced)
		running.stop()
		s.chargeAndExpire(url, "expired", produced)

		running = s.start(atLeastOnce(s.storeOn(url, lifetimes), s.charge))
		s.wantRun(url, "unsafe")
		running.drain()
		s.wantCharges("expired")
	})
}
