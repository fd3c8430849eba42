package words

import (
	"strconv"
	"strings"
)

// Printable replaces each control or invisible character with a middle dot, so that input which an error repeats can
// neither break the line nor manipulate the terminal.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		if strconv.IsPrint(r) {
			return r
		}
		return '·'
	}, text)
}
