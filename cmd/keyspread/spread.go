package main

import (
	"errors"
	"fmt"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd"
	"github.com/keyspread/keyspread/reports/document"
)

var spreadCommand = command{
	name:    "spread",
	args:    "INPUT",
	summary: "Show how evenly keys load the partitions",
	help: `For one partition count, spread draws the load of each partition. For several counts or clients, it
compares their imbalance, which is the busiest partition's load divided by the mean.

` + inputHelp + `
It can also be the output of kafka-get-offsets, kafka-log-dirs or kafka-topics --describe.

Examples:
  keyspread spread example:npm -p 12
  keyspread spread example:flights -p 6,12,24 --client java,librdkafka --by bytes
  keyspread spread example:npm -p 1..1000 -o imbalance.png`,
	computes: true,
	define:   defineSpread,
}

func (r *runner) byFlag(by *placement.Weight) {
	parse := func(name string) (placement.Weight, error) {
		if name == "lag" {
			return "", errors.New("lag is not a load; analyse it with keyspread lag FILE")
		}
		if w := placement.Weight(name); w == placement.Records || w == placement.Bytes {
			return w, nil
		}
		return "", fmt.Errorf("unknown unit %q; use records or bytes", name)
	}
	bind(r, by, parse, "by UNIT", "measure the load in records or bytes (default: records, if the input has them)")
}

func defineSpread(r *runner) action {
	var o spreadcmd.SpreadRequest
	bind(r, &o.Settings.Partitions, partitionCounts, "partitions,p N,...", partitionsUsage)
	bind(r, &o.Settings.Clients, parseClients, "client,c NAME,...|all", clientUsage)
	r.encodingFlag(&o.Settings)
	r.byFlag(&o.By)
	r.seedFlag()
	r.group = "Brokers"
	bind(r, &o.Brokers, nonEmpty, "brokers N|FILE", "number of brokers, or the output of kafka-topics --describe")
	replication := bind(r, &o.Replication, partitionCount, "replication,replication-factor N",
		"replication factor for --brokers N")
	replication.def(3)
	replication.requires("brokers")
	bind(r, &o.Topic, nonEmpty, "topic NAME", "the topic to select, if the output of a Kafka tool has several")
	r.inputFlags()
	r.outputFlags(document.Bench)
	r.chartFlags()
	r.redactFlags()
	return func() (*document.Document, error) {
		o.Source = r.source
		o.StatedReplication = r.isSet("replication")
		results, err := o.Run(r.ctx, r.args[0])
		if err != nil {
			return nil, err
		}
		r.findings = results.InputFindings
		return show(r, withFlags(r, spreadcmd.SpreadView), results), nil
	}
}
