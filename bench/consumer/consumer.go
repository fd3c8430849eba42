package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"github.com/keyspread/keyspread/bench/dedup"
)

// brokerTimeout limits the check at the start, a synchronous commit, and one attempt to publish.
const brokerTimeout = 15 * time.Second

// fetchBackoff is the pause after a poll that returned only errors.
const fetchBackoff = time.Second / 2

// Run consumes until ctx is cancelled. It then finishes the running records, commits, leaves the group
// and returns nil. No handler is running when it returns, so the caller can close the store.
//
// It returns an error if the configuration is invalid, no broker answers, or a topic does not exist. It also returns,
// before any further effect, if the store is not the one that the group has relied on: see [ScopeError], [StoreError]
// and [RewindError]. All other failures are logged and retried.
//
// The options configure the client, e.g. with [kgo.SeedBrokers], TLS and SASL. Run changes the defaults
// to read committed, a [kgo.FetchMaxWait] of 100 ms and a [kgo.MetadataMaxAge] of 30 s. It overrides the group, the
// topics, the commits, acks, idempotence and the client's context. It never calls the functions of [kgo.OnPartitionsAssigned],
// [kgo.OnPartitionsRevoked] and [kgo.OnPartitionsLost]: use Config.OnAssignment.
// Options that change what is committed or published are errors.
//
// [kgo.ConsumeStartOffset] or [kgo.ConsumeResetOffset] says where to start a topic for which the group has no offsets.
// Neither skips records after that. A partition that is added later is read from its start, and so is a partition
// whose committed offset is out of range. With [kgo.NoResetOffset], the latter stops with an error instead.
func Run(ctx context.Context, config Config, options ...kgo.Opt) error {
	err := run(ctx, config, options)
	for evicted := errors.Is(err, errEvicted); evicted && err != nil && !isRefusal(err); err = run(ctx, config, options) {
		cmp.Or(config.Logger, slog.Default()).Warn("starting a new client", "error", err)
		sleep(ctx, fetchBackoff)
	}
	if err != nil {
		return fmt.Errorf("consumer: %w", err)
	}
	return nil
}

// errEvicted ends a client whose partitions are out of date.
//
// A client should report the loss of its partitions before it joins under a new member ID. If it has not, another member may have
// processed those partitions meanwhile, and only a new client reads that member's commits.
var errEvicted = errors.New("the group has evicted this member during a rebalance")

// run consumes with one client. It returns nil after parent has ended.
func run(parent context.Context, config Config, options []kgo.Opt) error {
	ctx, abandon := context.WithCancel(parent)
	defer abandon()
	c, err := newConsumer(ctx, config, options)
	if err != nil {
		return err
	}
	c.abandon = abandon
	err = c.consume(ctx)
	switch {
	case c.auditor.hasRefused():
		return c.auditor.failure.Load().err
	case parent.Err() != nil:
		return nil
	}
	return cmp.Or(err, errEvicted)
}

// consume returns nil after ctx has ended, and closes the client.
func (c *consumer) consume(ctx context.Context) error {
	// The watchdog and the commits outlast ctx, because a handler can hold up the shutdown.
	var background sync.WaitGroup
	defer background.Wait()
	watching, stopWatching := context.WithCancel(context.Background())
	defer stopWatching()
	defer c.scheduler.running.Wait()
	defer c.client.CloseAllowingRebalance() // revokes all partitions, and ends a publish that is still waiting

	if err := c.prepare(ctx); err != nil {
		return err
	}
	// A member that must refuse does so before it disturbs the group. After any other failure, the records wait.
	_ = c.auditInTurn(ctx, c.refresh)
	if ctx.Err() != nil {
		return nil
	}
	c.checkThreads()
	background.Go(func() { c.watch(watching) })
	background.Go(func() { c.commitPeriodically(watching) })
	background.Go(func() { c.watchCoverage(ctx) })
	background.Go(func() { c.trackStore(ctx) })
	background.Go(func() { c.checkStore(ctx) })
	background.Go(func() { c.sweep(ctx) })
	background.Go(func() { c.watchHotTier(ctx) })
	background.Go(func() { c.trackReadiness(ctx) })
	background.Go(func() { c.watchTransactions(ctx) })
	c.client.AddConsumeTopics(c.Topics...)
	for ctx.Err() == nil {
		fetches := c.client.PollFetches(ctx)
		if id, _ := c.client.GroupMetadata(); c.checkMember(id) == nil {
			c.enqueue(ctx, fetches)
		}
		c.client.AllowRebalance()
		if fetches.Err() != nil && fetches.NumRecords() == 0 {
			sleep(ctx, fetchBackoff) // Some errors recur at once.
		}
	}
	return nil
}

