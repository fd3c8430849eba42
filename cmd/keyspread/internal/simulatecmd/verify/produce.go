package verify

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition/routers"
)

// A Workload is the traffic of a scenario through one strategy.
type Workload struct {
	Label      string  `json:"label"`      // of the strategy
	Partitions int     `json:"partitions"` // initial count
	Records    int64   `json:"records"`
	Bytes      int64   `json:"bytes"`   // of keys and values
	Seconds    float64 `json:"seconds"` // time that the producer needs

	experiment *bench.Experiment
	config     bench.Setup
	layouts    []routers.Layout
	largest    int // record size in bytes
}

// NewWorkload counts the records that a strategy would send. Its errors are those of [bench.Generate].
func NewWorkload(ctx context.Context, c scenario.Case) (*Workload, error) {
	config, err := bench.SetupOf(c.Experiment)
	if err != nil {
		return nil, c.Explain(err)
	}
	w := &Workload{
		Label: c.FullLabel(), Partitions: c.Topic.Partitions, Seconds: time.Duration(config.Duration).Seconds(),
		experiment: c.Experiment, config: config, layouts: config.Layouts,
	}
	return w, bench.Generate(ctx, c.Experiment, func(r *bench.Record) error {
		w.Records++
		w.Bytes += int64(len(r.Key) + valueSize(r))
		w.largest = max(w.largest, len(r.Key)+valueSize(r))
		return nil
	})
}

// valueSize leaves room for the record's number.
func valueSize(r *bench.Record) int { return max(8, cmp.Or(r.Bytes, sim.DefaultRecordBytes)) }

// Check returns an error unless the workload can be written to an existing topic as it is.
func (w *Workload) Check(ctx context.Context, cluster Cluster, topic string) error {
	switch {
	case len(w.layouts[0]) > 1:
		return fmt.Errorf("strategy %s uses several topics; choose another strategy, or write a trace", w.Label)
	case len(w.layouts) > 1:
		return errors.New("the scenario adds partitions, but generate does not change a topic; " +
			"remove that change, or use keyspread verify")
	}
	client, err := cluster.connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	metadata, err := client.Topic(ctx, topic)
	if err != nil {
		return explain(client, err, fmt.Sprintf("Write on topic %q", topic))
	}
	if n := len(metadata.Topics[topic].Partitions); n != w.layouts[0].Slots() {
		return fmt.Errorf("topic %q has %s, but the scenario has %d; add -p %d", topic, units.Plural(n, "partition"),
			w.layouts[0].Slots(), n)
	}
	return nil
}

// Produce writes the workload at the scenario's rate to a topic that has passed [Workload.Check].
//
// A value is the record's number as 8 big-endian bytes, padded with zeros to the record's size. The header "tenant"
// holds its tenant, if any. progress, if not nil, receives the share of the records that have been sent. Produce
// returns the number of acknowledged records, even with an error, and a finding if it fell behind the schedule.
func (w *Workload) Produce(ctx context.Context, cluster Cluster, topic string,
	progress func(float64)) (written int64, findings []finding.Finding, err error) {
	var acknowledged atomic.Int64
	p := producer{
		Workload: w, topics: []string{topic},
		started: func(time.Time) {},
		sending: func(i int, _ int32, _ time.Duration, from *bench.Record, r *kgo.Record) {
			if !from.Tenant.IsZero() {
				r.Headers = []kgo.RecordHeader{{Key: "tenant", Value: []byte(from.Tenant.Reveal())}}
			}
			if progress != nil {
				progress(float64(i+1) / float64(w.Records))
			}
		},
		acknowledged: func(int32, int64) { acknowledged.Add(1) },
	}
	client, err := p.connect(ctx, cluster)
	if err != nil {
		return 0, nil, err
	}
	err = explain(client, p.run(ctx, client), fmt.Sprintf("Write on topic %q", topic))
	client.Close()
	return acknowledged.Load(), p.late.findings(lateProducer), err
}

// A producer sends a workload on schedule.
//
// One client stands for all producers of the scenario, and each of those starts to use new partitions at its simulated
// moment. Separate clients would refresh their metadata together, unless they had started minutes apart.
type producer struct {
	*Workload
	topics []string // one per topic of the layouts

	started      func(time.Time) // called before the first record, with time 0 of the schedule
	sending      func(i int, slot int32, at time.Duration, from *bench.Record, r *kgo.Record)
	acknowledged func(slot int32, offset int64)

	known atomic.Int64 // partitions of the first topic in the client's metadata
	late  lateness
}

