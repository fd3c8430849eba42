// Mailer posts each record of the topic emails to a mail service, with Redis in front of Postgres as its dedup store.
// The guide "consume" explains this program.
//
//	KAFKA=localhost:9092 POSTGRES=postgres://localhost/shop REDIS=redis://localhost:6379 MAIL_API=http://localhost:8080 \
//		go run ./bench/consumer/examples/mailer
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
	"github.com/keyspread/keyspread/bench/dedup/redis"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	pool, err := pgxpool.New(ctx, os.Getenv("POSTGRES"))
	check(err)
	store, err := postgres.New(pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute}})
	check(err)
	check(store.Migrate(ctx))

	client, err := redis.Dial(os.Getenv("REDIS"))
	check(err)
	cache, err := redis.New(client, redis.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}})
	check(err)
	tiers, err := dedup.NewTwoTier(cache, store, dedup.TwoTierOptions{HotTimeout: 100 * time.Millisecond})
	check(err)
	check(consumer.Run(ctx, consumer.Config{
		Group: "mailer", Topics: []string{"emails"}, DeadLetterTopic: "emails.dlt",
		DedupKey:    eventID,
		Handler:     consumer.AtLeastOnce(tiers, dedup.FailClosed, send),
		Concurrency: 8,
	}, kgo.SeedBrokers(os.Getenv("KAFKA"))))
}

func send(ctx context.Context, r consumer.Record) error {
	request, err := http.NewRequestWithContext(ctx, "POST", os.Getenv("MAIL_API"), bytes.NewReader(r.Value))
	if err != nil {
		return err
	}
	response, err := http.DefaultTransport.RoundTrip(request)
	if err != nil {
		return consumer.Temporary(err)
	}
	defer response.Body.Close()
	answer := errors.New(response.Status)
	switch code := response.StatusCode; {
	case code < 300:
		return nil
	case code >= 500, code == http.StatusUnauthorized, code == http.StatusTooManyRequests:
		return consumer.Temporary(answer)
	default:
		return consumer.Permanent(answer)
	}
}

func eventID(_ context.Context, r *kgo.Record) (dedup.Key, error) {
	var event struct{ ID string }
	err := json.Unmarshal(r.Value, &event)
	return dedup.Key(event.ID), err
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
