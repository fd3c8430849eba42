package main

import (
	"cmp"
	"errors"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/simulatecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/redact"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
)

var plotCommand = command{
	name:    "plot",
	args:    "[INPUT|SCENARIO|PLAN...]",
	summary: "Draw the charts for a design review",
	help: `plot draws every chart that applies to the traffic, as PNG and SVG, with a page that shows them all.
It takes the inputs and the flags of simulate, and its figures are those of simulate.

  load        What does the hot key do, and what does each fix change?
  strategies  How do all the strategies compare?
  keys        How skewed is our traffic?
  timeline    Is it always the same partition? This needs timestamps.
  partitions  How many partitions do we need? -p 12,24,48 sets the counts.
  salts       How many salts, and at what cost? --sweep salts=2,4,8 sets the numbers.
  skew        What if the largest key or tenant grows? --sweep top-key=1%..30% sets the shares.
  sweep       What does another setting change? This needs a flag such as --sweep consumers=4,6,12.
  growth      When do we run out? This needs --growth. Without -p, the planner chooses the count.
  churn       What moves if we add partitions?
  migration   What is reordered or lost while we add partitions? This needs a scenario that does so.
  tenants     Who suffers from the noisy tenant? This needs tenants.
  lag         How fast does the backlog grow and clear? This needs the consumers' speed.
  limits      What breaks first? This needs a plan.

` + inputHelp + "\n" + savedPlanHelp + `

Examples:
  keyspread plot users=5000,top-key=25%
  keyspread plot users=200k --rate 1k/s --consumer-rate 200/s --growth 50%/y -o review.pdf
  keyspread plot example:wikipedia --chart timeline -o timeline.png`,
	computes: true,
	define:   definePlot,
}

func definePlot(r *runner) action {
	var o plotOptions
	o.flags(r)
	return func() (*document.Document, error) {
		gallery, err := o.gallery(r)
		if err != nil {
			return nil, err
		}
		return o.destination.Save(gallery, r.out.Redacted)
	}
}

type plotOptions struct {
	simulatecmd.Plotting
	destination simulatecmd.Destination
}

func (o *plotOptions) flags(r *runner) {
	r.ask(&o.Setup, setup.Plotting)
	o.destination = simulatecmd.Folder(simulatecmd.DefaultFolder)
	r.studyFlags(&o.Study, func() {})
	r.option("growth").usage = "compound growth of the traffic, such as 30%/y; its chart shows 3 years, or the --horizon"
	r.inputFlags()
	r.group = outputGroup
	bind(r, &o.destination, simulatecmd.ParseDestination, "output,o PATH",
		"a folder, FILE.pdf with a slide for each chart, FILE.html, or FILE.png or FILE.svg for one chart")
	bind(r, &o.Charts, listOf(oneOf(reports.ChartNames()...)), "chart NAME,...", "draw only these charts (default: all, or load for one image)")
	r.boolFlag(&r.out.Verbose, "verbose,v", "list all assumptions")
	r.redactFlags()
	r.out.Format = document.Text
}

// gallery returns at least one chart, and all that were asked for. It writes no file.
func (o *plotOptions) gallery(r *runner) (_ *simulatecmd.Gallery, err error) {
	if o.Charts, err = o.destination.Select(o.Charts); err != nil {
		return nil, err
	}
	if err := r.completeStudy(&o.Study); err != nil {
		return nil, err
	}
	if err := o.destination.Check(); err != nil {
		return nil, err
	}
	plots, err := o.Run(r.ctx)
	if err = cmp.Or(err, r.source.CheckUnused()); err != nil {
		return nil, err
	}
	gallery := simulatecmd.NewGallery(r.flags(), redact.Copy(r.names, plots))
	if gallery.Charts == nil && gallery.LeftOut == nil {
		r.out.PrintFindings(gallery.Findings)
		return nil, exit.With(errors.New("no reliable answer, so no chart was written"), exit.CheckFailed)
	}
	return gallery, gallery.Missing(o.Charts)
}
