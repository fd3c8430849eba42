package deadletter_test

import (
	"errors"
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
)

// D1, D2, W-D1: every pair of states is checked against the transitions in Order.Edges.
func TestStates(t *testing.T) {
	legal := map[[2]deadletter.State]bool{
		{deadletter.Quarantined, deadletter.UnderReview}:      true,
		{deadletter.UnderReview, deadletter.SchemaCheck}:      true,
		{deadletter.SchemaCheck, deadletter.IdempotencyCheck}: true,
		{deadletter.SchemaCheck, deadletter.Archived}:         true,
		{deadletter.IdempotencyCheck, deadletter.Replayed}:    true,
		{deadletter.IdempotencyCheck, deadletter.Archived}:    true,
	}
	edges := deadletter.SchemaFirst.Edges()
	if len(edges) != 9 {
		t.Errorf("%d edges, want 9", len(edges))
	}
	allowed, rejected := 0, 0
	for _, from := range deadletter.States() {
		for _, to := range deadletter.States() {
			err := deadletter.Allows(edges, from, to)
			if (err == nil) != legal[[2]deadletter.State{from, to}] {
				t.Errorf("%s to %s: %v", from, to, err)
			}
			if err == nil {
				allowed++
			} else if errors.Is(err, deadletter.ErrNotAllowed) {
				rejected++
			}
		}
	}
	if allowed != 6 || rejected != 30 {
		t.Errorf("%d pairs allowed and %d rejected, want 6 and 30", allowed, rejected)
	}
}
