package words

import (
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

var plainWord = regexp.MustCompile(`^[\w=,.:/+@%-]+$`)

// ShellQuote quotes a word for a POSIX shell if necessary. The result is printable: a column name that contains a line
// break becomes $'Total\nlogins', which bash and zsh read back.
func ShellQuote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	if isPrintable(word) {
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	// A word can come from a file, and a terminal would obey its escape sequences. Between $' and ', a shell knows the
	// same escapes as Go.
	quoted := strconv.Quote(word)
	escaped := quoted[1 : len(quoted)-1]
	return "$'" + strings.ReplaceAll(escaped, "'", `\'`) + "'"
}

func isPrintable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) })
}
