package deploy_test

import (
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// An ackedTopic is the partitioner of a client for the topic orders, with the hooks that the client would call.
type ackedTopic struct {
	kgo.TopicPartitioner
	hooks []kgo.HookProduceRecordUnbuffered
}

func ackedOrdersOf(t testing.TB, text string, o deploy.Options) ackedTopic {
	client := clientOf(t, text, o)
	client.Close() // Its goroutines would count as allocations.
	topic := ackedTopic{TopicPartitioner: client.OptValue(kgo.RecordPartitioner).(kgo.Partitioner).ForTopic("orders")}
	for _, hook := range client.OptValue(kgo.WithHooks).([]kgo.Hook) {
		topic.hooks = append(topic.hooks, hook.(kgo.HookProduceRecordUnbuffered))
	}
	return topic
}

func (a ackedTopic) acknowledge(r *kgo.Record) {
	for _, hook := range a.hooks {
		hook.OnProduceRecordUnbuffered(r, nil)
	}
}

// send places a record, and gives it the next of the offsets in ends.
func (a ackedTopic) send(r *kgo.Record, ends []int64) {
	r.Partition = int32(a.Partition(r, len(ends)))
	r.Offset = ends[r.Partition]
	ends[r.Partition]++
}

// The simulation has every key in its table, and the partitioner has none. A record is sent every millisecond, so its
// acknowledgement arrives ten records later.
func TestOverflowMatchesSimulation(t *testing.T) {
	java := client(t, "java")
	unkeyed := routers.DefaultUnkeyed(java)
	unkeyed.Seed = 5
	hash := routers.NewMapping(java, unkeyed)
	keys, b := traffic(t, 10_000)
	all := records(keys, b, "orders")
	for field, o := range map[string]salting.Overflow{
		overflowField: {KeyRate: 10, PartitionRate: 200, Decay: 1500 * time.Millisecond, Seed: 5},
		`"overflow":{"keyRate":100,"partitionRate":1000,"decaySeconds":2,"byBytes":true}`: {
			KeyRate: 100, PartitionRate: 1000, Decay: 2 * time.Second, ByBytes: true, Seed: 5,
		},
	} {
		r, err := o.Builder(hash)(keys, 12)
		assert.NilError(t, err)
		want := make([]int32, b.Len())
		r.Route(b, want)

		var now int64
		topic := ackedOrdersOf(t, planWith(field), deploy.Options{Seed: 5, Now: func() int64 { return now }})
		ends := make([]int64, 12)
		diverted := 0
		for i, record := range all {
			now = b.Time[i]
			if i >= 10 {
				topic.acknowledge(all[i-10])
			}
			topic.send(record, ends)
			assert.Equal(t, record.Partition, want[i], "record %d", i)
			if record.Key != nil && want[i] != int32(java.Place(record.Key, 12)) {
				diverted++
			}
		}
		assert.Assert(t, diverted > 100, "%d records were diverted", diverted)
	}
}

// One key has 1,500 of 4,000 records per second. Hashing would give its partition about 1,800/s.
func TestOverflowGoesOnWhenTheTopicGrows(t *testing.T) {
	const rate, seconds, budget = 4000, 20, 720
	var now int64
	plan := planWith(`"partitions":6,"overflow":{"keyRate":32,"partitionRate":720,"decaySeconds":2}`)
	topic := ackedOrdersOf(t, plan, deploy.Options{Seed: 1, Now: func() int64 { return now }, Logger: discard})
	ends := make([]int64, 8)
	for _, n := range []int{6, 8} {
		rates := make([]float64, n) // after the first half
		for i := range 2 * seconds * rate {
			now += 1e9 / rate
			r := &kgo.Record{Topic: "orders", Key: []byte("bot")}
			if i%8 >= 3 {
				r.Key = strconv.AppendInt(nil, int64(i%2001), 10)
			}
			topic.send(r, ends[:n])
			topic.acknowledge(r)
			if i >= seconds*rate {
				rates[r.Partition] += 1.0 / seconds
			}
		}
		assert.Check(t, slices.Max(rates) < 1.02*budget && slices.Min(rates) > 400, "%d partitions: %.0f", n, rates)
	}
}

func TestOverflowFailsAtStartUpWithoutOffsets(t *testing.T) {
	load := func(fields string) *deploy.Plan {
		plan, err := deploy.Load(strings.NewReader(planWith(fields)))
		assert.NilError(t, err)
		return plan
	}
	overflow, table := load(`"topic":"a",`+overflowField), load(`"topic":"b",`+tableField)
	_, err := overflow.Partitioner(deploy.Options{})
	assert.ErrorContains(t, err, "deploy.NewClient")

	start := func(acks kgo.Acks, plans ...*deploy.Plan) error {
		client, err := deploy.NewClient(plans, deploy.Options{}, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(acks))
		if err == nil {
			client.Close()
		}
		return err
	}
	assert.ErrorContains(t, start(kgo.NoAck(), table, overflow), "kgo.LeaderAck()")
	assert.NilError(t, start(kgo.LeaderAck(), table, overflow))
	assert.NilError(t, start(kgo.NoAck(), table))
	assert.ErrorContains(t, start(kgo.LeaderAck(), overflow, overflow), "two plans")
	assert.ErrorContains(t, start(kgo.LeaderAck()), "deploy.Load")
}

func TestOverflowHasNoTable(t *testing.T) {
	plan, err := deploy.Load(strings.NewReader(planWith(overflowField)))
	assert.NilError(t, err)
	assert.Assert(t, plan.Routes())
	_, err = plan.PartitionsOf(table(t, "a"))
	assert.ErrorContains(t, err, "no fixed partitions")
}

func TestOverflowMemoryIsBounded(t *testing.T) {
	allocated := overflowMemory(t, 100_000)
	assert.Assert(t, allocated < 6<<20, "100,000 keys allocated %d bytes", allocated)
	assert.Assert(t, allocated < overflowMemory(t, 1000)+100_000, "the memory grows by over a byte per key")
}

// overflowMemory returns the bytes that routing so many keys allocates. The key counts have a fixed size, which is
// largest from 8,193 partitions.
func overflowMemory(t testing.TB, keys int64) uint64 {
	const partitions = 10_000
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	ends := make([]int64, partitions)
	topic := ackedOrdersOf(t, planWith(`"partitions":10000,`+overflowField), deploy.Options{Seed: 1})
	r := &kgo.Record{Topic: "orders"}
	for i := range keys {
		r.Key = strconv.AppendInt(r.Key[:0], i, 10)
		topic.send(r, ends)
		topic.acknowledge(r)
	}
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// hotKeyRecords has one key in a third of the records, and 100,000 keys in the others.
func hotKeyRecords() []kgo.Record {
	all := make([]kgo.Record, 1<<17)
	for i := range all {
		all[i].Topic = "orders"
		all[i].Key = []byte("user-" + strconv.Itoa(i%100_000))
		if i%3 == 0 {
			all[i].Key = []byte("user-8831")
		}
	}
	return all
}

var hotKeyPlans = []struct{ name, fields string }{
	{"table", `"partitions":64,"table":[{"key":"user-8831","partitions":[0,5,7]}]`},
	{"overflow", `"partitions":64,"overflow":{"keyRate":30000,"partitionRate":720000,"decaySeconds":1}`},
	{"isolated", `"partitions":64,` + strings.Replace(crowdedField(), "user-0", "user-8831", 1)},
}

func BenchmarkHotKeyPlans(b *testing.B) {
	all := hotKeyRecords()
	for _, plan := range hotKeyPlans {
		b.Run(plan.name, func(b *testing.B) {
			topic := ackedOrdersOf(b, planWith(plan.fields), deploy.Options{})
			ends := make([]int64, 64)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				topic.send(&all[i%len(all)], ends)
				topic.acknowledge(&all[i%len(all)])
			}
		})
	}
}

// Of the plans, only overflow has a hook for acknowledgements.
func BenchmarkOverflow(b *testing.B) {
	compareWithTable(b, hotKeyPlans[1].fields)
	b.ReportMetric(float64(overflowMemory(b, 2_000_000))/1e6, "total-MB")
}

func BenchmarkIsolation(b *testing.B) { compareWithTable(b, hotKeyPlans[2].fields) }

// compareWithTable alternates between a plan and a table, and reports the ratio of their times.
func compareWithTable(b *testing.B, fields string) {
	all := hotKeyRecords()
	ends := make([]int64, 64)
	route := func(topic ackedTopic) time.Duration {
		start := time.Now()
		for i := range all {
			topic.send(&all[i], ends)
			topic.acknowledge(&all[i])
		}
		return time.Since(start)
	}
	table := ackedOrdersOf(b, planWith(hotKeyPlans[0].fields), deploy.Options{})
	other := ackedOrdersOf(b, planWith(fields), deploy.Options{})
	var tableTime, otherTime time.Duration
	b.ReportAllocs()
	for b.Loop() {
		tableTime += route(table)
		otherTime += route(other)
	}
	b.ReportMetric(otherTime.Seconds()/tableTime.Seconds(), "x-table")
}
