// Package document writes results as text, Markdown, CSV, JSON, JUnit XML and Go benchmark output.
//
// A [Document] describes a result without reference to any format. Fill one in and pass it to [Encode].
// Package figures draws its charts, and package html writes a page with both. Package prometheus writes its gauges.
// Keys and tenant names are untrusted, so every encoder escapes every string. Callers pass strings unescaped.
package document

import (
	"bufio"
	"fmt"
	"io"
)

// A Document is the presentation of one result. Every field is optional.
type Document struct {
	// Title is the heading in Markdown and in combined reports.
	Title    string
	Decision *Decision // opens a review
	WhatIf   *WhatIf   // precedes the tables
	// Summary gives the answer in one to three sentences.
	Summary []string
	Facts   []Fact   // follow the decision or the summary
	Tables  []*Table // follow the facts
	// Notes are sentences that follow the tables.
	Notes []string
	// Details are definitions and explanations that only verbose output shows.
	Details []string
	// Findings are what the reader must know in order to trust the result. A blocker replaces the summary.
	Findings []Finding
	// Caveats are warnings that follow from the tables. Only people get them, because programs have the figures.
	Caveats []Caveat
	// Legend explains the columns and marks of the tables. It follows the warnings.
	Legend []Term
	// Procedure applies the result. It follows the warnings.
	Procedure
	// Command is a shell command that reproduces the result.
	Command string
	// Basis states whether the result is simulated or measured, and from which input.
	Basis string
	// Assumptions are the values that the user did not give. They end the output, under a heading that names the Method.
	Assumptions []Assumption
	Method      Method
	Charts      []*Chart // the main one first
	// Sections are the parts of a longer report.
	Sections []*Document
	// Collapsed makes Markdown output show only the title of a section until the reader opens it.
	Collapsed bool
	// Verbose includes the details and the verbose tables and columns. Sections inherit it.
	Verbose bool
	// VerboseHint ends text output that leaves something out. It says how to get the rest.
	VerboseHint string

	// Next is the last line of text output, and says what to run next. It replaces VerboseHint.
	Next string

	// Result is the value for JSON output, which must encode as an object. The findings and any assumptions become its first members.
	// If the value has a member "findings" itself, the document must have no findings.
	// A func(io.Writer) error is called to stream the JSON.
	Result any
	// Setup, if not nil, becomes the member "setup" of that JSON, and says how to get the result again.
	Setup any
	// Rows produces the CSV output. All rows must have the same columns.
	Rows RowSource
	// Benchmarks are the lines of the Go benchmark output.
	Benchmarks []Benchmark
	// Gauges are the samples of the Prometheus output.
	Gauges []Gauge
	// Checks are the results for JUnit output, GitHub annotations and the exit code.
	Checks []Check
	// Failure says in a few words what the failed checks mean, such as "no plan". It may be empty.
	Failure string
}

// A Procedure is a list of steps to follow in order.
type Procedure struct {
	Steps []Step `json:"steps,omitempty"` // empty if there is nothing to do
	Undo  string `json:"undo,omitempty"`  // how to go back, and what cannot be undone
}

// A Step is one instruction.
type Step struct {
	Action     string   `json:"action"`               // identifies the step for programs; only JSON has it
	Text       string   `json:"text"`                 // the instruction, in complete sentences
	Command    string   `json:"command,omitempty"`    // one line for a POSIX shell
	Properties []string `json:"properties,omitempty"` // settings, each as name=value or as a line of code
}

// A Check is the outcome of one comparison with a limit.
type Check struct {
	Subject string // topic, scenario or policy
	Rule    string // such as "maxImbalance"
	Status  Status // only Failed fails a build
	Message string // gives the observed value and the limit
	File    string // file that states the rule; may be empty
	Line    int    // 1-based line in File
}

// A Gauge is one Prometheus sample. Samples with the same name must have the same help text.
type Gauge struct {
	Name, Help string            // the metric's name, and its HELP line
	Labels     map[string]string // values by label name; may be nil
	Value      float64           // in the unit that Name ends with
}

// Status is the outcome of a check.
type Status int

// A Warning is advice and does not count as a check. A Skipped check could not be made.
const (
	Passed Status = iota
	Warning
	Failed
	Skipped
)

// Summarize appends a sentence to the summary, in the manner of fmt.Printf.
func (d *Document) Summarize(format string, args ...any) {
	d.Summary = append(d.Summary, fmt.Sprintf(format, args...))
}

// Note appends a note, in the manner of fmt.Printf.
func (d *Document) Note(format string, args ...any) {
	d.Notes = append(d.Notes, fmt.Sprintf(format, args...))
}

// Warn appends a caveat, in the manner of fmt.Printf.
func (d *Document) Warn(harm Harm, format string, args ...any) {
	d.Caveats = append(d.Caveats, Caveat{harm, fmt.Sprintf(format, args...)})
}

// Explain appends a detail, in the manner of fmt.Printf.
func (d *Document) Explain(format string, args ...any) {
	d.Details = append(d.Details, fmt.Sprintf(format, args...))
}

// Table appends an empty table and returns it. A table without rows is not written.
func (d *Document) Table(title string) *Table {
	t := &Table{Title: title}
	d.Tables = append(d.Tables, t)
	return t
}

// VerboseTable is like [Document.Table], but only verbose output shows the table.
func (d *Document) VerboseTable(title string) *Table {
	t := d.Table(title)
	t.Verbose = true
	return t
}

// A Format names an encoder.
type Format string

// The output formats.
const (
	Text     Format = "text"     // for a terminal of 100 columns
	Markdown Format = "markdown" // GitHub Flavored Markdown
	HTML     Format = "html"     // one page with charts; package html writes it, and [Encode] does not
	CSV      Format = "csv"      // RFC 4180, with unrounded numbers
	JSON     Format = "json"     // the complete result, with a schema version
	Bench    Format = "bench"    // Go benchmark format, for benchstat
	JUnit    Format = "junit"    // JUnit XML, for CI servers
	GitHub   Format = "github"   // GitHub Actions annotations

	Prometheus Format = "prometheus" // the text exposition format; package prometheus writes it, and [Encode] does not

	// These hold one chart. Package figures writes them, and [Encode] does not.
	SVG Format = "svg"
	PNG Format = "png"
	PDF Format = "pdf"
)

var encoders = map[Format]func(io.Writer, *Document) error{
	Text:     encodeText,
	Markdown: encodeMarkdown,
	CSV:      encodeCSV,
	JSON:     encodeJSON,
	Bench:    encodeBench,
	JUnit:    encodeJUnit,
	GitHub:   encodeGitHub,
}

// Encode writes d in format f. It returns an error if the format is unknown, if d has no data for
// the format, or if a row source or w fails.
func Encode(w io.Writer, f Format, d *Document) error {
	encode, ok := encoders[f]
	if !ok {
		return fmt.Errorf("unknown format %q", f)
	}
	// The buffer keeps its first error for Flush, so encoders need not check every write.
	b := bufio.NewWriterSize(w, 64<<10)
	if err := encode(b, d); err != nil {
		return err
	}
	return b.Flush()
}
