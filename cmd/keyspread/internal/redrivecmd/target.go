package redrivecmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/detect"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/partition"
)

// A Target describes the original topic, which receives the replays.
type Target struct {
	Topic     string `json:"topic"`
	Compacted bool   `json:"compacted"`
	// OtherGroups read the topic too. They include the group that failed if the dead letters do not name it.
	OtherGroups []string `json:"otherGroups"`
	// UndescribedGroups may read the topic, but the brokers do not show their topics.
	UndescribedGroups []string `json:"undescribedGroups,omitempty"`
	// HiddenGroups means that the user's ACLs may keep groups out of both lists.
	HiddenGroups bool `json:"hiddenGroups,omitempty"`
	// Refusal is set by a dry run if the same command would send nothing with --execute, because it does not name them.
	Refusal *Refusal `json:"refusal,omitempty"`
}

// A target is the original topic. It has no partitions if it does not exist.
type target struct {
	scan.Log
	name      string
	ranges    []profile.Range // by partition, at the start of the run
	compacted bool
	readers   scan.Readers
	noted     coverage.Topic // what the store knows about the consumer of this topic

	producers *partition.Client // their partitioner, if it was needed and found

	// These fields follow the keys of the dead letters in a compacted topic.
	latest  map[digest][]sighting // the last record of each key in each partition
	read    []profile.Range       // the offsets that latest covers
	pending map[digest]bool       // the keys of later records, which an open transaction hides
}

type sighting struct {
	position
	unixMilli int64
}

func openTarget(ctx context.Context, c *kafka.Client, name string) (*target, error) {
	t := &target{name: name}
	if name == "" {
		return t, nil
	}
	m, err := c.Topic(ctx, name)
	if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.InvalidTopicException) {
		return t, nil
	} else if err != nil {
		return nil, err
	}
	t.Log = scan.NewLog(c, m, name)
	t.Uncommitted = true // An open transaction must not hide an original or a replay.
	var known bool
	if t.compacted, known = t.Compacted(ctx); !known {
		return nil, fmt.Errorf("cannot read whether topic %q is compacted; add the DescribeConfigs ACL", name)
	}
	if t.readers, err = t.Readers(ctx); err != nil {
		return nil, fmt.Errorf("list the consumer groups of topic %q: %w", name, err)
	}
	t.ranges, _, err = t.Ranges(ctx, time.Time{})
	return t, err
}

func (w *writer) isGroup(name string) bool {
	return name == w.group || name == w.scope || name == "connect-"+w.group
}

// backlog returns the offsets that the consumer of the dead letters has not committed yet.
func (t *target) backlog(of *writer) []profile.Range {
	isReader := func(name string) bool { return of.group == "" || of.isGroup(name) }
	if present := t.noted.Group; t.readers.Groups[present] != nil { // The offsets of its earlier names stand still.
		isReader = func(name string) bool { return name == present }
	}
	backlog := slices.Clone(t.ranges)
	for p, r := range backlog {
		var commits []int64
		for name, group := range t.readers.Groups {
			if isReader(name) {
				commits = append(commits, group.Samples[0].Committed[p])
			}
		}
		if commits != nil {
			backlog[p].Start = max(r.Start, slices.Min(commits))
		}
	}
	return backlog
}

func (t *target) retains(p position) bool {
	return p.known() && int(p.partition) < len(t.ranges) &&
		t.ranges[p.partition].Start <= p.offset && p.offset < t.ranges[p.partition].End
}

// whyMissing says why an original is not at its position, where found is now.
func (t *target) whyMissing(p position, found *kgo.Record) string {
	switch {
	case found != nil:
		return "the record there has another checksum or timestamp, as when a topic is created again"
	case int(p.partition) >= len(t.ranges):
		return "this cluster has no such topic or partition"
	case p.offset < t.ranges[p.partition].Start:
		return "it has expired or was deleted"
	case p.offset >= t.ranges[p.partition].End:
		return "the partition ends before it"
	}
	return "compaction removed it"
}

