package main

import (
	"errors"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
	"github.com/urfave/cli/v2"
)

func dedupSizeCommand() *cli.Command {
	one := func(name, usage string) *cli.StringFlag { return &cli.StringFlag{Name: name, Usage: usage} }
	return &cli.Command{
		Name:      "size",
		Usage:     "how many keys, how many bytes, what makes it smaller, is the ttl long enough?",
		UsageText: "keyspread dedup size --rate RATE (--ttl TIME | --redelivery TIME) --entry BYTES [flags]",
		Description: `keys = rate · ttl, exactly; bytes in two readings of the size of an entry, in real
stores, which may be too slow for the rate, in filters, for each partition's consumer, and in a table that is swept.

  keyspread dedup size --rate 500/s --ttl 24h --entry 150B
  keyspread dedup size --rate 500/s --redelivery 6h --entry 150B
  keyspread dedup size --rate 500/s --ttl 24h --entry 150B --redelivery 12h --margin 1h
  keyspread dedup size --rate 2000/s --ttl 7d --entry 150B --partitions 12 --hot-share 20% --memory 16GB
  keyspread dedup size --rate 500/s --ttl 24h --entry 150B --retention 365d --sweep-every 1h`,
		Flags: dedupFlags(
			one("rate", "new keys a second, as in `500/s`"),
			one("ttl", "how long a completion is remembered, as in `24h` or 7d; --redelivery with its margin unless given"),
			one("entry", "size of one entry, all included, as in `150B`"),
			one("overhead", "what a store adds where --entry is the payload alone, as in `112B` (which is the default)"),
			one("redelivery", "longest time between a delivery and its last redelivery, as in `12h`: is the ttl long enough, and what would a shorter one save?"),
			one("margin", "beyond --redelivery, for clocks that differ and restarts, as in `1h` or 0s; a tenth of it unless given"),
			one("hot-window", "how long the hot one of two tiers remembers, as in `1h`; a twenty-fourth of the ttl unless given"),
			&cli.StringFlag{Name: "partitions", Aliases: []string{"p"}, Usage: "partition count `N` of the topic: sizes for each consumer that keeps its own keys"},
			one("hot-share", "share of the records on the hottest partition, as in `20%`; an even share unless given"),
			one("memory", "memory of one node, as in `16GB`: how many shards are needed, and in which stores do the keys fit?"),
			one("shards", "number of `N` nodes that share the keys"),
			one("false-positives", "rates `P[,P…]` for which filters are sized, as in 1%,0.1% (which is the default)"),
			one("retention", "how long a relational table keeps a row, as in `365d`; the ttl unless given"),
			one("sweep-every", "time between sweeps of it, as in `1h` (which is the default)"),
			one("sweep-batch", "rows that one statement deletes, as in `10000` (which is the default)"),
			&cli.StringFlag{Name: "figures", Usage: "draw memory against rate × ttl, and claims a second by store, to `DIR`, as SVG and PNG"},
		),
		Action: dedupSize,
	}
}

func dedupSize(c *cli.Context) error {
	f, err := dedupFormat(c)
	if err != nil {
		return err
	}
	parameters, err := dedupSizeParameters(c)
	if err != nil {
		return err
	}
	r, err := dedupsim.Size(parameters)
	if err != nil {
		return usageError{err}
	}
	if _, err := saveFigures(c, figures.DedupSize(r)); err != nil {
		return err
	}
	dedupNotes(c, f, r.Warnings)
	return writeDedup(c, f, r, reports.DedupSize)
}

func dedupSizeParameters(c *cli.Context) (p dedupsim.SizeParameters, err error) {
	r := &flagReader{c: c}
	r.required("rate", "the new keys a second", "500/s")
	if !c.IsSet("redelivery") {
		r.required("ttl", "how long a completion is remembered, or --redelivery, how late a message can come again", "24h")
	}
	r.required("entry", "the size of one entry, all included", "150B")
	r.rate("rate", &p.Rate)
	r.spanAbove0("ttl", &p.TTL)
	r.bytes("entry", &p.EntryBytes)
	r.bytes("overhead", &p.OverheadBytes)
	r.spanAbove0("redelivery", &p.LongestRedelivery)
	if c.IsSet("margin") { // 0 is a margin, too
		p.Margin = new(dedupsim.Duration)
		r.span("margin", p.Margin)
	}
	r.spanAbove0("hot-window", &p.HotWindow)
	r.read("hot-share", func(text string) (err error) {
		if p.HottestShare, err = parseShare(text); err == nil && p.HottestShare == 0 {
			err = errors.New("the hottest partition has at least an even share")
		}
		return err
	})
	r.bytes("memory", &p.MemoryBytes)
	r.count("shards", &p.Shards)
	r.each("false-positives", func(part string) error {
		rate, err := parseShare(part)
		p.FalsePositives = append(p.FalsePositives, rate)
		return err
	})
	r.spanAbove0("retention", &p.Retention)
	r.spanAbove0("sweep-every", &p.SweepInterval)
	r.count("sweep-batch", &p.SweepBatch)
	if r.err != nil {
		return p, r.err
	}
	if c.IsSet("partitions") {
		list, err := counts(c, "partitions", maxLoads)
		if err != nil {
			return p, err
		}
		if len(list) != 1 {
			return p, usagef("--partitions: want one partition count, not %d", len(list))
		}
		p.Partitions = list[0]
	}
	if c.IsSet("margin") && !c.IsSet("redelivery") {
		return p, usagef("dedup size: --margin is beyond --redelivery: give that, too, as in --redelivery 12h")
	}
	return p, nil
}
