package main

import (
	"io"
	"strings"

	"github.com/keyspread/keyspread/bench/study/redrive"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
	"github.com/urfave/cli/v2"
)

func redriveSimulateCommand() *cli.Command {
	return &cli.Command{
		Name:      "simulate",
		Usage:     "what does a replay do: to the messages, to their order, to live traffic?",
		UsageText: "keyspread redrive simulate SCENARIO",
		Description: `Plays traffic in ticks, of which some fails, and replays what is in the queue in several
ways: a row for each. SCENARIO is a YAML file, - for standard input, or the name of one that
comes along:

  keyspread redrive simulate --list
  keyspread redrive simulate incident --figures out
  keyspread redrive simulate incident --show > mine.yaml
  keyspread redrive simulate incident --format csv > ticks.csv

A tick is as long as you like, and all rates are messages in a tick. With ticks of 10 s, this
is an outage of 10 minutes that leaves 20,000 records of 500 keys, which are
replayed ten minutes later:

  name: outage
  ticks: 400                               # with time for the replay to end
  messages: {perTick: 333, keys: 500}      # live traffic
  topic: {partitions: 12, capacity: 56}    # what the consumer of a partition can handle
  failures: [{from: 100, to: 159, service: payments, class: dependency-down}]
  redrives:                                # ways to replay, a row for each
    - {name: all at once, at: 220}
    - {name: safe rate, at: 220, rate: safe} # or a number; live traffic does not wait
    - {name: newest first, at: 220, direction: lifo, rate: 200}
    - {name: hold keys, at: 220, keys: hold, every: 1} # their new messages wait in the queue, too
    - {name: drop late ones, at: 220, keys: sequence-guard} # if a later one of the key is done

A key is held until its replays are handled. Where partitions lag, what waits there for the
key joins the queue, too: every: 1 sends it as it comes.

A redrive that goes by age alone (olderThan) is refused without --unsafe.`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "list", Usage: "list the scenarios that come along"},
			&cli.BoolFlag{Name: "show", Usage: "print the scenario as it is written"},
			&cli.BoolFlag{Name: "unsafe", Usage: "allow redrives that go by age alone"},
			formatFlag("text, markdown, csv (a row for each tick) or json"), outputFlag,
			&cli.StringFlag{Name: "figures", Usage: "draw depth, age, arrivals, success and lag to `DIR`, as SVG and PNG"},
		},
		Action: redriveSimulate,
	}
}

func redriveSimulate(c *cli.Context) error {
	arguments, takes := 1, "one SCENARIO, a file or one of "+strings.Join(redrive.Names(), ", ")
	if c.Bool("list") {
		arguments, takes = 0, "no SCENARIO with --list"
	}
	f, err := redriveFormat(c, arguments, takes)
	if err != nil {
		return err
	}
	if c.Bool("list") {
		return listRedrives(c, f)
	}
	r, name, err := openAmong(c, c.Args().First(), redrive.Names(), redrive.Embedded)
	if err != nil {
		return err
	}
	defer r.Close()
	if c.Bool("show") {
		return show(c, r)
	}
	scenario, err := redrive.Read(r, name, c.Bool("unsafe"))
	if err != nil {
		return usageError{err}
	}
	result, err := redrive.Simulate(c.Context, scenario)
	if err != nil {
		return err
	}
	if _, err := saveFigures(c, figures.Redrive(result)); err != nil {
		return err
	}
	dedupNotes(c, f, result.Warnings)
	return writeOutput(c, func(w io.Writer) error { return reports.RedriveSimulation(w, f, result) })
}

// listRedrives lists the scenarios that come along with their questions.
func listRedrives(c *cli.Context, f reports.Format) error {
	var list []reports.NamedText
	for _, name := range redrive.Names() {
		r, file, err := redrive.Embedded(name)
		if err != nil {
			return err
		}
		scenario, err := redrive.Read(r, file, true)
		if err != nil {
			return err
		}
		list = append(list, reports.NamedText{Name: name, Text: scenario.Question})
	}
	return writeOutput(c, func(w io.Writer) error { return reports.RedriveScenarios(w, f, list) })
}
