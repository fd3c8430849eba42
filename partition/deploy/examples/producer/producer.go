// Package producer is the code of the guide noisy-tenant: a franz-go producer that enforces the quotas of a saved plan.
package producer

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/tenancy"
)

// A Producer is safe for concurrent use.
type Producer struct {
	topic    string
	client   *kgo.Client
	throttle *tenancy.Throttle
	running  context.Context
	giveUp   context.CancelFunc
	pending  sync.WaitGroup
}

// New fails if the plan is missing, damaged, for another topic, or without quotas.
func New(planFile, topic string, producers int, maxWait time.Duration, opts ...kgo.Opt) (*Producer, error) {
	file, err := os.Open(planFile)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	plan, err := deploy.Load(file)
	if err != nil {
		return nil, err
	}
	throttle, err := plan.Throttle(topic, producers, maxWait)
	if err != nil {
		return nil, err
	}
	tenantOf := func(r *kgo.Record) string { return string(r.Headers[0].Value) }
	client, err := deploy.NewClient([]*deploy.Plan{plan}, deploy.Options{Tenant: tenantOf}, opts...)
	if err != nil {
		return nil, err
	}
	running, giveUp := context.WithCancel(context.Background())
	return &Producer{topic: topic, client: client, throttle: throttle, running: running, giveUp: giveUp}, nil
}

// Send refuses the record with an error, or calls done later with the result.
// Leave key and value unchanged until then, and do not block in done.
func (p *Producer) Send(tenant string, key, value []byte, done func(*kgo.Record, error)) error {
	header := kgo.RecordHeader{Key: "tenant", Value: []byte(tenant)}
	record := &kgo.Record{Topic: p.topic, Key: key, Value: value, Headers: []kgo.RecordHeader{header}}
	size := len(key) + len(value) + len(header.Key) + len(header.Value)
	return p.throttle.Submit(tenant, size, func(err error) {
		if err != nil {
			done(record, err)
			return
		}
		p.pending.Add(1)
		// If the brokers stall, this blocks, and the queue fills.
		p.client.Produce(p.running, record, func(r *kgo.Record, err error) {
			defer p.pending.Done()
			done(r, err)
		})
	})
}

// Close sends the waiting records. When ctx ends, the rest fail.
func (p *Producer) Close(ctx context.Context) error {
	defer p.pending.Wait()
	defer p.client.Close()
	stop := context.AfterFunc(ctx, p.giveUp)
	defer stop()
	err := p.throttle.Close(ctx)
	return errors.Join(err, p.client.Flush(ctx))
}
