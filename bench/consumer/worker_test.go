package consumer

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/memory"
)

// passAudit does for the first partitions of the topic "" what an audit and a commit would do with a broker.
func (c *consumer) passAudit(tb testing.TB, partitions int32) {
	c.auditor = newAuditor(c.Handler.store)
	scope, err := coverage.Read(tb.Context(), c.auditor.notebook, "", c.Scope)
	assert.NilError(tb, err)
	scope.Topics[""] = coverage.Topic{Started: scope.Now(), Untagged: true}
	c.auditor.view.Store(&view{Scope: scope, valid: true})
	for partition := range partitions {
		c.scheduler.assign(topicPartition{partition: partition}).assignment.admitted.Store(true)
	}
}

// BenchmarkRecord takes new records from a fetch to the offset to commit: through the scheduler, a claim in memory and an
// empty handler. One operation is one record.
func BenchmarkRecord(b *testing.B) {
	for _, threads := range []int{0, 64} {
		b.Run(fmt.Sprint("threads=", threads), func(b *testing.B) {
			store, err := memory.New(memory.Options{Lifetimes: dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}})
			assert.NilError(b, err)
			var handled atomic.Int64
			c, err := newConsumer(b.Context(), Config{
				Group: "billing", Topics: []string{"orders"}, DeadLetterTopic: "orders.dlq", Concurrency: threads,
				DedupKey: func(_ context.Context, r *kgo.Record) (dedup.Key, error) { return r.Value[:8], nil },
				Handler: AtLeastOnce(store, dedup.FailClosed, func(context.Context, Record) error {
					handled.Add(1)
					return nil
				}),
			}, nil)
			assert.NilError(b, err)
			c.client.Close()
			c.scheduler.source = new(fakeSource)
			c.passAudit(b, 1)

			fetch := make([]*kgo.Record, 500)
			for i := range fetch {
				fetch[i] = &kgo.Record{Key: fmt.Append(nil, "user-", i%100), Value: make([]byte, 200)}
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			b.ReportAllocs()
			b.ResetTimer()
			for offset := 0; offset < b.N; offset += len(fetch) {
				fetch = fetch[:min(len(fetch), b.N-offset)]
				for i, r := range fetch {
					r.Offset = int64(offset + i)
					binary.BigEndian.PutUint64(r.Value, uint64(r.Offset))
				}
				c.scheduler.add(fetch)
				c.scheduler.running.Wait()
			}
			b.StopTimer()
			runtime.ReadMemStats(&after)
			// The mean is close to a whole number, so the rounding down of package testing would differ from run to run.
			b.ReportMetric(math.Round(float64(after.Mallocs-before.Mallocs)/float64(b.N)), "allocs/op")
			assert.Equal(b, handled.Load(), int64(b.N))
			assert.Equal(b, c.scheduler.position(), int64(b.N))
		})
	}
}
