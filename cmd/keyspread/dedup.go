package main

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
	"github.com/keyspread/keyspread/reports"
	"github.com/urfave/cli/v2"
)

func dedupCommand() *cli.Command {
	return &cli.Command{
		Name:      "dedup",
		Usage:     "how big must the dedup store be, and what gets through it?",
		UsageText: "keyspread dedup size|simulate|race|crash|demo [flags]",
		Description: `A consumer that gets messages at least once claims each by its dedup key before it
applies the effect. Five questions about the store of such claims:

  size       how many keys, how many bytes, what makes it smaller, is the TTL long enough?
             keyspread dedup size --rate 500/s --ttl 24h --entry 150B --redelivery 12h
  simulate   what is applied twice, lost or stuck, and how often is each tier asked?
             keyspread dedup simulate --delay uniform:1h..24h --ttl 0,6h,12h,18h,23h,24h
  race       in how many orders do consumers of one message both apply it?
             keyspread dedup race --consumers 3
  crash      what becomes of a message whose consumer dies at each step?
             keyspread dedup crash
  demo       a consumer of e-mails with two tiers, call by call
             keyspread dedup demo

Everything is modelled: no store is asked, and the same flags give the same answer.
keyspread dedup size --help, and so on, has the flags.`,
		Subcommands: []*cli.Command{dedupSizeCommand(), dedupSimulateCommand(), dedupRaceCommand(), dedupCrashCommand(), dedupDemoCommand()},
		Action:      subcommandMissing,
	}
}

// dedupFlags are those of every subcommand, after its own.
func dedupFlags(own ...cli.Flag) []cli.Flag {
	return append(own, formatFlag("text, markdown, csv or json"), outputFlag)
}

// dedupFormat returns the chosen format of a subcommand that takes no arguments.
func dedupFormat(c *cli.Context) (reports.Format, error) {
	f, err := reports.ParseFormat(c.String("format"))
	switch {
	case err != nil:
		return "", usagef("--format: %w", err)
	case f == reports.Bench:
		return "", usagef("--format: dedup models have no figures for bench: want text, markdown, csv or json")
	case c.Args().Present():
		return "", usagef("dedup %s takes flags only, not %q (keyspread dedup %[1]s --help)", c.Command.Name, c.Args().First())
	}
	return f, nil
}

// writeDedup writes a result as asked.
func writeDedup[R any](c *cli.Context, f reports.Format, r R, write func(io.Writer, reports.Format, R) error) error {
	return writeOutput(c, func(w io.Writer) error { return write(w, f, r) })
}

// dedupNotes says on standard error what a format has no place for.
func dedupNotes(c *cli.Context, f reports.Format, warnings []string) {
	if f == reports.CSV {
		for _, w := range warnings {
			notes(c)(w)
		}
	}
}

// flagReader reads flags with units and keeps the first error, which names the flag,
// its value and what to write.
type flagReader struct {
	c   *cli.Context
	err error
}

// read calls parse with the value of a flag that is set.
func (r *flagReader) read(flag string, parse func(text string) error) {
	if r.err != nil || !r.c.IsSet(flag) && r.c.String(flag) == "" {
		return
	}
	text := r.c.String(flag)
	if err := parse(text); err != nil {
		r.err = usagef("--%s: %q: %w", flag, text, err)
	}
}

// required is read for a flag that must be there; example is how it is written.
func (r *flagReader) required(flag, meaning, example string) {
	if r.err == nil && !r.c.IsSet(flag) {
		r.err = usagef("dedup %s: --%s is missing: give %s, as in --%[2]s %[4]s", r.c.Command.Name, flag, meaning, example)
	}
}

func (r *flagReader) span(flag string, to *dedupsim.Duration) {
	r.read(flag, func(text string) (err error) {
		*to, err = parseSpan(text)
		return err
	})
}

// spanAbove0 is span where 0 makes no sense.
func (r *flagReader) spanAbove0(flag string, to *dedupsim.Duration) {
	r.read(flag, func(text string) (err error) {
		if *to, err = parseSpan(text); err == nil && *to == 0 {
			err = errors.New("want a time above 0, as in 24h, 90m, 30s or 7d")
		}
		return err
	})
}

func (r *flagReader) rate(flag string, to *float64) {
	r.read(flag, func(text string) (err error) {
		*to, err = parseRate(text)
		return err
	})
}

func (r *flagReader) share(flag string, to *float64) {
	r.read(flag, func(text string) (err error) {
		*to, err = parseShare(text)
		return err
	})
}

func (r *flagReader) bytes(flag string, to *int64) {
	r.read(flag, func(text string) error {
		x, err := parseBytes(text)
		if err != nil {
			return err
		}
		if *to = int64(x); float64(*to) != x {
			return fmt.Errorf("there is no part of a byte")
		}
		return nil
	})
}

func (r *flagReader) count(flag string, to *int64) {
	r.read(flag, func(text string) (err error) {
		*to, err = parseCount(text)
		return err
	})
}

// each calls parse with each part of a list.
func (r *flagReader) each(flag string, parse func(part string) error) {
	r.read(flag, func(text string) error {
		for _, part := range strings.Split(text, ",") {
			if part = strings.TrimSpace(part); part == "" {
				return fmt.Errorf("a part of the list is empty")
			}
			if err := parse(part); err != nil {
				return err
			}
		}
		return nil
	})
}

// parseSpan returns a time of 0 or more with its unit: 24h, 90m, 7d.
func parseSpan(text string) (dedupsim.Duration, error) {
	text = strings.TrimSpace(text)
	if _, err := positive(text); err == nil {
		return 0, fmt.Errorf("the unit is missing: want %s with one, as in %[1]sh or %[1]ss", text)
	}
	var span dedupsim.Duration
err := span.Set(text)
	if err != nil || span < 0 {
		return 0, fmt.Errorf("want a time with its unit, as in 24h, 90m, 30s or 7d")
	}
	return span, nil
}
