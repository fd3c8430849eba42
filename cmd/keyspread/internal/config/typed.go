package config

import (
	"bytes"
	"regexp"
	"strings"
	"unicode/utf8"
)

// This file undoes what word processors, wikis and chat programs do to YAML that is pasted through them. Text in straight
// quotes stays as it is, so a key can still hold any character.

const (
	noBreakSpaces   = "\u00a0\u2007\u202f"
	zeroWidthSpaces = "\u200b\u2060\ufeff" // The last is also left between files that cat has joined.
)

// keptOrSpace matches text in quotes, a non-breaking space inside a name, or else one special space.
var keptOrSpace = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"|\B'[^'\n]*'|\pL(?:[` + noBreakSpaces + `][\pL\pN]+)+|[` + noBreakSpaces + zeroWidthSpaces + `]`)

// withPlainSpaces replaces non-breaking spaces, and removes those without a width. YAML takes both for letters, so they would
// move a field out of its section, or make another key of a name.
func withPlainSpaces(text []byte) []byte {
	if !bytes.ContainsAny(text, noBreakSpaces+zeroWidthSpaces) {
		return text
	}
	return keptOrSpace.ReplaceAllFunc(text, func(match []byte) []byte {
		switch {
		case utf8.RuneCount(match) > 1:
			return match
		case bytes.ContainsAny(match, zeroWidthSpaces):
			return nil
		}
		return []byte(" ")
	})
}

// slips are lines on which the parser fails with a message that does not name the cause.
var slips = []struct {
	line         *regexp.Regexp
	problem, fix string
}{
	{regexp.MustCompile("^\\s*```"), "the line is Markdown", "remove the lines with ```"},
	{regexp.MustCompile(`^\s*[–—•]\s`), "the item starts with a long dash or a bullet", "start it with a hyphen (-)"},
	{regexp.MustCompile(`^[\s-]*\pL[\w.-]*:[^\s:][^:]*$`), "no space follows the colon", "add one"},
}

// slipAt returns the error for a line with one of the slips, or nil.
func (d *Document) slipAt(at *Node) *Error {
	lines := bytes.Split(d.text, []byte("\n"))
	for _, slip := range slips {
		if at.Line >= 1 && at.Line <= len(lines) && slip.line.Match(lines[at.Line-1]) {
			return d.errorAtNode(at, "", "invalid YAML: "+slip.problem, slip.fix)
		}
	}
	return nil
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

// respelled returns the one of names that differs from a value only in its letter case, or else the value. The names of
// fields must be exact, because paths and the published schema refer to them.
func respelled(value string, names []string) string {
	for _, name := range names {
		if strings.EqualFold(name, value) {
			return name
		}
	}
	return value
}
