package dedup_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition"
)

var scenarioFlag = flag.String("scenario", "",
	"scenario file or embedded name whose hottest partition sizes BenchmarkClaim")

// A partitionCounter wraps key hashing and counts records per partition.
type partitionCounter struct{ counts []atomic.Int64 }

func (c *partitionCounter) Builder(s strategy.StreamInfo) (partition.Builder, error) {
	plain := s.ClientBuilder()
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		router, err := plain(keys, partitions)
		if err != nil {
			return nil, err
		}
		if c.counts == nil { // count only the initial partitions
			c.counts = make([]atomic.Int64, partitions)
		}
		return counting{router, c}, nil
	}, nil
}

type counting struct {
	partition.Router
	*partitionCounter
}

func (c counting) Route(b *partition.Batch, slots []int32) {
	c.Router.Route(b, slots)
	for _, s := range slots {
		if s >= 0 && int(s) < len(c.counts) {
			c.counts[s].Add(1)
		}
	}
}

// hottest returns a scenario's hottest partition and its mean records per second.
func hottest(tb testing.TB, name string) (hottest int, rate float64, duration time.Duration) {
	var content io.Reader
	var err error
	if f, fileErr := os.Open(name); fileErr == nil {
		defer f.Close()
		content = f
	} else if content, name, err = scenario.OpenExample(strings.TrimPrefix(name, scenario.ExamplePrefix)); err != nil {
		tb.Fatalf("%v; %v", fileErr, err)
	}
	scenario, err := scenario.Read(content, name, scenario.Options{Strategies: []string{"key-hash"}})
	if err != nil {
		tb.Fatal(err)
	}
	counter := new(partitionCounter)
	if err := scenario.AddStrategy("counted", counter); err != nil {
		tb.Fatal(err)
	}
	if _, err := bench.Run(context.Background(), scenario, bench.RunOptions{}); err != nil {
		tb.Fatal(err)
	}
	counts := make([]int64, len(counter.counts))
	for i := range counts {
		counts[i] = counter.counts[i].Load()
		if counts[i] > counts[hottest] {
			hottest = i
		}
	}
	duration = time.Duration(scenario.Workload.Duration)
	return hottest, float64(slices.Max(counts)) / duration.Seconds(), duration
}

// benchmarkScenario claims as many IDs as the scenario's hottest partition receives, with 10%
// redeliveries. The metric named "carries" is the number of such partitions that one core could
// serve.
func benchmarkScenario(b *testing.B) {
	at, rate, duration := hottest(b, *scenarioFlag)
	b.Logf("%s: partition %d is the hottest with %.0f records/s", *scenarioFlag, at, rate)
	for _, of := range subjects {
		if !of.durable {
			of.n = max(10_000, int(rate*duration.Seconds()*0.9))
		}
		for _, batch := range append([]int{1}, of.batches...) {
			var p *driver
			var perEntry float64
			b.Run(fmt.Sprintf("store=%s/n=%d/dup=10/keys=uniform/batch=%d/partition=%d", of.name, of.n, batch, at),
				func(b *testing.B) {
					if p == nil || of.durable {
						p, perEntry = of.ready(b, 10, false, batch)
						p.consumers = 1
					}
					timeClaims(b, p, b.N)
					if !of.durable {
						b.ReportMetric(perEntry, "B/entry")
					}
					claims := float64(b.N) / b.Elapsed().Seconds()
					b.ReportMetric(rate, "arrivals/s")
					b.ReportMetric(claims/rate, "carries")
				})
		}
	}
}

func TestHottestPartition(t *testing.T) {
	at, rate, duration := hottest(t, "quiet-baseline")
	// 20,000 records/s on 12 partitions, and an imbalance of 1.2 at most.
	if at < 0 || at > 11 || rate < 20000/12. || rate > 1.2*20000/12 || duration != 30*time.Second {
		t.Errorf("partition %d with %.0f records/s in %s", at, rate, duration)
	}
}
