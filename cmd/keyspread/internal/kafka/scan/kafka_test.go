//go:build kafka

package scan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
)

func startKafka(tb testing.TB, brokers int) (testCluster, *servertest.Cluster) {
	c := servertest.Kafka(tb, servertest.KafkaOptions{Brokers: brokers, Properties: map[string]string{
		"log.cleaner.backoff.ms": "200", "log.cleaner.enable": "true",
	}})
	return testCluster{c.Addr, c.CreateTopic, func() {}}, c
}

// These cases rank all topics of the cluster and count its groups, so they cannot share a broker.
func TestKafkaScan(t *testing.T) {
	c, broker := startKafka(t, 1)
	c.runCases(t)
	// kfake omits the topic names from the assignments of these groups.
	t.Run("kip848", func(t *testing.T) { c.group(t, "consumer", kgo.ServerSideBalancer()) })

	var keys []string
	want := tally{}
	for i := range 5000 {
		keys = append(keys, fmt.Sprint("user-", i*i%700))
		want[keys[i]]++
	}
	// franz-go places keys exactly as Java does.
	for client, preset := range map[string]string{"java": "java", "librdkafka": "librdkafka", "franz-go": "java"} {
		t.Run(client, func(t *testing.T) {
			topic := c.topic(t, 12)
			broker.Produce(t, client, topic.name, keys)
			got, _ := topic.read(Options{})
			assert.DeepEqual(t, got, want)
			p, _, err := topic.profile(t.Context(), Options{})
			assert.NilError(t, err)
			assert.DeepEqual(t, p.Producer, &profile.Producer{Client: preset, KeyEncoding: "raw", Partitions: 12, Exact: true})

			value := func(r *kgo.Record) ([]byte, error) { return r.Value, nil }
			_, s := topic.read(Options{KeyName: "value", KeyFields: 1, Fields: []func(*kgo.Record) ([]byte, error){value}})
			assert.Equal(t, s.Client, preset)
		})
	}
}

func TestKafkaBrokerKilled(t *testing.T) {
	c, brokers := startKafka(t, 3)
	c.create(t, "orders", 6, 3)
	topic, want := c.open(t, "orders"), tally{}
	for p := range int32(6) {
		topic.write(3000, record(p, fmt.Sprint(p), 1000))
		want[fmt.Sprint(p)] = 3000
	}
	unreplicated := c.topic(t, 3) // Each broker has one partition.
	unreplicated.caughtUp()
	_, placed := unreplicated.read(Options{})
	_, before := topic.read(Options{})
	victim := before.Assignment.Partitions[0].Leader
	got, s := topic.read(midScan(t, func() { brokers.Kill(victim) }))
	assert.DeepEqual(t, got, want)
	assert.Equal(t, len(s.AllFindings()), 0)

	wasOnVictim := func(p cluster.Partition) bool { return p.Leader == victim }
	unreplicated.withoutLeader(slices.IndexFunc(placed.Assignment.Partitions, wasOnVictim))
}

// BenchmarkKafkaScan builds a full profile, and reports its rate relative to a franz-go loop that only polls.
// The topic has 100,000 keys with Zipf-distributed counts, and values that compress to about half.
func BenchmarkKafkaScan(b *testing.B) {
	c, _ := startKafka(b, 1)
	for size, records := range map[int]int{100: 5e6, 1000: 1e6} {
		b.Run(fmt.Sprint(size, "B"), func(b *testing.B) {
			topic, producer := c.topic(b, 12), c.connect(b)
			random := rand.NewChaCha8([32]byte{})
			keys := rand.NewZipf(rand.New(random), 1.05, 1, 1e5)
			var produced kgo.FirstErrPromise
			for range records {
				r := &kgo.Record{Topic: topic.name, Key: fmt.Append(nil, "user-", keys.Uint64()), Value: make([]byte, size)}
				random.Read(r.Value[:size/2])
				producer.Produce(b.Context(), r, produced.Promise())
			}
			assert.NilError(b, produced.Err())
			var bare time.Duration
			for b.Loop() {
				_, _, err := topic.profile(b.Context(), Options{})
				assert.NilError(b, err)
				b.StopTimer()
				start := time.Now()
				// A short wait keeps the loop from idling on partitions that it has finished.
				consumer := c.connect(b, kgo.ConsumeTopics(topic.name), kgo.FetchMaxWait(10*time.Millisecond))
				for n := 0; n < records; {
					n += consumer.PollFetches(b.Context()).NumRecords()
				}
				bare += time.Since(start)
				consumer.Close()
				b.StartTimer()
			}
			b.ReportMetric(float64(b.N*records)/b.Elapsed().Seconds(), "records/s")
			b.ReportMetric(bare.Seconds()/b.Elapsed().Seconds(), "rate-ratio")
		})
	}
}
