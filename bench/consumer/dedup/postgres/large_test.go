//go:build large

package postgres_test

import (
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/postgres"
	"github.com/keyspread/keyspread/bench/consumer/dedup/storetest"
	"github.com/keyspread/keyspread/bench/servertest"
)

func BenchmarkPostgresStore(b *testing.B) {
	storetest.Benchmark(b, storetest.Subject{
		Open: func(t testing.TB, l dedup.Lifetimes) dedup.Store {
			return newStore(t, openPool(t, servertest.Postgres(t)), postgres.Options{Lifetimes: l})
		},
	})
}
