package main

import (
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd"
	"github.com/keyspread/keyspread/reports"
)

var churnCommand = command{
	name:    "churn",
	args:    "INPUT",
	summary: "Show which keys move when the partition count, client or key encoding changes",
	help: inputHelp + `

Examples:
  keyspread churn example:flights -p 12 --to 18,24
  keyspread churn example:flights -p 12 --to 13 --client java,jump
  keyspread churn example:flights -p 12 --client kafkajs-legacy --to-client kafkajs
  keyspread churn example:flights -p 6 --to 12 --lag 3200 --consumer-rate 100/s --consumers 6`,
	define: defineChurn,
}

func defineChurn(r *runner) action {
	const maxSweep = 10_000 // Each count takes one pass over the keys.
	var o spreadcmd.ChurnRequest
	e := &o.Effects
	r.group = "Today"
	bind(r, &o.From, partitionCount, "partitions,p N", "partition count (default: detected)")
	bind(r, &o.Current.Clients, parseClients, "client,c NAME,...", clientUsage)
	r.consumerClientFlag()
	r.encodingFlag(&o.Current)
	r.seedFlag()
	r.group = "Change"
	bind(r, &o.To, partitionCounts, "to N,...", "new partition counts")
	bind(r, &o.Sweep, intRange(2, maxSweep), "sweep MAX", "rank all larger counts up to MAX")
	bind(r, &o.ToClient, parseClient, "to-client NAME", "new client")
	bind(r, &o.ToEncoding, optional(r.source.ParseEncoding), "to-key-encoding NAME", "new key encoding")
	r.group = "Effects"
	bind(r, &e.Lag, units.ParseCount, "lag N", "largest partition lag at the time of the change").requires("consumer-rate")
	bind(r, &e.Rate, positiveRate, "rate RATE", "peak rate of the topic, which gives the records at risk")
	r.peakFactorFlag(&e.Rate, new(float64))
	bind(r, &e.ConsumerRate, positiveRate, "consumer-rate RATE", "throughput of one consumer")
	bind(r, &e.Consumers, consumerCount, "consumers N", "size of the consumer group (default: one per partition today)").
		requires("consumer-rate")
	bind(r, &e.StateBytes, positiveSize, "state-bytes SIZE", "total size of the state that is stored by key")
	r.inputFlags()
	r.outputFlags(reports.Bench)
	r.chartFlags()
	r.redactFlags()
	return func() (*reports.Document, error) {
		o.StatedLag = r.isSet("lag")
		o.Mean = r.meanRate()
		o.Format = r.out.Format
		o.Source = &r.source
		o.ConsumerClient = r.consumerClient()
		results, err := o.Run(r.ctx, r.args[0])
		if err != nil {
			return nil, err
		}
		return show(r, withFlags(r, spreadcmd.ChurnView), results), nil
	}
}
