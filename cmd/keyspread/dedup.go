package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/study/dedupsim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/views"
)

var dedupCommand = command{
	name:    "dedup",
	summary: "Size and simulate the deduplication store of an idempotent consumer",
	help:    `These commands contact no store. See "keyspread guide dedup-sizing".`,
	subcommands: []command{{
		name:    "size",
		summary: "Calculate the size of a dedup store",
		help: `Give --ttl, --redelivery or both.

Examples:
  keyspread dedup size --rate 500/s --ttl 24h --entry-size 150B
  keyspread dedup size --rate 2000/s --redelivery 12h --entry-size 150B -p 12 --memory 16GB`,
		define: defineDedupSize,
	}, {
		name:    "simulate",
		summary: "Count duplicated and lost messages under redelivery, crashes and outages",
		help: `Flags marked with ",..." take a list, and every combination is simulated.
A store that is down fails immediately. Timeouts are not simulated.

Examples:
  keyspread dedup simulate --redelivered 10% --delay uniform:1h..24h --ttl 6h,12h,24h
  keyspread dedup simulate --key payment_id,user_id,payload_hash
  keyspread dedup simulate --rate 50/s --outage 10m..20m --failure-policy fail-open,fail-closed`,
		define: defineDedupSimulate,
	}},
}

func dedupDuration(text string) (d dedupsim.Duration, err error) {
	err = d.Set(text)
	return d, err
}

func defineDedupSize(r *runner) action {
	var p dedupsim.SizeParameters
	var benchmark string
	duration := positive(dedupDuration)
	bind(r, &p.Rate, positiveRate, "rate RATE", "rate of new messages").required("500/s")
	bind(r, &p.EntryBytes, positiveSize, "entry-size SIZE", "size of one entry").required("150B")
	bind(r, &p.TTL, duration, "ttl TIME", "how long an entry is kept (default --redelivery plus --margin)")
	bind(r, &p.LongestRedelivery, duration, "redelivery TIME", "longest delay until a redelivery")
	bind(r, &p.Margin, optional(dedupDuration), "margin TIME",
		"safety margin (default 10% of --redelivery)").requires("redelivery")
	bind(r, &p.OverheadBytes, positiveSize, "overhead SIZE", "store overhead per entry (default 112B)")
	bind(r, &benchmark, nonEmpty, "benchmark FILE", "results of storetest.Benchmark for your own store")
	r.group = "Deployment"
	bind(r, &p.Partitions, partitionCount, "partitions,p N", "also size one store per partition")
	bind(r, &p.HottestShare, positive(units.ParseShare), "hot-share SHARE", "share of the busiest partition, such as 20%")
	bind(r, &p.MemoryBytes, positiveSize, "memory SIZE", "memory of one store node")
	bind(r, &p.Shards, positiveCount, "shards N", "number of store nodes")
	bind(r, &p.HotWindow, duration, "hot-window TIME", "TTL of the in-memory tier (default 1/24 of --ttl)")
	bind(r, &p.FalsePositives, listOf(units.ParseShare), "false-positives SHARE,...",
		"filter error rates (default 1%,0.1%)")
	r.group = "Database cleanup"
	bind(r, &p.Retention, duration, "retention TIME", "how long a row is kept (default --ttl)")
	bind(r, &p.SweepInterval, duration, "sweep-every TIME", "interval between cleanups (default 1h)")
	bind(r, &p.SweepBatch, positiveCount, "sweep-batch N", "rows per delete statement (default 10000)")
	r.outputFlags()
	r.figuresFlag()
	return func() (*reports.Document, error) {
		if !r.isSet("ttl", "redelivery") {
			return nil, usagef("--ttl or --redelivery is required, for example --ttl 24h")
		}
		if benchmark != "" {
			var err error
			if p.Benchmarked, err = readFile(r, benchmark, dedupsim.ReadBenchmark); err != nil {
				return nil, err
			}
		}
		result, err := dedupsim.Size(p)
		if err != nil {
			return nil, usageError(err)
		}
		return views.DedupSize(result), nil
	}
}

