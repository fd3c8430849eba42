package strategytest

import (
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
)

// One key needs 200% of a consumer in each half. Four salts bring that to 50%, but only if the list has the key.
func TestAListKnowsOnlyTheFirstHalf(t *testing.T) {
	for _, c := range []struct {
		keys    [2]string
		problem Problem
		want    float64
	}{{[2]string{"a", "a"}, HotKeys, 0.5}, {[2]string{"a", "b"}, MovingKeys, 2}} {
		var records []traffic.Record
		for i := range int64(6000) {
			records = append(records, traffic.Record{Key: []byte(c.keys[i/3000]), Time: time.UnixMilli(10 * i), Bytes: 100})
		}
		trace, err := traffic.FromRecords(slices.Values(records))
		assert.NilError(t, err)
		w := standard("mine", "", trace)
		for _, w.Group.Service = range []sim.Service{{Rate: 50}, {Rate: 5000, PerByte: true}} {
			problem, err := w.shownProblem(t.Context())
			assert.NilError(t, err)
			assert.Equal(t, problem, c.problem)
			got, err := w.backtest(t.Context(), &strategy.Salted{Chosen: true, Salts: 4})
			assert.NilError(t, err)
			assert.Check(t, scalar.EqualWithinAbs(*got, c.want, 0.01), "%v: %g", c.keys, *got)
		}
	}
}
