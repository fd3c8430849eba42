package scan

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
)

// A testCluster is either kfake or Apache Kafka. Both must pass the same cases.
type testCluster struct {
	addr    string
	create  func(tb testing.TB, topic string, partitions, replication int, configs ...string)
	compact func()
}

func startFake(t *testing.T, opts ...kfake.Opt) (testCluster, *kfake.Cluster) {
	c := kfake.MustCluster(append(opts, kfake.NumBrokers(3))...)
	t.Cleanup(c.Close)
	create := func(tb testing.TB, topic string, partitions, _ int, configs ...string) {
		settings := map[string]string{}
		for _, config := range configs {
			name, value, _ := strings.Cut(config, "=")
			settings[name] = value
		}
		assert.NilError(tb, c.CreateTopic(topic, int32(partitions), settings))
	}
	return testCluster{strings.Join(c.ListenAddrs(), ","), create, c.Compact}, c
}

func TestFake(t *testing.T) {
	c, _ := startFake(t)
	c.runCases(t)
}

func (c testCluster) runCases(t *testing.T) {
	t.Run("counts", c.counts)
	t.Run("transactions", c.transactions)
	t.Run("compaction", c.compaction)
	t.Run("compactedHotKey", c.compactedHotKey)
	t.Run("openTransaction", c.openTransaction)
	t.Run("healthyTransactions", c.healthyTransactions)
	t.Run("retention", c.retention)
	t.Run("history", c.history)
	t.Run("times", c.times)
	t.Run("sample", c.sample)
	t.Run("cancel", c.cancel)
	t.Run("group", func(t *testing.T) { c.group(t, "classic") })
	t.Run("wholeGroups", c.wholeGroups)
	t.Run("ages", c.ages)
	t.Run("heldPartition", c.heldPartition)
	t.Run("stoppedStreams", c.stoppedStreams)
}

func (c testCluster) connect(tb testing.TB, opts ...kgo.Opt) *kafka.Client {
	client, err := kafka.Connect(tb.Context(), new(kafka.Config), c.addr, time.Minute, opts...)
	assert.NilError(tb, err)
	tb.Cleanup(client.Close)
	return client
}

// A testTopic has a client that writes each record to the partition that the record names.
type testTopic struct {
	testing.TB
	name   string
	client *kafka.Client
}

// topics numbers the topics, because -count repeats a benchmark on the same cluster.
var topics atomic.Int32

func (c testCluster) topic(tb testing.TB, partitions int, configs ...string) testTopic {
	name := fmt.Sprint(path.Base(tb.Name()), "-", topics.Add(1))
	c.create(tb, name, partitions, 1, configs...)
	return c.open(tb, name)
}

func (c testCluster) open(tb testing.TB, name string, opts ...kgo.Opt) testTopic {
	return testTopic{tb, name, c.connect(tb, append(opts, kgo.DefaultProduceTopic(name), kgo.ProducerBatchMaxBytes(16<<10),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)}
}

// write produces n copies of a record.
func (t testTopic) write(n int, r kgo.Record) {
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = new(r)
	}
	assert.NilError(t, t.client.ProduceSync(t.Context(), records...).FirstErr())
}

func record(p int32, key string, size int) kgo.Record {
	return kgo.Record{Partition: p, Key: []byte(key), Value: make([]byte, size)}
}

type tally map[string]int64

// read returns the weight of each key.
func (t testTopic) read(o Options) (tally, *profile.Scan) {
	t.Helper()
	got := tally{}
	s, err := Read(t.Context(), t.client, t.name, o, func(r *formats.Record) error {
		got[string(r.Key)] += r.Weight
		return nil
	})
	assert.NilError(t, err)
	return got, s
}

func (t testTopic) profile(ctx context.Context, o Options) (p *profile.Profile, in *formats.Input, scanErr error) {
	in, err := formats.Load(formats.Records(func(add func(*formats.Record) error) (s *profile.Scan, _ error) {
		s, scanErr = Read(ctx, t.client, t.name, o, add)
		return s, nil
	}), t.name, formats.Options{Times: formats.Buckets})
	assert.NilError(t, err, "scan: %v", scanErr)
	return in.Profile, in, scanErr
}

