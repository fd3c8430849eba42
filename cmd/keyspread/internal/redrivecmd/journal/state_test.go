package journal_test

import (
	"errors"
	"testing"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

// Every pair of states is checked against the transitions in Order.Edges.
func TestStates(t *testing.T) {
	legal := map[[2]journal.State]bool{
		{journal.Quarantined, journal.UnderReview}:      true,
		{journal.UnderReview, journal.SchemaCheck}:      true,
		{journal.SchemaCheck, journal.IdempotencyCheck}: true,
		{journal.SchemaCheck, journal.Archived}:         true,
		{journal.IdempotencyCheck, journal.Replayed}:    true,
		{journal.IdempotencyCheck, journal.Archived}:    true,
	}
	edges := journal.SchemaFirst.Edges()
	if len(edges) != 9 {
		t.Errorf("%d edges, want 9", len(edges))
	}
	allowed, rejected := 0, 0
	for _, from := range journal.States() {
		for _, to := range journal.States() {
			err := journal.Allows(edges, from, to)
			if (err == nil) != legal[[2]journal.State{from, to}] {
				t.Errorf("%s to %s: %v", from, to, err)
			}
			if err == nil {
				allowed++
			} else if errors.Is(err, journal.ErrNotAllowed) {
				rejected++
			}
		}
	}
	if allowed != 6 || rejected != 30 {
		t.Errorf("%d pairs allowed and %d rejected, want 6 and 30", allowed, rejected)
	}
}
