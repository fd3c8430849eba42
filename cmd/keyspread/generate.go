package main

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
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
	r.ask(&o.Setup, setup.Generating)
	o.HandlesInterrupt = &handlesInterrupt
	bind(r, &o.Edits.Strategies, single(nonEmpty), "strategy,s NAME", "strategy that selects the partitions (default: the first)")
	r.partitionsFlag(single(intRange(1, limits.SimulatedPartitions)), "N", "partition count (default: the scenario's, or 12)")
	r.rateFlags()
	r.option("rate").usage = "peak rate of the topic, such as 1k/s"
	r.setFlag()
	r.stateSeed("the random seed")
	bind(r, &r.out.Path, nonEmpty, "output,o FILE", "write the records to FILE, which may end in .gz or .zst")
	bind(r, &o.TopicName, nonEmpty, "topic TOPIC", "write to this topic, or to kafka://HOST:PORT/TOPIC")
	bind(r, &o.Address, nonEmpty, "bootstrap-server,b ADDRESS",
		"brokers as HOST:PORT,... (default: bootstrap.servers)").requires("topic")
	r.boolFlag(&o.DryRun, "dry-run", "show what would be written, and check the topic")
	r.inputFlags()
	return func() (*document.Document, error) {
		if err := r.conflict("topic", "output"); err != nil {
			return nil, err
		}
		o.Args = r.args
		err := o.Run(r.ctx, &r.out)
		r.findings = o.Findings
		return nil, err
	}
}
