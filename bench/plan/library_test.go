package plan_test

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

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
	keys := weighted(t, users(200))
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
		a := advise(t, keys, plan.Demand{PeakRate: 1 / c.seconds, ConsumerRate: 1 / c.seconds, ConsumerClient: c.consumer})
		best := a.Plans[0]
		assert.DeepEqual(t, best.Poll, c.want)
		assert.Assert(t, best.Feasible && finding.Has(a.Findings, finding.PollTooSlow) == (c.want != nil), c.consumer)

		// A backlog fills every poll, and would evict a Java consumer that has its defaults.
		backlog, err := a.Experiment(&traffic.Traffic{Keys: keys}, java(t))
		assert.NilError(t, err)
		backlog.Traffic = &traffic.Traffic{Keys: keys, Rate: 1000, Duration: 10 * time.Second}
		backlog.Warmup = 0
		backlog.Peak = 0
		results, err := plan.Runner().Run(t.Context(), backlog)
		assert.NilError(t, err)
		assert.Equal(t, *results[0].Evictions, 0, c.consumer)
	}
}
