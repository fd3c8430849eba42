package main

import (
	"cmp"
	"errors"
	"path/filepath"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/review"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/study/dedupsim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/views"
)

var reviewCommand = command{
	name:    "review",
	args:    "INPUT",
	summary: "Write a design review: partition count, hot keys, ordering, migration and more",
	help: inputHelp + `

The terminal gets a summary, and -o the full report. The exit code is 3 if no plan fits.
See "keyspread guide review".

Examples:
  keyspread review example:airports -p 12 --rate 20000/s --consumer-rate 2500/s -o review.html
  keyspread review example:npm --rate 100000/s --processing-time 0.2ms -o review.md`,
	define: defineReview,
}

func defineReview(r *runner) action {
	var o planOptions
	var store dedupsim.SizeParameters
	o.flags(r, "partitions,p N")
	r.group = "Dedup store"
	bind(r, &store.TTL, positive(dedupDuration), "ttl TIME", "how long an entry is kept, such as 24h").requires("entry-size")
	bind(r, &store.EntryBytes, positiveSize, "entry-size SIZE", "size of one entry, such as 150B").requires("ttl")
	r.outputFlags()
	r.figuresFlag()
	r.redactFlags()
	return func() (*reports.Document, error) {
		// The runner would check the record flags only after this action has written the report.
		if err := cmp.Or(o.read(r), r.checkRecordFlags()); err != nil {
			return nil, err
		}
		spinner := r.progress("review", 0)
		defer spinner.close()
		options := review.Options{
			Source: o.source, Demand: o.demand, Topic: o.input.topic, Progress: spinner.describe,
			Scenario: scenario.Options{Files: r.input}, Run: bench.RunOptions{Memory: r.input.Memory},
		}
		if store.EntryBytes > 0 {
			options.Dedup = &store
		}
		result, err := review.Run(r.ctx, options)
		if err == nil {
			err = o.checkAdvice(result.Plan)
		}
		if err != nil {
			return nil, demandError(err)
		}
		result.Command, result.Version = r.commandLine(), version()
		for _, warning := range o.input.warnings {
			if r.redactor != nil {
				warning = redactQuotes(warning)
			}
			result.Warnings = append(result.Warnings, warning)
		}
		r.redactor.Spreads(result.Spreads)
		r.redactor.Churns(result.Churns)
		r.redactor.Outcome(result.Simulation)
		spinner.close()
		return nil, emitReview(r, views.Review(result))
	}
}

// emitReview writes the report, and prints its summary unless the report takes standard output.
func emitReview(r *runner, d *reports.Document) error {
	summary := &reports.Document{Summary: d.Summary, Warnings: r.unprinted(d.Warnings), Findings: d.Findings}
	warnings := 0
	for _, s := range d.Sections {
		warnings += len(s.Warnings)
	}
	has := "details"
	if warnings > 0 {
		has += " and " + units.Plural(warnings, "warning")
	}
	if r.output == "" || r.output == "-" {
		if r.format != reports.Text || r.verbose {
			return r.emit(d)
		}
		summary.Basis = "Simulated. For the " + has + ", add -o review.html."
		return r.emit(summary)
	}
	if r.format == reports.Markdown && r.figures == "" {
		r.figures = strings.TrimSuffix(r.output, filepath.Ext(r.output)) + "-figures"
	}
	err := r.emit(d)
	if err != nil && exitCode(err) != exitCheckFailed {
		return err
	}
	summary.Basis = "Simulated. The " + has + " are in " + r.output + "."
	return errors.Join(err, reports.Encode(r.cli.App.Writer, reports.Text, summary))
}
