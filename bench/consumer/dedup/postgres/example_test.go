package postgres_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/postgres"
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

// Effects in the same database commit with their claim.
func ExampleStore_Apply() {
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
	verdict, receipt, err := claims.Apply(ctx, dedup.Key("payment-1"), dedup.Now,
		func(ctx context.Context, tx pgx.Tx, _ dedup.Token) ([]byte, error) {
			_, err := tx.Exec(ctx, "INSERT INTO ledger (payment, cents) VALUES ($1, $2)", "payment-1", 1000)
			return []byte("receipt"), err
		})
	fmt.Println(verdict.Acknowledge(), receipt, err)
}
