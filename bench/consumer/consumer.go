package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// Config configures [Run]. The first five fields are required.
type Config struct {
	Group  string
	Topics []string
	// DeadLetterTopic must exist and must not be compacted. Its max.message.bytes and [kgo.ProducerBatchMaxBytes]
	// must allow the largest record plus 4 kB of headers. Otherwise such a record blocks its partition.
	DeadLetterTopic string
	// Key returns the dedup key of a record. It is called concurrently. After an error the record is
	// dead-lettered with the class [deadletter.Undecodable]. The key must not depend on the offset or
	// the timestamp, because a duplicate or a replay has new ones.
	Key     func(*kgo.Record) (dedup.Key, error)
	Handler Handler

	// Attempts is how often the handler may fail for a record before it is dead-lettered. The default
	// is 5. The count restarts after a restart or when the partition is reassigned.
	Attempts int
	// MinBackoff and MaxBackoff limit the delay between retries, which doubles each time and has a
	// jitter of 50%. The defaults are 100 ms and 5 s.
	MinBackoff, MaxBackoff time.Duration
	// GracePeriod is how long a rebalance or a shutdown waits for a running handler before it cancels
	// the handler's context. The default is 10 s. Keep it well below [kgo.RebalanceTimeout].
	GracePeriod time.Duration
	// Classifier assigns a failure class to the last error of the handler.
	Classifier deadletter.Classifier
	// Logger defaults to [slog.Default].
	Logger *slog.Logger
}

func (c *Config) setDefaults() {
	c.Attempts = cmp.Or(c.Attempts, 5)
	c.MinBackoff = cmp.Or(c.MinBackoff, min(100*time.Millisecond, cmp.Or(c.MaxBackoff, time.Second)))
	c.MaxBackoff = cmp.Or(c.MaxBackoff, max(5*time.Second, c.MinBackoff))
	c.GracePeriod = cmp.Or(c.GracePeriod, 10*time.Second)
	c.Logger = cmp.Or(c.Logger, slog.Default())
}

func (c *Config) validate() error {
	switch {
	case c.Group == "":
		return errors.New("Config.Group is empty: name the consumer group")
	case len(c.Topics) == 0:
		return errors.New("Config.Topics is empty: name the topics to consume")
	case c.DeadLetterTopic == "":
		return errors.New("Config.DeadLetterTopic is empty: name the topic for records that fail")
	case slices.Contains(c.Topics, c.DeadLetterTopic):
		return fmt.Errorf("Config.DeadLetterTopic %q is also in Config.Topics: use a separate topic", c.DeadLetterTopic)
	case c.Key == nil:
		return errors.New("Config.Key is nil: set a function that returns the dedup key of a record")
	case c.Handler.invalid != nil:
		return fmt.Errorf("Config.Handler: %w", c.Handler.invalid)
	case c.Handler.deliver == nil:
		return errors.New("Config.Handler is not set: use AtLeastOnce, AtMostOnce or ExactlyOnce")
	case c.Attempts < 0:
		return fmt.Errorf("Config.Attempts is %d: must be positive", c.Attempts)
	case c.MinBackoff < 0 || c.MaxBackoff < c.MinBackoff:
		return fmt.Errorf("Config.MinBackoff is %s and MaxBackoff is %s: must be positive and in ascending order",
			c.MinBackoff, c.MaxBackoff)
	case c.GracePeriod < 0:
		return fmt.Errorf("Config.GracePeriod is %s: must be positive", c.GracePeriod)
	}
	return nil
}

// brokerTimeout limits the check at the start, a synchronous commit, and one attempt to publish.
const brokerTimeout = 15 * time.Second

// Run consumes until ctx is cancelled. It then finishes the running records, commits, leaves the group
// and returns nil. No handler is running when it returns, so the caller can close the store.
//
// It returns an error if the configuration is invalid, no broker answers, or a topic does not exist.
// Later failures are logged and retried.
//
// The options configure the client, e.g. with [kgo.SeedBrokers], TLS and SASL. Run changes the defaults
// to read committed and a [kgo.FetchMaxWait] of 100 ms. It overrides the group, the topics, the rebalance
// callbacks, acks and the client's context. Options that change what is committed or published are errors.
func Run(ctx context.Context, config Config, options ...kgo.Opt) error {
	config.setDefaults()
	if err := config.validate(); err != nil {
		return fmt.Errorf("consumer: %w", err)
	}
	c := &consumer{Config: config, workers: map[topicPartition]*worker{}}
	var err error
	if c.client, err = kgo.NewClient(c.clientOptions(options)...); err != nil {
		return fmt.Errorf("consumer: client options: %w", err)
	}
	defer c.running.Wait()
	defer c.client.CloseAllowingRebalance() // revokes all partitions, and ends a publish that is still waiting
	if err := c.check(ctx); err != nil && ctx.Err() == nil {
		return fmt.Errorf("consumer: %w", err)
	}
	c.client.AddConsumeTopics(c.Topics...)
	for ctx.Err() == nil {
		c.dispatch(ctx, c.client.PollFetches(ctx))
		c.client.AllowRebalance()
	}
	return nil
}

