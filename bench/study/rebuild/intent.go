package rebuild

import "math"

// An Intent is why something changed, as an event says it: moved, or address
// corrected. A changefeed has only the column that became another.
type Intent struct {
	Name    string  `json:"name" jsonschema:"minLength=1,example=deposited"`
	Changes string  `json:"changes,omitempty" jsonschema_description:"The column of the entity's row that becomes another; without it no row changes."`
	Deletes bool    `json:"deletes,omitempty" jsonschema_description:"The entity's row is deleted."`
	Effect  bool    `json:"effect,omitempty" jsonschema_description:"Something happens outside, such as an e-mail, which a rebuild must not repeat."`
	Weight  float64 `json:"weight,omitempty" jsonschema:"exclusiveMinimum=0,example=3" jsonschema_description:"How many events have it, relative to the others. Default 1."`
}

// deleted is the change of rows that are deleted, which no column is called.
const deleted = "\x00"

// change returns what a changefeed sees of an intent, nothing if no row changes.
func (i Intent) change() string {
	if i.Deletes {
		return deleted
	}
	return i.Changes
}

// An IntentLoss is what the changes of rows do not tell of why they were made.
type IntentLoss struct {
	Events    int64   `json:"events"`
	Visible   int64   `json:"visible"`   // events that changed a row
	Kinds     int     `json:"kinds"`     // of changes that can be told apart
	Bits      float64 `json:"bits"`      // H(intent | change) over the visible events
	Recovered int64   `json:"recovered"` // events whose intent the likeliest guess finds, or the reason column tells
	Lost      int64   `json:"lost"`      // the others
}

// LoseIntents returns what is lost of events, of which each intent has some; a reason
// column tells the intent of each change.
//
//	H(intent | change) = Σ n(intent) / visible · log₂( n(change) / n(intent) )
func LoseIntents(intents []Intent, events []int64, reason bool) IntentLoss {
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

// split divides a total by weights into whole numbers that add up to it.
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
