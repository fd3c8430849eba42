package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/study/dedupsim"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
	"github.com/urfave/cli/v2"
)

// maxDedupRuns is how many combinations one command plays.
const maxDedupRuns = 64

func dedupSimulateCommand() *cli.Command {
	one := func(name, usage string) *cli.StringFlag { return &cli.StringFlag{Name: name, Usage: usage} }
	d := dedupsim.DefaultSimulation()
	otherwise := func(text string) string { return " (" + text + " unless given)" }
	return &cli.Command{
		Name:      "simulate",
		Usage:     "what is applied twice, lost or stuck, and how often is each tier asked?",
		UsageText: "keyspread dedup simulate [flags]",
		Description: `Plays messages, some of which come again, through the real stores on logical ticks.
Where a flag takes a list each combination of values is a run, a row of the result.
Several TTLs and nothing else are a slip curve, too, which is what csv then holds.
A store that is down answers with an error at once; one that hangs is not modelled.

  keyspread dedup simulate
  keyspread dedup simulate --redelivered 10% --delay uniform:1h..24h --ttl 0,6h,12h,18h,23h,24h --figures out
  keyspread dedup simulate --tiers both,hot --flush 12h,36h
  keyspread dedup simulate --key payment_id,user_id,user_id+amount+timestamp,payload_hash,delivery_id
  keyspread dedup simulate --filter none,prefilter,certain --false-positives 1%
  keyspread dedup simulate --rate 50/s --messages 2e5 --delay 5m --outage 10m..20m --when-down fail-open,fail-closed --capacity 75/s --figures out`,
		Flags: dedupFlags(
			one("messages", fmt.Sprintf("`N` messages, as in 1e6 (%s unless given)", reports.Count(d.Messages))),
			one("rate", "messages a second, as in `500/s`"+otherwise(fmt.Sprintf("%g/s", d.Rate))),
			one("redelivered", "share of the messages that come again, as in `1%`"+otherwise(fmt.Sprintf("%g%%", 100*d.Redelivered))),
			one("chain", "how many times `N` such a message comes again, one delay after the other"+otherwise(fmt.Sprint(d.Redeliveries))),
			one("delay", "time until it comes again: `DELAY` is 6h, uniform:1h..24h, exponential:6h or list:1h,2h,6h"+otherwise(d.Delay.String())),
			one("causes", "weights of why messages come again, `crash=1,blip=1,retry=1`; a retry has a new timestamp"),
			one("crash-at", "weights of where a consumer crashes, `before-claim=1,after-claim=1,after-effect=1,after-mark=1`"),
			one("effect", "how long an effect takes, as in `1s`"+otherwise(d.ProcessingTime.String())),
			one("slow", "share of the effects that take --slow-effect instead, as in `1%`"),
			one("slow-effect", "how long a slow effect takes, as in `2m`"+otherwise(d.SlowTime.String())),
			one("retry-after", "when a delivery that must wait comes again, as in `10s`"+otherwise(d.RetryAfter.String())),
			one("stuck-for", "a wait that people call stuck, as in `1h`"+otherwise(d.StuckFor.String())),
			one("drain", "how long the run goes on after the last delivery, as in `24h`"+otherwise(d.Drain.String())),
			one("key", "dedup keys `FIELDS[,FIELDS…]`, each of fields joined by +, of "+strings.Join(dedupsim.MessageFields(), ", ")+otherwise(d.Key)),
			one("users", "`N` users that messages belong to"+otherwise(reports.Count(d.Users))),
			one("amounts", "`N` different amounts"+otherwise(fmt.Sprint(d.Amounts))),
			one("recipients", "`N` messages share an email_id"+otherwise(fmt.Sprint(d.Recipients))),
			one("tiers", "`TIERS[,TIERS…]` of both, hot, durable, none"+otherwise("both")),
			one("ttl", "`TTL[,TTL…]` of completions in the hot tier, as in 24h; 0 remembers nothing"+otherwise(d.TTL.String())),
			one("lease", "`LEASE[,LEASE…]` of an unfinished claim, as in 1m"+otherwise(d.Lease.String())),
			&cli.BoolFlag{Name: "sliding", Usage: "a claim that meets a completion renews its ttl"},
			one("durable-ttl", "how long the durable tier remembers, as in `30d`; for ever unless given"),
			one("claims", "`WHERE[,WHERE…]` two tiers claim: hot (one consumer owns the key) or durable (several do; durable-only needs it)"+otherwise(d.Claims)),
			one("promotion", "`TIME[,TIME…]` that a copy from the durable tier has in the hot one: refreshes or keeps-time"+otherwise(d.Promotion)),
			one("in-progress", "what a delivery does that meets an unfinished claim: `WHAT[,WHAT…]` of wait, skip"+otherwise(d.InProgress)),
			one("filter", "`FILTER[,FILTER…]` before the durable tier: none, prefilter, certain (maybe is taken for seen) or blind (believed after it lost its keys)"+otherwise(d.Filter)),
			one("false-positives", "rate for which the filter is sized, as in `1%`"+otherwise(fmt.Sprintf("%g%%", 100*d.FalsePositives))),
			one("filter-keys", "`N` keys for which the filter is sized; the messages unless given"),
			one("filter-rebuild", "how long after a flush a prefilter is complete again, rebuilt from the durable tier, as in `10m`"+otherwise(d.FilterRebuild.String())),
			one("flush", "times `T[,T…]` at which the hot tier, and a filter, lose everything"),
			one("outage", "a store is down, `FROM..UNTIL`, as in 10m..20m; needs --when-down"),
			one("outage-tier", "`TIER` that is down: hot, durable or all"+otherwise("all")),
			one("when-down", "`POLICY[,POLICY…]` while a store is down: fail-open, fail-closed or durable-only; there is no default"),
			one("capacity", "deliveries a second that the consumers can handle, as in `750/s`: how fast is a backlog gone? Without limit unless given"),
			one("hot-latency", "time of one call of the hot tier, as in `200ns`"+otherwise(d.HotLatency.String())),
			one("durable-latency", "time of one call of the durable tier, as in `1ms`"+otherwise(d.DurableLatency.String())),
			one("tick", "what the stores count in, as in `1s`"+otherwise(d.Tick.String())),
			&cli.Uint64Flag{Name: "random-seed", Value: d.Seed, Usage: "`SEED` that determines the runs to the byte"},
			&cli.StringFlag{Name: "figures", Usage: "draw the slip curve, and what waits because of an outage, to `DIR`, as SVG and PNG"},
		),
		Action: dedupSimulate,
	}
}

