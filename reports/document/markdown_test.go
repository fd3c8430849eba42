package document

import (
	"bytes"
	"html"
	"regexp"
	"strings"
	"testing"
)

func TestEscapeMarkdown(t *testing.T) {
	for _, c := range []struct{ in, want string }{
		{"user-8831", "user-8831"},
		{"a|b", `a\|b`},
		{`a\|b`, `a\\\|b`},
		{"`*_~$#[]", "\\`\\*\\_\\~\\$\\#\\[\\]"},
		{"<script>&amp;", "&lt;script&gt;&amp;amp;"},
		{"a\nb", `a\\x0ab`},
		{"a  b", `a \\x20b`},
		{"http://x", `http\://x`},
		{"WWW.x", `WWW\.x`},
		{"@octocat", "`@`octocat"},
		{"(@octocat)", "(`@`octocat)"},
		{"bob@example.com", "bob@example.com"},
		{"a @ b", "a @ b"},
		{"-12.5", "-12.5"},
	} {
		if got := escapeMarkdown(c.in); got != c.want {
			t.Errorf("escapeMarkdown(%q) = %s, want %s", c.in, got, c.want)
		}
	}
}

// A note is a list item, so its text must not start another block.
func TestMarkdownNotes(t *testing.T) {
	for in, want := range map[string]string{
		"- a": `\- a`, "+ a": `\+ a`, "12. a": `12\. a`, "1) a": `1\) a`, "=== ": `\===\\x20`, "# a": `\# a`, "> a": "&gt; a", "a": "a",
	} {
		var b bytes.Buffer
		if err := Encode(&b, Markdown, &Document{Notes: []string{in}}); err != nil {
			t.Fatal(err)
		}
		if got := b.String(); got != "- "+want+"\n" {
			t.Errorf("note %q is %q, want %q", in, got, "- "+want+"\n")
		}
	}
}

func FuzzEscapeMarkdown(f *testing.F) {
	for _, s := range []string{"", "a|b", `a\|b`, `\`, "|", "<b>", "`|`", "@a", "a\n|b", "\u202e|", `\\|`, "&lt;", "www.@x", "`@@N"} {
		f.Add(s, "tenant")
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		if a == b {
			b += "x" // Column names must differ.
		}
		var d Document
		d.Table("").Add(Cell{Column: a, Value: a}, Cell{Column: a + b + "n", Value: "1"}, Cell{Column: b, Value: b})
		var out bytes.Buffer
		if err := Encode(&out, Markdown, &d); err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
		if len(lines) != 3 {
			t.Fatalf("%+q and %+q make %d lines, want header, rule and row:\n%s", a, b, len(lines), out.String())
		}
		for _, line := range []string{lines[0], lines[2]} {
			cells := cellsOf(line)
			if len(cells) != 3 {
				t.Fatalf("%+q and %+q make %d cells, want 3: %s", a, b, len(cells), line)
			}
			if strings.ContainsAny(line, "<>") {
				t.Errorf("HTML in %s", line)
			}
			for i, s := range map[int]string{0: a, 2: b} {
				if got := unescape(rendered(cells[i])); got != s {
					t.Errorf("%+q is written as %s, which reads as %+q", s, cells[i], got)
				}
			}
		}
	})
}

// cellsOf splits a table row at unescaped pipes, as GitHub does. See
// https://github.github.com/gfm/#tables-extension- and ext_scanners.re in cmark-gfm.
func cellsOf(line string) []string {
	line = strings.TrimSuffix(strings.TrimPrefix(line, "|"), "|")
	var cells []string
	var cell strings.Builder
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\' && i+1 < len(line):
			i++
			if line[i] != '|' { // An escaped pipe loses its backslash at this stage.
				cell.WriteByte(c)
			}
			cell.WriteByte(line[i])
		case c == '|':
			cells = append(cells, strings.Trim(cell.String(), " "))
			cell.Reset()
		default:
			cell.WriteByte(c)
		}
	}
	return append(cells, strings.Trim(cell.String(), " "))
}

// rendered returns the text that GitHub displays for an escaped cell.
func rendered(cell string) string {
	// One pass from left to right, because an escaped backtick does not open a code span.
	cell = regexp.MustCompile("`(@)`|"+`\\([[:punct:]])`).ReplaceAllString(cell, "$1$2")
	return html.UnescapeString(cell)
}
