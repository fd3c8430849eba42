package redrivecmd_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
)

func (f *fixture) settle(ids ...string) (*redrivecmd.Result, error) {
	return f.command(func(t *redrivecmd.Topic) (*redrivecmd.Result, error) {
		return t.Settle(f.Context(), f.options.Store, f.options.Key, redrivecmd.Filter{IDs: ids}, "teller", "ticket 4711")
	})
}

// entry returns the zero Record if the store does not have the round.
func (f *fixture) entry(payment string, round int) dedup.Record {
	record, _, err := f.store.Peek(f.Context(), outcome.Key(stored(payment), round), dedup.Now())
	assert.NilError(f, err)
	return record
}

func TestSettledIDsDoNotReachTheHandler(t *testing.T) {
	for name, row := range map[string]struct {
		open   func(testing.TB) (dedup.Store, string)
		claims dedup.Claims // 0 for one tier
	}{
		"postgres": {postgresStore, 0}, "two tiers with durable claims": {postgresStore, dedup.ClaimsDurable},
		"redis": {redisStore, 0}, "two tiers with hot claims": {redisStore, dedup.ClaimsHot},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			var url string
			f.store, url = row.open(t)
			identity, err := dedup.Identity(t.Context(), f.store)
			assert.NilError(t, err)
			assert.NilError(t, f.open(storeAt(url)))
			payments := []string{"settled", "archived first", "applied", "only archived"}
			for _, payment := range payments {
				f.fail(payment, func(_ *kgo.Record, l *headers.Letter) { l.Store = identity })
			}
			f.complete("applied")
			f.states(f.archive(id(1), id(3)))

			for range 2 { // A repeated command must not take its own entries for those of the consumer.
				result, err := f.settle(id(0), id(1), id(2))
				assert.Equal(t, f.states(result, err), "refused refused refused")
				for _, o := range result.Records {
					assert.Equal(t, o.AlreadyApplied, o.ID == id(2), o.ID)
				}
			}
			for _, a := range f.status(time.Now()).Archived[:3] {
				assert.Equal(t, a.By+", "+a.Reason, "teller, settled by hand: ticket 4711")
			}
			assert.Equal(t, f.entry("settled", 0).Expires, dedup.MaxTime)
			assert.Assert(t, f.entry("applied", 0).Expires > dedup.Now().Add(1000*lifetimes.TTL))

			store := f.store
			if row.claims != 0 {
				table, err := memory.New(memory.Options{Lifetimes: lifetimes})
				assert.NilError(t, err)
				store, err = dedup.NewTwoTier(table, f.store, dedup.TwoTierOptions{Claims: row.claims, HotTTL: lifetimes.TTL})
				assert.NilError(t, err)
			}
			var handled []string
			for range 2 { // The second records hit the hot tier.
				for _, payment := range payments {
					f.pay(payment)
				}
				f.consume(store, func(payment string, _ []byte) error {
					handled = append(handled, payment)
					return nil
				})
			}
			assert.DeepEqual(t, handled, []string{"only archived"})
			assert.Equal(t, len(f.read(dlt)), len(payments))
		})
	}
}

func TestSettleAfterAnUnknownOutcome(t *testing.T) {
	f := newFixture(t)
	var url string
	f.store, url = postgresStore(t)
	calls := 0
	charge := func(context.Context, consumer.Record) error {
		calls++
		return context.DeadlineExceeded
	}
	f.pay("unknown")
	f.consumeWith(consumer.AtMostOnce(f.store, charge))
	f.fail("declined")
	assert.NilError(t, f.open(storeAt(url)))
	result, err := f.settle(id(0), id(1))
	assert.Equal(t, f.states(result, err), "refused refused")
	assert.Assert(t, !result.Records[0].AlreadyApplied)
	assert.Assert(t, f.entry("unknown", 0).Expires > dedup.Now().Add(1000*lifetimes.TTL))
	assert.Equal(t, f.entry("unknown", 1).Expires, dedup.MaxTime)

	for _, handler := range []consumer.Handler{
		consumer.AtMostOnce(f.store, charge),
		consumer.ExactlyOnce(f.store.(*postgres.Store), func(ctx context.Context, _ postgres.Tx, r consumer.Record) error {
			return charge(ctx, r)
		}),
	} {
		f.pay("unknown")
		f.pay("declined")
		f.consumeWith(handler)
	}
	assert.Equal(t, calls, 1)
	assert.Equal(t, len(f.read(dlt)), 2)
}

func TestSettleChecksBeforeItWrites(t *testing.T) {
	for want, arrange := range map[string]func(*fixture){
		"found no dedup key":            func(f *fixture) { f.fail("b", noKey) },
		"--key does not give":           func(f *fixture) { f.fail("b", noKey); f.selectKey("value:cents") },
		"not from keyspread's consumer": func(f *fixture) { f.fail("b", foreign) },
		"exceeds the limit":             func(f *fixture) { f.fail(strings.Repeat("b", dedup.MaxKeyBytes)) },
		"own dedup store":               func(f *fixture) { f.fail("b", from("audit", "audit")) },
		"not the dedup store": func(f *fixture) {
			f.fail("b", func(_ *kgo.Record, l *headers.Letter) { l.Store = "postgres:1f" })
		},
	} {
		t.Run(want, func(t *testing.T) {
			f := newFixture(t)
			f.fail("a")
			arrange(f)
			_, err := f.settle(id(0), id(1))
			assert.ErrorContains(t, err, want)
			assert.DeepEqual(t, f.entry("a", 0), dedup.Record{})
			assert.Equal(t, f.status(time.Now()).Records[0].ID, id(0))
		})
	}
}

