package dedup_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/dedup"
)

func TestCheckHotTier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lifetimes := dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}
		hot := &faulty{Cache: newReference(t, lifetimes)}
		store := tiers(t, hot, newReference(t, lifetimes), dedup.TwoTierOptions{HotTTL: time.Hour})
		check := func() error { return dedup.CheckHotTier(t.Context(), store) }

		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		_, err := store.Claim(cancelled, dedup.Key("a"), dedup.Now())
		assert.ErrorIs(t, err, context.Canceled)
		assert.NilError(t, check(), "a caller that gives up is no outage")

		hot.before = failsOnce("peek")
		_, err = store.Claim(t.Context(), dedup.Key("a"), dedup.Now())
		assert.NilError(t, err)
		time.Sleep(2 * time.Second)
		assert.ErrorIs(t, check(), errDown, "one success is no recovery")
		time.Sleep(time.Second)
		assert.NilError(t, check())

		hot.before = failsOnce("remember")
		assert.ErrorIs(t, check(), errDown, "an idle tier refuses writes")
	})
}
