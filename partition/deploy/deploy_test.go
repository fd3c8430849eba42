package deploy_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

func client(t testing.TB, name string) *partition.Client {
	t.Helper()
	c, err := partition.Lookup(name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func table(t testing.TB, keys ...string) *partition.KeyTable {
	t.Helper()
	table := new(partition.KeyTable)
	for _, key := range keys {
		if _, err := table.Add([]byte(key), 0, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	return table
}

// traffic returns one record per millisecond, with a mix of hot, cold, empty and null keys.
func traffic(t testing.TB, records int) (keys *partition.KeyTable, b *partition.Batch) {
	names := []string{"", "user-8831", "bot-1", "bot-2", "vip"}
	for i := range 2000 {
		names = append(names, fmt.Sprintf("user-%d", 10_000+i))
	}
	keys = table(t, names...)
	b = new(partition.Batch)
	for i := range records {
		k := int32(partition.Draw(7, 1, 0, i) % 2005)
		switch partition.Draw(7, 2, 0, i) % 10 {
		case 0:
			k = partition.NullKey
		case 1, 2, 3, 4:
			k = int32(partition.Draw(7, 3, 0, i) % 5)
		}
		b.Time = append(b.Time, int64(i)*1e6)
		b.Key = append(b.Key, k)
		b.Bytes = append(b.Bytes, 0)
	}
	return keys, b
}

// records converts a batch to kgo records. Each value is the record's index.
func records(keys *partition.KeyTable, b *partition.Batch, topic string) []*kgo.Record {
	all := make([]*kgo.Record, b.Len())
	for i, k := range b.Key {
		all[i] = &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(i))}
		if k != partition.NullKey {
			all[i].Key = keys.Key(int(k))
		}
		b.Bytes[i] = int32(len(all[i].Key) + len(all[i].Value))
	}
	return all
}

// ticks returns a clock that advances by one millisecond per call.
func ticks() func() int64 {
	var n atomic.Int64
	return func() int64 { return (n.Add(1) - 1) * 1e6 }
}

// produce sends records to an in-process broker and returns the partition that each was consumed
// from.
func produce(t *testing.T, p kgo.Partitioner, all []*kgo.Record, topics map[string]int) []int32 {
	t.Helper()
	var seeds []kfake.Opt
	var names []string
	for topic, n := range topics {
		seeds = append(seeds, kfake.SeedTopics(int32(n), topic))
		names = append(names, topic)
	}
	cluster, err := kfake.NewCluster(append(seeds, kfake.NumBrokers(1))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	producer, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.RecordPartitioner(p))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for i, r := range all {
		producer.Produce(ctx, r, func(_ *kgo.Record, err error) {
			if err != nil {
				t.Errorf("record %d: %v", i, err)
			}
		})
	}
	if err := producer.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.ConsumeTopics(names...),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()
	on := make([]int32, len(all))
	for read := 0; read < len(all) && !t.Failed(); {
		fetches := consumer.PollFetches(ctx)
		if err := errors.Join(fetches.Err(), ctx.Err()); err != nil {
			t.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			i, err := strconv.Atoi(string(r.Value))
			if err != nil {
				t.Fatal(err)
			}
			if string(r.Key) != string(all[i].Key) || (r.Key == nil) != (all[i].Key == nil) {
				t.Errorf("record %d has key %q, want %q", i, r.Key, all[i].Key)
			}
			on[i] = r.Partition
			read++
		})
	}
	return on
}

const planText = `{
  "schema": "keyspread/plan/v1",
  "client": %q,
  "partitions": 12,
  "salted": [
    {"key": "user-8831", "salts": 8},
    {"key": "bot-1", "salts": 3, "place": "placed", "choose": "round-robin"}
  ],
  "isolated": {"keys": [{"key": "bot-2"}, {"key": "bot-1"}, {"key": "vip"}], "partitions": 3, "place": "hashed"}
}`

// simulated builds the router for planText by hand, with all keys in its table.
func simulated(t testing.TB, name string, keys *partition.KeyTable, n int) partition.Router {
	c := client(t, name)
	unkeyed := partition.DefaultUnkeyed(c)
	unkeyed.Seed = 99
	build := partition.NewMapping(c, unkeyed)
	build = salting.Salted{Hot: hotkeys.List(1), Salts: 8, Seed: 99}.Builder(build)
	build = salting.Salted{Hot: hotkeys.List(2), Salts: 3, Seed: 99, Place: salting.Placed, Choose: salting.ByRoundRobin}.Builder(build)
	build = salting.Isolated{Hot: hotkeys.List(2, 3, 4), Partitions: 3}.Builder(build)
	r, err := build(keys, n)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// TestProducerMatchesSimulation checks that a real producer sends each record to the simulated
// partition.
func TestProducerMatchesSimulation(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in make test-long")
	}
	for _, name := range []string{"java", "librdkafka", "sarama"} {
		keys, b := traffic(t, 10_000)
		all := records(keys, b, "orders")
		plan, err := deploy.Load(strings.NewReader(fmt.Sprintf(planText, name)))
		if err != nil {
			t.Fatal(err)
		}
		p, err := plan.Partitioner(deploy.Options{Seed: 99, Now: ticks()})
		if err != nil {
			t.Fatal(err)
		}
		want := make([]int32, b.Len())
		simulated(t, name, keys, 12).Route(b, want)
		compare(t, name, b, produce(t, p, all, map[string]int{"orders": 12}), want)
	}
}

func compare(t *testing.T, name string, b *partition.Batch, got, want []int32) {
	t.Helper()
	for i := range want {
		if got[i] != want[i] {
			t.Fatalf("%s: record %d with key %d is on %d, want %d", name, i, b.Key[i], got[i], want[i])
		}
	}
}

// TestTwoChoicesAreDeployed covers both New and Plan.Partitioner.
func TestTwoChoicesAreDeployed(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in make test-long")
	}
	java := client(t, "java")
	keys, b := traffic(t, 10_000)
	all := records(keys, b, "orders")
	unkeyed := partition.DefaultUnkeyed(java)
	unkeyed.Seed = 5
	build := salting.TwoChoices{Client: java, Unkeyed: unkeyed, Seed: 42}.Builder()
	r, err := build(keys, 12)
	if err != nil {
		t.Fatal(err)
	}
	want := make([]int32, b.Len())
	r.Route(b, want)

	p, err := deploy.New(keys, build, deploy.Options{Now: ticks()})
	if err != nil {
		t.Fatal(err)
	}
	compare(t, "New", b, produce(t, p, all, map[string]int{"orders": 12}), want)

	plan := deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: 12, TwoChoices: &deploy.TwoChoices{Seed: 42}}
	if p, err = plan.Partitioner(deploy.Options{Seed: 5, Now: ticks()}); err != nil {
		t.Fatal(err)
	}
	compare(t, "plan", b, produce(t, p, records(keys, b, "orders"), map[string]int{"orders": 12}), want)
}

