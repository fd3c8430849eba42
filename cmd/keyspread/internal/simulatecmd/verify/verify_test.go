package verify_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulatecmd/verify"
)

// short has fast timers, so that a run takes about a second.
const short = `
name: short
workload:
  duration: 600ms
  rate: 500/s
  users: {count: 100}
  tenants: {count: 3}
  hot: [{key: user-7, rate: 200/s}]
  nullShare: 5%
topic: {partitions: [4]}
consumers: {count: 2, service: {rate: 2000/s, distribution: constant}}
kafka:
  producer: {linger.ms: 1}
  consumer: {auto.commit.interval.ms: 100, heartbeat.interval.ms: 50, fetch.max.wait.ms: 50}
`

func read(t *testing.T, text string, set ...string) *scenario.Scenario {
	t.Helper()
	s, err := scenario.Read(strings.NewReader(text), "t.yaml", scenario.Options{Set: set})
	assert.NilError(t, err)
	return s
}

func prepare(t *testing.T, text string, set ...string) *verify.Comparison {
	t.Helper()
	report, err := verify.Prepare(t.Context(), read(t, text, set...), bench.Runner{})
	assert.NilError(t, err)
	return report.Comparisons[0]
}

// A fake is a cluster with the topic "orders" and the group "billing", which belong to somebody else.
type fake struct {
	*kfake.Cluster
	cluster *verify.Cluster
	admin   *kadm.Client
}

func startFake(t *testing.T) fake {
	t.Helper()
	c, err := kfake.NewCluster(kfake.SeedTopics(4, "orders"), kfake.GroupMinSessionTimeout(time.Millisecond))
	assert.NilError(t, err)
	t.Cleanup(c.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...))
	assert.NilError(t, err)
	t.Cleanup(client.Close)
	f := fake{c, &verify.Cluster{Config: new(kafka.Config), Address: c.ListenAddrs()[0], Timeout: 30 * time.Second},
		kadm.NewClient(client)}
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 0, -1)
	assert.NilError(t, f.admin.CommitAllOffsets(t.Context(), "billing", offsets))
	return f
}

// contents returns the names of all topics and groups.
func contents(t *testing.T, admin *kadm.Client) string {
	t.Helper()
	topics, err := admin.ListTopics(kadm.WithAuthorizedOps(t.Context())) // This option bypasses the cache.
	assert.NilError(t, err)
	groups, err := admin.ListGroups(t.Context())
	assert.NilError(t, err)
	return strings.Join(append(topics.Names(), groups.Groups()...), " ")
}

func (f fake) measure(t *testing.T, c *verify.Comparison) *bench.Result {
	t.Helper()
	assert.NilError(t, c.Measure(t.Context(), f.cluster, nil))
	assert.Equal(t, c.Skipped, "")
	assert.Equal(t, contents(t, f.admin), "orders billing")
	assert.Equal(t, c.Measured.Records, c.Simulated.Records)
	return c.Measured.Result
}

func TestMeasureProcessesEveryRecordOnce(t *testing.T) {
	t.Parallel()
	// The cases mostly wait, so they all run at once. t.Parallel would allow only one per core.
	var cases sync.WaitGroup
	defer cases.Wait()
	for name, set := range map[string][]string{
		"range":       nil,
		"cooperative": {"consumers.assignor=cooperative-sticky"},
		"KIP-848": {"kafka={consumer: {group.protocol: consumer, auto.commit.interval.ms: 100}, " +
			"broker: {group.consumer.heartbeat.interval.ms: 100}}"},
		"second topic": {"strategies=[isolated: {top: 1, topic: hot, partitions: 2, consumers: 1}]"},
		"scaling":      {"changes=[{at: 150ms, consumers: 3}, {at: 400ms, consumers: 1}]"},
	} {
		run := func(t *testing.T) {
			c := prepare(t, short, set...)
			var r *bench.Result
			if name == "KIP-848" { // The in-process cluster takes the broker's settings from the scenario.
				assert.NilError(t, c.Measure(t.Context(), nil, nil))
				assert.Equal(t, c.Skipped, "")
				r = c.Measured.Result
			} else {
				r = startFake(t).measure(t, c)
			}
			assert.DeepEqual(t, r.Load, c.Simulated.Load)
			assert.Check(t, *r.LostRecords == 0, "%d records were lost", *r.LostRecords)
			assert.Check(t, *r.DuplicateRecords == 0, "%d records were repeated", *r.DuplicateRecords)
			assert.Check(t, r.ReorderedRecords == 0, "%v records were reordered", r.ReorderedRecords)
			assert.Assert(t, *r.CommittedLagMax > 0 && *r.LatencyP50Seconds > 0)
		}
		cases.Go(func() { t.Run(name, run) })
	}
}

func TestCrashRepeatsUncommittedRecords(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	f := startFake(t)
	c := prepare(t, short, "workload.duration=2s", "kafka.consumer={auto.commit.interval.ms: 4000, "+
		"heartbeat.interval.ms: 100}", "consumers.changes=[{at: 1500ms, consumer: 1, stop: true, sessionTimeout: 1s}]")
	r := f.measure(t, c)
	assert.Equal(t, *r.LostRecords, 0)
	assert.Assert(t, *r.DuplicateRecords > 0, "a member that shuts down cleanly would have committed")
}

