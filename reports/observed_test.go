package reports_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/reports"
)

// Two hot keys follow each other. Each function is told the largest keys of the whole run, as our own strategies are.
func TestTableSaysWhatIsUncertainAboutAFunction(t *testing.T) {
	moveLargest := func(name string, to func(sent int) int) strategy.Strategy {
		return strategy.FromFunc(name, func(p strategy.Producer) func(strategy.Record) int {
			largest, sent := p.LargestKeys(2), 0
			return func(r strategy.Record) int {
				if !slices.ContainsFunc(largest, func(k strategy.NamedRate) bool { return k.Name == r.Key }) {
					return r.ClientPartition
				}
				sent++
				return to(sent)
			}
		})
	}
	e := &bench.Experiment{
		Traffic: &traffic.Traffic{
			Duration: 4 * time.Minute, Rate: 10, Users: traffic.Population{Count: 20},
			Hot: []traffic.HotKey{{Key: "early", Rate: 20, To: 2 * time.Minute}, {Key: "late", Rate: 20, From: 2 * time.Minute}},
		},
		Strategies: []strategy.Strategy{
			&strategy.KeyHash{},
			moveLargest("pinning", func(int) int { return 0 }),
			moveLargest("rotation", func(sent int) int { return sent % 4 }),
		},
	}
	e.Topic.Partitions = 4
	e.Group.Service.Rate = 15
	results, err := bench.Runner{MaxTimings: 1, MaxKeySets: 11}.Run(t.Context(), e)
	assert.NilError(t, err)
	var out strings.Builder
	assert.NilError(t, reports.PrintTable(&out, results...))

	assert.Check(t, cmp.Regexp(`(?m)^pinning .* none seen `, out.String()))
	assert.Check(t, cmp.Regexp(`(?m)^rotation .* 67% seen `, out.String()))
	text := strings.Join(strings.Fields(out.String()), " ")
	assert.Check(t, cmp.Contains(text, "With pinning or rotation, order is observed and not guaranteed"))
	assert.Check(t, cmp.Contains(text, "This simulates one producer."))
	assert.Check(t, cmp.Contains(text, "The figures for pinning and rotation assume that the hot keys are known in advance"))
	assert.Check(t, strings.Contains(results[2].String(), "ordering loss 67% (observed)"), results[2])
}
