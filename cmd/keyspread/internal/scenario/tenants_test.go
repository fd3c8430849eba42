package scenario_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition"
)

const tenantScenario = `
name: tenants
workload: {duration: 5s, rate: 4000/s, users: {count: 3000, distribution: "zipf:0.7"}, tenants: {count: 12, distribution: "zipf:1.5"}, sizes: {fixed: 10B}}
topic: {partitions: [8]}
consumers: {service: {rate: 600/s, distribution: exponential}}
`

func TestInvalidNoisyTenants(t *testing.T) {
	_, err := scenario.RunCases(t.Context(), bench.Runner{}, read(t, tenantScenario+"noisyTenants: [tenant-99]").Cases())
	unknown := finding.Finding{Code: finding.UnknownName, Severity: finding.Blocker, Name: partition.TenantName("tenant-99")}
	assert.ErrorIs(t, err, unknown)

	text := strings.Replace(tenantScenario, `tenants: {count: 12, distribution: "zipf:1.5"}, `, "", 1) + "noisyTenants: [tenant-1]"
	_, err = scenario.Read(strings.NewReader(text), "t.yaml", scenario.Options{})
	assert.ErrorContains(t, err, "noisyTenants: the workload has no tenants")
}

// These embedded scenarios state their conclusions as assertions, which must hold.
func TestConclusionsOfScenarios(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	for _, name := range []string{
		"noisy-neighbour", "huge-tenant", "many-tenants", "shifting-tenants", "hot-user", "trending-keys",
	} {
		content, file, err := scenario.OpenExample(name)
		if err != nil {
			t.Fatal(err)
		}
		s, err := scenario.Read(content, file, scenario.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if len(s.Assert) < 2 {
			t.Errorf("%s has too few assertions", name)
		}
		for _, b := range s.Violations(run(t, s, bench.Runner{})) {
			t.Errorf("%s: %+v", name, b)
		}
	}
}

func TestInvalidTenantStrategies(t *testing.T) {
	for _, row := range []struct{ strategy, set, want string }{
		{"fair-queue", "changes=[{at: 1s, partitions: 24}]", "fair queuing cannot be combined with partition"},
		{"quota: {rate: 1MB/s}", "", "the quota is in bytes, but the records have no sizes"},
		{"quota: {tenants: [{tenant: a, rate: 5/s}]}", "", "quota.rate: is required for the tenants that are not listed"},
		{"quota: {rate: 1/s, tenants: [{tenant: a, rate: 5MB/s}]}", "", "quota.tenants[0].rate: 5MB/s has another unit"},
		{"quota: {rate: 1/s, tenants: [{tenant: a, rate: 5/s}, {tenant: a, rate: 6/s}]}", "", "quota.tenants[1]: has no name, or is already"},
		{"quota: {rate: 1e12/s, burst: 8760h}", "", "burst of 1000000000000000000 is out of range"},
		{"quota: {rate: 1e13/s}", "", "is out of range"},
		{"per-tenant: {pools: [{top: 3, partitions: 12}]}", "", "12 of 12 partitions are dedicated"},
		{"dedicated: {top: 3, partitions: 1, consumers: 1000000}", "", "the limit is 1048576"},
		{"per-tenant: {pools: [{partitions: 4}]}", "", "per-tenant.pools[0]: no tenants are selected"},
		{"fair-queue: {buffer: 0}", "", "fair-queue.buffer: "},
		{"shuffle-shard: {buffer: 5}", "", "shuffle-shard.buffer: 5 has no effect without fair queuing; set fair: true"},
		{"dedicated: {buffer: 5}", "", "dedicated.buffer: 5 has no effect without fair queuing"},
		{"quota: {at: consumers}", "", "quota.rate: is required"},
		{"per-tenant: {pools: [{top: 1, partitions: 4}, {tenants: [tenant-0], partitions: 4}]}", "",
			`pools[1].tenants[0]: is already selected`},
		{"shuffle-shard", "workload={duration: 1s, rate: 100/s, users: {count: 10}}", "the workload has no tenants"},
	} {
		text := `
name: invalid
workload: {duration: 2s, rate: 100/s, users: {count: 10}, tenants: {count: 3, distribution: "zipf:2"}}
consumers: {service: {rate: 500/s}}
strategies: [` + row.strategy + "]"
		var o scenario.Options
		if row.set != "" {
			o.Set = []string{row.set}
		}
		s, err := scenario.Read(strings.NewReader(text), "t.yaml", o)
		if err == nil {
			_, err = scenario.RunCases(t.Context(), bench.Runner{}, s.Cases())
		}
		if err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: error %v, want %q", row.strategy, err, row.want)
		}
	}
}
