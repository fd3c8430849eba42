package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redact"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/html"
)

// A command is either a group of subcommands or a leaf with a define function.
type command struct {
	name, summary, help string
	heading             string // of its group in the help
	alias               string // another name; may be empty
	// args names the arguments. Brackets mark them as optional, and dots as repeatable.
	args        string
	subcommands []command
	// define declares the flags, binds them to variables, and returns the action that uses them.
	define func(*runner) action
}

// An action computes a result. It returns a nil document if it wrote the output itself.
type action func() (*reports.Document, error)

// A runner holds the flags of one command and runs its action. It owns what all commands share:
// redaction, figures, output and the exit code.
type runner struct {
	cli  *cli.Context
	ctx  context.Context
	path string // such as "keyspread dedup size"
	args []string

	options []*option
	group   string // help heading of the flags that are declared next

	format                    reports.Format
	output, figures, chart    string
	hasCharts                 bool
	verbose, warnOnly, github bool

	keys         []string              // the list in --key
	comparesKeys bool                  // that list may have several
	copies       map[string]*inputCopy // by path

	input   input.Options
	kafka   kafkaOptions
	schemas func() (keys, values *serde.Schemas, err error) // set by schemaFlags
	seed    uint64
	detail  traffic.Detail // of generated keys; commands that simulate need only the heavy ones
	redact  bool
	names   *redact.Redactor // nil without --redact
	noted   map[string]bool

	// findings are those of the inputs. They reach the output even if a result leaves them out.
	findings []finding.Finding
	// showsFindings is true if the command itself prints the findings of output that goes to a file.
	showsFindings bool
	// decides is true if people act on the exit code, which a blocker then sets.
	decides bool
}

// build converts c and its subcommands for urfave/cli.
func (c command) build(parent string) *cli.Command {
	r := &runner{
		path: strings.TrimSpace(parent + " " + c.name), group: "Options",
		noted: map[string]bool{}, copies: map[string]*inputCopy{},
	}
	built := &cli.Command{
		Name:            c.name,
		Usage:           c.summary,
		HideHelpCommand: true,
		OnUsageError:    func(_ *cli.Context, err error, _ bool) error { return usageError(err) },
	}
	if c.alias != "" {
		built.Aliases = []string{c.alias}
	}
	if c.define != nil {
		act := c.define(r)
		built.Action = func(ctx *cli.Context) error {
			r.cli = ctx
			r.ctx = ctx.Context
			r.args = ctx.Args().Slice()
			if err := r.checkArguments(c.args); err != nil {
				return err
			}
			return r.hinter().fitError(r.run(act))
		}
	}
	for _, o := range r.options {
		built.Flags = append(built.Flags, o.flag())
	}
	for _, sub := range c.subcommands {
		built.Subcommands = append(built.Subcommands, sub.build(r.path))
	}
	built.CustomHelpTemplate = helpText(c, r)
	return built
}

func (r *runner) checkArguments(spec string) error {
	switch n := len(r.args); {
	case n == 0 && spec != "" && !strings.HasPrefix(spec, "["):
		return usagef("missing argument; usage: %s %s [flags]", r.path, spec)
	case n > len(strings.Fields(spec)) && !strings.Contains(spec, "..."):
		return usagef("unexpected argument %q; usage: %s [flags]", r.args[n-1], strings.TrimSpace(r.path+" "+spec))
	}
	return nil
}

func (r *runner) run(act action) error {
	for _, encodings := range []bool{false, true} { // Key encodings need the flags that supply schemas.
		for _, o := range r.options {
			if strings.HasSuffix(o.names[0], "key-encoding") != encodings {
				continue
			}
			if err := o.apply(r); err != nil {
				return err
			}
		}
	}
	if err := r.input.Check(); err != nil {
		return usageError(err)
	}
	if r.redact {
		r.names = redact.New(os.Getenv(secretVariable))
		r.input.Note = func(string) {} // A reader's remarks quote the header, which may be a record.
	}
	d, err := act()
	if err = cmp.Or(err, r.checkRecordFlags()); err == nil && d != nil {
		err = r.emit(d)
	} else if err == nil {
		r.printFindings(r.inputFindings())
	}
	if f, ok := errors.AsType[finding.Finding](err); ok {
		return exitError{errors.New(r.hinter().fitFinding(views.Sentence(redact.Copy(r.names, f)))), exitUsage}
	}
	return r.redactError(err)
}

