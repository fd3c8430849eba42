// Package hint fits the advice in errors and findings to the running command. Commands share readers, stores and
// findings, which offer every remedy that they know. A [Fitter] leaves out those that need a flag of another command.
package hint

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports"
)

// A Command is a command with its subcommands.
type Command struct {
	Names       []string // the name and its aliases
	Flags       []string // without dashes
	Subcommands []*Command
}

// Find returns the deepest subcommand that words start with, or nil if they name none.
func (c *Command) Find(words []string) *Command {
	for _, sub := range c.Subcommands {
		if len(words) > 0 && slices.Contains(sub.Names, words[0]) {
			return cmp.Or(sub.Find(words[1:]), sub)
		}
	}
	return nil
}

func hasFlag(c *Command, flag string) bool {
	return flag == "--help" || slices.Contains(c.Flags, flag[2:])
}

// A Fitter fits hints to the running command.
type Fitter struct {
	Root, Running *Command
}

var (
	// hintToken matches quoted data, the start of a command line, a flag, or the end of a clause.
	hintToken = regexp.MustCompile(`"?\bkeyspread( [a-z]+)+|"(\\.|[^"\\\n])*"(\B|$)|` +
		`\b(kafka-[a-z-]+|kcat|rpk|git|helm|terraform|spark-submit)\b|\B--[a-z][a-z0-9-]*|[.,;:]\s`)
	sentenceEnd = regexp.MustCompile(`[^ ]\. [A-Z]`)
)

// Missing returns the flags in a text that their command lacks. A flag belongs to the command line in its clause, as in
// "run keyspread plan --rate 1/s", and otherwise to h.Running. The flags of other tools are not checked.
func (h Fitter) Missing(text string) (flags []string) {
	if !strings.Contains(text, "--") { // Most texts name no flag, and the pattern is slow.
		return nil
	}
	owner := h.Running
	for _, token := range hintToken.FindAllString(text, -1) {
		words := strings.Fields(strings.TrimPrefix(token, `"`))
		switch {
		case strings.HasPrefix(token, "--"):
			if owner != nil && !hasFlag(owner, token) {
				flags = append(flags, token)
			}
		case words[0] == "keyspread":
			owner = cmp.Or(h.Root.Find(words[1:]), h.Running)
		case token[0] == '"':
		case strings.ContainsAny(token, ".,;:"):
			owner = h.Running
		default:
			owner = nil
		}
	}
	return flags
}

// fits reports whether the user can follow a hint. A word that no command has as a flag is data, such as a key.
func (h Fitter) fits(hint string) bool {
	return !slices.ContainsFunc(h.Missing(hint), func(flag string) bool { return anyHasFlag(h.Root, flag) })
}

func anyHasFlag(c *Command, flag string) bool {
	return hasFlag(c, flag) || slices.ContainsFunc(c.Subcommands, func(sub *Command) bool { return anyHasFlag(sub, flag) })
}

// Alternatives keeps those parts of "A, or B, or C" that fit. It returns "" if none does.
func (h Fitter) Alternatives(hint string) string {
	const or = ", or "
	return strings.Join(slices.DeleteFunc(strings.Split(hint, or), func(part string) bool { return !h.fits(part) }), or)
}

// FitError fits the text of an error, and keeps its exit code.
func (h Fitter) FitError(err error) error {
	if err == nil || h.fits(err.Error()) {
		return err
	}
	return exit.With(errors.New(h.fitMessage(err.Error())), exit.Code(err))
}

// fitMessage fits the fixes in lines of the form "problem; fix; fix".
func (h Fitter) fitMessage(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		clauses := strings.Split(line, "; ")
		lines[i] = clauses[0]
		for _, fix := range clauses[1:] {
			if fix = h.Alternatives(fix); fix != "" {
				lines[i] += "; " + fix
			}
		}
	}
	return strings.Join(lines, "\n")
}

// Finding fits the sentences of a finding. The first sentence states the risk, and always stays.
func (h Fitter) Finding(text string) string {
	if h.fits(text) {
		return text
	}
	marked := sentenceEnd.ReplaceAllStringFunc(text, func(end string) string { return strings.Replace(end, ". ", "\x00", 1) })
	sentences := strings.Split(strings.TrimSuffix(marked, "."), "\x00")
	text = sentences[0] + "."
	for _, sentence := range sentences[1:] {
		if sentence = h.Alternatives(sentence); sentence != "" {
			text += " " + strings.ToUpper(sentence[:1]) + sentence[1:] + "."
		}
	}
	return text
}

// Document fits the findings of a document, including those that are listed as checks.
func (h Fitter) Document(d *reports.Document) {
	for i, f := range d.Findings {
		d.Findings[i].Text = h.Finding(f.Text)
	}
	for i, c := range d.Checks {
		if c.Status == reports.Warning || c.Status == reports.Skipped {
			d.Checks[i].Message = h.Finding(c.Message)
		}
	}
	for _, section := range d.Sections {
		h.Document(section)
	}
}
