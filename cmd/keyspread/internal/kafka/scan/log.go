package scan

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
)

// A Log reads whole records of a topic by their offsets. Each of its requests is retried until the client's timeout
// has passed.
type Log struct {
	// Uncommitted includes aborted and open transactions.
	Uncommitted bool
	// Progress, if set, receives the finished share of a Read, from another goroutine.
	Progress func(done float64)

	client *kafka.Client
	topic  string
	detail kadm.TopicDetail
}

// NewLog returns the log of a topic, given its metadata from [kafka.Client.Topic].
func NewLog(c *kafka.Client, m kadm.Metadata, topic string) Log {
	return Log{client: c, topic: topic, detail: m.Topics[topic]}
}

// Partitions returns the partition count.
func (l Log) Partitions() int { return len(l.detail.Partitions) }

// Ranges returns the current offsets by partition, from the first record at or after since, which may be zero.
// It also returns the number of later offsets that open transactions hide.
func (l Log) Ranges(ctx context.Context, since time.Time) (ranges []profile.Range, hidden int64, _ error) {
	err := retry(ctx, l.client, func(ctx context.Context) error {
		all, err := listBounds(ctx, l.client.Admin, since, time.Time{}, l.topic)
		visible := all
		if err == nil && !l.Uncommitted {
			visible.end, err = l.client.Admin.ListCommittedOffsets(ctx, l.topic)
		}
		ranges = make([]profile.Range, l.Partitions())
		hidden = 0
		for p := 0; p < len(ranges) && err == nil; p++ {
			ranges[p], err = visible.of(l.topic, p)
			hidden += all.end[l.topic][int32(p)].Offset - ranges[p].End
		}
		return err
	})
	return ranges, hidden, l.client.Explain(err, l.topic)
}

// Read calls add for each record in the ranges, in offset order within each partition. A partition can have many
// ranges, which must end within those of [Log.Ranges]. Offsets that have no record, or were deleted, are skipped.
// A record shares memory with its batch, so add should copy what it keeps.
func (l Log) Read(ctx context.Context, ranges []profile.Range, add func(*kgo.Record)) error {
	s := &scanner{client: l.client, topic: l.topic, detail: l.detail}
	s.Options = Options{Uncommitted: l.Uncommitted, Progress: l.Progress}
	byPosition := func(a, b profile.Range) int { return cmp.Or(a.Partition-b.Partition, cmp.Compare(a.Start, b.Start)) }
	var c *cursor
	for _, r := range slices.SortedFunc(slices.Values(ranges), byPosition) {
		if r.Start >= r.End {
			continue
		}
		if c == nil || c.Partition != r.Partition {
			c = &cursor{Range: r, next: r.Start}
			s.cursors = append(s.cursors, c)
		}
		c.End = r.End
		c.blocks = append(c.blocks, block{start: r.Start, end: r.End})
		s.offsets += r.End - r.Start
	}
	err, _ := s.each(ctx, func(b batch) error {
		for _, r := range b.records {
			for len(b.blocks) > 0 && b.blocks[0].end <= r.Offset {
				b.blocks = b.blocks[1:]
			}
			if len(b.blocks) > 0 && b.blocks[0].start <= r.Offset && !r.Attrs.IsControl() {
				add(r)
			}
		}
		return nil
	})
	return err
}

// Compacted reports whether cleanup.policy includes compact. That is not known without the DescribeConfigs ACL.
func (l Log) Compacted(ctx context.Context) (compacted, known bool) {
	return readConfig(ctx, l.client, l.topic).compacted()
}

// ReadRetention returns the limits at which the topic deletes records, or nil without the DescribeConfigs ACL. A negative
// value is no limit. Neither limit applies unless cleanup.policy includes delete.
func ReadRetention(ctx context.Context, c *kafka.Client, topic string) *profile.Retention {
	config := readConfig(ctx, c, topic)
	if policy, known := config["cleanup.policy"]; known && !strings.Contains(policy, "delete") {
		return &profile.Retention{Milliseconds: -1, Bytes: -1}
	}
	return config.retention()
}
