package config

import (
	"bytes"
	"regexp"
	"strings"
	"unicode/utf8"
)

// This file undoes what word processors, wikis and chat programs do to YAML that is pasted through them. Text in straight
// quotes stays as it is, so a key can still hold any character.

const noBreakSpaces = "\u00a0\u2007\u202f"

// keptOrSpace matches text in quotes, a non-breaking space inside a name, or else such a space alone.
var keptOrSpace = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"|\B'[^'\n]*'|\pL(?:[` + noBreakSpaces + `][\pL\pN]+)+|[` + noBreakSpaces + `]`)

// withPlainSpaces replaces non-breaking spaces. YAML takes them for letters, so they would move a field out of its section.
func withPlainSpaces(text []byte) []byte {
	if !bytes.ContainsAny(text, noBreakSpaces) {
		return text
	}
	return keptOrSpace.ReplaceAllFunc(text, func(match []byte) []byte {
		if utf8.RuneCount(match) == 1 {
			return []byte(" ")
		}
		return match
	})
}

const curlyQuotes = "“”„‘’‚"

var inCurlyQuotes = regexp.MustCompile(`^(?:[“”„]([^“”„]*)[“”]|[‘’‚]([^‘’‚]*)[‘’])$`)

// uncurled returns an unquoted value without the curly quotes around it. It fails if such a quote only opens the value, because
// a comma or a colon within the quotes has then divided it.
func (d *Document) uncurled(at *Node, text string) (string, error) {
	first, size := utf8.DecodeRuneInString(text)
	if !strings.ContainsRune(curlyQuotes, first) {
		return text, nil
	}
	if m := inCurlyQuotes.FindStringSubmatch(text); m != nil {
		return m[1] + m[2], nil
	}
	if !strings.ContainsAny(text[size:], curlyQuotes) {
		return "", d.errorAtNode(at, "", Quote(text)+" starts with a curly quote, which is a letter to YAML", `use straight quotes (")`)
	}
	return text, nil
}
