package redrivecmd_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/partition"
)

func (f *fixture) archive(ids ...string) (*redrivecmd.Result, error) {
	return f.command(func(t *redrivecmd.Topic) (*redrivecmd.Result, error) {
		return t.Archive(redrivecmd.Filter{IDs: ids}, "operator", "refused")
	})
}

func TestExpiredRecords(t *testing.T) {
	f := newFixture(t)
	withoutJournal := func() int64 {
		return f.inMemory(newQueue(t, journal.IdempotencyFirst)).Status(dedup.Now(), time.Hour).Expired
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
	f.states(f.approve(redrivecmd.Filter{IDs: []string{id(3)}}))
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
	assert.DeepEqual(t, f.status(time.Now()).Archived, []redrivecmd.Archived{{
		ID: id(1), State: "refused", By: "operator", Reason: "refused", Produced: journal.Timestamp(produced.UnixNano()),
		Original: redrivecmd.Original{Topic: source, Partition: 3, Offset: 41},
		Key:      partition.KeyName("archived"),
	}})
}

func (f *fixture) checkReplays() (replays *redrivecmd.Replays, err error) {
	_, err = f.command(func(t *redrivecmd.Topic) (_ *redrivecmd.Result, err error) {
		replays, err = t.CheckReplays(f.Context(), f.options.Store, f.options.Key, f.options.TTL)
		return nil, err
	})
	return replays, err
}

func (f *fixture) wantReplays(applied, checked int64) {
	f.Helper()
	replays, err := f.checkReplays()
	assert.NilError(f, err)
	assert.Equal(f, replays.Applied, applied)
	assert.Equal(f, replays.Checked, checked)
}

func TestOnlyAnAppliedReplayIsASuccess(t *testing.T) {
	f := newFixture(t)
	for _, payment := range []string{"applied", "skipped", "bounced"} {
		f.fail(payment)
	}
	f.approveAll()
	f.states(f.run())
	f.wantReplays(0, 3)

	f.consume(f.store, func(payment string, _ []byte) error {
		return map[string]error{"skipped": consumer.ErrSkip, "bounced": errBank}[payment]
	})
	f.wantReplays(1, 3)

	f.approveAll()
	f.states(f.run())
	f.consume(f.store, func(string, []byte) error { return nil })
	f.wantReplays(2, 4) // The first replay of "bounced" stays a failure.

	f.options.Store = redrivecmd.NewStore(downStore{})
	_, err := f.checkReplays()
	assert.ErrorIs(t, err, dedup.ErrStoreDown)
}

func TestReplaysThatCannotBeChecked(t *testing.T) {
	f := newFixture(t)
	const shortTTL = time.Second
	f.fail("deleted")
	f.fail("applied")
	f.fail("keyless", noKey)
	f.fail("of another store", func(_ *kgo.Record, l *headers.Letter) { l.Store = "postgres:1f" })
	f.fail("forgotten", func(_ *kgo.Record, l *headers.Letter) { l.DedupTTL = shortTTL })
	f.approveAll()
	f.selectKey("value:id")
	f.options.Store.Lost = "postgres:1f"
	f.states(f.run())
	f.options.NotApplied = &journal.Decision{By: "operator", Reason: "the bank lists no charge"}
	f.states(f.run())
	assert.Equal(t, len(f.replayed()), 5)
	f.complete("applied")
	f.complete("keyless")
	time.Sleep(shortTTL)
	f.wantReplays(2, 4)

	f.options.Store.Lost = ""
	f.wantReplays(2, 3)
	f.options.Key = nil
	f.wantReplays(1, 2)
	assert.NilError(t, f.fake.DeleteRecords(dlt, 0, 1))
	f.wantReplays(1, 1)
}

func TestReplaysInTheTableOfAnApplication(t *testing.T) {
	f, url := newFixture(t), servertest.Postgres(t)
	pool := openPool(t, url, `CREATE TABLE processed (id text)`)
	f.fail("a", foreign)
	f.fail("b", foreign)
	f.approveAll()
	f.useLookup()
	assert.NilError(t, f.open(redrivecmd.StoreOptions{URL: url, Lookup: `SELECT 1 FROM processed WHERE id = $1`}))
	f.states(f.run())
	_, err := pool.Exec(t.Context(), `INSERT INTO processed VALUES ('a')`)
	assert.NilError(t, err)
	f.wantReplays(1, 2)
	f.options.TTL = time.Nanosecond
	f.wantReplays(0, 0)
}
