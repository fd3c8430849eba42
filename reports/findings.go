package reports

import (
	"iter"
	"maps"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// Findings words the findings in the lists, once each and in the same order. Each text says what is the case, its consequence,
// and usually what to do. It shows keys and tenants as they are. A finding whose code is not from package finding gets the text
// of [finding.Finding.Error]. The result is for [document.Document.Findings].
func Findings(lists ...[]finding.Finding) []document.Finding {
	var worded []document.Finding
	for _, f := range finding.Merge(lists...) {
		worded = append(worded, document.Finding{
			Code: f.Code, Severity: f.Severity, Harm: wordings[f.Code].Harm, Text: findingText(f), Leads: leads(f),
		})
	}
	return worded
}

// Wordings yields the templates of each code of package finding, in no particular order. It is for a program that shows the
// risk of a finding apart from the advice, or adds advice of its own.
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
