package sim_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// The benchmarks use Zipf-distributed keys with exponent 1.
const (
	benchKeys       = 1_000_000
	benchPartitions = 64
	benchRate       = 100_000 // records/s
)

func benchRouter(b *testing.B, keys *partition.KeyTable, strategy string) partition.Router {
	java, err := partition.Lookup("java")
	if err != nil {
		b.Fatal(err)
	}
	builder := partition.NewMapping(java, partition.StickyPerBytes())
	hot := map[string]int{"salted-1": 1, "salted-10": 10}[strategy]
	switch {
	case hot > 0:
		rates := hotkeys.Rates{Base: make([]float64, keys.Len())}
		for i := range rates.Base {
			rates.Base[i] = 1 / float64(i+1)
		}
		top, err := hotkeys.Top(rates, hot)
		if err != nil {
			b.Fatal(err)
		}
		builder = salting.Salted{Hot: top, Salts: 8}.Builder(builder)
	case strategy == "two-choices":
		builder = salting.TwoChoices{Client: java, Unkeyed: partition.StickyPerBytes()}.Builder()
	}
	r, err := builder(keys, benchPartitions)
	if err != nil {
		b.Fatal(err)
	}
	return r
}

func benchStream(b *testing.B) *workload.Stream {
	traffic := workload.Traffic{
		Duration: 100 * time.Hour, Rate: benchRate,
		Users: workload.Population{Count: benchKeys, Distribution: workload.Zipf{S: 1}},
	}
	stream, err := traffic.Open(1)
	if err != nil {
		b.Fatal(err)
	}
	return stream
}

func BenchmarkEvents(b *testing.B) {
	stream := benchStream(b)
	for _, c := range []struct {
		strategy string
		rate     float64 // records/s per server, high enough to avoid overload
	}{{"plain", 10_000}, {"salted-1", 6_000}, {"salted-10", 4_000}, {"two-choices", 4_000}} {
		for _, d := range []struct {
			name string
			sim.Distribution
		}{{"constant", sim.Constant}, {"exponential", sim.Exponential}} {
			b.Run(c.strategy+"/"+d.name, func(b *testing.B) {
				router := benchRouter(b, stream.Keys(), c.strategy)
				benchEvents(b, stream, router, sim.Service{Distribution: d.Distribution, Rate: c.rate})
			})
		}
	}
}

// BenchmarkMemory reports live heap per key. B/key-known covers the workload, which strategies
// share. B/key covers one strategy's router, simulator and collectors.
func BenchmarkMemory(b *testing.B) {
	for _, strategy := range []string{"plain", "two-choices"} {
		b.Run(strategy, func(b *testing.B) {
			for b.Loop() {
				before := liveHeap()
				stream := benchStream(b)
				known := liveHeap()
				router := benchRouter(b, stream.Keys(), strategy)
				push, order := startEvents(b, stream, router, sim.Service{Rate: 10_000})
				for range 500 {
					push()
				}
				all := liveHeap()
				runtime.KeepAlive([]any{stream, router, push, order})
				b.ReportMetric((known-before)/benchKeys, "B/key-known")
				b.ReportMetric((all-known)/benchKeys, "B/key")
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
	b *testing.B, stream *workload.Stream, router partition.Router, service sim.Service,
) (push func() int, order *metrics.Order) {
	stream, err := stream.From(0)
	if err != nil {
		b.Fatal(err)
	}
	config := sim.Config{
		Layout: partition.Layout{{Partitions: benchPartitions}}, Members: benchPartitions,
		Service: service, Seed: 1, Duration: stream.Duration(),
	}
	split := func(k int) bool { return partition.SplitsKey(router, k) }
	order = metrics.NewOrder(benchKeys, benchPartitions, split)
	latency := metrics.NewLatency(0)
	loads := metrics.NewLoads(config.SlotStartTimes(), 10_000_000_000)
	lag := metrics.NewLag(benchPartitions, metrics.LagStep(1000_000_000_000), stream.Duration())
	s, err := sim.New(config, order, latency, loads, lag)
	if err != nil {
		b.Fatal(err)
	}
	var batch partition.Batch
	slots := make([]int32, workload.DefaultBatchSize)
	return func() int {
		stream.Next(&batch)
		router.Route(&batch, slots[:batch.Len()])
		s.Push(&batch, slots[:batch.Len()])
		return batch.Len()
	}, order
}

func benchEvents(b *testing.B, stream *workload.Stream, router partition.Router, service sim.Service) {
	push, order := startEvents(b, stream, router, service)
	for range 500 {
		push()
	}
	b.ReportAllocs()
	records, before := 0, cpuTime()
	for b.Loop() {
		records += push()
	}
	used := cpuTime() - before
	if used <= 0 {
		used = b.Elapsed()
	}
	b.ReportMetric(float64(records)/used.Seconds()/1e6, "Mevents/cpu-s")
	b.ReportMetric(float64(used.Nanoseconds())/float64(records), "cpu-ns/event")
	b.ReportMetric(order.ReorderedShare(), "reordered")
}
