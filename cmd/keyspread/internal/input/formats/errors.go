package formats

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// A ReadError describes invalid input, with its position and a suggested fix.
type ReadError struct {
	Name    string // display name of the input
	Line    int    // from 1; 0 if the error concerns the whole input
	Column  int    // in bytes, from 1; 0 if the error concerns the whole line
	Field   string // such as key, count or header; may be empty
	Text    string // the offending text, quoted, escaped and shortened; may be empty
	Problem string
	Fix     string
	Likely  string // if the selected key column does not exist, the one that was probably meant
	Err     error  // underlying error, if any

	format      Format // of the input, if it was recognised
	extraFields bool   // the row is too wide, as it is with 20,000 outside quotes
	records     int64  // the count of the bad row, or 0 if it is unknown
	fatal       bool   // Options.SkipBad does not apply
	skippable   int    // the number of bad lines in the input if it is safe to skip them, or else 0
}

// Error returns one line in the form name:line:column: field "text": problem; fix.
func (e *ReadError) Error() string {
	// The problem may be the message of a parser library, which repeats bytes of the input as they are.
	problem := words.Printable(e.Problem)
	var b strings.Builder
	if e.Line == 0 && e.Field == timeColumn { // The problem is a whole sentence about that column.
		fmt.Fprintf(&b, "%s: %s", e.Name, problem)
	} else if e.Line == 0 {
		fmt.Fprintf(&b, "%s in %s", problem, e.Name)
	} else {
		fmt.Fprintf(&b, "%s:%d:", e.Name, e.Line)
		if e.Column > 0 {
			fmt.Fprintf(&b, "%d:", e.Column)
		}
		if label := strings.TrimSpace(e.Field + " " + e.Text); label != "" {
			fmt.Fprintf(&b, " %s:", label)
		}
		fmt.Fprintf(&b, " %s", problem)
	}
	var fixes []string
	if e.Fix != "" {
		fixes = append(fixes, e.Fix)
	}
	if e.skippable > 0 {
		fixes = append(fixes, fmt.Sprintf("skip bad lines with --skip-bad %d", e.skippable))
	}
	if len(fixes) > 0 {
		fmt.Fprintf(&b, "; %s", strings.Join(fixes, ", or "))
	}
	return b.String()
}

// Unwrap returns the underlying error.
func (e *ReadError) Unwrap() error { return e.Err }

// shownRunes is the maximum length of input text in a message. It shows a whole UUID, but keeps a record of a megabyte
// from flooding the terminal.
const shownRunes = 60

// quote shortens, escapes and quotes untrusted text for a message.
//
// A key can hold any bytes, including escape sequences that a terminal would obey.
func quote[T string | []byte](text T) string {
	shown := fmt.Sprintf("%.*s", shownRunes, text)
	if len(shown) < len(text) {
		shown += "…"
	}
	return strconv.Quote(shown)
}

func displayName(name string) string {
	if name == "-" || name == "" {
		return "standard input"
	}
	return name
}

var newlineByte = []byte{'\n'}

// position converts an offset to a line, counting from 0, and a column, counting from 1.
func position(record []byte, at int) (line, column int) {
	before := record[:at]
	return bytes.Count(before, newlineByte), at - bytes.LastIndexByte(before, '\n')
}

// at sets the column to the position of part in line. It returns nil if e is nil.
func (e *ReadError) at(line, part []byte) *ReadError {
	if e != nil {
		e.Column = offset(line, part) + 1
	}
	return e
}

// onLine sets the name of the input and the line. It returns nil if e is nil.
func (e *ReadError) onLine(name string, line int) *ReadError {
	if e != nil {
		e.Name, e.Line = name, line
	}
	return e
}

// escaped is like quote without the quotation marks.
func escaped(text string) string {
	q := quote(text)
	return q[1 : len(q)-1]
}
