// Previous is the service that upgrade_test.go upgrades. The test builds it with an old revision of this module, so it
// can use only the API of that revision. Its effects are rows of the table effects.
//
//	previous BROKER DSN HANDLER GROUP PREFIX INSTANCE
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
)

func main() {
	broker, dsn, handler, group, prefix, instance := os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5], os.Args[6]
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	pool, err := pgxpool.New(ctx, dsn)
	check(err)
	store, err := postgres.New(pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: time.Hour, TTL: 24 * time.Hour}})
	check(err)
	check(store.Migrate(ctx))

	const insert = "INSERT INTO effects (id, instance) VALUES ($1, $2)"
	effectOf := func(r consumer.Record) string { return prefix + strings.TrimPrefix(string(r.DedupKey), "private-") }
	call := func(ctx context.Context, r consumer.Record) error {
		_, err := pool.Exec(ctx, insert, effectOf(r), instance)
		return err
	}
	handlers := map[string]consumer.Handler{
		"AtLeastOnce": consumer.AtLeastOnce(store, dedup.FailClosed, call),
		"AtMostOnce":  consumer.AtMostOnce(store, call),
		"ExactlyOnce": consumer.ExactlyOnce(store, func(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
			_, err := tx.Exec(ctx, insert, effectOf(r), instance)
			return err
		}),
	}
	check(consumer.Run(ctx, consumer.Config{
		Group: group, Topics: []string{"emails"}, DeadLetterTopic: "emails.dlt", Handler: handlers[handler],
		DedupKey: func(_ context.Context, r *kgo.Record) (dedup.Key, error) { return r.Headers[0].Value, nil },
		Attempts: 1, MinBackoff: time.Millisecond, MaxBackoff: 10 * time.Millisecond, GracePeriod: time.Hour,
	}, kgo.SeedBrokers(broker), kgo.AutoCommitInterval(100*time.Millisecond), kgo.HeartbeatInterval(100*time.Millisecond)))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
