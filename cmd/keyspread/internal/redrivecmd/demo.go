package redrivecmd

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
)

// demoCluster is the ID of the demo's cluster. It ties a journal to the demo.
const demoCluster = "keyspread-demo"

// demoGroup is the demo's consumer group, and also the scope of its dedup keys.
const demoGroup = "ledger"

// The payments of the demo are numbered from 0. The first ones are done, and the next ones have an old schema.
const (
	demoPayments = 200
	demoDone     = 12
	demoOld      = 3
)

var demoOutage = time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)

// DemoNow returns the time at which the demo takes place, half an hour after the start of its outage.
func DemoNow() dedup.Time { return toTime(demoOutage.Add(30 * time.Minute)) }

// isDemo reports whether a URL names a topic of the demo.
func isDemo(url string) bool {
	address, _ := input.SplitTopicURL(url)
	return address == input.DemoAddress
}

// Present returns the time from which ages count in the topic of a URL. That is now, except in the demo.
func Present(url string, now time.Time) time.Time {
	if isDemo(url) {
		return time.Unix(0, int64(DemoNow()))
	}
	return now
}

// StartDemo starts an in-process cluster on loopback. The caller must close it.
//
// Its topic "payments.dlt" has 200 synthetic payments that the group "ledger" failed to process while a bank was down.
// [DemoStore] shows that 12 of them succeeded on a delayed retry, and [DemoSchema] cannot read 3 others. Every start
// gives the same offsets and timestamps, so one journal works across processes. Replays go to the topic "payments".
func StartDemo(ctx context.Context) (*kfake.Cluster, error) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ClusterID(demoCluster),
		kfake.SeedTopics(1, "payments", "payments.dlt"))
	if err != nil {
		return nil, err
	}
	if err := fillDemo(ctx, c); err != nil {
		c.Close()
		return nil, fmt.Errorf("start the demo cluster: %w", err)
	}
	return c, nil
}

func demoKey(payment int) dedup.Key { return fmt.Append(nil, "p-", payment) }

func fillDemo(ctx context.Context, c *kfake.Cluster) error {
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...))
	if err != nil {
		return err
	}
	defer producer.Close()
	var letters []*kgo.Record
	for i := range demoPayments {
		amount := `"cents":1200`
		if demoDone <= i && i < demoDone+demoOld {
			amount = `"euros":"12.00"`
		}
		payment := &kgo.Record{
			Topic: "payments", Offset: int64(i), Timestamp: demoOutage.Add(time.Duration(i) * 3 * time.Second),
			Key: fmt.Append(nil, "account-", i%40), Value: fmt.Appendf(nil, `{"id":"%s",%s}`, demoKey(i), amount),
		}
		letter := headers.DeadLetter("payments.dlt", payment, headers.Letter{
			Group: demoGroup, Scope: demoGroup, Class: deadletter.DependencyDown, Error: "the bank is down",
			DedupKey: demoKey(i), DedupTTL: dedup.Forever, // With a TTL, the records would become unsafe one day.
		})
		letter.Timestamp = payment.Timestamp
		letters = append(letters, letter)
	}
	return producer.ProduceSync(ctx, letters...).FirstErr()
}

// DemoStore returns the dedup store of the demo's consumer, in memory.
func DemoStore(ctx context.Context) (*Store, error) {
	store, err := dedup.NewReference(dedup.Lifetimes{Lease: time.Minute})
	if err != nil {
		return nil, err
	}
	guard, err := dedup.NewGuard(store, dedup.FailClosed, DemoNow)
	if err != nil {
		return nil, err
	}
	charge := func(context.Context, dedup.Token) ([]byte, error) { return nil, nil }
	for i := range demoDone {
		if _, _, err := guard.Do(ctx, dedup.Scoped(demoGroup, demoKey(i)), charge); err != nil {
			return nil, err
		}
	}
	return NewStore(store), nil
}

// DemoSchema returns the current schema of the demo's consumer.
func DemoSchema() (serde.Validator, error) {
	return serde.ParseJSONSchema("payment.schema.json", `{
		"type": "object",
		"required": ["id", "cents"],
		"properties": {"id": {"type": "string"}, "cents": {"type": "integer"}}
	}`)
}
