package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

const benchPartitions = 6

func BenchmarkRun(b *testing.B) { benchmarkRun(b, newCluster(b, benchPartitions), 200_000) }

// benchmarkRun alternates between a bare franz-go group consumer and Run with the in-memory store. Both read
// the same uncompressed records of 1 kB with distinct keys, and only count them. The time runs from the
// first record to the last, so it excludes joining the group. The target for the ratio is at least 0.5.
func benchmarkRun(b *testing.B, c *cluster, records int64) {
	value := make([]byte, 1000)
	rand.NewChaCha8([32]byte{}).Read(value)
	for i := range records {
		c.client.Produce(b.Context(),
			&kgo.Record{Topic: topic, Partition: int32(i % benchPartitions), Key: key(fmt.Sprint(i)), Value: value},
			func(_ *kgo.Record, err error) { assert.Check(b, err) })
	}
	assert.NilError(b, c.client.Flush(b.Context()))

	groups := 0
	measure := func(consume func(ctx context.Context, group string, handle handleFunc)) (took time.Duration) {
		ctx, stop := context.WithCancel(b.Context())
		defer stop()
		var count atomic.Int64
		var began time.Time
		groups++
		runtime.GC()
		consume(ctx, fmt.Sprint("group", groups), func(context.Context, *kgo.Record) error {
			switch count.Add(1) {
			case 1:
				began = time.Now()
			case records:
				took = time.Since(began)
				stop()
			}
			return nil
		})
		return took
	}
	bare := func(ctx context.Context, group string, handle handleFunc) {
		client, err := kgo.NewClient(c.seeds, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic))
		assert.NilError(b, err)
		defer client.Close()
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { handle(ctx, r) })
		}
	}
	loop := func(ctx context.Context, group string, handle handleFunc) {
		config := c.config(consumer.AtLeastOnce(newTable(b), dedup.FailClosed, handle))
		config.Group = group
		assert.NilError(b, consumer.Run(ctx, config, c.seeds))
	}
	measure(bare) // warms up the broker
	var bareTime, loopTime time.Duration
	for b.Loop() {
		bareTime += measure(bare)
		loopTime += measure(loop)
	}
	total := float64(records) * float64(b.N)
	b.ReportMetric(total/bareTime.Seconds(), "bare-records/s")
	b.ReportMetric(total/loopTime.Seconds(), "records/s")
	b.ReportMetric(bareTime.Seconds()/loopTime.Seconds(), "ratio")
}
