package document

import (
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
)

// A Finding is a [finding.Finding] in words.
type Finding struct {
	Code     finding.Code     // identifies the finding for programs
	Severity finding.Severity // decides whether and where the text is shown
	Harm     Harm             // orders the findings of one severity on a page
	Text     string           // what could go wrong, and what to do
	Leads    bool             // every figure depends on the warning, so it stands right below the answer
}

// A Caveat is a warning without a code. A page has it among the warnings of the findings.
type Caveat struct {
	Harm Harm   // orders the warnings
	Text string // what could go wrong
}

// A Harm is the worst that can follow if a reader ignores a finding.
type Harm int

// The harms, in ascending order.
const (
	Doubt      Harm = iota // the figures may not describe the real topic
	Disruption             // records are reordered, processed twice or delayed by an overload
	Loss                   // records are lost
)

// AllFindings returns the findings of d and its sections once each, the most severe first.
func (d *Document) AllFindings() []Finding {
	all := slices.Clone(d.Findings)
	for _, section := range d.Sections {
		all = append(all, section.AllFindings()...)
	}
	var distinct []Finding
	for _, f := range all {
		if !slices.Contains(distinct, f) {
			distinct = append(distinct, f)
		}
	}
	slices.SortStableFunc(distinct, func(a, b Finding) int { return int(b.Severity - a.Severity) })
	return distinct
}

// Blockers returns the text of each blocker in d and its sections.
func (d *Document) Blockers() []string { return texts(d.AllFindings(), finding.Blocker) }

// texts returns the texts of the findings of one severity, the most harmful first.
func texts(findings []Finding, severity finding.Severity) (list []string) {
	byHarm := func(a, b Finding) int { return int(b.Harm - a.Harm) }
	for _, f := range slices.SortedStableFunc(slices.Values(findings), byHarm) {
		if f.Severity == severity {
			list = append(list, f.Text)
		}
	}
	return list
}

// blockedPrefix starts the first line of a result that has a blocker.
const blockedPrefix = "No reliable answer: "

// A Page is a document as people read it.
type Page struct {
	*Document          // shared unless the page is blocked, because a streamed table adds its notes at the end
	Summary   []string // that of the document, or the blockers
	Cautions  []string // the warnings that lead
	Blocked   bool     // Summary holds blockers instead of a verdict
	Warnings  []string // of this page, unless an earlier one has them
	Details   []string // those of the document, and its findings that are notes
	Sections  []*Page  // the pages of the document's sections
}

// Page sorts the findings of d into the places where people read them. Notes join the details. Blockers replace the
// summary, and remove every other verdict and instruction, because those rest on the same false assumption.
func (d *Document) Page() *Page {
	blockers := d.Blockers()
	p := d.page(blockers != nil, map[Finding]bool{})
	for _, text := range blockers {
		p.Summary = append(p.Summary, blockedPrefix+text)
	}
	return p
}

func (d *Document) page(blocked bool, shown map[Finding]bool) *Page {
	var fresh []Finding
	var leads []string
	for _, f := range d.Findings {
		switch {
		case shown[f]:
		case f.Leads && !blocked:
			leads = append(leads, f.Text)
		default:
			fresh = append(fresh, f)
		}
		shown[f] = true
	}
	for _, c := range d.Caveats {
		if f := (Finding{Severity: finding.Warning, Harm: c.Harm, Text: c.Text}); !blocked && !shown[f] {
			fresh, shown[f] = append(fresh, f), true
		}
	}
	p := &Page{Document: d, Blocked: blocked, Cautions: leads, Warnings: texts(fresh, finding.Warning)}
	p.Details = slices.Concat(d.Details, texts(fresh, finding.Note))
	if blocked {
		p.Document = &Document{
			Title: d.Title, Tables: d.Tables, Legend: d.Legend, Checks: d.Checks,
			Basis: d.Basis, Assumptions: d.Assumptions, Method: d.Method,
		}
	}
	p.Summary = p.Document.Summary
	for _, section := range d.Sections {
		p.Sections = append(p.Sections, section.page(blocked, shown))
	}
	return p
}

// hasDetails reports whether verbose output would show more than the default output.
func (p *Page) hasDetails() bool {
	return len(p.Details) > 0 || slices.ContainsFunc(p.Sections, (*Page).hasDetails) ||
		slices.ContainsFunc(p.Assumptions, func(a Assumption) bool { return a.Minor }) ||
		slices.ContainsFunc(p.Tables, func(t *Table) bool { return t.Verbose && t.visible(true) })
}

// checks returns the checks of d. Each blocker is a failed check, and comes first.
func (d *Document) checks() (list []Check) {
	for _, f := range d.AllFindings() {
		if f.Severity == finding.Blocker {
			list = append(list, Check{Subject: "assumptions", Rule: string(f.Code), Status: Failed, Message: f.Text})
		}
	}
	return append(list, d.Checks...)
}
