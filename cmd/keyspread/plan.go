package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

func planCommand() *cli.Command {
	one := func(name, usage string) *cli.StringFlag { return &cli.StringFlag{Name: name, Usage: usage} }
	return &cli.Command{
		Name:      "plan",
		Usage:     "how many partitions, which hot keys to salt or isolate, and why?",
		ArgsUsage: "FILE",
		Description: `Reads keys with their weights as spread does, and ranks partition counts and
strategies that carry them at a rate. Rates are in records (10000/s) or all in
bytes (20MB/s). Each feasible plan was played in a simulation.

  keyspread plan keys.csv --rate 10000/s --consumer-rate 2500/s
  keyspread plan keys.csv --rate 10000/s --consumer-rate 2500/s --from 12
  keyspread plan keys.csv --rate 10000/s --consumer-rate 2500/s \
      --growth 30%/y --horizon 2y --recover 30m/2h --members 6,12 --explain
  keyspread plan trace.csv --peak 1m --consumer-rate 50/s
  keyspread plan zipf:1.05,keys=1e6 --rate 100MB/s --consumer-rate 25MB/s \
      --brokers 6 --replication 3 --retention 7d --format json -o plan.json

  keyspread plan tenants.csv --per-tenant --rate 10000/s --consumer-rate 2500/s

The file that --format json writes is what producers load (package
partition/deploy), and what check takes for a contract.`,
		Flags: []cli.Flag{
			one("rate", "`RATE` of the topic at its peak, as in 10000/s or 20MB/s; may be left out where FILE has times"),
			&cli.DurationFlag{Name: "peak", Value: time.Minute, Usage: "without --rate: that of the busiest `WINDOW` in FILE"},
			one("growth", "by how much the rate grows, as in `30%/y` or 2%/mo, compound"),
			one("horizon", "how long the plan is to last, as in `2y` or 18mo"),
			one("consumer-rate", "`RATE` that one consumer works off"),
			one("partition-rate", "`RATE` that one partition takes from producers"),
			one("recover", "an outage of consumers and the time in which its backlog is drained, as in `30m/2h`"),
			&cli.StringFlag{Name: "utilisation", Value: "80%", Usage: "at which `SHARE` of these rates anything may run at most"},
			&cli.Float64Flag{Name: "max-imbalance", Usage: "heaviest partition to the mean at most, as in `1.5`"},
			&cli.DurationFlag{Name: "latency-p99", Usage: "from arrival to completion at most, as in `250ms`"},
			&cli.BoolFlag{Name: "per-tenant", Usage: "partitions and quotas for the tenants of FILE, so that none makes another one wait"},
			&cli.BoolFlag{Name: "keep-order", Usage: "no key may lose the order of its records"},
			one("members", "consumers of the group, `M[,M…]` at its various sizes, of which the largest must carry the rate; as many as partitions unless given"),
			&cli.IntFlag{Name: "brokers", Usage: "`N` brokers that share the replicas"},
			&cli.IntFlag{Name: "replication", Value: 3, Usage: "`N` replicas of each partition"},
			one("retention", "how long records are kept, as in `7d`"),
			one("record-size", "mean `SIZE` of a record, as in 1kB, where FILE has no bytes"),
			&cli.IntFlag{Name: "from", Usage: "partition count `N` now: no plan has fewer, and what moves is said; a new topic unless given"},
			&cli.IntFlag{Name: "max-partitions", Value: plan.DefaultMaxPartitions, Usage: "look at counts up to `N`"},
			&cli.StringFlag{Name: "client", Aliases: []string{"c"}, Value: "java", Usage: "client preset `NAME` that writes the topic"},
			one("topic", "`NAME` of the topic in the plan; that of FILE unless given"),
			&cli.BoolFlag{Name: "explain", Usage: "show the arithmetic"},
			keyEncodingFlag, nullMarkerFlag, inputFormatFlag, columnsFlag, skipBadFlag, memoryFlag, randomSeedFlag,
			formatFlag("text, markdown, csv or json (the plan file)"), outputFlag,
			&cli.StringFlag{Name: "figures", Usage: "draw how even the keys are at each count, and must be, to `DIR`, as SVG and PNG"},
		},
		Action: planTopic,
	}
}

