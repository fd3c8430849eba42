package scan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
)

// The scanner sends its own Fetch requests, because kgo's consumer does not report its position. Without the
// position, a scan cannot tell a slow broker from a range that ends in aborted or compacted records.

const (
	roundBytes   = 4 << 20  // fetched from all brokers at once, before decompression
	roundMemory  = 32 << 20 // for the decoded records of a round
	recordMemory = 200      // for a kgo.Record
	sampleBytes  = 64 << 10 // fetched from one partition of a sampled topic
	backoff      = 250 * time.Millisecond
)

// A batch is the result of fetching from one partition.
type batch struct {
	cursor  *cursor
	blocks  []block // of the cursor, before the fetch
	records []*kgo.Record
	bytes   int   // as sent by the broker
	memory  int   // bytes after decoding
	next    int64 // the offset after the fetched ones
	aborted bool  // the offsets overlap an aborted transaction
	err     error
}

// fetchAll sends the records of all cursors to out, one round of requests at a time.
func (s *scanner) fetchAll(ctx context.Context, out chan<- []batch) error {
	due := time.Now() // when the rate limit allows the next round
	for slices.ContainsFunc(s.cursors, func(c *cursor) bool { return len(c.blocks) > 0 }) {
		if err := sleep(ctx, time.Until(due)); err != nil {
			return err
		}
		due = time.Now()
		var batches []batch
		err := retry(ctx, s.client, func(ctx context.Context) (err error) {
			batches, err = s.round(ctx)
			return err
		})
		out <- batches
		if err != nil {
			return err
		}
		for _, b := range batches {
			amount := len(b.records)
			if s.MaxRate.Bytes {
				amount = b.bytes
			}
			if s.MaxRate.PerSecond > 0 {
				due = due.Add(time.Duration(float64(amount) / s.MaxRate.PerSecond * 1e9))
			}
		}
		if s.Progress != nil {
			s.Progress(float64(s.passed()) / float64(max(1, s.offsets)))
		}
	}
	return nil
}

// round fetches once from every leader and advances the cursors. It fails if no cursor advances.
func (s *scanner) round(ctx context.Context) (fetched []batch, failure error) {
	if s.stale {
		m, err := s.client.Topic(ctx, s.topic)
		if err != nil {
			return nil, err
		}
		if m.Topics[s.topic].ID != s.detail.ID {
			return nil, permanent{errors.New("the topic was deleted and created again during the scan; scan it again")}
		}
		s.detail, s.stale = m.Topics[s.topic], false
	}
	var bytes, memory float64
	for _, b := range s.fetchFromLeaders(ctx) {
		bytes += float64(b.bytes)
		memory += float64(b.memory)
		c := b.cursor
		if errors.Is(b.err, kerr.OffsetOutOfRange) {
			b.next, b.err = s.skipDeleted(ctx, c)
		}
		if b.err != nil {
			s.stale = true
			failure = fmt.Errorf("partition %d, offset %d: %w", c.Partition, c.next, b.err)
		} else if b.next > c.next {
			fetched = append(fetched, b)
			c.seek(b.next)
		}
	}
	if fetched != nil {
		s.roundSize = min(roundBytes, 4*bytes, roundMemory*bytes/(1+memory))
		return fetched, nil
	}
	return nil, cmp.Or(failure, errTruncated)
}

var errTruncated = errors.New("the brokers no longer have offsets that they reported; scan the topic again")

// skipDeleted returns the new start of a partition after retention has passed the cursor.
func (s *scanner) skipDeleted(ctx context.Context, c *cursor) (int64, error) {
	starts, err := s.client.Admin.ListStartOffsets(ctx, s.topic)
	start, _ := starts.Lookup(s.topic, int32(c.Partition))
	if start.Offset <= c.next {
		return 0, cmp.Or(err, start.Err, errTruncated)
	}
	return start.Offset, nil
}