// midScan returns options that call f after the first round of fetches, which must not be the last.
func midScan(t *testing.T, f func()) Options {
	var once sync.Once
	return Options{Progress: func(done float64) {
		once.Do(func() {
			assert.Check(t, done < 1)
			f()
		})
	}}
}

// recordsAt returns what a [Log] has at an offset of partition 0.
func (t testTopic) recordsAt(offset int64) (records []*kgo.Record) {
	t.Helper()
	m, err := t.client.Topic(t.Context(), t.name)
	assert.NilError(t, err)
	log := NewLog(t.client, m, t.name)
	ranges, _, err := log.Ranges(t.Context(), time.Time{})
	assert.NilError(t, err)
	one := []profile.Range{{Start: offset, End: min(offset+1, ranges[0].End)}}
	assert.NilError(t, log.Read(t.Context(), one, func(r *kgo.Record) { records = append(records, r) }))
	return records
}

func (t testTopic) keyAt(offset int64) string {
	t.Helper()
	records := t.recordsAt(offset)
	assert.Equal(t, len(records), 1)
	assert.Equal(t, records[0].Offset, offset)
	return string(records[0].Key)
}

func (t testTopic) wantNoRecord(offset int64, cause string) {
	t.Helper()
	assert.Equal(t, len(t.recordsAt(offset)), 0, cause)
}

func wantFinding(t *testing.T, s *profile.Scan, code finding.Code) finding.Finding {
	t.Helper()
	f, found := finding.Find(s.AllFindings(), code)
	assert.Assert(t, found, "findings: %v", s.AllFindings())
	return f
}

func (c testCluster) counts(t *testing.T) {
	topic := c.topic(t, 4)
	topic.write(3000, record(0, "a", 999))
	topic.write(2, record(1, "", 5))
	topic.write(3, kgo.Record{Partition: 1, Value: []byte{}, Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("12")}}})
	topic.write(4, kgo.Record{Partition: 2, Key: []byte("gone")})

	p, resolved, err := topic.profile(t.Context(), midScan(t, func() {
		topic.write(5, record(0, "after the snapshot", 1))
	}))
	assert.NilError(t, err)
	assert.Equal(t, fmt.Sprint(p.Partitions), "[{0 3000 0 3000000} {1 5 0 19} {2 4 0 16}]")
	s := resolved.Scan
	assert.Equal(t, fmt.Sprint(s.Ranges), "[{0 0 3000} {1 0 5} {2 0 4} {3 0 0}]")
	assert.Equal(t, [3]int64{s.EmptyKeys, s.NullKeys, s.Tombstones}, [3]int64{2, 3, 4})
	assert.Equal(t, p.Keys.Len(), 4)
	assert.Equal(t, resolved.Topic.Partitions, 4, "the empty last partition counts")
	assert.Equal(t, len(s.AllFindings()), 0)

	ranking, err := Rank(t.Context(), topic.client, time.Time{}, time.Time{})
	assert.NilError(t, err)
	top := ranking.Topics[0]
	assert.Equal(t, top.Imbalance, 4*3005.0/3014)
	assert.Assert(t, top.Bytes > 3e6 && top.Bytes < 3.2e6, "%+v", top)
	groups, err := kadm.NewClient(topic.client.Client).ListGroups(t.Context())
	assert.NilError(t, err)
	assert.Equal(t, len(groups), 0)
}

// The readable range ends in aborted records, whose marker is hidden behind an open transaction.
func (c testCluster) transactions(t *testing.T) {
	topic := c.topic(t, 1)
	a, b := c.open(t, topic.name, kgo.TransactionalID("a")), c.open(t, topic.name, kgo.TransactionalID("b"))
	begin := func(producer testTopic, n int, key string) {
		assert.NilError(t, producer.client.BeginTransaction())
		producer.write(n, record(0, key, 1))
	}
	begin(a, 10, "committed")
	assert.NilError(t, a.client.EndTransaction(t.Context(), kgo.TryCommit))
	begin(a, 20, "aborted")
	begin(b, 30, "open")
	assert.NilError(t, a.client.EndTransaction(t.Context(), kgo.TryAbort))

	servertest.Eventually(t, func() error { // Brokers write markers asynchronously.
		if _, s := topic.read(Options{Uncommitted: true}); s.Ranges[0].End != 62 {
			return fmt.Errorf("read %v", s.Ranges)
		}
		return nil
	})
	got, s := topic.read(Options{})
	assert.DeepEqual(t, got, tally{"committed": 10})
	assert.Equal(t, wantFinding(t, s, OpenTransaction).Count, int64(31))
	assert.Equal(t, wantFinding(t, s, Aborted).Count, int64(20))
	got, _ = topic.read(Options{Uncommitted: true})
	assert.DeepEqual(t, got, tally{"committed": 10, "aborted": 20, "open": 30})

	assert.Equal(t, topic.keyAt(7), "committed")
	topic.wantNoRecord(10, "aborted") // the commit marker
	topic.wantNoRecord(11, "aborted")
	topic.wantNoRecord(31, "open transaction")
}

