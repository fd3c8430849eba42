package postgres_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/postgres"
)

// For external effects, use a guard and a timeout.
func Example() {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, "postgres://payments@db/payments?connect_timeout=2")
	if err != nil {
		log.Fatal(err)
	}
	defer pool.Close()
	claims, err := postgres.New(pool,
		postgres.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: 48 * time.Hour}})
	if err != nil {
		log.Fatal(err)
	}
	if err := claims.Migrate(ctx); err != nil { // once, or at each start
		log.Fatal(err)
	}
	store, err := dedup.WithTimeout(claims, time.Second)
	if err != nil {
		log.Fatal(err)
	}
	guard, err := dedup.NewGuard(store, dedup.FailClosed, dedup.Now)
	if err != nil {
		log.Fatal(err)
	}
	verdict, receipt, err := guard.Do(ctx, dedup.Key("payment-1"),
		func(ctx context.Context, token dedup.Token) ([]byte, error) {
			return []byte("receipt"), nil // call the payment provider here
		})
	fmt.Println(verdict, receipt, err)

	if _, err := claims.Sweep(ctx, dedup.Now()); err != nil { // run this periodically
		log.Fatal(err)
	}
}

// Effects in the same database commit with their claims.
func ExampleStore_Transact() {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, "postgres://payments@db/payments")
	if err != nil {
		log.Fatal(err)
	}
	defer pool.Close()
	claims, err := postgres.New(pool,
		postgres.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: 48 * time.Hour}})
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	payments := []string{"payment-1", "payment-2", "payment-1"}
	var keys []dedup.Key
	for _, payment := range payments {
		keys = append(keys, dedup.Key(payment))
	}
	err = claims.Transact(ctx, keys, dedup.Now(), func(tx postgres.Tx, fresh []int) error {
		var batch pgx.Batch
		for _, i := range fresh { // 0 and 1, unless they were booked before
			batch.Queue("INSERT INTO ledger (payment) VALUES ($1)", payments[i])
		}
		return tx.SendBatch(ctx, &batch).Close()
	})
	if err != nil {
		log.Fatal(err)
	}
}
