package document

import (
	"fmt"
	"html"
	"io"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

type markdownWriter struct{ blockWriter }

func encodeMarkdown(w io.Writer, d *Document) error {
	m := markdownWriter{blockWriter{w: w, verbose: d.Verbose}}
	page := d.Page()
	if page.Blocked { // The blockers come before the heading.
		m.lines("", page.Summary...)
		page.Summary = nil
	}
	return m.document(page, "## ")
}

func (m *markdownWriter) document(d *Page, heading string) error {
	if d.Collapsed {
		m.block("<details><summary>" + html.EscapeString(EscapeText(d.Title)) + "</summary>")
		defer m.block("</details>")
	} else {
		m.lines(heading, d.Title)
	}
	if x := d.Decision; x != nil {
		m.lines("**"+x.Status.Label()+".** ", x.Problem)
		m.lines("**What to do:** ", x.Action)
		m.lines("**Caution:** ", x.Caution)
	}
	m.lines("", d.Summary...)
	m.lines("**Caution:** ", d.Cautions...)
	var facts []string
	for _, f := range d.Facts {
		facts = append(facts, labelledItem(f.Label, f.Text))
	}
	m.block(facts...)
	for _, t := range d.Tables {
		if t.visible(m.verbose) {
			m.lines("#"+heading, t.Title)
			if err := withGlosses(t).eachPage(m.verbose, escapeMarkdown, m.table); err != nil {
				return err
			}
		}
	}
	m.block(commandLines(d.Command, codeIndent)...) // After a list, it would become part of the last item.
	m.lines("- ", d.Notes...)
	for _, c := range d.Charts {
		if c.Link != "" {
			m.block(fmt.Sprintf("![%s](%s)", escapeMarkdown(c.Title), &url.URL{Path: c.Link}))
		}
	}
	if m.verbose {
		m.lines("- ", d.Details...)
	}
	m.lines("- **Warning:** ", d.Warnings...)
	var terms []string
	for _, term := range d.Legend {
		terms = append(terms, labelledItem(term.Name, term.Meaning))
	}
	if terms != nil {
		m.block("How to read the table:") // This also keeps the terms out of the list of warnings.
		m.block(terms...)
	}
	for i, step := range d.Steps {
		number := fmt.Sprintf("%d. ", i+1)
		m.lines(number, step.Text)
		m.block(step.code(strings.Repeat(" ", len(number)) + codeIndent)...)
	}
	m.lines("**Undo:** ", d.Undo)
	m.lines("", d.Basis)
	if err := d.AssumptionTable(m.verbose).eachPage(m.verbose, escapeMarkdown, m.table); err != nil {
		return err
	}
	for _, section := range d.Sections {
		if err := m.document(section, "#"+heading); err != nil {
			return err
		}
	}
	return nil
}

func labelledItem(label, text string) string {
	return "- **" + escapeMarkdown(label) + ":** " + escapeMarkdown(text)
}

// withGlosses returns a table in which each gloss follows its value.
func withGlosses(t *Table) *Table {
	glossed := &Table{Stream: t.Stream}
	for _, row := range t.Rows {
		row = slices.Clone(row)
		for i, c := range row {
			if c.Gloss != "" {
				row[i].Value = fmt.Sprintf("%s (%s)", c, c.Gloss)
				row[i].Mark = ""
				row[i].signed = false
			}
		}
		glossed.Add(row...)
	}
	return glossed
}

func (m *markdownWriter) lines(prefix string, texts ...string) {
	var lines []string
	for _, s := range texts {
		if s != "" {
			lines = append(lines, prefix+blockStart.ReplaceAllString(escapeMarkdown(s), `$1\$2`))
		}
	}
	m.block(lines...)
}

func (m *markdownWriter) table(columns []column) {
	lines, separator := slices.Repeat([]string{"|"}, len(columns[0].cells)), "|"
	for _, c := range columns {
		for i, cell := range c.cells {
			if slices.Contains(c.headings, i) {
				cell = "**" + cell + "**"
			}
			lines[i] += " " + cell + " |"
		}
		if c.numeric {
			separator += " --: |"
		} else {
			separator += " --- |"
		}
	}
	m.block(slices.Insert(lines, 1, separator)...)
}

// escapeMarkdown makes GitHub render s literally, without markup, links or mentions.
func escapeMarkdown(s string) string {
	s = markdownEscaper.Replace(escape(s, true))
	s = mention.ReplaceAllString(s, "$1`@`$2")
	return autolink.ReplaceAllString(s, `$1\.`)
}

var (
	markdownEscaper = strings.NewReplacer(
		"&", "&amp;", "<", "&lt;", ">", "&gt;",
		`\`, `\\`, "`", "\\`", "*", `\*`, "_", `\_`, "~", `\~`, "$", `\$`,
		"[", `\[`, "]", `\]`, "|", `\|`, "#", `\#`, "://", `\://`,
	)
	mention  = regexp.MustCompile(`(^|[^0-9A-Za-z])@([0-9A-Za-z])`)
	autolink = regexp.MustCompile(`(?i)(www)\.`)
	// blockStart matches text that would start a list or underline a heading.
	blockStart = regexp.MustCompile(`^([0-9]*)([-+=.)])`)
)
