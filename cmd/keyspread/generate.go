package main

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/verify"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulation"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

var generateCommand = command{
	name:    "generate",
	args:    "SCENARIO|DESCRIPTION",
	summary: "Write a scenario's workload as a trace file, or to a topic",
	help: scenarioHelp + `
A DESCRIPTION such as keys=100k,top-key=15% needs --rate. It lasts a minute, or records=N.
The trace is CSV with the columns time,key[,tenant][,bytes][,topic],partition. With --topic, the
records go to an existing topic at the scenario's rate.

Examples:
  keyspread generate keys=100k,top-key=15% --rate 1k/s -o trace.csv
  keyspread generate bot-among-users --strategy salted -o trace.csv.gz
  keyspread generate quiet-baseline --dry-run`,
	define: defineGenerate,
}

func defineGenerate(r *runner) action {
	var o simulation.Request
	var name, address, topic string
	var partitions int
	var dryRun bool
	bind(r, &name, nonEmpty, "strategy,s NAME", "strategy that selects the partitions (default: the first)")
	bind(r, &partitions, intRange(1, 10000), "partitions,p N", "override the partition count")
	bind(r, &o.Demand.Rate, positive(parseRecordRate), "rate RATE", "peak rate of the topic, such as 1k/s")
	r.overrideFlags(&o.Options)
	bind(r, &r.out.Path, nonEmpty, "output,o FILE", "write the trace to FILE, which may end in .gz or .zst")
	bind(r, &topic, nonEmpty, "topic TOPIC", "write to this topic, or to kafka://HOST:PORT/TOPIC")
	bind(r, &address, nonEmpty, "bootstrap-server,b ADDRESS",
		"brokers as HOST:PORT,... (default: bootstrap.servers)").requires("topic")
	r.boolFlag(&dryRun, "dry-run", "show what would be written, and check the topic")
	r.inputFlags()
	return func() (_ *reports.Document, err error) {
		if source.IsTopic(r.out.Path) {
			return nil, exit.Usagef("-o names a file; write to a topic with --topic")
		} else if err := r.conflict("topic", "output"); err != nil {
			return nil, err
		}
		if source.IsTopic(topic) {
			if address != "" {
				return nil, exit.Usagef("the URL names the brokers; remove -b")
			} else if address, topic = source.SplitTopicURL(topic); topic == "" {
				return nil, exit.Usagef("the URL names no topic; write it like kafka://localhost:9092/orders")
			}
		}
		if name != "" {
			o.Strategies = []string{name}
		}
		if partitions > 0 {
			o.Partitions = []int{partitions}
		}
		o.Source = &r.source
		o.Path = r.args[0]
		loaded, err := o.LoadWorkload(r.ctx)
		if err != nil {
			return nil, err
		}
		cases := loaded[0].Cases()
		first := cases[0]
		if keys := first.Traffic.Keys; keys != nil && keys.HasRemainder() && first.Topic.Encoding != partition.Raw {
			return nil, exit.Usagef("the unlisted keys get invented names, which are not valid %v keys; "+
				"add --set topic.keyEncoding=raw, or --coverage 100%% for only the listed keys", first.Topic.Encoding)
		}
		if len(cases) > 1 {
			r.console.Notef("using the first of several choices: %s with %s; select another with --strategy and -p",
				first.FullLabel(), units.Plural(first.Topic.Partitions, "partition"))
		}
		if topic == "" && !dryRun {
			return nil, simulation.WriteTrace(r.ctx, &r.out, first)
		}
		w, err := verify.NewWorkload(r.ctx, first)
		if err != nil {
			return nil, err
		}
		if topic == "" {
			r.console.Notef("dry run: would write a trace of %s", units.Plural(w.Records, "record"))
			return nil, nil
		}
		return nil, produce(r, w, address, topic, dryRun)
	}
}

func parseRecordRate(text string) (float64, error) {
	rate, err := units.ParseRate(text)
	if err == nil && rate.Bytes {
		err = fmt.Errorf("%q is in bytes; give records, as in 1k/s", text)
	}
	return rate.PerSecond, err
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
	r.console.Notef("%s write %s to topic %q, for %s", verb, describeWorkload(w), topic, units.FormatSeconds(w.Seconds))
	if dryRun {
		return nil
	}
	handlesInterrupt.Store(true)
	bar := r.console.Progress(topic, ui.ShareSteps)
	written, findings, err := w.Produce(r.ctx, *cluster, topic, bar.Reach)
	bar.Close()
	r.console.Notef("the broker acknowledged %s", units.Plural(written, "record"))
	r.source.Findings = append(r.source.Findings, findings...)
	return err
}
