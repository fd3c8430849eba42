package scan

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/partition"
)

// A Clock tells the time, and waits. The demo cluster has its own.
type Clock interface {
	Now() time.Time
	Sleep(ctx context.Context, d time.Duration) error
}

type realClock struct{}

func (realClock) Now() time.Time { return time.Now() }

func (realClock) Sleep(ctx context.Context, d time.Duration) error { return sleep(ctx, d) }

// WatchOptions says which groups to watch, and for how long.
type WatchOptions struct {
	Group  string        // empty means all that read the topic
	Period time.Duration // see [lag.History]; 0 takes one sample
	// LagOnly ends the watch as soon as it is clear that no group lags. Rates are then unknown.
	LagOnly bool
	Clock   Clock // nil means real time
	// Progress, if set, receives the time spent, and the longest that the watch can take.
	Progress func(elapsed, limit time.Duration)
}

const (
	sampleInterval = 200 * time.Millisecond
	// describeEvery is the number of samples for which an assignment is trusted. Describing a group costs the most.
	describeEvery = 5
)

// Watch measures the consumer groups of a topic, and returns them in the order of their names. It writes nothing.
// It needs the Describe ACL on the groups, and does not see the others.
func Watch(ctx context.Context, c *kafka.Client, topic string, o WatchOptions) (measured []*lag.Group, _ error) {
	m, err := c.Topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	g := &groups{client: c, topic: topic, partitions: len(m.Topics[topic].Partitions), clock: o.Clock, stable: true}
	if g.clock == nil {
		g.clock = realClock{}
	}
	histories, err := g.watch(ctx, o)
	if err != nil {
		return nil, err
	}
	for _, h := range histories {
		backlogs := h.Backlogs()
		for _, b := range backlogs {
			if err := readBacklog(ctx, c, topic, b); err != nil {
				return nil, err
			}
		}
		group := h.Diagnose(backlogs)
		group.Assignor = g.assignors[h.Name]
		measured = append(measured, group)
	}
	return measured, nil
}

// watch takes samples until every history is settled.
func (g *groups) watch(ctx context.Context, o WatchOptions) (histories []*lag.History, _ error) {
	samples, err := g.find(ctx, o.Group)
	if err != nil {
		return nil, err
	}
	for i, s := range samples {
		histories = append(histories, &lag.History{Name: g.names[i], Period: o.Period, Samples: []lag.Sample{s}})
	}
	if histories == nil || o.Period == 0 {
		return histories, nil
	}
	all := func(is func(*lag.History) bool) bool {
		// A group that never commits, such as a console consumer, must not delay the answer for the others.
		others := slices.ContainsFunc(histories, (*lag.History).HasOffsets)
		return !slices.ContainsFunc(histories, func(h *lag.History) bool { return (h.HasOffsets() || !others) && !is(h) })
	}
	start := g.clock.Now()
	for i := 0; ; i++ {
		elapsed := g.clock.Now().Sub(start)
		describe := i%describeEvery == 0
		early := o.LagOnly && elapsed < 2*lag.CommitInterval
		if describe && (early && all((*lag.History).CaughtUp) || all((*lag.History).Settled)) {
			return histories, nil
		}
		if o.Progress != nil {
			o.Progress(elapsed, histories[0].Limit())
		}
		if err := g.clock.Sleep(ctx, sampleInterval); err != nil {
			return nil, err
		}
		if samples, err = g.sample(ctx, describe); err != nil {
			return nil, g.client.Explain(err, g.topic)
		}
		for i, s := range samples {
			histories[i].Add(s)
		}
	}
}

// backlogSample is enough to find a key's share within a few percentage points.
const backlogSample = 2000

// readBacklog completes b from a sample of its records.
func readBacklog(ctx context.Context, c *kafka.Client, topic string, b *lag.Backlog) error {
	s := &scanner{client: c, topic: topic, notBefore: b.Start}
	s.Partitions = []int{b.Partition}
	s.SampleRecords = backlogSample
	if err := s.prepare(ctx); err != nil {
		return err
	}
	blocks := slices.Clone(s.cursors[0].blocks)
	var offsets, records, bytes float64
	for _, block := range blocks {
		offsets += float64(block.end - block.start)
	}
	counts := map[string]float64{}
	var top string
	var earliest, latest time.Time
	count := func(r *kgo.Record) {
		records++
		bytes += float64(len(r.Key) + len(r.Value))
		if earliest.IsZero() {
			earliest = r.Timestamp
		}
		latest = r.Timestamp
		if r.Key == nil {
			return
		}
		key := string(r.Key)
		counts[key]++
		if counts[key] > counts[top] {
			top = key
		}
	}
	err, _ := s.each(ctx, func(fetched batch) error {
		for _, r := range fetched.records {
			sampled := slices.ContainsFunc(blocks, func(b block) bool { return b.start <= r.Offset && r.Offset < b.end })
			if sampled && !r.Attrs.IsControl() {
				count(r)
			}
		}
		return nil
	})
	if records > 0 {
		b.Bytes = bytes / records
		b.Density = records / offsets
		b.Key = partition.KeyName(top)
		b.KeyShare = counts[top] / records
		b.Seconds = latest.Sub(earliest).Seconds()
	}
	return err
}
