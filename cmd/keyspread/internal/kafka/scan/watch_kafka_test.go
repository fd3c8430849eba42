//go:build kafka

package scan

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
)

func TestKafkaWatchRights(t *testing.T) {
	broker := servertest.Kafka(t, servertest.KafkaOptions{
		Listeners: map[string]servertest.Listener{"SASL": {Protocol: "SASL_PLAINTEXT"}},
		Properties: map[string]string{
			"authorizer.class.name":   "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users":             "User:ANONYMOUS",
			"sasl.enabled.mechanisms": "PLAIN",
			"listener.name.sasl.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule " +
				"required user_viewer=hunter2;",
		},
	})
	// With Describe on the cluster, the viewer can list the group "private", but still not describe it.
	_, err := broker.Admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:viewer").Operations(kadm.OpDescribe).
		Clusters().Topics("orders", "shared").Groups("open", "classic", "modern").
		ResourcePatternType(kadm.ACLPatternLiteral))
	assert.NilError(t, err)
	c := testCluster{addr: broker.Addr}
	for _, name := range []string{"orders", "shared", "secret"} {
		broker.CreateTopic(t, name, 1, 1)
	}
	orders := c.open(t, "orders")
	c.hold(t, orders)
	orders.commit("open", 10)
	orders.commit("private", 10)
	c.join(t, "classic", kgo.ConsumeTopics("shared", "secret"))
	c.join(t, "modern", kgo.ConsumeTopics("shared", "secret"), kgo.ServerSideBalancer())
	servertest.Eventually(t, func() error {
		ready := 0
		for _, h := range orders.watch(WatchOptions{Topic: "secret"}) {
			if m := h.Samples[0].Members; len(m) == 1 && len(m[0].Partitions) == 2 {
				ready++
			}
		}
		if ready < 2 {
			return fmt.Errorf("%d groups have their partitions", ready)
		}
		return nil
	})

	viewer := testCluster{addr: broker.Listeners["SASL"]}.open(t, "orders",
		kgo.SASL(plain.Auth{User: "viewer", Pass: "hunter2"}.AsMechanism()))
	clock := &fastClock{now: time.Now()}
	histories := viewer.watch(WatchOptions{Topic: "orders", Period: time.Second, Clock: clock})
	assert.DeepEqual(t, names(histories), []string{"open"})
	h := histories[0]
	assert.DeepEqual(t, h.Held(), []int{0})
	assert.Assert(t, h.Ages[0] > 0 && len(h.Recent) == 0 && len(h.Transactions) == 0, "%+v", h)
	_, err = (&watcher{client: viewer.client}).summarise(t.Context(), h.Partitions[0], 0, 46)
	assert.ErrorContains(t, err, "missing ACL")

	for group, want := range map[string]string{
		"private": `Describe on group "private"`,
		"classic": `Describe on the topic "secret"`,
		"modern":  `Describe on every topic that group "modern" reads`,
	} {
		_, err := Watch(t.Context(), viewer.client, WatchOptions{Group: group})
		assert.ErrorContains(t, err, want)
	}
	// A scan is about one topic, so the other topics of the group do not matter.
	described, err := describeGroup(t.Context(), viewer.client, "classic", "shared", 1)
	assert.NilError(t, err)
	assert.Equal(t, len(described.Members), 1)
}

// streamsApplication takes the address and a state directory. It runs one group for each protocol, named after it.
const streamsApplication = `
import java.util.*;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

public class Application {
    public static void main(String[] args) throws Exception {
        for (String protocol : List.of("classic", "streams")) {
            StreamsBuilder builder = new StreamsBuilder();
            builder.stream("words", Consumed.with(Serdes.String(), Serdes.String())).foreach((key, value) -> {});
            new KafkaStreams(builder.build(), new StreamsConfig(Map.of("bootstrap.servers", args[0],
                "application.id", protocol, "group.protocol", protocol, "state.dir", args[1]))).start();
        }
        System.in.read();
        Runtime.getRuntime().halt(0);
    }
}`

// The applications have no internal topics, so only their protocols can show what they are.
func TestKafkaWatchStreams(t *testing.T) {
	c, _ := startKafka(t, 1)
	c.create(t, "words", 2, 1)
	dir := t.TempDir()
	source := filepath.Join(dir, "Application.java")
	assert.NilError(t, os.WriteFile(source, []byte(streamsApplication), 0o600))
	application := servertest.Java(t, source, c.addr, dir)
	stdin, err := application.StdinPipe()
	assert.NilError(t, err)
	assert.NilError(t, application.Start())
	defer func() {
		stdin.Close()
		assert.Check(t, application.Wait())
	}()
	topic := c.open(t, "words")
	for _, group := range []string{"classic", "streams"} {
		servertest.Eventually(t, func() error {
			histories, err := Watch(t.Context(), topic.client, WatchOptions{Topic: "words", Group: group})
			if err != nil {
				return err
			}
			if h, m := histories[0], histories[0].Samples[0].Members; !h.Streams || len(m) != 1 || len(m[0].Partitions) != 2 {
				return fmt.Errorf("%+v", h)
			}
			return nil
		})
	}
	assert.DeepEqual(t, names(topic.watch(WatchOptions{})), []string{"classic", "streams"})
}

// BenchmarkKafkaWatch reports the time to connect and get the first figures of a group with their ages, relative to
// the time that kafka-consumer-groups.sh --describe takes.
func BenchmarkKafkaWatch(b *testing.B) {
	c, _ := startKafka(b, 1)
	topic := c.topic(b, 48)
	var offsets []int64
	for p := range int32(48) {
		for range 10 {
			topic.write(100, record(p, "a", 100))
		}
		offsets = append(offsets, 450)
	}
	topic.commit("billing", offsets...)
	var ours, java time.Duration
	for b.Loop() {
		start := time.Now()
		first := func([]*lag.History) { ours += time.Since(start) }
		c.open(b, topic.name).watch(WatchOptions{Group: "billing", First: first})
		tool := servertest.Java(b, "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
			"--bootstrap-server", c.addr, "--describe", "--group", "billing")
		start = time.Now()
		assert.Equal(b, strings.Count(servertest.Run(b, tool), topic.name), len(offsets))
		java += time.Since(start)
	}
	b.ReportMetric(ours.Seconds()/float64(b.N), "s/first")
	b.ReportMetric(ours.Seconds()/java.Seconds(), "time-ratio")
}
