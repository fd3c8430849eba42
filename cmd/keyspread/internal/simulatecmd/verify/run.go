package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/partition/assignor"
)

// A run is one measurement. All clients share its clock.
type run struct {
	*Comparison
	cluster  Cluster
	control  *kafka.Client // creates and deletes the topics and groups
	kafka    *sim.Kafka
	producer producer
	groups   []*group
	created  []string // topics that may exist
	caveats  []finding.Finding

	started chan struct{} // closed when start is set
	start   time.Time

	mu          sync.Mutex // guards the rest, and the members of the groups
	measurement bench.Measurement
	work        []int64 // processing time per record
	slots       []slot
	processed   int64
	busy        int       // members that are processing records
	changed     time.Time // of the last processing or assignment
	slow        lateness
}

// A slot is the state of one partition.
type slot struct {
	topic          string
	partition      int32
	added          bool // created during the run
	end, committed int64
	owner          *member
}

func newRun(c *Comparison) *run {
	r := &run{Comparison: c, kafka: c.config.Kafka, started: make(chan struct{})}
	r.producer = producer{
		Workload: c.Workload,
		started: func(now time.Time) {
			r.start = now
			close(r.started)
		},
		sending: func(i int, slot int32, at time.Duration, from *bench.Record, _ *kgo.Record) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.measurement.Slot[i] = slot
			r.measurement.Sent[i] = int64(at)
			r.work[i] = from.Work
		},
		acknowledged: func(slot int32, offset int64) {
			r.mu.Lock()
			defer r.mu.Unlock()
			s := &r.slots[slot]
			s.end = offset + 1
			r.measurement.CommittedLagMax = max(r.measurement.CommittedLagMax, s.end-s.committed)
		},
	}
	n := int(c.Records)
	r.measurement = bench.Measurement{Slot: make([]int32, n), Sent: make([]int64, n), Done: slices.Repeat([]int64{-1}, n)}
	r.work = make([]int64, n)
	members := 0
	for i, t := range c.layouts[len(c.layouts)-1] {
		name, size := c.Topic, c.config.Members
		if i > 0 {
			name = fmt.Sprint(name, "-", i)
			size = t.Consumers
		}
		var g *group
		if size > 0 {
			g = &group{name: name, first: members, size: size}
			r.groups = append(r.groups, g)
			members += size
		} else {
			g = r.groups[0]
		}
		g.topics = append(g.topics, name)
		r.producer.topics = append(r.producer.topics, name)
		for p := range t.Partitions {
			r.slots = append(r.slots, slot{topic: name, partition: int32(p), added: p >= c.layouts[0][i].Partitions})
		}
	}
	return r
}

// slot returns the state of a partition. The caller must hold r.mu.
func (r *run) slot(topic string, partition int32) *slot {
	first := 0
	for _, t := range r.layouts[len(r.layouts)-1][:slices.Index(r.producer.topics, topic)] {
		first += t.Partitions
	}
	return &r.slots[first+int(partition)]
}

// brokerSettings returns the broker properties that the simulation assumes, in milliseconds. With KIP-848, the
// broker sets what a classic consumer sets itself.
func (r *run) brokerSettings() (list [][2]string) {
	add := func(name string, ns int64) { list = append(list, [2]string{name, strconv.FormatInt(ns/1e6, 10)}) }
	if r.kafka.Protocol == sim.ServerSide {
		add("group.consumer.heartbeat.interval.ms", r.kafka.Heartbeat)
		for _, stop := range r.config.Stops {
			if stop.LeavesGroup() && stop.SessionTimeout > 0 {
				add("group.consumer.session.timeout.ms", stop.SessionTimeout)
			}
		}
	}
	return list
}

// maxFakeBytes limits the records that kfake holds in memory.
const maxFakeBytes = 1 << 30

func (r *run) startFake() (*kfake.Cluster, error) {
	if r.Bytes > maxFakeBytes {
		return nil, fmt.Errorf("%s of records do not fit in the in-process cluster; use -b HOST:PORT, or shorten "+
			"the run with --set workload.duration=10s", units.FormatBytes(float64(r.Bytes)))
	}
	settings := map[string]string{}
	for _, s := range r.brokerSettings() {
		settings[s[0]] = s[1]
	}
	return kfake.NewCluster(kfake.NumBrokers(1), kfake.BrokerConfigs(settings),
		kfake.GroupMinSessionTimeout(time.Millisecond))
}

func (r *run) checkBroker(ctx context.Context) error {
	settings := r.brokerSettings()
	if settings == nil {
		return nil
	}
	brokers, err := r.control.Admin.ListBrokers(ctx)
	if err != nil {
		return err
	}
	configs, err := r.control.Admin.DescribeBrokerConfigs(ctx, brokers[0].NodeID)
	if err != nil || configs[0].Err != nil {
		r.caveats = append(r.caveats, finding.Finding{Code: UnknownGroupSettings})
		return ctx.Err()
	}
	for _, s := range settings {
		i := slices.IndexFunc(configs[0].Configs, func(c kadm.Config) bool { return c.Key == s[0] })
		if i < 0 { // kgo would silently use the classic protocol.
			return skipf("the broker does not support group.protocol=consumer; use Kafka 4.0 or later")
		} else if value := configs[0].Configs[i].MaybeValue(); value != s[1] {
			return skipf("the broker has %s=%s, but the scenario needs %s; change either", s[0], value, s[1])
		}
	}
	return nil
}

