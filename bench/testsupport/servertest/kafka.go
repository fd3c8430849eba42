package servertest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// KafkaOptions describes a cluster. The zero value is one broker with a plaintext listener.
type KafkaOptions struct {
	Brokers    int                 // The IDs are 1 to Brokers.
	Properties map[string]string   // additions to server.properties
	Listeners  map[string]Listener // additional listeners, by upper-case name
	JVM        []string            // additional options of the java command
}

// A Listener is an additional port of each broker.
type Listener struct {
	Protocol   string // a value of security.protocol
	Advertised string // HOST:PORT; the default is the real address
}

// A Cluster runs until its test ends.
type Cluster struct {
	Addr      string            // comma-separated plaintext addresses, in the order of broker IDs
	Listeners map[string]string // the same for each listener name
	Client    *kgo.Client       // connected to Addr, as User:ANONYMOUS
	Admin     *kadm.Client      // wraps Client

	nodes  map[int]*Server // nil for the shared broker
	killed []int           // broker IDs
}

// A later line of server.properties overrides an earlier one.
const commonProperties = `controller.listener.names=CONTROLLER
controller.quorum.voters=%d@%s
log.dirs=data
log.cleaner.dedupe.buffer.size=4194304
broker.heartbeat.interval.ms=500
broker.session.timeout.ms=5000
initial.broker.registration.timeout.ms=480000
group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=1
offsets.topic.replication.factor=%[3]d
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=%[3]d
transaction.state.log.min.isr=1
share.coordinator.state.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=%[3]d
share.coordinator.state.topic.min.isr=1
`

const startScript = `printf %s "$1" > server.properties
shift
[ -d data ] || "$@" kafka.tools.StorageTool format -t a2V5c3ByZWFkLXRlc3RzMQ -c server.properties
exec "$@" kafka.Kafka server.properties`

// Kafka starts a cluster and waits for all brokers. With several brokers, the controller is a separate
// process, so that any broker may fail.
func Kafka(tb testing.TB, o KafkaOptions) *Cluster {
	tb.Helper()
	c := &Cluster{Listeners: map[string]string{}, nodes: map[int]*Server{}}
	brokers, controllerID, controller := max(o.Brokers, 1), 1, freeAddress(tb)
	if brokers > 1 {
		controllerID = 0
	}
	listeners := map[string]Listener{"PLAINTEXT": {Protocol: "PLAINTEXT"}}
	maps.Copy(listeners, o.Listeners)
	for id := controllerID; id <= brokers; id++ {
		lists := map[string][]string{"listener.security.protocol.map": {"CONTROLLER:PLAINTEXT"}}
		add := func(name, value string) { lists[name] = append(lists[name], value) }
		if id == controllerID {
			add("process.roles", "controller")
			add("listeners", "CONTROLLER://"+controller)
		}
		if id > 0 {
			add("process.roles", "broker")
			for name, l := range listeners {
				addr := freeAddress(tb)
				c.Listeners[name] = strings.TrimPrefix(c.Listeners[name]+","+addr, ",")
				add("listeners", name+"://"+addr)
				add("advertised.listeners", name+"://"+cmp.Or(l.Advertised, addr))
				add("listener.security.protocol.map", name+":"+l.Protocol)
			}
		}
		add("node.id", fmt.Sprint(id))
		for name, value := range o.Properties {
			add(name, value)
		}
		text := fmt.Sprintf(commonProperties, controllerID, controller, min(brokers, 3))
		for name, values := range lists {
			text += name + "=" + strings.Join(values, ",") + "\n"
		}
		args := append([]string{text}, Java(tb, o.JVM...).Args...)
		c.nodes[id] = Launch(tb, fmt.Sprint("Kafka node ", id), startScript, args...)
	}
	c.Addr = c.Listeners["PLAINTEXT"]
	c.connect(tb)
	for i, seed := range c.Client.SeedBrokers() {
		c.nodes[i+1].awaitReady(func() error {
			m, err := kmsg.NewPtrMetadataRequest().RequestWith(tb.Context(), seed)
			if err == nil && len(m.Brokers) < brokers {
				return fmt.Errorf("only %d brokers are registered", len(m.Brokers))
			}
			return err
		})
	}
	return c
}

// SharedKafkaVariable names the environment variable in which the program withkafka passes the address of its broker.
const SharedKafkaVariable = "KEYSPREAD_TEST_KAFKA"

