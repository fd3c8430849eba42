//go:build kafka

package deploy_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/csv"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// The rates are low, so that ten fleets can run at once on a busy machine. They are in records per second.
const (
	fleetPartitions = 8
	consumerRate    = 25
	calmRate        = 40                 // 20% of all consumers; a quarter of it is one key, which is above the key rate
	hotRate         = 2.5 * consumerRate // of the new key

	calmTime   = 10 * time.Second
	settleTime = 5 * time.Second // from the first hot record until the measurement starts
	hotTime    = 25 * time.Second

	// fleetPlan has the defaults for that consumer rate. It applies to all topics.
	fleetPlan = `"partitions":8,"overflow":{"keyRate":0.8,"partitionRate":18,"decaySeconds":5.6}`
)

// A fleet is the producers of one topic.
type fleet struct {
	topic     string
	size      int
	doubles   bool // The second half of the producers starts with the hot key at full rate.
	keyedHost bool // Each key comes from one producer.
	send      func(producer int, topic, key string)
}

// testFleets sends calm traffic, and then adds a key that no consumer could handle. All producers have one plan.
func (j jvm) testFleets(t *testing.T) {
	cluster := servertest.SharedKafka(t)
	const most = 20 // The fleets of a language share its producers, which keep separate state for each topic.
	sendGo, flushGo := goProducers(t, cluster.Addr, most, fleetPlan)
	sendJava, flushJava := j.producers(t, cluster.Addr, most, fleetPlan)
	var fleets []fleet
	for language, send := range map[string]func(int, string, string){"go": sendGo, "java": sendJava} {
		for _, f := range []fleet{
			{topic: "1", size: 1}, {topic: "3", size: 3}, {topic: "20", size: 20},
			{topic: "3-then-6", size: 6, doubles: true}, {topic: "20-by-key", size: 20, keyedHost: true},
		} {
			f.topic = "fleet-" + language + "-" + f.topic
			f.send = send
			cluster.CreateTopic(t, f.topic, fleetPartitions, 1)
			fleets = append(fleets, f)
			for producer := range f.size { // A first record waits for connections and metadata, and would delay others.
				if !f.doubles || producer < f.size/2 {
					f.send(producer, f.topic, "first")
				}
			}
		}
	}
	flushGo()
	flushJava()
	var running sync.WaitGroup
	for _, f := range fleets {
		running.Go(f.run)
	}
	running.Wait()
	flushGo()
	flushJava()
	for _, f := range fleets {
		f.check(t, cluster)
	}
}

// sendPoisson calls send for each arrival, and send returns the present rate. After a pause of the machine it does not catch
// up, because that burst would be an overload. So a check must go by the records' timestamps, and not by this schedule.
func sendPoisson(length time.Duration, send func(at time.Duration, random *rand.Rand) (rate float64)) {
	random := rand.New(rand.NewPCG(1, 2))
	next := time.Now()
	for at := time.Duration(0); at < length; {
		rate := send(at, random)
		gap := time.Duration(random.ExpFloat64() / rate * 1e9)
		at += gap
		next = next.Add(gap)
		if time.Since(next) > 200*time.Millisecond {
			next = time.Now()
		}
		time.Sleep(time.Until(next))
	}
}

func (f fleet) run() {
	sendPoisson(calmTime+hotTime, func(at time.Duration, random *rand.Rand) float64 {
		rate := float64(calmRate)
		if at >= calmTime {
			rate += hotRate
		}
		key := fmt.Sprint("user-", random.IntN(300))
		switch x := random.Float64() * rate; {
		case x >= calmRate:
			key = "hot"
		case x < calmRate/4:
			key = "large"
		}
		producer := random.IntN(f.size)
		if f.doubles && at < calmTime+2*settleTime {
			producer %= f.size / 2
		}
		if f.keyedHost {
			producer = int(partition.Murmur2([]byte(key))>>16) % f.size
		}
		f.send(producer, f.topic, key)
		return rate
	})
}

