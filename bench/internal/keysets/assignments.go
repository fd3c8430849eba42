package keysets

import (
	"github.com/keyspread/keyspread/bench/internal/keyload"
)

// Crossed returns a study in which chance also decides the assignment. Its trials take the key sets and the assignments in turn,
// until each has been used, and its methods count trials in the place of key sets. They ignore the Owners of their group.
func (s *Study) Crossed(a keyload.Assignments) *Study {
	crossed := &Study{keySets: s.keySets, setup: s.setup, assignments: a}
	for trial := range max(len(s.routings), len(a)) {
		crossed.routings = append(crossed.routings, s.routings[trial%len(s.routings)])
	}
	return crossed
}

// GroupIn returns a group with the assignment of a trial. It returns g itself unless the study is [Study.Crossed].
func (s *Study) GroupIn(trial int, g keyload.Group) keyload.Group {
	if s.assignments != nil {
		g.Owners = s.assignments[trial%len(s.assignments)]
	}
	return g
}

// Outcomes returns the utilisations of a crossed study, given its [Study.Balances].
func (s *Study) Outcomes(balances []keyload.Balance) keyload.Outcomes {
	outcomes := make([]keyload.Outcome, len(balances))
	for trial, b := range balances {
		outcomes[trial] = keyload.Outcome{Load: b.Utilisation, Owners: s.GroupIn(trial, keyload.Group{}).Owners}
	}
	return keyload.Sorted(outcomes)
}

// Len returns the number of key sets. Trial i of a crossed copy has the key set i%Len.
func (s *Study) Len() int { return len(s.routings) }
