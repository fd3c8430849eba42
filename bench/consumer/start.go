package consumer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A client applies its start offset to each partition without a commit. With a start at the end, it would skip the
// first records of an added partition, and those that reach an idle partition while the group is down. So the user's
// start offset applies only once per topic: it is committed for all partitions in one request, before any is read.
// A partition without a commit was then added later, and is read from its start.

var atStart = kgo.NewOffset().AtStart()

// adjustFunc is the argument of [kgo.AdjustFetchOffsetsFn].
type adjustFunc = func(context.Context, map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error)

// takeOverStart notes where the options start a new group. It returns further options that keep the client itself
// from skipping records, and that pass the progress of a partition's previous owner to the scheduler.
func (c *consumer) takeOverStart(options []kgo.Opt) ([]kgo.Opt, error) {
	// Only a client can tell what options say. This one has no topics and none of the user's hooks, so it does nothing.
	inert := []kgo.Opt{kgo.BrokerMaxReadBytes(1 << 30)} // the maximum, which allows any kgo.FetchMaxBytes
	for _, option := range options {
		switch option.(type) {
		case kgo.ConsumerOpt, kgo.GroupOpt:
			inert = append(inert, option)
		}
	}
	idleClient, err := kgo.NewClient(inert...)
	if err != nil {
		return nil, err
	}
	defer idleClient.Close()
	c.start = idleClient.OptValue(kgo.ConsumeStartOffset).(kgo.Offset)

	// The reset offset applies when a position is out of range, usually because retention has deleted the record.
	// The client's default then continues with the oldest record, whereas a reset to the end would skip all of them.
	reset := idleClient.OptValue(kgo.ConsumeResetOffset).(kgo.Offset)
	rewind := kgo.RewindOffset(time.Minute)
	isRewind := reset.EpochOffset() == rewind.EpochOffset()
	stops := reset.AtEnd() == kgo.NoResetOffset()
	if reset != atStart && !isRewind && !stops {
		reset = rewind
	}
	onFetched := idleClient.OptValue(kgo.OnOffsetsFetched).(fetchedFunc)
	safe := []kgo.Opt{
		kgo.ConsumeStartOffset(atStart),
		kgo.ConsumeResetOffset(reset),
		kgo.OnOffsetsFetched(func(ctx context.Context, client *kgo.Client, response *kmsg.OffsetFetchResponse) error {
			c.inherit(response)
			if onFetched == nil {
				return nil
			}
			return onFetched(ctx, client, response)
		}),
	}
	if c.start == atStart {
		return safe, nil
	}
	user := idleClient.OptValue(kgo.AdjustFetchOffsetsFn).(adjustFunc)
	return append(safe, kgo.AdjustFetchOffsetsFn(
		func(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			if err := c.placePartitions(ctx, offsets); err != nil || user == nil {
				return offsets, err
			}
			return user(ctx, offsets)
		})), nil
}

// placePartitions sets the offsets of newly assigned partitions that had no commit. A rebalance ends ctx.
func (c *consumer) placePartitions(ctx context.Context, offsets map[string]map[int32]kgo.Offset) error {
	// Only the owner of partition 0 commits the start. If two members did, the later end could replace the earlier one.
	// A member commits before it waits, because another member may be waiting for it on a second topic.
	for topic, partitions := range offsets {
		if partitions[0] == atStart {
			c.commitStart(ctx, topic)
		}
	}
	for topic, partitions := range offsets {
		var committed kadm.Offsets
		for partition, offset := range partitions {
			if offset != atStart {
				continue
			}
			if committed == nil {
				committed = c.awaitOffsets(ctx, topic)
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if commit, ok := committed.Lookup(topic, partition); ok {
				partitions[partition] = kgo.NewOffset().At(commit.At)
				start := progress{position: kgo.EpochOffset{Epoch: commit.LeaderEpoch, Offset: commit.At}}
				c.scheduler.inherit(topicPartition{topic, partition}, start)
				continue
			}
			c.Logger.Warn("the group has offsets for the topic but not for this partition, which counts as added, "+
				"so it is read from its start", "topic", topic, "partition", partition)
		}
	}
	return nil
}

// awaitOffsets returns the group's offsets once it has some for the topic, or when ctx ends.
func (c *consumer) awaitOffsets(ctx context.Context, topic string) (committed kadm.Offsets) {
	c.insist(ctx, topic, func(ctx context.Context) (err error) {
		if committed, err = c.offsetsOf(ctx, c.Group); err == nil && len(committed[topic]) == 0 {
			return errors.New("the member that owns partition 0 has not committed them: see its log")
		}
		return err
	})
	return committed
}

// commitStart commits the start of all partitions of a topic, unless the group has offsets for it or ctx ends.
func (c *consumer) commitStart(ctx context.Context, topic string) {
	var starts kmsg.OffsetCommitRequestTopic
	c.insist(ctx, topic, func(ctx context.Context) error {
		committed, err := c.offsetsOf(ctx, c.Group)
		if err != nil || len(committed[topic]) > 0 {
			return err
		}
		if starts.Partitions == nil { // A retry sends the same offsets, because the first request may still succeed.
			if starts, err = c.resolveStart(ctx, topic); err != nil {
				return err
			}
		}
		// A member may commit partitions that it does not own. The client's own methods expect owned partitions.
		request := kmsg.NewPtrOffsetCommitRequest()
		request.Group = c.Group
		request.MemberID, request.Generation = c.client.GroupMetadata()
		request.Topics = append(request.Topics, starts)
		response, err := request.RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return fmt.Errorf("commit partition %d: %w", p.Partition, err)
				}
			}
		}
		return nil
	})
}

