package cmdtest

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// SwitchedTo returns a CSV trace of 500 records per second, of which the key whale has 60%. Java's client writes to 6 partitions
// for 20 s. Then each letter of producers is a producer that writes for the given length of time: p follows the routing, j is
// the stock Java client, o still sees 6 partitions, and c uses CRC32.
func SwitchedTo(t *testing.T, routing *deploy.Plan, partitions int, producers string, length time.Duration) string {
	const before = 20 * time.Second
	var now time.Duration
	var routers []kgo.TopicPartitioner
	var hooks [][]kgo.Hook
	for i := range producers {
		o := deploy.Options{Seed: uint64(1 + i), Now: func() int64 { return int64(now - before) }}
		o.Logger = slog.New(slog.DiscardHandler)
		client, err := deploy.NewClient([]*deploy.Plan{routing}, o)
		assert.NilError(t, err)
		defer client.Close()
		routers = append(routers, client.OptValue(kgo.RecordPartitioner).(kgo.Partitioner).ForTopic("orders"))
		hooks = append(hooks, client.OptValue(kgo.WithHooks).([]kgo.Hook))
	}
	ends := make([]int64, partitions)
	java, err := partition.Lookup("java")
	assert.NilError(t, err)
	crc32, err := partition.Lookup("librdkafka")
	assert.NilError(t, err)
	random := rand.New(rand.NewPCG(1, 2))
	text := []byte("time,key,partition\n")
	for ; now < before+length; now += 2 * time.Millisecond {
		key := []byte("whale")
		if random.Float64() > 0.6 {
			key = fmt.Append(nil, "user-", random.IntN(2000))
		}
		var at int
		switch i := random.IntN(len(producers)); {
		case now < before || producers[i] == 'o':
			at = int(java.Place(key, 6))
		case producers[i] == 'j':
			at = int(java.Place(key, partitions))
		case producers[i] == 'c':
			at = int(crc32.Place(key, partitions))
		default:
			at = routers[i].Partition(&kgo.Record{Key: key}, partitions)
			for _, hook := range hooks[i] {
				acked := &kgo.Record{Topic: "orders", Partition: int32(at), Offset: ends[at]}
				hook.(kgo.HookProduceRecordUnbuffered).OnProduceRecordUnbuffered(acked, nil)
			}
		}
		ends[at]++
		text = fmt.Appendf(text, "%d,%s,%d\n", 1_700_000_000_000+now.Milliseconds(), key, at)
	}
	return string(text)
}
