// Payments books each payment exactly once, by writing the ledger row and the dedup row in one transaction.
// It reads records such as {"id":"p1","cents":250} from the topic payments, and needs the topic payments.dlt.
//
//	go run -C bench/consumer/examples/payments . -brokers localhost:9092 -postgres postgres://localhost/shop
package main

import (
	"cmp"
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
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/postgres"
)

type payment struct {
	ID    string `json:"id"`
	Cents int64  `json:"cents"`
}

var errAmount = errors.New("the amount is not positive")

func key(r *kgo.Record) (dedup.Key, error) {
	var p payment
	err := json.Unmarshal(r.Value, &p)
	return dedup.Key(p.ID), err
}

func book(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
	var p payment
	if err := json.Unmarshal(r.Value, &p); err != nil || p.Cents <= 0 {
		return consumer.Permanent(cmp.Or(err, errAmount))
	}
	_, err := tx.Exec(ctx, "INSERT INTO ledger (id, cents) VALUES ($1, $2)", p.ID, p.Cents)
	return err
}

func main() {
	brokers := flag.String("brokers", "localhost:9092", "comma-separated broker `addresses`")
	url := flag.String("postgres", "postgres://localhost", "`URL` of the database")
	instance := flag.String("instance", "", "static member `ID`, which lets a restart skip the rebalance")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	pool := must(pgxpool.New(ctx, *url))
	defer pool.Close()
	// Without a TTL, a payment ID is remembered for ever.
	store := must(postgres.New(pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute}}))
	must(0, store.Migrate(ctx))
	must(pool.Exec(ctx, "CREATE TABLE IF NOT EXISTS ledger (id text NOT NULL, cents bigint NOT NULL)"))

	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(*brokers, ",")...), kgo.AutoCommitInterval(time.Second / 4)}
	if *instance != "" {
		options = append(options, kgo.InstanceID(*instance))
	}
	must(0, consumer.Run(ctx, consumer.Config{
		Group: "ledger", Topics: []string{"payments"}, DeadLetterTopic: "payments.dlt",
		DedupKey: key, Handler: consumer.ExactlyOnce(store, book),
		Classifier: deadletter.Classifier{{Err: errAmount, Class: deadletter.Rejected}},
	}, options...))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
