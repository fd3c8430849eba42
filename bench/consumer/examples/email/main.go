// Email sends each e-mail once although its record is delivered twice, and dead-letters an invalid address.
// It runs on an in-process broker and a temporary file, so it needs nothing installed.
package main

import (
	"context"
	"encoding/json"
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
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/bolt"
	"github.com/keyspread/keyspread/bench/dedup/memory"
)

// The topic is keyed by user, so the ID of an e-mail is in the value.
type email struct {
	ID string `json:"id"`
	To string `json:"to"`
}

var errAddress = errors.New("invalid address")

func emailID(_ context.Context, r *kgo.Record) (dedup.Key, error) {
	var e email
	err := json.Unmarshal(r.Value, &e)
	return dedup.Key(e.ID), err
}

func send(_ context.Context, r consumer.Record) error {
	var e email
	if err := json.Unmarshal(r.Value, &e); err != nil {
		return consumer.Permanent(err)
	}
	if _, err := mail.ParseAddress(e.To); err != nil {
		return consumer.Permanent(errAddress)
	}
	log.Printf("sent %s", r.DedupKey) // Call the mail server here, with the context.
	return nil
}

// stopAt is a hook that ends the example after the record at an offset.
type stopAt struct {
	offset int64
	stop   func()
}

func (s stopAt) OnEvent(e consumer.Event) {
	if e.Kind == consumer.Processed && e.Record.Offset == s.offset {
		s.stop()
	}
}

func main() {
	ctx, stop := context.WithCancel(context.Background()) // A service uses signal.NotifyContext.
	defer stop()
	cluster := must(kfake.NewCluster(kfake.SeedTopics(1, "emails", "emails.dlt")))
	defer cluster.Close()
	brokers := kgo.SeedBrokers(cluster.ListenAddrs()...)
	producer := must(kgo.NewClient(brokers, kgo.DefaultProduceTopic("emails")))
	defer producer.Close()
	must(producer.ProduceSync(ctx,
		kgo.KeyStringRecord("user-1", `{"id":"receipt-1","to":"a@example.com"}`),
		kgo.KeyStringRecord("user-1", `{"id":"receipt-1","to":"a@example.com"}`),
		kgo.KeyStringRecord("user-2", `{"id":"receipt-2","to":"no address"}`),
		kgo.KeyStringRecord("user-1", `{"id":"receipt-3","to":"a@example.com"}`),
	).First())

	// Memory caches the file. Only one process can use the file. Several instances, or keyspread redrive run,
	// need Postgres or Redis instead.
	dir := must(os.MkdirTemp("", "email"))
	defer os.RemoveAll(dir)
	file := must(bolt.Open(filepath.Join(dir, "sent.db"),
		bolt.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: 7 * 24 * time.Hour}}))
	defer file.Close()
	cache := must(memory.New(memory.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}}))
	store := must(dedup.NewTwoTier(cache, file, dedup.TwoTierOptions{}))

	log.SetFlags(0)
	slog.SetLogLoggerLevel(slog.LevelDebug) // shows skipped duplicates
	must(0, consumer.Run(ctx, consumer.Config{
		Group: "mailer", Topics: []string{"emails"}, DeadLetterTopic: "emails.dlt",
		DedupKey:   emailID,
		Hook:       stopAt{3, stop},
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