// createTopics also commits offset 0, because the simulated group is running before the first record is sent.
func (r *run) createTopics(ctx context.Context) error {
	for i, name := range r.producer.topics {
		// An interrupted request could create the topic after the attempt to delete it.
		request, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.cluster.Timeout)
		_, err := r.control.Admin.CreateTopic(request, int32(r.layouts[0][i].Partitions), -1, nil, name)
		cancel()
		if refused, ok := errors.AsType[*kerr.Error](err); !ok || refused.Retriable {
			r.created = append(r.created, name)
		}
		if err != nil {
			return fmt.Errorf("create topic %s: %w", name, err)
		}
	}
	for _, g := range r.groups {
		var offsets kadm.Offsets
		for _, s := range r.slots {
			if !s.added && slices.Contains(g.topics, s.topic) {
				offsets.AddOffset(s.topic, s.partition, 0, -1)
			}
		}
		g.created = true
		if err := r.retry(ctx, func(ctx context.Context) error {
			return r.control.Admin.CommitAllOffsets(ctx, g.name, offsets)
		}); err != nil {
			return fmt.Errorf("create group %s: %w", g.name, err)
		}
	}
	return nil
}

const checkInterval = 50 * time.Millisecond

// retry repeats a request while it fails for a reason that passes, such as metadata that is still spreading.
func (r *run) retry(ctx context.Context, request func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, r.cluster.Timeout)
	defer cancel()
	for {
		err := request(limited)
		if !kerr.IsRetriable(err) && !errors.Is(err, kerr.NonEmptyGroup) || !sleep(limited, checkInterval) {
			return cmp.Or(ctx.Err(), err)
		}
	}
}

// measure returns when all clients have stopped.
func (r *run) measure(ctx context.Context, progress func(float64)) error {
	if err := r.checkBroker(ctx); err != nil {
		return err
	}
	if err := r.createTopics(ctx); err != nil {
		return err
	}
	tasks, ctx := errgroup.WithContext(ctx)
	background, stop := context.WithCancel(ctx)
	for _, g := range r.groups {
		for i := range g.size {
			tasks.Go(func() error { return r.runMember(background, g, g.first+i) })
		}
	}
	tasks.Go(func() error { return r.addPartitions(background) })
	tasks.Go(func() error {
		for progress != nil && sleep(background, checkInterval) {
			r.mu.Lock()
			done := float64(r.processed) / float64(r.Records)
			r.mu.Unlock()
			progress(done)
		}
		return nil
	})
	tasks.Go(func() error {
		defer stop()
		return r.produceAndWait(ctx)
	})
	return tasks.Wait()
}

func (r *run) produceAndWait(ctx context.Context) error {
	limit := r.cluster.Timeout + 4*time.Duration(r.kafka.Heartbeat)
	forming, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf(
		"the consumer group was not stable after %s; raise --timeout", units.FormatSeconds(limit.Seconds())))
	defer cancel()
	if err := r.await(forming, r.stable); err != nil {
		return err
	}
	limit = r.timeLimit()
	ctx, cancel = context.WithTimeoutCause(ctx, limit, skipf("the run did not end within %s, but the simulation "+
		"ends after %s; lower the rates", units.FormatSeconds(limit.Seconds()), units.FormatSeconds(r.ExpectedSeconds)))
	defer cancel()
	client, err := r.producer.connect(ctx, r.cluster)
	if err != nil {
		return err
	}
	defer client.Close()
	if err := r.producer.run(ctx, client); err != nil {
		return err
	}
	return r.await(ctx, r.finished)
}

// timeLimit allows for twice the simulated time, and for the worst timing of a change.
func (r *run) timeLimit() time.Duration {
	limit := int64(2*r.ExpectedSeconds*1e9) + 2*r.kafka.CommitInterval
	if len(r.layouts) > 1 {
		limit += r.kafka.ConsumerMetadataAge
	}
	for _, stop := range r.config.Stops {
		limit += stop.SessionTimeout + 2*r.kafka.Heartbeat
	}
	return time.Duration(limit) + r.cluster.Timeout
}

// await waits until a condition, which is called with r.mu held, is true.
func (r *run) await(ctx context.Context, condition func() bool) error {
	for sleep(ctx, checkInterval) {
		r.mu.Lock()
		done := condition()
		r.mu.Unlock()
		if done {
			return nil
		}
	}
	return context.Cause(ctx)
}

