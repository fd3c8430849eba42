package deadletter

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// LintSchema names the JSON form of a [Lint].
const LintSchema = "keyspread/redrive-lint/v1"

// A Lint is what policies would do.
type Lint struct {
	Schema   string       `json:"schema"`
	Basis    string       `json:"basis"`             // measured: counted in the journal, if there is one
	Journal  string       `json:"journal,omitempty"` // whose records were looked at; empty for none
	Policies []PolicyLint `json:"policies"`
}

// A PolicyLint is what one policy would do.
type PolicyLint struct {
	Policy   Policy   `json:"policy"`
	Warnings []string `json:"warnings"`
	// Matches are the records that it would approve now, and Approved those that it
	// approved before; null without a journal.
	Matches  *int64 `json:"matches"`
	Approved *int64 `json:"approved"`
	// Exceeded tells that they are more than the policy allows: it approves none.
	Exceeded bool `json:"exceeded"`
}

// longWindow is the length from which the window of a policy is doubted.
const longWindow = 24 * time.Hour

// LintPolicies looks at valid policies, and at what they would take of a queue at a time;
// nil for none. Journal is the queue's, for the result.
func LintPolicies(policies []*Policy, queue *Queue, journal string, now Time) *Lint {
	l := &Lint{Schema: LintSchema, Basis: "measured", Journal: journal}
	for _, p := range policies {
		one := PolicyLint{Policy: *p, Warnings: []string{}}
		if p.OlderThan > 0 {
			one.Warnings = append(one.Warnings, "takes every failure of that age, also those whose cause is not gone; allowed by --unsafe only")
		} else if window := time.Duration(p.To - p.From); window > longWindow {
			one.Warnings = append(one.Warnings, fmt.Sprintf("a window of %.0f hours holds more than one incident: cut it down to when %s was down", window.Hours(), p.Service))
		}
		if queue != nil {
			ids, before := queue.matching(p, now)
			matches, approved := int64(len(ids)), int64(before)
			one.Matches, one.Approved, one.Exceeded = &matches, &approved, p.exceeded(len(ids)+before)
			one.Warnings = append(one.Warnings, queue.unknown(p)...)
		}
		l.Policies = append(l.Policies, one)
	}
	return l
}

// unknown says which names of a policy no record of the queue has: a misspelled one takes
// nothing, and looks as if all were done.
func (q *Queue) unknown(p *Policy) (warnings []string) {
	services, classes := map[string]bool{}, map[string]bool{}
	for r := range q.All() {
		services[r.Failure.Service], classes[string(r.Failure.Class)] = true, true
	}
	for _, named := range []struct {
		what, name string
		known      map[string]bool
	}{{"service", p.Service, services}, {"class", string(p.Class), classes}} {
		if named.name != "" && len(named.known) > 0 && !named.known[named.name] {
			delete(named.known, "")
			warnings = append(warnings, fmt.Sprintf("no record has %s %q; there are %s", named.what, named.name, or(strings.Join(slices.Sorted(maps.Keys(named.known)), ", "), "none")))
		}
	}
	return warnings
}

func or(s, otherwise string) string {
	if s == "" {
		return otherwise
	}
	return s
}
