package document

import (
	"encoding/json"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
)

func blockedDocument() *Document {
	d := hostileDocument()
	d.Summary = []string{"VERDICT"}
	d.Procedure = Procedure{Steps: []Step{{Text: "VERDICT"}}, Undo: "VERDICT"}
	d.Command = "VERDICT"
	d.Sections = []*Document{{Summary: []string{"VERDICT"}, Findings: []Finding{{Code: "doubt", Severity: finding.Blocker, Text: "DOUBT"}}}}
	return d
}

func TestBlockerComesFirst(t *testing.T) {
	for format := range encoders {
		text := encode(t, format, blockedDocument())
		assert.Assert(t, !strings.Contains(text, "VERDICT"), format)
		first, rest, _ := strings.Cut(text, "\n")
		switch format {
		case CSV: // The first line has the names of the columns.
			assert.Assert(t, strings.HasPrefix(first, "blocker,") && strings.Count(rest, "\nDOUBT,") == 4, text)
		case JUnit: // The first line is the XML declaration.
			first, _, _ = strings.Cut(rest, "</testcase>")
			assert.Assert(t, strings.Contains(first, `<failure message="DOUBT"`), text)
		default:
			assert.Assert(t, strings.Contains(first, "DOUBT"), "%s: %s", format, text)
		}
	}
}

func TestFindingsInJSON(t *testing.T) {
	var got struct{ Findings []map[string]string }
	assert.NilError(t, json.Unmarshal([]byte(encode(t, JSON, blockedDocument())), &got))
	assert.Equal(t, len(got.Findings), 3)
	assert.DeepEqual(t, got.Findings[0], map[string]string{"code": "doubt", "severity": "blocker", "text": "DOUBT"})
}

func TestOnlyVerboseOutputHasNotes(t *testing.T) {
	d := &Document{Summary: []string{"Fine."}, Findings: []Finding{{Code: "a", Severity: finding.Note, Text: "N."}, {Code: "b", Severity: finding.Warning, Text: "W."}}}
	d.VerboseHint = "There is more."
	assert.Equal(t, encode(t, Text, d), "Fine.\n\nWarning: W.\nThere is more.\n")
	d.Verbose = true
	assert.Equal(t, encode(t, Text, d), "Fine.\n\n- N.\n\nWarning: W.\n")
}

func TestStepsFollowTheWarnings(t *testing.T) {
	d := &Document{Findings: []Finding{{Code: "a", Severity: finding.Warning, Text: "W."}}, Basis: "B."}
	d.Steps = []Step{{Text: "Run.", Command: "ls --all\x1b"}, {Text: "Set.", Properties: []string{"a=1", "b=\n"}}}
	d.Undo = "U."
	assert.Equal(t, encode(t, Text, d), `Warning: W.

1. Run.
       ls --all\x1b
2. Set.
       a=1
       b=\x0a

Undo: U.

B.
`)
	assert.Equal(t, encode(t, Markdown, d), `- **Warning:** W.

1. Run.

       ls --all\x1b

2. Set.

       a=1
       b=\x0a

**Undo:** U.

B.
`)
}

func TestFactsFollowTheSummaryAndALeadingWarning(t *testing.T) {
	d := &Document{Summary: []string{"Go."}, Findings: []Finding{{Text: "Doubt.", Leads: true}}}
	long := strings.Repeat("x", 88)
	d.Facts = []Fact{{"Order", "kept"}, {"Why 24", long + " more"}}
	assert.Equal(t, encode(t, Text, d),
		"Go.\n\nCaution: Doubt.\n\nOrder       kept\nWhy 24      "+long+"\n            more\n")
	assert.Equal(t, encode(t, Markdown, d), "Go.\n\n**Caution:** Doubt.\n\n- **Order:** kept\n- **Why 24:** "+long+" more\n")
}

func TestWarningsAreWorstFirst(t *testing.T) {
	d := &Document{Findings: []Finding{
		{Text: "doubt"}, {Text: "overload", Harm: Disruption}, {Text: "another doubt"}, {Text: "loss", Harm: Loss},
	}}
	assert.DeepEqual(t, d.Page().Warnings, []string{"loss", "overload", "doubt", "another doubt"})
}
