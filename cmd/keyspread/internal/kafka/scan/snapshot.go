package scan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
)

// A cursor is the position of a scan in one partition.
type cursor struct {
	profile.Range
	next   int64   // the offset to fetch
	blocks []block // the blocks that end after next

	hidden        int64   // offsets after End that an open transaction hides
	removedBefore int64   // offsets before Start that compaction may have removed from the selected period
	skipped       int64   // offsets between the periods of a scan of recent traffic
	shifts        []shift // for each period but the first

	// These fields belong to the counting goroutine.
	records  int64 // data records, weighted
	markers  int64 // transaction markers, weighted
	expected int64 // the offset after the latest record or marker
	detected int   // records used to detect the client
	earliest int64 // Unix time of the first record, but not before Since
	variance sampleVariance
}

// seek moves the cursor to the first wanted offset at or after the given one.
func (c *cursor) seek(offset int64) {
	for len(c.blocks) > 0 && c.blocks[0].end <= offset {
		c.blocks = c.blocks[1:]
	}
	c.next = c.End
	if len(c.blocks) > 0 {
		c.next = max(offset, c.blocks[0].start)
	}
}

func (c *cursor) progress() float64 { return float64(c.next-c.Start) / float64(c.End-c.Start+1) }

// bounds holds the offsets of a time range, and the end of the log.
type bounds struct{ start, until, end kadm.ListedOffsets }

// listBounds uses Kafka's time index, in which a time stands for the first record at or after that time.
func listBounds(ctx context.Context, admin *kadm.Client, since, until time.Time, topics ...string) (bounds, error) {
	var b bounds
	var errs [3]error
	if since.IsZero() {
		b.start, errs[0] = admin.ListStartOffsets(ctx, topics...)
	} else {
		b.start, errs[0] = admin.ListOffsetsAfterMilli(ctx, max(0, since.UnixMilli()), topics...)
	}
	b.end, errs[1] = admin.ListEndOffsets(ctx, topics...)
	b.until = b.end
	if !until.IsZero() {
		b.until, errs[2] = admin.ListOffsetsAfterMilli(ctx, max(0, until.UnixMilli()), topics...)
	}
	return b, cmp.Or(errs[:]...)
}

// of returns the range of one partition, or an error if its leader did not answer.
func (b bounds) of(topic string, p int) (profile.Range, error) {
	var offsets [3]int64
	for i, list := range []kadm.ListedOffsets{b.start, b.until, b.end} {
		o, ok := list.Lookup(topic, int32(p))
		if !ok || o.Err != nil {
			return profile.Range{}, fmt.Errorf("partition %d: %w", p, cmp.Or[error](o.Err, kerr.LeaderNotAvailable))
		}
		offsets[i] = o.Offset
	}
	return profile.Range{Partition: p, Start: slices.Min(offsets[:]), End: min(offsets[1], offsets[2])}, nil
}

// snapshot fixes the offsets to read. Records that arrive later are not counted.
func (s *scanner) snapshot(ctx context.Context) error {
	b, err := listBounds(ctx, s.client.Admin, s.Since, s.Until, s.topic)
	if err != nil {
		return err
	}
	visible := b
	if !s.Uncommitted {
		if visible.end, err = s.client.Admin.ListCommittedOffsets(ctx, s.topic); err != nil {
			return err
		}
	}
	s.cursors = nil
	s.offsets = 0
	for _, p := range s.Partitions {
		r, err := visible.of(s.topic, p)
		if err != nil {
			return err
		}
		all, err := b.of(s.topic, p)
		if err != nil {
			return err
		}
		hidden := max(0, all.End-max(all.Start, r.End))
		s.cursors = append(s.cursors, &cursor{Range: r, hidden: hidden})
		s.offsets += r.End - r.Start
	}
	share := cmp.Or(s.SampleShare, float64(s.SampleRecords)/float64(max(1, s.offsets)), 1)
	for _, c := range s.cursors {
		c.blocks = sampleBlocks(c.Range, min(1, share))
		if b := c.blocks[0]; len(c.blocks) > 1 {
			s.result.SampleWeight = max(s.result.SampleWeight, b.size/(b.end-b.start))
		}
		if c.End < visible.end[s.topic][int32(c.Partition)].Offset && !s.Until.IsZero() {
			// Look past the end, to notice if one wrong timestamp has ended the range early. A longer run of wrong
			// timestamps goes unnoticed, but every scan with an end pays for these offsets.
			const lookAhead = 100
			c.blocks = append(c.blocks, block{
				start: c.End, end: min(c.End+lookAhead, visible.end[s.topic][int32(c.Partition)].Offset),
			})
		}
		c.seek(c.Start)
	}
	first, err := s.client.Admin.ListOffsetsAfterMilli(ctx, 0, s.topic)
	if err = cmp.Or(err, first.Error()); err != nil {
		return err
	}
	return cmp.Or(s.checkStart(ctx, first), s.checkRetention(ctx, first))
}

