// Package wording fills in the templates that turn a [finding.Finding] into sentences, and names keys and client libraries
// in such sentences.
//
// Package reports has the templates for the codes of package finding. A program needs this package only to word codes of
// its own in the same way.
package wording

import (
	"fmt"
	"reflect"
	"strings"
	"text/template"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
)

// A Wording holds the templates for one [finding.Code]. A template branches only between whole sentences.
type Wording struct {
	Harm   document.Harm // the worst that can follow from the finding
	Risk   string        // what is the case, and its consequence
	Advice string        // what to do, in sentences that name no flag; may be empty
}

// If opens the part of a template that is only for one variant. The template closes that part with {{else}} or {{end}}.
func If(v finding.Variant) string { return fmt.Sprintf("{{if eq .Variant %q}}", v) }

// ElseIf continues an [If] with the part for another variant.
func ElseIf(v finding.Variant) string { return fmt.Sprintf("{{else if eq .Variant %q}}", v) }

// Fill executes a text/template with the details of a finding as its data. The template can call the formats of this package,
// as in {{percent .Value}}, and the extra functions, which may be nil. Fill panics if the template is faulty.
func Fill(source string, f finding.Finding, extra template.FuncMap) string {
	if !strings.Contains(source, "{{") { // Most parts of a wording are plain text or empty, and parsing is slow.
		return source
	}
	var text strings.Builder
	t := template.Must(template.New(string(f.Code)).Funcs(formats).Funcs(extra).Parse(source))
	if err := t.Execute(&text, f); err != nil {
		panic(err)
	}
	return strings.TrimSpace(text.String())
}

var formats = template.FuncMap{
	"number":   units.FormatCount,
	"plural":   func(n any, noun string) string { return units.Plural(reflect.ValueOf(n).Int(), noun) },
	"percent":  units.FormatPercent,
	"against":  units.FormatUtilisation,
	"limit":    units.FormatLimit,
	"ratio":    units.FormatRatio,
	"rate":     func(perSecond float64) string { return units.Rate{PerSecond: perSecond}.InWords() },
	"bytes":    units.FormatBytes,
	"share":    func(part, whole int64) string { return units.FormatPercent(float64(part) / float64(whole)) },
	"duration": func(d time.Duration) string { return units.Duration(d).String() },
	"seconds":  func(d time.Duration) string { return units.FormatSeconds(d.Seconds()) },
	"time":     func(t time.Time) string { return t.UTC().Format(time.RFC3339) },
	"blocks":   func(f finding.Finding) bool { return f.Severity >= finding.Blocker },
	"caveats":  clientCaveats,
	"name":     Name,
	"theKey":   TheKey,
	"poll":     PollRemedy,
	"library":  Library,
	"inWords":  InWords,
	"timespan": units.FormatSeconds,
	"flagtime": func(seconds float64) string { return units.Duration(seconds * 1e9).String() },
}

// clientCaveats returns the caveats of a preset as one text.
func clientCaveats(name string) string {
	client, err := partition.Lookup(name)
	if err != nil {
		return ""
	}
	return strings.Join(client.Caveats, " ")
}
