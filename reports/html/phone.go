package html

import (
	"strings"
	"unicode/utf8"
)

// fitsPhone reports whether the columns of a table can stand side by side on a phone, if its texts wrap at every space.
// Otherwise page.css gives each row a block of its own there. The widths are those of page.css, in CSS pixels.
func (t table) fitsPhone() bool {
	// A character is a little wider than a digit, because a table that is stacked needlessly can still be read whole.
	const screen, character, padding, sortMark, long = 358, 7.3, 13, 10, 8 * 13
	longestWord := func(text string) (width float64) {
		for word := range strings.FieldsSeq(text) {
			width = max(width, character*float64(utf8.RuneCountInString(word)))
		}
		return width
	}
	total := 0.0
	for i, column := range t.Columns {
		width := longestWord(column.Name) + sortMark
		for _, group := range t.Groups {
			for _, row := range group.Rows {
				switch c := row[i]; {
				case c.Numeric:
					width = max(width, character*float64(utf8.RuneCountInString(c.Text)), longestWord(c.Gloss))
				case c.Long(): // It can break anywhere.
					width = max(width, long)
				default:
					width = max(width, longestWord(c.Text), longestWord(c.Gloss))
				}
			}
		}
		total += width + padding
	}
	return total <= screen
}
