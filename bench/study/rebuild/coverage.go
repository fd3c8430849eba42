package rebuild

import (
	"math"

	"slices"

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
func retainedShare(retention, lookback Days) float64 { return min(1, float64(retention/lookback)) }

// cover returns the expected coverage of a changefeed. window is the fraction of the history that
// it retains. An entity has n evenly spread events, of which a fraction v change its row. Summing
// over entities gives:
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

// changedRows returns the expected number of distinct entities if each event is sampled with
// probability share.
func changedRows(keys *partition.KeyTable, share float64) (rows float64) {
	for i := range keys.Len() {
		rows += 1 - math.Pow(1-share, float64(keys.Records(i)))
	}
	return rows
}

// A FeedResult describes how much of the required history a changefeed retains.
type FeedResult struct {
	RetentionDays float64          `json:"retentionDays"`
	Window        float64          `json:"window"`       // fraction of the required history that is retained
	WindowEvents  int64            `json:"windowEvents"` // events within the retention
	Coverage      Coverage         `json:"coverage"`
	Intents       IntentLoss       `json:"intents"` // assuming unlimited retention
	ByRetention   []RetentionPoint `json:"byRetention"`
	SchemaChanges []SchemaImpact   `json:"schemaChanges"`
	Broken        int              `json:"broken"` // broken consumers, summed over schema changes
}

// A RetentionPoint is the coverage at one retention.
type RetentionPoint struct {
	RetentionDays float64 `json:"retentionDays"`
	Coverage
}

// A SchemaImpact is the effect of a schema change on changefeed consumers.
type SchemaImpact struct {
	AtDays    float64 `json:"atDays"`
	Change    string  `json:"change"`
	Column    string  `json:"column"`
	Consumers int     `json:"consumers"` // number of broken consumers
}

// feed evaluates the scenario's changefeed for the given entities.
func (s *Scenario) feed(keys *partition.KeyTable) FeedResult {
	events := split(s.backlog(), weightsOf(s.History.Intents, Intent.weight))
	loss := intentLoss(s.History.Intents, events, s.Changefeed.Reason)
	deletes := int64(0)
	for i, intent := range s.History.Intents {
		if intent.Deletes {
			deletes += events[i]
		}
	}
	covers := func(retention Days) Coverage {
		return cover(keys, loss, deletes, s.Changefeed, retainedShare(retention, s.lookback()))
	}
	retention := s.Changefeed.Retention
	f := FeedResult{
		RetentionDays: float64(retention), Window: retainedShare(retention, s.lookback()),
		WindowEvents: backlogAt(int64(s.History.Events), s.History.Length, s.lookback(), retention),
		Coverage:     covers(retention), Intents: loss, SchemaChanges: []SchemaImpact{},
	}
	for _, d := range s.retentions() {
		f.ByRetention = append(f.ByRetention, RetentionPoint{float64(d), covers(d)})
	}
	for _, c := range s.Changefeed.SchemaChanges {
		b := SchemaImpact{AtDays: float64(c.At), Change: string(c.Change), Column: c.Column}
		if c.Change.breaks() {
			b.Consumers = s.ReadModels.Count
		}
		f.Broken += b.Consumers
		f.SchemaChanges = append(f.SchemaChanges, b)
	}
	return f
}

// retentions returns the retentions to compare. Steps are finer near zero, where coverage rises
// fastest.
func (s *Scenario) retentions() []Days {
	const steps = 10
	lookback := s.lookback()
	list := []Days{min(s.Changefeed.Retention, lookback), lookback / (16 * steps), lookback / (8 * steps),
		lookback / (4 * steps),
		lookback / (2 * steps)}
	for i := range steps + 1 {
		list = append(list, lookback*Days(i)/steps)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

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

// IntentLoss counts the events whose [Intent] cannot be inferred from their row change.
type IntentLoss struct {
	Events    int64   `json:"events"`
	Visible   int64   `json:"visible"`   // events that changed a row
	Kinds     int     `json:"kinds"`     // distinguishable kinds of change
	Bits      float64 `json:"bits"`      // conditional entropy H(intent | change) of the Visible events
	Recovered int64   `json:"recovered"` // events whose intent is recorded, or is the commonest for their change
	Lost      int64   `json:"lost"`      // Events − Recovered
}

// intentLoss computes the loss, given the event count of each intent. If reason is set, every row
// change records its intent.
//
//	H(intent | change) = Σ n(intent) / visible · log₂( n(change) / n(intent) )
func intentLoss(intents []Intent, events []int64, reason bool) IntentLoss {
	var loss IntentLoss
	of, largest := map[string]int64{}, map[string]int64{}
	for i, intent := range intents {
		loss.Events += events[i]
		if change := intent.change(); change != "" && events[i] > 0 {
			loss.Visible += events[i]
			of[change] += events[i]
			largest[change] = max(largest[change], events[i])
		}
	}
	loss.Kinds = len(of)
	for _, n := range largest {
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
