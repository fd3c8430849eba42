package redrivecmd_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

func (f *fixture) selectKey(text string) {
	selector, err := serde.ParseSelector(text)
	assert.NilError(f, err)
	f.options.Key = selector.Bind(nil, nil, remedy.All)
}

// useLookup makes the fixture's store stand for the table of an application, whose keys have no scope.
func (f *fixture) useLookup() {
	f.options.Store.Lookup = "any query"
	f.options.TTL = dedup.Forever
	f.selectKey("value:id")
}

func (f *fixture) open(o redrivecmd.StoreOptions) (err error) {
	o.Timeout = time.Minute
	if f.options.Store, err = redrivecmd.OpenStore(f.Context(), o, remedy.All); err == nil {
		f.Cleanup(f.options.Store.Close)
	}
	return err
}

// foreign leaves only the headers that other libraries have too.
func foreign(_ *kgo.Record, l *headers.Letter) { *l = headers.Letter{Group: l.Group, Class: l.Class} }

func openPool(t *testing.T, url, setUp string) *pgxpool.Pool {
	pool, err := pgxpool.New(t.Context(), url)
	assert.NilError(t, err)
	t.Cleanup(pool.Close)
	_, err = pool.Exec(t.Context(), setUp)
	assert.NilError(t, err)
	return pool
}

func TestSQLLookup(t *testing.T) {
	f, url := newFixture(t), servertest.Postgres(t)
	openPool(t, url, `CREATE TABLE processed (id text, n bigint, raw bytea); INSERT INTO processed VALUES ('1', 1, '1')`)
	for _, payment := range []string{"1", "2", `' OR ''='`} {
		f.fail(payment, foreign)
	}
	f.approveAll()
	f.useLookup()
	const right = "already-done replayed replayed"
	for query, want := range map[string]string{
		`SELECT 1 FROM processed WHERE id = $1;`:               right,
		`SELECT count(*) FROM processed WHERE id = $1`:         right,
		`SELECT EXISTS (SELECT FROM processed WHERE raw = $1)`: right,
		`SELECT true FROM processed WHERE n = $1`:              "already-done replayed not-checked",
		`SELECT max(n) FROM processed WHERE id = $1`:           "already-done not-checked not-checked",
	} {
		assert.NilError(t, f.open(redrivecmd.StoreOptions{URL: url, Lookup: query}), query)
		assert.Equal(t, f.states(f.dryRun()), want, query)
	}
	for query, want := range map[string]string{
		`SELECT 1 FROM processed`:                                 "only parameter",
		`SELECT 1 FROM processed WHERE id = ?`:                    "id = $1",
		`SELECT 1 FROM missing WHERE id = $1`:                     "does not exist",
		`SELECT id FROM processed WHERE id = $1`:                  "one boolean or integer",
		`SELECT 1 FROM processed WHERE n <> $1`:                   "made-up key",
		`DELETE FROM processed WHERE id = $1 RETURNING 1`:         "read-only",
		`COMMIT; DELETE FROM processed WHERE id = $1 RETURNING 1`: "multiple commands",
	} {
		assert.ErrorContains(t, f.open(redrivecmd.StoreOptions{URL: url, Lookup: query}), want, query)
	}

	assert.NilError(t, f.open(redrivecmd.StoreOptions{URL: url, Lookup: `SELECT 1 FROM processed WHERE id = $1`}))
	f.options.TTL = time.Nanosecond
	assert.Equal(t, f.states(f.dryRun()), "already-done unsafe unsafe")
	openPool(t, url, `DROP TABLE processed`)
	_, err := f.run()
	assert.ErrorIs(t, err, dedup.ErrStoreDown)
	assert.DeepEqual(t, f.status(time.Now()).States, map[string]int64{"approved": 3})
}

