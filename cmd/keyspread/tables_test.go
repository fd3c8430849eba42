package main

import (
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/salting"
)

func TestPlanAndSimulateShowOneTable(t *testing.T) {
	testmode.SkipUnlessLong(t)
	type figures struct{ Utilisation, SplitShare, RecordsMovedShare float64 }
	type planned struct {
		figures
		Choice  string
		HotKeys salting.Table
	}
	type simulated struct {
		figures
		HotKeys int
	}
	for _, c := range []struct {
		input, planFlags, choice, strategy string
		highest                            float64
	}{
		{"example:wikipedia --peak-window 1m -p 12 --consumer-rate 0.3/s", "--to 12 --choice salted", "salted", "{salted: {chosen: true}}", 0.8},
		{"tenants.csv -p 16 --rate 4k/s --processing-time 2ms", "--allow-reorder", "salted", "{salted: {chosen: true}}", 0.69},
		{"zipf:0.99,keys=100k -p 12 --rate 6k/s --consumer-rate 1k/s", "", "isolated", "isolated", 0.72},
		{"feeds.csv -p 6 --rate 4200/s --consumer-rate 1k/s", "", "pinned", "pinned", 0.78},
	} {
		t.Run(c.input, func(t *testing.T) {
			const dir = "testdata/faults"
			plans := jsonResult[struct{ Plans []planned }](t, dir, "plan %s %s", c.input, c.planFlags).Plans
			p := plans[slices.IndexFunc(plans, func(p planned) bool { return p.Choice == c.choice })]
			s := jsonResult[struct{ Results []simulated }](t, dir, "simulate %s --set 'strategies=[%s]'", c.input, c.strategy).Results[0]
			assert.Check(t, p.Utilisation <= c.highest, p.Utilisation)
			assert.Check(t, scalar.EqualWithinAbs(p.Utilisation, s.Utilisation, 1e-3) &&
				scalar.EqualWithinAbs(p.SplitShare, s.SplitShare, 1e-3) &&
				scalar.EqualWithinAbs(p.RecordsMovedShare, s.RecordsMovedShare, 1e-3), "%+v, but %+v", p.figures, s.figures)
			if c.choice == "isolated" {
				assert.Equal(t, len(p.HotKeys), s.HotKeys)
			}
		})
	}
}
