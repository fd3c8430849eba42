package plancmd

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/reports/document"
)

func TestViewsKnowTodaysThreads(t *testing.T) {
	for name, c := range map[string]struct {
		path string
		d    plan.Demand
		want []string
	}{
		"a key fills a thread": {"users=20k,top-key=7%", plan.Demand{Partitions: 12, Consumers: 4, PeakRate: 1400}, []string{
			"No option both keeps up and keeps every key in order.", "needs 147% of one thread",
			"Keep 12 partitions and 4 consumers with 8 threads each, and process each record 1.9 times as fast.", "--max-threads 8",
		}},
		"no change": {"keys=2000", plan.Demand{Partitions: 12, Consumers: 4, PeakRate: 700}, []string{
			"Keep 12 partitions and 4 consumers with 8 threads each.", "Scale down to 3 consumers with 8 threads each",
		}},
		"more threads": {"keys=2000", plan.Demand{Partitions: 2, PeakRate: 1400}, []string{"enlarge each consumer's thread pool from 8 to"}},
		"new":          {"keys=2000", plan.Demand{PeakRate: 1400}, []string{"with 8 threads each.", "keep the threads that they have"}},
		"quota": {tenantKeys, plan.Demand{Partitions: 4, PeakRate: 100, Choice: plan.Quota}, []string{
			"Keep 4 partitions and 4 consumers with 8 threads each.",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c.d.ConsumerRate, c.d.PerThread, c.d.Threads = 1/0.015, true, 8
			var out strings.Builder
			screen := Screen(&PlanScreen{File: run(t, ask(t, c.path, c.d)).Plan, WithSteps: true})
			assert.NilError(t, document.Encode(&out, document.Text, screen))
			text := fmt.Sprint(strings.Fields(out.String()))
			for _, want := range c.want {
				assert.Check(t, is.Contains(text, want))
			}
			for _, wrong := range []string{"SmallRye", "--max-threads 1 ", "Without threads", "add threads", "has one thread"} {
				assert.Check(t, !strings.Contains(text, wrong), "%q in %s", wrong, text)
			}
		})
	}
}