func dedupSimulate(c *cli.Context) error {
	f, err := dedupFormat(c)
	if err != nil {
		return err
	}
	sets, err := dedupSets(c)
	if err != nil {
		return err
	}
	claimDurably(c, sets)
	ttls := slipTTLs(sets)
	bar := newProgress(c, "messages", 100*dedupsim.RunCount(len(sets), len(ttls)))
	options := dedupsim.SimulateOptions{Progress: bar.step}
	r, err := dedupsim.Simulate(c.Context, sets, options)
	if err == nil && len(ttls) > 1 {
		r.ByTTL, err = dedupsim.SweepTTL(c.Context, sets[0], ttls, options)
	}
	bar.close()
	if err != nil {
		if c.Context.Err() == nil { // parameters that do not go together
			err = usageError{err}
		}
		return err
	}
	if _, err := saveFigures(c, figures.DedupSimulation(r)); err != nil {
		return err
	}
	dedupNotes(c, f, r.Warnings)
	return writeDedup(c, f, r, reports.DedupSimulation)
}

// claimDurably lets all runs claim in the durable tier if one of them goes on with that
// alone, unless it was said where they claim: so they differ in the policy only.
func claimDurably(c *cli.Context, sets []dedupsim.SimulateParameters) {
	needs := func(p dedupsim.SimulateParameters) bool {
		return p.FailurePolicy == dedup.DurableOnly && p.Hot && p.Durable
	}
	if c.IsSet("claims") || !slices.ContainsFunc(sets, needs) {
		return
	}
	for i := range sets {
		sets[i].Claims = dedupsim.ClaimsDurable
	}
	notes(c)("claims are made in the durable tier in all runs, as durable-only needs; --claims sets where")
}

