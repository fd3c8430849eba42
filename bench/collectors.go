package bench

import (
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
)

// The collectors of a replication observe the processed records. Each fills its own metrics of a [Result].
type collectors struct {
	balance *balanceCollector
	latency *latencyCollector
	order   *orderCollector
	changes *changeCollector
	tenants *tenantCollector // nil if the traffic has no tenants
	quota   *quotaStats      // nil without a quota
}

// newCollectors returns the collectors that a replication needs.
func newCollectors(spec replicationSpec, d *deployment, throttle *throttle) collectors {
	createdAt := d.config.SlotStartTimes()
	slots := len(createdAt)
	var c collectors
	if throttle != nil {
		c.quota = throttle.stats
	}
	if d.stream.tenants != nil {
		c.tenants = newTenantCollector(d, slots, d.stream.noisyTenants(spec))
	}
	c.balance = newBalanceCollector(d, createdAt)
	c.latency = newLatencyCollector(&d.config, slots, spec.Warmup)
	c.order = newOrderCollector(d, slots, mayReorder(d))
	c.changes = newChangeCollector(&d.config, spec.Experiment)
	d.producers.keys = newKeyTracker(d)
	if d.producers.quota != nil {
		d.producers.quota.onUnadmitted = c.addUnadmitted
	}
	return c
}

func (c collectors) observers() (list []engine.Observer) {
	if c.tenants != nil {
		list = append(list, c.tenants.loads)
	}
	list = append(list, c.latency.latency, c.latency.throughput, c.balance.loads, c.latency.lag, c.order, c.balance.keyLoads)
	for _, stats := range c.changes.stats {
		list = append(list, stats)
	}
	return list
}

// fill sets the metrics that both a simulation and a measurement have.
func (c collectors) fill(r *Result, s *engine.Sim) {
	c.balance.fill(r, s.Layout())
	c.latency.fill(r)
	c.order.fill(r)
	if c.tenants != nil {
		c.tenants.fill(r, s.Servers())
	}
	if c.quota != nil {
		c.quota.fill(r)
		c.markIncompleteLatencies(r)
	}
}

// addUnadmitted includes a record that never reached the topic in the latency histograms. Otherwise a quota would
// look better the more records it blocked.
func (c collectors) addUnadmitted(tenant int32, sent, wait int64) {
	if sent < c.tenants.warmup {
		return
	}
	if wait != collect.Never {
		c.quota.unfinished[tenant]++
	}
	c.tenants.loads.Loads()[tenant].Latency.Add(wait)
	c.latency.latency.Total.Add(wait)
}

// markIncompleteLatencies flags the latency metrics that depend on records which producers rejected or still hold.
func (c collectors) markIncompleteLatencies(r *Result) {
	var unfinished int64
	for _, n := range c.quota.unfinished {
		unfinished += n
	}
	rejected := c.quota.total().Rejected
	if rejected > 0 {
		r.add(finding.Finding{Code: finding.OverQuota, Variant: finding.Rejected, Count: rejected})
	}
	if unfinished > 0 {
		r.add(finding.Finding{Code: finding.OverQuota, Variant: finding.Delayed, Count: unfinished})
	}

	// The q-quantile ignores the slowest 1-q of the records. If more than that are still held, it depends on waits that
	// lack the time in the topic, and is only a lower bound. A rejected record makes it infinite.
	mark := func(name string, q, value float64, unfinished, all int64) {
		incomplete := math.IsInf(value, 1) || float64(unfinished) > (1-q)*float64(all)
		if incomplete && !slices.Contains(r.IncompleteLatencies, name) {
			r.IncompleteLatencies = append(r.IncompleteLatencies, name)
		}
	}
	h := &c.latency.latency.Total
	mark("latencyP50Seconds", 0.5, h.Quantile(0.5), unfinished, h.Count())
	mark("latencyP99Seconds", 0.99, h.Quantile(0.99), unfinished, h.Count())
	mark("latencyMaxSeconds", 1, h.Quantile(1), unfinished, h.Count())
	for tenant, l := range c.tenants.loads.Loads() {
		if !slices.Contains(c.tenants.noisy, tenant) {
			mark("tenantP99MaxSeconds", 0.99, c.tenants.p99(tenant), c.quota.unfinished[tenant], l.Latency.Count())
		}
	}
}

func seconds[T int64 | float64](ns T) float64 { return float64(ns) / 1e9 }

// finite returns nil for NaN and infinity, which JSON cannot represent.
func finite(x float64) *float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return nil
	}
	return &x
}
