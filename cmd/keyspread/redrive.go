package main

import (
	"fmt"
	"io"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/study/redrive"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/views"
)

var redriveCommand = command{
	name:    "redrive",
	summary: "Inspect and replay a dead-letter topic",
	help:    `Start with status, then approve and run. See "keyspread guide redrive".`,
	subcommands: []command{redriveStatus, redriveApprove, redriveRun, redriveArchive, {
		name:    "simulate",
		args:    "[SCENARIO]",
		summary: "Compare ways to replay a dead-letter queue",
		help: scenarioHelp + `

Examples:
  keyspread redrive simulate --list
  keyspread redrive simulate incident --figures out
  keyspread redrive simulate incident --show`,
		define: defineRedriveSimulate,
	}, {
		name:    "verify",
		args:    "JOURNAL",
		summary: "Verify a journal and count its records by state",
		help: `Checks the hash chain and every state transition, and exits with 1 at the first invalid line.
The journal is only read, so it may be in use.`,
		define: defineRedriveVerify,
	}, {
		name:    "lint",
		args:    "POLICY",
		summary: "Validate an automatic replay policy",
		help: `A policy approves records for replay without manual review. All fields are required:

  name: payments-down
  approvedBy: on-call lead
  service: payments   # the consumer group or connector
  class: dependency-down
  from: 2026-03-01T10:00:00Z
  to: 2026-03-01T11:30:00Z
  max: 500`,
		define: defineRedriveLint,
	}, {
		name:    "states",
		summary: "List the states and transitions of a dead letter",
		define:  defineRedriveStates,
	}},
}

func defineRedriveSimulate(r *runner) action {
	var list, show, unsafe bool
	r.boolFlag(&list, "list", "list the built-in scenarios")
	r.boolFlag(&show, "show", "print the scenario file")
	r.boolFlag(&unsafe, "unsafe", "allow redrives that select records by age alone (olderThan)")
	r.outputFlags()
	r.figuresFlag()
	builtins := library{redrive.Names(), redrive.Embedded}
	return func() (*reports.Document, error) {
		if list {
			return r.listScenarios(builtins, nil, func(file io.Reader, name string) (string, error) {
				s, err := redrive.Read(file, name, true)
				if err != nil {
					return "", err
				}
				return s.Question, nil
			})
		}
		file, name, err := r.openScenario(builtins, r.cli.Args().First())
		if err != nil {
			return nil, err
		}
		defer file.Close()
		if show {
			return nil, r.write(copyFrom(file))
		}
		s, err := redrive.Read(file, name, unsafe)
		if err != nil {
			return nil, usageError(err)
		}
		result, err := redrive.Simulate(r.ctx, s)
		if err != nil {
			return nil, err
		}
		return views.RedriveSimulate(result), nil
	}
}

func defineRedriveVerify(r *runner) action {
	r.outputFlags()
	return func() (*reports.Document, error) {
		audit, err := readFile(r, r.args[0], deadletter.ReadAudit)
		if err != nil {
			return nil, err
		}
		return views.RedriveVerify(audit), nil
	}
}

func defineRedriveLint(r *runner) action {
	var journal string
	var unsafe bool
	bind(r, &journal, nonEmpty, "journal FILE", "count the matching records, and exit with 3 if they exceed max")
	r.boolFlag(&unsafe, "unsafe", "allow a policy that selects records by age alone (olderThan)")
	r.outputFlags()
	return func() (*reports.Document, error) {
		policies, err := r.readPolicies(r.args[0], unsafe)
		if err != nil {
			return nil, err
		}
		var queue *deadletter.Queue
		if journal != "" {
			if queue, err = readFile(r, journal, readQueue); err != nil {
				return nil, err
			}
		}
		return views.RedriveLint(deadletter.LintPolicies(policies, queue, journal, dedup.Now())), nil
	}
}

func readQueue(file io.Reader, name string) (*deadletter.Queue, error) {
	queue, _, err := deadletter.Read(file, name)
	if err == nil && queue == nil {
		err = fmt.Errorf("%s: the journal is empty", name)
	}
	return queue, err
}

func defineRedriveStates(r *runner) action {
	var order deadletter.Order
	bind(r, &order, parseText[deadletter.Order], "order ORDER",
		"order of the checks: schema-first or idempotency-first").def(deadletter.SchemaFirst)
	r.outputFlags()
	return func() (*reports.Document, error) { return views.RedriveStates(order), nil }
}