// checkMember abandons the client if its partitions were assigned to another member ID than the given one.
func (c *consumer) checkMember(id string) error {
	if c.member.ownsAs(id) {
		return nil
	}
	c.abandon()
	return errEvicted
}

type consumer struct {
	Config
	client      *kgo.Client
	scheduler   *scheduler
	member      *member
	auditor     *auditor
	abandon     func()              // ends the client after a refusal; see also errEvicted
	publishing  *semaphore.Weighted // held while a dead letter is produced
	committing  *semaphore.Weighted // held during a commit
	keyListed   chan struct{}       // wakes trackStore
	scopePrefix dedup.Key
	hasScope    bool          // The program has set Config.Scope.
	slow        time.Duration // how long a call may take before it is reported
	start       kgo.Offset    // where the user's options start a topic that is new to the group

	recent       recentValues
	coarseKeyLog rate.Sometimes
	fetchLog     rate.Sometimes
}

func newConsumer(ctx context.Context, config Config, options []kgo.Opt) (*consumer, error) {
	// Without a timeout of the user's choice, a call is reported long before it is cancelled.
	slow := cmp.Or(config.Timeout, reportInterval)
	hasScope := config.Scope != ""
	config.setDefaults()
	if err := config.validate(); err != nil {
		return nil, err
	}
	c := &consumer{
		Config:       config,
		member:       &member{shutdown: ctx, report: config.OnAssignment, owned: map[topicPartition]bool{}},
		auditor:      newAuditor(config.Handler.store),
		hasScope:     hasScope,
		publishing:   semaphore.NewWeighted(1),
		committing:   semaphore.NewWeighted(1),
		keyListed:    make(chan struct{}, 1),
		scopePrefix:  dedup.Scoped(config.Scope, nil),
		slow:         min(slow, config.Timeout),
		coarseKeyLog: rate.Sometimes{Interval: time.Minute},
		fetchLog:     rate.Sometimes{Interval: time.Second},
	}
	options = c.clientOptions(options)
	safeStart, err := c.takeOverStart(options)
	if err != nil {
		return nil, fmt.Errorf("client options: %w", err)
	}
	client, err := kgo.NewClient(append(options, safeStart...)...)
	if err != nil {
		return nil, fmt.Errorf("client options: %w", err)
	}
	c.client = client
	// The other half of the rebalance timeout is for the last commit and for joining again.
	c.GracePeriod = cmp.Or(c.GracePeriod, min(c.Timeout, client.OptValue(kgo.RebalanceTimeout).(time.Duration)/2))
	c.scheduler = newScheduler(ctx, c.Config, client, c.process)
	return c, nil
}

