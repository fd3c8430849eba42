package views

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// A wording holds two templates for a [finding.Finding].
type wording struct {
	risk   string // what is the case, and what could go wrong
	remedy string // what to do; only a code that is always a note has none
}

var wordingFuncs = template.FuncMap{
	"number":   units.FormatCount,
	"plural":   func(n any, noun string) string { return units.Plural(reflect.ValueOf(n).Int(), noun) },
	"percent":  units.FormatPercent,
	"against":  units.FormatUtilisation,
	"limit":    units.FormatLimit,
	"ratio":    units.FormatRatio,
	"rate":     units.FormatRate,
	"bytes":    units.FormatBytes,
	"share":    func(part, whole int64) string { return units.FormatPercent(fraction(part, whole)) },
	"duration": func(d time.Duration) string { return units.Duration(d).String() },
	"seconds":  func(d time.Duration) string { return units.FormatSeconds(d.Seconds()) },
	"time":     func(t time.Time) string { return t.UTC().Format(time.RFC3339) },
	"caveats":  clientCaveats,
	"name":     inSentence,
	"poll":     pollRemedy,
	"library":  describedLibrary,
	"inWords":  inWords,
	"timespan": units.FormatSeconds,
	"totals":   totalsValue,
	"coverage": coverageValue,
}

// coverageValue returns a value for --coverage. Four digits are more exact than any figure that follows from it.
func coverageValue(share float64) string {
	return strconv.FormatFloat(units.Round(100*share, 4), 'f', -1, 64) + "%"
}

// hasRemainder reports whether the traffic has unlisted keys, whose number is unknown.
func hasRemainder(findings []finding.Finding) bool {
	return slices.ContainsFunc(findings, func(f finding.Finding) bool {
		return f.Code == finding.Coverage && f.Value > 0 && (f.Limit < 1 || f.Other == "stated")
	})
}

// keysRead describes the keys of an input.
func keysRead(n int, findings []finding.Finding) string {
	if hasRemainder(findings) {
		return "listed and unlisted keys"
	}
	return units.Plural(n, "key")
}

// totalsValue returns the value of --totals that adds a key to the earlier ones.
func totalsValue(earlier string, key partition.Name) string {
	if key.IsZero() {
		return input.ShellQuote(earlier + `\N`)
	}
	return input.ShellQuote(earlier + key.Reveal())
}

// recordsRead describes the records of an input. Their number is arbitrary if the input has only proportions.
func recordsRead(n int64, findings []finding.Finding) string {
	if finding.Has(findings, finding.RelativeWeights) {
		return "relative weights"
	}
	return units.Plural(n, "record")
}

// Sentence words a finding. A code without a wording, as in a file from another version, stands for itself.
// Such a finding keeps its severity, so a saved blocker still blocks.
func Sentence(f finding.Finding) string {
	w, known := wordings[f.Code]
	if !known {
		return fmt.Sprintf("The finding %q is from another version of keyspread. Create its file again.", f.Code)
	}
	return w.of(f)
}

func (w wording) of(f finding.Finding) string {
	var text strings.Builder
	t := template.Must(template.New(string(f.Code)).Funcs(wordingFuncs).Parse(join(" ", w.risk, w.remedy)))
	if err := t.Execute(&text, f); err != nil {
		panic(err) // A test executes every template.
	}
	return strings.TrimSpace(text.String())
}

// Findings words the findings in the lists, once each.
func Findings(lists ...[]finding.Finding) (worded []reports.Finding) {
	for _, f := range finding.Merge(lists...) {
		worded = append(worded, reports.Finding{Code: f.Code, Severity: f.Severity, Text: Sentence(f)})
	}
	return worded
}

var flagName = regexp.MustCompile(`\s--?[a-zA-Z]`)

// findingsWithoutFlags is like [Findings] for people who do not run the command. It omits each remedy that needs a flag.
func findingsWithoutFlags(list []finding.Finding) []reports.Finding {
	worded := Findings(list)
	for i, f := range finding.Merge(list) {
		// One wording can need a flag for some details, and none for others.
		w := wordings[f.Code]
		if flagName.MatchString(w.remedy) && flagName.MatchString(wording{remedy: w.remedy}.of(f)) {
			worded[i].Text = wording{risk: w.risk}.of(f)
		}
	}
	return worded
}

// rowFindings words the findings of several rows. A finding that does not apply to all rows starts with the names
// of those to which it does.
func rowFindings[T any](rows []T, get func(T) (name string, findings []finding.Finding)) []reports.Finding {
	var merged []reports.Finding
	names := map[reports.Finding][]string{}
	for _, row := range rows {
		name, findings := get(row)
		for _, f := range Findings(findings) {
			if !slices.Contains(merged, f) {
				merged = append(merged, f)
			}
			names[f] = append(names[f], name)
		}
	}
	for i, f := range merged {
		if len(names[f]) < len(rows) {
			merged[i].Text = list(names[f], 4) + ": " + f.Text
		}
	}
	return merged
}

// inSentence formats a name for a sentence. It quotes ambiguous names, shows binary ones in hexadecimal and
// truncates long ones.
func inSentence(n partition.Name) string {
	if n.IsZero() {
		return "null"
	}
	if n.Rank() > 0 {
		return "the " + byRank(n.Rank(), n.Kind())
	}
	return partition.TextOf(n.Reveal()).Name()
}

// theKey is like inSentence with the noun, as in "key bot-1" or "the largest key".
func theKey(n partition.Name) string {
	if n.Rank() > 0 {
		return inSentence(n)
	}
	return "key " + inSentence(n)
}

// inCell formats a name for a table. It spells out the null key and the empty key, and quotes keys that could be
// mistaken for them.
func inCell(n partition.Name) string {
	text := n.Reveal()
	switch unquoted := strings.Trim(text, `"`); {
	case n.IsZero():
		return "(null)"
	case n.Rank() > 0:
		return byRank(n.Rank(), n.Kind())
	case text == "":
		return "(empty)"
	case unquoted == "(null)" || unquoted == "(empty)":
		return `"` + text + `"`
	}
	return text
}
