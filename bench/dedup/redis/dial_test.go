package redis_test

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// A store that has never reached its server must not look empty or safe.
func TestEveryCallFailsBeforeAConnection(t *testing.T) {
	ctx := t.Context()
	errorOf := func(_ any, err error) error { return err }
	for _, url := range []string{"redis://127.0.0.1:1", "redis://127.0.0.1:1?master_set=main"} {
		store := newStore(t, dial(t, url), lifetimes)
		_, _, peekErr := store.Peek(ctx, key(1), 0)
		for i, err := range []error{
			peekErr, errorOf(store.Claim(ctx, key(1), 0)), store.Forget(ctx, key(1)),
			store.ClaimBatch(ctx, []dedup.Key{key(1)}, 0, make([]dedup.Claim, 1)),
			errorOf(store.Risks(ctx)), errorOf(store.Notebook().Server(ctx)), errorOf(store.Used(ctx)), errorOf(store.Identity(ctx)),
		} {
			assert.ErrorContains(t, err, "refused", "call %d", i)
		}
	}
}

func TestServerThatStartsLater(t *testing.T) {
	server := servertest.NewRedis(t)
	server.Kill()
	store := newStore(t, dial(t, server.Address()), lifetimes)
	misconfigured := newStore(t, dial(t, server.Address()+"?db=9999"), lifetimes)
	server.Restart()
	servertest.Eventually(t, func() error { return store.Forget(t.Context(), key(1)) })
	claim(t, store, key(1), dedup.Claimed)
	servertest.Eventually(t, func() error {
		_, err := misconfigured.Claim(t.Context(), key(2), 0)
		assert.Assert(t, err != nil)
		if !strings.Contains(err.Error(), "DB index") {
			return fmt.Errorf("the error does not name the database: %w", err)
		}
		return nil
	})
}