func TestAddedPartitions(t *testing.T) {
	testmode.SkipUnlessLong(t)
	for reset, loses := range map[string]bool{"latest": true, "earliest": false} {
		t.Run(reset, func(t *testing.T) {
			t.Parallel()
			// The producer sees the partitions during the traffic, and the consumers after it.
			r := startFake(t).measure(t, prepare(t, short, "workload.duration=1s",
				"changes=[{at: 100ms, partitions: 6}]", "kafka.producer={metadata.max.age.ms: 100}",
				"kafka.consumer={metadata.max.age.ms: 3000, fetch.max.wait.ms: 50, "+
					"auto.commit.interval.ms: 100, heartbeat.interval.ms: 50, auto.offset.reset: "+reset+"}"))
			added := int(r.Load[4].Records + r.Load[5].Records)
			assert.Assert(t, added > 0)
			assert.Equal(t, *r.LostRecords > 0, loses)
			assert.Assert(t, *r.LostRecords <= added)
		})
	}
}

// The three producers switch 1, 2 and 3 s after the growth, and the group finds the new partitions after the traffic.
// The moved keys send about 100/s. A third of that is overtaken for one second and two thirds for another, or 100 records.
func TestProducersSeeAddedPartitionsApart(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	c := prepare(t, short, "workload={duration: 3500ms, rate: 200/s, keys: 20, producers: 3}",
		"changes=[{at: 100ms, partitions: 8}]", "kafka.producer={metadata.max.age.ms: 4000}",
		"kafka.consumer={metadata.max.age.ms: 7000, fetch.max.wait.ms: 50, "+
			"auto.commit.interval.ms: 100, heartbeat.interval.ms: 50, auto.offset.reset: earliest}")
	r := startFake(t).measure(t, c)
	assert.Assert(t, 50 < r.ReorderedRecords && r.ReorderedRecords < 150, r.ReorderedRecords)
}

func TestCancelCleansUp(t *testing.T) {
	t.Parallel()
	for _, key := range []kmsg.Key{kmsg.CreateTopics, kmsg.OffsetCommit, kmsg.SyncGroup, kmsg.Produce} {
		f := startFake(t)
		ctx, cancel := context.WithCancel(t.Context())
		f.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
			cancel()
			return nil, nil, false
		})
		assert.ErrorIs(t, prepare(t, short, "workload.duration=1m").Measure(ctx, f.cluster, nil), context.Canceled)
		assert.Equal(t, contents(t, f.admin), "orders billing", "cancelled at %s", key.Name())
	}
}

func TestExistingTopicIsNotDeleted(t *testing.T) {
	t.Parallel()
	f, c := startFake(t), prepare(t, short)
	c.Topic = "orders"
	assert.ErrorIs(t, c.Measure(t.Context(), f.cluster, nil), kerr.TopicAlreadyExists)
	assert.Equal(t, contents(t, f.admin), "orders billing")
}

func TestRemainingTopicIsNamed(t *testing.T) {
	t.Parallel()
	f, c := startFake(t), prepare(t, short, "workload.duration=200ms")
	f.ControlKey(int16(kmsg.DeleteTopics), func(request kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		response := request.ResponseKind().(*kmsg.DeleteTopicsResponse)
		response.Topics = []kmsg.DeleteTopicsResponseTopic{{Topic: &c.Topic, ErrorCode: kerr.TopicDeletionDisabled.Code}}
		return response, nil, true
	})
	assert.NilError(t, c.Measure(t.Context(), f.cluster, nil))
	left, _ := finding.Find(c.Measured.Findings, verify.NotDeleted)
	assert.Assert(t, strings.HasPrefix(left.Description, "topic "+c.Topic+" ("), left.Description)

	ctx, cancel := context.WithCancel(t.Context())
	c.Topic += "-again"
	err := c.Measure(ctx, f.cluster, func(float64) { cancel() })
	assert.ErrorContains(t, err, "Could not delete topic "+c.Topic+" (")
	assert.Assert(t, !errors.Is(err, context.Canceled), "the command would replace the message")
}

func TestSkipsWhatItCannotRun(t *testing.T) {
	t.Parallel()
	f := startFake(t)
	for reason, set := range map[string][]string{
		"fifo":         {"consumers.model=fifo"},
		"one thread":   {"consumers.parallelPartitions=true"},
		"fair queuing": {"strategies=[fair-queue]"},
		"share groups": {"strategies=[share-group]"},
		"migrations":   {"changes=[{at: 100ms, partitions: 6}]", "migrations=[drain-first]"},
		"the broker has": {"kafka={consumer: {group.protocol: consumer}, " +
			"broker: {group.consumer.heartbeat.interval.ms: 7}}"},
		"eviction": {"kafka.consumer={max.poll.interval.ms: 300, heartbeat.interval.ms: 50}",
			"consumers.changes=[{at: 100ms, consumer: 0, stop: true, until: 600ms}]"},
	} {
		c := prepare(t, short, set...)
		assert.NilError(t, c.Measure(t.Context(), f.cluster, nil))
		assert.Assert(t, c.Measured == nil && strings.Contains(c.Skipped, reason), "%s: skipped %q", reason, c.Skipped)
		assert.Equal(t, contents(t, f.admin), "orders billing")
	}
}

