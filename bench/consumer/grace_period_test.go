package consumer_test

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
)

// A shutdown begins at the start of a call. The broker and the clock are simulated, so the call takes no real time.
func TestDefaultGracePeriod(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for name, row := range map[string]struct {
		timeout, rebalanceTimeout, gracePeriod, call time.Duration
		cancelledAfter                               time.Duration // 0 if the call finishes
	}{
		"a call within the timeout":  {timeout: 30 * s, rebalanceTimeout: 60 * s, call: 12 * s},
		"a long rebalance timeout":   {timeout: 100 * s, rebalanceTimeout: 300 * s, call: 99 * s},
		"half the rebalance timeout": {timeout: 100 * s, rebalanceTimeout: 40 * s, call: 99 * s, cancelledAfter: 20 * s},
		"an explicit grace period": {
			timeout: 30 * s, rebalanceTimeout: 60 * s, gracePeriod: 5 * s, call: 12 * s, cancelledAfter: 5 * s,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var network kfake.VirtualNetwork
				fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.Ports(9092), kfake.ListenFn(network.Listen),
					kfake.SeedTopics(1, topic, deadLetterTopic))
				assert.NilError(t, err)
				defer fake.Close()
				options := []kgo.Opt{kgo.SeedBrokers(fake.ListenAddrs()...), kgo.Dialer(network.DialContext)}
				producer, err := kgo.NewClient(options...)
				assert.NilError(t, err)
				defer producer.Close()
				assert.NilError(t, producer.ProduceSync(t.Context(), (&cluster{topic: topic}).record(0, "a")).FirstErr())

				running, shutDown := context.WithTimeout(t.Context(), time.Hour)
				defer shutDown()
				var effects int
				var cancelledAfter time.Duration
				call := func(ctx context.Context, _ consumer.Record) error {
					began := time.Now()
					shutDown()
					select {
					case <-time.After(row.call):
						effects++
					case <-ctx.Done():
						cancelledAfter = time.Since(began)
					}
					return ctx.Err()
				}
				assert.NilError(t, consumer.Run(running, consumer.Config{
					Group: group, Topics: []string{topic}, DeadLetterTopic: deadLetterTopic, DedupKey: dedupKey,
					Handler: atLeastOnce(newTable(t), call), Timeout: row.timeout, GracePeriod: row.gracePeriod,
					Logger: slog.New(slog.DiscardHandler),
				}, append(options, kgo.RebalanceTimeout(row.rebalanceTimeout))...))
				assert.Equal(t, cancelledAfter.Round(time.Second), row.cancelledAfter)
				assert.Equal(t, effects == 1, row.cancelledAfter == 0)
			})
		})
	}
}
