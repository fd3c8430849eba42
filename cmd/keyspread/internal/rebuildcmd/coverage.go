package rebuildcmd

import "math"

// Coverage holds the shares of the data that CDC can rebuild, from 0 to 1. They can differ widely:
// a snapshot has all current state but no history.
type Coverage struct {
	CurrentState float64 `json:"currentState"` // share of rows
	History      float64 `json:"history"`      // share of row changes
	Intent       float64 `json:"intent"`       // share of events whose intent is recorded or guessed right
}

// coverage returns the expected coverage of CDC, given the number of events of each entity since the
// start of the history. Let w be the share of that time within the retention, and v the share of events
// that change a row. Without a snapshot, a row is known only if one of its n evenly spread events left a
// change in w:
//
//	current state = Σ (1 − (1 − v·w)^n) / Σ (1 − (1 − v)^n)
func (s *Scenario) coverage(events []int64, intents intentWeights) Coverage {
	if intents.visible == 0 {
		return Coverage{}
	}
	window := min(1, float64(s.CDC.Retention/s.lookback()))
	c := Coverage{CurrentState: 1, History: window, Intent: window * (1 - intents.lostShare())}
	if !s.CDC.Snapshot {
		visible := intents.visible / intents.total
		retained := min(1, float64(s.CDC.Retention/s.ReadModels.At))
		c.CurrentState = changedRows(events, visible*retained) / changedRows(events, visible)
	}
	return c
}

// changedRows returns the expected number of distinct entities if each event is kept with
// probability share.
func changedRows(events []int64, share float64) (rows float64) {
	for _, n := range events {
		rows += 1 - math.Pow(1-share, float64(n))
	}
	return rows
}

// intentWeights are sums of the weights of intents.
type intentWeights struct {
	total     float64
	visible   float64 // those that change a row
	recovered float64 // those that are recorded, or are the commonest for their row change
}

func (w intentWeights) lostShare() float64 { return 1 - w.recovered/w.total }

// weighIntents finds how much intent survives in row changes. Without a reason column, the best
// guess for a change is its commonest intent.
func weighIntents(intents []Intent, reasonColumn bool) (w intentWeights) {
	commonest := map[string]int{} // index of the intent, by change
	for i, intent := range intents {
		best, seen := commonest[intent.Change]
		if !seen || intent.weight() > intents[best].weight() {
			commonest[intent.Change] = i
		}
	}
	for i, intent := range intents {
		w.total += intent.weight()
		if intent.Change == "" {
			continue
		}
		w.visible += intent.weight()
		if reasonColumn || commonest[intent.Change] == i {
			w.recovered += intent.weight()
		}
	}
	return w
}
