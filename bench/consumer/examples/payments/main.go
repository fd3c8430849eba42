// Payments books each payment exactly once, by writing the ledger row and the dedup row in one transaction.
//
// It reads records such as {"id":"p1","cents":250} from the topic payments, and needs the topic payments.dlt.
// The record key is the account, so the payments of an account are booked in order.
//
//	go run -C bench/consumer/examples/payments . -postgres postgres://localhost/shop -concurrency 8 -batch 100
//	curl localhost:9464/metrics localhost:9464/ready
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
)

var (
	brokers        = flag.String("brokers", "localhost:9092", "comma-separated broker `addresses`")
	topic          = flag.String("topic", "payments", "`name` of the topic; its dead letters go to NAME.dlt")
	group          = flag.String("group", "ledger", "`name` of the consumer group")
	databaseURL    = flag.String("postgres", "postgres://localhost", "`URL` of the database")
	instance       = flag.String("instance", "", "static member `ID`, which lets a restart skip the rebalance")
	concurrency    = flag.Int("concurrency", 0, "`number` of threads (default one per partition)")
	batch          = flag.Int("batch", 0, "largest `number` of payments in one transaction (default no batches)")
	metricsAddress = flag.String("metrics", "localhost:9464", "`address` that serves Prometheus metrics")
)

// Members that start together would race in CREATE TABLE IF NOT EXISTS, so they take turns. Both statements go to
// the server in one message, so a member that hangs cannot keep the lock. An existing table is not locked.
const createLedger = `
	SELECT pg_advisory_xact_lock(hashtext('create ledger'));
	CREATE TABLE IF NOT EXISTS ledger (
		serial bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
		id text NOT NULL,
		account text NOT NULL,
		cents bigint NOT NULL
	)`

type payment struct {
	ID      string `json:"id"`
	Account string `json:"-"`
	Cents   int64  `json:"cents"`
}

var errInvalid = errors.New("a payment needs an account and a positive amount")

func decode(r *kgo.Record) (payment, error) {
	p := payment{Account: string(r.Key)}
	err := json.Unmarshal(r.Value, &p)
	return p, err
}

// paymentID is the dedup key. The record key would not do, because an account has many payments.
func paymentID(_ context.Context, r *kgo.Record) (dedup.Key, error) {
	p, err := decode(r)
	return dedup.Key(p.ID), err
}

// validate returns the payment in r. Its errors are permanent, because a retry would see the same record.
func validate(r consumer.Record) (payment, error) {
	p, err := decode(r.Record)
	if err == nil && (p.Account == "" || p.Cents <= 0) {
		err = errInvalid
	}
	return p, consumer.Permanent(err)
}

func book(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
	p, err := validate(r)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, "INSERT INTO ledger (id, account, cents) VALUES ($1, $2, $3)", p.ID, p.Account, p.Cents)
	return err
}

// bookBatch fails as a whole. The consumer then finds the record that is at fault, and books the others.
func bookBatch(ctx context.Context, tx postgres.Tx, records []consumer.Record) error {
	var ids, accounts []string
	var cents []int64
	for _, r := range records {
		p, err := validate(r)
		if err != nil {
			return err
		}
		ids = append(ids, p.ID)
		accounts = append(accounts, p.Account)
		cents = append(cents, p.Cents)
	}
	_, err := tx.Exec(ctx, `INSERT INTO ledger (id, account, cents)
		SELECT id, account, cents
		FROM unnest($1::text[], $2::text[], $3::bigint[]) WITH ORDINALITY AS batch (id, account, cents, position)
		ORDER BY position`, ids, accounts, cents)
	return err
}

func main() {
	flag.Parse()
	if err := run(time.Minute, consumer.Run); err != nil {
		log.Fatal(err)
	}
}

// run consumes until the process is interrupted. The lease is how long a member that hangs can hold up a payment.
// The crash test replaces consume, to shorten the client's timeouts and to play a bad release.
func run(lease time.Duration, consume func(context.Context, consumer.Config, ...kgo.Opt) error) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	poolConfig, err := pgxpool.ParseConfig(*databaseURL)
	if err != nil {
		return err
	}
	// Each thread needs a connection for its transaction, and the consumer keeps one free for other queries.
	poolConfig.MaxConns = max(poolConfig.MaxConns, int32(*concurrency)+1)
	pool, err := pgxpool.NewWithConfig(ctx, poolConfig)
	if err != nil {
		return err
	}
	defer pool.Close()

	// Without a TTL, a payment ID is remembered for ever.
	store, err := postgres.New(pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: lease}})
	if err != nil {
		return err
	}
	if err := store.Migrate(ctx); err != nil {
		return err
	}
	if _, err := pool.Exec(ctx, createLedger); err != nil {
		return err
	}

	hook, err := serveMetrics(*metricsAddress)
	if err != nil {
		return err
	}
	handler := consumer.ExactlyOnce(store, book)
	if *batch != 0 {
		handler = consumer.ExactlyOnceBatch(store, *batch, bookBatch)
	}
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(*brokers, ",")...)}
	if *instance != "" {
		options = append(options, kgo.InstanceID(*instance))
	}
	return consume(ctx, consumer.Config{
		Group:           *group,
		Topics:          []string{*topic},
		DeadLetterTopic: *topic + ".dlt",
		DedupKey:        paymentID,
		Handler:         handler,
		Concurrency:     *concurrency,
		Hook:            hook,
		OnAssignment:    func(_ map[string][]int32, isReady bool) { ready.Store(isReady) },
		Classifier:      deadletter.Classifier{{Err: errInvalid, Class: deadletter.Rejected}},
	}, options...)
}
