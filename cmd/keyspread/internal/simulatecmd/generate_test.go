package simulatecmd

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

const twentyRecords = `{name: s, workload: {duration: 200ms, rate: 100/s, arrivals: constant, users: {count: 50}},
  consumers: {count: 1, service: {rate: 1000/s}}, kafka: {consumer: {auto.commit.interval.ms: 100}}, strategies: [key-hash]}`

// newLive returns a request for twentyRecords. The builder receives its remarks.
func newLive(t *testing.T, set ...string) (Live, *strings.Builder) {
	source, stderr := cmdtest.Reader(t, twentyRecords)
	o := Live{HandlesInterrupt: new(atomic.Bool)}
	o.Setup, o.Args = setup.New(setup.Generating), []string{"-"}
	o.Reader, o.Edits.Set = source, set
	return o, stderr
}

func TestTrace(t *testing.T) {
	var text strings.Builder
	for _, change := range []func(*Generation){
		func(o *Generation) { o.Edits.Set = []string{"workload.duration=30ms", "topic.partitions=[2,3]"} },
		func(o *Generation) { o.DryRun = true },
		func(o *Generation) {
			o.Args[0] = "uniform,keys=3,records=4"
			state(&o.Study, plan.Demand{PeakRate: 2, Partitions: 2})
		},
		func(o *Generation) {
			o.Edits.Set = []string{
				"workload={duration: 20ms, rate: 100/s, arrivals: constant, users: {count: 1}}", "topic.keyEncoding=json",
			}
		},
	} {
		live, _ := newLive(t)
		o := Generation{Live: live}
		o.Reader.Console = ui.NewConsole(&text, "keyspread")
		change(&o)
		assert.NilError(t, o.Run(t.Context(), &ui.Writer{Stdout: &text, Console: o.Reader.Console}))
	}
	cmdtest.Golden(t, "trace", text.String())
}

func TestCompressedTrace(t *testing.T) {
	for name, decompress := range map[string]func(io.Reader) (io.Reader, error){
		"t.csv":     func(r io.Reader) (io.Reader, error) { return r, nil },
		"t.csv.GZ":  func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) },
		"t.csv.zst": func(r io.Reader) (io.Reader, error) { return zstd.NewReader(r, zstd.WithDecoderConcurrency(1)) },
	} {
		live, stderr := newLive(t)
		out := &ui.Writer{Path: filepath.Join(t.TempDir(), name), Console: live.Reader.Console}
		assert.NilError(t, (&Generation{Live: live}).Run(t.Context(), out))
		assert.Equal(t, stderr.String(), "keyspread: wrote 20 records to "+out.Path+"\n")
		file, err := os.ReadFile(out.Path)
		assert.NilError(t, err)
		r, err := decompress(bytes.NewReader(file))
		assert.NilError(t, err)
		text, err := io.ReadAll(r)
		assert.NilError(t, err)
		assert.Equal(t, bytes.Count(text, []byte("\n")), 21, name)
	}
}

func TestUsageErrorsOfGenerate(t *testing.T) {
	profile := cmdtest.File(t, "ids.csv", "key,count\n1,50\n2,10\n")
	for want, change := range map[string]func(*Generation, *ui.Writer){
		"-o names a file":    func(_ *Generation, out *ui.Writer) { out.Path = "kafka://b/t" },
		"use -o T.csv.gz":    func(_ *Generation, out *ui.Writer) { out.Path = "T.json.gz" },
		"remove -b":          func(o *Generation, _ *ui.Writer) { o.TopicName, o.Address = "kafka://b/t", "b" },
		"names no topic":     func(o *Generation, _ *ui.Writer) { o.TopicName = "kafka://b" },
		"keys=3 has no rate": func(o *Generation, _ *ui.Writer) { o.Args[0] = "keys=3" },
		"many":               func(o *Generation, _ *ui.Writer) { o.Args[0] = "keys=many" },
		"keys=3: ": func(o *Generation, _ *ui.Writer) {
			o.Args[0] = "keys=3"
			o.Reader = o.Reader.With(func(options *input.Options) { options.Files.Coverage = 0.5 })
		},
		"not valid int64 keys": func(o *Generation, _ *ui.Writer) {
			o.Edits.Set = []string{
				fmt.Sprintf("workload={duration: 1s, rate: 9/s, profile: %q, coverage: 50%%}", profile),
				"topic.keyEncoding=int64",
			}
		},
	} {
		live, _ := newLive(t)
		o, out := &Generation{Live: live}, &ui.Writer{Stdout: io.Discard, Console: live.Reader.Console}
		change(o, out)
		err := o.Run(t.Context(), out)
		assert.Check(t, is.ErrorContains(err, want))
		assert.Check(t, exit.Code(err) == exit.Usage, want)
	}
}

func TestGenerateAndVerifyOnCluster(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(3, "orders"))
	assert.NilError(t, err)
	defer cluster.Close()
	address := cluster.ListenAddrs()[0]
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	assert.NilError(t, err)
	defer client.Close()
	wantRecords := func(want int64) { // in all topics
		t.Helper()
		ends, err := kadm.NewClient(client).ListEndOffsets(t.Context())
		assert.NilError(t, err)
		var records int64
		ends.Each(func(end kadm.ListedOffset) { records += end.Offset })
		assert.Equal(t, records, want)
	}
	for _, c := range []struct {
		topic, address string
		partitions     []int
		dryRun         bool
		failure        string
		remarks        string
		records        int64
	}{
		{topic: "orders", address: address, failure: "has 3 partitions, but the scenario has 12; add -p 3"},
		{topic: "order", address: address, failure: `did you mean "orders"?`},
		{topic: "orders", address: address, partitions: []int{3}, dryRun: true,
			remarks: "^keyspread: dry run: would write 20 records"},
		{
			topic: "kafka://" + address + "/orders", partitions: []int{3}, records: 20,
			remarks: `: will write 20 records \(.*B, 3 partitions\) to topic "orders", for .*\n.*acknowledged 20 records`,
		},
	} {
		live, stderr := newLive(t)
		o := Generation{Live: live, TopicName: c.topic}
		o.Address, o.DryRun = c.address, c.dryRun
		if c.partitions != nil {
			o.Partitions.Offer(c.partitions, setup.FromFlag)
		}
		if err := o.Run(t.Context(), new(ui.Writer)); c.failure == "" {
			assert.NilError(t, err)
		} else {
			assert.ErrorContains(t, err, c.failure)
			assert.Equal(t, exit.Code(err), exit.Failure)
		}
		assert.Check(t, is.Regexp(c.remarks, stderr.String()))
		assert.Equal(t, o.HandlesInterrupt.Load(), c.records > 0)
		wantRecords(c.records)
	}
	for broker, basis := range map[string]string{address: "The measurement used franz-go clients on " + address, "": "not a real broker"} {
		live, stderr := newLive(t)
		live.Address = broker
		report, err := (&Verification{live}).Run(t.Context())
		assert.NilError(t, err)
		assert.Check(t, is.Contains(VerifyView(remedy.All, report).Basis, basis))
		assert.Check(t, is.Regexp("key-hash: will write 20 records .* on "+cmp.Or(broker, "kfake"), stderr.String()))
		assert.Check(t, live.HandlesInterrupt.Load())
		wantRecords(20)
	}
}