func (c testCluster) compaction(t *testing.T) {
	topic := c.topic(t, 1, "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0")
	for i, key := range []string{"first", "updated", "last"} {
		r := record(0, key, 1)
		r.Timestamp = time.Now().Add(time.Duration(i-3) * time.Hour) // Each write starts a segment.
		topic.write([]int{1, 500, 1}[i], r)
	}
	c.compact()
	servertest.Eventually(t, func() error {
		if got, _ := topic.read(Options{}); !maps.Equal(got, tally{"first": 1, "updated": 1, "last": 1}) {
			return fmt.Errorf("read %v", got)
		}
		return nil
	})
	_, s := topic.read(Options{})
	assert.Equal(t, wantFinding(t, s, profile.Compacted).Count, int64(499))

	topic.wantNoRecord(499, "compaction")
	assert.Equal(t, topic.keyAt(500), "updated")
}

func (c testCluster) retention(t *testing.T) {
	topic := c.topic(t, 1)
	topic.write(1500, record(0, "old", 1000))
	topic.write(700, record(0, "new", 1000))
	got, s := topic.read(midScan(t, func() { topic.deleteBefore(1500) }))
	assert.Equal(t, got["new"], int64(700))
	assert.Equal(t, wantFinding(t, s, profile.Compacted).Count, 1500-got["old"])

	topic.wantNoRecord(1499, "expired")
	assert.Equal(t, topic.keyAt(1500), "new")
	topic.wantNoRecord(2200, "ends before it")
}

// Partition 0 has twice the rate, but retention has left both partitions the same size.
func (c testCluster) history(t *testing.T) {
	topic, now := c.topic(t, 2), time.Now()
	for _, at := range []time.Time{now.Add(-time.Hour), now} {
		topic.write(20, kgo.Record{Partition: 0, Key: []byte("hot"), Timestamp: at})
		topic.write(10, kgo.Record{Partition: 1, Key: []byte("cold"), Timestamp: at})
	}
	topic.deleteBefore(20)
	_, s := topic.read(Options{})
	wantFinding(t, s, profile.UnevenRetention)
	assert.Equal(t, s.CommonStart.Unix(), now.Unix())
	got, s := topic.read(Options{Since: s.CommonStart})
	assert.DeepEqual(t, got, tally{"hot": 20, "cold": 10})
	assert.Equal(t, len(s.AllFindings()), 0)
}

func (t testTopic) deleteBefore(offset int64) {
	var start kadm.Offsets
	start.AddOffset(t.name, 0, offset, -1)
	_, err := kadm.NewClient(t.client.Client).DeleteRecords(t.Context(), start)
	assert.Check(t, err)
}

func (c testCluster) times(t *testing.T) {
	topic, start := c.topic(t, 3), time.Now().Add(-24*time.Hour).Truncate(time.Hour)
	hour := func(n int) time.Time { return start.Add(time.Duration(n) * time.Hour) }
	write := func(p int32, hours ...int) {
		for _, n := range hours {
			topic.write(10, kgo.Record{Partition: p, Key: fmt.Append(nil, n), Timestamp: hour(n)})
		}
	}
	write(0, 0, 1, 2, 3)
	write(1, 0)
	got, s := topic.read(Options{Since: hour(1), Until: hour(3)})
	assert.DeepEqual(t, got, tally{"1": 10, "2": 10})
	assert.Equal(t, fmt.Sprint(s.Ranges, s.AllFindings()), "[{0 10 30} {1 10 10} {2 0 0}] []")

	write(2, 9, 0) // The first producer's clock is wrong.
	_, s = topic.read(Options{Until: hour(3)})
	assert.Equal(t, wantFinding(t, s, StrayTimes), finding.Finding{Code: StrayTimes, Count: 10, Variant: beforeUntil})
	_, s = topic.read(Options{Since: hour(1)})
	assert.Equal(t, wantFinding(t, s, StrayTimes), finding.Finding{Code: StrayTimes, Count: 10, Variant: beforeSince})
}

