package scenario_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// The library names Go fields, whether it finds the error in the file or only in the run.
func TestErrorsOfTheLibraryAreRestated(t *testing.T) {
	const text = `name: t
workload: {duration: 2s, rate: 100/s, keys: 10, tenants: 3}
consumers: {service: {rate: 1000/s}}
`
	for _, c := range []struct{ set, want string }{
		{"workload.hot=[{key: a, rate: 1e10/s}]",
			"workload.hot[0].rate: 1e+10 records/s is above 1e+09; use a value such as 50000/s"},
		{"workload.sizes={fixed: 3GB}",
			"workload.sizes.fixed: 3000000000 must be from 0 to 2147483647; use a value such as 512B"},
		{"workload.arrivals={diurnal: {start: 2d}}", "workload.arrivals.diurnal.start: "},
		{"workload.topKey=1%", "workload.topKey: the largest of 10 keys"},
		{"workload.topTenant=99%", "workload.topTenant: "},
		{"consumers.changes=[{at: 0s, consumer: 0, speed: 0.5, until: 1s}, {at: 1s, consumer: 0, speed: 2000}]",
			"consumers.changes[1].speed: "},

		{"strategies=[salted: {window: 1s}]", "salted.window: applies only to online detection; add detect: online"},
		{"strategies=[salted: {keys: [user-0], top: 1}]", "salted: keys cannot be combined with top; remove one"},
		{"strategies=[isolated: {topicSalts: 2}]", "isolated.topicSalts: applies only to a separate topic; add topic: hot"},
		{"strategies=[per-tenant: {pools: [partitions: 1]}]",
			"pools[0]: no tenants are selected; add top: 3 or tenants: [tenant-0]"},
		{"strategies=[per-tenant: {quota: {at: consumers}}]",
			"quota.rate: is required for a quota at the consumers; use a value such as 500/s"},
		{"strategies=[overflow: {byBytes: true}]", "partitions: byBytes: needs record sizes"},
		{"strategies=[per-tenant: {pools: [{tenants: [tenant-0, tenant-0], partitions: 1}]}]",
			"pools[0].tenants[1]: is already selected"},
	} {
		s, err := scenario.Read(strings.NewReader(text), "t.yaml", scenario.Options{Set: []string{c.set}})
		if err == nil {
			_, err = scenario.RunCases(t.Context(), bench.Runner{}, s.Cases())
		}
		assert.Check(t, err != nil && strings.Contains(err.Error(), c.want), "%s: got %v, want %s", c.set, err, c.want)
	}
}
