package bench

import (
	"maps"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
)

// Tenant x sends 20 records at once. At 1/s, record i enters the topic after i seconds. Records without a tenant pass.
func TestLatencyIncludesThrottling(t *testing.T) {
	tail := []string{"latencyP99Seconds", "latencyMaxSeconds", "tenantP99MaxSeconds"}
	for name, c := range map[string]struct {
		quota      strategy.Quota
		counts     []int // delayed, rejected, held
		longest    *float64
		incomplete []string
		findings   []finding.Finding
	}{
		"delayed": {strategy.Quota{Rate: perSecond(2)}, []int{19, 0, 0}, new(9.6), nil, nil},
		"bytes":   {strategy.Quota{Rate: units.Rate{PerSecond: 200, Bytes: true}, Burst: 5e8}, []int{19, 0, 0}, new(9.6), nil, nil},
		"held": {
			strategy.Quota{Rate: perSecond(1)}, []int{9, 0, 10}, new(19.0), tail,
			[]finding.Finding{{Code: finding.OverQuota, Variant: finding.Delayed, Count: 10}},
		},
		"one held": {
			strategy.Quota{Rate: perSecond(1), Burst: 10e9}, []int{9, 0, 1}, new(10.0), tail,
			[]finding.Finding{{Code: finding.OverQuota, Variant: finding.Delayed, Count: 1}},
		},
		"rejected": {
			strategy.Quota{Rate: perSecond(1), Over: "reject"}, []int{0, 19, 0}, nil, append([]string{"latencyP50Seconds"}, tail...),
			[]finding.Finding{{Code: finding.OverQuota, Variant: finding.Rejected, Count: 19}},
		},
		"at the consumers": {strategy.Quota{Rate: perSecond(1), At: strategy.AtConsumers}, []int{9, 0, 10}, new(19.1), nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			e := scripted(t, 2, burst{0, "b1", "y", 1, 100}, burst{0.25, "a0", "x", 20, 100}, burst{3, "c1", "", 5, 100})
			e.Strategies, e.NoisyTenants = []strategy.Strategy{&c.quota}, tenantNames("y")
			r := result(t, e)
			assert.DeepEqual(t, []int{*r.QuotaDelayed, *r.QuotaRejected, *r.QuotaHeld}, c.counts)
			assert.DeepEqual(t, r.TenantDelays,
				[]TenantDelay{{partition.TenantName("x"), int64(c.counts[0]), int64(c.counts[1]), int64(c.counts[2])}}, rounding)
			x := r.TenantLoads[slices.IndexFunc(r.TenantLoads, func(l TenantLoad) bool { return l.Tenant.Reveal() == "x" })]
			assert.DeepEqual(t, []*float64{r.LatencyMaxSeconds, x.LatencyMaxSeconds}, []*float64{c.longest, c.longest}, rounding)
			assert.DeepEqual(t, r.IncompleteLatencies, c.incomplete)
			assert.DeepEqual(t, r.Findings, c.findings, rounding)
			e.Warmup = time.Second
			assert.DeepEqual(t, *result(t, e).LatencyMaxSeconds, 0.5, rounding)
		})
	}
}

func TestMostThrottledTenantsComeFirst(t *testing.T) {
	stream, err := openStream(scripted(t, 1, burst{0, "a0", "", 1, 0}).withDefaults(), 1, 1)
	assert.NilError(t, err)
	stream.tenants = &strategy.TenantInfo{Names: []string{"a", "b", "c", "d"}}
	stats := quotaStats{
		stream:  stream,
		tenants: []collect.ThrottleStats{{Delayed: 1}, {Rejected: 2}, {}, {Held: 3}},
	}
	var r Result
	stats.fill(&r)
	names := tenantNames("d", "b", "a")
	assert.DeepEqual(t, r.TenantDelays, []TenantDelay{{names[0], 0, 0, 3}, {names[1], 0, 2, 0}, {names[2], 1, 0, 0}}, rounding)
}

func TestDelayedRecordsKeepTheirOrder(t *testing.T) {
	first, second, third := &delayedRecord{at: 1, sequence: 2}, &delayedRecord{at: 1, sequence: 3}, &delayedRecord{at: 2, sequence: 1}
	assert.Check(t, first.before(second) && second.before(third) && !second.before(first) && !third.before(first))
}

