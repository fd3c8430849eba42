package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The consumer makes its own commits, because the client's automatic commit has no metadata, and leaves out a
// partition whose offset stands still.

// fetchedFunc is the argument of [kgo.OnOffsetsFetched], and commitFunc that of [kgo.AutoCommitCallback].
type (
	fetchedFunc = func(context.Context, *kgo.Client, *kmsg.OffsetFetchResponse) error
	commitFunc  = func(*kgo.Client, *kmsg.OffsetCommitRequest, *kmsg.OffsetCommitResponse, error)
)

// A checkpoint is what to commit for one assignment.
type checkpoint struct {
	progress
	holding holding
	changes int64 // of the assignment, when the checkpoint was taken
}

// commitPeriodically commits until ctx ends. The client's commit callback logs a failure.
func (c *consumer) commitPeriodically(ctx context.Context) {
	every(ctx, c.client.OptValue(kgo.AutoCommitInterval).(time.Duration), func() { _ = c.commit(ctx, nil) })
}

// commit commits the progress of the assigned partitions that has changed, and that of the revoked assignments.
// The context limits only the wait for an earlier commit, because a cancelled request could overtake the next one.
func (c *consumer) commit(ctx context.Context, revoked []*assignment) error {
	// Checkpoints are taken and sent in turn. So a later one always wins, and one request serves all who have waited.
	if err := c.committing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer c.committing.Release(1)
	for {
		refused, err := c.send(c.markedCheckpoints(revoked))
		if refused == 0 {
			return err
		}
		c.scheduler.limitMetadata(refused * 3 / 4) // Half of a small limit could leave room only for the stamp.
		c.Logger.Warn("the broker has refused the metadata of a commit, so threads will get less far ahead of a waiting "+
			"record; raise the broker's offset.metadata.max.bytes", "characters", refused)
	}
}

// send makes one commit request. Refused is the length of the shortest metadata that the broker found too large, or 0.
func (c *consumer) send(checkpoints map[topicPartition]checkpoint) (refused int, err error) {
	// A partition has no offset until its first record, unless the group had one.
	maps.DeleteFunc(checkpoints, func(_ topicPartition, point checkpoint) bool { return point.position.Offset < 0 })
	if len(checkpoints) == 0 {
		return 0, nil
	}
	offsets := map[string]map[int32]kgo.EpochOffset{}
	metadata := map[topicPartition]string{}
	for id, point := range checkpoints {
		if offsets[id.topic] == nil {
			offsets[id.topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[id.topic][id.partition] = point.position
		metadata[id] = point.metadata(id)
	}
	names := map[[16]byte]string{} // Newer brokers answer with the ID of a topic only.
	ctx, cancel := context.WithTimeout(context.Background(), brokerTimeout)
	defer cancel()
	ctx = kgo.PreCommitFnContext(ctx, func(request *kmsg.OffsetCommitRequest) error {
		for _, t := range request.Topics {
			names[t.TopicID] = t.Topic
			for i, p := range t.Partitions {
				t.Partitions[i].Metadata = new(metadata[topicPartition{t.Topic, p.Partition}])
			}
		}
		return c.checkMember(request.MemberID) // The broker would accept old progress from a new member.
	})
	c.client.CommitOffsetsSync(ctx, offsets, func(
		client *kgo.Client, request *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, failure error,
	) {
		client.OptValue(kgo.AutoCommitCallback).(commitFunc)(client, request, response, failure)
		if err = failure; err != nil {
			return
		}
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				id := topicPartition{cmp.Or(t.Topic, names[t.TopicID]), p.Partition}
				failure := kerr.ErrorForCode(p.ErrorCode)
				if length := len(metadata[id]); failure == kerr.OffsetMetadataTooLarge && (refused == 0 || length < refused) {
					refused = length
				}
				if point, sent := checkpoints[id]; sent && failure == nil {
					c.scheduler.committed(point)
				}
				err = cmp.Or(err, failure)
			}
		}
	})
	return refused, err
}

// inherit passes the progress in the commits of newly assigned partitions to the scheduler.
func (c *consumer) inherit(response *kmsg.OffsetFetchResponse) {
	for _, t := range response.Groups[0].Topics { // The client fills in the group for older brokers too.
		for _, p := range t.Partitions {
			id := topicPartition{t.Topic, p.Partition}
			inherited, err := parseProgress(id, p.Offset, *cmp.Or(p.Metadata, new("")))
			if err != nil {
				c.Logger.Warn("all records from the committed offset on are delivered again",
					"topic", id.topic, "partition", id.partition, "offset", p.Offset, "error", err)
			}
			inherited.position.Epoch = p.LeaderEpoch
			c.scheduler.inherit(id, inherited)
		}
	}
	c.auditor.wake()
}

// readMetadataLimit asks a broker how much metadata a commit may have. Without the right to ask, the consumer assumes
// the default until a commit is refused.
func (c *consumer) readMetadataLimit(ctx context.Context, broker int32) {
	brokers, _ := kadm.NewClient(c.client).DescribeBrokerConfigs(ctx, broker)
	for _, b := range brokers {
		for _, config := range b.Configs {
			if limit, err := strconv.Atoi(config.MaybeValue()); config.Key == "offset.metadata.max.bytes" && err == nil {
				c.scheduler.limitMetadata(limit)
			}
		}
	}
}

var errNoRoom = errors.New("the commit's metadata has no room for the record until earlier ones finish")

// commitTask makes sure that the group knows a finished task.
func (w *worker) commitTask(t *task) error {
	err := w.commit(w.owned, nil)
	if w.scheduler.isCommitted(w.job, t) { // The error may be about another partition.
		return nil
	}
	return fmt.Errorf("committing the dead-lettered record failed: %w", cmp.Or(err, errNoRoom))
}
