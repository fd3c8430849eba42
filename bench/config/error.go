package config

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/xrash/smetrics"
)

// An Error says what is wrong with a file, where, and what to do about it.
type Error struct {
	Name    string // of the file, or of the flag that set the value, as messages show it
	Line    int    // from 1; 0 if the whole is meant
	Column  int    // in characters, from 1; 0 if the whole line is meant
	Field   string // the field that is meant; may be empty
	Problem string // what is wrong
	Fix     string // what to write instead; may be empty
	Excerpt string // the line with its neighbours and a mark below it; may be empty
	Err     error  // why something that the value names cannot be used, such as a file; else nil
}

// Error returns one line, such as
//
//	orders.yaml:4:15: maxImbalance: 0.5 is below 1; write 1 or more, as in 1.5
//
// and below it the excerpt, if there is one.
func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString(e.Name + ":")
	if e.Line > 0 {
		fmt.Fprintf(&b, "%d:", e.Line)
		if e.Column > 0 {
			fmt.Fprintf(&b, "%d:", e.Column)
		}
	}
	if e.Field != "" {
		b.WriteString(" " + printable(truncate(e.Field, excerptRunes)) + ":")
	}
	b.WriteString(" " + e.Problem)
	if e.Fix != "" {
		b.WriteString("; " + e.Fix)
	}
	if e.Excerpt != "" {
		b.WriteString("\n" + e.Excerpt)
	}
	return b.String()
}

// Errors are mistakes in one file that have nothing to do with each other.
type Errors []*Error

// maxErrors is how many mistakes are told at once.
const maxErrors = 10

// Add adds an error of this package, or several of them.
func (e *Errors) Add(err error) {
	if several := (Errors)(nil); errors.As(err, &several) {
		*e = append(*e, several...)
	} else if one := (*Error)(nil); errors.As(err, &one) {
		*e = append(*e, one)
	}
}

// Err returns nil, the only one, or the first ones of several.
func (e Errors) Err() error {
	switch len(e) {
	case 0:
		return nil
	case 1:
		return e[0]
	}
	return e[:min(len(e), maxErrors)]
}

// Error returns one after the other.
func (e Errors) Error() string {
	var texts []string
	for _, one := range e {
		texts = append(texts, one.Error())
	}
	return strings.Join(texts, "\n")
}

// Unwrap lets errors.As find the first.
func (e Errors) Unwrap() (list []error) {
	for _, one := range e {
		list = append(list, one)
	}
	return list
}

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

// A Problem is what types return that read a value: it has no place yet.
type Problem struct {
	Text string // what is wrong
	Fix  string // what to write instead; may be empty
}

func (p *Problem) Error() string {
	if p.Fix == "" {
		return p.Text
	}
	return p.Text + "; " + p.Fix
}

// Problemf returns a Problem.
func Problemf(fix, text string, values ...any) *Problem {
	return &Problem{fmt.Sprintf(text, values...), fix}
}

// Lengths of what a message repeats of a file.
const (
	excerptRunes = 100
	quotedRunes  = 60
)

// excerpt returns a line with up to two before and one behind it, and a mark below
// the column unless that is 0.
func excerpt(file []byte, line, column int) string {
	lines := bytes.Split(file, []byte("\n"))
	if line < 1 || line > len(lines) {
		return ""
	}
	var b strings.Builder
	for n := max(1, line-2); n <= min(len(lines), line+1); n++ {
		text := printable(strings.TrimRight(string(lines[n-1]), " \r"))
		if n > line && text == "" {
			break
		}
		mark := ' '
		if n == line {
			mark = '>'
		}
		fmt.Fprintf(&b, "%c %3d | %s\n", mark, n, truncate(text, excerptRunes))
		if n == line && column > 0 && column <= excerptRunes {
			b.WriteString(strings.Repeat(" ", len("> 123 | ")+column-1) + "^\n")
		}
	}
	return strings.TrimRight(b.String(), "\n")
}

// Quote returns a text for a message: in quotes, cut off after 60 characters.
func Quote(text string) string { return strconv.Quote(truncate(text, quotedRunes)) }

// printable replaces what could drive a terminal or hide in it.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if strconv.IsPrint(r) {
			return r
		}
		return '·'
	}, text)
}

func truncate(text string, runes int) string {
	for at := range text {
		if runes--; runes < 0 {
			return text[:at] + "…"
		}
	}
	return text
}

// IsTypo reports whether one text is probably another one with a slip in it: up to
// two letters, or the case or hyphens.
func IsTypo(input, name string) bool {
	return len(input) <= len(name)+2 && smetrics.WagnerFischer(foldName(input), foldName(name), 1, 1, 1) <= min(2, len(name)/3)
}

// Suggest says which of some names was probably meant, or lists them all.
func Suggest(input string, names []string) string {
	best, distance := "", math.MaxInt
	input = foldName(input)
	input = input[:min(len(input), 64)] // no name is longer, and the comparison takes time
	for _, name := range names {
		if edits := smetrics.WagnerFischer(input, foldName(name), 1, 1, 1); edits < distance {
			best, distance = name, edits
		}
	}
	if distance <= max(3, len(input), len(best))/3 {
		return "did you mean " + best + "?"
	}
	if len(names) == 0 {
		return "there are none"
	}
	return "there are " + strings.Join(names, ", ")
}

func foldName(s string) string {
	return strings.ToLower(strings.NewReplacer("-", "", "_", "").Replace(s))
}