type byteCounter struct{ atomic.Int64 }

func (c *byteCounter) OnBrokerE2E(_ kgo.BrokerMetadata, _ int16, e kgo.BrokerE2E) {
	c.Add(int64(e.BytesRead))
}

func (c testCluster) sample(t *testing.T) {
	topic := c.topic(t, 3)
	topic.write(30_000, record(0, "early", 500))
	topic.write(10_000, record(0, "late", 500))
	topic.write(1234, record(1, "medium", 1))
	topic.write(7, record(2, "small", 1))
	var fetched byteCounter
	got, s := c.open(t, topic.name, kgo.WithHooks(&fetched)).read(Options{SampleShare: 0.01})
	assert.DeepEqual(t, got, tally{"early": 30_000, "late": 10_000, "medium": 1234, "small": 7})
	wantFinding(t, s, finding.SampledRecords)
	assert.Assert(t, fetched.Load() < 2e6, "fetched %d of 20 million bytes", fetched.Load())
}

func (c testCluster) cancel(t *testing.T) {
	topic := c.topic(t, 1)
	topic.write(3000, record(0, "a", 1000))
	ctx, cancel := context.WithCancel(t.Context())
	p, resolved, err := topic.profile(ctx, midScan(t, cancel))
	assert.ErrorIs(t, err, context.Canceled)
	assert.Equal(t, wantFinding(t, resolved.Scan, finding.PartialScan).Count, int64(0))
	assert.Equal(t, resolved.Scan.Ranges[0].End, p.Keys.Records(0))
	assert.Assert(t, p.Keys.Records(0) < 3000)
}

func (c testCluster) group(t *testing.T, protocol string, opts ...kgo.Opt) {
	topic := c.topic(t, 2)
	topic.write(10, record(0, "a", 1))
	member, err := kgo.NewClient(append(opts, kgo.SeedBrokers(strings.Split(c.addr, ",")...),
		kgo.ConsumerGroup(protocol), kgo.ConsumeTopics(topic.name), kgo.DisableAutoCommit())...)
	assert.NilError(t, err)
	defer member.Close()
	assert.NilError(t, member.CommitRecords(t.Context(), member.PollRecords(t.Context(), 1).Records()...))
	listed, err := kadm.NewClient(member).ListGroupsByType(t.Context(), []string{protocol})
	assert.NilError(t, err)
	assert.DeepEqual(t, listed.Groups(), []string{protocol})

	_, s := topic.read(Options{Group: protocol})
	assert.Equal(t, len(s.Group.Members), 1)
	id := s.Group.Members[0]
	assert.DeepEqual(t, s.Group.Partitions, []profile.GroupPartition{{Member: id, Lag: new(int64(9))}, {Member: id}})
	_, err = Read(t.Context(), topic.client, topic.name, Options{Group: "nobody"}, nil)
	assert.ErrorContains(t, err, `group "nobody" does not exist`)
}

func TestLeaderChange(t *testing.T) {
	c, fake := startFake(t)
	topic := c.topic(t, 1)
	topic.write(3000, record(0, "a", 1000))
	got, _ := topic.read(midScan(t, func() {
		assert.Check(t, fake.MoveTopicPartition(topic.name, 0, (fake.LeaderFor(topic.name, 0)+1)%3))
	}))
	assert.DeepEqual(t, got, tally{"a": 3000})
}

func TestMetadataWithoutTopicIDs(t *testing.T) {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.Metadata), 9) // the last without topic IDs
	versions.SetMaxKeyVersion(int16(kmsg.Produce), 12)
	c, _ := startFake(t, kfake.MaxVersions(versions))
	topic := c.topic(t, 2)
	topic.write(3, record(1, "a", 1))
	topic.client.Timeout = 5 * time.Second
	got, s := topic.read(Options{})
	assert.DeepEqual(t, got, tally{"a": 3})
	assert.Equal(t, s.TopicID, "")
}

