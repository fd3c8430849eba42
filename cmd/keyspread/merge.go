package main

import (
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/views"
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
	r.format = reports.JSON
	r.outputFlags()
	r.redactFlags()
	return func() (*reports.Document, error) {
		if r.format == reports.CSV {
			return nil, usagef("--format csv would list only the top keys; use --format json")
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
		r.redactor.Profile(file, partition.Raw)
		return views.Profile(file)
	}
}

func mergeInputs(r *runner) (*profile.Profile, error) {
	if i := slices.Index(r.args, "-"); i >= 0 && slices.Contains(r.args[i+1:], "-") {
		return nil, usagef("- is given twice, but standard input can be read only once")
	}
	merger := &profile.Merger{Limit: r.input.Memory.ForKeys()}
	for _, path := range r.distinctArguments() {
		p, err := readPart(r, path)
		if err != nil {
			return nil, err
		}
		if err := merger.Add(p); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	merged, warnings, err := merger.Profile()
	r.notes(warnings)
	return merged, err
}

func readPart(r *runner, path string) (*profile.Profile, error) {
	in, err := r.readEncoded(path, partition.Raw, ingest.Settings{}, readProfile)
	if err != nil {
		return nil, err
	}
	p := in.profile
	if p == nil { // synthetic keys
		records, _ := in.keys.Total()
		p = &profile.Profile{Keys: in.keys, Sources: []profile.Source{{Name: path, Records: records}}}
	}
	return p, nil
}
