package plan_test

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

func topicOf(t testing.TB, client string) partition.Topic {
	t.Helper()
	c, err := partition.Lookup(client)
	assert.NilError(t, err)
	return partition.Topic{Client: c}
}

// One exponential time in a billion exceeds 20.7 times the mean: 104 s for a mean of 5 s, and 622 s for one of 30 s.
func TestPollFollowsTheLibrary(t *testing.T) {
	keys := weighted(t, users(5000))
	for _, c := range []struct {
		consumer string
		seconds  float64
		want     *plan.Poll
	}{
		{"confluent-dotnet", 5, nil},
		{"librdkafka", 30, &plan.Poll{IntervalMS: 900_000}},
		{"kafkajs", 5, &plan.Poll{IntervalMS: 120_000}},
		{"sarama", 30, nil},
		{"franz-go", 30, nil},
		{"kafka-streams", 0.4, &plan.Poll{Records: 500}}, // Java needs nothing here, because its polls are half as large.
		{"kafka-python", 5, &plan.Poll{Records: 20}},
	} {
		a := advise(t, keys, plan.Demand{Rate: 1 / c.seconds, ConsumerRate: 1 / c.seconds, ConsumerClient: c.consumer})
		best := a.Plans[0]
		assert.DeepEqual(t, best.Poll, c.want)
		assert.Assert(t, best.Feasible && finding.Has(a.Findings, finding.PollTooSlow) == (c.want != nil), c.consumer)

		// A backlog fills every poll, and would evict a Java consumer that has its defaults.
		backlog, err := a.Experiment(&traffic.Traffic{Keys: keys}, java(t))
		assert.NilError(t, err)
		backlog.Traffic = &traffic.Traffic{Keys: keys, Rate: 1000, Duration: 20 * time.Second}
		backlog.Warmup = 0
		backlog.Peak = 0
		results, err := bench.Run(t.Context(), backlog.Experiment)
		assert.NilError(t, err)
		assert.Equal(t, *results[0].Evictions, 0, c.consumer)
	}
}

func TestRemediesFollowTheLibraries(t *testing.T) {
	keys := &traffic.Traffic{Keys: tenantKeys(t, 500, 100, 100)}
	_, err := keys.Keys.Add([]byte("whale"), 300, 0, 2) // Overflow needs a frequent key.
	assert.NilError(t, err)
	for _, c := range []struct {
		producer, consumer string
		choice             plan.Choice
		runs               bool
	}{
		{"confluent-python", "java", plan.Overflow, false},
		{"spring-hashcode", "", plan.Overflow, false},
		{"franz-go", "sarama", plan.Overflow, true},
		{"confluent-python", "", plan.ShareGroup, false},
		{"confluent-python", "franz-go", plan.ShareGroup, true},
		{"java", "ksqldb", plan.ShareGroup, false},
		{"sarama", "sarama", plan.PerTenant, true},
	} {
		d := plan.Demand{Rate: 1000, ConsumerRate: 1000, MaxPartitions: 12, ConsumerClient: c.consumer, Choice: c.choice}
		a, err := plan.Advise(t.Context(), keys, topicOf(t, c.producer), d)
		assert.NilError(t, err)
		best := a.Plans[0]
		assert.Check(t, best.Feasible == c.runs && (best.Obstacle == plan.OtherClient) != c.runs, "%v: %s", c, summary(a))
	}
}

func TestStreamsGetsNoThreads(t *testing.T) {
	keys := weighted(t, users(5000))
	d := plan.Demand{Rate: 500, ConsumerRate: 50, PerThread: true, Partitions: 4}
	assert.Equal(t, advise(t, keys, d).Plans[0].Choice, plan.Threads)
	d.ConsumerClient = "kafka-streams"
	a := advise(t, keys, d)
	assert.Equal(t, a.Plans[0].Choice, plan.Partitions)
	for _, p := range a.Plans {
		assert.Check(t, p.Threads <= 1, summary(a))
	}
}
