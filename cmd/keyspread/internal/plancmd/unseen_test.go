package plancmd

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
)

// The peak is 300 records/s, and each of 4 consumers processes 100.
func TestUnreadMinuteBlocksOnlyAPlanThatItCouldOverload(t *testing.T) {
	key := func(rate, hottestRead float64, topicRate int64) finding.Finding {
		return finding.Finding{
			Code: scan.UnreadHotKey, Severity: finding.Note, Value: rate, Limit: hottestRead, Count: 60 * topicRate, Total: 60 * 300,
		}
	}
	peak := func(rate float64, variant finding.Variant) finding.Finding {
		return finding.Finding{Code: scan.UnreadPeak, Variant: variant, Value: rate, Limit: 300}
	}
	for name, c := range map[string]struct {
		unread         finding.Finding
		choice         plan.Choice
		threads        int
		stated, blocks bool
	}{
		"a key above one thread":       {unread: key(110, 0, 120), threads: 8, blocks: true},
		"a key in a quiet hour":        {unread: key(80, 0, 120)},
		"that key in a busy hour":      {unread: key(80, 0, 280), blocks: true},
		"that hour with threads":       {unread: key(80, 0, 280), threads: 2},
		"hotter minutes hold":          {unread: key(110, 120, 120)},
		"hotter minutes need salts":    {unread: key(110, 120, 120), choice: plan.Salted, blocks: true},
		"a share group":                {unread: key(110, 0, 120), choice: plan.ShareGroup},
		"a backfill":                   {unread: peak(900, "")},
		"weekdays":                     {unread: peak(410, scan.RegularPeak), blocks: true},
		"weekdays within the capacity": {unread: peak(390, scan.RegularPeak)},
		"weekdays and a stated rate":   {unread: peak(900, scan.RegularPeak), stated: true},
	} {
		o := new(Request)
		if c.stated {
			o.Rate.Origin = setup.FromFlag
		}
		best := &plan.Proposal{Choice: c.choice, Feasible: true, Partitions: 4, Consumers: 4, Threads: c.threads, Utilisation: 0.75}
		a := &plan.Advice{Plans: []*plan.Proposal{best}, Findings: []finding.Finding{c.unread}}
		a.Demand = plan.Demand{PeakRate: 300, ConsumerRate: 100}
		o.checkScan(a)
		assert.Check(t, len(a.Findings) == 1 && finding.Blocked(a.Findings) == c.blocks && best.Feasible != c.blocks, name)
	}
}