func TestDryRunOfASettlementHasItsResult(t *testing.T) {
	f := newFixture(t)
	for _, payment := range []string{"new", "applied", "expired"} {
		f.fail(payment)
	}
	f.complete("applied")
	longAgo := time.Now().Add(-2 * lifetimes.TTL)
	token := f.claim("expired", 0, longAgo)
	assert.NilError(t, f.store.Complete(t.Context(), stored("expired"), token, nil, dedup.Time(longAgo.UnixNano())))
	alreadyApplied := func() (list []bool) {
		result, err := f.settle(id(0), id(1), id(2))
		assert.NilError(t, err)
		for _, o := range result.Records {
			list = append(list, o.AlreadyApplied)
		}
		return list
	}
	want := []bool{false, true, false}

	f.options.Store.DiscardWrites()
	assert.DeepEqual(t, alreadyApplied(), want)
	assert.DeepEqual(t, f.entry("new", 0), dedup.Record{})

	f.options.Store = redrivecmd.NewStore(f.store)
	assert.DeepEqual(t, alreadyApplied(), want)
}

func TestSettleWaitsForAClaim(t *testing.T) {
	f := newFixture(t)
	f.fail("abandoned")
	f.fail("claimed", noKey)
	f.selectKey("value:id")
	f.claim("abandoned", 0, time.Now().Add(-2*time.Hour))
	token := f.claim("claimed", 0, time.Now())
	_, err := f.settle(id(0), id(1))
	assert.ErrorContains(t, err, "after the lease expires")
	assert.DeepEqual(t, f.status(time.Now()).States, map[string]int64{"quarantined": 2})

	assert.NilError(t, f.store.Release(t.Context(), stored("claimed"), token, dedup.Now()))
	assert.Equal(t, f.states(f.settle(id(0), id(1))), "refused refused")
	assert.Equal(t, outcome.Of(f.entry("abandoned", 0)).Kind, outcome.Applied)
	assert.Equal(t, outcome.Of(f.entry("claimed", 0)).Kind, outcome.Applied)
}

// The handler skips a replay, and the operator then books the payment by hand.
func TestSettleASkippedReplay(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.approveAll()
	f.states(f.run())
	f.consume(f.store, func(string, []byte) error { return consumer.ErrSkip })
	replays, err := f.checkReplays()
	assert.NilError(t, err)
	assert.DeepEqual(t, replays.Missing, []string{id(0)})
	assert.Equal(t, f.states(f.settle(id(0))), "replayed")
	assert.Equal(t, outcome.Of(f.entry("a", 0)).Kind, outcome.Applied)
	replays, err = f.checkReplays()
	assert.NilError(t, err)
	assert.DeepEqual(t, *replays, redrivecmd.Replays{Checked: 1})
}

func TestSettleDropsNoCorrection(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.fail("a", value(`{"id":"a","cents":1}`))
	_, err := f.settle(id(0))
	assert.ErrorContains(t, err, id(1)+" is a later record")
	assert.DeepEqual(t, f.entry("a", 0), dedup.Record{})
	result, err := f.settle(id(0), id(1))
	assert.Equal(t, f.states(result, err), "refused refused")
	assert.Equal(t, result.Records[0].Key, "a")

	f.fail("a")
	f.approveAll()
	result, err = f.run()
	assert.Equal(t, f.states(result, err), "already-done")
	assert.Equal(t, result.Records[0].Reason, "an operator has settled its ID")
}

func TestSettleArchivedRecords(t *testing.T) {
	f := newFixture(t)
	f.fail("deleted")
	f.fail("kept")
	f.states(f.archive())
	assert.NilError(t, f.fake.DeleteRecords(dlt, 0, 1))
	_, err := f.settle(id(0), id(1))
	assert.ErrorContains(t, err, `has deleted the record "payments.dlt/0/0"`)
	assert.Equal(t, f.states(f.settle(id(1))), "refused")
	assert.Equal(t, outcome.Of(f.entry("kept", 0)).Kind, outcome.Applied)
	_, err = f.approve(redrivecmd.Filter{IDs: []string{id(1)}})
	assert.ErrorContains(t, err, "is refused")
}

func TestAReasonSettlesNothing(t *testing.T) {
	f := newFixture(t)
	f.fail("archived")
	f.fail("open")
	f.states(f.command(func(t *redrivecmd.Topic) (*redrivecmd.Result, error) {
		return t.Archive(redrivecmd.Filter{IDs: []string{id(0)}}, "operator", "settled by hand: ticket 4711")
	}))
	assert.Equal(t, f.states(f.settle(id(0))), "refused")
	assert.Equal(t, f.status(time.Now()).Archived[0].By, "teller")
	assert.Equal(t, f.states(f.settle(id(0), id(1))), "refused refused")
}