func (f fleet) check(t *testing.T, cluster *servertest.Cluster) {
	all := sentTo(t, cluster, f.topic)
	java := client(t, "java")
	calm := slices.IndexFunc(all, func(r *kgo.Record) bool { return string(r.Key) == "hot" })
	diverted := 0.0
	for _, r := range all[:calm] {
		if r.Partition != int32(java.Place(r.Key, fleetPartitions)) {
			diverted += 1 / float64(calm)
		}
	}
	routed, hashed := highestRates(t, all, fleetPartitions, all[calm].Timestamp.Add(settleTime))
	busiest, without := routed/consumerRate, hashed/consumerRate
	t.Logf("%s: %.1f%% of %d calm records diverted; then %.0f%% of a consumer, where hashing has %.0f%%",
		f.topic, 100*diverted, calm, 100*busiest, 100*without)
	assert.Check(t, diverted < 0.02, f.topic)
	assert.Check(t, without > 1.2, "%s: the machine was too slow to overload a partition", f.topic)
	assert.Check(t, busiest < 1, f.topic)
}

// testMasked sends a bot of 240% of a consumer, which shares its partition with five keys of about 24%. None of those has a
// tenth of that partition, and together they overload it.
func (j jvm) testMasked(t *testing.T) {
	const (
		partitions, producers = 12, 3
		rate, consumerRate    = 600, 100
		settleTime, length    = 10 * time.Second, 40 * time.Second

		plan = `"overflow":{"keyRate":3.2,"partitionRate":72,"decaySeconds":5}` // the defaults for that consumer rate
	)
	drawKey := readCounts(t, "../../cmd/keyspread/testdata/faults/masked.csv")
	cluster := servertest.SharedKafka(t)
	sendGo, flushGo := goProducers(t, cluster.Addr, producers, plan)
	sendJava, flushJava := j.producers(t, cluster.Addr, producers, plan)
	senders := map[string]func(int, string, string){"masked-go": sendGo, "masked-java": sendJava}
	for topic, send := range senders {
		cluster.CreateTopic(t, topic, partitions, 1)
		for producer := range producers {
			send(producer, topic, "first")
		}
	}
	flushGo()
	flushJava()
	sendPoisson(length, func(_ time.Duration, random *rand.Rand) float64 {
		key, producer := drawKey(random), random.IntN(producers)
		for topic, send := range senders {
			send(producer, topic, key)
		}
		return rate
	})
	flushGo()
	flushJava()
	for topic := range senders {
		all := sentTo(t, cluster, topic)
		routed, hashed := highestRates(t, all, partitions, all[0].Timestamp.Add(settleTime))
		t.Logf("%s: %.0f%% of a consumer, where hashing has %.0f%%", topic, 100*routed/consumerRate, 100*hashed/consumerRate)
		// The five keys are 37% of what hashing sends to that partition. So above 250%, they alone exceed the limit.
		assert.Check(t, hashed > 2.5*consumerRate, "%s: the machine was too slow to overload a partition", topic)
		assert.Check(t, routed <= 0.8*consumerRate, topic)
	}
}

// readCounts reads a CSV file of keys and their counts, and returns a function that draws a key.
func readCounts(t *testing.T, path string) func(*rand.Rand) string {
	text, err := os.ReadFile(path)
	assert.NilError(t, err)
	rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	assert.NilError(t, err)
	var keys []string // one for each record
	for _, row := range rows[1:] {
		count, err := strconv.Atoi(row[1])
		assert.NilError(t, err)
		keys = append(keys, slices.Repeat(row[:1], count)...)
	}
	return func(random *rand.Rand) string { return keys[random.IntN(len(keys))] }
}