// insist repeats a step towards the first offsets of a topic until it succeeds or ctx ends.
func (c *consumer) insist(ctx context.Context, topic string, try func(context.Context) error) {
	reported := time.Now() // A short wait is normal while the group forms.
	for ctx.Err() == nil {
		bounded, cancel := context.WithTimeout(ctx, brokerTimeout)
		err := try(bounded)
		cancel()
		if err == nil {
			return
		}
		if time.Since(reported) >= reportInterval {
			reported = time.Now()
			c.Logger.Warn("waiting for the group's first offsets", "topic", topic, "error", err)
		}
		sleep(ctx, fetchBackoff)
	}
}

// resolveStart returns the offset that c.start means for each partition, as [kgo.ConsumeStartOffset] defines it.
func (c *consumer) resolveStart(ctx context.Context, topic string) (starts kmsg.OffsetCommitRequestTopic, err error) {
	if c.start == c.start.AtCommitted() {
		return starts, errors.New("the start offset is AtCommitted: set the offsets with kafka-consumer-groups.sh")
	}
	var spec struct { // An Offset shows these fields only as JSON.
		At, Relative int64
		Lookback     string
	}
	text, _ := c.start.MarshalJSON() // never fails
	if err := json.Unmarshal(text, &spec); err != nil {
		return starts, err
	}
	topics, err := kadm.NewClient(c.client).ListTopics(ctx, topic)
	if err = errors.Join(err, topics.Error()); err != nil {
		return starts, err
	}
	partitions := map[string][]int32{topic: topics[topic].Partitions.Numbers()}
	list := func(timestamp func(topicPartition) int64) listedOffsets {
		listed, listErr := c.listOffsets(ctx, partitions, c.isolation(), timestamp)
		err = errors.Join(err, listErr)
		return listed
	}
	first := list(always(earliestTimestamp))
	end := list(always(latestTimestamp))
	var base listedOffsets // nil for an exact offset
	switch lookback, notLookback := time.ParseDuration(spec.Lookback); {
	case notLookback == nil:
		newest := list(always(maxTimestamp))
		base = list(func(id topicPartition) int64 { return max(0, newest[id].Timestamp-lookback.Milliseconds()) })
	case c.start == c.start.AfterMilli(spec.At):
		base = list(always(spec.At))
	case spec.At == earliestTimestamp:
		base = first
	case spec.At == latestTimestamp:
		base = end
	}
	if err != nil {
		return starts, err
	}
	starts.Topic, starts.TopicID = topic, topics[topic].ID
	for _, partition := range partitions[topic] {
		id := topicPartition{topic, partition}
		at := spec.At
		if base != nil {
			at = base[id].Offset
		}
		if at < 0 { // No record is as recent as the time.
			at = end[id].Offset
		}
		at = min(max(at+spec.Relative, first[id].Offset), end[id].Offset)
		starts.Partitions = append(starts.Partitions,
			kmsg.OffsetCommitRequestTopicPartition{Partition: partition, Offset: at, LeaderEpoch: -1})
	}
	return starts, nil
}
