package document

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// EscapeText makes s safe to print on a terminal. It escapes control characters, invisible
// characters, invalid UTF-8, and leading or trailing spaces. Single bytes are written as \x1b, and
// other characters as \u202e or \U000e0041.
//
// Different strings always give different results. To ensure this, a backslash is doubled where it
// could be mistaken for an escape: C:\data is unchanged, but C:\x41 becomes C:\\x41.
func EscapeText(s string) string { return escape(s, false) }

// EscapeControls escapes only what can control a terminal, in the notation of [EscapeText]:
// control characters other than TAB and LF, and bidirectional controls. It does not change
// text that is escaped already.
func EscapeControls(s string) string {
	var b strings.Builder
	copied := 0
	for i := 0; i < len(s); {
		r, size := utf8.DecodeRuneInString(s[i:])
		if size == 1 {
			r = rune(s[i]) // a byte that is not UTF-8 may be an 8-bit control
		}
		if unicode.IsControl(r) && r != '\t' && r != '\n' || size > 1 && unicode.Is(unicode.Bidi_Control, r) {
			b.WriteString(s[copied:i] + EscapeText(s[i:i+size]))
			copied = i + size
		}
		i += size
	}
	return b.String() + s[copied:]
}

// escape implements EscapeText. If collapse is set, it also escapes repeated spaces, which a
// Markdown renderer would merge.
func escape(s string, collapse bool) string {
	plain := true
	for i := 0; i < len(s) && plain; i++ {
		c := s[i]
		plain = c > ' ' && c < 0x7f && c != '\\' ||
			c == ' ' && i > 0 && i < len(s)-1 && s[i-1] != ' '
	}
	if plain {
		return s
	}

	hidden := func(i int) bool {
		if s[i] == ' ' {
			return i == 0 || i == len(s)-1 || collapse && s[i-1] == ' '
		}
		r, size := utf8.DecodeRuneInString(s[i:])
		return r == utf8.RuneError && size == 1 || !visible(r)
	}
	var b strings.Builder
	b.Grow(len(s) + 16)
	for i := 0; i < len(s); {
		r, size := utf8.DecodeRuneInString(s[i:])
		rest := s[i+size:]
		switch {
		case hidden(i) && size == 1:
			fmt.Fprintf(&b, `\x%02x`, s[i])
		case hidden(i) && r < 0x10000: // \x85 would mean the byte, not U+0085
			fmt.Fprintf(&b, `\u%04x`, r)
		case hidden(i):
			fmt.Fprintf(&b, `\U%08x`, r)
		case r == '\\' && rest != "" && (rest[0] == '\\' || hidden(i+1) || looksEscaped(rest)):
			b.WriteString(`\\`)
		default:
			b.WriteString(s[i : i+size])
		}
		i += size
	}
	return b.String()
}

func visible(r rune) bool {
	// IsPrint leaves out controls, format characters (bidi, zero width, tags),
	// spaces other than U+0020, private use and unassigned code points.
	return strconv.IsPrint(r) &&
		!unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r) &&
		!unicode.Is(unicode.Variation_Selector, r)
}

// looksEscaped reports whether the text after a backslash would be read as the rest of an escape.
var looksEscaped = regexp.MustCompile(`^(x[[:xdigit:]]{2}|u[[:xdigit:]]{4}|U[[:xdigit:]]{8})`).MatchString
