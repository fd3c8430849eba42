//go:build kafka

package fidelity

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/poll"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// sendInterval is the time between the requests of a producer, and the length of its transactions. Each request wakes
// the idle consumers, so a request for each record would need more than the two cores of the CI machine.
const sendInterval = 250 * time.Millisecond

// A liveSituation is a situation that is running on a broker.
type liveSituation struct {
	situation
	*lab
	t    *testing.T
	java io.Writer // commands for Groups.java

	backfillDate string
	slow         atomic.Bool // the incident databaseSlow has begun
}

// runSituations starts the situations side by side. It calls test for each one as soon as its group is in
// the state that the situation describes, and ends the situation when test returns.
func (l *lab) runSituations(t *testing.T, situations []situation, test func(*liveSituation)) {
	// The members with long polls would log an error for each poll. An exception still ends the JVM with a message.
	cmd := servertest.JavaWith(t, l.classPath, "-Dlog4j2.level=FATAL", "Groups")
	cmd.Dir = t.TempDir()
	java := startWithInput(t, cmd)
	var running sync.WaitGroup // The situations mostly sleep, so t.Parallel would run too few at a time.
	for i, s := range situations {
		running.Go(func() {
			t.Run(s.name, func(t *testing.T) {
				live := &liveSituation{situation: s, lab: l, t: t, java: java}
				live.start(uint64(i))
				test(live)
			})
		})
	}
	running.Wait()
}

// startWithInput starts a program that runs until the test ends, and returns its standard input.
func startWithInput(t *testing.T, cmd *exec.Cmd) io.Writer {
	cmd.Stdout = os.Stderr
	cmd.Stderr = os.Stderr
	input, err := cmd.StdinPipe()
	assert.NilError(t, err)
	assert.NilError(t, cmd.Start())
	t.Cleanup(func() { cmd.Wait() })
	return input
}

func (s *liveSituation) start(seed uint64) {
	for _, topic := range s.topics() {
		s.CreateTopic(s.t, topic, s.partitionCount(), 1)
	}
	random := rand.New(rand.NewPCG(seed, 0))
	if s.backfill > 0 {
		// At noon, the minutes around the backfill have the same date.
		past := time.Now().UTC().Truncate(24 * time.Hour).Add(-60 * time.Hour)
		s.backfillDate = past.Format(time.DateOnly)
		s.send(s.connect(), s.arrivals(random, s.group(), s.backfill, past, past.Add(time.Minute))...)
	}
	// The group starts at the end of the topic, as if it had processed the backfill long ago. Without these offsets,
	// a consumer would skip whatever is sent before it has found its position.
	start := s.ends().Offsets()
	for _, group := range s.groups() {
		if s.client != shareConsumer { // Offsets would make it a consumer group.
			servertest.Eventually(s.t, func() error { return s.Admin.CommitAllOffsets(s.t.Context(), group, start) })
		}
		s.startMembers(group)
	}
	for _, group := range s.groups() {
		if s.client < assignedTask { // The others have no lasting members.
			s.awaitMembers(group, s.members)
		}
	}

	producer := s.connect()
	if s.abortShare > 0 {
		producer = s.connect(kgo.TransactionalID(s.group()))
	}
	var sender sync.WaitGroup
	sender.Go(func() {
		err := s.sendTraffic(producer, random)
		assert.Check(s.t, err == nil || s.t.Context().Err() != nil, "the traffic has stopped: %v", err)
	})
	s.t.Cleanup(sender.Wait)

	// Each group has ordinary traffic before its incident, and somebody notices the lag only a little later.
	s.awaitTraffic(10 * time.Second)
	s.startIncident()
	s.awaitTraffic(10 * time.Second)
}

