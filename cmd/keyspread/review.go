package main

import (
	"path/filepath"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/reports"
)

// writesReview reports whether the output is a page for the people who approve a plan.
func (r *runner) writesReview() bool {
	return r.out.Format == reports.HTML || r.out.Format == reports.Markdown
}

// writeReview writes the review, with the figures that Markdown links to.
func (o *planOptions) writeReview(r *runner, file *views.PlanFile) error {
	page := &views.ReviewPage{PlanFile: file, Command: r.commandLine(), Version: version()}
	if file.Site.Live {
		page.Command = r.commandLine("since", "until") + o.periodFlags()
	}
	if o.input != nil {
		page.Records, _ = o.traffic.Keys.Total()
		page.Keys = o.traffic.Keys.Distinct()
	}
	view := views.Review
	if r.out.Format == reports.Markdown {
		view = views.ShortReview
	}
	d := show(r, view, page)
	if r.out.ToFile() && r.out.Format == reports.Markdown && r.out.Figures == "" {
		dir := strings.TrimSuffix(r.out.Path, filepath.Ext(r.out.Path)) + "-figures"
		if err := r.out.SaveFigures(d, dir, reports.SVG); err != nil {
			return err
		}
	}
	return r.emit(d)
}
