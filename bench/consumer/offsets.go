package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
)

// offsetsOf returns what a group has committed for the consumer's topics.
func (c *consumer) offsetsOf(ctx context.Context, group string) (kadm.Offsets, error) {
	return readOffsets(ctx, c.client, group, c.Topics)
}

func readOffsets(ctx context.Context, client *kgo.Client, group string, topics []string) (kadm.Offsets, error) {
	committed, err := kadm.NewClient(client).FetchOffsets(ctx, group)
	if err = errors.Join(err, committed.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("read the offsets of group %q: %w", group, err)
	}
	offsets := committed.Offsets()
	offsets.KeepFunc(func(o kadm.Offset) bool { return o.At >= 0 && slices.Contains(topics, o.Topic) })
	return offsets, nil
}

// ReadCommits returns what a group has committed for some topics, for [coverage.Scope.Compare].
func ReadCommits(ctx context.Context, client *kgo.Client, group string, topics ...string) (coverage.Commits, error) {
	offsets, err := readOffsets(ctx, client, group, topics)
	commits := coverage.Commits{}
	for _, o := range offsets.Sorted() {
		commits[coverage.Partition{Topic: o.Topic, Number: o.Partition}] = commitOf(o)
	}
	return commits, err
}

func commitOf(o kadm.Offset) coverage.Commit {
	stamp := ParseCommit(o.Topic, o.Partition, o.At, o.Metadata).Stamp()
	// Only a record has a leader epoch.
	return coverage.Commit{Offset: o.At, Stamp: stamp, Consumed: o.LeaderEpoch >= 0 && stamp != coverage.Provisional}
}

// offsetsAt returns the first offsets or the ends of all partitions of the consumer's topics.
func (c *consumer) offsetsAt(ctx context.Context, timestamp int64) (coverage.Offsets, error) {
	topics, err := kadm.NewClient(c.client).ListTopics(ctx, c.Topics...)
	if err = cmp.Or(err, topics.Error()); err != nil {
		return nil, fmt.Errorf("list the partitions: %w", err)
	}
	partitions := map[string][]int32{}
	for name, topic := range topics {
		partitions[name] = topic.Partitions.Numbers()
	}
	listed, err := c.listOffsets(ctx, partitions, readUncommitted, always(timestamp))
	offsets := coverage.Offsets{}
	for id, p := range listed {
		offsets[id.public()] = p.Offset
	}
	return offsets, err
}

// The special timestamps of a ListOffsets request. A [kgo.Offset] uses the first two as well.
const latestTimestamp, earliestTimestamp, maxTimestamp = -1, -2, -3

// The isolation levels of the Kafka protocol.
const readUncommitted, readCommitted int8 = 0, 1

func (c *consumer) isolation() int8 { return c.client.OptValue(kgo.FetchIsolationLevel).(int8) }

func always(timestamp int64) func(topicPartition) int64 {
	return func(topicPartition) int64 { return timestamp }
}

type listedOffsets map[topicPartition]kmsg.ListOffsetsResponseTopicPartition

// listOffsets sends one request to each leader of the partitions, whereas package kadm can only list whole topics.
// After an error, the result has the partitions that did not fail.
func (c *consumer) listOffsets(
	ctx context.Context, partitions map[string][]int32, isolation int8, timestamp func(topicPartition) int64,
) (listedOffsets, error) {
	request := kmsg.NewPtrListOffsetsRequest()
	request.IsolationLevel = isolation
	for topic, numbers := range partitions {
		t := kmsg.ListOffsetsRequestTopic{Topic: topic}
		for _, partition := range numbers {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = partition, timestamp(topicPartition{topic, partition})
			t.Partitions = append(t.Partitions, p)
		}
		request.Topics = append(request.Topics, t)
	}
	listed := listedOffsets{}
	response, err := request.RequestWith(ctx, c.client)
	if response == nil {
		return listed, err
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if failure := kerr.ErrorForCode(p.ErrorCode); failure != nil {
				err = fmt.Errorf("list the offsets of partition %d: %w", p.Partition, failure)
				continue
			}
			listed[topicPartition{t.Topic, p.Partition}] = p
		}
	}
	return listed, err
}
