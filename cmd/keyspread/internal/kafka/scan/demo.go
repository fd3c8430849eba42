package scan

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Demo is an in-process cluster of three brokers on loopback.
//
// Its topic "orders" has ten minutes of synthetic traffic. One customer has been hot for the last two, and a second
// one warm. The records have a "tenant" header and JSON values with an "order" field. The topic "payments" is evenly
// loaded. The group "billing" has two members, which have read "orders" from the start. Both customers reach the
// first member, which has fallen behind since they began.
//
// A Demo is also a [Clock]. Time passes only in Sleep, in which the traffic and the group go on as before.
type Demo struct {
	*kfake.Cluster
	client    *kgo.Client
	hashing   kgo.TopicPartitioner // agrees with the client, which reveals a partition only after a flush
	customers *rand.Zipf
	results   kgo.FirstErrPromise
	started   map[string]bool // by topic

	now       time.Time
	orders    int // produced so far
	ends      [demoPartitions]int64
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
	demoPartitions = 12
	demoOrders     = 30_000
	demoInterval   = 20 * time.Millisecond // between ordinary orders, which gives each member about 25/s
	demoMembers    = 2
	demoCommitTime = 5 * time.Second

	// The hot customer adds 48/s, which a consumer of two partitions can just take within the limit of a plan. The warm
	// one adds 20/s on another partition, so that their member is clearly overloaded, at over 1.3 times its throughput.
	demoCalmOrders   = 24_000
	demoHotCustomer  = 8831
	demoWarmCustomer = 7205
	demoConsumerRate = 70 // records per second
)

func demoTime(order int) time.Time {
	return time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC).Add(time.Duration(order) * demoInterval)
}

func (d *Demo) fill(ctx context.Context) error {
	for p := range int32(demoPartitions) {
		for _, topic := range []string{"orders", "payments"} {
			if err := d.MoveTopicPartition(topic, p, p%3); err != nil { // kfake chooses leaders at random.
				return err
			}
		}
	}
	d.hashing = kgo.StickyKeyPartitioner(nil).ForTopic("orders")
	d.started = map[string]bool{}
	d.now = demoTime(demoOrders)
	return d.advance(ctx, d.now)
}

// advance runs the producers and the group up to a time at which the group commits.
func (d *Demo) advance(ctx context.Context, until time.Time) error {
	for demoTime(d.orders).Before(until) {
		d.send(ctx, "orders", int(d.customers.Uint64()), d.orders)
		if d.orders >= demoCalmOrders && d.orders%25 < 24 {
			d.send(ctx, "orders", demoHotCustomer, demoOrders+d.orders)
		}
		if d.orders >= demoCalmOrders && d.orders%5 < 2 {
			d.send(ctx, "orders", demoWarmCustomer, 2*demoOrders+d.orders)
		}
		if d.orders < demoOrders && demoTime(d.orders).Minute()/2 == 2 {
			d.send(ctx, "payments", d.orders, d.orders)
		}
		d.orders++
		if d.orders%int(demoCommitTime/demoInterval) == 0 {
			for i := range demoMembers * int(demoConsumerRate*demoCommitTime.Seconds()) {
				d.consume(i % demoMembers)
			}
		}
	}
	return cmp.Or(d.client.Flush(ctx), d.results.Err(), d.commit(ctx))
}

func (d *Demo) send(ctx context.Context, topic string, customer, order int) {
	r := &kgo.Record{
		Topic: topic, Key: numbered("customer-", customer), Timestamp: demoTime(d.orders),
		Value:   append(numbered(`{"order":"o-`, order), `"}`...),
		Headers: []kgo.RecordHeader{{Key: "tenant", Value: numbered("shop-", customer%5)}},
	}
	if topic == "orders" {
		d.ends[d.hashing.Partition(r, demoPartitions)]++
	}
	d.client.Produce(ctx, r, d.results.Promise())
	if !d.started[topic] { // Wait for the metadata, which could otherwise arrive during the last flush.
		d.started[topic] = d.client.Flush(ctx) == nil
	}
}

// numbered returns a prefix and a number. Package fmt would take much of the time in which the demo starts.
func numbered(prefix string, n int) []byte {
	const room = 8 // for the digits, so that appending them does not allocate again
	return strconv.AppendInt(append(make([]byte, 0, len(prefix)+room), prefix...), int64(n), 10)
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
	return d.advance(ctx, d.now.Truncate(demoCommitTime))
}

// consume lets a member process a record. As a Java consumer does, it finishes all that it has fetched from one
// partition before it turns to the next.
func (d *Demo) consume(member int) {
	partitions := demoAssignment(member)
	m := &d.members[member]
	for range partitions {
		if m.fetched > 0 {
			break
		}
		m.partition = partitions[m.fetches%len(partitions)]
		m.fetches++
		m.fetched = d.ends[m.partition] - d.committed[m.partition]
	}
	if m.fetched > 0 {
		m.fetched--
		d.committed[m.partition]++
	}
}
