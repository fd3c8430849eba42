package scan

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/profile"
)

// ErrNoRecord means that a partition has no committed record at an offset.
var ErrNoRecord = errors.New("no such record")

// Record returns the committed record at an offset. If there is none, the error wraps [ErrNoRecord] and gives the
// cause. Each of its requests is retried until the client's timeout has passed.
func Record(ctx context.Context, c *kafka.Client, topic string, partition int32, offset int64) (*kgo.Record, error) {
	m, err := c.Topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	if _, ok := m.Topics[topic].Partitions[partition]; !ok {
		return nil, fmt.Errorf("%w: the topic has no partition %d", ErrNoRecord, partition)
	}
	readable, err := readableRange(ctx, c, topic, int(partition))
	if err != nil {
		return nil, c.Explain(err, topic)
	}
	if offset >= readable.End {
		return nil, fmt.Errorf("%w: the partition ends before it, or an open transaction hides it", ErrNoRecord)
	}
	at := &cursor{Range: readable, next: offset, blocks: []block{{start: offset, end: offset + 1}}}
	s := &scanner{client: c, topic: topic, detail: m.Topics[topic], cursors: []*cursor{at}}
	var found *kgo.Record
	err, _ = s.each(ctx, func(b batch) error {
		for _, r := range b.records {
			if r.Offset == offset && !r.Attrs.IsControl() {
				found = r
			}
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case s.deleted > 0:
		return nil, fmt.Errorf("%w: it has expired or was deleted", ErrNoRecord)
	case found == nil:
		return nil, fmt.Errorf("%w: compaction removed it, or its transaction was aborted", ErrNoRecord)
	}
	return found, nil
}

// readableRange returns the offsets of a partition up to its first open transaction.
func readableRange(ctx context.Context, c *kafka.Client, topic string, partition int) (r profile.Range, _ error) {
	admin := kadm.NewClient(c.Client)
	err := retry(ctx, c, func(ctx context.Context) error {
		b, err := listBounds(ctx, admin, time.Time{}, time.Time{}, topic)
		if err != nil {
			return err
		}
		if b.end, err = admin.ListCommittedOffsets(ctx, topic); err != nil {
			return err
		}
		r, err = b.of(topic, partition)
		return err
	})
	return r, err
}
