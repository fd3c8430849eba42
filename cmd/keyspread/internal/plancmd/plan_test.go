package plancmd

import (
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/demand"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

func TestOrderUnderAKey(t *testing.T) {
	const a, b, c = 10, 11, 12
	customer := &field{Field: input.Field{Name: "customer"}, values: []uint64{a, a, b, b, c, emptyValue, emptyValue}}
	for name, key := range map[string]struct {
		values          []uint64
		repeated, split int
	}{
		"one for each customer": {[]uint64{a, a, c, c, b, a, b}, 2, 0},
		"two for one customer":  {[]uint64{a, b, c, c, b, a, b}, 2, 1},
		"null":                  {[]uint64{nullValue, nullValue, c, c, nullValue, a, b}, 2, 1},
		"skipped row":           {[]uint64{a, noRecord, c, c, b, a, b}, 1, 0},
	} {
		got := customer.orderUnder(&field{Field: input.Field{Name: "shop"}, values: key.values})
		assert.Equal(t, got, KeyOrder{Field: "customer", Repeated: key.repeated, Split: key.split}, name)
	}
}

func TestRankingOfKeys(t *testing.T) {
	cheap, dear := new(plan.Proposal), new(plan.Proposal)
	dear.Cost = 5
	bestFirst := []*KeyCandidate{
		{Works: true, Today: true, Plan: dear, Imbalance: 3},
		{Works: true, Plan: cheap, Imbalance: 2},
		{Works: true, Plan: cheap, Imbalance: 3},
		{Works: true, Plan: dear, Imbalance: 1},
		{Works: true, Today: true, Reorders: true, Plan: cheap, Imbalance: 1},
		{Today: true, Plan: cheap, Imbalance: 1},
	}
	choice := new(KeyChoice)
	for i, worse := range bestFirst[1:] {
		assert.Check(t, slices.Compare(cost(choice, bestFirst[i]), cost(choice, worse)) < 0, "candidate %d", i)
	}
}

func TestRepeatedCommandStatesWhatWasMeasured(t *testing.T) {
	var o Request
	o.Path = "kafka://host/orders"
	o.Command = words.CommandLine{
		Words: []string{"plan", o.Path},
		Flags: []words.Flag{{Name: "to", Value: "24"}, {Name: "since", Value: "1h"}, {Name: "output", Value: "a.html"}},
	}
	o.input = &formats.Input{Scan: &profile.Scan{Since: time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)}}
	o.Demand = plan.Demand{MeasuredRate: true, ConsumerRate: 70, To: 24}
	o.planned = &lag.Group{Name: "billing", Assignor: "range"}
	o.groups = []*lag.Group{o.planned, {Name: "audit"}}
	assert.Equal(t, o.repeatCommand(&plan.Advice{Demand: o.Demand}), "plan kafka://host/orders --to 24 "+
		"--since 2026-01-05T12:00:00Z --consumer-rate 70/s --group billing --assignor range --observe 0s")
}

func TestOnePlanNeedsAThroughput(t *testing.T) {
	o := Request{OnePlan: true}
	o.Demand = plan.Demand{AssumeEvenLoad: true, By: placement.Records, Rate: 100}
	_, err := o.Run(t.Context())
	assert.ErrorContains(t, err, demand.GiveRate)
}

func TestLine(t *testing.T) {
	line := words.CommandLine{
		Words: []string{"keyspread", "plan", "my keys.csv"},
		Flags: []words.Flag{
			{Name: "key", Value: "a b"}, {Name: "steps", Value: "true", Boolean: true},
			{Name: "joined", Value: "false", Boolean: true}, {Name: "to", Value: "24"},
		},
	}
	assert.Equal(t, line.Without("to"), "keyspread plan 'my keys.csv' --key 'a b' --steps --joined=false")
	assert.Equal(t, line.Only("to", "rate", "key"), " --to 24 --key 'a b'")
}
