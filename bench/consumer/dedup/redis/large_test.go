//go:build large

package redis_test

import (
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/storetest"
	"github.com/keyspread/keyspread/bench/servertest"
)

func BenchmarkRedisStore(b *testing.B) {
	storetest.Benchmark(b, storetest.Subject{
		Open: func(t testing.TB, l dedup.Lifetimes) dedup.Store {
			return newStore(t, dial(t, servertest.Redis(t)), l)
		},
		OwnClock: true,
	})
}
