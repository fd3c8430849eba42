package scan

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// StartDemo starts an in-process cluster of three brokers on loopback. The caller must close it.
//
// Its topic "orders" has ten minutes of synthetic traffic, in which one customer has a burst. The records have
// a "tenant" header and JSON values with an "order" field. The topic "payments" is evenly loaded.
// The group "billing" has committed offsets for "orders".
func StartDemo(ctx context.Context) (*kfake.Cluster, error) {
	c, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(demoPartitions, "orders", "payments"))
	if err != nil {
		return nil, err
	}
	if err := fillDemo(ctx, c); err != nil {
		c.Close()
		return nil, fmt.Errorf("start the demo cluster: %w", err)
	}
	return c, nil
}

const demoPartitions = 12

func fillDemo(ctx context.Context, c *kfake.Cluster) error {
	var commits kadm.Offsets
	for p := range int32(demoPartitions) {
		commits.AddOffset("orders", p, 2000, -1)
		if err := c.MoveTopicPartition("orders", p, p%3); err != nil { // kfake chooses leaders at random.
			return err
		}
	}
	// Manual flushing gives the same batches, and so the same sizes, in every run.
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.ManualFlushing(), kgo.MaxBufferedRecords(1e6),
		kgo.ProducerBatchMaxBytes(16<<10), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	defer producer.Close()
	var results kgo.FirstErrPromise
	started := map[string]bool{}
	send := func(topic string, customer, order int, at time.Time) {
		producer.Produce(ctx, &kgo.Record{
			Topic: topic, Key: fmt.Appendf(nil, "customer-%d", customer), Timestamp: at,
			Value:   fmt.Appendf(nil, `{"order":"o-%d"}`, order),
			Headers: []kgo.RecordHeader{{Key: "tenant", Value: fmt.Appendf(nil, "shop-%d", customer%5)}},
		}, results.Promise())
		if !started[topic] { // Wait for the metadata, which could otherwise arrive during the last flush.
			started[topic] = producer.Flush(ctx) == nil
		}
	}
	customers := rand.NewZipf(rand.New(rand.NewPCG(1, 1)), 1.1, 20, 5000)
	for i := range 30_000 {
		at := time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC).Add(time.Duration(i) * 20 * time.Millisecond)
		send("orders", int(customers.Uint64()), i, at)
		if at.Minute()/2 == 2 {
			send("orders", 8831, 30_000+i, at)
			send("payments", i, i, at)
		}
	}
	if err := cmp.Or(producer.Flush(ctx), results.Err()); err != nil {
		return err
	}
	return kadm.NewClient(producer).CommitAllOffsets(ctx, "billing", commits)
}
