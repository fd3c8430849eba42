package journal_test

import (
	"context"
	"errors"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

// A fixture is a queue, a replayer, the consumer's dedup store and the original topic.
type fixture struct {
	*testing.T
	queue    *journal.Queue
	claims   dedup.Store
	replayer *journal.Replayer
	now      journal.Time
	topic    []string
	sendErr  error
}

func newFixture(t *testing.T, order journal.Order) *fixture {
	f := &fixture{T: t, queue: newQueue(t, order), claims: newStore(t), now: 100}
	var err error
	f.replayer, err = journal.NewReplayer(f.queue, f.claims, journal.ReplayerOptions{
		Actor: "redrive", Schema: checkCents, Clock: func() journal.Time { return f.now },
	})
	assert.NilError(t, err)
	return f
}

// arrive quarantines and approves a record.
func (f *fixture) arrive(id string) {
	move(f, f.queue, journal.Arrival(id, f.now, "consumer", providerDown))
	assert.NilError(f, f.queue.Approve([]string{id}, "on-call", "the provider is back", f.now))
}

func (f *fixture) replay(id, payload string) (journal.Disposition, error) {
	m := journal.Message{Key: dedup.Key(id), Payload: []byte(payload)}
	return f.replayer.Replay(f.Context(), id, m, func(_ context.Context, payload []byte) error {
		if f.sendErr == nil {
			f.topic = append(f.topic, string(payload))
		}
		return f.sendErr
	})
}

func (f *fixture) wantReplay(id, payload string, want journal.Disposition) {
	f.Helper()
	got, err := f.replay(id, payload)
	assert.NilError(f, err)
	assert.Equal(f, got, want)
	assert.Equal(f, f.record(id).Disposition, want)
}

func (f *fixture) record(id string) journal.Record {
	r, _ := f.queue.Get(id)
	return r
}

// claim takes a free key as the consumer does.
func (f *fixture) claim(id string) dedup.Token {
	f.Helper()
	claim, err := f.claims.Claim(f.Context(), dedup.Key(id), f.now)
	assert.NilError(f, err)
	assert.Equal(f, claim.Outcome, dedup.Claimed)
	return claim.Token
}

func (f *fixture) complete(id string, token dedup.Token) {
	assert.NilError(f, f.claims.Complete(f.Context(), dedup.Key(id), token, nil, f.now))
}

// A record is not replayed until a person approves it.
func TestWithoutApproval(t *testing.T) {
	f := newFixture(t, journal.SchemaFirst)
	advanceTo(t, f.queue, "a", journal.UnderReview)
	_, err := f.replay("a", "5 cents")
	assert.ErrorIs(t, err, journal.ErrNotApproved)
	assert.Equal(t, f.record("a").State, journal.UnderReview)
	_, err = f.replay("b", "5 cents")
	assert.ErrorIs(t, err, journal.ErrNotFound)
	assert.Equal(t, len(f.topic), 0)
}

// The replayer sees the consumer's claims and completions, and leaves the key of a replay to the consumer.
func TestSameStore(t *testing.T) {
	for _, order := range journal.Orders() {
		f := newFixture(t, order)
		f.arrive("a")
		token := f.claim("a")
		_, err := f.replay("a", "5 cents")
		assert.ErrorIs(t, err, dedup.ErrInProgress)
		assert.Assert(t, f.record("a").Approved())
		f.complete("a", token)
		f.wantReplay("a", "5 cents", journal.AlreadyDone)
		assert.Equal(t, len(f.topic), 0)

		f.arrive("b")
		f.wantReplay("b", "5 cents", journal.Reprocessed)
		f.claim("b")
	}
}

// A failed replay is a new record that names its parent. It keeps its age and needs manual approval.
func TestBounce(t *testing.T) {
	f := newFixture(t, journal.IdempotencyFirst)
	f.arrive("a")
	f.wantReplay("a", "5 cents", journal.Reprocessed)
	failure := providerDown
	failure.Parent = "a"
	move(t, f.queue, journal.Arrival("b", 120, "consumer", failure))
	assert.Equal(t, f.record("a").Disposition, journal.Bounced)
	next := f.record("b")
	assert.Assert(t, next.State == journal.Quarantined && next.Quarantined == 100 && next.Replays == 1, "%+v", next)
	policy := outage()
	ids, err := f.queue.Select(&policy, 200)
	assert.NilError(t, err)
	assert.Equal(t, len(ids), 0)
}

// A compatible payload is replayed, one with a safe mapping is transformed, and others are archived with a note.
func TestTransform(t *testing.T) {
	for _, order := range journal.Orders() {
		f := newFixture(t, order)
		for _, id := range []string{"a", "b", "c"} {
			f.arrive(id)
		}
		f.wantReplay("a", "5 cents", journal.Reprocessed)
		f.wantReplay("b", "12 euros", journal.Transformed)
		f.wantReplay("c", "12", journal.Incompatible)
		assert.DeepEqual(t, f.topic, []string{"5 cents", "1200 cents"})
		assert.Equal(t, f.record("c").Note, "needs manual handling: the amount has no unit")
		f.claim("c")
	}
}

// A failed send may have reached the broker. The next attempt runs both checks again.
func TestResume(t *testing.T) {
	for _, row := range []struct {
		order   journal.Order
		applied bool
		payload string
		want    journal.Disposition
		sends   int
	}{
		{journal.SchemaFirst, false, "5 cents", journal.Reprocessed, 1},
		{journal.SchemaFirst, true, "5 cents", journal.Reprocessed, 0},
		{journal.SchemaFirst, false, "5", journal.Incompatible, 0},
		{journal.SchemaFirst, true, "5", journal.Incompatible, 0},
		{journal.IdempotencyFirst, false, "5 cents", journal.Reprocessed, 1},
		{journal.IdempotencyFirst, true, "5 cents", journal.Reprocessed, 0},
		{journal.IdempotencyFirst, false, "5", journal.Incompatible, 0},
		{journal.IdempotencyFirst, true, "5", journal.Reprocessed, 0},
	} {
		f := newFixture(t, row.order)
		f.arrive("a")
		f.sendErr = errors.New("no answer from the broker")
		_, err := f.replay("a", "5 cents")
		assert.ErrorIs(t, err, f.sendErr)
		assert.Assert(t, f.queue.MaybeSent("a"))
		f.sendErr = nil
		if row.applied {
			f.complete("a", f.claim("a"))
		}
		f.wantReplay("a", row.payload, row.want)
		assert.Equal(t, len(f.topic), row.sends, "%+v", row)
	}
}

// The consumer loop has completed the key after a timeout. That must not archive the record as done.
func TestUnknownOutcomeIsNotASuccess(t *testing.T) {
	f := newFixture(t, journal.IdempotencyFirst)
	f.arrive("a")
	result := outcome.Outcome{Kind: outcome.Unknown}.Result()
	assert.NilError(t, f.claims.Complete(t.Context(), dedup.Key("a"), f.claim("a"), result, f.now))
	_, err := f.replay("a", "{}")
	assert.ErrorContains(t, err, "keyspread redrive")
	assert.Equal(t, f.record("a").Disposition, journal.Disposition(0))
}