// slipTTLs returns the TTLs of sets that differ in nothing else; nil if they do.
func slipTTLs(sets []dedupsim.SimulateParameters) []dedupsim.Duration {
	var ttls []dedupsim.Duration
	for _, s := range sets {
		if slices.Contains(ttls, s.TTL) {
			return nil
		}
		ttls = append(ttls, s.TTL)
	}
	slices.Sort(ttls)
	return ttls
}

// dedupSets reads the flags: a set of parameters for each combination of listed
// values.
func dedupSets(c *cli.Context) ([]dedupsim.SimulateParameters, error) {
	p := dedupsim.DefaultSimulation()
	p.Seed, p.Sliding = c.Uint64("random-seed"), c.Bool("sliding")
	r := &flagReader{c: c}
	r.count("messages", &p.Messages)
	r.rate("rate", &p.Rate)
	r.share("redelivered", &p.Redelivered)
	r.read("chain", func(text string) error {
		n, err := parseCount(text)
		p.Redeliveries = int(min(n, 1<<30))
		return err
	})
	r.read("delay", func(text string) (err error) {
		p.Delay, err = dedupsim.ParseDelay(text)
		return err
	})
	r.weights("causes", map[string]*float64{"crash": &p.Causes.Crash, "blip": &p.Causes.LostAck, "retry": &p.Causes.Retry})
	r.weights("crash-at", map[string]*float64{
		"before-claim": &p.Causes.CrashAt.BeforeClaim, "after-claim": &p.Causes.CrashAt.AfterClaim,
		"after-effect": &p.Causes.CrashAt.AfterEffect, "after-mark": &p.Causes.CrashAt.AfterComplete,
	})
	r.span("effect", &p.ProcessingTime)
	r.share("slow", &p.SlowShare)
	r.span("slow-effect", &p.SlowTime)
	r.span("retry-after", &p.RetryAfter)
	r.span("stuck-for", &p.StuckFor)
	r.span("drain", &p.Drain)
	r.count("users", &p.Users)
	r.count("amounts", &p.Amounts)
	r.count("recipients", &p.Recipients)
	r.spanAbove0("durable-ttl", &p.DurableTTL)
	r.share("false-positives", &p.FalsePositives)
	r.count("filter-keys", &p.FilterKeys)
	r.span("filter-rebuild", &p.FilterRebuild)
	r.each("flush", func(part string) error {
		at, err := parseSpan(part)
		p.FlushHot = append(p.FlushHot, at)
		return err
	})
	r.read("outage", func(text string) (err error) {
		p.Outage, err = parseOutage(text)
		return err
	})
	r.read("outage-tier", func(text string) error {
		if p.Outage == nil {
			return fmt.Errorf("no outage: give --outage FROM..UNTIL, too, as in --outage 10m..20m")
		}
		p.Outage.Tier = text
		return nil
	})
	r.rate("capacity", &p.Capacity)
	r.span("hot-latency", &p.HotLatency)
	r.span("durable-latency", &p.DurableLatency)
	r.span("tick", &p.Tick)
	if r.err == nil && p.Outage != nil && !c.IsSet("when-down") {
		r.err = usagef("dedup simulate: --outage needs --when-down, which has no default: fail-open (applies without a claim: duplicates), fail-closed (waits: a backlog) or durable-only")
	}
	return r.combinations(p)
}

