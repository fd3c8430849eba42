package redrivecmd_test

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
)

func TestIDConflictInAFile(t *testing.T) {
	s := newShop(t)
	store, err := bolt.Open(filepath.Join(t.TempDir(), "claims"), bolt.Options{Lifetimes: lifetimes})
	assert.NilError(t, err)
	t.Cleanup(func() { assert.Check(t, store.Close()) })
	testIDConflict(s, store, func() { s.options.Store = redrivecmd.NewStore(store) })
}

func TestIDConflictOnAServer(t *testing.T) {
	onServers(t, func(s *shop, url string) {
		testIDConflict(s, s.storeOn(url, lifetimes), func() { assert.NilError(s, s.open(storeAt(url))) })
	})
}

// The ID 1 is done, but for a record of another topic. Each command opens the store anew.
func testIDConflict(s *shop, store dedup.Store, open func()) {
	s.config.Topics = []string{source, "other"}
	running := s.start(atLeastOnce(store, s.charge))
	first := paymentRecord("1", time.Now())
	first.Topic = "other"
	s.produce(first)
	running.drain()
	running.deliver("1", time.Now())
	redrive := func() {
		s.Helper()
		s.approveAll()
		open()
		result, err := s.run()
		assert.Equal(s, s.states(result, err), "replayed")
		assert.Equal(s, result.Records[0].Class, deadletter.IDConflict)
		running.drain()
	}

	// A replay before the correction comes back as a dead letter.
	redrive()
	s.wantCharges("1")
	assert.Equal(s, len(s.read(dlt)), 2)

	running.stop()
	s.config.DedupKey = func(ctx context.Context, r *kgo.Record) (dedup.Key, error) {
		key, err := paymentID(ctx, r)
		if r.Topic == source {
			key = append(dedup.Key("payment-"), key...)
		}
		return key, err
	}
	running = s.start(atLeastOnce(store, s.charge))
	redrive()
	s.wantCharges("1 payment-1")

	running.deliver("1", time.Now())
	assert.Equal(s, s.states(s.run()), "")
	s.wantCharges("1 payment-1")
	assert.Equal(s, len(s.read(dlt)), 2)
}

func TestIDOfAnotherTopicCannotBeSettled(t *testing.T) {
	onServers(t, func(s *shop, url string) {
		s.config.Topics = []string{source, "other"}
		running := s.start(atLeastOnce(s.storeOn(url, lifetimes), s.charge))
		first := paymentRecord("1", time.Now())
		first.Topic = "other"
		s.produce(first)
		running.drain()
		running.deliver("1", time.Now())
		assert.NilError(s, s.open(storeAt(url)))
		_, err := s.settle(dlt + "/0/0")
		assert.ErrorContains(s, err, "without --settled")
	})
}