// checkStart finds the partitions whose oldest remaining record is in the selected period, but not at the start of
// the log. The time index leads past the offsets before it, although their records can belong to the period.
func (s *scanner) checkStart(ctx context.Context, first kadm.ListedOffsets) error {
	if s.Since.IsZero() {
		return nil
	}
	starts, err := s.client.Admin.ListStartOffsets(ctx, s.topic)
	if err = cmp.Or(err, starts.Error()); err != nil {
		return err
	}
	for _, c := range s.cursors {
		if p := int32(c.Partition); c.Start == first[s.topic][p].Offset && c.Start < c.End {
			c.removedBefore = max(0, c.Start-starts[s.topic][p].Offset)
		}
	}
	return nil
}

// checkRetention sets CommonStart if over a tenth of the scan is older than the first record of a busy partition
// whose start was deleted. retention.bytes does that to a hot partition, and so makes all partitions look alike.
func (s *scanner) checkRetention(ctx context.Context, first kadm.ListedOffsets) error {
	var start, older int64
	for _, c := range s.cursors {
		// A partition is busy if it has at least half of the mean offsets. A quiet partition can start late merely
		// because it gets few records.
		busy := 2*(c.End-c.Start)*int64(len(s.cursors)) >= s.offsets
		if o := first[s.topic][int32(c.Partition)]; busy && o.Offset > 0 && c.Start > 0 {
			start = max(start, o.Timestamp)
		}
	}
	if start == 0 {
		return nil
	}
	common := time.Unix(start/1000, 0).UTC()
	after, err := s.client.Admin.ListOffsetsAfterMilli(ctx, common.UnixMilli(), s.topic)
	for _, c := range s.cursors {
		older += max(0, min(c.End, after[s.topic][int32(c.Partition)].Offset)-c.Start)
	}
	// Retention deletes whole segments, so partitions never start at quite the same time. With a tenth, the error in a
	// load stays about as small as tolerable allows for other missing records.
	const tolerableOneIn = 10
	if older > s.offsets/tolerableOneIn {
		s.result.CommonStart = common
	}
	return cmp.Or(err, after.Error())
}

// A topicConfig holds the settings of a topic by name, with the defaults of the brokers.
type topicConfig map[string]string

// readConfig returns no settings to a user who may not read them. Such a user can still scan, so that is not an error.
func readConfig(ctx context.Context, c *kafka.Client, topic string) topicConfig {
	topics, _ := c.Admin.DescribeTopicConfigs(ctx, topic)
	described, _ := topics.On(topic, nil)
	config := topicConfig{}
	for _, setting := range described.Configs {
		config[setting.Key] = setting.MaybeValue()
	}
	return config
}

// compacted reports whether cleanup.policy includes compact.
func (c topicConfig) compacted() (compacted, known bool) {
	return formats.Compacts(c["cleanup.policy"]), len(c) > 0
}

// retention returns nil unless both limits are known.
func (c topicConfig) retention() *profile.Retention {
	milliseconds, timeErr := strconv.ParseInt(c["retention.ms"], 10, 64)
	bytes, sizeErr := strconv.ParseInt(c["retention.bytes"], 10, 64)
	if timeErr != nil || sizeErr != nil {
		return nil
	}
	return &profile.Retention{Milliseconds: milliseconds, Bytes: bytes}
}

func assignmentOf(m kadm.Metadata, topic string) *cluster.Assignment {
	ints := func(ids []int32) (list []int) {
		for _, id := range ids {
			list = append(list, int(id))
		}
		return list
	}
	l := &cluster.Assignment{Topic: topic, Brokers: ints(m.Brokers.NodeIDs())}
	for _, p := range m.Topics[topic].Partitions.Sorted() {
		l.Partitions = append(l.Partitions, cluster.Partition{
			Leader: int(p.Leader), Replicas: ints(p.Replicas), ISR: ints(p.ISR),
		})
		l.Brokers = append(l.Brokers, ints(p.Replicas)...) // Metadata does not list a broker that is down.
	}
	slices.Sort(l.Brokers)
	l.Brokers = slices.Compact(l.Brokers)
	return l
}
