package main

import (
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
	"github.com/keyspread/keyspread/reports"
	"github.com/urfave/cli/v2"
)

func dedupRaceCommand() *cli.Command {
	return &cli.Command{
		Name:      "race",
		Usage:     "in how many orders do consumers of one message both apply it?",
		UsageText: "keyspread dedup race [-n CONSUMERS] [flags]",
		Description: `Plays every order of the steps of consumers that were given the same message:
GET and then SET against a claim that is one step, and what a test in one thread
sees of the difference.

  keyspread dedup race
  keyspread dedup race -n 4 --format json`,
		Flags: dedupFlags(
			&cli.StringFlag{Name: "consumers", Aliases: []string{"n"}, Value: "2", Usage: "`N` consumers, 2 to " + strconv.Itoa(dedupsim.MaxRaceConsumers)},
		),
		Action: func(c *cli.Context) error {
			f, err := dedupFormat(c)
			if err != nil {
				return err
			}
			n, err := strconv.Atoi(c.String("consumers"))
			if err != nil || n < 2 || n > dedupsim.MaxRaceConsumers {
				return usagef("--consumers: %q: want a whole number from 2 to %d: every order of their steps is played", c.String("consumers"), dedupsim.MaxRaceConsumers)
			}
			r, err := dedupsim.Race(c.Context, dedupsim.RaceParameters{Consumers: n})
			if err != nil {
				return err
			}
			dedupNotes(c, f, r.Warnings)
			return writeDedup(c, f, r, reports.DedupRace)
		},
	}
}

func dedupCrashCommand() *cli.Command {
	return &cli.Command{
		Name:      "crash",
		Usage:     "what becomes of a message whose consumer dies at each step?",
		UsageText: "keyspread dedup crash [flags]",
		Description: `Plays one message whose first consumer dies, at each of four steps, with two
schedules of redeliveries, with the hot tier kept and lost, under each policy for
what a delivery does that meets an unfinished claim.

  keyspread dedup crash
  keyspread dedup crash --lease 1 --redeliveries 1,6,7
  keyspread dedup crash --format csv`,
		Flags: dedupFlags(
			&cli.StringFlag{Name: "ttl", Usage: "`TICKS` that a completion is remembered in the hot tier (5 unless given)"},
			&cli.StringFlag{Name: "lease", Usage: "`TICKS` of an unfinished claim (5 unless given)"},
			&cli.StringSliceFlag{Name: "redeliveries", Usage: "ticks `T[,T…]` at which the message comes again; give it once for each schedule (1,6,7 and 6,7 unless given)"},
		),
		Action: func(c *cli.Context) error {
			f, err := dedupFormat(c)
			if err != nil {
				return err
			}
			p := dedupsim.DefaultCrash()
			r := &flagReader{c: c}
			r.count("ttl", &p.TTL)
			r.count("lease", &p.Lease)
			if r.err != nil {
				return r.err
			}
			if c.IsSet("redeliveries") {
				if p.Redeliveries, err = crashSchedules(c.StringSlice("redeliveries")); err != nil {
					return err
				}
			}
			result, err := dedupsim.CrashMatrix(c.Context, p)
			if err != nil {
				if c.Context.Err() == nil {
					err = usageError{err}
				}
				return err
			}
			dedupNotes(c, f, result.Warnings)
			return writeDedup(c, f, result, reports.DedupCrash)
		},
	}
}

// crashSchedules reads lists of ticks.
func crashSchedules(texts []string) ([][]int64, error) {
	var schedules [][]int64
	for _, text := range texts {
		var ticks []int64
		for _, part := range strings.Split(text, ",") {
			tick, err := strconv.ParseInt(strings.TrimSpace(part), 10, 64)
			if err != nil || tick < 1 || len(ticks) > 0 && tick <= ticks[len(ticks)-1] {
				return nil, usagef("--redeliveries: %q: want whole ticks above 0, each after the one before, as in 1,6,7", text)
			}
			ticks = append(ticks, tick)
		}
		schedules = append(schedules, ticks)
	}
	return schedules, nil
}

func dedupDemoCommand() *cli.Command {
	return &cli.Command{
		Name:      "demo",
		Usage:     "a consumer of e-mails with two tiers, call by call",
		UsageText: "keyspread dedup demo [flags]",
		Description: `Plays five short scenes on logical ticks: a first delivery, a redelivery, a race,
a redelivery after the hot tier has forgotten, and a new message.

  keyspread dedup demo`,
		Flags: dedupFlags(),
		Action: func(c *cli.Context) error {
			f, err := dedupFormat(c)
			if err != nil {
				return err
			}
			r, err := dedupsim.Demo(c.Context)
			if err != nil {
				return err
			}
			dedupNotes(c, f, r.Warnings)
			return writeDedup(c, f, r, reports.DedupDemo)
		},
	}
}
