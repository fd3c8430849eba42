package words

import (
	"regexp"
	"strconv"
	"strings"
)

var plainWord = regexp.MustCompile(`^[\w=,.:/+@%-]+$`)

// ShellQuote quotes a word for a POSIX shell if necessary. The result is printable: a column name that contains a line
// break becomes $'Total\nlogins', which bash and zsh read back.
func ShellQuote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	if Printable(word) == word {
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	// A word can come from a file, and a terminal would obey its escape sequences. Each byte is escaped by itself, as
	// in \xc2\xa0, because bash understands \u00a0 only in a UTF-8 locale.
	var escaped strings.Builder
	for i := range len(word) {
		quoted := strconv.Quote(word[i : i+1])
		escaped.WriteString(quoted[1 : len(quoted)-1])
	}
	return "$'" + strings.ReplaceAll(escaped.String(), "'", `\'`) + "'"
}
