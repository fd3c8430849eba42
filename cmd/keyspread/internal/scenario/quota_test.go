package scenario_test

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	_ "github.com/keyspread/keyspread/bench/testseed"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/tenancy"
)

// quotas extends the small scenario with quotas. The first of 10 tenants sends half of the
// traffic.
func quotas() string {
	return strings.NewReplacer(

		"tenants: {count: 10}", `tenants: {count: 10, distribution: "hotset:10%,50%"}`, "strategies:\n  - key-hash\n", `strategies:
  - key-hash
  - quota: {rate: 1e9/s}
  - quota: {rate: `+sized("30", "300")+`/s, burst: 500ms}
  - shuffle-shard: {quota: {rate: `+sized("30", "300")+`/s, over: reject}}
  - dedicated: {top: 1, quota: {rate: `+sized("20", "200")+`kB/s}}
`).Replace(small())
}

// Every record must be admitted, rejected or held, and tenant counts must add up. A quota that no
// tenant reaches must have no effect.
func TestQuotasConserveRecords(t *testing.T) {
	results := run(t, read(t, quotas()), bench.Runner{})
	variants := len(results) / 2 // results per partition count
	free, unreached := results[0], results[1]
	for i, r := range results {
		if r.QuotaDelayed == nil {
			if i%variants != 0 && strings.HasPrefix(r.Label, "quota") {
				t.Errorf("%s: quota metrics are missing", r.Label)
			}
			continue
		}
		if sent := r.Records + int64(*r.QuotaRejected+*r.QuotaHeld); sent != free.Records {
			t.Errorf("%s: %d records, of %d sent", r.Label, sent, free.Records)
		}
		var delayed, rejected, held int64
		for _, d := range r.TenantDelays {
			delayed, rejected, held = delayed+d.Delayed, rejected+d.Rejected, held+d.Held
		}
		if delayed != int64(*r.QuotaDelayed) || rejected != int64(*r.QuotaRejected) || held != int64(*r.QuotaHeld) {
			t.Errorf("%s: tenant totals are %d, %d and %d, want %d, %d and %d",
				r.Label, delayed, rejected, held, *r.QuotaDelayed, *r.QuotaRejected, *r.QuotaHeld)
		}
		rejects := strings.Contains(r.Label, "reject")
		if unreached := strings.Contains(r.Label, "1000000000/s"); unreached != (delayed+rejected+held == 0) ||
			!unreached && rejects != (rejected > 0) || rejects && delayed+held > 0 {
			t.Errorf("%s: %d delayed, %d rejected, %d held", r.Label, delayed, rejected, held)
		}
	}
	assert.Check(t, finding.Has(unreached.Findings, finding.NoEffect))
	unreached.Findings = slices.DeleteFunc(unreached.Findings, func(f finding.Finding) bool { return f.Code == finding.NoEffect })
	unreached.QuotaDelayed, unreached.QuotaRejected, unreached.QuotaHeld = nil, nil, nil
	maps.DeleteFunc(unreached.Intervals, func(name string, _ [2]float64) bool { return strings.HasPrefix(name, "quota") })
	unreached.Result.Label = free.Result.Label
	if asJSON(t, free.Result) != asJSON(t, unreached.Result) {
		t.Error(cmp.Diff(asJSON(t, free.Result), asJSON(t, unreached.Result)))
	}
}

// Results must not depend on the batch size.
func TestQuotasAreDeterministic(t *testing.T) {
	if testing.Short() {
		t.Skip("runs in make test-long")
	}
	want := asJSON(t, run(t, read(t, quotas()), bench.Runner{Workers: 1}))
	for _, batch := range []int{1, 7, 20000} {
		s := read(t, quotas())
		if got := asJSON(t, run(t, inBatches(s, batch), bench.Runner{})); got != want {
			t.Errorf("batches of %d: %s", batch, cmp.Diff(want, got))
		}
	}
}

