package deadletter

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// LintSchema identifies the JSON format of a [Lint].
const LintSchema = "keyspread/redrive-lint/v1"

// A Lint is the result of [LintPolicies].
type Lint struct {
	Schema   string       `json:"schema"`
	Basis    string       `json:"basis"`             // always "measured"
	Journal  string       `json:"journal,omitempty"` // file name; empty if no journal was given
	Policies []PolicyLint `json:"policies"`
}

// A PolicyLint holds the findings for one policy.
type PolicyLint struct {
	Policy   Policy   `json:"policy"`
	Warnings []string `json:"warnings"`
	// Matches counts the records that the policy matches now, and Approved the records that it
	// approved earlier. Both are nil without a journal.
	Matches  *int64 `json:"matches"`
	Approved *int64 `json:"approved"`
	// Exceeded reports that Matches plus Approved exceeds the policy's Max, so it approves
	// nothing.
	Exceeded bool `json:"exceeded"`
}

// longWindow is the length above which a policy window probably spans several incidents.
const longWindow = 24 * time.Hour

// LintPolicies warns about valid but risky policies. If queue is not nil, it also counts the
// records that each policy matches at now. journal is the queue's file name.
func LintPolicies(policies []*Policy, queue *Queue, journal string, now Time) *Lint {
	l := &Lint{Schema: LintSchema, Basis: "measured", Journal: journal}
	for _, p := range policies {
		one := PolicyLint{Policy: *p, Warnings: []string{}}
		if p.OlderThan > 0 {
			one.Warnings = append(one.Warnings,
				"The policy selects records by age, even if their cause is not fixed. It requires --unsafe.")
		} else if window := time.Duration(p.To - p.From); window > longWindow {
			one.Warnings = append(one.Warnings,
				fmt.Sprintf("A window of %.0f hours probably spans several incidents. Narrow it to the outage of %s.",
					window.Hours(), p.Service))
		}
		if queue != nil {
			queue.mu.RLock()
			found, before := queue.matching(p, now)
			queue.mu.RUnlock()
			matches, approved := int64(found.len()), int64(before)
			one.Matches, one.Approved, one.Exceeded = &matches, &approved, p.exceeded(found.len()+before)
			one.Warnings = append(one.Warnings, queue.unknownNames(p)...)
		}
		l.Policies = append(l.Policies, one)
	}
	return l
}

// unknownNames warns if no record has the policy's service or class. A misspelled name would
// otherwise look like a finished redrive.
func (q *Queue) unknownNames(p *Policy) (warnings []string) {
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
			warnings = append(warnings,
				fmt.Sprintf("No record has %s %q. The journal contains: %s.",
					named.what, named.name, cmp.Or(strings.Join(slices.Sorted(maps.Keys(named.known)), ", "), "none")))
		}
	}
	return warnings
}