func planTopic(c *cli.Context) error {
	f, err := format(c)
	if err != nil {
		return err
	}
	if f == reports.Bench {
		return usagef("--format: plan has no bench: want text, markdown, csv or json")
	}
	path, err := oneSource(c)
	if err != nil {
		return err
	}
	source := plan.Source{RandomSeed: c.Uint64(randomSeedFlag.Name), Random: workload.IsKeySpace(path)}
	if source.Client, err = partition.Lookup(c.String("client")); err != nil {
		return usagef("--client: %w", err)
	}
	if source.Encoding, err = keyEncoding(c); err != nil {
		return err
	}
	demand, err := newDemand(c)
	if err != nil {
		return err
	}
	stated := statedSettings(c, []*partition.Client{source.Client}, source.Encoding, nil)
	if demand.From > 0 {
		stated.Partitions = []int{demand.From}
	}
	in, err := planKeys(c, path, stated, &demand)
	if err != nil {
		return err
	}
	if demand.From == 0 && in.topic.Detected != "" && !c.Bool("per-tenant") {
		notes(c)(fmt.Sprintf("planning a new topic; to grow the existing one, use --from %d", in.topic.Partitions))
	}
	source.Keys, source.Client, source.Encoding = in.keys, in.topic.Clients[0], in.topic.Encoding
	if err := replays(c, path, source.Keys, source.Client, source.Encoding); err != nil {
		return err
	}
	if r := redactor(c); r != nil {
		source.ShowKey, source.ShowTenant = r.Key, r.Tenant
	}
	advise := plan.Advise
	if c.Bool("per-tenant") {
		advise = plan.AdviseTenants
	}
	advice, err := advise(c.Context, source, demand)
	if wrong := (plan.DemandError{}); errors.As(err, &wrong) {
		return usageError{err}
	}
	if err != nil {
		return err
	}
	advice.SetNames(inputName(path), topicOf(c, path))
	if f == reports.CSV || f == reports.JSON { // a reader of text sees them below the table
		for _, warning := range advice.Plans[0].Warnings {
			notes(c)(warning)
		}
	}
	if _, err := saveFigures(c, figures.Plans(advice)); err != nil {
		return err
	}
	return writeOutput(c, func(w io.Writer) error { return reports.Plan(w, f, advice, c.Bool("explain")) })
}

// topicOf returns the name of the topic: that of the file without its endings, unless
// one is given.
func topicOf(c *cli.Context, path string) string {
	if c.IsSet("topic") {
		return c.String("topic")
	}
	if path == "-" || workload.IsKeySpace(path) {
		return "topic"
	}
	name, _, _ := strings.Cut(filepath.Base(path), ".")
	return strings.TrimPrefix(name, "example:")
}

// planKeys reads the keys, and with them the rate if it is not given.
func planKeys(c *cli.Context, path string, stated ingest.Settings, d *plan.Demand) (*input, error) {
	if c.IsSet("rate") || workload.IsKeySpace(path) {
		if !c.IsSet("rate") {
			return nil, usagef("plan: --rate is missing: %s has no times that would tell it", path)
		}
		return readInput(c, path, stated, readKeys)
	}
	in, err := readInput(c, path, stated, profileReader(c.Duration("peak")))
	if errors.Is(err, profile.ErrBucketWidth) {
		return nil, usagef("--peak %v: %w", units.Duration(c.Duration("peak")), err)
	} else if err != nil {
		return nil, err
	}
	p := in.profile
	if p.Timeline == nil {
		return nil, usagef("plan: --rate is missing: %s has no times that would tell it", path)
	}
	byRecords, byBytes := p.Timeline.Busiest()
	at, amount := byRecords, p.Timeline.Records[byRecords]
	if d.By == placement.Bytes {
		at, amount = byBytes, p.Timeline.Bytes[byBytes]
	}
	if amount == 0 {
		return nil, usagef("plan: %s has no bytes: give --rate, or rates in records", path)
	}
	if len(p.Timeline.Records) <= 2 {
		notes(c)("the input may cover less than one --peak window, which makes the rate too low; use a longer input or set --rate")
	}
	d.Rate = float64(amount) / float64(p.Timeline.Width)
	notes(c)(fmt.Sprintf("the busiest %v begins at %s: %s", units.Duration(c.Duration("peak")), p.Timeline.Start(at).Format(time.RFC3339), d.FormatRate(d.Rate)))
	return in, nil
}

