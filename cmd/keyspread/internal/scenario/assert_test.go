package scenario_test

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
)

// healthy has four consumers at 50% utilisation.
const healthy = `
name: healthy
workload: {duration: 60s, rate: 200/s, users: {count: 5000}}
topic: {partitions: [4]}
consumers: {count: 4, service: {rate: 100/s}}
`

func TestBottlenecksAreNamed(t *testing.T) {
	for _, row := range []struct {
		set        string
		code       finding.Code
		overloaded bool
	}{
		{"workload.sizes.fixed=1MB workload.rate=1600/s consumers.service.rate=2000/s", finding.SmallFetches, true},
		{"workload.users.count=1 strategies=[threads]", finding.KeyExceedsThread, true},
		{"workload.rate=20/s workload.duration=30m consumers.service.rate=1/s", finding.Evictions, true},
		{"strategies=[share-group] consumers.count=200 consumers.service.rate=20/s workload.rate=2000/s " +
			"workload.arrivals=bursts", finding.FewLocks, false},
	} {
		r := run(t, read(t, healthy, strings.Fields(row.set)...), bench.Runner{})[0]
		f, found := finding.Find(r.Findings, row.code)
		assert.Check(t, found && (f.Subject == "livelock") == (row.code == finding.Evictions), "%s: %v", row.set, r.Findings)
		assert.Check(t, r.MeanUtilisation > 1 == row.overloaded && r.KeepsUp() != row.overloaded, "%s: %g", row.set, r.MeanUtilisation)
		assert.Check(t, r.CommittedLagMax == nil || int64(*r.CommittedLagMax) >= r.LagMax, row.set)
	}
	assert.Check(t, is.Len(run(t, read(t, healthy), bench.Runner{})[0].Findings, 0))
}

// A migration of many hours must end, and must keep every key in order.
func TestLongMigration(t *testing.T) {
	n := sized(5, 50) // consumers
	r := run(t, read(t, healthy, "workload.duration=24h", fmt.Sprintf("workload.rate=%g/s", 0.08*float64(n)),
		fmt.Sprintf("topic.partitions=[%d]", 2*n), fmt.Sprintf("consumers={count: %d, service: {rate: 0.05/s}}", n),
		fmt.Sprintf("changes=[{at: 12h, partitions: %d}]", 4*n),
		"migrations=[new-topic]", "kafka.consumer.max.poll.records=1"), bench.Runner{})[0]
	assert.Equal(t, r.Highest("reorderedRecords"), 0.0)
	assert.Assert(t, r.DrainSeconds < 3*24*3600, "%g s", r.DrainSeconds)
}

// A limit must hold for every timing, not only for the median.
func TestLimitsCoverTheWorstTiming(t *testing.T) {
	s := read(t, healthy, "changes=[{at: 20s, partitions: 8}]", "kafka.consumer.metadata.max.age.ms=5000",
		`assert=["lostRecords <= 0"]`)
	results := run(t, s, bench.Runner{})
	violations := s.Violations(results)
	assert.Equal(t, *results[0].LostRecords, 0)
	assert.Assert(t, len(violations) == 1 && violations[0].WorstTiming, "%v", violations)
}
