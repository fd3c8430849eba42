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

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
)

// The simulation has every key in its table, and the partitioner has none.
func TestOverflowMatchesSimulation(t *testing.T) {
	java := client(t, "java")
	unkeyed := partition.DefaultUnkeyed(java)
	unkeyed.Seed = 5
	hash := partition.NewMapping(java, unkeyed)
	keys, b := traffic(t, 10_000)
	all := records(keys, b, "orders")
	for field, o := range map[string]salting.Overflow{
		overflowField: {KeyRate: 10, PartitionRate: 200, Decay: 1500 * time.Millisecond, Producers: 2, Seed: 5},
		`"overflow":{"keyRate":100,"partitionRate":1000,"decaySeconds":2,"byBytes":true}`: {
			KeyRate: 100, PartitionRate: 1000, Decay: 2 * time.Second, ByBytes: true, Seed: 5,
		},
	} {
		r, err := o.Builder(hash)(keys, 12)
		assert.NilError(t, err)
		want := make([]int32, b.Len())
		r.Route(b, want)

		plan, err := deploy.Load(strings.NewReader(planWith(field)))
		assert.NilError(t, err)
		p, err := plan.Partitioner(deploy.Options{Seed: 5, Now: ticks()})
		assert.NilError(t, err)
		topic := p.ForTopic("orders")
		diverted := 0
		for i, record := range all {
			assert.Equal(t, topic.Partition(record, 12), int(want[i]), "record %d", i)
			if record.Key != nil && want[i] != int32(java.Place(record.Key, 12)) {
				diverted++
			}
		}
		assert.Assert(t, diverted > 100, "%d records were diverted", diverted)
	}
}

func TestOverflowHasNoTable(t *testing.T) {
	plan, err := deploy.Load(strings.NewReader(planWith(overflowField)))
	assert.NilError(t, err)
	assert.Assert(t, plan.Routes())
	_, err = plan.PartitionsOf(table(t, "a"))
	assert.ErrorContains(t, err, "no fixed partitions")
}

func TestProducersOverrideThePlan(t *testing.T) {
	place := func(text string, producers int) (partitions []int) {
		topic := ordersOf(t, text, deploy.Options{Seed: 1, Now: ticks(), Producers: producers})
		for range 1000 {
			partitions = append(partitions, topic.Partition(&kgo.Record{Key: []byte("bot")}, 12))
		}
		return partitions
	}
	two := planWith(overflowField)
	five := strings.Replace(two, `"producers":2`, `"producers":5`, 1)
	assert.DeepEqual(t, place(two, 5), place(five, 0))
	assert.Assert(t, !slices.Equal(place(two, 5), place(two, 0)))
}

func TestOverflowMemoryIsBounded(t *testing.T) {
	allocated := overflowMemory(t)
	assert.Assert(t, allocated < 5<<20, "2 million keys allocated %d bytes", allocated)
}

// overflowMemory returns the bytes that routing 2 million keys allocates. The buckets have a fixed size, which is
// largest from 8,193 partitions.
func overflowMemory(t testing.TB) uint64 {
	const partitions = 10_000
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	topic := ordersOf(t, planWith(`"partitions":10000,`+overflowField), deploy.Options{Seed: 1, Now: ticks()})
	r := new(kgo.Record)
	for i := range int64(2_000_000) {
		r.Key = strconv.AppendInt(r.Key[:0], i, 10)
		topic.Partition(r, partitions)
	}
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// hotKeyRecords has one key in a third of the records, and 100,000 keys in the others.
func hotKeyRecords() []kgo.Record {
	all := make([]kgo.Record, 1<<17)
	for i := range all {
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
}

func BenchmarkHotKeyPlans(b *testing.B) {
	all := hotKeyRecords()
	for _, plan := range hotKeyPlans {
		b.Run(plan.name, func(b *testing.B) {
			topic := ordersOf(b, planWith(plan.fields), deploy.Options{})
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				topic.Partition(&all[i%len(all)], 64)
			}
		})
	}
}

// BenchmarkOverflow alternates between the two plans, and reports the ratio of their times.
func BenchmarkOverflow(b *testing.B) {
	all := hotKeyRecords()
	route := func(topic kgo.TopicPartitioner) time.Duration {
		start := time.Now()
		for i := range all {
			topic.Partition(&all[i], 64)
		}
		return time.Since(start)
	}
	table := ordersOf(b, planWith(hotKeyPlans[0].fields), deploy.Options{})
	overflow := ordersOf(b, planWith(hotKeyPlans[1].fields), deploy.Options{})
	var tableTime, overflowTime time.Duration
	b.ReportAllocs()
	for b.Loop() {
		tableTime += route(table)
		overflowTime += route(overflow)
	}
	b.ReportMetric(overflowTime.Seconds()/tableTime.Seconds(), "x-table")
	b.ReportMetric(float64(overflowMemory(b))/1e6, "total-MB")
}
