//go:build large

package speed_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/perf/benchfmt"
	"gotest.tools/v3/assert"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/bench/servertest"
	"github.com/keyspread/keyspread/bench/traffic"
)

// baseline is the commit at which the speed targets were set. It is the peer for work that no other program does.
const baseline = "1ac0e40"

// alternate calls two functions that return seconds, and reports the ratio of their totals.
func alternate(b *testing.B, before, now func() float64) {
	var old, current float64
	for b.Loop() {
		old += before()
		current += now()
	}
	b.ReportMetric(current/old, "x-baseline")
	b.ReportMetric(current*1e9/float64(b.N), "ns/op")
}

func BenchmarkBaseline(b *testing.B) {
	source := b.TempDir()
	run(b, root, "git", "archive", "-o", filepath.Join(source, "source.tar"), baseline)
	run(b, source, "tar", "-xf", "source.tar")
	old, current := build(b, source), build(b, root)
	sameCommand := func(b *testing.B, args ...string) {
		alternate(b,
			func() float64 { return run(b, "", old, args...).cpu },
			func() float64 { return run(b, "", current, args...).cpu })
	}

	for _, distribution := range []string{"zipf:0.7", "zipf:1.05"} {
		b.Run("plan/"+distribution, func(b *testing.B) {
			const flags = " keys.csv -p 24 --rate 100000/s --consumer-rate 5000/s -o review.html"
			dir := writeKeys(b, distribution+",keys=1e6")
			var peak float64
			alternate(b,
				func() float64 { return run(b, dir, old, strings.Fields("review"+flags)...).wall },
				func() float64 {
					u := run(b, dir, current, strings.Fields("plan --allow-reorder"+flags)...)
					peak = max(peak, u.peak)
					return u.wall
				})
			b.ReportMetric(peak, "peak-MB")
		})
	}
	b.Run("simulate", func(b *testing.B) { sameCommand(b, "simulate", workload{1e6, 20e6, 64}.write(b)) })
	b.Run("scan", func(b *testing.B) { sameCommand(b, "scan", writeTopic(b, 3e6)) })
	for _, loop := range []struct{ name, dir, pattern string }{
		{"murmur2", "./partition", "Murmur2/bytes=16$"},
		{"claim", "./bench/consumer/dedup", "Hot$/claims=new$"},
	} {
		b.Run(loop.name, func(b *testing.B) {
			alternate(b, timePerOp(b, source, loop.dir, loop.pattern), timePerOp(b, root, loop.dir, loop.pattern))
		})
	}
}

// BenchmarkDescription compares a plan for a description of 5 million keys with one for a file of a million.
func BenchmarkDescription(b *testing.B) {
	const flags = " --rate 20k/s --processing-time 8ms -o review.html"
	program, dir := build(b, root), writeKeys(b, "keys=1M,top-key=0.3%")
	var file, described usage
	for b.Loop() {
		for input, sum := range map[string]*usage{"keys.csv": &file, "keys=5M,top-key=0.3%,tenants=400,top-tenant=20%": &described} {
			u := run(b, dir, program, strings.Fields("plan "+input+flags)...)
			sum.wall += u.wall
			sum.peak = max(sum.peak, u.peak)
		}
	}
	b.ReportMetric(described.wall/file.wall, "x-file")
	b.ReportMetric(described.peak/file.peak, "x-file-memory")
	b.ReportMetric(described.wall*1e9/float64(b.N), "ns/op")
}

// writeKeys returns a directory with keys.csv.
func writeKeys(b *testing.B, keySpace string) (dir string) {
	space, err := traffic.ParseKeySpace(keySpace)
	assert.NilError(b, err)
	keys, err := space.Keys(1)
	assert.NilError(b, err)
	csv := []byte("key,count\n")
	for i := range keys.Len() {
		csv = fmt.Appendf(csv, "%s,%d\n", keys.Key(i), keys.Records(i))
	}
	dir = b.TempDir()
	assert.NilError(b, os.WriteFile(filepath.Join(dir, "keys.csv"), csv, 0o644))
	return dir
}

// writeTopic starts Apache Kafka, and returns the URL of a topic with 100,000 keys and values of 100 bytes.
func writeTopic(b *testing.B, records int) (url string) {
	kafka := servertest.Kafka(b, servertest.KafkaOptions{})
	kafka.CreateTopic(b, "orders", 12, 1)
	producer, err := kgo.NewClient(kgo.SeedBrokers(kafka.Addr), kgo.DefaultProduceTopic("orders"))
	assert.NilError(b, err)
	defer producer.Close()
	var produced kgo.FirstErrPromise
	value := make([]byte, 100)
	for i := range records {
		producer.Produce(b.Context(), kgo.KeySliceRecord(fmt.Append(nil, "user-", i%100_000), value), produced.Promise())
	}
	assert.NilError(b, produced.Err())
	return "kafka://" + kafka.Addr + "/orders"
}

// timePerOp builds the tests of a package. It returns a function that runs one benchmark and returns its seconds.
func timePerOp(b *testing.B, source, dir, pattern string) func() float64 {
	program := filepath.Join(b.TempDir(), "test")
	run(b, source, "go", "test", "-ldflags=-funcalign=64", "-c", "-o", program, dir)
	return func() float64 {
		output := run(b, "", program, "-test.run=^$", "-test.bench="+pattern, "-test.benchtime=50ms", "-test.cpu=1").output
		r := benchfmt.NewReader(bytes.NewReader(output), pattern)
		assert.Assert(b, r.Scan(), "%s", output)
		seconds, ok := r.Result().(*benchfmt.Result).Value("sec/op")
		assert.Assert(b, ok, "%s", output)
		return seconds
	}
}