func defineDedupSimulate(r *runner) action {
	p := dedupsim.DefaultSimulation()
	var lists []flagValues
	// vary makes a flag accept a list. The values are applied later, one combination at a time.
	vary := func(o *option) {
		set := o.set
		o.placeholder += ",..."
		o.set = func(text string) error {
			values, err := distinct(listOf(func(v string) (string, error) { return v, set(v) }))(text)
			lists = append(lists, flagValues{values, set})
			return err
		}
	}
	dedupTrafficFlags(r, &p)
	dedupStoreFlags(r, &p, vary)
	dedupFailureFlags(r, &p)
	r.outputFlags()
	r.figuresFlag()
	return func() (*reports.Document, error) {
		const maxRuns = 64
		runs := []dedupsim.SimulateParameters{p}
		for _, list := range lists {
			var next []dedupsim.SimulateParameters
			for _, p = range runs {
				for _, value := range list.values {
					list.set(value) // The value was validated when the flag was parsed.
					next = append(next, p)
				}
			}
			if runs = next; len(runs) > maxRuns {
				return nil, usagef("the lists give more than %d combinations; use shorter lists", maxRuns)
			}
		}
		return simulateDedup(r, runs)
	}
}

type flagValues struct {
	values []string
	set    func(string) error
}

func dedupTrafficFlags(r *runner, p *dedupsim.SimulateParameters) {
	r.group = "Traffic"
	bind(r, &p.Messages, positiveCount, "messages N", "number of messages")
	bind(r, &p.Rate, positiveRate, "rate RATE", "message rate").def(units.RecordRate(p.Rate))
	bind(r, &p.Redelivered, units.ParseShare, "redelivered SHARE", "share of messages that are redelivered")
	bind(r, &p.Redeliveries, intRange(1, 1<<30), "redeliveries N", "redeliveries of each such message")
	bind(r, &p.Delay, dedupsim.ParseDelay, "delay DELAY",
		"redelivery delay: 6h, uniform:1h..24h, exponential:6h or list:1h,2h")
	causes, at := &p.Causes, &p.Causes.CrashAt
	r.flag("causes NAME=WEIGHT,...", "causes of redelivery: crash, lost-ack, retry",
		weights(map[string]*float64{"crash": &causes.Crash, "lost-ack": &causes.LostAck, "retry": &causes.Retry}))
	r.flag("crash-at NAME=WEIGHT,...", "crash points: before-claim, after-claim, after-effect, after-mark",
		weights(map[string]*float64{
			"before-claim": &at.BeforeClaim, "after-claim": &at.AfterClaim,
			"after-effect": &at.AfterEffect, "after-mark": &at.AfterComplete,
		}))
	bind(r, &p.Users, positiveCount, "users N", "distinct values of user_id")
	bind(r, &p.Amounts, positiveCount, "amounts N", "distinct values of amount")
	bind(r, &p.Recipients, positiveCount, "recipients N", "messages per email_id")
	bind(r, &p.Seed, parseSeed, "seed SEED", "random seed")
	bind(r, &p.Drain, dedupDuration, "drain TIME", "simulated time after the last delivery")
	bind(r, &p.Tick, dedupDuration, "tick TIME", "resolution of the simulated clock")
	r.group = "Consumer"
	bind(r, &p.ProcessingTime, dedupDuration, "processing-time TIME", "time to process one message")
	bind(r, &p.SlowShare, units.ParseShare, "slow SHARE", "share of messages that take --slow-time instead")
	bind(r, &p.SlowTime, dedupDuration, "slow-time TIME", "time to process a slow message")
	bind(r, &p.RetryAfter, dedupDuration, "retry-after TIME", "retry interval while another consumer holds the claim")
	bind(r, &p.StuckFor, dedupDuration, "stuck-for TIME", "wait after which a message counts as stuck")
	bind(r, &p.Capacity, positiveRate, "capacity RATE", "throughput of all consumers (default unlimited)")
}

