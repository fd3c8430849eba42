package formats

import (
	"github.com/keyspread/keyspread/bench/finding"
)

// This file tells the caller what reading has noticed, and how far it has come.

// remarks holds the notes and the findings about one input.
type remarks struct {
	name     string       // display name of the input
	say      func(string) // see Options.Note
	notes    []string     // those so far
	findings []finding.Finding
}

func (m *remarks) note(line string) {
	if m.say != nil {
		m.notes = append(m.notes, line)
		m.say(line)
	}
}

func (m *remarks) warn(f finding.Finding) {
	f.Subject = m.name
	m.findings = append(m.findings, f)
}

// warnOfRows adds a finding about n rows, unless n is 0.
func (m *remarks) warnOfRows(code finding.Code, n int, variant finding.Variant) {
	if n > 0 {
		m.warn(finding.Finding{Code: code, Count: int64(n), Variant: variant})
	}
}

// warnOfMarker adds a finding about n rows whose key is a common null marker, unless n is 0.
func (m *remarks) warnOfMarker(marker string, n int) {
	if n > 0 {
		m.warn(finding.Finding{Code: MaybeNull, Count: int64(n), Other: marker})
	}
}

// progress reports each percent of an input once.
type progress struct {
	step    func()  // see Options.Progress
	percent int64   // calls of step so far
	share   float64 // of the input that has been read; 0 if its length is unknown
}

// advance reports that done out of total units of the input have been read.
func (p *progress) advance(done, total int64) {
	p.share = float64(done) / float64(max(1, total))
	for ; p.step != nil && p.percent < min(100, 100*done/max(1, total)); p.percent++ {
		p.step()
	}
}
