package redrive_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/redrive"
)

func (f *fixture) archive(ids ...string) (*redrive.Result, error) {
	return f.command(func(t *redrive.Topic) (*redrive.Result, error) {
		return t.Archive(redrive.Filter{IDs: ids}, "operator", "refused")
	})
}

func TestExpiredRecords(t *testing.T) {
	f := newFixture(t)
	withoutJournal := func() int64 {
		return f.inMemory(newQueue(t, deadletter.IdempotencyFirst)).Status(dedup.Now(), time.Hour).Expired
	}
	f.fail("unseen")
	f.fail("also unseen")
	assert.Equal(t, withoutJournal(), int64(0))
	assert.NilError(t, f.fake.DeleteRecords(dlt, 0, 2))
	assert.Equal(t, withoutJournal(), int64(2))
	assert.Equal(t, f.status(time.Now()).Expired, int64(2))

	f.fail("archived")
	f.fail("replayed")
	f.fail("quarantined")
	f.states(f.archive(id(2)))
	f.states(f.approve(redrive.Filter{IDs: []string{id(3)}}))
	f.states(f.run())
	assert.Equal(t, f.status(time.Now()).Expired, int64(2), "later records in the journal must not hide the loss")

	assert.NilError(t, f.fake.DeleteRecords(dlt, 0, 5))
	for range 2 { // The first call journals the deletion.
		assert.Equal(t, f.status(time.Now()).Expired, int64(3))
	}
	assert.Equal(t, withoutJournal(), int64(5))
}

func producedAt(at time.Time) change {
	return func(r *kgo.Record, _ *headers.Letter) { r.Timestamp = at }
}

func TestArchivedRecordsHaveTheirOriginals(t *testing.T) {
	f := newFixture(t)
	produced := time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)
	f.offset = 40
	f.fail("quarantined")
	f.fail("archived", producedAt(produced))
	f.states(f.archive(id(1)))
	assert.DeepEqual(t, f.status(time.Now()).Archived, []redrive.Archived{{
		ID: id(1), State: "refused", By: "operator", Reason: "refused", Produced: deadletter.Timestamp(produced.UnixNano()),
		Original: redrive.Original{Topic: source, Partition: 3, Offset: 41},
	}})
}