// combinations returns a set for each combination of the flags that take lists.
func (r *flagReader) combinations(p dedupsim.SimulateParameters) ([]dedupsim.SimulateParameters, error) {
	sets := []dedupsim.SimulateParameters{p}
	vary := func(flag string, set func(p *dedupsim.SimulateParameters, value string) error) {
		var values []string
		r.each(flag, func(part string) error {
			if slices.Contains(values, part) {
				return fmt.Errorf("%s is there twice", part)
			}
			values = append(values, part)
			return nil
		})
		if r.err != nil || len(values) == 0 {
			return
		}
		if len(sets)*len(values) > maxDedupRuns {
			r.err = usagef("dedup simulate: the lists have more than %d combinations: give shorter ones", maxDedupRuns)
			return
		}
		var more []dedupsim.SimulateParameters
		for _, s := range sets {
			for _, value := range values {
				s := s
				if err := set(&s, value); err != nil {
					r.err = usagef("--%s: %q: %w", flag, value, err)
					return
				}
				more = append(more, s)
			}
		}
		sets = more
	}
	span := func(of func(p *dedupsim.SimulateParameters) *dedupsim.Duration) func(*dedupsim.SimulateParameters, string) error {
		return func(p *dedupsim.SimulateParameters, value string) (err error) {
			*of(p), err = parseSpan(value)
			return err
		}
	}
	word := func(of func(p *dedupsim.SimulateParameters) *string) func(*dedupsim.SimulateParameters, string) error {
		return func(p *dedupsim.SimulateParameters, value string) error {
			*of(p) = value
			return nil
		}
	}
	vary("key", word(func(p *dedupsim.SimulateParameters) *string { return &p.Key }))
	vary("tiers", setTiers)
	vary("claims", word(func(p *dedupsim.SimulateParameters) *string { return &p.Claims }))
	vary("promotion", word(func(p *dedupsim.SimulateParameters) *string { return &p.Promotion }))
	vary("in-progress", word(func(p *dedupsim.SimulateParameters) *string { return &p.InProgress }))
	vary("filter", word(func(p *dedupsim.SimulateParameters) *string { return &p.Filter }))
	vary("when-down", func(p *dedupsim.SimulateParameters, value string) (err error) {
		p.FailurePolicy, err = dedup.ParseWhenDown(value)
		return err
	})
	vary("lease", span(func(p *dedupsim.SimulateParameters) *dedupsim.Duration { return &p.Lease }))
	vary("ttl", span(func(p *dedupsim.SimulateParameters) *dedupsim.Duration { return &p.TTL }))
	return sets, r.err
}

func setTiers(p *dedupsim.SimulateParameters, value string) error {
	switch value {
	case "both":
		p.Hot, p.Durable = true, true
	case "hot":
		p.Hot, p.Durable = true, false
	case "durable":
		p.Hot, p.Durable = false, true
	case "none":
		p.Hot, p.Durable = false, false
	default:
		return fmt.Errorf("want both, hot, durable or none")
	}
	return nil
}

// parseOutage reads 10m..20m.
func parseOutage(text string) (*dedupsim.StoreOutage, error) {
	from, until, ok := strings.Cut(text, "..")
	if !ok {
		return nil, fmt.Errorf("want FROM..UNTIL as in 10m..20m")
	}
	o := &dedupsim.StoreOutage{Tier: "all"}
	for _, end := range []struct {
		text string
		to   *dedupsim.Duration
	}{{from, &o.From}, {until, &o.Until}} {
		span, err := parseSpan(end.text)
		if err != nil {
			return nil, err
		}
		*end.to = span
	}
	return o, nil
}

// weights reads name=weight pairs. Names that are left out weigh nothing.
func (r *flagReader) weights(flag string, to map[string]*float64) {
	if !r.c.IsSet(flag) {
		return
	}
	var names []string
	for name, weight := range to {
		names = append(names, name)
		*weight = 0
	}
	slices.Sort(names)
	r.each(flag, func(part string) error {
		name, text, _ := strings.Cut(part, "=")
		weight, known := to[name]
		x, err := strconv.ParseFloat(text, 64)
		if !known || err != nil || !(x >= 0 && x <= 1e9) {
			return fmt.Errorf("%q: want NAME=WEIGHT, of %s", part, strings.Join(names, ", "))
		}
		*weight = x
		return nil
	})
}