// sentTo returns the records of a topic in the order of their timestamps, without those that opened the connections.
func sentTo(t *testing.T, cluster *servertest.Cluster, topic string) []*kgo.Record {
	all := readTopic(t, cluster, topic)
	all = slices.DeleteFunc(all, func(r *kgo.Record) bool { return string(r.Key) == "first" })
	slices.SortFunc(all, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
	return all
}

// highestRates returns the records per second of the busiest partition since a moment, as routed and as hashing would have it.
func highestRates(t *testing.T, all []*kgo.Record, partitions int, from time.Time) (routed, hashed float64) {
	java := client(t, "java")
	asRouted, asHashed := make([]float64, partitions), make([]float64, partitions)
	for _, r := range all {
		if r.Timestamp.After(from) {
			asRouted[r.Partition]++
			asHashed[java.Place(r.Key, partitions)]++
		}
	}
	seconds := all[len(all)-1].Timestamp.Sub(from).Seconds()
	return slices.Max(asRouted) / seconds, slices.Max(asHashed) / seconds
}

func readTopic(t *testing.T, cluster *servertest.Cluster, topic string) (all []*kgo.Record) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	ends, err := cluster.Admin.ListEndOffsets(ctx, topic)
	assert.NilError(t, err)
	total := 0
	for _, end := range ends[topic] {
		total += int(end.Offset)
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addr), kgo.ConsumeTopics(topic))
	assert.NilError(t, err)
	defer consumer.Close()
	for len(all) < total {
		fetches := consumer.PollFetches(ctx)
		assert.NilError(t, fetches.Err())
		all = append(all, fetches.Records()...)
	}
	return all
}

// fleetLinger saves the broker most requests, and makes acknowledgements later than they usually are.
const fleetLinger = 200 * time.Millisecond

func goProducers(t *testing.T, addr string, n int, plan string) (send func(int, string, string), flush func()) {
	var clients []*kgo.Client
	for range n {
		clients = append(clients, clientOf(t, planWith(plan), deploy.Options{}, kgo.SeedBrokers(addr),
			kgo.ProducerLinger(fleetLinger), kgo.MetadataMinAge(10*time.Millisecond)))
	}
	send = func(producer int, topic, key string) {
		clients[producer].Produce(t.Context(), &kgo.Record{Topic: topic, Key: []byte(key)}, func(_ *kgo.Record, err error) {
			assert.Check(t, err)
		})
	}
	return send, func() {
		for _, c := range clients {
			assert.NilError(t, c.Flush(t.Context()))
		}
	}
}

func (j jvm) producers(t *testing.T, addr string, n int, plan string) (send func(int, string, string), flush func()) {
	j.write(t, "fleet.json", planWith(plan))
	j.write(t, "fleet.properties", fmt.Sprintf(`bootstrap.servers=%s
		key.serializer=org.apache.kafka.common.serialization.StringSerializer
		value.serializer=org.apache.kafka.common.serialization.StringSerializer
		client.id=fleet
		linger.ms=%d
		partitioner.class=io.github.keyspread.PlanPartitioner
		interceptor.classes=io.github.keyspread.PlanInterceptor
		keyspread.plan=fleet.json`, addr, fleetLinger.Milliseconds()))
	cmd := j.command(t, "Fleet")
	var stderr strings.Builder
	cmd.Stderr = &stderr
	in, err := cmd.StdinPipe()
	assert.NilError(t, err)
	out, err := cmd.StdoutPipe()
	assert.NilError(t, err)
	assert.NilError(t, cmd.Start())
	t.Cleanup(func() {
		in.Close()
		_ = cmd.Wait() // The end of the test may already have killed it. Its records have been checked.
		if t.Failed() {
			t.Log(&stderr)
		}
	})
	for producer := range n {
		fmt.Fprintln(in, producer)
	}
	answers := bufio.NewScanner(out)
	send = func(producer int, topic, key string) { fmt.Fprintln(in, producer, topic, key) }
	return send, func() {
		fmt.Fprintln(in)
		for answers.Scan() {
			if answers.Text() == "" {
				return
			}
			t.Log(answers.Text())
		}
		t.Fatal("the Java producers have ended")
	}
}
