package verify

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

func prepareTiny(t *testing.T, set ...string) *Comparison {
	t.Helper()
	const tiny = "{name: s, workload: {duration: 1s, rate: 9/s, keys: 3}, consumers: {count: 2, service: {rate: 90/s}}}"
	s, err := scenario.Read(strings.NewReader(tiny), "s.yaml", scenario.Options{Set: set, Strategies: []string{"key-hash"}})
	assert.NilError(t, err)
	report, err := Prepare(t.Context(), s, bench.Runner{MaxTimings: 1})
	assert.NilError(t, err)
	return report.Comparisons[0]
}

func TestLimitsOnRecords(t *testing.T) {
	c := prepareTiny(t)
	for records, want := range map[int]string{
		0: "the workload has no records", 1: "", limits.MeasuredRecords: "",
		limits.MeasuredRecords + 1: "a measurement can have at most 50,000,000 records; add --set workload.duration=1m",
	} {
		c.Records = int64(records)
		assert.Equal(t, c.unsupported(), want)
	}
}

func TestTheBrokerHasTheTimersOfTheConsumerProtocol(t *testing.T) {
	const stop = "consumers.changes=[{at: 100ms, consumer: 0, stop: true}]"
	assert.Check(t, newRun(prepareTiny(t, stop)).brokerSettings() == nil)
	c := prepareTiny(t, stop, "kafka={consumer: {group.protocol: consumer}}")
	assert.DeepEqual(t, newRun(c).brokerSettings(), [][2]string{
		{"group.consumer.heartbeat.interval.ms", "5000"}, {"group.consumer.session.timeout.ms", "45000"},
	})
}

func TestAGroupStartsWithoutItsLaterMembers(t *testing.T) {
	r := newRun(prepareTiny(t, "changes=[{at: 500ms, consumers: 3}]"))
	assert.Equal(t, r.groups[0].size, 3)
	assert.Equal(t, r.groups[0].initialSize(r), 2)
}
