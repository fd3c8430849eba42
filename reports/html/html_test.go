package html_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/html"
)

// encode returns the body of the page, without the script.
func encode(t *testing.T, d *document.Document) string {
	t.Helper()
	var b strings.Builder
	assert.NilError(t, html.Encode(&b, d))
	page := b.String()
	return page[strings.Index(page, "<main"):strings.LastIndex(page, "</main>")]
}

func chart(title string) *document.Chart {
	panel := &document.LoadPanel{Bars: []document.LoadBar{{Value: 1}, {Value: 2}}}
	return &document.Chart{Name: title, Title: title, LoadPanels: []*document.LoadPanel{panel}}
}

func TestEveryStringIsEscaped(t *testing.T) {
	const s = "</script><img src=x onerror='a'>\"\x1b\u202e\xff"
	section := document.Document{
		Decision: &document.Decision{Status: document.Fine, Problem: s, Action: s, Caution: s},
		Facts:    []document.Fact{{Label: s, Text: s}},
		WhatIf:   &document.WhatIf{Rate: document.Control{Label: s}, Reviewed: s},
		Title:    s, Summary: []string{s, s, s}, Notes: []string{s}, Details: []string{s},
		Procedure: document.Procedure{Steps: []document.Step{{Text: s, Command: s, Properties: []string{s}}}, Undo: s},
		Findings:  []document.Finding{{Text: s}}, Command: s, Basis: s,
		Checks: []document.Check{{Subject: s, Rule: s, Message: s, Status: document.Failed}},
		Charts: []*document.Chart{chart(s)},
	}
	section.Table(s).Add(document.Cell{Column: s, Value: s, Gloss: s})
	d := section
	d.Decision = nil // It would hide the failed check.
	d.Sections = []*document.Document{&section, &section}
	page := encode(t, &d)
	for _, raw := range []string{"</script", "<img", "\x1b", "\u202e", "\xff", "\ufffd", "ZgotmplZ"} {
		assert.Check(t, !strings.Contains(page, raw), "the page contains %q", raw)
	}
	assert.Check(t, is.Contains(page, `&lt;/script&gt;&lt;img src=x onerror=&#39;a&#39;&gt;&#34;\x1b\u202e\xff`))
	assert.Check(t, page == encode(t, &d), "the same document gives different pages")
}

func TestCautionFollowsTheResult(t *testing.T) {
	for _, d := range []*document.Document{
		{Summary: []string{"Go.", "More."}, Findings: []document.Finding{{Text: "Doubt.", Leads: true}}},
		{Decision: &document.Decision{Action: "Go.", Caution: "Doubt."}, Facts: []document.Fact{{Text: "More."}}},
	} {
		assert.Check(t, is.Regexp(`(?s)class="answer">Go\..*Caution.*Doubt\..*More\.`, encode(t, d)))
	}
}

func TestTheKeyFollowsTheFirstTableOfADecision(t *testing.T) {
	d := &document.Document{
		Decision: &document.Decision{Action: "answer"}, Facts: []document.Fact{{Text: "reason"}},
		Legend: []document.Term{{Name: "key"}}, Charts: []*document.Chart{chart("load")}, Basis: "glossary",
	}
	d.Table("first").Add(document.Cell{Column: "a", Value: "b"})
	d.Table("second").Add(document.Cell{Column: "a", Value: "b"})
	page := encode(t, d)
	assert.Check(t, is.Regexp(`(?s)>answer<.*>reason<.*>first<.*>key<.*>second<.*<figure.*>glossary<`, page))
	assert.Check(t, is.Equal(strings.Count(page, ">key<"), 1))
}

func TestVerbose(t *testing.T) {
	d := &document.Document{Details: []string{"definition"}}
	d.Table("").Add(document.Cell{Column: "lag", Value: 1234.5678, Unit: units.KindCount},
		document.Cell{Column: "extra", Value: "column"}.Verbose())
	d.VerboseTable("").Add(document.Cell{Column: "a", Value: "table"})
	visible, collapsed, _ := strings.Cut(encode(t, d), "<details>")
	assert.Check(t, is.Contains(visible, `data-value="1234.5678"`))
	for _, text := range []string{">definition<", ">column<", ">table<"} {
		assert.Check(t, !strings.Contains(visible, text) && strings.Contains(collapsed, text), text)
	}
	d.Verbose = true
	visible, expanded, _ := strings.Cut(encode(t, d), "<details open>")
	assert.Check(t, strings.Contains(visible, ">column<") && !strings.Contains(expanded, ">column<"))
	assert.Check(t, is.Contains(expanded, ">table<"))
}

func TestWideTables(t *testing.T) {
	tables := func(key string, columns int) int {
		row := document.Row{{Column: "key", Value: key}}
		for i := range columns {
			row = append(row, document.Cell{Column: fmt.Sprint("c", i), Value: "12345678"})
		}
		return strings.Count(encode(t, &document.Document{Tables: []*document.Table{{Rows: []document.Row{row}}}}), "<table>")
	}
	assert.Equal(t, tables("a", 20), 3)
	assert.Equal(t, tables(strings.Repeat("a", 500), 5), 1)
}

func TestStream(t *testing.T) {
	d := &document.Document{}
	var failure error
	d.Table("").Stream = func(add func(...document.Cell) bool) error {
		for i := 0; i < 25_000 && add(document.Cell{Column: "key", Value: fmt.Sprint(i)}); i++ {
			d.Notes = []string{fmt.Sprintf("%d keys", i+1)}
		}
		return failure
	}
	page := encode(t, d)
	assert.Equal(t, strings.Count(page, "<td"), 1000)
	assert.Check(t, is.Contains(page, "only the first 1,000 of 25,000 rows"))
	assert.Check(t, is.Contains(page, "25000 keys"))

	failure = errors.New("bad line")
	var b strings.Builder
	assert.ErrorIs(t, html.Encode(&b, d), failure)
	assert.Equal(t, b.String(), "")
}