// Admitted records are unchanged and in time order, and conform to an independent token bucket. Every other record is
// rejected or held.
func TestQuotaIsEnforced(t *testing.T) {
	type record struct {
		sent, slice                        int64
		position                           int
		key, entity, tenant, bytes, source int32
	}
	admit := func(s strategy.Strategy, each func(at int64, r record)) *replication {
		e := crowded(s)
		e.Traffic.Order, e.Traffic.Duration = traffic.ByTenant, time.Minute
		replication, err := openReplication(e)
		assert.NilError(t, err)
		d := replication.deployment
		assert.NilError(t, d.producers.drain(t.Context(), d.stream.Stream, func(b *routers.Batch, _ []int32) error {
			for i, at := range b.Time {
				each(at, record{b.SendTimes()[i], b.Slice, b.First + i, b.Key[i], b.Entity[i], b.Tenant[i], b.Bytes[i], b.Source[i]})
			}
			return nil
		}))
		return replication
	}
	sent := map[record]bool{}
	admit(&strategy.KeyHash{}, func(_ int64, r record) { sent[r] = true })
	for _, q := range []strategy.Quota{
		{Rate: perSecond(12)}, {Rate: perSecond(100)}, {Rate: perSecond(12), Over: "reject"}, {Rate: units.Rate{PerSecond: 12_000, Bytes: true}},
	} {
		q.Burst = 5e8
		left, latest := maps.Clone(sent), int64(0)
		full := map[int32]float64{} // by tenant, the second in which its bucket is full again
		throttled := admit(&q, func(at int64, r record) {
			cost := 1.0
			if q.Rate.Bytes {
				cost = float64(r.bytes)
			}
			full[r.tenant] = max(full[r.tenant], seconds(at)) + cost/q.Rate.PerSecond
			if !left[r] || at < max(latest, r.sent) || q.Over == "reject" && at != r.sent || full[r.tenant] > seconds(at)+0.500001 {
				t.Fatalf("%+v: %+v is admitted at %d", q, r, at)
			}
			delete(left, r)
			latest = at
		}).throttle.stats.total()
		assert.Equal(t, int64(len(left)), throttled.Rejected+throttled.Held)
	}
}

// Tenant y's record follows 20 of tenant x, which take 0.1 s each. It enters a buffer of 5 when 16 of them are done.
func TestBufferOfAFairQueue(t *testing.T) {
	e := scripted(t, 1, burst{0, "a0", "x", 20, 0}, burst{0.05, "b0", "y", 1, 0})
	e.Strategies = []strategy.Strategy{
		&strategy.FairQueue{}, &strategy.FairQueue{Buffer: 5},
		&strategy.ShuffleShard{Partitions: 1, Sharing: strategy.Sharing{Fair: true, Buffer: 5}},
	}
	for i, r := range results(t, e) {
		assert.DeepEqual(t, *r.TenantLoads[1].LatencyMaxSeconds, []float64{0.15, 1.65, 1.65}[i], rounding)
	}
	e.Strategies = []strategy.Strategy{&strategy.FairQueue{Buffer: -1}}
	_, err := Run(t.Context(), e)
	assert.ErrorContains(t, err, "Buffer: -1 must be")
}

// A throttled tenant blocks its consumer, unless that has a fair queue.
func TestQuotaAtConsumersDelaysOthers(t *testing.T) {
	e := scripted(t, 1, burst{0, "a0", "x", 5, 0}, burst{0.5, "b0", "y", 1, 0})
	e.Peak = time.Second
	quota := &strategy.Quota{Rate: perSecond(1), At: strategy.AtConsumers}
	e.Strategies = []strategy.Strategy{quota, &strategy.FairQueue{Quota: quota}}
	for i, r := range results(t, e) {
		assert.DeepEqual(t, []any{*r.TenantLoads[1].LatencyMaxSeconds, r.Series[0].LagTotal, *r.DelayedTenants},
			[][]any{{3.7, int64(5), 1}, {0.1, int64(4), 0}}[i], rounding)
	}
	quota.Rate.Bytes = true
	_, err := Run(t.Context(), e)
	assert.ErrorContains(t, err, "the records have no sizes")
}
