package main

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

var mergeCommand = command{
	name:    "merge",
	args:    "INPUT...",
	summary: "Combine inputs into one compact profile",
	help: inputHelp + `

Every command that reads keys also reads a profile. It has time windows instead of timestamps.
A profile holds the real keys. With --redact, choose a report instead, as in --format text.

Examples:
  keyspread merge example:flights -o flights.json
  keyspread merge example:flights zipf:1.2 --format text`,
	define: defineMerge,
}

func defineMerge(r *runner) action {
	r.inputFlags()
	r.seedFlag()
	r.out.Format = reports.JSON
	r.outputFlags()
	r.redactFlags()
	return func() (*reports.Document, error) {
		if r.out.Format == reports.CSV {
			return nil, exit.Usagef("--format csv would list only the top keys; use --format json")
		}
		if err := r.checkProfileOutput(); err != nil {
			return nil, err
		}
		merged, err := mergeInputs(r)
		if err != nil {
			return nil, err
		}
		file, err := merged.File(profile.DefaultTopKeys)
		if err != nil {
			return nil, err
		}
		if r.out.Format == reports.JSON {
			return &reports.Document{Result: file}, nil
		}
		summary, err := views.SummarizeProfile(file, partition.Raw)
		if err != nil {
			return nil, err
		}
		return show(r, views.Profile, summary), nil
	}
}

func mergeInputs(r *runner) (*profile.Profile, error) {
	if i := slices.Index(r.args, "-"); i >= 0 && slices.Contains(r.args[i+1:], "-") {
		return nil, exit.Usagef("- is given twice, but standard input can be read only once")
	}
	merger := &profile.Merger{Limit: r.input.Memory.ForKeys()}
	var piles []finding.Finding // of records without a key
	for _, path := range r.distinctArguments() {
		in, err := r.load(path, input.Settings{}, input.Buckets)
		if err == nil || in != nil && in.Profile != nil { // The keys are saved as they are, and need not fit an encoding.
			err = in.RequireKeys()
		}
		if err != nil {
			return nil, err
		}
		if len(r.args) > 1 && finding.Has(in.Traffic.Findings, finding.RelativeWeights) {
			return nil, exit.Usagef("%s has rates or shares, which cannot be added to another input; export counts", in.Name)
		}
		if f, found := finding.Find(in.Traffic.FindingsOn(in.Topic), finding.UnevenNullKeys); found {
			piles = append(piles, f)
		}
		if err := merger.Add(in.Profile); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	merged, findings, err := merger.Profile()
	if err != nil {
		return nil, err
	}
	unplaced, _ := merged.Keys.Total()
	for _, l := range merged.Partitions {
		unplaced -= l.Records
	}
	if unplaced > 0 { // The loads of the partitions no longer reveal a pile.
		merged.Sources[0].Findings = finding.Merge(merged.Sources[0].Findings, piles)
	}
	r.findings = finding.Merge(r.findings, findings, traffic.KeyFindings(merged.Keys), profile.Findings(merged.Sources))
	return merged, nil
}