func dedupStoreFlags(r *runner, p *dedupsim.SimulateParameters, vary func(*option)) {
	r.group = "Store"
	vary(bind(r, &p.Key, nonEmpty, "key FIELDS", "dedup key; join fields with +: "+joinNames(dedupsim.MessageFields())))
	vary(r.flag("tiers NAME", "both, hot (in memory), durable or none (default both)", func(text string) error {
		p.Hot, p.Durable = text == "both" || text == "hot", text == "both" || text == "durable"
		_, err := oneOf("both", "hot", "durable", "none")(text)
		return err
	}))
	vary(bind(r, &p.Claims, nonEmpty, "claims TIER", "tier that grants claims: hot or durable"))
	vary(bind(r, &p.Promotion, nonEmpty, "promotion MODE",
		"TTL of an entry copied to the hot tier: refreshes or keeps-time"))
	vary(bind(r, &p.InProgress, nonEmpty, "in-progress ACTION", "response to an unfinished claim: wait or skip"))
	vary(bind(r, &p.Filter, nonEmpty, "filter MODE",
		"Bloom filter: none, prefilter, certain (trusts positives) or blind (not rebuilt after a flush)"))
	vary(bind(r, &p.FailurePolicy, parseText[dedup.FailurePolicy], "failure-policy NAME",
		"behaviour in an outage: fail-open, fail-closed or durable-only"))
	vary(bind(r, &p.Lease, dedupDuration, "lease TIME", "lease of an unfinished claim"))
	vary(bind(r, &p.TTL, dedupDuration, "ttl TIME", "TTL of the hot tier"))
	r.boolFlag(&p.Sliding, "sliding", "renew the TTL on every duplicate")
	bind(r, &p.DurableTTL, positive(dedupDuration), "durable-ttl TIME", "TTL of the durable tier (default unlimited)")
	bind(r, &p.FalsePositives, units.ParseShare, "false-positives SHARE", "target error rate of the filter")
	bind(r, &p.FilterKeys, positiveCount, "filter-keys N", "capacity of the filter (default --messages)")
	bind(r, &p.HotLatency, dedupDuration, "hot-latency TIME", "latency of the hot tier")
	bind(r, &p.DurableLatency, dedupDuration, "durable-latency TIME", "latency of the durable tier")
}

func dedupFailureFlags(r *runner, p *dedupsim.SimulateParameters) {
	r.group = "Failures"
	bind(r, &p.FlushHot, listOf(dedupDuration), "flush TIME,...",
		"times at which the hot tier and the filter lose their data")
	bind(r, &p.FilterRebuild, dedupDuration, "filter-rebuild TIME", "time to rebuild the filter after a flush")
	r.flag("outage FROM..UNTIL", "store outage, such as 10m..20m", func(text string) error {
		from, until, ok := strings.Cut(text, "..")
		if !ok {
			return fmt.Errorf("%q is not a time range; write it like 10m..20m", text)
		}
		p.Outage = &dedupsim.StoreOutage{Tier: "all"}
		return cmp.Or(p.Outage.From.Set(from), p.Outage.Until.Set(until))
	}).requires("failure-policy")
	r.flag("outage-tier TIER", "tier that fails: hot, durable or all (default all)", func(text string) (err error) {
		p.Outage.Tier, err = oneOf("hot", "durable", "all")(text)
		return err
	}).requires("outage")
}

// weights parses NAME=WEIGHT pairs. Names that are left out get the weight 0.
func weights(targets map[string]*float64) func(string) error {
	return func(text string) error {
		for _, target := range targets {
			*target = 0
		}
		for pair := range strings.SplitSeq(text, ",") {
			name, number, _ := strings.Cut(strings.TrimSpace(pair), "=")
			weight, err := units.ParseFactor(number)
			if err != nil || targets[name] == nil {
				return fmt.Errorf("%q is not NAME=WEIGHT; the names are %s", pair, joinNames(slices.Sorted(maps.Keys(targets))))
			}
			*targets[name] = weight
		}
		return nil
	}
}

func simulateDedup(r *runner, runs []dedupsim.SimulateParameters) (*reports.Document, error) {
	durableOnly := slices.ContainsFunc(runs, func(p dedupsim.SimulateParameters) bool {
		return p.FailurePolicy == dedup.DurableOnly && p.Hot && p.Durable
	})
	var ttls []dedupsim.Duration
	for i, p := range runs {
		ttls = append(ttls, p.TTL)
		if durableOnly && !r.isSet("claims") { // All runs change, so that they stay comparable.
			runs[i].Claims = dedupsim.ClaimsDurable
			r.note("all runs use --claims durable, because durable-only requires it")
		}
	}
	// The duplicate rate by TTL is only meaningful if the runs differ in nothing else.
	slices.Sort(ttls)
	if len(slices.Compact(ttls)) < len(runs) {
		ttls = nil
	}
	bar := r.progress("messages", 100*dedupsim.RunCount(len(runs), len(ttls)))
	defer bar.close()
	options := dedupsim.SimulateOptions{Progress: bar.step}
	result, err := dedupsim.Simulate(r.ctx, runs, options)
	if err == nil && len(ttls) > 1 {
		result.ByTTL, err = dedupsim.SweepTTL(r.ctx, runs[0], ttls, options)
	}
	if err != nil {
		return nil, usageError(err)
	}
	return views.DedupSimulate(result), nil
}