func (s *scanner) fetchFromLeaders(ctx context.Context) []batch {
	// A broker fills its response in request order, so this order keeps all partitions at a similar progress.
	byProgress := func(a, b *cursor) int { return cmp.Compare(a.progress(), b.progress()) }
	led := map[int32][]*cursor{}
	for _, c := range slices.SortedStableFunc(slices.Values(s.cursors), byProgress) {
		if leader := s.detail.Partitions[int32(c.Partition)].Leader; len(c.blocks) > 0 {
			led[leader] = append(led[leader], c)
		}
	}
	size := s.roundSize
	if rate := s.MaxRate; rate.Bytes {
		size = min(size, rate.PerSecond/4)
	} else if rate.PerSecond > 0 {
		size = min(size, rate.PerSecond*10) // The smallest records have about 10 bytes.
	}
	// A broker that hangs must leave time to find the new leader.
	ctx, cancel := context.WithTimeout(ctx, s.client.Timeout/2)
	defer cancel()
	results := make([][]batch, len(led))
	var wg sync.WaitGroup
	for i, leader := range slices.Sorted(maps.Keys(led)) {
		wg.Go(func() {
			var err error
			if results[i], err = s.fetch(ctx, leader, led[leader], 1+int32(size)/int32(len(led))); err != nil {
				results[i] = []batch{{cursor: led[leader][0], err: err}}
			}
		})
	}
	wg.Wait()
	return slices.Concat(results...)
}

// fetch requests about size bytes from one broker. Kafka returns at least one batch, whatever its size.
func (s *scanner) fetch(ctx context.Context, leader int32, cursors []*cursor, size int32) (batches []batch, _ error) {
	if leader < 0 {
		return nil, kerr.LeaderNotAvailable
	}
	topic := kmsg.FetchRequestTopic{Topic: s.topic, TopicID: s.detail.ID}
	byPartition := map[int32]*cursor{}
	for _, c := range cursors {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = int32(c.Partition)
		p.FetchOffset = c.next
		p.PartitionMaxBytes = 1 << 20
		if s.result.SampleWeight > 0 {
			p.PartitionMaxBytes = sampleBytes
		}
		topic.Partitions = append(topic.Partitions, p)
		byPartition[p.Partition] = c
	}
	request := kmsg.NewPtrFetchRequest()
	request.Topics = []kmsg.FetchRequestTopic{topic}
	request.MinBytes = 1
	request.MaxBytes = size
	request.MaxWaitMillis = 500
	options := kgo.ProcessFetchPartitionOpts{Topic: s.topic, KeepControlRecords: true}
	if !s.Uncommitted {
		request.IsolationLevel = 1
		options.IsolationLevel = kgo.ReadCommitted()
	}
	response, err := s.send(ctx, leader, request)
	if err != nil {
		return nil, err
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			c := byPartition[p.Partition]
			options.Partition, options.Offset = p.Partition, c.next
			memory := 0
			fetched, next := kgo.ProcessFetchPartition(options, &p, decompressor, func(m kgo.FetchBatchMetrics) {
				memory += m.UncompressedBytes + recordMemory*m.NumRecords
			})
			batches = append(batches, batch{
				cursor: c, blocks: c.blocks, records: fetched.Records, bytes: len(p.RecordBatches), memory: memory,
				next: next, aborted: len(p.AbortedTransactions) > 0, err: fetched.Err,
			})
		}
	}
	return batches, kerr.ErrorForCode(response.ErrorCode)
}

// send names the topic by its ID, unless the metadata has none. A broker can offer the newer versions all the same.
func (s *scanner) send(ctx context.Context, leader int32, request *kmsg.FetchRequest) (*kmsg.FetchResponse, error) {
	broker := s.client.Broker(int(leader))
	if s.detail.ID != (kadm.TopicID{}) {
		return request.RequestWith(ctx, broker)
	}
	response, err := broker.Request(ctx, fetchByName{request})
	fetched, _ := response.(*kmsg.FetchResponse)
	return fetched, err
}

// fetchByName is limited to the versions that have the name of a topic. Later ones have only its ID (KIP-516).
type fetchByName struct{ *kmsg.FetchRequest }

func (fetchByName) MaxVersion() int16 { return 12 }

var decompressor = kgo.DefaultDecompressor()

// A permanent error is not retried.
type permanent struct{ error }

// retry calls try until it succeeds or the client's timeout has passed. That allows for a leader election.
func retry(parent context.Context, c *kafka.Client, try func(context.Context) error) (failure error) {
	ctx, cancel := context.WithTimeout(parent, c.Timeout)
	defer cancel()
	for {
		err := try(ctx)
		code, isCode := errors.AsType[*kerr.Error](err)
		if _, ok := err.(permanent); ok || err == nil || isCode && !code.Retriable {
			return err
		}
		if failure == nil || ctx.Err() == nil { // The deadline must not hide the cause.
			failure = err
		}
		if sleep(ctx, backoff) != nil {
			return cmp.Or(parent.Err(), failure)
		}
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}
