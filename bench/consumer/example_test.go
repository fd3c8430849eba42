package consumer_test

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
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
	store, err := memory.New(memory.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}})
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

// The row of the ledger and the ID of the payment commit in one transaction, so a crash cannot separate them.
func ExampleExactlyOnce() {
	var store *postgres.Store // from postgres.New
	handler := consumer.ExactlyOnce(store, func(ctx context.Context, tx postgres.Tx, r consumer.Record) error {
		_, err := tx.Exec(ctx, "INSERT INTO ledger (payment) VALUES ($1)", string(r.Value))
		return err
	})
	_ = consumer.Config{Handler: handler}
}