func (c *consumer) clientOptions(user []kgo.Opt) []kgo.Opt {
	defaults := []kgo.Opt{
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(100 * time.Millisecond), // A resumed partition waits for the fetch in flight.
		kgo.MetadataMaxAge(30 * time.Second),     // An added partition would otherwise wait for up to 5 minutes.
		kgo.RecordDeliveryTimeout(brokerTimeout),
		kgo.ProducerLinger(0),
		kgo.ProducerBatchMaxBytes(64 << 20), // The broker decides what is too large, after compression.
		kgo.WithLogger(clientLogger{c.Logger}),
	}
	required := []kgo.Opt{
		kgo.WithContext(context.Background()), // The last commit happens after the caller's context ends.
		kgo.ConsumerGroup(c.Group),
		kgo.ConsumeTopics(), // Without topics the client does not join the group before prepare has passed.
		kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
		kgo.KeepControlRecords(), // Committing past transaction markers lets the lag reach 0.
		kgo.RequiredAcks(kgo.AllISRAcks()),
		// After a purge, sequence numbers start again, and the broker could discard a letter as a duplicate.
		kgo.DisableIdempotentWrite(),
		kgo.OnPartitionsAssigned(func(_ context.Context, client *kgo.Client, added map[string][]int32) {
			if id, _ := client.GroupMetadata(); c.checkMember(id) == nil {
				c.scheduler.own(added)
				c.member.assign(id, added)
				c.auditor.wake() // A member that has joined may have added a topic to the scope.
			}
		}),
		kgo.OnPartitionsRevoked(func(ctx context.Context, _ *kgo.Client, revoked map[string][]int32) {
			if err := c.commit(ctx, c.scheduler.revoke(revoked)); err != nil {
				c.Logger.Warn("commit failed, so finished records will be delivered again", "error", err)
			}
			c.member.revoke(revoked)
		}),
		kgo.OnPartitionsLost(func(ctx context.Context, _ *kgo.Client, _ map[string][]int32) {
			lost := c.member.partitions() // The client leaves out those that it was about to revoke.
			c.member.leave()
			c.scheduler.revoke(lost)
			// A commit that has begun must fail before the member joins again, or it could undo that of the next owner.
			_ = c.commit(ctx, nil)
		}),
	}
	return slices.Concat(defaults, user, required)
}

// prepare rejects the client options that cannot be overridden, verifies the topics, and sets up a renamed group.
func (c *consumer) prepare(ctx context.Context) error {
	for _, name := range []string{"ConsumeRegex", "DefaultProduceTopicAlways", "ManualFlushing"} {
		if value := c.client.OptValue(name); value == true {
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
	if err := c.inspectDeadLetterTopic(ctx); err != nil {
		return err
	}
	if len(response.Brokers) > 0 {
		c.readMetadataLimit(ctx, response.Brokers[0].NodeID)
	}
	return c.adoptOffsets(ctx)
}

// checkThreads warns of a store that does not suit Config.Concurrency.
func (c *consumer) checkThreads() {
	if limit := c.Handler.transactions; limit > 0 && c.Concurrency > limit {
		c.Logger.Warn(fmt.Sprintf("only %d of %d threads can run, because each needs a connection to the store; "+
			"raise the size of the pool to %d", limit, c.Concurrency, c.Concurrency+1))
	}
}

// enqueue hands the records of a poll to the scheduler. It does not wait for them, because rebalances are
// blocked while it runs.
func (c *consumer) enqueue(ctx context.Context, fetches kgo.Fetches) {
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if p.Err != nil && ctx.Err() == nil {
			c.fetchLog.Do(func() { c.logFetchError(p) })
		}
		if len(p.Records) > 0 {
			c.scheduler.add(p.Records)
		}
	})
}

func (c *consumer) logFetchError(p kgo.FetchTopicPartition) {
	message := "fetch failed"
	if errors.Is(p.Err, kerr.UnknownTopicID) {
		message += "; if the topic was created again, restart the consumer"
	}
	c.Logger.Error(message, "topic", p.Topic, "partition", p.Partition, "error", p.Err)
}

// A clientLogger forwards the warnings and errors of the client, such as failed periodic commits.
type clientLogger struct{ *slog.Logger }

func (clientLogger) Level() kgo.LogLevel { return kgo.LogLevelInfo }

func (l clientLogger) Log(level kgo.LogLevel, message string, args ...any) {
	switch {
	case strings.Contains(message, "OFFSET_OUT_OF_RANGE"): // After a restart, the client logs this only as info.
		l.Error("records were deleted before they were processed; check the topic's retention: "+message, args...)
	case level <= kgo.LogLevelWarn:
		l.Warn(message, args...)
	}
}