// SharedKafka returns a broker that tests in other packages may be using at the same time. So the test must give its
// topics, groups and transactions names of their own, and must not expect the cluster to have nothing else. It cannot
// call [Cluster.Kill] or [Cluster.Restart]. Outside the program withkafka, SharedKafka starts a private broker.
func SharedKafka(tb testing.TB) *Cluster {
	tb.Helper()
	addr := os.Getenv(SharedKafkaVariable)
	if addr == "" {
		// These properties only shorten waits. The heap is for the records of several tests at once.
		addr = Kafka(tb, KafkaOptions{JVM: []string{"-Xmx1g"}, Properties: map[string]string{
			"group.min.session.timeout.ms":             "3000",
			"group.consumer.heartbeat.interval.ms":     "500",
			"group.consumer.min.heartbeat.interval.ms": "500",
			"log.cleaner.backoff.ms":                   "200",
		}}).Addr
	}
	c := &Cluster{Addr: addr, Listeners: map[string]string{"PLAINTEXT": addr}}
	c.connect(tb)
	return c
}

func (c *Cluster) connect(tb testing.TB) {
	tb.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(c.Addr, ",")...),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.RecordDeliveryTimeout(time.Minute))
	must(tb, err)
	tb.Cleanup(client.Close)
	c.Client = client
	c.Admin = kadm.NewClient(client)
}

var (
	firstPort = rand.Int32N(20000)
	portsUsed atomic.Int32
)

// freeAddress avoids ephemeral ports, which an outgoing connection could take while the JVM starts.
func freeAddress(tb testing.TB) string {
	for range 1000 {
		addr := fmt.Sprint("127.0.0.1:", 10000+(firstPort+portsUsed.Add(1))%20000)
		if l, err := net.Listen("tcp", addr); err == nil {
			l.Close()
			return addr
		}
	}
	tb.Fatal("no free port on loopback")
	return ""
}

// Kill sends SIGKILL to a broker. Its partitions get new leaders after about 5 s.
func (c *Cluster) Kill(brokerID int) {
	c.nodes[brokerID].Kill()
	c.killed = append(c.killed, brokerID)
}

// Restart sends SIGKILL to a running broker, starts it on the same data and ports, and waits until it answers.
func (c *Cluster) Restart(brokerID int) {
	c.nodes[brokerID].Kill()
	c.nodes[brokerID].Restart()
}

// CreateTopic creates a topic with configs such as "cleanup.policy=compact". It waits until all brokers
// know the topic and its leaders answer.
func (c *Cluster) CreateTopic(tb testing.TB, name string, partitions, replication int, configs ...string) {
	tb.Helper()
	values := map[string]*string{}
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		values[key] = &value
	}
	_, err := c.Admin.CreateTopic(tb.Context(), int32(partitions), int16(replication), values, name)
	must(tb, err)
	for i, seed := range c.Client.SeedBrokers() {
		if slices.Contains(c.killed, i+1) {
			continue
		}
		Eventually(tb, func() error {
			request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
			m, err := request.RequestWith(tb.Context(), seed)
			if err == nil && len(m.Topics[0].Partitions) < partitions {
				return fmt.Errorf("broker %d does not know topic %q", i+1, name)
			}
			return err
		})
	}
	c.records(tb, name)
}

// records returns the sum of the end offsets, once all leaders answer.
func (c *Cluster) records(tb testing.TB, topic string) (sum int64) {
	tb.Helper()
	Eventually(tb, func() error {
		ends, err := c.Admin.ListEndOffsets(tb.Context(), topic)
		sum = 0
		ends.Each(func(end kadm.ListedOffset) { sum += end.Offset })
		return cmp.Or(err, ends.Error())
	})
	return sum
}

// Eventually polls until check returns nil, because brokers apply changes asynchronously. It fails the
// test after a minute.
func Eventually(tb testing.TB, check func() error) {
	tb.Helper()
	// Importing gotest.tools/v3/poll for this loop would add the flag -update to a caller's tests.
	deadline := time.After(time.Minute)
	err := errors.New("the check has not returned")
	for {
		result := make(chan error, 1)
		go func() { result <- check() }() // A call to a broker can block for longer than the minute.
		select {
		case <-deadline:
			tb.Fatalf("after a minute: %v", err)
		case err = <-result:
		}
		if err == nil {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}