func TestRedisLookup(t *testing.T) {
	f, url := newFixture(t), startedRedis(t, "--appendonly", "yes")
	client, err := redis.Dial(url + "?write_timeout=1m")
	assert.NilError(t, err)
	defer client.Close()
	assert.NilError(t, client.Do(t.Context(), client.B().Set().Key("paid[1]:{a}").Value("").Build()).Error())
	f.fail("a", foreign)
	f.fail("*", foreign)
	f.approveAll()
	f.useLookup()
	assert.ErrorContains(t, f.open(redrivecmd.StoreOptions{URL: url, Lookup: "paid*"}), "has no {key}")
	assert.ErrorContains(t, f.open(redrivecmd.StoreOptions{URL: url, Lookup: "payed:{key}"}), "no Redis key matches")
	assert.NilError(t, f.open(redrivecmd.StoreOptions{URL: url, Lookup: "paid[1]:{{key}}"}))
	assert.Equal(t, f.states(f.dryRun()), "already-done replayed")

	assert.NilError(t, client.Do(t.Context(), client.B().Expire().Key("paid[1]:{a}").Seconds(3600).Build()).Error())
	assert.NilError(t, f.open(f.options.Store.StoreOptions))
	_, err = f.run()
	assert.ErrorContains(t, err, "--ttl 7d")
}

// An application that only records what it has processed would apply both copies.
func TestLookupReplaysOneOfTwoDuplicates(t *testing.T) {
	f := newFixture(t)
	for _, payment := range []string{"a", "a", "b", "b"} {
		f.fail(payment, foreign)
	}
	f.useLookup()
	f.states(f.command(func(t *redrivecmd.Topic) (*redrivecmd.Result, error) {
		return t.Archive(redrivecmd.Filter{IDs: []string{id(2)}}, "operator", "paid by hand")
	}))
	f.approveAll()
	assert.Equal(t, f.states(f.dryRun()), "replayed blocked unsafe")
	assert.Equal(t, f.states(f.run()), "replayed blocked unsafe")
	assert.Equal(t, f.states(f.run()), "blocked")
	f.deadLetter(f.replayed()[0], "a", foreign)
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "replayed blocked")
}

// Both consumers have the same scope, and the wrong one has processed the payment.
func TestStoreOfAnotherConsumer(t *testing.T) {
	for name, open := range map[string]func(testing.TB) (dedup.Store, string){
		"postgres": postgresStore, "redis": redisStore,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			right, rightURL := open(t)
			wrong, wrongURL := open(t)
			identity, err := dedup.Identity(t.Context(), right)
			assert.NilError(t, err)
			claim, err := wrong.Claim(t.Context(), stored("a"), dedup.Now())
			assert.NilError(t, err)
			assert.NilError(t, wrong.Complete(t.Context(), stored("a"), claim.Token, nil, dedup.Now()))
			for _, payment := range []string{"a", "b"} {
				f.fail(payment, func(_ *kgo.Record, l *headers.Letter) { l.Store = identity })
			}
			f.approveAll()
			journal := f.readJournal()

			for range 2 { // The first attempt must not give the store an identity.
				assert.NilError(t, f.open(storeAt(wrongURL)))
				_, err = f.run()
				assert.ErrorContains(t, err, `this one is "unnamed"`)
			}
			assert.DeepEqual(t, f.readJournal(), journal)
			assert.NilError(t, f.open(redrivecmd.StoreOptions{URL: wrongURL, Lost: identity}))
			assert.Equal(t, f.states(f.dryRun()), "already-done unsafe")
			assert.NilError(t, f.open(storeAt(rightURL)))
			assert.Equal(t, f.states(f.run()), "replayed replayed")
		})
	}
}

func TestDuplicateOfUnknownFormatIsNoBounce(t *testing.T) {
	f := newFixture(t)
	f.useLookup()
	f.options.OriginalTopic = source
	replay := func() string {
		f.produce(&kgo.Record{Topic: dlt, Value: []byte(`{"id":"a","cents":1}`)})
		f.approveAll()
		return f.states(f.run())
	}
	assert.Equal(t, replay(), "replayed")
	assert.Equal(t, replay(), "blocked")
	f.consume(newStore(t), func(string, []byte) error { return consumer.ErrSkip })
	f.options.OtherGroups = redrivecmd.Groups{"ledger"} // The dead letters do not name it.
	assert.Equal(t, replay(), "replayed blocked")
}