// TestTopicsAndGoroutines checks that topics have independent routers and can be used
// concurrently.
func TestTopicsAndGoroutines(t *testing.T) {
	plan := deploy.Plan{Schema: deploy.Schema, Client: "java", Partitions: 12}
	p, err := plan.Partitioner(deploy.Options{})
	if err != nil {
		t.Fatal(err)
	}
	other, err := deploy.New(table(t), partition.NewRoundRobin(), deploy.Options{})
	if err != nil {
		t.Fatal(err)
	}
	byTopic := deploy.Topics(map[string]kgo.Partitioner{"turns": other}, p)
	counts := map[string]int{"a": 6, "b": 12, "turns": 4}
	java := client(t, "java")
	var group sync.WaitGroup
	for topic, n := range counts {
		group.Go(func() {
			tp := byTopic.ForTopic(topic)
			for i := range 1000 {
				key := fmt.Appendf(nil, "user-%d", i)
				want := i % n
				if topic != "turns" {
					want, _ = java.Place(key, n).Partition()
				}
				if got := tp.Partition(&kgo.Record{Key: key}, n); got != want {
					t.Errorf("topic %s: record %d is on %d, want %d", topic, i, got, want)
					return
				}
			}
		})
	}
	group.Wait()
}

// TestGrowth checks that each partition count has its own router, which keeps its state.
func TestGrowth(t *testing.T) {
	plan := deploy.Plan{
		Schema: deploy.Schema, Client: "java", Partitions: 6,
		Salted: []deploy.SaltedKey{{KeyText: partition.TextOf("user-1042"), Salts: 3, Place: "placed", Choose: "round-robin"}},
	}
	p, err := plan.Partitioner(deploy.Options{})
	if err != nil {
		t.Fatal(err)
	}
	tp, r := p.ForTopic("t"), &kgo.Record{Key: []byte("user-1042")}
	var got []int
	for _, n := range []int{6, 6, 12, 12, 6} { // user-1042 hashes to partition 4 at both counts
		got = append(got, tp.Partition(r, n))
	}
	if want := []int{4, 5, 4, 5, 0}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// TestConsistency checks that only unhashed records may be rerouted.
func TestConsistency(t *testing.T) {
	key, empty, null := &kgo.Record{Key: []byte("k")}, &kgo.Record{Key: []byte{}}, &kgo.Record{}
	isolated := &deploy.IsolatedKeys{Keys: []partition.KeyText{partition.TextOf("bot")}, Partitions: 1}
	for _, row := range []struct {
		plan             deploy.Plan
		key, empty, null bool
	}{
		{deploy.Plan{Client: "java"}, true, true, false},
		{deploy.Plan{Client: "librdkafka"}, true, false, false},
		{deploy.Plan{Client: "librdkafka-consistent"}, true, true, true},
		{deploy.Plan{Client: "kafka-go"}, false, false, false},
		{deploy.Plan{Client: "spring-hashcode"}, true, true, true},
		{deploy.Plan{Client: "java", Isolated: isolated}, true, true, true},
		{deploy.Plan{Client: "java", TwoChoices: &deploy.TwoChoices{}}, true, true, true},
	} {
		row.plan.Schema, row.plan.Partitions = deploy.Schema, 6
		p, err := row.plan.Partitioner(deploy.Options{})
		if err != nil {
			t.Fatal(err)
		}
		tp := p.ForTopic("t")
		if tp.RequiresConsistency(key) != row.key || tp.RequiresConsistency(empty) != row.empty || tp.RequiresConsistency(null) != row.null {
			t.Errorf("%+v: RequiresConsistency for a normal, empty and null key = %v, %v, %v, want %v, %v, %v", row.plan,
				tp.RequiresConsistency(key), tp.RequiresConsistency(empty), tp.RequiresConsistency(null), row.key, row.empty, row.null)
		}
	}
	p, err := deploy.New(table(t), partition.NewRoundRobin(), deploy.Options{})
	if err != nil || !p.ForTopic("t").RequiresConsistency(null) {
		t.Errorf("New must require consistency for all records (error: %v)", err)
	}
}

// TestUnroutableRecordsFail checks that routing errors fail the record instead of panicking.
func TestUnroutableRecordsFail(t *testing.T) {
	var reported []string
	o := deploy.Options{OnError: func(topic string, err error) { reported = append(reported, topic+": "+err.Error()) }}
	plan := deploy.Plan{
		Schema: deploy.Schema, Client: "java", Partitions: 6,
		Isolated: &deploy.IsolatedKeys{Keys: []partition.KeyText{partition.TextOf("bot")}, Partitions: 3},
	}
	p, err := plan.Partitioner(o)
	if err != nil {
		t.Fatal(err)
	}
	tp := p.ForTopic("small")
	for range 3 {
		if got := tp.Partition(&kgo.Record{Key: []byte("k")}, 3); got != -1 {
			t.Errorf("got partition %d, want -1", got)
		}
	}
	if len(reported) != 1 || !strings.Contains(reported[0], `small: topic "small" with 3 partitions: isolated: 3 of 3`) {
		t.Errorf("OnError received %q", reported)
	}

	// Spring rejects null keys and invalid UTF-8.
	spring := deploy.Plan{Schema: deploy.Schema, Client: "spring-hashcode", Partitions: 6}
	if p, err = spring.Partitioner(o); err != nil {
		t.Fatal(err)
	}
	for _, key := range [][]byte{nil, {0xff}} {
		if got := p.ForTopic("t").Partition(&kgo.Record{Key: key}, 6); got != -1 {
			t.Errorf("key %q is on %d, want -1", key, got)
		}
	}

	// A partitioner cannot use a second topic.
	reported = nil
	keys := table(t, "bot")
	own := salting.Isolated{Hot: hotkeys.List(0), Partitions: 2, OwnTopic: true}.Builder(partition.NewRoundRobin())
	if p, err = deploy.New(keys, own, o); err != nil {
		t.Fatal(err)
	}
	if got := p.ForTopic("t").Partition(&kgo.Record{}, 6); got != -1 || len(reported) != 1 || !strings.Contains(reported[0], "2 topics with 8 partitions") {
		t.Errorf("got partition %d and errors %q", got, reported)
	}

	if _, err := deploy.New(table(t, "a", "b", "a"), own, o); err == nil || !strings.Contains(err.Error(), `key "a" is listed twice, at indexes 0 and 2`) {
		t.Errorf("duplicate key: got error %v", err)
	}
	null := new(partition.KeyTable)
	if _, err := null.Add(nil, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := deploy.New(null, own, o); err == nil {
		t.Error("New accepted the null key")
	}
}

// TestRecordID checks that a resent record gets the same salt.
func TestRecordID(t *testing.T) {
	build := salting.Salted{Hot: hotkeys.List(0), Salts: 12, Place: salting.Placed, Choose: salting.ByRecord}.
		Builder(partition.NewMapping(client(t, "java"), partition.StickyPerBytes()))
	p, err := deploy.New(table(t, "k"), build, deploy.Options{RecordID: func(r *kgo.Record) uint64 { return uint64(r.Value[0]) }})
	if err != nil {
		t.Fatal(err)
	}
	tp := p.ForTopic("t")
	first, seen := map[byte]int{}, map[int]bool{}
	for i := range 1000 {
		id := byte(i % 50)
		got := tp.Partition(&kgo.Record{Key: []byte("k"), Value: []byte{id}}, 12)
		if was, ok := first[id]; ok && was != got {
			t.Fatalf("record %d is on %d and %d", id, was, got)
		}
		first[id], seen[got] = got, true
	}
	if len(seen) < 10 { // 50 random records almost always reach 10 of 12 partitions
		t.Errorf("50 records are on %d partitions", len(seen))
	}
}

func BenchmarkPartition(b *testing.B) {
	plan, err := deploy.Load(strings.NewReader(fmt.Sprintf(planText, "java")))
	if err != nil {
		b.Fatal(err)
	}
	p, err := plan.Partitioner(deploy.Options{})
	if err != nil {
		b.Fatal(err)
	}
	for _, key := range []string{"user-8831", "vip", "user-77519"} {
		b.Run(key, func(b *testing.B) {
			tp, r := p.ForTopic("t"), &kgo.Record{Key: []byte(key), Value: make([]byte, 100)}
			b.ReportAllocs()
			for b.Loop() {
				tp.Partition(r, 12)
			}
		})
	}
}
