//go:build kafka

package consumer_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/consumer/dedup/redis"
	"github.com/keyspread/keyspread/bench/internal/testserver"
	"github.com/keyspread/keyspread/bench/kafka/kafkatest"
)

func startKafka(tb testing.TB, partitions int) *cluster {
	kafka := kafkatest.Start(tb, kafkatest.Options{})
	kafka.CreateTopic(tb, topic, partitions, 1)
	kafka.CreateTopic(tb, deadLetterTopic, 1, 1)
	return connect(tb, kafka.Addr)
}

func BenchmarkKafkaRun(b *testing.B) { benchmarkRun(b, startKafka(b, benchPartitions), 1_000_000) }

// Redis is killed while the consumers are idle. A kill between a send and its completion would cause a
// duplicate, which is case 1 of the package documentation.
func TestKafkaRedisOutageAndRebalances(t *testing.T) {
	const partitions, step = 4, 500
	c := startKafka(t, partitions)
	server := testserver.NewRedis(t, "--appendonly", "yes")
	client, err := redis.Dial(server.Address() + "?dial_timeout=1m&write_timeout=1m")
	assert.NilError(t, err)
	t.Cleanup(client.Close)
	store, err := redis.New(client, redis.Options{Lifetimes: longLease})
	assert.NilError(t, err)

	var calls [2]atomic.Int32
	start := func(i int) func() {
		return c.start(c.config(atLeastOnce(store, func(ctx context.Context, r *kgo.Record) error {
			if idOf(r) == "poison" {
				return errBusy
			}
			calls[i].Add(1)
			return c.send(ctx, r)
		})))
	}
	// Each call starts with duplicates of the last 10% of the previous call.
	var n int
	var end int64
	produce := func(count int) {
		from := max(0, n-count/10)
		n += count
		end += int64(n - from)
		for p := range int32(partitions) {
			c.produce(p, numbered(p, from, n)...)
		}
	}
	awaitCommits := func() {
		for p := range int32(partitions) {
			c.awaitCommit(p, end)
		}
	}
	stopFirst := start(0)
	produce(step)
	c.awaitSent(1)
	start(1)
	c.await("the second consumer", func() bool {
		produce(10)
		time.Sleep(10 * time.Millisecond)
		return calls[1].Load() > 0
	})
	awaitCommits()

	server.Kill()
	produce(step)
	c.awaitLog(dedup.ErrStoreDown.Error(), 20)
	stopFirst()
	assert.Equal(t, len(c.sent()), partitions*(n-step))
	server.Restart()
	produce(step)
	awaitCommits()
	c.assertInOrder(partitions, n)

	c.produce(0, "poison")
	c.awaitCommit(0, end+1)
	letters := c.deadLetters()
	assert.Equal(t, len(letters), 1)
	assert.Equal(t, letters[0].DedupTTL, longLease.TTL)
}