// detectProducers finds the partitioner from the newest records, for dead letters that do not name their partition.
// If those fit Kafka's default partitioner, or the topic is empty, it takes that.
func (t *target) detectProducers(ctx context.Context) error {
	const recordsPerPartition = 200
	tails := slices.Clone(t.ranges)
	for i, r := range tails {
		tails[i].Start = max(r.Start, r.End-recordsPerPartition)
	}
	java, err := partition.Lookup("java")
	if err != nil {
		return err
	}
	t.producers = java
	detector := detect.New(nil, []partition.KeyEncoding{partition.Raw}, nil)
	err = t.Read(ctx, tails, func(r *kgo.Record) {
		_ = detector.Add(string(r.Key), r.Key == nil, int(r.Partition)) // The partition is valid.
		if p, hashed := java.Place(r.Key, len(tails)).Partition(); hashed && p != int(r.Partition) {
			t.producers = nil
		}
	})
	if found, ok := detector.Exact(); ok && t.producers == nil {
		t.producers = found.Client
	}
	return err
}

// partitionOf returns the partition that a replay goes to.
func (t *target) partitionOf(p *payload) (int32, error) {
	n := len(t.ranges)
	switch {
	case n == 0:
		return 0, fmt.Errorf("this cluster has no topic %q", t.name)
	case int(p.from.partition) >= n:
		return 0, fmt.Errorf("topic %q has no partition %d", t.name, p.from.partition)
	case p.from.known():
		return p.from.partition, nil
	case t.producers == nil:
		return 0, fmt.Errorf("no header has the partition, and no known partitioner explains topic %q", t.name)
	}
	if hashed, ok := t.producers.Place(p.record.Key, n).Partition(); ok {
		return int32(hashed), nil
	}
	return p.at.partition % int32(n), nil
}

// catchUp updates latest from the records that it has not seen. It also replaces pending.
func (t *target) catchUp(ctx context.Context) error {
	log := t.Log
	log.Uncommitted = false
	ranges, hidden, err := log.Ranges(ctx, time.Time{})
	if err != nil {
		return err
	}
	for p, r := range t.read {
		ranges[p].Start = r.End
	}
	t.read = ranges
	t.pending = map[digest]bool{}
	err = log.Read(ctx, ranges, func(r *kgo.Record) {
		key := digestOf(r.Key)
		if seen, followed := t.latest[key]; followed {
			seen = slices.DeleteFunc(seen, func(s sighting) bool { return s.partition == r.Partition })
			t.latest[key] = append(seen, sighting{position{r.Partition, r.Offset}, r.Timestamp.UnixMilli()})
		}
	})
	if err != nil || hidden == 0 {
		return err
	}
	tails, _, err := t.Ranges(ctx, time.Time{})
	if err != nil {
		return err
	}
	for p, r := range ranges {
		tails[p].Start = r.End
	}
	return t.Read(ctx, tails, func(r *kgo.Record) { t.pending[digestOf(r.Key)] = true })
}

var (
	errPending = errors.New("the topic is compacted and an open transaction hides a record with the key; " +
		"repeat the command when it has ended")
	errNoOriginal = errors.New("the topic is compacted and the original is not at a known offset, " +
		"so a replay could bring back a deleted key; archive the record")
	errSuperseded = errors.New("the topic is compacted and a later record has the key, " +
		"so a replay would undo that change; archive the record")
)

// checkLatest returns an error unless the original is the last record of its key. A key has records in several
// partitions if partitions were added, and only their timestamps order those.
func (t *target) checkLatest(p *payload) error {
	key := digestOf(p.record.Key)
	if t.pending[key] {
		return errPending
	}
	seen := t.latest[key]
	own := slices.IndexFunc(seen, func(s sighting) bool { return s.partition == p.from.partition })
	if !p.original || own < 0 {
		return errNoOriginal
	}
	for _, s := range seen {
		if s.position != p.from && s.unixMilli >= seen[own].unixMilli {
			return errSuperseded
		}
	}
	return nil
}