// A spy is key hashing with routers that log every admitted record.
type spy struct {
	strategy.Sharing
	routers []*spyingRouter
}

type admittedRecord struct {
	time       int64
	slice      int64
	number     int
	key        int32
	tenant     int32
	bytes      int32
	fromSource int32
}

func (s *spy) Builder(at strategy.StreamInfo) (partition.Builder, error) {
	plain := at.ClientBuilder()
	return func(keys *partition.KeyTable, partitions int) (partition.Router, error) {
		r, err := plain(keys, partitions)
		s.routers = append(s.routers, &spyingRouter{Router: r})
		return s.routers[len(s.routers)-1], err
	}, nil
}

type spyingRouter struct {
	partition.Router
	admitted []admittedRecord
}

func (r *spyingRouter) Fixed(key int) (int32, bool) { return partition.FixedSlot(r.Router, key) }

func (r *spyingRouter) Route(b *partition.Batch, slots []int32) {
	for i := range b.Len() {
		r.admitted = append(r.admitted,
			admittedRecord{b.Time[i], b.Slice, b.First + i, b.Key[i], b.Tenant[i], b.Bytes[i], b.Source[i]})
	}
	r.Router.Route(b, slots)
}

// K8: admitted records must be unchanged and in time order, and must conform to an independent
// token bucket.
func TestQuotaIsEnforced(t *testing.T) {
	const form = `
name: quota
workload: {duration: 3s, rate: 900/s, users: {count: 40}, tenants: {count: 4, distribution: "zipf:1"}, producers: 2, sizes: {uniform: {min: 1B, max: 90B}}}
topic: {partitions: [3]}
consumers: {service: {rate: 1000/s}}
`
	rapid.Check(t, func(t *rapid.T) {
		s, err := scenario.Read(strings.NewReader(form), "quota.yaml",
			scenario.Options{Set: []string{"workload.duration=" + sized("1s", "3s"), "consumers.model=" + sized("fifo", "kafka")}})
		if err != nil {
			t.Fatal(err)
		}
		inBytes, over := rapid.Bool().Draw(t,
			"bytes"), rapid.SampledFrom([]strategy.OverQuota{"delay", "reject"}).Draw(t, "over")
		quota := tenancy.Quota{Rate: rapid.Int64Range(180, 20_000).Draw(t, "rate")} // The burst must fit the largest record.
		quota.Burst = quota.Rate / 2
		all, some := new(spy), new(spy)
		some.Quota = &strategy.Quota{Rate: units.Rate{PerSecond: float64(quota.Rate), Bytes: inBytes},
			Burst: 5e8, Over: over}
		e := s.Cases()[0].Experiment
		e.Strategies = []strategy.Strategy{all, some}
		if _, err := (bench.Runner{Workers: 1, SkipVictims: true}).Run(t.Context(), e); err != nil {
			t.Fatal(err)
		}
		sent := map[admittedRecord]int64{} // send time of each record
		for _, router := range all.routers {
			for _, r := range router.admitted {
				time := r.time
				r.time = 0
				sent[r] = time
			}
		}
		for _, router := range some.routers {
			checkAdmitted(t, router.admitted, sent, quota, inBytes, over == "reject")
		}
	})
}

// checkAdmitted compares admitted records with their send times and the quota.
func checkAdmitted(
	t *rapid.T, all []admittedRecord, sent map[admittedRecord]int64, quota tenancy.Quota, inBytes, onTime bool,
) {
	buckets, seen, last := map[int32]*tenancy.Bucket{}, map[admittedRecord]bool{}, int64(0)
	for _, r := range all {
		now, units := r.time, int64(1)
		if inBytes {
			units = int64(r.bytes)
		}
		r.time = 0
		if at, ok := sent[r]; !ok || seen[r] || now < at || now < last || onTime && now != at {
			t.Fatalf("%+v admitted at %d, previous record at %d, sent at %d (%v)", r, now, last, at, ok)
		}
		seen[r], last = true, now
		if buckets[r.tenant] == nil {
			buckets[r.tenant] = tenancy.NewBucket(quota)
		}
		if !buckets[r.tenant].Take(now, units) {
			t.Fatalf("%+v admitted at %d, exceeding the quota", r, now)
		}
	}
}

