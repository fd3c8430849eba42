package comparecmd

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/strategy/strategytest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
)

// balanceUnder returns the balance of workloads under a hash, as the results of benchmarks.
func balanceUnder(t *testing.T, hash *partition.Client, workloads []strategytest.Workload) *resultSet {
	output := "Unit utilisation assume=exact better=lower\nUnit imbalance assume=exact better=lower\n"
	for _, w := range workloads {
		if w.Problem != strategytest.MovingKeys { // The medians for steady keys do not depend on the length of the run.
			w.Traffic.Duration = time.Second
		}
		w.Strategies = []strategy.Strategy{strategy.Partitioner{Client: hash}}
		results, err := bench.Runner{MaxTimings: 1}.Run(t.Context(), &w.Experiment)
		assert.NilError(t, err)
		output += fmt.Sprintf("Benchmark/workload=%s 1 %g utilisation %g imbalance\n", w.Name, results[0].Utilisation, *results[0].Imbalance)
	}
	results, err := readResults(strings.NewReader(output), "the output")
	assert.NilError(t, err)
	return results
}

func TestTheGateTellsAGoodHashFromARuinedOne(t *testing.T) {
	testmode.SkipUnlessLong(t) // The test simulates nine workloads under three hashes.
	t.Parallel()
	invented := slices.DeleteFunc(strategytest.Workloads(), func(w strategytest.Workload) bool { return w.Traffic.Replays() })
	murmur2 := balanceUnder(t, nil, invented)
	changes := func(hash *partition.Client, workloads []strategytest.Workload) []Change {
		c, err := compareResults(murmur2, balanceUnder(t, hash, workloads), Options{AllowMissing: true})
		assert.NilError(t, err)
		assert.Equal(t, len(c.Benchmarks), len(workloads))
		return c.Benchmarks
	}
	crc32, err := partition.Lookup("librdkafka")
	assert.NilError(t, err)
	for _, hash := range []*partition.Client{partition.Jump(), crc32} {
		for _, b := range changes(hash, invented) {
			for _, e := range b.Exact { // An improvement counts too, because the change back would fail.
				change := math.Max(e.Head/e.Base, e.Base/e.Head) - 1
				assert.Check(t, change < exactTolerance, "%s: %s has %+v", hash.Name, b.Name, e)
			}
		}
	}
	oneEmpty := partition.FromFunc("ruined", func(key []byte, partitions int) int {
		return int(uint32(partition.Murmur2(key)) % uint32(max(1, partitions-1)))
	})
	even := changes(oneEmpty, invented[:1])[0]
	assert.Check(t, even.Exact[0].Worsened && even.Exact[1].Worsened, "%+v", even)
}
