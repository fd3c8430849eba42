package bench

import (
	"time"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/salting/resequence"
)

// A Resequencer restores the order of each key downstream of the consumers, as far as
// its limits let it: see package [resequence]. One of them must be given.
type Resequencer struct {
	Records int             `json:"records,omitempty" jsonschema:"minimum=1,maximum=2147483647,example=10000" jsonschema_description:"Most records that wait at once, of all keys together. Default: no limit."`
	Wait    *units.Duration `json:"wait,omitempty" positive:"true" jsonschema:"example=2s" jsonschema_description:"Longest that a record waits for an earlier one. Default: no limit."`
}

// Rules lists the invalid combinations of fields.
func (Resequencer) Rules() []config.Rule {
	return []config.Rule{
		config.Forbid("!records !wait", "", "no limit is set", "add records: 10000 or wait: 2s"),
	}
}

// collector returns the collector that plays it.
func (r Resequencer) collector(entities int, splits func(int) bool) (*metrics.Resequencing, error) {
	limits := resequence.Limits{Records: r.Records}
	if r.Wait != nil {
		limits.Wait = time.Duration(*r.Wait)
	}
	return metrics.NewResequencing(entities, splits, limits)
}

// setResequencer fills in what a limited re-sequencer does.
func setResequencer(r *Result, m *metrics.Resequencing) {
	counts := m.Counts()
	givenUp := int(counts.GivenUp)
	r.LimitedLateShare, r.LimitedGivenUp, r.LimitedHeldMax = pointer(m.LateShare()), &givenUp, &counts.HeldMax
	r.LimitedMeanSeconds, r.LimitedMaxSeconds = pointer(seconds(m.DelayMean())), pointer(seconds(counts.WaitMax))
}
