package rebuild

import (
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// A FeedResult describes how much of the required history a changefeed retains.
type FeedResult struct {
	RetentionDays float64          `json:"retentionDays"`
	Window        float64          `json:"window"`       // fraction of the required period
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
	reach := s.lookback()
	list := []Days{min(s.Changefeed.Retention, reach), reach / (16 * steps), reach / (8 * steps), reach / (4 * steps), reach / (2 * steps)}
	for i := range steps + 1 {
		list = append(list, reach*Days(i)/steps)
	}
	slices.Sort(list)
	return slices.Compact(list)
}
