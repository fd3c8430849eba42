package consumer_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/hot"
	"github.com/keyspread/keyspread/bench/consumer/dedup/postgres"
)

// The event "welcome" is in the topic twice, but is handled once. The consumer starts at the end of the topic, so the
// events are produced once it is ready.
func Example() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "emails", "emails.dlt"))
	if err != nil {
		panic(err)
	}
	defer cluster.Close()
	brokers := kgo.SeedBrokers(cluster.ListenAddrs()...)
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	producer, err := kgo.NewClient(brokers, kgo.DefaultProduceTopic("emails"))
	if err != nil {
		panic(err)
	}
	defer producer.Close()
	onAssignment := func(partitions map[string][]int32, ready bool) {
		if !ready {
			return // A service would now fail its readiness probe.
		}
		fmt.Println("ready with", partitions)
		for _, event := range []string{"welcome", "welcome", "goodbye"} {
			producer.Produce(ctx, kgo.StringRecord(event), nil)
		}
	}

	// This store is in memory. Those of packages postgres, redis and bolt survive a restart.
	store, err := hot.New(hot.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}})
	if err != nil {
		panic(err)
	}
	send := func(_ context.Context, r consumer.Record) error {
		fmt.Printf("sent %s\n", r.Value)
		if string(r.Value) == "goodbye" {
			stop()
		}
		return nil
	}
	err = consumer.Run(ctx, consumer.Config{
		Group:           "mailer",
		Topics:          []string{"emails"},
		DeadLetterTopic: "emails.dlt",
		DedupKey:        func(_ context.Context, r *kgo.Record) (dedup.Key, error) { return r.Value, nil },
		Handler:         consumer.AtLeastOnce(store, dedup.FailClosed, send),
		OnAssignment:    onAssignment,
	}, brokers, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))
	if err != nil {
		panic(err)
	}
	// Output:
	// ready with map[emails:[0]]
	// sent welcome
	// sent goodbye
}

// A handler for card charges marks the errors after which no money has moved.
func ExampleAtMostOnce() {
	errDeclined := errors.New("the card was declined")
	charge := func(ctx context.Context, r consumer.Record) error {
		request, err := http.NewRequestWithContext(ctx, "POST", "https://example.com/charges", bytes.NewReader(r.Value))
		if err != nil {
			return consumer.NotApplied(err)
		}
		response, err := http.DefaultClient.Do(request)
		if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" {
			return consumer.NotApplied(err) // The request was not sent, so it is retried.
		}
		if err != nil {
			return err // The outcome is unknown.
		}
		defer response.Body.Close()
		switch response.StatusCode {
		case http.StatusOK:
			return nil
		case http.StatusPaymentRequired:
			return consumer.Permanent(consumer.NotApplied(errDeclined)) // It is dead-lettered at once.
		}
		return fmt.Errorf("the provider answered %s", response.Status)
	}
	var store dedup.Store // from package postgres
	_ = consumer.Config{Handler: consumer.AtMostOnce(store, charge)}
}

// The row of the ledger and the ID of the payment commit in one transaction, so a crash cannot separate them.
func ExampleExactlyOnce() {
	ctx := context.Background()
	var pool *pgxpool.Pool // from pgxpool.New
	store, err := postgres.New(pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute}})
	if err != nil {
		log.Fatal(err)
	}
	if err := store.Migrate(ctx); err != nil {
		log.Fatal(err)
	}
	err = consumer.Run(ctx, consumer.Config{
		Group: "ledger", Topics: []string{"payments"}, DeadLetterTopic: "payments.dlt",
		DedupKey: func(_ context.Context, r *kgo.Record) (dedup.Key, error) {
			var payment struct{ ID string }
			err := json.Unmarshal(r.Value, &payment)
			return dedup.Key(payment.ID), err
		},
		Handler: consumer.ExactlyOnce(store, func(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
			_, err := tx.Exec(ctx, "INSERT INTO ledger (payment) VALUES ($1)", string(r.Value))
			return err
		}),
	}, kgo.SeedBrokers("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}
}
