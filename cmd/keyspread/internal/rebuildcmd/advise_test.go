package rebuildcmd

import (
	"fmt"
	"strings"
	"testing"
)

// Event sourcing is advised only if CDC leaves a gap and the team can run an event store.
func TestAdvice(t *testing.T) {
	const gaps = "[short-retention no-reason-column invisible-events]"
	for set, want := range map[string]string{
		"":                       "{event-sourcing [needs-history needs-intent many-read-models] " + gaps + "}",
		"readModels.count=2":     "{event-sourcing [needs-history needs-intent] " + gaps + "}",
		"canRunEventStore=false": "{cdc [cannot-run-event-store] " + gaps + "}",
		"readModels.audit=what":  "{event-sourcing [needs-history many-read-models] [short-retention]}",

		// Five years cover the history so far, but not the seven that will be needed.
		"readModels.audit=what cdc.retention=5y": "{event-sourcing [needs-history many-read-models] [short-retention]}",
		"cdc.retention=7y cdc.reasonColumn=true": "{event-sourcing [needs-intent many-read-models] [invisible-events]}",

		// An audit trail alone is no reason for event sourcing.
		"readModels.audit=what cdc.retention=7y":       "{cdc [retention-suffices audit-met] []}",
		"readModels.audit=none readModels.changes=0/y": "{cdc [never-rebuilt no-audit] []}",
	} {
		got := estimate(t, append(strings.Fields(set), "history.entities.count=10")...).Advice
		if fmt.Sprint(got) != want {
			t.Errorf("%s: %v, want %s", set, got, want)
		}
	}
}
