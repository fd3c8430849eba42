package main

import (
	"errors"
	"strings"

	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/views"
)

var reportCommand = command{
	name:    "report",
	args:    "FILE...",
	summary: "Combine saved results into one document",
	help: `FILE is a result saved as JSON, a profile, or the output of go test -bench.

Examples:
  keyspread spread example:npm -p 12 -o spread.json
  keyspread churn example:npm --from 12 --to 24 -o churn.json
  keyspread report spread.json churn.json -o report.html`,
	define: defineReport,
}

func defineReport(r *runner) action {
	title := "Keys and partitions"
	bind(r, &title, func(s string) (string, error) { return s, nil }, "title TEXT", "title of the document")
	r.outputFlags(reports.Bench)
	r.figuresFlag()
	return func() (*reports.Document, error) {
		var sections []*reports.Document
		var errs []error
		paths := r.distinctArguments()
		for _, path := range paths {
			documents, err := readFile(r, path, views.Load)
			sections, errs = append(sections, documents...), append(errs, err)
			for _, d := range documents {
				if r.format == reports.Bench && d.Benchmarks == nil {
					return nil, usagef("%s: --format bench needs results of spread, churn or simulate; remove this file", path)
				}
				if len(paths) > 1 {
					labelSection(d, path)
				}
			}
		}
		if err := errors.Join(errs...); err != nil {
			return nil, err
		}
		if r.format == reports.CSV && len(sections) > 1 {
			return nil, usagef("--format csv holds one result, not %d; give one file", len(sections))
		}
		return views.Report(title, sections), nil
	}
}

// labelSection distinguishes results of the same input, such as before.json and after.json.
func labelSection(d *reports.Document, path string) {
	d.Title += " (" + path + ")"
	for _, c := range d.Charts {
		if stem := fileStem(path); !strings.HasPrefix(c.Name, stem) {
			c.Name = stem + "-" + c.Name
		}
	}
}
