package words

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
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

// Group names a consumer group, as in "4 consumers with 8 threads each".
func Group(consumers, threads int) string {
	if threads > 1 {
		return fmt.Sprintf("%s with %d threads each", units.Plural(consumers, "consumer"), threads)
	}
	return units.Plural(consumers, "consumer")
}