// A consumer-side quota loses no records. Without fair queuing, it also delays other tenants.
func TestQuotaAtConsumers(t *testing.T) {
	text := crowdedScenario[:strings.Index(crowdedScenario, "  - key-hash")] + `  - key-hash
  - fair-queue: {quota: {rate: 1e9/s, at: consumers}}
  - fair-queue: {quota: {rate: 200/s, at: consumers}}
  - quota: {rate: 200/s, at: consumers}
  - quota: {rate: 200kB/s, at: consumers}
`
	results := run(t, read(t, text), bench.Runner{SkipVictims: true})
	free, unreached, fair, waiting, inBytes := results[0], results[1], results[2], results[3], results[4]
	for _, r := range results {
		if r.Records != free.Records || r.ReorderedRecords != 0 {
			t.Errorf("%s: %d records of %d, %d reordered", r.Label, r.Records, free.Records, r.ReorderedRecords)
		}
	}
	if *unreached.QuotaDelayed != 0 || *unreached.LatencyP50Seconds > *free.LatencyP50Seconds {
		t.Errorf("%s", asJSON(t, unreached))
	}
	for _, r := range []*scenario.Row{fair, waiting, inBytes} {
		if *r.QuotaDelayed+*r.QuotaHeld == 0 || *r.QuotaRejected != 0 || r.TenantDelays[0].Tenant.Reveal() != "tenant-0" {
			t.Errorf("%s: %+v", r.Label, r.TenantDelays)
		}
	}
	if *waiting.LatencyP50Seconds < 10**fair.LatencyP50Seconds {
		t.Errorf("median latency is %g s without fair queuing and %g s with it",
			*waiting.LatencyP50Seconds, *fair.LatencyP50Seconds)
	}
	for _, batch := range []int{1, 20000} {
		s := read(t, text)
		if got, want := asJSON(t, run(t, inBatches(s, batch), bench.Runner{SkipVictims: true})), asJSON(t,
			results); got != want {
			t.Errorf("batches of %d: %s", batch, cmp.Diff(want, got))
		}
	}
}

// Tenant x sends 100 records at once. At 1/s, record i enters the topic after i seconds.
func TestLatencyIncludesThrottling(t *testing.T) {
	send := func(ms int) []string {
		switch {
		case ms == 0:
			return strings.Fields(strings.Repeat("a,x ", 100))
		case ms%2000 == 0:
			return []string{"b,y"}
		}
		return nil
	}
	for _, c := range []struct {
		name, strategy, more string
		seconds              int
		max                  float64 // 0 means nil
		violations           int
	}{
		{"delayed", "quota: {rate: 1/s}", "", 200, 99.1, 0},
		{"fair", "fair-queue: {quota: {rate: 1/s}}", "", 200, 99.1, 0},
		{"rebalance", "quota: {rate: 1/s}",
			", changes: [{at: 90s, consumer: 0, stop: true, until: 150s, sessionTimeout: 20s}]", 200, 151, 0},
		{"held", "quota: {rate: 1/s}", "", 10, 99, 3},
		{"rejected", "quota: {rate: 1/s, over: reject}", "", 200, 0, 3},
	} {
		s := replay(t, c.seconds, send, fmt.Sprintf(`
consumers: {model: fifo, count: 1, parallelPartitions: true, service: {rate: 10/s, distribution: constant}%s}
strategies: [%s]
victims: {of: ["y"]}
assert: ["latencyP99Seconds <= 1h", "latencyMaxSeconds <= 1h", "tenantP99MaxSeconds <= 1h"]`, c.more, c.strategy))
		results := run(t, s, bench.Runner{})
		r := results[0]
		x := r.TenantLoads[slices.IndexFunc(r.TenantLoads, func(l bench.TenantLoad) bool { return l.Tenant.Reveal() == "x" })]
		for _, got := range []*float64{r.LatencyMaxSeconds, x.LatencyMaxSeconds} {
			if (got == nil) != (c.max == 0) || got != nil && math.Abs(*got-c.max) > 1e-6 {
				t.Errorf("%s: maximum latency %s, want %g", c.name, asJSON(t, got), c.max)
			}
		}
		if got := s.Violations(results); len(got) != c.violations {
			t.Errorf("%s: violations %v, want %d", c.name, got, c.violations)
		}
	}
}