func TestSkipsUnexpectedEviction(t *testing.T) {
	t.Parallel()
	c := prepare(t, short, "kafka.consumer={max.poll.interval.ms: 300, heartbeat.interval.ms: 50}",
		"consumers.service.rate=2/s", "workload.duration=100ms")
	c.Skipped = "" // The simulation predicts it, but a slow machine could cause it too.
	assert.NilError(t, c.Measure(t.Context(), nil, nil))
	assert.Assert(t, c.Measured == nil && strings.Contains(c.Skipped, "eviction"), c.Skipped)
}

func TestWarnsOfSlowBroker(t *testing.T) {
	testmode.SkipUnlessLong(t)
	t.Parallel()
	f := startFake(t)
	f.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		f.DropControl()
		time.Sleep(time.Second) // The producer's buffer of 32 MiB fills up.
		return nil, nil, false
	})
	s := read(t, short, "workload.sizes={fixed: 200kB}")
	w, err := verify.NewWorkload(t.Context(), s.Cases()[0])
	assert.NilError(t, err)
	_, findings, err := w.Produce(t.Context(), *f.cluster, "orders", nil)
	assert.NilError(t, err)
	late, _ := finding.Find(findings, verify.MissedSchedule)
	assert.Equal(t, late.Variant, finding.Variant("producer"))
}

func TestProducePlacesKeysLikeTheClient(t *testing.T) {
	t.Parallel()
	f, s := startFake(t), read(t, short, "workload.duration=100ms", "workload.rate=3000/s")
	w, err := verify.NewWorkload(t.Context(), s.Cases()[0])
	assert.NilError(t, err)
	assert.NilError(t, w.Check(t.Context(), *f.cluster, "orders"))
	written, _, err := w.Produce(t.Context(), *f.cluster, "orders", nil)
	assert.NilError(t, err)
	assert.Equal(t, written, w.Records)

	client, err := kgo.NewClient(kgo.SeedBrokers(f.cluster.Address), kgo.ConsumeTopics("orders"))
	assert.NilError(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	java := kgo.StickyKeyPartitioner(nil).ForTopic("orders")
	var records, bytes, nulls int64
	tenants := map[string]bool{}
	for records < written {
		fetches := client.PollFetches(ctx)
		assert.NilError(t, fetches.Err())
		for r := range fetches.RecordsAll() {
			records, bytes = records+1, bytes+int64(len(r.Key)+len(r.Value))
			for _, h := range r.Headers {
				tenants[h.Key+"="+string(h.Value)] = true
			}
			if r.Key == nil {
				nulls++
			} else {
				assert.Equal(t, int(r.Partition), java.Partition(r, 4), string(r.Key))
			}
		}
	}
	assert.Assert(t, records == w.Records && bytes == w.Bytes && nulls > 0)
	assert.DeepEqual(t, slices.Sorted(maps.Keys(tenants)),
		[]string{"tenant=tenant-0", "tenant=tenant-1", "tenant=tenant-2"})
}

func TestCheckRefusesWhatOneTopicCannotTake(t *testing.T) {
	for set, want := range map[string]string{
		"strategies=[isolated: {top: 1, topic: hot}]": "uses several topics",
		"changes=[{at: 100ms, partitions: 6}]":        "generate does not change a topic",
	} {
		w, err := verify.NewWorkload(t.Context(), read(t, short, set).Cases()[0])
		assert.NilError(t, err)
		assert.ErrorContains(t, w.Check(t.Context(), verify.Cluster{}, "orders"), want)
	}
}

func TestTheInProcessClusterHasALimit(t *testing.T) {
	c := prepare(t, short, "workload.duration=50ms")
	c.Bytes = 1<<30 + 1
	assert.ErrorContains(t, c.Measure(t.Context(), nil, nil), "do not fit in the in-process cluster")
}

func TestARefusedWriteIsAnError(t *testing.T) {
	t.Parallel()
	f := startFake(t)
	f.ControlKey(kmsg.Produce.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		response := request.ResponseKind().(*kmsg.ProduceResponse)
		for _, topic := range request.(*kmsg.ProduceRequest).Topics {
			refused := kmsg.ProduceResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
			for _, p := range topic.Partitions {
				refused.Partitions = append(refused.Partitions,
					kmsg.ProduceResponseTopicPartition{Partition: p.Partition, ErrorCode: kerr.InvalidRecord.Code})
			}
			response.Topics = append(response.Topics, refused)
		}
		return response, nil, true
	})
	w, err := verify.NewWorkload(t.Context(), read(t, short, "workload.duration=20ms").Cases()[0])
	assert.NilError(t, err)
	written, _, err := w.Produce(t.Context(), *f.cluster, "orders", nil)
	assert.ErrorContains(t, err, `write to topic "orders"`)
	assert.Equal(t, written, int64(0))
}
