package workload

import (
	"testing"
	"time"

	"fmt"

	"github.com/keyspread/keyspread/partition"
)

// BenchmarkStream generates records for a million Zipf-distributed users.
//
//	ns/record  Poisson arrivals and keys
//	x-alias    relative time for drawing users only
//	x-…        relative time with other arrivals or one more column
func BenchmarkStream(b *testing.B) {
	const records = 5 * DefaultBatchSize
	users := Population{1_000_000, Zipf{1.05}}
	weights, err := users.weights()
	if err != nil {
		b.Fatal(err)
	}
	alias, err := NewAlias(weights)
	if err != nil {
		b.Fatal(err)
	}
	keys := make([]int32, DefaultBatchSize)
	random := newPCG(1, 2, 3)
	shared := filler(aliasFiller{alias})
	variants := []variant{{}, {unit: "x-alias", pass: func() {
		for n := 0; n < records; n += len(keys) {
			aliasFiller{alias}.fill(keys, nil, random.Uint64(), 0)
		}
	}}}
	for _, c := range []struct {
		unit   string
		change func(*Traffic)
	}{
		{"", func(*Traffic) {}},
		// Cases with large tables run first, because they evict the alias table from the cache.
		{"x-sessions", func(t *Traffic) {
			t.Key, t.Sessions, t.Duration = BySession, Sessions{Duration: 10 * time.Minute}, time.Minute
		}},
		{"x-tenants", func(t *Traffic) { t.Tenants = Population{200, Zipf{1.2}} }},
		{"x-country", func(t *Traffic) { t.Groups, t.Key, t.Order = Population{30, nil}, ByGroup, ByUser }},
		{"x-bursts", func(t *Traffic) { t.Arrivals = Bursts{0.2, time.Second, false} }},
		{"x-diurnal", func(t *Traffic) { t.Arrivals = Diurnal{0.6, time.Hour, 0} }},
		{"x-hot", func(t *Traffic) { t.Hot = []HotKey{{"user-8831", 5000, 0, 0}} }},
		{"x-null", func(t *Traffic) { t.NullShare = 0.1 }},
		{"x-producers", func(t *Traffic) { t.Producers = 5 }},
		{"x-lognormal", func(t *Traffic) { t.Sizes = LogNormalSizes{Median: 800, Sigma: 1} }},
		{"x-quantiles", func(t *Traffic) { t.Sizes = Quantiles{{0, 100}, {0.5, 400}, {0.9, 1000}, {0.99, 20_000}, {1, 1 << 20}} }},
		{"x-constant", func(t *Traffic) { t.Arrivals = Constant{} }},
	} {
		t := Traffic{Rate: 50_000, Duration: time.Hour, Users: users}
		c.change(&t)
		s := openTraffic(b, t, uint64(len(variants))) // A new seed avoids users that are still cached.
		s.components[0].userFiller = shared           // Separate tables would compete for the cache.
		r := variant{unit: c.unit, pass: func() {
			var batch partition.Batch
			for n := 0; n < records; n += batch.Len() {
				if !s.Next(&batch) {
					s.slice = 0
				}
			}
		}}
		if c.unit == "" {
			variants[0] = r
		} else {
			variants = append(variants, r)
		}
	}
	compareVariants(b, records, "record", variants...)
}

func BenchmarkReplay(b *testing.B) {
	tracer := NewTraceBuilder()
	for i := range 1_000_000 {
		if _, err := tracer.Add(int64(i)*1e9, fmt.Append(nil, "user-", mix(uint64(i))%100_000), "", 0); err != nil {
			b.Fatal(err)
		}
	}
	trace, err := tracer.Build(false, false)
	if err != nil {
		b.Fatal(err)
	}
	s := openTraffic(b, Traffic{Replay: &Replay{Trace: trace, Speed: 10}}, 1)
	records := 0
	compareVariants(b, 100_000, "record", variant{pass: func() {
		var batch partition.Batch
		for n := 0; n < 100_000; n += batch.Len() {
			if !s.Next(&batch) {
				s.slice = 0
			}
			records += batch.Len()
		}
	}})
}
