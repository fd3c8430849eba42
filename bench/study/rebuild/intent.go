package rebuild

import "math"

// An Intent is the business meaning of an event, such as "moved" or "address corrected". A
// changefeed shows only which column changed.
type Intent struct {
	Name    string  `json:"name" jsonschema:"minLength=1,example=deposited"`
	Changes string  `json:"changes,omitempty" jsonschema_description:"The column that the event changes, if any."`
	Deletes bool    `json:"deletes,omitempty" jsonschema_description:"The entity's row is deleted."`
	Effect  bool    `json:"effect,omitempty" jsonschema_description:"Has a side effect that a rebuild must not repeat."`
	Weight  float64 `json:"weight,omitempty" jsonschema:"exclusiveMinimum=0,example=3" jsonschema_description:"Relative frequency. Default 1."`
}

// deleted is a pseudo-column that represents a row deletion.
const deleted = "\x00"

// change returns the column that the intent changes, or "" if it leaves the row unchanged.
func (i Intent) change() string {
	if i.Deletes {
		return deleted
	}
	return i.Changes
}

// IntentLoss measures how much intent cannot be inferred from row changes.
type IntentLoss struct {
	Events    int64   `json:"events"`
	Visible   int64   `json:"visible"`   // events that changed a row
	Kinds     int     `json:"kinds"`     // distinguishable kinds of change
	Bits      float64 `json:"bits"`      // H(intent | change) over the visible events
	Recovered int64   `json:"recovered"` // events whose intent is recorded or is the most likely guess
	Lost      int64   `json:"lost"`      // Events − Recovered
}

// intentLoss computes the loss, given the event count of each intent. If reason is set, every row
// change records its intent.
//
//	H(intent | change) = Σ n(intent) / visible · log₂( n(change) / n(intent) )
func intentLoss(intents []Intent, events []int64, reason bool) IntentLoss {
	var loss IntentLoss
	of, most := map[string]int64{}, map[string]int64{}
	for i, intent := range intents {
		loss.Events += events[i]
		if change := intent.change(); change != "" && events[i] > 0 {
			loss.Visible += events[i]
			of[change] += events[i]
			most[change] = max(most[change], events[i])
		}
	}
	loss.Kinds = len(of)
	for _, n := range most {
		loss.Recovered += n
	}
	for i, intent := range intents {
		if n := of[intent.change()]; n > events[i] && events[i] > 0 {
			loss.Bits += float64(events[i]) / float64(loss.Visible) * math.Log2(float64(n)/float64(events[i]))
		}
	}
	if reason {
		loss.Recovered, loss.Bits = loss.Visible, 0
	}
	loss.Lost = loss.Events - loss.Recovered
	return loss
}

// split divides total into integers proportional to weights, preserving the sum.
func split(total int64, weights []float64) []int64 {
	sum := 0.0
	for _, w := range weights {
		sum += w
	}
	parts, reached, before := make([]int64, len(weights)), 0.0, int64(0)
	for i, w := range weights {
		reached += w
		end := int64(math.Round(float64(total) * (reached / sum)))
		parts[i], before = end-before, end
	}
	return parts
}
