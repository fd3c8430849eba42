package bench

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/minheap"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/tenancy"
)

// A producerQuota delays or rejects records before they reach the topic. A delayed record keeps
// its position in the stream as its ID, so its salt and processing time do not change.
type producerQuota struct {
	*strategy.Admission
	quotaStats *quotaStats
	unnamed    int32 // tenant index of records without a tenant, which are exempt

	// recordUnadmitted is called for each record that is not admitted before the run ends. The
	// wait is in nanoseconds, or [metrics.Never] for a rejection.
	recordUnadmitted func(tenant int32, sent, wait int64)

	waiting  minheap.Heap[delayedRecord]
	next     int64 // earliest admission time in waiting
	sequence int64 // number of records delayed so far
	part     partition.Batch
	single   copiedBatch // scratch batch for releasing one record
}

// newProducerQuota returns the strategy's producer-side quota, or nil if it has none.
func newProducerQuota(s strategy.Strategy, info strategy.StreamInfo, stats *quotaStats,
	sizes bool) (*producerQuota, error) {
	policy, ok := s.(strategy.TenantPolicy)
	if !ok {
		return nil, nil
	}
	a, err := policy.Admission()
	if a == nil || err != nil {
		return nil, err
	}
	if a.Bytes && !sizes {
		return nil, errNoSizes
	}
	return &producerQuota{
		Admission: a, quotaStats: stats, unnamed: info.Tenants.Unnamed(), next: math.MaxInt64,
		waiting: minheap.Heap[delayedRecord]{Less: (*delayedRecord).before},
	}, nil
}

var errNoSizes = errors.New("the quota is in bytes, but the records have no sizes; add workload.sizes")

// pass applies the quota to a batch. It calls enter for admitted records in time order, including
// earlier records whose delay has ended.
func (g *producerQuota) pass(b *partition.Batch, enter func(*partition.Batch)) {
	from := 0 // first record not yet forwarded or delayed
	enterUpTo := func(to int) {
		if to > from {
			g.part = b.Part(from, to)
			g.part.Sent = g.part.Time
			enter(&g.part)
		}
		from = to
	}
	for i, now := range b.Time {
		if g.next <= now {
			enterUpTo(i)
			g.release(now, enter)
		}
		if at, ok := g.admit(b, i); at != now || !ok {
			enterUpTo(i)
			from++
			g.delay(b, i, at, ok)
		}
	}
	enterUpTo(b.Len())
}

// admit returns the admission time of record i, or false if it is rejected.
func (g *producerQuota) admit(b *partition.Batch, i int) (at int64, ok bool) {
	tenant, units := b.Tenant[i], int64(1)
	if tenant == g.unnamed {
		return b.Time[i], true
	}
	if g.Bytes {
		units = int64(b.Bytes[i])
	}
	return g.Admit(tenant, b.Time[i], units)
}

// delay queues record i until time at. A record that is rejected, or not due before the run ends, is only counted.
func (g *producerQuota) delay(b *partition.Batch, i int, at int64, ok bool) {
	switch {
	case g.quotaStats.count(b.Tenant[i], at, ok):
		g.sequence++
		if g.sequence == 1 {
			one := b.Part(i, i+1)
			g.single.set(&one)
			g.single.Sent = make([]int64, 1)
		}
		g.waiting.Push(newDelayedRecord(b, i, at, g.sequence))
		g.next = g.waiting.Items[0].at
	case ok:
		g.recordUnadmitted(b.Tenant[i], b.Time[i], at-b.Time[i])
	default:
		g.recordUnadmitted(b.Tenant[i], b.Time[i], metrics.Never)
	}
}

// release forwards the delayed records that are due.
func (g *producerQuota) release(now int64, enter func(*partition.Batch)) {
	for g.next <= now {
		r := g.waiting.Pop()
		g.next = math.MaxInt64
		if g.waiting.Len() > 0 {
			g.next = g.waiting.Items[0].at
		}
		r.fill(&g.single.Batch)
		enter(&g.single.Batch)
	}
}

// close forwards the remaining delayed records after the last batch.
func (g *producerQuota) close(enter func(*partition.Batch)) { g.release(g.quotaStats.end, enter) }

// A delayedRecord is waiting for quota.
type delayedRecord struct {
	sent, at int64
	sequence int64 // breaks ties in send order

	slice                              int64
	first                              int
	key, entity, tenant, bytes, source int32
}

func newDelayedRecord(b *partition.Batch, i int, at, number int64) delayedRecord {
	value := func(column []int32) int32 {
		if column == nil {
			return 0
		}
		return column[i]
	}
	return delayedRecord{
		sent: b.Time[i], at: at, sequence: number, slice: b.Slice, first: b.First + i,
		key: b.Key[i], entity: value(b.Entity), tenant: b.Tenant[i], bytes: value(b.Bytes), source: value(b.Source),
	}
}

// fill copies the record into a batch of length one.
func (r *delayedRecord) fill(b *partition.Batch) {
	set := func(column []int32, x int32) {
		if column != nil {
			column[0] = x
		}
	}
	b.Slice, b.First, b.Time[0], b.Key[0], b.Tenant[0] = r.slice, r.first, r.at, r.key, r.tenant
	b.Sent[0] = r.sent
	set(b.Entity, r.entity)
	set(b.Bytes, r.bytes)
	set(b.Source, r.source)
}

func (r *delayedRecord) before(other *delayedRecord) bool {
	return r.at < other.at || r.at == other.at && r.sequence < other.sequence
}

