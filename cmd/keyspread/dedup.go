package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/dedupcmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports"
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
  keyspread dedup size --rate 2000/s --redelivery 12h --entry-size 150B -p 12`,
		define: defineDedupSize,
	}, {
		name:    "simulate",
		summary: "Count duplicated and lost messages under redelivery and store failures",
		help: `Sends payments through the real dedup library on a simulated clock.
Flags marked with ",..." take a list, and every combination is simulated.

Examples:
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
	var p dedupcmd.SizeParameters
	var benchmark string
	duration := positive(dedupDuration)
	bind(r, &p.Rate, positiveRate, "rate RATE", "rate of new messages").required("500/s")
	bind(r, &p.EntryBytes, positiveSize, "entry-size SIZE", "size of one entry").required("150B")
	bind(r, &p.TTL, duration, "ttl TIME", "how long an entry is kept (default --redelivery plus 10%)")
	bind(r, &p.LongestRedelivery, duration, "redelivery TIME", "longest delay until a redelivery")
	bind(r, &benchmark, nonEmpty, "benchmark FILE", "results of storetest.Benchmark for your own store")
	bind(r, &p.Partitions, partitionCount, "partitions,p N", "also size one store per partition")
	r.outputFlags()
	r.chartFlags()
	return func() (*reports.Document, error) {
		if !r.isSet("ttl", "redelivery") {
			return nil, exit.Usagef("--ttl or --redelivery is required, for example --ttl 24h")
		}
		if benchmark != "" {
			var err error
			if p.Benchmarked, err = input.ReadFile(r.ctx, &r.source, benchmark, dedupcmd.ReadBenchmark); err != nil {
				return nil, err
			}
		}
		result, err := dedupcmd.Size(p)
		if err != nil {
			return nil, exit.UsageError(err)
		}
		return dedupcmd.SizeView(result), nil
	}
}

func defineDedupSimulate(r *runner) action {
	const hour = dedupcmd.Duration(time.Hour)
	s := dedupcmd.Scenario{
		Messages: 86_400, Rate: 1, Redelivered: 0.01, Seed: 1,
		Delay: dedupcmd.Delay{Kind: "exponential", Values: []dedupcmd.Duration{hour}},
	}
	r.group = "Traffic"
	bind(r, &s.Messages, positiveCount, "messages N", "number of messages")
	bind(r, &s.Rate, positiveRate, "rate RATE", "rate of new messages").def(config.RecordRate(s.Rate))
	bind(r, &s.Redelivered, units.ParseShare, "redelivered SHARE", "share of messages that are delivered twice").def("1%")
	bind(r, &s.Delay, dedupcmd.ParseDelay, "delay DELAY", "until the redelivery: 6h, uniform:1h..24h or list:1h,2h")
	bind(r, &s.Seed, parseSeed, "seed SEED", "random seed")

	keys, tiers, ttls := []string{"payment_id"}, []dedupcmd.Tiers{dedupcmd.BothTiers}, []dedupcmd.Duration{hour}
	policies := []dedup.FailurePolicy{0} // There is no default, and only an outage needs a policy.
	r.group = "Store"
	bind(r, &keys, distinct(listOf(nonEmpty)), "key FIELDS,...",
		"dedup key; join fields with +: "+joinNames(dedupcmd.KeyFields())).def(keys[0])
	bind(r, &tiers, distinct(listOf(oneOf(dedupcmd.HotTier, dedupcmd.DurableTier, dedupcmd.BothTiers))), "tiers NAME,...",
		"hot (has a TTL), durable (keeps all keys) or both").def(tiers[0])
	bind(r, &ttls, distinct(listOf(dedupDuration)), "ttl TIME,...", "TTL of the hot tier").def(ttls[0])

	r.group = "Failures"
	bind(r, &s.Flushes, listOf(dedupDuration), "flush TIMES", "when the hot tier loses its data, such as 2h,9h")
	bind(r, &s.Outage, parseOutage, "outage FROM..UNTIL", "when all tiers are down, such as 6h..7h").requires("failure-policy")
	r.flag("failure-policy NAME,...", "fail-open or fail-closed", func(text string) (err error) {
		policies, err = distinct(listOf(dedupcmd.ParseFailurePolicy))(text)
		return err
	}).requires("outage")
	bind(r, &s.ConsumerRate, positiveRate, "consumer-rate RATE",
		"throughput of the consumer (default unlimited)").requires("outage")
	r.outputFlags()
	r.chartFlags()
	return func() (*reports.Document, error) {
		const maxRuns = 64
		if n := len(keys) * len(tiers) * len(ttls) * len(policies); n > maxRuns {
			return nil, exit.Usagef("the lists give %d combinations, and the limit is %d; use shorter lists", n, maxRuns)
		}
		if r.isSet("ttl", "flush") && slices.Equal(tiers, []dedupcmd.Tiers{dedupcmd.DurableTier}) {
			return nil, exit.Usagef("--ttl and --flush apply to the hot tier; use --tiers hot or --tiers both")
		}
		bar := r.console.Progress("messages", ui.ShareSteps)
		defer bar.Close()
		result, err := dedupcmd.Simulate(r.ctx, s, dedupSetups(keys, tiers, ttls, policies), bar.Reach)
		if err != nil {
			return nil, exit.UsageError(err)
		}
		return dedupcmd.SimulateView(result), nil
	}
}

// dedupSetups returns every combination of the values.
func dedupSetups(
	keys []string, tiers []dedupcmd.Tiers, ttls []dedupcmd.Duration, policies []dedup.FailurePolicy,
) (setups []dedupcmd.Setup) {
	for _, key := range keys {
		for _, tier := range tiers {
			for _, ttl := range ttls {
				for _, policy := range policies {
					setups = append(setups, dedupcmd.Setup{Key: key, Tiers: tier, TTL: ttl, FailurePolicy: policy})
				}
			}
		}
	}
	return setups
}

func parseOutage(text string) (*dedupcmd.Outage, error) {
	from, until, ok := strings.Cut(text, "..")
	if !ok {
		return nil, fmt.Errorf("%q is not a time range; write it like 6h..7h", text)
	}
	outage := new(dedupcmd.Outage)
	return outage, cmp.Or(outage.From.Set(from), outage.Until.Set(until))
}
