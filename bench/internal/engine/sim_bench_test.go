package engine_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// The benchmarks use Zipf-distributed keys with exponent 1.
const (
	benchPartitions = 64
	benchRate       = 100_000 // records/s
)

func benchRouter(b *testing.B, keys *keytable.Table, strategy string) routers.Router {
	java, err := partition.Lookup("java")
	if err != nil {
		b.Fatal(err)
	}
	builder := routers.NewMapping(java, routers.DefaultUnkeyed(java))
	switch strategy {
	case "salted":
		rates := hotkeys.Rates{Base: make([]float64, keys.Len())}
		for i := range rates.Base {
			rates.Base[i] = 1 / float64(i+1)
		}
		top, err := hotkeys.Top(rates, 10)
		if err != nil {
			b.Fatal(err)
		}
		builder = salting.Salted{Hot: top, Salts: 8}.Builder(builder)
	case "two-choices":
		builder = salting.TwoChoices{Client: java, Unkeyed: routers.DefaultUnkeyed(java)}.Builder()
	}
	r, err := builder(keys, benchPartitions)
	if err != nil {
		b.Fatal(err)
	}
	return r
}

func benchStream(b *testing.B, keys int) *traffic.Stream {
	traffic := traffic.Traffic{
		Duration: 100 * time.Hour, Rate: benchRate,
		Users: traffic.Population{Count: keys, Distribution: traffic.Zipf{S: 1}},
	}
	stream, err := traffic.Open(1)
	if err != nil {
		b.Fatal(err)
	}
	return stream
}

// BenchmarkEvents generates, routes, simulates and measures the records of 100,000 keys. One operation is one batch.
func BenchmarkEvents(b *testing.B) {
	const ms = int64(time.Millisecond)
	javaDefaults := &sim.Kafka{
		Delay: ms / 2, Linger: 5 * ms, BatchBytes: 16 << 10, ProducerMetadataAge: 300_000 * ms,
		ConsumerMetadataAge: 300_000 * ms, MaxPollRecords: 500, MaxPollInterval: 300_000 * ms,
		PartitionFetchBytes: 1 << 20, FetchBytes: 50 << 20, FetchMinBytes: 1, FetchWait: 500 * ms,
		CommitInterval: 5000 * ms, Heartbeat: 3000 * ms, RecordLocks: 2000, LockDuration: 30_000 * ms,
	}
	for _, c := range []struct {
		model, strategy string
		kafka           *sim.Kafka
	}{
		{"fifo", "key-hash", nil}, {"fifo", "salted", nil}, {"fifo", "two-choices", nil},
		{"kafka", "key-hash", javaDefaults},
	} {
		b.Run("model="+c.model+"/strategy="+c.strategy, func(b *testing.B) {
			stream := benchStream(b, 100_000)
			push, _ := startEvents(b, stream, benchRouter(b, stream.Keys(), c.strategy), c.kafka)
			for range 600 { // Buffers grow during the first batches, which would make allocs/op depend on the iterations.
				push()
			}
			b.ReportAllocs()
			records := 0
			for b.Loop() {
				records += push()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(records), "ns/record")
		})
	}
}

// BenchmarkMemory reports live heap per key. B/key-known covers the workload, which strategies
// share. B/key covers one strategy's router, simulator and collectors.
func BenchmarkMemory(b *testing.B) {
	const keys = 1_000_000
	for _, strategy := range []string{"key-hash", "two-choices"} {
		b.Run("strategy="+strategy, func(b *testing.B) {
			for b.Loop() {
				before := liveHeap()
				stream := benchStream(b, keys)
				known := liveHeap()
				router := benchRouter(b, stream.Keys(), strategy)
				push, order := startEvents(b, stream, router, nil)
				for range 500 {
					push()
				}
				all := liveHeap()
				runtime.KeepAlive([]any{stream, router, push, order})
				b.ReportMetric((known-before)/keys, "B/key-known")
				b.ReportMetric((all-known)/keys, "B/key")
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

func liveHeap() float64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// startEvents sets up a run. push simulates the next batch and returns its length.
func startEvents(
	b *testing.B, stream *traffic.Stream, router routers.Router, kafka *sim.Kafka,
) (push func() int, order *collect.Order) {
	config := engine.Config{
		Layout: routers.Layout{{Partitions: benchPartitions}}, Members: benchPartitions,
		Service: sim.Service{Distribution: sim.Exponential, Rate: 15_000}, // No consumer is overloaded.
		Kafka:   kafka, Seed: 1, Duration: stream.Duration(),
	}
	split := func(k int) bool { return routers.SplitsKey(router, k) }
	order = collect.NewOrder(stream.Keys().Len(), benchPartitions, split)
	latency := collect.NewLatency(0)
	loads := collect.NewLoads(config.Layout.Slots())
	lag := collect.NewLag(benchPartitions, collect.LagStep(1000_000_000_000), stream.Duration())
	s, err := engine.New(config, order, latency, loads, lag)
	if err != nil {
		b.Fatal(err)
	}
	var batch routers.Batch
	slots := make([]int32, traffic.DefaultBatchSize)
	return func() int {
		stream.Next(&batch)
		router.Route(&batch, slots[:batch.Len()])
		s.Push(&batch, slots[:batch.Len()])
		return batch.Len()
	}, order
}
