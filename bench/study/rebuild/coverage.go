package rebuild

import (
	"math"

	"github.com/keyspread/keyspread/partition"
)

// A Coverage is how much a read model can be built of: 1 is all. The three are far
// apart, so that one number would mislead: a snapshot has every row as it is now, and
// nothing of what it was, or why.
type Coverage struct {
	History      float64 `json:"history"`      // of the changes of rows
	CurrentState float64 `json:"currentState"` // of the rows that exist
	Intent       float64 `json:"intent"`       // of the events: why they happened
}

// Window returns the share of a time that a changefeed still holds, which keeps
// changes for so long.
func Window(retention, back Days) float64 { return min(1, float64(retention/back)) }

// cover returns what is expected of a changefeed that holds a share of the time.
// Events of an entity with n come evenly, and a share v of them changes its row:
//
//	rows with a change                  Σ 1 − (1 − v)^n
//	rows with a change in the window    Σ 1 − (1 − v·window)^n
//
// A compacted feed has the last change of each row that exists, whatever the window.
func cover(keys *partition.KeyTable, loss IntentLoss, deletes int64, feed Feed, window float64) Coverage {
	if loss.Visible == 0 {
		return Coverage{}
	}
	visible := float64(loss.Visible) / float64(loss.Events)
	c := Coverage{History: window, CurrentState: 1}
	switch {
	case feed.Compacted:
		exist := 1 - float64(deletes)/float64(loss.Visible) // rows whose last change is no deletion
		c.History = changedRows(keys, visible) * exist / float64(loss.Visible)
	case !feed.Snapshot:
		c.CurrentState = changedRows(keys, visible*window) / changedRows(keys, visible)
	}
	c.Intent = c.History * float64(loss.Recovered) / float64(loss.Events)
	return c
}

// changedRows returns how many entities are expected to have one event or more of a
// share of all.
func changedRows(keys *partition.KeyTable, share float64) (rows float64) {
	for i := range keys.Len() {
		rows += 1 - math.Pow(1-share, float64(keys.Records(i)))
	}
	return rows
}
