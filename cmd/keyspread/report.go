package main

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
	"github.com/urfave/cli/v2"
)

// reportFigures is how many figures of one result a report shows at most.
const reportFigures = 12

func reportCommand() *cli.Command {
	return &cli.Command{
		Name:      "report",
		Usage:     "one document from saved results, for a design review",
		ArgsUsage: "SAVED.json…",
		Description: `Renders again what other commands, dedup among them, saved with --format json, and
profiles, without the keys: several results become one document. - is standard input; .gz and .zst
are read directly.

  keyspread spread keys.csv -p 12 --format json -o spread.json
  keyspread churn keys.csv --from 12 --to 18 --format json -o churn.json
  keyspread check orders.yaml keys.csv --format json -o check.json
  keyspread simulate bot-among-users --format json -o bot.json
  keyspread report spread.json churn.json check.json bot.json --format markdown -o report.md --figures figures

  keyspread dedup size --rate 500/s --ttl 24h --entry 150B --format json -o size.json
  keyspread dedup crash --format json -o crash.json
  keyspread report size.json crash.json --title 'Payments: the dedup store'

Figures are linked from Markdown with paths relative to the document. json holds
the results as they were saved and can be given to report again. csv takes one
result. What go test -bench printed is a result, too, and marked as measured:

  go test -run '^$' -bench 'Claim/store=(hot|otter)/n=1e6' -benchtime 2000x ./bench/consumer/dedup > bench.txt
  keyspread report bench.txt --compare store=otter --figures figures

bench prints what benchstat compares:

  keyspread report before.json --format bench > before.txt
  keyspread report after.json --format bench > after.txt
  benchstat before.txt after.txt`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "title", Value: "Keys and partitions", Usage: "`TEXT` at the top of the document"},
			&cli.BoolFlag{Name: "brief", Usage: "a page: the summary, the figures and the reasons of a plan, without the tables"},
			&cli.StringFlag{Name: "compare", Usage: "set benchmarks side by side by a part of their names, `KEY[=PEER]`: as in store, or store=otter for how many times the peer's"},
			formatFlag("text, markdown, csv, json or bench (Go benchmark format, for benchstat)"), outputFlag,
			&cli.StringFlag{Name: "figures", Usage: "draw the results to `DIR`, as SVG and PNG, and link them"},
		},
		Action: report,
	}
}

func report(c *cli.Context) error {
	f, err := format(c)
	if err != nil {
		return err
	}
	if c.NArg() == 0 {
		return usagef("report takes files that other commands saved with --format json, as in keyspread report spread.json churn.json (- for standard input)")
	}
	document := reports.Report{Title: c.String("title"), Brief: c.Bool("brief")}
	if document.Brief && f != reports.Text && f != reports.Markdown {
		return usagef("report: --brief leaves out tables of text and markdown, and %s has no others", f)
	}
	var wrong badFiles
	for i, path := range c.Args().Slice() {
		if givenBefore(c, i) {
			notes(c)(path + " is given twice: it is shown once")
			continue
		}
		saved, err := loadSaved(c, path)
		if err := c.Context.Err(); err != nil {
			return err
		}
		if err != nil {
			wrong = append(wrong, err)
			continue
		}
		for _, s := range saved {
			document.Sections = append(document.Sections, reports.Section{Saved: s})
		}
	}
	if err := wrong.error(); err != nil {
		return err
	}
	if err := compareBenchmarks(c, document.Sections); err != nil {
		return err
	}
	if f == reports.CSV && len(document.Sections) > 1 {
		return usagef("report: --format csv holds the table of one result, not of %d: give one file", len(document.Sections))
	}
	for _, s := range document.Sections {
		if f == reports.Bench && !s.Saved.HasBench() {
			return usagef("report: --format bench: %s: %w", s.Name, reports.ErrNoBench)
		}
	}
	if err := drawReport(c, &document); err != nil {
		return err
	}
	return writeOutput(c, func(w io.Writer) error { return document.Write(w, f) })
}

// compareBenchmarks sets benchmarks side by side as --compare asks.
func compareBenchmarks(c *cli.Context, sections []reports.Section) error {
	if !c.IsSet("compare") {
		return nil
	}
	by, peer, _ := strings.Cut(c.String("compare"), "=")
	if by == "" || strings.ContainsAny(by, "/,") {
		return usagef("--compare: %q is not KEY[=PEER], as in store=otter", c.String("compare"))
	}
	found := false
	for _, s := range sections {
		if b, ok := s.Result.(*reports.SavedBenchmarks); ok {
			compared, err := b.Compare(by, peer)
			if err != nil {
				return usagef("--compare %s: %s: %w", c.String("compare"), s.Name, err)
			}
			s.Saved.Result, found = compared, true
		}
	}
	if !found {
		return usagef("--compare %s: none of the files has benchmarks: give what go test -bench printed", c.String("compare"))
	}
	return nil
}