// quantumBytes is how many bytes a tenant may process per fair-queuing round when consumer throughput is in bytes.
const quantumBytes = 16 << 10

// configureConsumers applies the strategy's fair queuing and consumer-side quota to c.
func configureConsumers(c *sim.Config, s strategy.Strategy, info strategy.StreamInfo, stats *quotaStats,
	sizes bool) error {
	policy, ok := s.(strategy.TenantPolicy)
	if !ok {
		return nil
	}
	d := policy.Scheduling()
	if c.Fair = d.FairQueue; c.Fair != nil {
		quantum := c.Service.Mean()
		if c.Service.PerByte {
			quantum *= quantumBytes
		}
		c.Fair.Quantum = max(1, int64(quantum))
	}
	if d.Quota == nil {
		return nil
	}
	first, err := d.Quota()
	if err != nil {
		return err
	}
	if first.Bytes && !sizes {
		return errNoSizes
	}
	c.Quota = &sim.ConsumerQuota{Bytes: first.Bytes, New: func() tenancy.Admission {
		a, _ := d.Quota() // The same call succeeded above.
		return &consumerQuota{a.Admission, stats, info.Tenants.Unnamed()}
	}}
	return nil
}

// A consumerQuota wraps a consumer's rate limiter to count delays.
type consumerQuota struct {
	tenancy.Admission
	quotaStats *quotaStats
	unnamed    int32 // tenant index of records without a tenant, which are exempt
}

// Admit implements tenancy.Admission.
func (i *consumerQuota) Admit(tenant int32, now, units int64) (at int64, ok bool) {
	if tenant == i.unnamed {
		return now, true
	}
	if at, ok = i.Admission.Admit(tenant, now, units); at != now {
		i.quotaStats.count(tenant, at, ok)
	}
	return at, ok
}

// quotaStats counts throttled records per tenant.
type quotaStats struct {
	tenants []metrics.ThrottleStats
	end     int64 // end of the run, in nanoseconds
}

// count records a delay or rejection and reports whether the record is admitted within the run.
func (h *quotaStats) count(tenant int32, at int64, ok bool) bool {
	t := &h.tenants[tenant]
	switch {
	case !ok:
		t.Rejected++
	case at >= h.end:
		t.Held++
	default:
		t.Delayed++
		return true
	}
	return false
}

func (t *trial) setQuotas(r *Result) {
	if t.quotaStats == nil {
		return
	}
	var all metrics.ThrottleStats
	order := make([]int, 0, len(t.quotaStats.tenants))
	for tenant, h := range t.quotaStats.tenants {
		all.Add(h)
		if h.Total() > 0 {
			order = append(order, tenant)
		}
	}
	slices.SortStableFunc(order,
		func(a, b int) int {
			return cmp.Compare(t.quotaStats.tenants[b].Total(), t.quotaStats.tenants[a].Total())
		})
	for _, tenant := range order[:min(maxListedTenants, len(order))] {
		h := t.quotaStats.tenants[tenant]
		r.TenantDelays = append(r.TenantDelays, TenantDelay{t.stream.tenants.Names[tenant], h.Delayed, h.Rejected, h.Held})
	}
	delayed, rejected, held := int(all.Delayed), int(all.Rejected), int(all.Held)
	r.QuotaDelayed, r.QuotaRejected, r.QuotaHeld = &delayed, &rejected, &held
}

// recordUnadmitted includes a record that never reached the topic in the latency histograms.
// Otherwise a quota would look better the more records it blocked.
func (t *trial) recordUnadmitted(tenant int32, sent, wait int64) {
	if sent < int64(t.scenario.Workload.Warmup) {
		return
	}
	if wait != metrics.Never {
		t.unfinished[tenant]++
	}
	t.tenants.Loads()[tenant].Latency.Add(wait)
	if t.latency != nil {
		t.latency.Total.Add(wait)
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
	return finite(seconds(h.Max()))
}

// markIncompleteLatencies flags the latency metrics that depend on rejected or held records.
func (t *trial) markIncompleteLatencies(r *Result) {
	if t.quota == nil || *r.QuotaRejected+*r.QuotaHeld == 0 {
		return
	}
	mark := func(name string, q, value float64, unfinished, all int64) {
		if math.IsInf(value, 1) || float64(unfinished) > (1-q)*float64(all) {
			r.IncompleteLatencies = append(r.IncompleteLatencies, name)
		}
	}
	h, unfinished := &t.latency.Total, int64(0)
	for _, n := range t.unfinished {
		unfinished += n
	}
	mark("latencyP50Seconds", 0.5, h.Quantile(0.5), unfinished, h.Count())
	mark("latencyP99Seconds", 0.99, h.Quantile(0.99), unfinished, h.Count())
	mark("latencyMaxSeconds", 1, h.Quantile(1), unfinished, h.Count())
	for tenant, l := range t.tenants.Loads() {
		if !slices.Contains(t.stream.noisy, int32(tenant)) {
			mark("tenantP99MaxSeconds", 0.99, t.p99(tenant), t.unfinished[tenant], l.Latency.Count())
		}
	}
	r.IncompleteLatencies = slices.Compact(r.IncompleteLatencies)
	if n := int64(*r.QuotaRejected); n > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf(
			"The quota rejects %s. Latencies that depend on them are not available.", units.Plural(n, "record")))
	}
	if unfinished > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf(
			"The quota delays %s past the end of the run. Their latency excludes processing time.",
			units.Plural(unfinished, "record")))
	}
}
