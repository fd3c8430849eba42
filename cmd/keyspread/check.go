package main

import (
	"github.com/keyspread/keyspread/cmd/keyspread/internal/checkcmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/reports/document"
)

var checkCommand = command{
	name:    "check",
	args:    "CONTRACT... [INPUT]",
	summary: "Check a topic against its contract, and exit with 3 if it fails",
	help: `A contract states how a topic is partitioned, and what its traffic must meet. check fails if the
traffic in INPUT breaks it, or if a change against --base would move keys.

CONTRACT is a YAML file like the one below, a Strimzi or topicctl topic, a directory of these, a
saved plan, or the output of "terraform show -json PLAN". A topic that is removed or renamed fails,
unless that is acknowledged. See "keyspread guide contracts".

  topic: orders
  client: java
  partitions: 12
  maxImbalance: 1.5
  allowedGrowth: [24, 48]

` + inputHelp,
	define: defineCheck,
}

func defineCheck(r *runner) action {
	o := checkcmd.Request{Annotate: r.out.ReportToGitHub, ReadAsPlanned: r.readAsPlanned}
	r.out.Decides = true
	bind(r, &o.Base, nonEmpty, "base REVISION", "compare with an earlier file or git revision, such as main")
	bind(r, &o.Partitions, intRange(1, contract.MaxPartitions), "to N", "check a proposed partition count")
	bind(r, &o.Client, parseClient, "to-client NAME", "check a proposed client")
	bind(r, &o.DefaultClient, parseClient, "client,c NAME", "producer client of the topics whose files name none")
	bind(r, &o.Topic, nonEmpty, "topic NAME", "check only this topic")
	r.warnOnlyFlag()
	r.seedFlag()
	r.inputFlags()
	r.outputFlags(document.JUnit)
	r.githubFlag()
	r.redactFlags()
	return func() (*document.Document, error) {
		o.Source = r.source
		if err := r.conflict("base", "to", "to-client"); err != nil {
			return nil, err
		}
		o.Args = r.args
		result, err := o.Run(r.ctx)
		if err != nil {
			return nil, err
		}
		return show(r, withFlags(r, checkcmd.View), result), nil
	}
}
