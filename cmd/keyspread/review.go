package main

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/review"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/reports"
)

// review runs all analyses of the input.
func (o *planOptions) review(r *runner) (*review.Review, error) {
	spinner := r.progress("review", 0)
	defer spinner.close()
	result, err := review.Run(r.ctx, review.Options{
		Traffic: o.traffic, Topic: o.topic, Demand: o.demand, Name: o.name, Input: inputName(r.args[0]),
		Progress: spinner.describe, Runner: r.simulator(),
	})
	return result, demandError(r, err)
}

// writeReview writes the plan as a full design review.
func (o *planOptions) writeReview(r *runner) error {
	result, err := o.review(r)
	if err == nil && o.requireTable(r, result.Plan) {
		result, err = o.review(r)
	}
	if err != nil {
		return err
	}
	if err := o.checkBytes(r, result.Plan); err != nil {
		return err
	}
	file, err := o.publish(r, result.Plan)
	if err != nil {
		return err
	}
	page := &views.ReviewPage{Review: result, File: file, Command: r.commandLine(), Version: version()}
	return emitReview(r, show(r, views.Review, page))
}

// emitReview writes the report, and prints its summary unless the report takes standard output.
func emitReview(r *runner, d *reports.Document) error {
	if r.output == "" || r.output == "-" {
		return r.emit(d)
	}
	summary := &reports.Document{Summary: d.Summary, Checks: d.Checks}
	summary.Findings = slices.DeleteFunc(d.AllFindings(), func(f reports.Finding) bool {
		return f.Severity < finding.Blocker && !slices.Contains(d.Findings, f)
	})
	warnings := 0
	for _, s := range d.Page().Sections {
		warnings += len(s.Warnings)
	}
	has := "details"
	hasSteps := slices.ContainsFunc(d.Sections, func(s *reports.Document) bool { return s.Steps != nil })
	switch {
	case hasSteps && warnings > 0:
		has = "steps, details and " + units.Plural(warnings, "warning")
	case hasSteps:
		has = "steps and details"
	case warnings > 0:
		has += " and " + units.Plural(warnings, "warning")
	}
	if r.format == reports.Markdown && r.figures == "" {
		r.figures = strings.TrimSuffix(r.output, filepath.Ext(r.output)) + "-figures"
	}
	err := r.emit(d)
	if err != nil && exitCode(err) != exitCheckFailed {
		return err
	}
	summary.Basis = "The " + has + " are in " + r.output + "."
	if d.Blockers() == nil {
		summary.Basis = "Simulated with Java clients. " + summary.Basis
	}
	return errors.Join(err, reports.Encode(r.cli.App.Writer, reports.Text, summary))
}
