//go:build kafka

package redrivecmd_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
	"github.com/keyspread/keyspread/bench/units"
)

var queueSize = flag.Int("letters", 1_000_000, "dead letters in BenchmarkKafkaMemory")

// BenchmarkKafkaMemory reports the peak resident memory and the time of each command on a large queue. Each dead
// letter has a random value of 1 kB, and its own dedup key and error. The store is Postgres.
func BenchmarkKafkaMemory(b *testing.B) {
	const partitions, limitMB = 12, 1000
	binary, cluster := build(b), servertest.Kafka(b, servertest.KafkaOptions{})
	cluster.CreateTopic(b, source, partitions, 1)
	cluster.CreateTopic(b, dlt, 6, 1)
	_, storeURL := postgresStore(b)
	random, padding := rand.NewChaCha8([32]byte{}), make([]byte, 490)
	produced := kgo.AbortingFirstErrPromise(cluster.Client)
	for i := range *queueSize {
		random.Read(padding)
		r := &kgo.Record{
			Topic: source, Partition: int32(i % partitions), Offset: int64(i / partitions), Timestamp: time.Now(),
			Key: fmt.Append(nil, "account-", i), Value: fmt.Appendf(nil, `{"id":"%x","cents":100}`, padding),
		}
		cluster.Client.Produce(b.Context(), headers.DeadLetter(dlt, r, failure(fmt.Sprint("p-", i))), produced.Promise())
	}
	assert.NilError(b, produced.Err())

	for b.Loop() {
		journal := filepath.Join(b.TempDir(), "journal")
		measure := func(name, want string, args ...string) (peakMB float64) {
			common := []string{"redrive", name, "kafka://" + cluster.Addr + "/" + dlt, "--journal", journal}
			cmd := exec.CommandContext(b.Context(), binary, append(common, args...)...)
			start := time.Now()
			assert.Assert(b, is.Contains(servertest.Run(b, cmd), units.FormatCount(int64(*queueSize))+want))
			peakMB = float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) * 1024 / 1e6
			b.ReportMetric(peakMB, name+"-MB")
			b.ReportMetric(time.Since(start).Seconds(), name+"-sec")
			return peakMB
		}
		measure("approve", " records", "--all", "--reason", "fixed")
		status := measure("status", " unresolved")
		run := measure("run", " records replayed", "--store", storeURL, "--value-schema", schemaFile)
		assert.Assert(b, max(status, run) < limitMB, "status takes %.0f MB, and a dry run %.0f MB", status, run)
	}
}
