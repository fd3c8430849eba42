package assignor

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestLiveGroup compares Rebalance with real consumers that join and leave a group. The sticky
// cases use one topic, because franz-go is not deterministic with several.
func TestLiveGroup(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in make test-long")
	}
	for _, row := range []struct {
		name     string
		assignor Assignor
		balancer func() kgo.GroupBalancer
		topics   []Topic
		forgets  bool // members discard their assignment when they rejoin
	}{
		{"range", Range, kgo.RangeBalancer, topics(7, 4), false},
		{"round-robin", RoundRobin, kgo.RoundRobinBalancer, topics(7, 4), false},
		{"cooperative-sticky", CooperativeSticky, kgo.CooperativeStickyBalancer, topics(11), false},
		{"sticky as in Java", Sticky, func() kgo.GroupBalancer { return &javaSticky{GroupBalancer: kgo.StickyBalancer()} }, topics(11), false},
		{"sticky as in franz-go", Sticky, kgo.StickyBalancer, topics(11), true},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			g := newLiveGroup(t, row.topics, row.balancer)
			var members []Member
			var owners Owners
			for _, step := range []struct {
				member int32
				joins  bool
			}{{0, true}, {1, true}, {2, true}, {3, true}, {1, false}, {2, false}, {1, true}} {
				if step.joins {
					g.join(step.member)
					members = append(members, Member{ID: step.member})
					slices.SortFunc(members, func(a, b Member) int { return int(a.ID - b.ID) })
				} else {
					g.leave(step.member)
					members = slices.DeleteFunc(members, func(m Member) bool { return m.ID == step.member })
				}
				if row.forgets {
					owners = nil
				}
				owners = row.assignor.Rebalance(row.topics, members, owners)
				g.waitFor(owners)
			}
		})
	}
}

// javaSticky reports the member's previous assignment when it rejoins, like Java's StickyAssignor.
type javaSticky struct {
	kgo.GroupBalancer
	held map[string][]int32
}

func (r *javaSticky) ParseSyncAssignment(assigned []byte) (held map[string][]int32, err error) {
	r.held, err = r.GroupBalancer.ParseSyncAssignment(assigned)
	return maps.Clone(r.held), err
}

func (r *javaSticky) JoinGroupMetadata(topics []string, _ map[string][]int32, generation int32) []byte {
	return r.GroupBalancer.JoinGroupMetadata(topics, r.held, generation)
}

// A liveGroup is a consumer group on an in-process broker.
type liveGroup struct {
	*testing.T
	ctx      context.Context
	balancer func() kgo.GroupBalancer
	brokers  []string
	topics   []string
	admin    *kgo.Client
	members  map[int32]*kgo.Client

	mu      sync.Mutex
	reads   Owners
	changed chan struct{} // signals a change of assignment
}

func newLiveGroup(t *testing.T, topics []Topic, balancer func() kgo.GroupBalancer) *liveGroup {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	g := &liveGroup{T: t, ctx: ctx, balancer: balancer, members: map[int32]*kgo.Client{}, reads: unassigned(topics), changed: make(chan struct{}, 1)}
	options := []kfake.Opt{kfake.NumBrokers(1)}
	for i, topic := range topics {
		g.topics = append(g.topics, fmt.Sprintf("topic-%d", i))
		options = append(options, kfake.SeedTopics(int32(topic.Partitions), g.topics[i]))
	}
	cluster, err := kfake.NewCluster(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	g.brokers = cluster.ListenAddrs()
	g.admin = g.client()
	return g
}

func (g *liveGroup) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(g.brokers...))...)
	if err != nil {
		g.Fatal(err)
	}
	g.Cleanup(client.Close)
	return client
}

func instance(member int32) string { return fmt.Sprintf("member-%d", member) }

// join starts a consumer with a static instance ID, which fixes the member order.
func (g *liveGroup) join(member int32) {
	g.members[member] = g.client(
		kgo.ConsumerGroup("group"), kgo.InstanceID(instance(member)), kgo.ConsumeTopics(g.topics...), kgo.Balancers(g.balancer()),
		kgo.HeartbeatInterval(20*time.Millisecond),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, assigned map[string][]int32) { g.set(assigned, None, member) }),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, taken map[string][]int32) { g.set(taken, member, None) }),
	)
}

// leave stops a consumer. Static members need an explicit LeaveGroup request.
func (g *liveGroup) leave(member int32) {
	g.members[member].Close()
	name := instance(member)
	request := kmsg.NewPtrLeaveGroupRequest()
	request.Group = "group"
	request.Members = []kmsg.LeaveGroupRequestMember{{InstanceID: &name}}
	if _, err := request.RequestWith(g.ctx, g.admin); err != nil {
		g.Fatal(err)
	}
}

// set records an assignment or a revocation.
func (g *liveGroup) set(partitions map[string][]int32, from, to int32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for topic, numbers := range partitions {
		for _, p := range numbers {
			owner := &g.reads[slices.Index(g.topics, topic)][p]
			if *owner != from {
				g.Errorf("partition %d of %s moved from member %d to %d, but its owner is %d", p, topic, from, to, *owner)
			}
			*owner = to
		}
	}
	select {
	case g.changed <- struct{}{}:
	default:
	}
}

func (g *liveGroup) waitFor(want Owners) {
	g.Helper()
	for {
		g.mu.Lock()
		reads := fmt.Sprint(g.reads)
		g.mu.Unlock()
		if reads == fmt.Sprint(want) {
			return
		}
		select {
		case <-g.changed:
		case <-g.ctx.Done():
			g.Fatalf("assignment is %s, want %v", reads, want)
		}
	}
}