// show passes a result to its view. This is the only way from a result to a document, so that --redact covers it.
func show[T any](r *runner, view func(T) *reports.Document, result T) *reports.Document {
	return view(redact.Copy(r.names, result))
}

func (r *runner) inputFindings() []reports.Finding {
	return views.Findings(redact.Copy(r.names, r.findings))
}

// printFindings writes findings to standard error, for output that people do not read.
func (r *runner) printFindings(findings []reports.Finding) {
	for _, f := range findings {
		if f.Severity > finding.Note || r.verbose {
			text := r.hinter().fitFinding(f.Text)
			fmt.Fprintf(r.cli.App.ErrWriter, "%s: %v: %s\n", r.path, f.Severity, reports.EscapeControls(text))
		}
	}
}

// outputFlags declares the output flags. Every command has text, Markdown, HTML, CSV and JSON.
func (r *runner) outputFlags(more ...reports.Format) {
	r.group = "Output"
	formats := append(reports.CommonFormats(), more...)
	parse := func(s string) (reports.Format, error) {
		if s == "md" {
			return reports.Markdown, nil
		}
		return oneOf(formats...)(s)
	}
	bind(r, &r.format, parse, "format FORMAT", joinNames(formats)).def(cmp.Or(r.format, reports.Text))
	parseOutput := func(path string) (string, error) {
		if err := r.useExtension(path, formats); err != nil {
			return "", err
		}
		return nonEmpty(path)
	}
	bind(r, &r.output, parseOutput, "output,o FILE", "write to FILE; its extension sets the default format")
	r.boolFlag(&r.verbose, "verbose,v", "show all metrics, tables and definitions")
}

// useExtension sets the format from the name of the output file, unless --format is given. It fails if the name
// promises content that the command cannot write.
func (r *runner) useExtension(path string, formats []reports.Format) error {
	extension := strings.ToLower(filepath.Ext(path))
	format := formatOf(path)
	var impossible bool
	switch extension {
	case ".png", ".svg", ".pdf":
		if r.hasCharts && r.isSet("format") {
			return fmt.Errorf("a %s file holds a chart; remove --format", extension)
		}
		impossible = !r.hasCharts
	case ".jpg", ".jpeg", ".gif", ".webp", ".bmp", ".tif", ".tiff", ".eps":
		if r.hasCharts {
			return fmt.Errorf("cannot write a %s file; end the name in .png, .svg or .pdf", extension)
		}
		impossible = true
	case ".xls", ".xlsx", ".ods", ".doc", ".docx", ".pptx", ".parquet", ".tsv", ".gz", ".zst", ".zip":
		impossible = true
	case ".yaml", ".yml":
		impossible = !r.isSet("format", "show")
	default:
		impossible = format != "" && !slices.Contains(formats, format) && !r.isSet("format")
	}
	if impossible {
		return fmt.Errorf("cannot write a %s file; end the name in .txt, .md, .html, .csv or .json", extension)
	}
	if format != "" && !r.isSet("format") {
		r.format = format
	}
	return nil
}

// formatOf returns the format that the extension of path stands for, or "" if there is none.
func formatOf(path string) reports.Format {
	return map[string]reports.Format{
		".txt": reports.Text, ".md": reports.Markdown, ".html": reports.HTML, ".htm": reports.HTML,
		".csv": reports.CSV, ".json": reports.JSON, ".xml": reports.JUnit, ".prom": reports.Prometheus,
		".png": reports.PNG, ".svg": reports.SVG, ".pdf": reports.PDF,
	}[strings.ToLower(filepath.Ext(path))]
}

func (r *runner) warnOnlyFlag() {
	r.boolFlag(&r.warnOnly, "warn-only", "exit with 0 even if a check fails")
}

func (r *runner) githubFlag() {
	r.boolFlag(&r.github, "github", "write GitHub Actions annotations and a job summary")
}

