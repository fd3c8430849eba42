package reports

import (
	"iter"
	"maps"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// Findings turns findings, such as those of a [bench.Result], into sentences for [document.Document.Findings]. It keeps their
// order, and leaves out repeats. Each text says what was found, what follows from it, and usually what to do.
//
// The texts contain keys and tenant names without redaction. A finding whose code is not declared in package finding gets the
// text of [finding.Finding.Error].
func Findings(lists ...[]finding.Finding) []document.Finding {
	var worded []document.Finding
	for _, f := range finding.Merge(lists...) {
		worded = append(worded, document.Finding{
			Code: f.Code, Severity: f.Severity, Harm: wordings[f.Code].Harm, Text: findingText(f), Leads: leads(f),
		})
	}
	return worded
}

// Wordings yields each code of package finding with the templates from which [Findings] makes its text, in no particular order.
// It is for a program that shows the description of a problem apart from the advice, or adds advice of its own. [wording.Fill]
// fills in a template.
func Wordings() iter.Seq2[finding.Code, wording.Wording] { return maps.All(wordings) }

func findingText(f finding.Finding) string {
	w, known := wordings[f.Code]
	if !known {
		return f.Error()
	}
	return strings.TrimSpace(wording.Fill(w.Risk, f, nil) + " " + wording.Fill(w.Advice, f, nil))
}

// leads reports whether every figure of a result depends on a warning.
func leads(f finding.Finding) bool {
	scalesAll := f.Code == finding.Coverage || f.Code == finding.ShortTrace && f.Value > 0
	return f.Severity == finding.Warning && (scalesAll || f.Code == finding.LossNotSimulated)
}