func (p *producer) connect(ctx context.Context, cluster Cluster) (*kafka.Client, error) {
	opts := []kgo.Opt{
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedBytes(32 << 20), // Java's defaults
		kgo.RecordDeliveryTimeout(max(time.Second, cluster.Timeout)), kgo.AllowIdempotentProduceCancellation(),
		kgo.RecordPartitioner(kgo.BasicConsistentPartitioner(func(topic string) func(*kgo.Record, int) int {
			return func(r *kgo.Record, partitions int) int {
				if topic == p.topics[0] {
					p.known.Store(int64(partitions))
				}
				return int(r.Partition)
			}
		})),
	}
	batch := int64(1_000_000) // kgo's default
	if k := p.config.Kafka; k != nil {
		batch = k.BatchBytes
		opts = append(opts, kgo.ProducerLinger(time.Duration(k.Linger)))
	}
	if len(p.layouts) > 1 { // The client must know of new partitions before the first producer uses them.
		opts = append(opts, metadataAge(0)...)
	}
	// Like Java, allow a record that is larger than batch.size. The margin is for headers.
	const margin, limit = 1024, 100 << 20 // kgo's limit for a request
	opts = append(opts, kgo.ProducerBatchMaxBytes(int32(min(max(batch, int64(p.largest)+margin), limit))))
	return cluster.connect(ctx, opts...)
}

// metadataAge returns the options for metadata.max.age.ms, within the limits of kgo.
func metadataAge(ns int64) []kgo.Opt {
	const backoff = 100 * time.Millisecond // Java's retry.backoff.ms
	return []kgo.Opt{kgo.MetadataMinAge(backoff), kgo.MetadataMaxAge(min(max(time.Duration(ns), backoff), time.Hour))}
}

// run returns when all records are acknowledged, or after the first error.
func (p *producer) run(ctx context.Context, client *kafka.Client) error {
	if _, _, err := client.ProducerID(ctx); err != nil { // Otherwise the first records would wait for it.
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var start time.Time
	var seen [][]int64 // by resize and producer
	for i := range p.config.Resizes {
		seen = append(seen, p.config.ProducersSee(i))
	}
	n := 0
	err := bench.Generate(ctx, p.experiment, func(from *bench.Record) error {
		if n == 0 {
			start = time.Now()
			p.started(start)
		}
		if !sleep(ctx, time.Duration(from.Time)-time.Since(start)) {
			return ctx.Err()
		}
		layout := 0
		for i, resize := range p.config.Resizes {
			if seen[i][from.Producer] <= from.Time && int64(resize.Layout[0].Partitions) <= p.known.Load() {
				layout = i + 1
			}
		}
		slot, now := from.Slots[layout], time.Since(start)
		topic, number := p.layouts[len(p.layouts)-1].At(int(slot))
		r := &kgo.Record{
			Topic: p.topics[topic], Partition: int32(number), Key: bytes.Clone(from.Key),
			Value: make([]byte, valueSize(from)),
		}
		binary.BigEndian.PutUint64(r.Value, uint64(n))
		p.late.add(now - time.Duration(from.Time))
		p.sending(n, slot, now, from, r)
		n++
		client.Produce(ctx, r, func(r *kgo.Record, err error) {
			if err != nil {
				fail(fmt.Errorf("write to topic %q: %w", r.Topic, err))
			} else {
				p.acknowledged(slot, r.Offset)
			}
		})
		return nil
	})
	if err == nil {
		err = client.Flush(ctx)
	}
	return cmp.Or(context.Cause(ctx), err)
}

// sleep waits for d, and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool {
	if d > 0 {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}
	return ctx.Err() == nil
}

// tolerance is the delay up to which a record is on schedule.
const tolerance = 10 * time.Millisecond

// lateness counts the records that missed their schedule.
type lateness struct {
	records, late int64
	worst         time.Duration
}

func (l *lateness) add(delay time.Duration) {
	l.records++
	l.worst = max(l.worst, delay)
	if delay > tolerance {
		l.late++
	}
}

// findings returns nil unless enough records were late to affect the p99 latency.
func (l *lateness) findings(who finding.Variant) []finding.Finding {
	if l.late*100 <= l.records {
		return nil
	}
	share := float64(l.late) / float64(l.records)
	return []finding.Finding{{Code: MissedSchedule, Variant: who, Value: share, Duration: l.worst}}
}

// explain is like [kafka.Client.Explain], whose advice on ACLs is for readers.
func explain(client *kafka.Client, err error, needs string) error {
	for _, denied := range []error{kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed,
		kerr.ClusterAuthorizationFailed} {
		if errors.Is(err, denied) {
			return fmt.Errorf("missing ACL; ask an administrator to allow the operation %s:\n%w", needs, denied)
		}
	}
	return client.Explain(err, "")
}
