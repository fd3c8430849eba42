package servertest

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

//go:embed testdata/pom.xml
var pom string

// install runs a shell script once in a directory of the user's cache, and returns that directory.
func install(tb testing.TB, script, input string) string {
	tb.Helper()
	cache, err := os.UserCacheDir()
	must(tb, err)
	dir := filepath.Join(cache, "keyspread-test", fmt.Sprintf("%.8x", sha256.Sum256([]byte(script+input))))
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	must(tb, os.MkdirAll(filepath.Dir(dir), 0o755))
	// Test binaries run side by side, and two Maven processes can damage the repository that they share.
	defer lock(tb, filepath.Dir(dir))()
	if _, err := os.Stat(dir); err == nil { // Another test binary has installed it meanwhile.
		return dir
	}
	cmd := command(tb, "sh", "-ec", script)
	cmd.Stdin = strings.NewReader(input)
	cmd.Dir, err = os.MkdirTemp(filepath.Dir(dir), "new")
	must(tb, err)
	defer os.RemoveAll(cmd.Dir)
	Run(tb, cmd)
	must(tb, os.Rename(cmd.Dir, dir))
	return dir
}

func command(tb testing.TB, name string, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(tb.Context(), 10*time.Minute)
	tb.Cleanup(cancel)
	return exec.CommandContext(ctx, name, args...)
}

// Java returns a command that runs a class or a source file. The class path has the broker, its tools,
// the Java client, Kafka Connect, Kafka Streams, Spring Kafka, the Postgres driver and the command's directory.
func Java(tb testing.TB, args ...string) *exec.Cmd {
	tb.Helper()
	return JavaWith(tb, nil, args...)
}

// JavaWith is like [Java], but puts more jars first on the class path, such as the [PartitionerJar].
func JavaWith(tb testing.TB, first []string, args ...string) *exec.Cmd {
	tb.Helper()
	return java(tb, pom, first, args)
}

// JavaFrom is like [Java], but takes the jars from the text of another pom.xml. It is for libraries whose
// dependencies conflict with those of the broker.
func JavaFrom(tb testing.TB, pom string, args ...string) *exec.Cmd {
	tb.Helper()
	return java(tb, pom, nil, args)
}

func java(tb testing.TB, pom string, first, args []string) *exec.Cmd {
	tb.Helper()
	const maven = "mvn -B -q -U dependency:copy-dependencies -DoutputDirectory=."
	jars := install(tb, "cat > pom.xml; "+maven+" || "+maven, pom)
	classPath := strings.Join(slices.Concat(first, []string{jars + "/*", "."}), ":")
	return command(tb, "java", append([]string{
		"-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp", classPath,
	}, args...)...)
}

// Python returns a command that runs Python with confluent-kafka, which contains librdkafka.
func Python(tb testing.TB, args ...string) *exec.Cmd {
	tb.Helper()
	venv := install(tb, "python3 -m venv .; bin/python -m pip install -q confluent-kafka==2.16.2", "")
	return command(tb, venv+"/bin/python", append([]string{"-B", "-X", "utf8"}, args...)...)
}

// DuckDB returns a command that runs SQL statements in a new database in memory. It skips a quick test.
func DuckDB(tb testing.TB, sql string) *exec.Cmd {
	tb.Helper()
	skipIfQuick(tb)
	venv := install(tb, "python3 -m venv .; bin/python -m pip install -q duckdb==2.0.1", "")
	return command(tb, venv+"/bin/python", "-B", "-c", "import duckdb, sys; duckdb.execute(sys.argv[1])", sql)
}

// Run returns the standard output of a command. It fails the test if the command fails.
func Run(tb testing.TB, cmd *exec.Cmd) string {
	tb.Helper()
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		tb.Fatalf("%s: %v (.ci/services installs or names missing programs)\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

const pythonProducer = `
import sys, confluent_kafka
producer = confluent_kafka.Producer({"bootstrap.servers": sys.argv[1], "queue.buffering.max.messages": 0})
for line in sys.stdin:
    producer.produce(sys.argv[2], "v", line.split("\t")[0])
producer.flush(60)
`

// Produce writes one record with the value "v" per key. The client is "java", "librdkafka" or "franz-go",
// and uses its default partitioner. Keys must not contain tabs or line breaks.
func (c *Cluster) Produce(tb testing.TB, client, topic string, keys []string) {
	tb.Helper()
	before := c.records(tb, topic)
	pipe := func(cmd *exec.Cmd) {
		cmd.Stdin = strings.NewReader(strings.Join(keys, "\tv\n") + "\tv\n")
		Run(tb, cmd)
	}
	switch client {
	case "java":
		pipe(Java(tb, "org.apache.kafka.tools.ConsoleProducer", "--bootstrap-server", c.Addr, "--topic", topic,
			"--reader-property", "parse.key=true", "--request-timeout-ms", "30000"))
	case "librdkafka":
		pipe(Python(tb, "-c", pythonProducer, c.Addr, topic))
	case "franz-go":
		records := make([]*kgo.Record, len(keys))
		for i, key := range keys {
			records[i] = &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte("v")}
		}
		must(tb, c.Client.ProduceSync(tb.Context(), records...).FirstErr())
	default:
		tb.Fatalf("unknown client %q", client)
	}
	if written := c.records(tb, topic) - before; written != int64(len(keys)) {
		tb.Fatalf("%s wrote %d records, want %d", client, written, len(keys))
	}
}

// must stands in for gotest.tools/assert, which would take the flag -update away from the caller's tests.
func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
