//go:build kafka

package verify_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulatecmd/verify"
)

// overloaded gives its hot partition a backlog of about two seconds, which dwarfs the noise of a busy machine.
const overloaded = `
name: overloaded
workload: {duration: 3s, rate: 60/s, users: {count: 100}, hot: [{key: user-7, rate: 150/s}]}
topic: {partitions: [3]}
consumers: {service: {rate: 100/s, distribution: constant}}
kafka: {consumer: {auto.commit.interval.ms: 1000}}
`

func TestKafkaVerify(t *testing.T) {
	broker := servertest.SharedKafka(t)
	broker.CreateTopic(t, "not-for-verify", 1, 1)
	cluster := &verify.Cluster{Config: new(kafka.Config), Address: broker.Addr, Timeout: 30 * time.Second}
	for protocol, set := range map[string][]string{
		"classic": nil,
		"consumer": {"kafka={consumer: {group.protocol: consumer, auto.commit.interval.ms: 1000}, " +
			"broker: {group.consumer.heartbeat.interval.ms: 500}}"},
	} {
		c := prepare(t, overloaded, set...)
		assert.NilError(t, c.Measure(t.Context(), cluster, nil))
		assert.Equal(t, c.Skipped, "")
		got, want := c.Measured, c.Simulated
		t.Logf("%s: p99 %.2f s simulated, %.2f s measured; max lag %d and %d; %q", protocol, *want.LatencyP99Seconds,
			*got.LatencyP99Seconds, want.LagMax, got.LagMax, got.Findings)
		assert.DeepEqual(t, got.Load, want.Load)
		assert.Equal(t, *got.LostRecords+*got.DuplicateRecords+int(got.ReorderedRecords), 0)
		ratio := *got.LatencyP99Seconds / *want.LatencyP99Seconds
		assert.Assert(t, ratio > 0.9 && ratio < 1.5, "%s: the measured p99 is %.2f times the simulated", protocol, ratio)

		// Interrupted members do not leave by themselves, and Kafka refuses to delete a group that has members.
		ctx, cancel := context.WithCancel(t.Context())
		assert.ErrorIs(t, prepare(t, overloaded, set...).Measure(ctx, cluster, func(done float64) {
			if done > 0.1 {
				cancel()
			}
		}), context.Canceled)
		cancel()
	}
	servertest.Eventually(t, func() error {
		if got := contents(t, broker.Admin); strings.Contains(got, verify.Prefix) || !strings.Contains(got, "not-for-verify") {
			return fmt.Errorf("the cluster has %s", got)
		}
		return nil
	})
}
