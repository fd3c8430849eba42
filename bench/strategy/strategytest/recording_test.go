package strategytest

import (
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// A tally counts the records that a router sends to each partition.
type tally struct {
	routers.Router
	records []int64
}

func (t tally) Route(b *routers.Batch, slots []int32) {
	t.Router.Route(b, slots)
	for _, slot := range slots {
		t.records[slot]++
	}
}

// Overflow depends on the time, the key and the producer of each record. So equal loads show that the timed loop does
// the same work as the simulation, however often it runs.
func TestReplayRoutesAsTheSimulationDoes(t *testing.T) {
	for _, w := range Workloads() {
		w.Traffic.Duration = 3 * time.Second // The router diverts records well within that time.
		w.Traffic.Users.Count /= 10
		results, err := bench.Runner{MaxTimings: 1, KeepNames: true}.Run(t.Context(), Subject{Strategy: &strategy.Overflow{}}.on(w))
		assert.NilError(t, err)
		var want []int64
		for _, load := range results[0].Load {
			want = append(want, 2*load.Records)
		}

		got := make([]int64, w.Topic.Partitions)
		counted := strategyFunc(func(info strategy.StreamInfo) (routers.Builder, error) {
			build, err := results[0].Strategy.Builder(info)
			return func(keys *keytable.Table, n int) (routers.Router, error) {
				router, err := build(keys, n)
				return tally{router, got}, err
			}, err
		})
		stream, err := w.record(t.Context())
		assert.NilError(t, err)
		for range 2 {
			assert.NilError(t, stream.replay(counted))
		}
		assert.Check(t, slices.Equal(got, want), "%s: got %v, want %v", w.Name, got, want)
	}
}

// A strategyFunc is a strategy without parameters.
type strategyFunc func(strategy.StreamInfo) (routers.Builder, error)

func (f strategyFunc) Builder(info strategy.StreamInfo) (routers.Builder, error) { return f(info) }

func TestAFunctionRunsOnEveryWorkload(t *testing.T) {
	firstForLargest := strategy.FromFunc("first", func(p strategy.Producer) func(strategy.Record) int {
		largest := p.LargestKeys(1)[0].Name
		return func(r strategy.Record) int {
			if r.Key == largest {
				return 0
			}
			return r.ClientPartition
		}
	})
	for _, w := range Workloads() {
		w.Traffic.Duration = time.Second
		w.Traffic.Users.Count /= 10
		stream, err := w.record(t.Context())
		assert.NilError(t, err)
		assert.NilError(t, stream.replay(firstForLargest), w.Name)
	}
}
