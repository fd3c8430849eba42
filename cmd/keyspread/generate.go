package main

import (
	"io"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/verify"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

var generateCommand = command{
	name:    "generate",
	args:    "SCENARIO",
	summary: "Write a scenario's workload as a trace file, or to a topic",
	help: scenarioHelp + `
The trace is CSV with the columns time,key[,tenant][,bytes][,topic],partition. With --topic, the
records go to an existing topic at the scenario's rate.

Examples:
  keyspread generate bot-among-users --strategy salted -o trace.csv.gz
  keyspread generate quiet-baseline --dry-run`,
	define: defineGenerate,
}

func defineGenerate(r *runner) action {
	var o simulateOptions
	var strategy, address, topic string
	var partitions int
	var dryRun bool
	bind(r, &strategy, nonEmpty, "strategy,s NAME", "strategy that selects the partitions (default: the first)")
	bind(r, &partitions, intRange(1, 10000), "partitions,p N", "override the partition count")
	o.overrideFlags(r)
	bind(r, &r.output, nonEmpty, "output,o FILE", "write the trace to FILE, which may end in .gz or .zst")
	bind(r, &topic, nonEmpty, "topic TOPIC", "write to this topic, or to kafka://HOST:PORT/TOPIC")
	bind(r, &address, nonEmpty, "bootstrap-server,b ADDRESS",
		"brokers as HOST:PORT,... (default: bootstrap.servers)").requires("topic")
	r.boolFlag(&dryRun, "dry-run", "show what would be written, and check the topic")
	r.inputFlags()
	return func() (_ *reports.Document, err error) {
		if isTopic(r.output) {
			return nil, usagef("-o names a file; write to a topic with --topic")
		} else if err := r.conflict("topic", "output"); err != nil {
			return nil, err
		}
		if isTopic(topic) {
			if address != "" {
				return nil, usagef("the URL names the brokers; remove -b")
			} else if address, topic = splitTopicURL(topic); topic == "" {
				return nil, usagef("the URL names no topic; write it like kafka://localhost:9092/orders")
			}
		}
		if strategy != "" {
			o.Strategies = []string{strategy}
		}
		if partitions > 0 {
			o.Partitions = []int{partitions}
		}
		loaded, err := o.load(r, r.args[0])
		if err != nil {
			return nil, err
		}
		cases := loaded[0].Cases()
		first := cases[0]
		if len(cases) > 1 {
			r.notef("using the first of several choices: %s with %s; select another with --strategy and -p",
				first.FullLabel(), units.Plural(first.Topic.Partitions, "partition"))
		}
		if topic == "" && !dryRun {
			return nil, writeTrace(r, first)
		}
		w, err := verify.NewWorkload(r.ctx, first)
		if err != nil {
			return nil, err
		}
		if topic == "" {
			r.notef("dry run: would write a trace of %s", units.Plural(w.Records, "record"))
			return nil, nil
		}
		return nil, produce(r, w, address, topic, dryRun)
	}
}

func writeTrace(r *runner, c scenario.Case) error {
	name, compression := strings.ToLower(r.output), ""
	if ext := filepath.Ext(name); ext == ".gz" || ext == ".zst" {
		name = strings.TrimSuffix(name, ext)
		compression = ext
	}
	switch filepath.Ext(name) {
	case ".tsv", ".parquet", ".ndjson", ".jsonl", ".json":
		return usagef("a trace is CSV; use -o %s", r.output[:len(name)-len(filepath.Ext(name))]+".csv"+compression)
	}
	var records int64
	err := r.write(func(w io.Writer) (err error) {
		var compressor io.WriteCloser
		switch compression {
		case ".gz":
			compressor = gzip.NewWriter(w)
		case ".zst":
			compressor, _ = zstd.NewWriter(w) // Only options can fail.
		}
		if compressor != nil {
			w = compressor
		}
		records, err = c.WriteTrace(r.ctx, w)
		if err == nil && compressor != nil {
			err = compressor.Close()
		}
		return err
	})
	if err != nil {
		return err
	}
	if r.writesFile() {
		r.notef("wrote %s to %s", units.Plural(records, "record"), r.output)
	}
	if c.Topic.Encoding != partition.Raw {
		r.notef("the keys are text; read them with --key-encoding %s", c.Topic.Encoding)
	}
	return nil
}

func produce(r *runner, w *verify.Workload, address, topic string, dryRun bool) error {
	cluster, err := r.cluster(address)
	if err == nil {
		err = w.Check(r.ctx, *cluster, topic)
	}
	if err != nil {
		return err
	}
	verb := "will"
	if dryRun {
		verb = "dry run: would"
	}
	r.notef("%s write %s to topic %q, for %s", verb, describeWorkload(w), topic, units.FormatSeconds(w.Seconds))
	if dryRun {
		return nil
	}
	handlesInterrupt.Store(true)
	bar := r.progress(topic, shareSteps)
	written, findings, err := w.Produce(r.ctx, *cluster, topic, bar.reach)
	bar.close()
	r.notef("the broker acknowledged %s", units.Plural(written, "record"))
	r.findings = append(r.findings, findings...)
	return err
}
