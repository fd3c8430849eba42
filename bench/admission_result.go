package bench

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
)

// A TenantDelay is what a quota does to the records of a tenant.
type TenantDelay struct {
	Tenant   string `json:"tenant"`
	Delayed  int64  `json:"delayed"`  // enter the topic, or are taken in by a consumer, later than without the quota, within the run
	Rejected int64  `json:"rejected"` // never enter
	Held     int64  `json:"held"`     // still wait when the run ends

	DelayMeanSeconds *float64 `json:"delayMeanSeconds"` // of those that are delayed; null if none is
	DelayMaxSeconds  *float64 `json:"delayMaxSeconds"`  // of those that are delayed or held
}

// quotaStats is what becomes of the records of each tenant that are above its quota.
type quotaStats struct {
	tenants []metrics.HeldUp
	end     int64 // of the run
}

// count counts a record that comes later than it was sent, or not at all, and reports
// whether it does within the run.
func (h *quotaStats) count(tenant int32, sent, at int64, ok bool) bool {
	t := &h.tenants[tenant]
	switch {
	case !ok:
		t.Rejected++
	case at >= h.end:
		t.Held++
		t.Longest = max(t.Longest, at-sent)
	default:
		t.Delay(at - sent)
		return true
	}
	return false
}

// setQuotas fills in what quotas do.
func (c *trial) setQuotas(r *Result) {
	if c.quotaStats == nil {
		return
	}
	var all metrics.HeldUp
	order := make([]int, 0, len(c.quotaStats.tenants))
	for tenant, h := range c.quotaStats.tenants {
		all.Add(h)
		if h.All() > 0 {
			order = append(order, tenant)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(c.quotaStats.tenants[b].All(), c.quotaStats.tenants[a].All()) })
	for _, tenant := range order[:min(maxListedTenants, len(order))] {
		r.TenantDelays = append(r.TenantDelays, newTenantDelay(c.stream.tenants.Names[tenant], c.quotaStats.tenants[tenant]))
	}
	total := newTenantDelay("", all)
	delayed, rejected, held := int(total.Delayed), int(total.Rejected), int(total.Held)
	r.QuotaDelayed, r.QuotaRejected, r.QuotaHeld = &delayed, &rejected, &held
	r.QuotaDelayMeanSeconds, r.QuotaDelayMaxSeconds = total.DelayMeanSeconds, total.DelayMaxSeconds
}

func newTenantDelay(tenant string, h metrics.HeldUp) TenantDelay {
	t := TenantDelay{Tenant: tenant, Delayed: h.Delayed, Rejected: h.Rejected, Held: h.Held}
	if h.Delayed > 0 {
		t.DelayMeanSeconds = pointer(seconds(h.Mean()))
	}
	if h.Delayed+h.Held > 0 {
		t.DelayMaxSeconds = pointer(seconds(float64(h.Longest)))
	}
	return t
}

// recordUnadmitted adds a record that does not enter the topic to the latencies. Otherwise a quota
// would look better the more records it keeps out.
func (c *trial) recordUnadmitted(tenant int32, sent, wait int64) {
	if sent < int64(c.scenario.Workload.Warmup) {
		return
	}
	if wait != metrics.Never {
		c.unfinished[tenant]++
	}
	c.tenants.Loads()[tenant].Latency.Add(wait)
	if c.latency != nil {
		c.latency.Total.Add(wait)
	}
}

// maxLatency returns the maximum of a histogram in seconds, or nil if a record was rejected.
func maxLatency(h interface {
	Max() int64
	Quantile(float64) float64
}) *float64 {
	if math.IsInf(h.Quantile(1), 1) {
		return nil
	}
	return pointer(seconds(h.Max()))
}

// markIncompleteLatencies marks the latencies that depend on records outside the topic.
func (c *trial) markIncompleteLatencies(r *Result) {
	if c.quota == nil || *r.QuotaRejected+*r.QuotaHeld == 0 {
		return
	}
	mark := func(name string, q, value float64, unfinished, all int64) {
		if math.IsInf(value, 1) || float64(unfinished) > (1-q)*float64(all) {
			r.IncompleteLatencies = append(r.IncompleteLatencies, name)
		}
	}
	h, unfinished := &c.latency.Total, int64(0)
	for _, n := range c.unfinished {
		unfinished += n
	}
	mark("latencyMeanSeconds", 1, h.Mean(), unfinished, h.Count())
	mark("latencyP50Seconds", 0.5, h.Quantile(0.5), unfinished, h.Count())
	mark("latencyP99Seconds", 0.99, h.Quantile(0.99), unfinished, h.Count())
	mark("latencyMaxSeconds", 1, h.Quantile(1), unfinished, h.Count())
	for tenant, l := range c.tenants.Loads() {
		if !slices.Contains(c.stream.noisy, int32(tenant)) {
			mark("tenantP99MaxSeconds", 0.99, c.p99(tenant), c.unfinished[tenant], l.Latency.Count())
		}
	}
	r.IncompleteLatencies = slices.Compact(r.IncompleteLatencies)
	if n := int64(*r.QuotaRejected); n > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf(
			"the quota rejects %s: latencies that depend on rejected records have no value", metrics.Plural(n, "record")))
	}
	if unfinished > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf(
			"the quota delays %s beyond the end of the run: latencies include this delay, but not the processing after it",
			metrics.Plural(unfinished, "record")))
	}
}