type topicPartition struct {
	topic     string
	partition int32
}

type consumer struct {
	Config
	client  *kgo.Client
	running sync.WaitGroup // includes workers that outlasted the grace period

	mu      sync.Mutex
	workers map[topicPartition]*worker
}

func (c *consumer) clientOptions(user []kgo.Opt) []kgo.Opt {
	defaults := []kgo.Opt{
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(100 * time.Millisecond), // A resumed partition waits for the fetch in flight.
		kgo.RecordDeliveryTimeout(brokerTimeout),
		kgo.WithLogger(clientLogger{c.Logger}),
	}
	required := []kgo.Opt{
		kgo.WithContext(context.Background()), // The last commit happens after the caller's context ends.
		kgo.ConsumerGroup(c.Group),
		kgo.ConsumeTopics(), // Without topics the client does not join the group before check has passed.
		kgo.AutoCommitMarks(),
		kgo.BlockRebalanceOnPoll(),
		kgo.KeepControlRecords(), // Committing past transaction markers lets the lag reach 0.
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.OnPartitionsRevoked(func(ctx context.Context, _ *kgo.Client, revoked map[string][]int32) {
			c.stop(revoked)
			c.commit(ctx)
		}),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, lost map[string][]int32) { c.stop(lost) }),
	}
	return slices.Concat(defaults, user, required)
}

// check rejects the client options that cannot be overridden, and verifies that the topics exist.
func (c *consumer) check(ctx context.Context) error {
	for _, name := range []string{"ConsumeRegex", "DefaultProduceTopicAlways", "ManualFlushing", "TransactionalID"} {
		if value := c.client.OptValue(name); value != false && value != "" {
			return fmt.Errorf("client option kgo.%s is not supported: remove it", name)
		}
	}
	var request kmsg.MetadataRequest
	for _, topic := range slices.Concat(c.Topics, []string{c.DeadLetterTopic}) {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	response, err := request.RequestWith(ctx, c.client)
	if err != nil {
		return fmt.Errorf("no broker of %q answers: check the addresses and the TLS and SASL options: %w",
			c.client.OptValue(kgo.SeedBrokers), err)
	}
	for _, topic := range response.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil && err != kerr.LeaderNotAvailable {
			return fmt.Errorf("topic %q is not available: create it or grant access to it: %w", *topic.Topic, err)
		}
	}
	return CheckDeadLetterTopic(ctx, c.client, c.DeadLetterTopic)
}

// dispatch hands the records of a poll to the workers. It does not wait for them, because rebalances are
// blocked while it runs.
func (c *consumer) dispatch(ctx context.Context, fetches kgo.Fetches) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if p.Err != nil && ctx.Err() == nil {
			c.Logger.Error("fetch failed", "topic", p.Topic, "partition", p.Partition, "error", p.Err)
		}
		if len(p.Records) == 0 {
			return
		}
		id := topicPartition{p.Topic, p.Partition}
		if c.workers[id] == nil {
			c.workers[id] = c.startWorker(ctx, id)
		}
		c.workers[id].enqueue(p.Records)
	})
}

// stop ends the workers of the partitions, and waits at most the grace period for their running records.
// A record that runs longer keeps its claim, so the next owner of the partition waits for it.
func (c *consumer) stop(partitions map[string][]int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var stopping []*worker
	for id, w := range c.workers {
		if slices.Contains(partitions[id.topic], id.partition) {
			w.stop()
			stopping = append(stopping, w)
			delete(c.workers, id)
		}
	}
	for _, w := range stopping {
		<-w.work.Done()
		w.updatePause()
	}
}

func (c *consumer) commit(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	if err := c.client.CommitMarkedOffsets(ctx); err != nil {
		c.Logger.Warn("commit failed, so finished records will be delivered again", "error", err)
	}
}

// A clientLogger forwards the warnings and errors of the client, such as failed periodic commits.
type clientLogger struct{ *slog.Logger }

func (clientLogger) Level() kgo.LogLevel { return kgo.LogLevelWarn }

func (l clientLogger) Log(_ kgo.LogLevel, message string, args ...any) { l.Warn(message, args...) }