// givenBefore reports whether the i'th argument names a file that an earlier one
// names, too.
func givenBefore(c *cli.Context, i int) bool {
	path := filepath.Clean(c.Args().Get(i))
	return slices.ContainsFunc(c.Args().Slice()[:i], func(earlier string) bool { return filepath.Clean(earlier) == path })
}

// badFiles are the errors of files, each of which names its file.
type badFiles []error

// error returns all of them, each on a line of its own; nil for none.
func (b badFiles) error() error {
	switch len(b) {
	case 0:
		return nil
	case 1:
		return b[0]
	}
	return b
}

func (b badFiles) Error() string {
	text := fmt.Sprintf("%d files cannot be rendered:", len(b))
	for _, err := range b {
		text += "\n  " + err.Error()
	}
	return text
}

// Unwrap tells errors.As what kinds of errors they are.
func (b badFiles) Unwrap() []error { return b }

// loadSaved reads the results in a file.
func loadSaved(c *cli.Context, path string) ([]*reports.Saved, error) {
	r, name, err := open(c, path)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return reports.Load(r, name)
}

// drawReport writes the figures of a document, if --figures asks for them, and
// links them.
func drawReport(c *cli.Context, document *reports.Report) error {
	dir := c.String("figures")
	if dir == "" {
		return nil
	}
	link, err := relativeTo(c.String(outputFlag.Name), dir)
	if err != nil {
		return err
	}
	var all []figures.Named
	var of []int // section of each
	for i, section := range document.Sections {
		drawings, err := drawingsOf(section.Result)
		if err != nil {
			return fmt.Errorf("%s: %w", section.Name, err)
		}
		if more := len(drawings) - reportFigures; more > 0 {
			notes(c)(fmt.Sprintf("%s: the first %d of its figures are drawn, %d are left out", section.Name, reportFigures, more))
			drawings = drawings[:reportFigures]
		}
		for _, d := range drawings {
			all, of = append(all, d), append(of, i)
		}
	}
	if err := c.Context.Err(); err != nil {
		return err
	}
	same, captions := map[[3]string]int{}, map[string]int{}
	for _, d := range all {
		same[[3]string{d.Kind, d.Input, d.Name}]++
		captions[d.Caption]++
	}
	for n, d := range all { // before.json and after.json may be of one input
		if same[[3]string{d.Kind, d.Input, d.Name}] > 1 {
			all[n].Input = document.Sections[of[n]].Name
		}
	}
	files, err := saveFigures(c, all)
	for n, file := range files {
		section, caption := &document.Sections[of[n]], all[n].Caption
		if captions[caption] > 1 { // what was saved tells them apart
			caption += " (" + section.Name + ")"
		}
		section.Figures = append(section.Figures, reports.FigureLink{Caption: caption, Path: link + file + ".svg"})
	}
	return err
}

// drawingsOf returns the figures of a result.
func drawingsOf(result reports.Result) ([]figures.Named, error) {
	switch r := result.(type) {
	case reports.SavedSpreads:
		return figures.Spreads(r), nil
	case reports.SavedOutcome:
		return figures.Outcome(r.Outcome), nil
	case reports.SavedPlan:
		return figures.Plans(r.Advice), nil
	case reports.SavedChurns:
		return figures.Churns(r.Changes), nil
	case reports.SavedAssignments:
		return figures.Assignments(r.Assignments), nil
	case reports.SavedProfile:
		return figures.Profile(r.File)
	case reports.SavedDedupSize:
		return figures.DedupSize(r.SizeResult), nil
	case reports.SavedDedupSimulation:
		return figures.DedupSimulation(r.SimulateResult), nil
	case reports.SavedRedriveSimulation:
		return figures.Redrive(r.Result), nil
	case reports.SavedRebuild:
		return figures.Rebuild(r.Result), nil
	case *reports.ComparedBenchmarks:
		return figures.Benchmarks(r), nil
	}
	return nil, nil
}

// relativeTo returns the path from the document's directory, the working one if it
// goes to standard output, to dir, with forward slashes and one at its end.
func relativeTo(document, dir string) (string, error) {
	from := "."
	if document != "" && document != "-" {
		from = filepath.Dir(document)
	}
	from, err := filepath.Abs(from)
	if err != nil {
		return "", err
	}
	to, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	path, err := filepath.Rel(from, to)
	if err != nil { // on another drive
		path = to
	}
	if path == "." {
		return "", nil
	}
	return filepath.ToSlash(path) + "/", nil
}
