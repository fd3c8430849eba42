package scenario_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
)

// healthy has four consumers at 50% utilisation.
const healthy = `
name: healthy
workload: {duration: 60s, rate: 200/s, users: {count: 5000}}
topic: {partitions: [4]}
consumers: {count: 4, service: {rate: 100/s}}
`

// A limit must hold for every timing, not only for the median.
func TestLimitsCoverTheWorstTiming(t *testing.T) {
	s := read(t, healthy, "changes=[{at: 20s, partitions: 8}]", "kafka.consumer.metadata.max.age.ms=5000",
		`assert=["lostRecords <= 0"]`)
	results := run(t, s, bench.Runner{})
	violations := s.Violations(results)
	assert.Equal(t, *results[0].LostRecords, 0)
	assert.Assert(t, len(violations) == 1 && violations[0].WorstTiming, "%v", violations)
}

// The quota still holds records at the end, so their latency is not known.
func TestIncompleteLatenciesMeetNoLimit(t *testing.T) {
	s := read(t, healthy, "workload.duration=2s", "workload.tenants={count: 2}", "strategies=[key-hash, quota: {rate: 50/s}]",
		`assert=["latencyMaxSeconds <= 1h"]`)
	violations := s.Violations(run(t, s, bench.Runner{}))
	assert.Assert(t, len(violations) == 1 && violations[0].Label == "quota(rate=50/s)", "%v", violations)
}
