package redis_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/redis"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// lifetimes is long enough that nothing expires during a test.
var lifetimes = dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}

func dial(t testing.TB, url string) rueidis.Client {
	t.Helper()
	client, err := redis.Dial(url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func newStore(t testing.TB, client rueidis.Client, lifetimes dedup.Lifetimes) *redis.Store {
	t.Helper()
	store, err := redis.New(client, redis.Options{Lifetimes: lifetimes})
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func open(t testing.TB, lifetimes dedup.Lifetimes) (*redis.Store, rueidis.Client) {
	t.Helper()
	client := dial(t, servertest.Redis(t))
	return newStore(t, client, lifetimes), client
}

func key(i int) dedup.Key { return fmt.Appendf(nil, "payment-%06d", i) }

func claim(t testing.TB, store dedup.Store, key dedup.Key, want dedup.Outcome) dedup.Claim {
	t.Helper()
	c, err := store.Claim(context.Background(), key, 0)
	if err != nil {
		t.Fatal(err)
	}
	if c.Outcome != want {
		t.Fatalf("claim of %q: %s, want %s", key, c.Outcome, want)
	}
	return c
}

func complete(t testing.TB, store dedup.Store, key dedup.Key, token dedup.Token, result string) {
	t.Helper()
	if err := store.Complete(context.Background(), key, token, []byte(result), 0); err != nil {
		t.Fatal(err)
	}
}

func do(t testing.TB, client rueidis.Client, words ...string) rueidis.RedisResult {
	t.Helper()
	reply := client.Do(context.Background(), client.B().Arbitrary(words...).Build())
	if err := reply.Error(); err != nil && !rueidis.IsRedisNil(err) {
		t.Fatalf("%s: %v", strings.Join(words, " "), err)
	}
	return reply
}

// info returns a numeric field of INFO.
func info(t testing.TB, client rueidis.Client, name string) int64 {
	t.Helper()
	text, err := do(t, client, "INFO", "everything").ToString()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(text) {
		if value, found := strings.CutPrefix(strings.TrimSpace(line), name+":"); found {
			n, err := strconv.ParseInt(value, 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
	}
	t.Fatalf("INFO has no field %s", name)
	return 0
}
