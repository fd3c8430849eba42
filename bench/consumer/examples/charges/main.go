// Charges posts each record of the topic charges to a bank, and never twice. The guide "consume" explains this program.
//
//	KAFKA=localhost:9092 POSTGRES=postgres://localhost/shop BANK=http://localhost:8080 go run ./bench/consumer/examples/charges
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"net/http/httptrace"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
)

var errDeclined = errors.New("the card was declined")

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	pool, err := pgxpool.New(ctx, os.Getenv("POSTGRES"))
	check(err)
	store, err := postgres.New(pool, postgres.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute}})
	check(err)
	check(store.Migrate(ctx))

	check(consumer.Run(ctx, consumer.Config{
		Group: "charger", Topics: []string{"charges"}, DeadLetterTopic: "charges.dlt",
		DedupKey:    eventID,
		Handler:     consumer.AtMostOnce(store, charge),
		Concurrency: 8, // Each record key stays in order.
		Classifier:  deadletter.Classifier{{Err: errDeclined, Class: deadletter.Rejected}},
	}, kgo.SeedBrokers(os.Getenv("KAFKA"))))
}

func eventID(_ context.Context, r *kgo.Record) (dedup.Key, error) {
	var event struct{ ID string }
	err := json.Unmarshal(r.Value, &event)
	return dedup.Key(event.ID), err
}

func charge(ctx context.Context, r consumer.Record) error {
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	request, err := http.NewRequestWithContext(ctx, "POST", os.Getenv("BANK"), bytes.NewReader(r.Value))
	if err != nil {
		return consumer.NotApplied(err)
	}
	response, err := http.DefaultTransport.RoundTrip(request) // follows no redirect
	if err != nil && !connected.Load() {
		return consumer.Temporary(consumer.NotApplied(err)) // Nothing was sent.
	}
	if err != nil {
		return err // The card may have been charged.
	}
	defer response.Body.Close()
	switch answer := errors.New(response.Status); response.StatusCode {
	case http.StatusOK, http.StatusCreated:
		return nil
	case http.StatusUnauthorized, http.StatusTooManyRequests: // Add 503 only if your bank promises no charge.
		return consumer.Temporary(consumer.NotApplied(answer))
	case http.StatusPaymentRequired:
		return consumer.Permanent(consumer.NotApplied(errDeclined))
	default:
		return answer
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