func (s *liveSituation) startMembers(group string) {
	switch s.client {
	case librdkafka:
		cmd := servertest.Python(s.t, "testdata/consumers.py", s.Addr, group, s.group(), fmt.Sprint(s.members))
		startWithInput(s.t, cmd)
		return
	case scheduledJob:
		s.inBackground(s.runJobs)
		return
	case shareConsumer:
		member := s.connect(kgo.ShareGroup(group), kgo.ConsumeTopics(s.group()), kgo.ShareMaxRecords(50))
		s.inBackground(func(ctx context.Context) {
			for ctx.Err() == nil { // A poll accepts the records of the one before.
				time.Sleep(time.Duration(member.PollRecords(ctx, 50).NumRecords()) * handlerTime)
			}
		})
		return
	}
	s.t.Cleanup(func() { s.tell("stop", group) })
	properties := append([]string{"bootstrap.servers=" + s.Addr}, s.properties...)
	if s.client == kafkaStreams {
		threads := fmt.Sprint("num.stream.threads=", s.members)
		s.tell(slices.Concat([]string{"streams", group, s.group(), threads, "state.dir=state"}, properties)...)
		return
	}
	for i := range s.members {
		slowdown := 1
		if i == faulty {
			slowdown = cmp.Or(s.slowdown, 1)
		}
		if s.pollTime > 0 {
			slowdown = 0
		}
		command := []string{
			"consumer", group, strings.Join(s.topics(), ","),
			fmt.Sprint(slowdown), fmt.Sprint(s.pollTime.Milliseconds()), "client.id=" + clientID(group, i),
		}
		if s.incident == memberDies {
			command = append(command, "group.instance.id="+clientID(group, i))
		}
		if s.client == assignedTask {
			each := s.partitionCount() / s.members
			command = append(command, fmt.Sprint("assign.from=", i*each), fmt.Sprint("assign.to=", (i+1)*each))
			time.Sleep(700 * time.Millisecond)
		}
		s.tell(append(command, properties...)...)
	}
}

// inBackground runs a function, which must return when its context ends, as that does with the situation.
func (s *liveSituation) inBackground(run func(context.Context)) {
	var running sync.WaitGroup
	running.Go(func() { run(s.t.Context()) })
	s.t.Cleanup(running.Wait)
}

// runJobs starts a new consumer every 20 s, which takes what it gets within 6 s.
func (s *liveSituation) runJobs(ctx context.Context) {
	for schedule := time.Tick(20 * time.Second); ctx.Err() == nil; {
		job := s.connect(kgo.ConsumerGroup(s.group()), kgo.ConsumeTopics(s.group()))
		run, end := context.WithTimeout(ctx, 6*time.Second)
		for run.Err() == nil {
			job.PollFetches(run)
		}
		end()
		job.Close() // This commits.
		select {
		case <-schedule:
		case <-ctx.Done():
		}
	}
}

// deleteUnread moves the start of each partition past the group, as retention does. The shared broker applies
// retention only every five minutes.
func (s *liveSituation) deleteUnread(ctx context.Context) {
	commits, err := s.Admin.FetchOffsets(ctx, s.group())
	assert.Check(s.t, err)
	var starts kadm.Offsets
	commits.Each(func(o kadm.OffsetResponse) {
		starts.AddOffset(o.Topic, o.Partition, o.At+deletedRecords/int64(s.partitionCount()), -1)
	})
	deleted, err := s.Admin.DeleteRecords(ctx, starts)
	assert.Check(s.t, cmp.Or(err, deleted.Error()))
}

func (s *liveSituation) startIncident() {
	toFaulty := kgo.RecordPartitioner(kgo.ManualPartitioner())
	switch s.incident {
	case transactionOpen:
		// The default timeout would abort the transaction during the watch. This is the most that a broker allows.
		producer := s.connect(toFaulty, kgo.TransactionalID(openID), kgo.TransactionTimeout(15*time.Minute))
		assert.NilError(s.t, producer.BeginTransaction())
		s.send(producer, &kgo.Record{Topic: s.group(), Partition: faulty, Value: recordValue(handlerTime)})
		s.t.Cleanup(func() { producer.EndTransaction(context.Background(), kgo.TryAbort) })
	case burst:
		now := time.Now()
		rate := float64(1000 * s.partitionCount())
		s.send(s.connect(), s.arrivals(rand.New(rand.NewPCG(0, 1)), s.group(), rate, now.Add(-time.Second), now)...)
	case deletion:
		now, producer := time.Now(), s.connect(kgo.ProducerBatchMaxBytes(4096)) // A fetch has at least a whole batch.
		s.send(producer, s.arrivals(rand.New(rand.NewPCG(0, 1)), s.group(), 1.3*deletedRecords, now.Add(-time.Second), now)...)
		s.inBackground(func(ctx context.Context) {
			select {
			case <-time.After(20 * time.Second): // The watch begins 10 s after an incident.
				s.deleteUnread(ctx)
			case <-ctx.Done():
			}
		})
	case databaseSlow:
		s.slow.Store(true)
	case memberDies:
		s.tell("stop", clientID(s.group(), faulty))
	case databaseDown:
		s.tell("pause", s.group())
	case membersLeave:
		s.tell("stop", s.group())
		s.awaitMembers(s.group(), 0)
	case poisonRecord:
		s.send(s.connect(toFaulty), &kgo.Record{Topic: s.group(), Partition: faulty, Value: recordValue(time.Hour)})
	}
}

// tell runs a command of Groups.java. A line is written at once, so situations cannot mix their lines.
func (s *liveSituation) tell(fields ...string) { fmt.Fprintln(s.java, strings.Join(fields, "\t")) }

