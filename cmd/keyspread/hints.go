package main

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/reports"
)

// A hinter fits hints to one command. Commands share readers, stores and findings, which offer every remedy that they
// know, and the hinter leaves out those that need a flag of another command.
type hinter struct {
	root, command *cli.Command
}

func (r *runner) hinter() hinter {
	return hinter{&cli.Command{Subcommands: r.cli.App.Commands}, r.cli.Command}
}

var (
	// hintToken matches quoted data, the start of a command line, a flag, or the end of a clause.
	hintToken = regexp.MustCompile(`"?\bkeyspread( [a-z]+)+|"(\\.|[^"\\\n])*"(\B|$)|` +
		`\b(kafka-[a-z-]+|kcat|rpk|git|helm|terraform|spark-submit)\b|\B--[a-z][a-z0-9-]*|[.,;:]\s`)
	sentenceEnd = regexp.MustCompile(`[^ ]\. [A-Z]`)
)

// missing returns the flags in a text that their command lacks. A flag belongs to the command line in its clause, as in
// "run keyspread plan --rate 1/s", and otherwise to h.command. The flags of other tools are not checked.
func (h hinter) missing(text string) (flags []string) {
	owner := h.command
	for _, token := range hintToken.FindAllString(text, -1) {
		words := strings.Fields(strings.TrimPrefix(token, `"`))
		switch {
		case strings.HasPrefix(token, "--"):
			if owner != nil && !hasFlag(owner, token) {
				flags = append(flags, token)
			}
		case words[0] == "keyspread":
			owner = h.find(words[1:])
		case token[0] == '"':
		case strings.ContainsAny(token, ".,;:"):
			owner = h.command
		default:
			owner = nil
		}
	}
	return flags
}

// find returns the command that words start with, or h.command if they name none.
func (h hinter) find(words []string) *cli.Command {
	c := h.root
	for len(words) > 0 && c.Command(words[0]) != nil {
		c, words = c.Command(words[0]), words[1:]
	}
	if c == h.root {
		return h.command
	}
	return c
}

func hasFlag(c *cli.Command, flag string) bool {
	return isHelp(flag) || slices.ContainsFunc(c.Flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), flag[2:]) })
}

// fits reports whether the user can follow a hint. A word that no command has as a flag is data, such as a key.
func (h hinter) fits(hint string) bool {
	return !slices.ContainsFunc(h.missing(hint), func(flag string) bool { return anyHasFlag(h.root, flag) })
}

func anyHasFlag(c *cli.Command, flag string) bool {
	return hasFlag(c, flag) || slices.ContainsFunc(c.Subcommands, func(sub *cli.Command) bool { return anyHasFlag(sub, flag) })
}

// fitAlternatives keeps those parts of "A, or B, or C" that fit. It returns "" if none does.
func (h hinter) fitAlternatives(hint string) string {
	const or = ", or "
	return strings.Join(slices.DeleteFunc(strings.Split(hint, or), func(part string) bool { return !h.fits(part) }), or)
}

// fitError fits the text of an error, and keeps its exit code.
func (h hinter) fitError(err error) error {
	if err == nil || h.fits(err.Error()) {
		return err
	}
	return exitError{errors.New(h.fitMessage(err.Error())), exitCode(err)}
}

// fitMessage fits the fixes in lines of the form "problem; fix; fix".
func (h hinter) fitMessage(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		clauses := strings.Split(line, "; ")
		lines[i] = clauses[0]
		for _, fix := range clauses[1:] {
			if fix = h.fitAlternatives(fix); fix != "" {
				lines[i] += "; " + fix
			}
		}
	}
	return strings.Join(lines, "\n")
}

// fitFinding fits the sentences of a finding. The first sentence states the risk, and always stays.
func (h hinter) fitFinding(text string) string {
	if h.fits(text) {
		return text
	}
	marked := sentenceEnd.ReplaceAllStringFunc(text, func(end string) string { return strings.Replace(end, ". ", "\x00", 1) })
	sentences := strings.Split(strings.TrimSuffix(marked, "."), "\x00")
	text = sentences[0] + "."
	for _, sentence := range sentences[1:] {
		if sentence = h.fitAlternatives(sentence); sentence != "" {
			text += " " + strings.ToUpper(sentence[:1]) + sentence[1:] + "."
		}
	}
	return text
}

// fitDocument fits the findings of a document, including those that are listed as checks.
func (h hinter) fitDocument(d *reports.Document) {
	for i, f := range d.Findings {
		d.Findings[i].Text = h.fitFinding(f.Text)
	}
	for i, c := range d.Checks {
		if c.Status == reports.Warning || c.Status == reports.Skipped {
			d.Checks[i].Message = h.fitFinding(c.Message)
		}
	}
	for _, section := range d.Sections {
		h.fitDocument(section)
	}
}
