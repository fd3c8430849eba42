package main

import (
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/dedupcmd"
	"github.com/keyspread/keyspread/reports/document"
)

var dedupCommand = command{
	name:    "dedup",
	summary: "Size and simulate the deduplication store of an idempotent consumer",
	help: `A dedup store remembers the IDs of processed messages, so that a consumer can skip duplicates.
These commands contact no store. See "keyspread guide dedup-sizing".`,
	subcommands: []command{{
		name:    "size",
		summary: "Show the size and the speed of each dedup store",
		help: `Give --ttl, --redelivery or both.

Examples:
  keyspread dedup size --rate 5000/s --ttl 24h
  keyspread dedup size --rate 2000/s --redelivery 12h --key-size 64B -p 12`,
		define: defineDedupSize,
	}, {
		name:    "simulate",
		summary: "Count duplicated and lost messages under redelivery and store failures",
		help: `Sends payments through the real dedup library on a simulated clock.
Flags marked with ",..." take a list, and every combination is simulated.

Examples:
  keyspread dedup simulate
  keyspread dedup simulate --delay uniform:1h..24h --tiers hot --ttl 6h,12h,24h
  keyspread dedup simulate --key payment_id,user_id+amount,payload_hash
  keyspread dedup simulate --outage 6h..7h --failure-policy fail-open,fail-closed`,
		define: defineDedupSimulate,
	}},
}

func dedupDuration(text string) (d dedupcmd.Duration, err error) {
	err = d.Set(text)
	return d, err
}

func defineDedupSize(r *runner) action {
	var o dedupcmd.SizeRequest
	p := &o.Parameters
	duration := positive(dedupDuration)
	bind(r, &p.Rate, positiveRate, "rate RATE", "rate of new messages").required("500/s")
	bind(r, &p.TTL, duration, "ttl TIME", "how long an entry is kept (default --redelivery plus 10%)")
	bind(r, &p.LongestRedelivery, duration, "redelivery TIME", "longest delay until a redelivery")
	bind(r, &p.KeyBytes, positiveSize, "key-size SIZE", "length of a key, with any prefix (default 36B, a UUID)")
	bind(r, &p.EntryBytes, positiveSize, "entry-size SIZE", "whole size of an entry, in place of each store's own")
	bind(r, &o.Benchmark, nonEmpty, "benchmark FILE",
		"take the speeds from this output of go test -bench Dedup, or of storetest.Benchmark")
	bind(r, &p.Partitions, partitionCount, "partitions,p N", "also size one store per partition")
	r.outputFlags()
	r.chartFlags()
	return func() (*document.Document, error) {
		o.Source = r.source
		result, err := o.Run(r.ctx)
		if err != nil {
			return nil, err
		}
		return show(r, dedupcmd.SizeView, result), nil
	}
}

func defineDedupSimulate(r *runner) action {
	o := dedupcmd.NewSimulateRequest()
	s := &o.Scenario
	r.group = "Traffic"
	bind(r, &s.Messages, positiveCount, "messages N", "number of messages")
	bind(r, &s.Rate, positiveRate, "rate RATE", "rate of new messages").def(config.RecordRate(s.Rate))
	bind(r, &s.Redelivered, units.ParseShare, "redelivered SHARE", "share of messages that are delivered twice").def("1%")
	bind(r, &s.Delay, dedupcmd.ParseDelay, "delay DELAY", "time until the redelivery: 6h, uniform:1h..24h or list:1h,2h")
	bind(r, &s.Seed, parseSeed, "seed SEED", "random seed")

	r.group = "Store"
	bind(r, &o.Keys, distinct(listOf(nonEmpty)), "key FIELDS,...",
		"dedup key; join fields with +: "+joinNames(dedupcmd.KeyFields())).def(o.Keys[0])
	bind(r, &o.Tiers, distinct(listOf(oneOf(dedupcmd.HotTier, dedupcmd.DurableTier, dedupcmd.BothTiers))), "tiers NAME,...",
		"the stores: hot (a cache with a TTL), durable (keeps all keys) or both").def(o.Tiers[0])
	bind(r, &o.TTLs, distinct(listOf(dedupDuration)), "ttl TIME,...", "TTL of the hot tier").def(o.TTLs[0])

	r.group = "Failures"
	bind(r, &s.Flushes, listOf(dedupDuration), "flush TIMES", "when the hot tier loses its data, such as 2h,9h")
	bind(r, &s.Outage, dedupcmd.ParseOutage, "outage FROM..UNTIL", "when all tiers are down, such as 6h..7h").
		requires("failure-policy")
	r.flag("failure-policy NAME,...", "in an outage: fail-open (process unchecked) or fail-closed (wait)",
		func(text string) (err error) {
			o.Policies, err = distinct(listOf(dedupcmd.ParseFailurePolicy))(text)
			return err
		}).requires("outage")
	bind(r, &s.ConsumerRate, positiveRate, "consumer-rate RATE",
		"the most that the consumer can process (default unlimited)").requires("outage")
	r.outputFlags()
	r.chartFlags()
	return func() (*document.Document, error) {
		o.Console = r.console
		o.StatedTTL = r.isSet("ttl")
		result, err := o.Run(r.ctx)
		if err != nil {
			return nil, err
		}
		return show(r, dedupcmd.SimulateView, result), nil
	}
}
