package main

import (
	"io"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/study/rebuild"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
	"github.com/urfave/cli/v2"
)

func rebuildCommand() *cli.Command {
	return &cli.Command{
		Name:      "rebuild",
		Usage:     "how long to rebuild a read model, and can it be rebuilt at all?",
		UsageText: "keyspread rebuild simulate|advise SCENARIO [flags]",
		Description: `A read model is rebuilt from a log of events, which is replayed, or from a changefeed
of the rows of a database (change data capture). Two questions about a SCENARIO:

  simulate   how long, which ways build the same, and what could a changefeed build?
             keyspread rebuild simulate ledger
  advise     event log or changefeed, and why?
             keyspread rebuild advise ledger --set changefeed.retention=7y

SCENARIO is a YAML file, - for standard input, or the name of an embedded one: ` + strings.Join(rebuild.Names(), ", ") + `.
It must say how far back read models reach, how many there are and how often they change.`,
		Subcommands: []*cli.Command{
			rebuildSubcommand("simulate", "how long, which ways build the same, and what could a changefeed build?", rebuildSimulate,
				&cli.StringFlag{Name: "figures", Usage: "draw time against partitions and coverage against retention to `DIR`, as SVG and PNG"}),
			rebuildSubcommand("advise", "event log or changefeed, and why?", rebuildAdvise),
		},
		Action: subcommandMissing,
	}
}

// rebuildSubcommand returns a subcommand that takes a scenario.
func rebuildSubcommand(name, usage string, run func(*cli.Context, reports.Format, *rebuild.Scenario) error, own ...cli.Flag) *cli.Command {
	return &cli.Command{
		Name: name, Usage: usage, ArgsUsage: "SCENARIO",
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "show", Usage: "print the scenario as it is written"},
			&cli.StringSliceFlag{Name: "set", Usage: "change a value of the scenario: `PATH=VALUE`, as in changefeed.retention=7y"},
			formatFlag("text, markdown, csv or json"), outputFlag,
		}, own...),
		Action: func(c *cli.Context) error {
			f, err := format(c)
			switch {
			case err != nil:
				return err
			case f == reports.Bench:
				return usagef("--format: rebuilds have no figures for bench: want text, markdown, csv or json")
			case c.NArg() != 1:
				return usagef("rebuild %s takes one SCENARIO, a file or one of %s (- for standard input), not %d", name, strings.Join(rebuild.Names(), ", "), c.NArg())
			}
			r, file, err := openAmong(c, c.Args().First(), rebuild.Names(), rebuild.Embedded)
			if err != nil {
				return err
			}
			defer r.Close()
			if c.Bool("show") {
				return show(c, r)
			}
			s, err := rebuild.Read(r, file, c.StringSlice("set"))
			if err != nil {
				return scenarioError(c, err)
			}
			return run(c, f, s)
		},
	}
}

func rebuildSimulate(c *cli.Context, f reports.Format, s *rebuild.Scenario) error {
	r, err := rebuild.Simulate(c.Context, s, time.Now)
	if err != nil {
		return err
	}
	if _, err := saveFigures(c, figures.Rebuild(r)); err != nil {
		return err
	}
	return writeOutput(c, func(w io.Writer) error { return reports.Rebuild(w, f, r) })
}

func rebuildAdvise(c *cli.Context, f reports.Format, s *rebuild.Scenario) error {
	a, err := rebuild.Advise(s)
	if err != nil {
		return err
	}
	return writeOutput(c, func(w io.Writer) error { return reports.RebuildAdvice(w, f, a) })
}
