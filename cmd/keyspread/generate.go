package main

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulatecmd"
	"github.com/keyspread/keyspread/reports/document"
)

var generateCommand = command{
	name:    "generate",
	args:    "SCENARIO|DESCRIPTION|PLAN [INPUT]",
	summary: "Generate records with skewed keys, and write them to a CSV file or to a topic",
	help: `A DESCRIPTION such as keys=100k,top-key=15% or zipf:1.1,keys=1000 needs --rate. It gives a minute of
traffic. For about N records instead, add records=N to it.
` + scenarioHelp + "\n" + savedPlanHelp + `

The output is CSV with the columns time,key[,tenant][,bytes][,topic],partition. With --topic, the
records go to an existing topic at the scenario's rate.

Examples:
  keyspread generate quiet-baseline --dry-run
  keyspread generate keys=100k,top-key=15% --rate 1k/s -o trace.csv
  keyspread generate zipf:1.1,keys=1000,records=10000 --rate 1k/s -o trace.csv
  keyspread generate bot-among-users --strategy salted -o trace.csv.gz`,
	define: defineGenerate,
}

func defineGenerate(r *runner) action {
	var o simulatecmd.Generation
	o.HandlesInterrupt = &handlesInterrupt
	bind(r, &o.Strategies, single(nonEmpty), "strategy,s NAME", "strategy that selects the partitions (default: the first)")
	bind(r, &o.Partitions, single(intRange(1, 10000)), "partitions,p N", "partition count (default: the scenario's, or 12)")
	bind(r, &o.Demand.PeakRate, positive(parseRecordRate), "rate RATE", "peak rate of the topic, such as 1k/s")
	r.peakFactorFlag(&o.Demand.PeakRate, &o.Demand.PeakFactor)
	r.overrideFlags(&o.Options)
	bind(r, &r.out.Path, nonEmpty, "output,o FILE", "write the records to FILE, which may end in .gz or .zst")
	bind(r, &o.TopicName, nonEmpty, "topic TOPIC", "write to this topic, or to kafka://HOST:PORT/TOPIC")
	bind(r, &o.Address, nonEmpty, "bootstrap-server,b ADDRESS",
		"brokers as HOST:PORT,... (default: bootstrap.servers)").requires("topic")
	r.boolFlag(&o.DryRun, "dry-run", "show what would be written, and check the topic")
	r.inputFlags()
	return func() (*document.Document, error) {
		o.Source = r.source
		if err := cmp.Or(r.conflict("topic", "output"), r.meanRate().Refuse()); err != nil {
			return nil, err
		}
		o.Path = r.args[0]
		r.describePlanInput(&o.Request)
		err := o.Run(r.ctx, &r.out)
		r.findings = o.InputFindings
		return nil, err
	}
}

// single parses one value for a field that is a list.
func single[T any](parse func(string) (T, error)) func(string) ([]T, error) {
	return func(text string) ([]T, error) {
		value, err := parse(text)
		return []T{value}, err
	}
}

func parseRecordRate(text string) (float64, error) {
	rate, err := units.ParseRate(text)
	if err == nil && rate.Bytes {
		err = fmt.Errorf("%q is in bytes; give records, as in 1k/s", text)
	}
	return rate.PerSecond, err
}
