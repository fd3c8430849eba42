package words

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/wording"
)

// A Wording is a [wording.Wording] with remedies. Only a code that is always a note has neither Advice nor Remedies.
type Wording struct {
	Harm   document.Harm
	Risk   string // what is the case, and what could go wrong
	Advice string // what to do, in sentences that name no flag
	// Remedies follow the advice, and are for what needs a flag. Their Text is a template too, and a remedy whose
	// text comes out empty does not apply.
	Remedies []remedy.Remedy
}

// A Table has the wording of each code that a package declares.
type Table map[finding.Code]Wording

// wordings starts with the findings of the library. [Register] adds those of the command.
var wordings = libraryWordings()

func libraryWordings() Table {
	t := Table{}
	for code, w := range reports.Wordings() {
		t[code] = Wording{Harm: w.Harm, Risk: w.Risk, Advice: w.Advice, Remedies: libraryRemedies[code]}
	}
	return t
}

// Register adds the wordings of a package, and is for its init function. A finding can come from a saved file, so any
// command may have to word any code. Register panics if a code already has a wording.
func Register(t Table) {
	for code, w := range t {
		if _, taken := wordings[code]; taken {
			panic("two findings have the code " + code)
		}
		wordings[code] = w
	}
}

// All yields every code with its wording, in no particular order.
func All() iter.Seq2[finding.Code, Wording] { return maps.All(wordings) }

// templateFuncs are the functions that only the command's templates call.
var templateFuncs = template.FuncMap{
	"shell":    ShellQuote,
	"path":     ShellPath,
	"series":   func(names string) string { return wording.Series(strings.Split(names, ", "), "and") },
	"totals":   totalsValue,
	"coverage": coverageValue,
}

// coverageValue returns a value for --coverage. Four digits are more exact than any figure that follows from it.
func coverageValue(share float64) string {
	return strconv.FormatFloat(units.Round(100*share, 4), 'f', -1, 64) + "%"
}

// HasRemainder reports whether the traffic has unlisted keys, whose number is unknown.
func HasRemainder(findings []finding.Finding) bool {
	return slices.ContainsFunc(findings, func(f finding.Finding) bool {
		return f.Code == finding.Coverage && f.Value > 0 && (f.Limit < 1 || f.Variant == finding.ByUser)
	})
}

// KeysRead describes the keys of an input.
func KeysRead(n int, findings []finding.Finding) string {
	if HasRemainder(findings) {
		return "the largest keys and an unknown number of small ones"
	}
	return units.Plural(n, "key")
}

// totalsValue returns the value of --totals that adds a key to the earlier ones.
func totalsValue(earlier string, key partition.Name) string {
	if key.IsZero() {
		return ShellQuote(earlier + `\N`)
	}
	return ShellQuote(earlier + key.Reveal())
}

// RecordsRead describes the records of an input. Their number is arbitrary if the input has only proportions.
func RecordsRead(n int64, findings []finding.Finding) string {
	if finding.Has(findings, finding.RelativeWeights) {
		return "shares instead of record counts"
	}
	return units.Plural(n, "record")
}

// Sentence words a finding, with the remedies that a command with these flags allows. A code without a wording, as in a
// file from another version, stands for itself. Such a finding keeps its severity, so a saved blocker still blocks.
func Sentence(flags remedy.Flags, f finding.Finding) string {
	w, known := wordings[f.Code]
	if !known {
		return fmt.Sprintf("The finding %q is from another version of keyspread. Create its file again.", f.Code)
	}
	return Paragraph(Risk(f), execute(w.Advice, f), flags.Sentences(Remedies(f)...))
}

// Remedies returns the remedies of a finding for any command. One that does not apply to its details has no text.
func Remedies(f finding.Finding) []remedy.Remedy {
	remedies := slices.Clone(wordings[f.Code].Remedies)
	for i, r := range remedies {
		remedies[i].Text = execute(r.Text, f)
	}
	return remedies
}

// Risk words a finding without its remedy.
func Risk(f finding.Finding) string { return execute(wordings[f.Code].Risk, f) }

// SharedLimitCheck says how to find out whether a [finding.SharedLimit] is real.
func SharedLimitCheck(f finding.Finding) string {
	return execute(wordings[finding.SharedLimit].Advice, f)
}

func execute(source string, f finding.Finding) string { return wording.Fill(source, f, templateFuncs) }

// Findings is like [reports.Findings], but also knows the codes of the command, and adds the remedies that the flags allow.
func Findings(flags remedy.Flags, lists ...[]finding.Finding) []document.Finding {
	merged := finding.Merge(lists...)
	worded := reports.Findings(merged)
	for i, f := range merged {
		worded[i].Text = Sentence(flags, f)
		worded[i].Harm = wordings[f.Code].Harm
	}
	return worded
}

// FindingsWithoutFlags is like [Findings] for people who run no command. If a remedy needs a flag, they get only the risk.
func FindingsWithoutFlags(list []finding.Finding) []document.Finding {
	needsFlag := func(r remedy.Remedy) bool { return r.Text != "" && r.Flag != "" }
	worded := Findings(remedy.All, list)
	for i, f := range finding.Merge(list) {
		if slices.ContainsFunc(Remedies(f), needsFlag) {
			worded[i].Text = Risk(f)
		}
	}
	return worded
}

// RowFindings words the findings of several rows. A finding that does not apply to all rows starts with the names
// of those to which it does.
func RowFindings[T any](
	flags remedy.Flags, rows []T, get func(T) (name string, findings []finding.Finding),
) []document.Finding {
	var merged []document.Finding
	names := map[document.Finding][]string{}
	for _, row := range rows {
		name, findings := get(row)
		for _, f := range Findings(flags, findings) {
			if !slices.Contains(merged, f) {
				merged = append(merged, f)
			}
			names[f] = append(names[f], name)
		}
	}
	for i, f := range merged {
		if len(names[f]) < len(rows) {
			merged[i].Text = List(names[f], 4) + ": " + f.Text
		}
	}
	return merged
}