// stable reports whether all initial members are in the same generation, and share all partitions evenly.
func (r *run) stable() bool {
	owned := map[*member]int{}
	for _, s := range r.slots {
		if s.owner == nil && !s.added {
			return false
		}
		owned[s.owner]++
	}
	for _, g := range r.groups {
		generations, counts := map[int32]bool{}, []int{}
		for _, m := range g.members {
			_, generation := m.client.GroupMetadata()
			generations[generation] = true
			counts = append(counts, owned[m])
		}
		if len(g.members) < g.initialSize(r) || len(generations) > 1 ||
			len(counts) > 0 && slices.Max(counts)-slices.Min(counts) > len(g.topics) {
			return false
		}
	}
	return time.Since(r.changed) > 4*checkInterval // Members still have to fetch their offsets.
}

// finished reports whether every acknowledged record is committed or lost. Waiting for commits includes the records
// that are processed again. A consumer that resets a new partition to its end has nothing to commit, so those records
// count as lost once the partition is assigned and the group is idle.
func (r *run) finished() bool {
	idle := r.busy == 0 && time.Since(r.changed) > time.Duration(r.kafka.CommitInterval+r.kafka.FetchWait)+2*time.Second
	return !slices.ContainsFunc(r.slots, func(s slot) bool {
		return s.committed < s.end && !(idle && s.added && r.kafka.ResetLatest && s.owner != nil)
	})
}

// waitUntil waits for a time of the scenario, and reports whether ctx is still active.
func (r *run) waitUntil(ctx context.Context, ns int64) bool {
	select {
	case <-ctx.Done():
		return false
	case <-r.started:
		return sleep(ctx, time.Duration(ns)-time.Since(r.start))
	}
}

func (r *run) addPartitions(ctx context.Context) error {
	for i, resize := range r.config.Resizes {
		for t, topic := range resize.Layout {
			if topic.Partitions == r.layouts[i][t].Partitions || !r.waitUntil(ctx, resize.At) {
				continue
			}
			responses, err := r.control.Admin.UpdatePartitions(ctx, topic.Partitions, r.producer.topics[t])
			if err = cmp.Or(err, responses.Error()); err != nil && ctx.Err() == nil {
				return fmt.Errorf("add partitions to topic %s: %w", r.producer.topics[t], err)
			}
		}
	}
	return nil
}

// findings returns the reasons to doubt the measurement.
func (r *run) findings() []finding.Finding {
	g := r.experiment.Group
	predictable := g.Assignor == assignor.Range || g.Assignor == assignor.RoundRobin
	assignmentMatters := len(r.slots) > r.config.Members || g.Stops != nil || g.Speeds != nil
	if assignmentMatters && !predictable {
		r.caveats = append(r.caveats, finding.Finding{Code: OtherAssignment, Subject: string(g.Assignor)})
	}
	return slices.Concat(r.caveats, r.producer.late.findings(lateProducer), r.slow.findings(lateConsumers))
}

// cleanUp deletes the run's topics and groups. It returns those that remain with the reason, or "".
func (r *run) cleanUp(ctx context.Context) string {
	left := map[string]error{}
	var mu sync.Mutex
	var tasks sync.WaitGroup
	remove := func(name string, missing error, request func(context.Context) error) {
		tasks.Go(func() {
			err := r.retry(ctx, func(ctx context.Context) error {
				if err := request(ctx); !errors.Is(err, missing) {
					return err
				}
				return nil
			})
			if err != nil {
				mu.Lock()
				left[name] = err
				mu.Unlock()
			}
		})
	}
	for _, name := range r.created {
		remove("topic "+name, kerr.UnknownTopicOrPartition, func(ctx context.Context) error {
			_, err := r.control.Admin.DeleteTopic(ctx, name)
			return err
		})
	}
	for _, g := range r.groups {
		if g.created {
			remove("group "+g.name, kerr.GroupIDNotFound, func(ctx context.Context) error {
				r.removeMembers(ctx, g.name)
				_, err := r.control.Admin.DeleteGroup(ctx, g.name)
				return err
			})
		}
	}
	tasks.Wait()
	if len(left) == 0 {
		return ""
	}
	names := slices.Sorted(maps.Keys(left))
	return fmt.Sprintf("%s (%v)", strings.Join(names, " and "), left[names[0]])
}

// removeMembers empties a group, whose crashed or interrupted members would otherwise stay until their sessions time
// out. It ignores errors, because the attempt to delete the group reports them.
func (r *run) removeMembers(ctx context.Context, group string) {
	if r.kafka.Protocol == sim.ServerSide {
		described, _ := r.control.Admin.DescribeConsumerGroups(ctx, group)
		for _, m := range described[group].Members {
			leave := kmsg.NewPtrConsumerGroupHeartbeatRequest()
			leave.Group = group
			leave.MemberID = m.MemberID
			leave.MemberEpoch = -1
			r.control.Request(ctx, leave)
		}
		return
	}
	described, _ := r.control.Admin.DescribeGroups(ctx, group)
	for _, m := range described[group].Members {
		r.control.Request(ctx, &kmsg.LeaveGroupRequest{
			Group: group, MemberID: m.MemberID, Members: []kmsg.LeaveGroupRequestMember{{MemberID: m.MemberID}},
		})
	}
}
