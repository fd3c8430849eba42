package rebuild

import (
	"math"

	"github.com/keyspread/keyspread/partition"
)

// Coverage holds the fractions of the data that a changefeed can rebuild, from 0 to 1. They can
// differ widely: a snapshot has all current state but no history.
type Coverage struct {
	History      float64 `json:"history"`      // fraction of row changes
	CurrentState float64 `json:"currentState"` // fraction of existing rows
	Intent       float64 `json:"intent"`       // fraction of events whose intent is recoverable
}

// retainedShare returns the fraction of the required history that the retention covers.
func retainedShare(retention, back Days) float64 { return min(1, float64(retention/back)) }

// cover returns the expected coverage of a changefeed that retains the fraction window of the
// history. An entity has n evenly spread events, of which a fraction v change its row:
//
//	rows with a change                Σ 1 − (1 − v)^n
//	rows with a change in the window  Σ 1 − (1 − v·window)^n
//
// The window does not affect a compacted feed.
func cover(keys *partition.KeyTable, loss IntentLoss, deletes int64, feed Feed, window float64) Coverage {
	if loss.Visible == 0 {
		return Coverage{}
	}
	visible := float64(loss.Visible) / float64(loss.Events)
	c := Coverage{History: window, CurrentState: 1}
	switch {
	case feed.Compacted:
		exist := 1 - float64(deletes)/float64(loss.Visible) // fraction of rows not deleted by their last change
		c.History = changedRows(keys, visible) * exist / float64(loss.Visible)
	case !feed.Snapshot:
		c.CurrentState = changedRows(keys, visible*window) / changedRows(keys, visible)
	}
	c.Intent = c.History * float64(loss.Recovered) / float64(loss.Events)
	return c
}

// changedRows returns the expected number of entities in a random sample of the given share of
// events.
func changedRows(keys *partition.KeyTable, share float64) (rows float64) {
	for i := range keys.Len() {
		rows += 1 - math.Pow(1-share, float64(keys.Records(i)))
	}
	return rows
}
