//go:build kafka

package clientlib_test

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"text/template"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/partition/clientlib"
)

// TestKafkaLibraries gives the settings in the table to the real libraries, and asks those for their defaults.
func TestKafkaLibraries(t *testing.T) {
	cluster := servertest.SharedKafka(t)
	program := buildGoConsumers(t)
	// The consumers mostly wait, so they all run at once, however few processors there are.
	var finish []func()
	for _, l := range []*clientlib.Library{clientlib.Librdkafka, clientlib.Sarama, clientlib.FranzGo, clientlib.KafkaGo} {
		topic := "library-" + l.Name
		consumer := exec.CommandContext(t.Context(), program, l.Name, cluster.Addr, topic)
		defaults := []any{l.Assignor, l.StartsAtLatest, l.Discovery.Milliseconds(), l.MetadataAge.Milliseconds()}
		switch l {
		case clientlib.Sarama:
			defaults = append(defaults, l.RebalanceWait.Milliseconds())
		case clientlib.Librdkafka:
			defaults = append(defaults, l.Poll.Deadline.Milliseconds())
			consumer = servertest.Python(t, "testdata/consumer.py", cluster.Addr, topic, l.Latest, l.Earliest,
				l.FastDiscovery, fmt.Sprintf(l.Poll.SetDeadline, l.Poll.MaxDeadline.Milliseconds()))
		}
		finish = append(finish, growUnder(t, cluster, topic, consumer, strings.TrimSpace(fmt.Sprintln(defaults...))))
	}
	checkJavaSettings(t)
	for _, f := range finish {
		f()
	}
}

// buildGoConsumers compiles the settings of the Go libraries, which are code. It borrows the module of the test
// vectors, so that the main module needs neither sarama nor kafka-go.
func buildGoConsumers(t *testing.T) (program string) {
	var source bytes.Buffer
	libraries := map[string]any{"Sarama": clientlib.Sarama, "FranzGo": clientlib.FranzGo, "KafkaGo": clientlib.KafkaGo}
	assert.NilError(t, template.Must(template.ParseFiles("testdata/main.go.tmpl")).Execute(&source, libraries))
	program = filepath.Join(t.TempDir(), "consumers")
	assert.NilError(t, os.WriteFile(program+".go", source.Bytes(), 0o644))
	build := exec.CommandContext(t.Context(), "go", "build", "-C", "../testdata/clients/go", "-o", program, program+".go")
	servertest.Run(t, build)
	return program
}

// growUnder adds a partition under a running consumer, and writes to that partition at once. The function that it
// returns waits for the record. With its defaults, each library would skip the record or take minutes to find it.
func growUnder(t *testing.T, cluster *servertest.Cluster, topic string, consumer *exec.Cmd, defaults string) func() {
	cluster.CreateTopic(t, topic, 1, 1)
	produce := func(index int32, value string) {
		// A new client knows the new partition count.
		servertest.Eventually(t, func() error {
			client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()))
			assert.NilError(t, err)
			defer client.Close()
			return client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Partition: index, Value: []byte(value)}).FirstErr()
		})
	}
	produce(0, "before")

	consumer.Stderr = os.Stderr
	out, err := consumer.StdoutPipe()
	assert.NilError(t, err)
	assert.NilError(t, consumer.Start())
	t.Cleanup(func() { _ = consumer.Wait() }) // The end of the test's context has killed it.
	lines := bufio.NewScanner(out)
	await := func(want string) {
		// The limit is generous for a busy machine, and far below the shortest default of 5 minutes.
		defer time.AfterFunc(90*time.Second, func() { _ = consumer.Process.Kill() }).Stop()
		for lines.Scan() {
			if lines.Text() == want { // A rebalance can repeat earlier records.
				return
			}
		}
		t.Errorf("%s: the consumer did not get the record %q", topic, want)
	}
	assert.Assert(t, lines.Scan(), "%s: the consumer did not start", topic)
	assert.Check(t, lines.Text() == defaults, "%s: defaults %s, but the table has %s", topic, lines.Text(), defaults)
	await("before")

	grown, err := cluster.Admin.UpdatePartitions(t.Context(), 2, topic)
	assert.NilError(t, err)
	assert.NilError(t, grown.Error())
	produce(1, "after")
	return func() { await("after") }
}

// checkJavaSettings reads the settings back, because Java accepts any name. TestKafkaGrowth shows their effect.
func checkJavaSettings(t *testing.T) {
	args := []string{"testdata/Settings.java"}
	var want string
	for _, l := range []*clientlib.Library{clientlib.Java, clientlib.KafkaStreams} {
		age, records, deadline := l.MetadataAge.Milliseconds(), l.Poll.Records, l.Poll.Deadline.Milliseconds()
		args = append(args, l.Name, l.Name+" "+l.Latest, strings.Join([]string{
			l.Name, l.Earliest, l.FastDiscovery, fmt.Sprintf(l.Poll.SetRecords, 20), fmt.Sprintf(l.Poll.SetDeadline, 900_000),
		}, " "))
		want += fmt.Sprintln(l.StartsAtLatest, l.Discovery.Milliseconds(), age, records, deadline)
		want += fmt.Sprintln(true, l.Discovery.Milliseconds(), age, records, deadline)
		want += fmt.Sprintln(false, 5000, age, 20, 900_000)
	}
	assert.Equal(t, servertest.Run(t, servertest.Java(t, args...)), want)
}
