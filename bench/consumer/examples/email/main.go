// Email sends each e-mail once although its record is delivered twice, and dead-letters an invalid address.
// It runs on an in-process broker and a temporary file, so it needs nothing installed.
package main

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"net/mail"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/bolt"
	"github.com/keyspread/keyspread/bench/consumer/dedup/hot"
)

var errAddress = errors.New("invalid address")

func main() {
	ctx, stop := context.WithCancel(context.Background()) // A service uses signal.NotifyContext.
	defer stop()
	cluster := must(kfake.NewCluster(kfake.SeedTopics(1, "emails", "emails.dlt")))
	defer cluster.Close()
	brokers := kgo.SeedBrokers(cluster.ListenAddrs()...)
	producer := must(kgo.NewClient(brokers, kgo.DefaultProduceTopic("emails")))
	defer producer.Close()
	must(producer.ProduceSync(ctx,
		kgo.KeyStringRecord("order-1", "a@example.com"), kgo.KeyStringRecord("order-1", "a@example.com"),
		kgo.KeyStringRecord("order-2", "no address"), kgo.KeyStringRecord("order-3", "b@example.com"),
	).First())

	// Memory caches the file. Only one process can use the file, so several instances need Postgres instead.
	// A service also calls Sweep on both tiers periodically.
	dir := must(os.MkdirTemp("", "email"))
	defer os.RemoveAll(dir)
	file := must(bolt.Open(filepath.Join(dir, "sent.db"),
		bolt.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: 7 * 24 * time.Hour}}))
	defer file.Close()
	memory := must(hot.New(hot.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}}))
	store := must(dedup.NewTwoTier(memory, file, dedup.TwoTierOptions{
		Claims: dedup.ClaimsDurable, HotTTL: time.Hour,
	}))

	send := func(_ context.Context, r *kgo.Record) error {
		if _, err := mail.ParseAddress(string(r.Value)); err != nil {
			return consumer.Permanent(errAddress)
		}
		log.Printf("sent the receipt for %s", r.Key) // Call the mail server here, with a timeout.
		if string(r.Key) == "order-3" {
			stop()
		}
		return nil
	}
	log.SetFlags(0)
	slog.SetLogLoggerLevel(slog.LevelDebug) // shows skipped duplicates
	must(0, consumer.Run(ctx, consumer.Config{
		Group: "mailer", Topics: []string{"emails"}, DeadLetterTopic: "emails.dlt",
		Key:        func(r *kgo.Record) (dedup.Key, error) { return r.Key, nil },
		Handler:    consumer.AtLeastOnce(store, dedup.FailClosed, send),
		Classifier: deadletter.Classifier{{Err: errAddress, Class: deadletter.Rejected}},
	}, brokers))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
