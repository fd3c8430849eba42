package scenario_test

import (
	"math"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition"
)

const tenantScenario = `
name: tenants
workload: {duration: 5s, rate: 4000/s, users: {count: 3000, distribution: "zipf:0.7"}, tenants: {count: 12, distribution: "zipf:1.5"}, sizes: {fixed: 10B}}
topic: {partitions: [8]}
consumers: {service: {rate: 600/s, distribution: exponential}}
`

// Per-tenant metrics must add up to the totals under every tenant strategy.
func TestTenantsAddUp(t *testing.T) {
	s := read(t, tenantScenario+`
strategies: [key-hash, two-choices, per-tenant, dedicated: {top: 2, consumers: 1}, shuffle-shard: {partitions: 2}]
`)
	for _, r := range run(t, s, bench.Runner{}) {
		var records, bytes, late int64
		for _, l := range r.TenantLoads {
			records, bytes, late = records+l.Records, bytes+l.Bytes, late+l.LagEnd
			if done := float64(l.Records-l.LagEnd) / 5; math.Abs(l.DoneRate-done) > 1e-9*done {
				t.Errorf("%s: %s has %g records/s done, want %g", r.Label, l.Tenant, l.DoneRate, done)
			}
		}
		if len(r.TenantLoads) != 12 || records != r.Records || bytes != r.Bytes {
			t.Errorf("%s: %d tenants sum to %d records and %d bytes; want %d records and %d bytes",
				r.Label, len(r.TenantLoads), records, bytes, r.Records, r.Bytes)
		}
		if end := r.Series[len(r.Series)-1]; r.DrainSeconds > 0 && late == 0 {
			t.Errorf("%s: no tenant has lag at the end, but draining lasts until %g s", r.Label, end.Seconds)
		}
	}
}

// Removing a fully isolated tenant must not change the other tenants' latency at all.
func TestBaselineRun(t *testing.T) {
	s := read(t, tenantScenario+`
victims: {of: [tenant-0, tenant-2], above: 1}
strategies: [key-hash, dedicated: {tenants: [tenant-0, tenant-2], partitions: 1, consumers: 1}]
`, "consumers.model=fifo")
	results := run(t, s, bench.Runner{})
	shared, isolated := results[0], results[1]
	if *shared.Victims != 10 || shared.NoisyTenants[0].Victims+shared.NoisyTenants[1].Victims != 10 ||
		shared.NoisyTenants[0].Victims < 9 {
		t.Errorf("%d victims on shared partitions: %+v", *shared.Victims, shared.NoisyTenants)
	}
	if *isolated.Victims != 0 || isolated.VictimsAbove != 1 {
		t.Errorf("%d victims despite dedicated consumers", *isolated.Victims)
	}
	// A baseline hashes the keys of all other tenants, so it equals the isolated run only if one tenant is set apart.
	isolated = run(t, read(t, tenantScenario+"strategies: [dedicated]", "consumers.model=fifo"), bench.Runner{})[0]
	for _, l := range isolated.TenantLoads {
		if noisy := l.Tenant.Reveal() == "tenant-0"; noisy != (l.BaselineP99Seconds == nil) ||
			!noisy && *l.BaselineP99Seconds != *l.LatencyP99Seconds {
			t.Errorf("%s: p99 %v, baseline %v", l.Tenant, l.LatencyP99Seconds, l.BaselineP99Seconds)
		}
	}
}

// Without any queueing, linger and jitter must not turn small tenants into victims.
func TestNoVictimsOnAnIdleTopic(t *testing.T) {
	r := run(t, read(t, tenantScenario, "workload.tenants.count=2000", "workload.rate=1000/s",
		"consumers.service={rate: 100000/s}"), bench.Runner{})[0]
	if *r.Victims != 0 {
		t.Errorf("%d victims", *r.Victims)
	}
}

// The noisy tenant defaults to the one with the highest peak rate.
func TestNoisyTenant(t *testing.T) {
	const burst = `
workload.hot=[{key: tenant-7, rate: 9000/s, from: 2s, to: 3s}]`
	for _, row := range []struct{ set, want string }{
		{"", "tenant-0"},
		{burst, "tenant-7"},
		{"\nvictims={of: [tenant-3]}", "tenant-3"},
	} {
		file, err := scenario.ReadFile(strings.NewReader(tenantScenario), "tenants.yaml")
		if err != nil {
			t.Fatal(err)
		}
		s, err := file.Scenario(scenario.Options{Set: append([]string{"workload.key=tenant"},
			strings.Split(row.set, "\n")[1:]...)})
		if err != nil {
			t.Fatal(err)
		}
		if r := run(t, s, bench.Runner{})[0]; len(r.NoisyTenants) != 1 || r.NoisyTenants[0].Tenant.Reveal() != row.want {
			t.Errorf("%s: %+v are noisy, want %s", row.set, r.NoisyTenants, row.want)
		}
	}
}

func TestInvalidVictims(t *testing.T) {
	_, err := scenario.Run(t.Context(), bench.Runner{}, read(t, tenantScenario+"victims: {of: [tenant-99]}"))
	unknown := finding.Finding{Code: finding.UnknownName, Severity: finding.Blocker, Name: partition.TenantName("tenant-99")}
	assert.ErrorIs(t, err, unknown)

	text := strings.Replace(tenantScenario, `tenants: {count: 12, distribution: "zipf:1.5"}, `, "", 1) + "victims: {above: 3}"
	_, err = scenario.Read(strings.NewReader(text), "t.yaml", scenario.Options{})
	assert.ErrorContains(t, err, "victims: the workload has no tenants")
}

// These embedded scenarios state their conclusions as assertions, which must hold.
func TestConclusionsOfScenarios(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in make test-long")
	}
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
		{"quota: {rate: 0.5/s}", "", "quota.rate: 0.5/s must be a whole number per second"},
		{"quota: {rate: 1e12/s, burst: 8760h}", "", "burst of 1000000000000000000 is out of range"},
		{"per-tenant: {pools: [{top: 3, partitions: 12}]}", "", "12 of 12 partitions are dedicated"},
		{"dedicated: {top: 3, partitions: 1, consumers: 1000000}", "", "the limit is 1048576"},
		{"per-tenant: {pools: [{partitions: 4}]}", "", "per-tenant.pools[0]: no tenants are selected"},
		{"quota: {at: consumers}", "", "quota.rate: is required"},
		{"per-tenant: {pools: [{top: 1, partitions: 4}, {tenants: [tenant-0], partitions: 4}]}", "",
			`pools[1]: tenants[0] is already selected`},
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
