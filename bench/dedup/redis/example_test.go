package redis_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/redis"
)

// Check the server's settings at startup, and set a timeout in case it hangs.
func Example() {
	ctx := context.Background()
	client, err := redis.Dial("redis://localhost:6379/0?dial_timeout=500ms&write_timeout=500ms")
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	claims, err := redis.New(client, redis.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: 24 * time.Hour}})
	if err != nil {
		log.Fatal(err)
	}
	risks, err := claims.Risks(ctx)
	if err != nil {
		log.Fatal(err)
	}
	for _, risk := range risks {
		log.Print(risk)
	}
	store, err := dedup.WithTimeout(claims, 200*time.Millisecond)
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
}
