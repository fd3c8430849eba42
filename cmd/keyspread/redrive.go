package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/deadletter/policyfile"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/reports"
	"github.com/urfave/cli/v2"
)

func redriveCommand() *cli.Command {
	return &cli.Command{
		Name:      "redrive",
		Usage:     "what will replaying this dead-letter queue do?",
		UsageText: "keyspread redrive states|verify|lint|simulate [flags] [arguments]",
		Description: `A dead-letter queue whose messages move through explicit states: none is replayed before its
schema and its idempotency were checked, and a journal says who decided what, and why.

  states     which steps can a message take?
             keyspread redrive states
  verify     is this journal whole, and what became of the messages?
             keyspread redrive verify orders.journal
  lint       is this replay policy narrow enough, and what would it take?
             keyspread redrive lint payments-down.yaml --journal orders.journal
  simulate   what does a replay do to the messages, to their order, to live traffic?
             keyspread redrive simulate incident

Consumers write such journals with the package bench/consumer/deadletter.`,
		Subcommands: []*cli.Command{redriveStatesCommand(), redriveVerifyCommand(), redriveLintCommand(), redriveSimulateCommand()},
		Action:      subcommandMissing,
	}
}

func redriveStatesCommand() *cli.Command {
	return &cli.Command{
		Name:      "states",
		Usage:     "which steps can a message take?",
		UsageText: "keyspread redrive states [--order ORDER]",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "order", Value: deadletter.SchemaFirst.String(), Usage: "which check comes first: `ORDER` is schema-first or idempotency-first"},
			formatFlag("text, markdown, csv or json"), outputFlag,
		},
		Action: func(c *cli.Context) error {
			f, err := redriveFormat(c, 0, "no argument")
			if err != nil {
				return err
			}
			var order deadletter.Order
			if err := order.UnmarshalText([]byte(c.String("order"))); err != nil {
				return usagef("--order: %w", err)
			}
			return writeOutput(c, func(w io.Writer) error { return reports.RedriveStates(w, f, order) })
		},
	}
}

func redriveVerifyCommand() *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "is this journal whole, and what became of the messages?",
		UsageText: "keyspread redrive verify JOURNAL",
		Description: `Takes every step of a journal again: the chain of hashes, the states, and the evidence that
each step needs. Exits with 1 and names the line if one was changed, dropped or added. A
step that a crash cut off does not count and is no mistake. The journal is only read, and may
be in use.

  keyspread redrive verify orders.journal
  keyspread redrive verify orders.journal --format csv > records.csv`,
		Flags:  []cli.Flag{formatFlag("text, markdown, csv (a row for each record) or json"), outputFlag},
		Action: redriveVerify,
	}
}

func redriveVerify(c *cli.Context) error {
	f, err := redriveFormat(c, 1, "one JOURNAL (- for standard input)")
	if err != nil {
		return err
	}
	r, name, err := open(c, c.Args().First())
	if err != nil {
		return err
	}
	defer r.Close()
	audit, err := deadletter.ReadAudit(r, name)
	if err != nil {
		return err
	}
	return writeOutput(c, func(w io.Writer) error { return reports.RedriveAudit(w, f, audit) })
}

func redriveLintCommand() *cli.Command {
	return &cli.Command{
		Name:      "lint",
		Usage:     "is this replay policy narrow enough, and what would it take?",
		UsageText: "keyspread redrive lint POLICY [--journal JOURNAL]",
		Description: `A policy lets messages be replayed that nobody looks at one by one. It has to say which:

  name: payments-down           # the journal names the policy by it
  approvedBy: on-call lead      # who answers for it
  service: payments             # what was down
  class: dependency-down        # the kind of failure
  from: 2026-03-01T10:00:00Z    # when the messages were quarantined
  to: 2026-03-01T11:30:00Z
  max: 500                      # more are another incident

Each of them is required. What goes by age alone (olderThan: 36h) brings an incident back, and
is refused without --unsafe. With --journal it is counted what the policy would take now; if that
is more than it allows, the exit code is 3.`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "journal", Usage: "count what the policy would take of the records in `JOURNAL`"},
			&cli.BoolFlag{Name: "unsafe", Usage: "allow a policy that goes by age alone"},
			formatFlag("text, markdown, csv or json"), outputFlag,
		},
		Action: redriveLint,
	}
}

func redriveLint(c *cli.Context) error {
	f, err := redriveFormat(c, 1, "one POLICY (- for standard input)")
	if err != nil {
		return err
	}
	r, name, err := open(c, c.Args().First())
	if err != nil {
		return err
	}
	defer r.Close()
	policies, err := policyfile.Read(r, name, c.Bool("unsafe"))
	if err != nil {
		return usageError{err}
	}
	queue, err := redriveQueue(c, c.String("journal"))
	if err != nil {
		return err
	}
	lint := deadletter.LintPolicies(policies, queue, c.String("journal"), dedup.Now())
	if err := writeOutput(c, func(w io.Writer) error { return reports.RedriveLint(w, f, lint) }); err != nil {
		return err
	}
	var exceeded []string
	for _, p := range lint.Policies {
		if p.Exceeded {
			exceeded = append(exceeded, fmt.Sprintf("policy %s: %s match and %d were approved before, but it allows %d: it approves none of them",
				reports.EscapeText(p.Policy.Name), reports.Plural(*p.Matches, "record"), *p.Approved, p.Policy.Max))
		}
	}
	if len(exceeded) > 0 {
		return brokenError{strings.Join(exceeded, "; ")}
	}
	return nil
}

// redriveQueue reads the queue of a journal; nil for no name.
func redriveQueue(c *cli.Context, path string) (*deadletter.Queue, error) {
	if path == "" {
		return nil, nil
	}
	r, name, err := open(c, path)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	queue, _, err := deadletter.Read(r, name)
	if err == nil && queue == nil { // or it was read already, as the policy
		return nil, fmt.Errorf("--journal %s: empty: a journal has at least its first line", name)
	}
	return queue, err
}

// redriveFormat returns the chosen format of a subcommand that takes so many arguments.
func redriveFormat(c *cli.Context, arguments int, takes string) (reports.Format, error) {
	f, err := reports.ParseFormat(c.String("format"))
	switch {
	case err != nil:
		return "", usagef("--format: %w", err)
	case f == reports.Bench:
		return "", usagef("--format: redrive %s has no figures for bench: want text, markdown, csv or json", c.Command.Name)
	case c.NArg() != arguments:
		return "", usagef("redrive %s takes %s, not %q (keyspread redrive %[1]s --help)", c.Command.Name, takes, c.Args().Slice())
	}
	return f, nil
}