// connect returns a client that places keys as the Java producer does, and does not compress them either.
func (s *liveSituation) connect(options ...kgo.Opt) *kgo.Client {
	defaults := []kgo.Opt{kgo.SeedBrokers(s.Addr), kgo.ProducerBatchCompression(kgo.NoCompression())}
	client, err := kgo.NewClient(append(defaults, options...)...)
	assert.NilError(s.t, err)
	s.t.Cleanup(client.Close)
	return client
}

func (s *liveSituation) send(producer *kgo.Client, records ...*kgo.Record) {
	assert.NilError(s.t, producer.ProduceSync(s.t.Context(), records...).FirstErr())
}

// sendTraffic sends the records that have arrived since its last request, until the test ends.
func (s *liveSituation) sendTraffic(producer *kgo.Client, random *rand.Rand) error {
	ctx := s.t.Context()
	rates := []float64{s.rate, s.secondRate}
	var sent, aborted float64
	for to := time.Now(); ctx.Err() == nil; {
		from := to
		time.Sleep(time.Until(from.Add(sendInterval)))
		to = time.Now() // A slow broker gets larger requests, so the rate stays the same.
		var records []*kgo.Record
		for i, topic := range s.topics() {
			records = append(records, s.arrivals(random, topic, rates[i], from, to)...)
		}
		if s.abortShare > 0 {
			if err := producer.BeginTransaction(); err != nil {
				return err
			}
		}
		if err := producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
		if s.abortShare > 0 {
			// The test knows the true rate only if the share holds in any few seconds. A minute has just 240
			// transactions, so with a random choice for each, anything from 5% to 15% of the records would abort.
			sent += float64(len(records))
			commit := aborted >= s.abortShare*sent
			if !commit {
				aborted += float64(len(records))
			}
			if err := producer.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err != nil {
				return err
			}
		}
	}
	return nil
}

// arrivals returns the records of a Poisson process between two times.
func (s *liveSituation) arrivals(random *rand.Rand, topic string, rate float64, from, to time.Time) []*kgo.Record {
	var records []*kgo.Record
	for {
		from = from.Add(time.Duration(random.ExpFloat64() / rate * 1e9))
		if from.After(to) {
			return records
		}
		key, work := fmt.Sprint("user-", random.IntN(10_000)), handlerTime
		if random.Float64() < s.keyShare {
			key, work = bigKey, cmp.Or(s.keyTime, handlerTime)
		}
		if s.slow.Load() {
			work = s.slowTime
		}
		r := &kgo.Record{Topic: topic, Key: []byte(key), Value: recordValue(work), Timestamp: from}
		records = append(records, r)
	}
}

// recordValue returns 100 bytes that start with a processing time in milliseconds.
func recordValue(work time.Duration) []byte { return fmt.Appendf(nil, "%-100d", work.Milliseconds()) }

// ends returns the high watermarks of the situation's topics.
func (s *liveSituation) ends() (ends kadm.ListedOffsets) {
	servertest.Eventually(s.t, func() (err error) {
		ends, err = s.Admin.ListEndOffsets(s.t.Context(), s.topics()...)
		return cmp.Or(err, ends.Error())
	})
	return ends
}

// awaitTraffic waits until the producer has sent the records of a period.
func (s *liveSituation) awaitTraffic(period time.Duration) {
	offsets := func() (sum float64) {
		s.ends().Each(func(end kadm.ListedOffset) { sum += float64(end.Offset) })
		return sum
	}
	want := offsets() + period.Seconds()*(s.rate+s.secondRate)
	s.await("traffic", func() bool { return offsets() >= want })
}

// awaitMembers waits until a group has n members, each of which has partitions.
func (s *liveSituation) awaitMembers(group string, n int) {
	s.await(fmt.Sprint(n, " members in ", group), func() bool {
		described, err := s.Admin.DescribeGroups(s.t.Context(), group)
		members := described[group].Members
		idle := slices.ContainsFunc(members, func(m kadm.DescribedGroupMember) bool {
			assigned, ok := m.Assigned.AsConsumer()
			return !ok || len(assigned.Topics) == 0
		})
		return cmp.Or(err, described.Error()) == nil && len(members) == n && !idle
	})
}

func (s *liveSituation) await(what string, condition func() bool) {
	s.t.Helper()
	poll.WaitOn(s.t, func(poll.LogT) poll.Result {
		if condition() {
			return poll.Success()
		}
		return poll.Continue("waiting for %s", what)
	}, poll.WithDelay(time.Second), poll.WithTimeout(3*time.Minute))
}
