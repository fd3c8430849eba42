package config

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/xrash/smetrics"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// An Error describes invalid input, its position and a fix.
type Error struct {
	Name    string // the file, or the flag that set the value
	Line    int    // 1-based; 0 for the whole file
	Column  int    // 1-based, in characters; 0 for the whole line
	Field   string // path of the field; may be empty
	Problem string
	Fix     string // suggested correction; may be empty
	Excerpt string // surrounding source lines; may be empty
	Err     error  // underlying cause, such as an unreadable input file; may be nil
}

// Error returns a line in this form, followed by the excerpt:
//
//	orders.yaml:4:15: maxImbalance: 0.5 must be at least 1; use a value such as 1.5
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
		b.WriteString(" " + words.Printable(truncate(e.Field, excerptRunes)) + ":")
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

// Errors is a list of independent errors in one file.
type Errors []*Error

const maxErrors = 10

// Add appends an [*Error] or [Errors]. It ignores nil and other error types.
func (e *Errors) Add(err error) {
	if several, ok := errors.AsType[Errors](err); ok {
		*e = append(*e, several...)
	} else if one, ok := errors.AsType[*Error](err); ok {
		*e = append(*e, one)
	}
}

// isFull reports whether further errors would not be shown. Each takes a pass over the file for its excerpt.
func (e Errors) isFull() bool { return len(e) >= maxErrors }

// Err returns nil, the single error, or a list of at most ten errors.
func (e Errors) Err() error {
	switch len(e) {
	case 0:
		return nil
	case 1:
		return e[0]
	}
	return e[:min(len(e), maxErrors)]
}

func (e Errors) Error() string { return errors.Join(e.Unwrap()...).Error() }

// Unwrap lets errors.As find the first [*Error].
func (e Errors) Unwrap() (list []error) {
	for _, one := range e {
		list = append(list, one)
	}
	return list
}

func (e *Error) Unwrap() error { return e.Err }

// Maximum lengths of the source lines and values that an error quotes.
const (
	excerptRunes = 100
	quotedRunes  = 60
)

// excerpt returns a source line with context, and a caret under the column unless it is 0.
func excerpt(file []byte, line, column int) string {
	lines := bytes.Split(file, []byte("\n"))
	if line < 1 || line > len(lines) {
		return ""
	}
	var b strings.Builder
	for n := max(1, line-2); n <= min(len(lines), line+1); n++ {
		text := words.Printable(strings.TrimRight(string(lines[n-1]), " \r"))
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

// Quote quotes a value for an error message and truncates it to 60 characters.
func Quote(text string) string { return strconv.Quote(truncate(text, quotedRunes)) }

func truncate(text string, runes int) string {
	if start := fmt.Sprintf("%.*s", runes, text); start != text {
		return start + "…"
	}
	return text
}

// IsTypo reports whether input is within two edits of name, ignoring case, hyphens and
// underscores.
func IsTypo(input, name string) bool {
	return len(input) <= len(name)+2 &&
		smetrics.WagnerFischer(foldName(input), foldName(name), 1, 1, 1) <= min(2, len(name)/3)
}

// Closest returns the name that is most like input, and reports whether that name is close enough to suggest.
func Closest(input string, names []string) (string, bool) {
	best, distance := "", math.MaxInt
	input = foldName(input)
	input = input[:min(len(input), 64)] // Bound the cost of the edit distance.
	for _, name := range names {
		if edits := smetrics.WagnerFischer(input, foldName(name), 1, 1, 1); edits < distance {
			best, distance = name, edits
		}
	}
	return best, distance <= max(3, len(input), len(best))/3
}

// SuggestOr returns "did you mean …?" for a close match among names, and otherwise the fallback.
func SuggestOr(input string, names []string, fallback string) string {
	if name, ok := Closest(input, names); ok {
		return "did you mean " + name + "?"
	}
	return fallback
}

// Suggest is like [SuggestOr], with the list of the valid names as the fallback.
func Suggest(input string, names []string) string {
	if len(names) == 0 {
		return "remove it"
	}
	return SuggestOr(input, names, "choose from "+strings.Join(names, ", "))
}

func foldName(s string) string {
	return strings.ToLower(strings.NewReplacer("-", "", "_", "").Replace(s))
}