// newDemand reads the flags.
func newDemand(c *cli.Context) (plan.Demand, error) {
	d := plan.Demand{
		MaxImbalance: c.Float64("max-imbalance"), LatencyP99Seconds: c.Duration("latency-p99").Seconds(), KeepOrder: c.Bool("keep-order"),
		Brokers: c.Int("brokers"), Replication: c.Int("replication"), From: c.Int("from"), MaxPartitions: c.Int("max-partitions"),
	}
	if c.IsSet("from") && d.From < 1 {
		return d, usagef("--from %d: want the partition count that the topic has now, 1 or more", d.From)
	}
	if !c.IsSet("consumer-rate") {
		return d, usagef("plan: --consumer-rate is missing: how much does one consumer work off, as in 2500/s or 25MB/s?")
	}
	for _, flag := range []struct {
		name string
		rate *float64
	}{{"consumer-rate", &d.ConsumerRate}, {"rate", &d.Rate}, {"partition-rate", &d.PartitionRate}} {
		if !c.IsSet(flag.name) {
			continue
		}
		rate, by, err := parseAnyRate(c.String(flag.name))
		if err != nil {
			return d, usagef("--%s: %q: %w", flag.name, c.String(flag.name), err)
		}
		if d.By != "" && by != d.By {
			return d, usagef("--%s %s counts %s, and --consumer-rate %s: give all rates in records, or all in bytes", flag.name, c.String(flag.name), by, d.By)
		}
		*flag.rate, d.By = rate, by
	}
	for _, flag := range []struct {
		name  string
		parse func(string) error
	}{
		{"growth", func(s string) (err error) { d.GrowthPerYear, err = parseGrowth(s); return err }},
		{"horizon", func(s string) (err error) { d.HorizonYears, err = parseYears(s); return err }},
		{"recover", func(s string) (err error) { d.OutageSeconds, d.DrainSeconds, err = parseRecovery(s); return err }},
		{"utilisation", func(s string) (err error) { d.Utilisation, err = parseShare(s); return err }},
		{"retention", func(s string) (err error) { d.RetentionSeconds, err = parseSeconds(s); return err }},
		{"record-size", func(s string) (err error) { d.RecordBytes, err = parseBytes(s); return err }},
	} {
		if text := c.String(flag.name); text != "" {
			if err := flag.parse(text); err != nil {
				return d, usagef("--%s: %q: %w", flag.name, text, err)
			}
		}
	}
	if c.IsSet("growth") != c.IsSet("horizon") {
		return d, usagef("plan: --growth and --horizon belong together, as in --growth 30%%/y --horizon 2y")
	}
	switch {
	case c.IsSet("peak") && c.IsSet("rate"):
		return d, usagef("plan: --peak finds the rate where --rate is not given: leave one of them out")
	case c.IsSet("retention") && !c.IsSet("brokers"):
		return d, usagef("plan: --retention tells what each broker holds: give their number, as in --brokers 6")
	}
	for _, flag := range []struct {
		name string
		zero bool // which is none in a Demand
	}{{"max-imbalance", d.MaxImbalance == 0}, {"latency-p99", d.LatencyP99Seconds == 0}, {"brokers", d.Brokers == 0}, {"replication", d.Replication == 0}} {
		if flag.zero && c.IsSet(flag.name) {
			return d, usagef("--%s: 0 is nothing to hold a plan to: want more, or leave it out", flag.name)
		}
	}
	if c.IsSet("members") {
		var err error
		if d.Members, err = series(c, "members", "number of members", maxMembers); err != nil {
			return d, err
		}
	}
	return d, nil
}