// crowdedScenario overloads its consumers. One tenant sends half of the records.
const crowdedScenario = `
name: crowded
workload: {duration: 10s, rate: 3000/s, users: {count: 500}, tenants: {count: 10, distribution: "hotset:10%,50%"}, sizes: {uniform: {min: 10B, max: 2KiB}}}
topic: {partitions: [4], client: java}
consumers: {model: fifo, count: 2, service: {rate: 1000/s, distribution: exponential}, changes: [{at: 3s, consumer: 1, speed: 0.5, until: 5s}, {at: 6s, consumer: 0, stop: true, until: 7s}]}
strategies:
  - key-hash
  - fair-queue
  - per-tenant: {pools: [{top: 1, partitions: 1}], fair: true}
`

// With one tenant, fair queuing must be identical to FIFO.
func TestFairWithOneTenant(t *testing.T) {
	one := strings.Replace(crowdedScenario, `{count: 10, distribution: "hotset:10%,50%"}`, "{count: 1}", 1)
	one = one[:strings.Index(one, "  - per-tenant")]
	for _, text := range []string{one, strings.Replace(one, "rate: 1000/s", "rate: 1MB/s", 1)} {
		results := run(t, read(t, text), bench.Runner{})
		plain, fair := results[0], results[1]
		assert.Check(t, finding.Has(fair.Findings, finding.NoEffect))
		fair.Findings = slices.DeleteFunc(fair.Findings, func(f finding.Finding) bool { return f.Code == finding.NoEffect })
		fair.Result.Label = plain.Result.Label
		if asJSON(t, plain.Result) != asJSON(t, fair.Result) {
			t.Error(cmp.Diff(asJSON(t, plain.Result), asJSON(t, fair.Result)))
		}
	}
}

// Fair queuing must preserve key order and drain time, and lower the median latency, with any
// batch size.
func TestFairness(t *testing.T) {
	want := run(t, read(t, crowdedScenario), bench.Runner{Workers: 1})
	plain, fair := want[0], want[1]
	if fair.ReorderedRecords != 0 || fair.Records != plain.Records || fair.DrainSeconds != plain.DrainSeconds ||
		*fair.LatencyP50Seconds > 0.5**plain.LatencyP50Seconds {
		t.Errorf("%s\nwithout fair queuing: %s", asJSON(t, fair.Result), asJSON(t, plain.Result))
	}
	for _, batch := range []int{1, 20000} {
		s := read(t, crowdedScenario)
		if got := run(t, inBatches(s, batch), bench.Runner{}); asJSON(t, got) != asJSON(t, want) {
			t.Errorf("batches of %d: %s", batch, cmp.Diff(asJSON(t, want), asJSON(t, got)))
		}
	}
}

// Fair queuing reorders a key that several tenants share.
func TestFairOrderOfGroups(t *testing.T) {
	groups := strings.Replace(crowdedScenario, "workload: {", "workload: {key: group, groups: {count: 30}, ", 1)
	results := run(t, read(t, groups), bench.Runner{})
	if results[0].ReorderedRecords != 0 || results[1].ReorderedRecords == 0 {
		t.Errorf("%d records reordered without fair queuing, %d with it",
			results[0].ReorderedRecords, results[1].ReorderedRecords)
	}
}