// emit writes a document and its figures, and returns an error if it has failed checks.
func (r *runner) emit(d *reports.Document) error {
	d.Verbose = r.verbose
	d.VerboseHint = "Use --verbose for details."
	d.Findings = append(r.inputFindings(), d.Findings...)
	r.hinter().fitDocument(d)
	if r.format == reports.JSON {
		// Results of the library bring their own lists, but the view has worded these findings for the one list at the
		// top. Where a result is embedded at the top, its list would even have the same name.
		d.Result = redact.WithoutFindings(d.Result)
	}
	if r.figures != "" {
		if err := r.saveFigures(d, r.figures, reports.SVG, reports.PNG); err != nil {
			return err
		}
	}
	if err := r.encode(d); err != nil {
		return err
	}
	forPeople := r.format == reports.Text || r.format == reports.Markdown || r.format == reports.HTML
	if !r.showsFindings && (!forPeople || r.writesFile() && len(d.Sections) == 0) {
		r.printFindings(d.AllFindings())
	}
	var failures []string
	for i, f := range d.Checks {
		if f.Status == reports.Failed {
			failures = append(failures, reports.EscapeText(fmt.Sprintf("%s: %s: %s", f.Subject, f.Rule, f.Message)))
			if r.warnOnly {
				d.Checks[i].Status = reports.Warning
			}
		}
	}
	if err := r.reportToGitHub(d); err != nil {
		return err
	}
	blocked := r.decides && d.Blockers() != nil
	if failures == nil && !blocked {
		return nil
	}
	message := units.Plural(len(failures), "check") + " failed"
	if len(d.Checks) == 1 && d.Checks[0].Rule == views.PlanRule {
		message = "no plan"
	} else if len(d.Checks) > 0 && d.Checks[0].Rule == views.LagRule {
		message = units.Plural(len(failures), "group") + " with lag"
	}
	if !r.showsFindings && (r.format != reports.Text || r.output != "") { // Otherwise the failures are on the screen already.
		message += ":\n  " + strings.Join(failures, "\n  ")
	}
	if blocked {
		message = "no reliable answer"
	}
	if r.warnOnly {
		r.note("--warn-only: " + message)
		return nil
	}
	return exitError{errors.New(message), exitCheckFailed}
}

func (r *runner) encode(d *reports.Document) error {
	if r.writesImage() {
		return r.writeImage(d)
	}
	return r.write(func(w io.Writer) error {
		if r.format == reports.HTML {
			return html.Encode(w, d)
		}
		return reports.Encode(w, r.format, d)
	})
}

// write calls encode with standard output, or with the --output file, which it replaces atomically.
func (r *runner) write(encode func(io.Writer) error) error {
	if r.writesImage() {
		return usagef("this output is text, and not a chart; remove -o %s", r.output)
	}
	if !r.writesFile() {
		return encode(r.cli.App.Writer)
	}
	return reports.WriteFile(r.output, encode)
}

func copyFrom(source io.Reader) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.Copy(w, source)
		return err
	}
}

func (r *runner) print(text string) error { return r.write(copyFrom(strings.NewReader(text))) }

// reportToGitHub writes annotations and appends the document to the job summary.
func (r *runner) reportToGitHub(d *reports.Document) error {
	if !r.github {
		return nil
	}
	path := os.Getenv("GITHUB_STEP_SUMMARY")
	if err := reports.Encode(r.cli.App.ErrWriter, reports.GitHub, d); err != nil || path == "" {
		return err
	}
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("append to $GITHUB_STEP_SUMMARY: %w", err)
	}
	for _, c := range d.Charts {
		c.Link = "" // A job summary cannot show local files.
	}
	if err = reports.Encode(file, reports.Markdown, d); err == nil {
		_, err = fmt.Fprintln(file)
	}
	return errors.Join(err, file.Close())
}

// note writes a line to standard error, unless it was written before. It must not hold data from records.
func (r *runner) note(line string) {
	if r.noted[line] {
		return
	}
	r.noted[line] = true
	fmt.Fprintf(r.cli.App.ErrWriter, "%s: %s\n", r.path, reports.EscapeControls(line))
}

func (r *runner) notef(format string, args ...any) { r.note(fmt.Sprintf(format, args...)) }

// writesFile reports whether the output goes to a file, and not to standard output.
func (r *runner) writesFile() bool { return r.output != "" && r.output != "-" }