func TestSecondJournalSendsNothingAgain(t *testing.T) {
	f := newFixture(t)
	f.fail("a", foreign)
	f.useLookup()
	f.approveAll()
	result, err := f.run()
	assert.Equal(t, f.states(result, err), "replayed")
	doubt, _ := finding.Find(result.Findings, redrivecmd.UnverifiedStore)
	assert.Assert(t, !doubt.Name.IsZero(), result.Findings)
	f.journal += "2"
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "blocked")
}

// An application has two dead letters of one charge with an unknown outcome. The first operator's replay fails again.
func TestDecisionOfSecondJournalWithLookup(t *testing.T) {
	f := newFixture(t)
	unknown := func(_ *kgo.Record, l *headers.Letter) { l.Class = deadletter.UnknownOutcome }
	f.fail("a", foreign, unknown)
	f.fail("a", foreign, unknown)
	f.useLookup()
	for range 2 {
		f.journal += "+"
		f.approveAll()
		assert.Equal(t, f.states(f.run()), "unsafe unsafe")
	}
	assert.Equal(t, f.status(time.Now()).Records[1].Key.Reveal(), "a")
	f.options.NotApplied = &journal.Decision{By: "operator", Reason: "the bank has no charge"}
	assert.Equal(t, f.states(f.run()), "replayed blocked")

	f.journal = strings.TrimSuffix(f.journal, "+")
	assert.Equal(t, f.states(f.run()), "blocked blocked")
	assert.Equal(t, f.states(f.command(func(loaded *redrivecmd.Topic) (*redrivecmd.Result, error) {
		f.deadLetter(f.replayed()[0], "a", foreign, unknown)
		f.consume(newStore(t), func(string, []byte) error { return nil })
		return loaded.Run(t.Context(), f.options)
	})), "blocked blocked")
	result, err := f.run()
	assert.Equal(t, f.states(result, err), "blocked blocked")
	assert.Assert(t, strings.HasSuffix(result.Records[1].Reason, "the newer dead letter "+id(2)))
	assert.Equal(t, len(f.replayed()), 1)
}

func TestJavaTimeout(t *testing.T) {
	for cause, want := range map[string]string{"Read timed out": "unsafe 5", "Connect timed out": "replayed "} {
		t.Run(cause, func(t *testing.T) {
			f, letter := newFixture(t), capturedLetters(t)["spring"]
			assert.NilError(t, f.fake.CreateTopic("spring", 2, nil))
			for i, h := range letter.Headers {
				if strings.HasSuffix(h.Key, "stacktrace") {
					letter.Headers[i].Value = fmt.Append(h.Value, "\nCaused by: java.net.SocketTimeoutException: ", cause)
				}
			}
			letter.Topic = dlt
			f.produce(letter)
			f.useLookup()
			f.selectKey("amount")
			f.options.Schema = func([]byte) (string, error) { return "any schema", nil }
			f.approveAll()
			result, err := f.run()
			assert.Equal(t, f.states(result, err)+" "+result.Records[0].Key, want)
		})
	}
}

// The store has the key of each dead letter, so such a query would archive all of them as done.
func TestLookupInTheConsumersStore(t *testing.T) {
	f := newFixture(t)
	var url string
	f.store, url = postgresStore(t)
	identity, err := dedup.Identity(t.Context(), f.store)
	assert.NilError(t, err)
	f.fail("a", func(_ *kgo.Record, l *headers.Letter) { l.Store = identity })
	f.end("a", outcome.Outcome{Kind: outcome.Unknown})
	f.approveAll()
	f.options.TTL = dedup.Forever
	options := storeAt(url)
	options.Lookup = "SELECT done FROM dedup_claims WHERE key = 'ledger:' || $1::bytea"
	assert.NilError(t, f.open(options))
	_, err = f.run()
	assert.ErrorContains(t, err, "remove --lookup")

	options.Lookup = "SELECT 1 FROM pg_class WHERE relname = $1::text" // any other table
	assert.NilError(t, f.open(options))
	assert.Equal(t, f.states(f.dryRun()), "replayed")
}
