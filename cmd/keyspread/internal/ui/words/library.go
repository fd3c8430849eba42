package words

import (
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/partition/clientlib"
	"github.com/keyspread/keyspread/reports/wording"
)

// PollSettings returns the settings that give a library's consumer, or its share consumer, the limits of a plan.
func PollSettings(l *clientlib.Library, shared bool, p *plan.Poll) []string {
	if p == nil {
		return nil
	}
	return wording.PollSettings(l, shared, p.Records, p.IntervalMS)
}