func TestClusterLost(t *testing.T) {
	c, fake := startFake(t)
	topic := c.topic(t, 1)
	topic.write(3000, record(0, "a", 1000))
	_, resolved, err := topic.profile(t.Context(), midScan(t, func() {
		fake.Close()
		topic.client.Timeout = 300 * time.Millisecond
	}))
	assert.Assert(t, err != nil && resolved.Scan.Partial)
}

func TestRecordFromBrokerThatHangs(t *testing.T) {
	c, fake := startFake(t)
	topic := c.topic(t, 1)
	topic.write(1, record(0, "a", 1))
	fake.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		return nil, nil, true // There is no response.
	})
	m, err := topic.client.Topic(t.Context(), topic.name)
	assert.NilError(t, err)
	topic.client.Timeout = 300 * time.Millisecond
	err = NewLog(topic.client, m, topic.name).Read(t.Context(), []profile.Range{{End: 1}}, func(*kgo.Record) {})
	assert.ErrorContains(t, err, "no answer in time")
}

// Only the lower bound is checked, which a slow machine cannot break.
func TestMaxRate(t *testing.T) {
	testmode.SkipUnlessLong(t)
	c, _ := startFake(t)
	topic := c.topic(t, 1)
	topic.write(2000, record(0, "a", 1000))
	for _, rate := range []units.Rate{{PerSecond: 4000}, {PerSecond: 4e6, Bytes: true}} {
		start := time.Now()
		topic.read(Options{MaxRate: rate})
		assert.Assert(t, time.Since(start) > 240*time.Millisecond, "%+v", rate)
	}
}

// The same keys need a much larger sample if their records come in runs.
func TestSampleOfRuns(t *testing.T) {
	const keys, perKey = 500, 200
	c, _ := startFake(t)
	random := rand.New(rand.NewPCG(1, 1))
	for name, keyOf := range map[string]func(int) int{
		"mixed": func(int) int { return random.IntN(keys) },
		"runs":  func(i int) int { return i / perKey },
	} {
		t.Run(name, func(t *testing.T) {
			topic, records := c.topic(t, 1), make([]*kgo.Record, keys*perKey)
			for i := range records {
				records[i] = new(record(0, fmt.Sprint(keyOf(i)), 1))
			}
			assert.NilError(t, topic.client.ProduceSync(t.Context(), records...).FirstErr())
			got, s := topic.read(Options{SampleShare: 0.02})
			squares := 0.0
			for key := range keys {
				squares += math.Pow(float64(got[fmt.Sprint(key)]-perKey), 2)
			}
			ratio := float64(s.EffectiveWeight) / (squares / float64(len(records)))
			assert.Assert(t, ratio > 0.7 && ratio < 1.4, "the stated variance is %.2f times the real one", ratio)
		})
	}
}

func TestSampleWeights(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		r := profile.Range{Start: rapid.Int64Range(0, 1<<50).Draw(t, "start")}
		r.End = r.Start + rapid.Int64Range(0, 100_000).Draw(t, "length")
		next, total := r.Start, int64(0)
		for _, b := range sampleBlocks(r, rapid.Float64Range(0, 1).Draw(t, "share")) {
			assert.Assert(t, b.start >= next && b.end <= r.End)
			for next = b.start; next < b.end; next++ {
				total += b.weight(next)
			}
		}
		assert.Equal(t, total, r.End-r.Start)
	})
}

func TestWeekKeepsMinutes(t *testing.T) {
	c, _ := startFake(t)
	topic, now := c.topic(t, 1), time.Now()
	stray := []time.Time{time.UnixMilli(now.Unix()), now.Add(-400 * units.Day), now.Add(400 * units.Day)}
	for _, at := range append([]time.Time{now.Add(-7 * units.Day), now}, stray...) {
		topic.write(1, kgo.Record{Key: []byte("a"), Timestamp: at})
	}
	p, resolved, _ := topic.profile(t.Context(), Options{})
	assert.Equal(t, len(p.Timeline.Records), 7*24*60+1)
	assert.Equal(t, wantFinding(t, resolved.Scan, StrayTimes), finding.Finding{Code: StrayTimes, Count: 3})
}
