package salting_test

import (
	"flag"
	"math"
	"runtime"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

var routeKeys = flag.Int("route-keys", 10_000, "distinct keys in BenchmarkRoute")

// BenchmarkRoute routes batches of 4096 records with keys of a Zipf
// distribution to 64 partitions, from five producers.
func BenchmarkRoute(b *testing.B) {
	const n, length, batches = 64, 4096, 16
	all := *routeKeys
	keys := users(b, all)
	rates := hotkeys.Rates{Base: make([]float64, all)}
	cdf, sum := make([]float64, all), 0.0
	for i := range cdf {
		rates.Base[i] = math.Pow(float64(i+1), -1)
		sum += rates.Base[i]
		cdf[i] = sum
	}
	var stream [batches]routers.Batch
	for k := range stream {
		s := &stream[k]
		s.First = k * length
		for i := range length {
			u := float64(routers.Draw(1, 2, 3, s.First+i)>>11) / (1 << 53) * sum
			s.Key = append(s.Key, int32(min(sort.SearchFloat64s(cdf, u), all-1)))
			s.Time = append(s.Time, int64(s.First+i)*1000)
			s.Source = append(s.Source, int32(i%5))
		}
	}
	hot, err := hotkeys.Top(rates, 100)
	if err != nil {
		b.Fatal(err)
	}
	java := plain(b, "java")
	detect := hotkeys.Threshold{Share: .001, Window: 1e8}
	heads := func(policy salting.HeadPolicy, rates []float64) routers.Builder {
		return salting.Heads{Client: client(b, "java"), Unkeyed: javaUnkeyed, Policy: policy,
			Rates: rates}.Builder()
	}
	slots := make([]int32, length)
	for _, row := range []struct {
		name    string
		builder routers.Builder
	}{
		{"plain", java},
		{"salted/random", salting.Salted{Hot: hot, Salts: 8}.Builder(java)},
		{"salted/round-robin", salting.Salted{Hot: hot, Salts: 8, Choose: salting.ByRoundRobin}.Builder(java)},
		{"salted/placed", salting.Salted{Hot: hot, Salts: 8, Place: salting.Chosen}.Builder(java)},
		{"isolated", salting.Isolated{Keys: salting.Table{on("user-0", 3), on("user-1", 9)}}.Builder(java)},
		{"isolated/topic", salting.SeparateTopic{Hot: hot, Partitions: 8}.Builder(java)},
		{"overflow", salting.Overflow{KeyRate: 700, PartitionRate: 17_000, Decay: time.Second}.Builder(java)},
		{"salted/detected", salting.Salted{Detect: detect, Salts: 8}.Builder(java)},
		{"isolated/detected", salting.SeparateTopic{Detect: detect, Partitions: 8}.Builder(java)},
		{"two-choices", salting.TwoChoices{Client: client(b, "java"), Unkeyed: javaUnkeyed}.Builder()},
		{"w-choices/known", heads(salting.WChoices, rates.Base)},
		{"w-choices/detected", heads(salting.WChoices, nil)},
		{"d-choices/known", heads(salting.DChoices, rates.Base)},
		{"d-choices/detected", heads(salting.DChoices, nil)},
		{"round-robin", routers.NewRoundRobin()},
		{"sticky", routers.NewSticky(javaUnkeyed)},
	} {
		b.Run(row.name, func(b *testing.B) {
			before := heap()
			r := build(b, row.builder, keys, n)
			bytes := float64(heap() - before)
			b.ReportAllocs()
			detects := strings.HasSuffix(row.name, "detected") || row.name == "overflow"
			routed := 0
			route := func() {
				batch := &stream[routed%batches]
				if detects { // A sliding window needs time to advance when the batches repeat.
					for j := range batch.Time {
						batch.Time[j] = int64(routed*length+j) * 1000
					}
				}
				r.Route(batch, slots)
				routed++
			}
			// A detector's tables grow until its window of 25 batches is full. That would make B/op depend on the iterations.
			for range 2 * batches {
				route()
			}
			for b.Loop() {
				route()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/length, "ns/record")
			b.ReportMetric(bytes/float64(all), "B/key")
			runtime.KeepAlive(r)
		})
	}
	runtime.KeepAlive(keys)
}

func heap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
