package scan

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Demo is an in-process cluster of three brokers on loopback.
//
// Its topic "orders" has ten minutes of synthetic traffic, in which one customer has a burst. The records have
// a "tenant" header and JSON values with an "order" field. The topic "payments" is evenly loaded.
// The group "billing" has two members, which are behind on "orders".
//
// A Demo is also a [Clock]. Time passes only in Sleep, in which the burst returns and the group works on its backlog.
type Demo struct {
	*kfake.Cluster
	client    *kgo.Client
	customers *rand.Zipf
	results   kgo.FirstErrPromise

	now       time.Time
	orders    int // produced so far
	committed [demoPartitions]int64
	members   [demoMembers]struct {
		fetches   int
		partition int32 // of the latest fetch
		fetched   int64 // records that are left of it
	}
}

// StartDemo starts a demo cluster. The caller must close it.
func StartDemo(ctx context.Context) (*Demo, error) {
	c, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(demoPartitions, "orders", "payments"))
	if err != nil {
		return nil, err
	}
	// Manual flushing gives the same batches, and so the same sizes, in every run.
	client, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.ManualFlushing(), kgo.MaxBufferedRecords(1e6),
		kgo.ProducerBatchMaxBytes(16<<10), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		c.Close()
		return nil, err
	}
	d := &Demo{Cluster: c, client: client, customers: rand.NewZipf(rand.New(rand.NewPCG(1, 1)), 1.1, 20, 5000)}
	if err := d.fill(ctx); err != nil {
		d.Close()
		return nil, fmt.Errorf("start the demo cluster: %w", err)
	}
	c.ControlKey(int16(kmsg.DescribeGroups), d.describeBilling)
	return d, nil
}

// Close stops the cluster.
func (d *Demo) Close() {
	d.client.Close()
	d.Cluster.Close()
}

const (
	demoPartitions   = 12
	demoOrders       = 30_000
	demoInterval     = 20 * time.Millisecond // between orders
	demoHotCustomer  = 8831
	demoMembers      = 2
	demoConsumerRate = 70 // records per second
	demoCommitTime   = 5 * time.Second
)

func demoTime(order int) time.Time {
	return time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC).Add(time.Duration(order) * demoInterval)
}

func (d *Demo) fill(ctx context.Context) error {
	for p := range int32(demoPartitions) {
		d.committed[p] = 2000
		for _, topic := range []string{"orders", "payments"} {
			if err := d.MoveTopicPartition(topic, p, p%3); err != nil { // kfake chooses leaders at random.
				return err
			}
		}
	}
	started := map[string]bool{}
	send := func(topic string, customer, order int) {
		d.send(ctx, topic, customer, order)
		if !started[topic] { // Wait for the metadata, which could otherwise arrive during the last flush.
			started[topic] = d.client.Flush(ctx) == nil
		}
	}
	for ; d.orders < demoOrders; d.orders++ {
		send("orders", int(d.customers.Uint64()), d.orders)
		if demoTime(d.orders).Minute()/2 == 2 {
			send("orders", demoHotCustomer, demoOrders+d.orders)
			send("payments", d.orders, d.orders)
		}
	}
	d.now = demoTime(d.orders)
	return cmp.Or(d.client.Flush(ctx), d.results.Err(), d.commit(ctx))
}

func (d *Demo) send(ctx context.Context, topic string, customer, order int) {
	d.client.Produce(ctx, &kgo.Record{
		Topic: topic, Key: fmt.Appendf(nil, "customer-%d", customer), Timestamp: demoTime(d.orders),
		Value:   fmt.Appendf(nil, `{"order":"o-%d"}`, order),
		Headers: []kgo.RecordHeader{{Key: "tenant", Value: fmt.Appendf(nil, "shop-%d", customer%5)}},
	}, d.results.Promise())
}

func (d *Demo) commit(ctx context.Context) error {
	var commits kadm.Offsets
	for p, offset := range d.committed {
		commits.AddOffset("orders", int32(p), offset, -1)
	}
	return kadm.NewClient(d.client).CommitAllOffsets(ctx, "billing", commits)
}

// demoAssignment returns the partitions that the range assignor gives a member.
func demoAssignment(member int) (partitions []int32) {
	for p := range int32(demoPartitions) {
		if int(p)*demoMembers/demoPartitions == member {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// describeBilling gives the group its members. Real ones would take seconds to join, and have random IDs.
func (d *Demo) describeBilling(request kmsg.Request) (_ kmsg.Response, _ error, handled bool) {
	d.KeepControl()
	if !slices.Equal(request.(*kmsg.DescribeGroupsRequest).Groups, []string{"billing"}) {
		return nil, nil, false
	}
	group := kmsg.DescribeGroupsResponseGroup{Group: "billing", State: "Stable", ProtocolType: "consumer", Protocol: "range"}
	for i := range demoMembers {
		join := kmsg.ConsumerMemberMetadata{Topics: []string{"orders"}}
		assignment := kmsg.ConsumerMemberAssignment{
			Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: demoAssignment(i)}},
		}
		group.Members = append(group.Members, kmsg.DescribeGroupsResponseGroupMember{
			MemberID: fmt.Sprint("consumer-billing-", i+1), ClientHost: "/127.0.0.1",
			ProtocolMetadata: join.AppendTo(nil), MemberAssignment: assignment.AppendTo(nil),
		})
	}
	response := request.ResponseKind().(*kmsg.DescribeGroupsResponse)
	response.Groups = append(response.Groups, group)
	return response, nil, true
}

// Now returns the time of the demo.
func (d *Demo) Now() time.Time { return d.now }

// Sleep lets time pass at once.
func (d *Demo) Sleep(ctx context.Context, duration time.Duration) error {
	before := d.now
	d.now = d.now.Add(duration)
	if d.now.Truncate(demoCommitTime).Equal(before.Truncate(demoCommitTime)) {
		return ctx.Err()
	}
	for ; demoTime(d.orders).Before(d.now); d.orders++ {
		d.send(ctx, "orders", int(d.customers.Uint64()), d.orders)
		d.send(ctx, "orders", demoHotCustomer, demoOrders+d.orders)
	}
	if err := cmp.Or(d.client.Flush(ctx), d.results.Err()); err != nil {
		return err
	}
	ends, err := kadm.NewClient(d.client).ListEndOffsets(ctx, "orders")
	if err != nil {
		return err
	}
	for member := range demoMembers {
		for range int(demoConsumerRate * demoCommitTime.Seconds()) {
			d.consume(member, ends["orders"])
		}
	}
	return d.commit(ctx)
}

// consume lets a member process a record. As a Java consumer does, it finishes all that it has fetched from one
// partition before it turns to the next.
func (d *Demo) consume(member int, ends map[int32]kadm.ListedOffset) {
	partitions := demoAssignment(member)
	m := &d.members[member]
	for range partitions {
		if m.fetched > 0 {
			break
		}
		m.partition = partitions[m.fetches%len(partitions)]
		m.fetches++
		m.fetched = ends[m.partition].Offset - d.committed[m.partition]
	}
	if m.fetched > 0 {
		m.fetched--
		d.committed[m.partition]++
	}
}
