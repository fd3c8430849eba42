package bench

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/minheap"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/tenancy"
)

// A throttle is the quota of a replication. It is nil if the strategy has none.
type throttle struct {
	rates    keyload.QuotaRates
	stats    *quotaStats
	admitted *admitted // nil if the quota is at the consumers
}

// installThrottle puts the quota of a deployment, if any, in front of its producers or its consumers.
func installThrottle(d *deployment, model *quotaModel, info strategy.StreamInfo) (*throttle, error) {
	quota := d.quota
	if quota == nil {
		return nil, nil
	}
	if quota.Rate.Bytes && !d.experiment.Traffic.HasSizes() {
		return nil, errors.New("the quota is in bytes, but the records have no sizes; give them sizes, or use a record rate")
	}
	limiter, err := quota.Limiter(info)
	if err != nil {
		return nil, err
	}
	t := &throttle{rates: d.experiment.quotaRates(quota), stats: newQuotaStats(d.stream)}
	if quota.At != strategy.AtConsumers {
		d.producers.quota = newProducerQuota(limiter, quota.Rate.Bytes, t.stats)
		t.admitted, err = model.admit(d, t.rates)
		return t, err
	}
	// Consumers share no state, so each has a limiter of its own. A tenant on four consumers gets four times the rate.
	d.config.Quota = &engine.ConsumerQuota{Bytes: quota.Rate.Bytes, New: func() tenancy.Admission {
		own, _ := quota.Limiter(info) // The same call succeeded above.
		return &consumerQuota{own, t.stats}
	}}
	return t, nil
}

// atProducers reports whether there is a quota, and the producers apply it.
func (t *throttle) atProducers() bool { return t != nil && t.admitted != nil }

// holdsBack reports whether a quota at the producers is below the peak of some tenant.
func (t *throttle) holdsBack() bool {
	return t.atProducers() && slices.Contains(t.admitted.HeldBack, true)
}

// apply returns the tenants whose peak exceeds the strategy's quota, or nil without a quota. A consumer that throttles a
// tenant cannot read past that tenant's backlog, and so is added to the overload.
func (t *throttle) apply(tenants *keyload.Tenants, overload *keyload.Overload, slotsOf func(key int) []int) []bool {
	switch {
	case t == nil:
		return nil
	case t.atProducers():
		return t.admitted.HeldBack
	}
	held, throttling := tenants.AboveOnAny(t.rates, overload.Owners, slotsOf)
	for _, consumer := range throttling {
		overload.Set(consumer, true)
	}
	return held
}

// A producerQuota delays or rejects records before they reach the topic. A delayed record keeps
// its position in the stream as its ID, so its salt and processing time do not change.
type producerQuota struct {
	limiter tenancy.Admission
	bytes   bool // the limiter counts bytes instead of records
	stats   *quotaStats

	// onUnadmitted is called for each record that is not admitted before the run ends. The
	// wait is in nanoseconds, or [collect.Never] for a rejection.
	onUnadmitted func(tenant int32, sent, wait int64)

	waiting  minheap.Heap[delayedRecord]
	next     int64 // earliest admission time in waiting
	sequence int64 // number of records delayed so far
	part     routers.Batch
	single   copiedBatch // scratch batch for releasing one record
}

func newProducerQuota(limiter tenancy.Admission, bytes bool, stats *quotaStats) *producerQuota {
	return &producerQuota{
		limiter: limiter,
		bytes:   bytes,
		stats:   stats,
		next:    math.MaxInt64,
		waiting: minheap.Heap[delayedRecord]{Less: (*delayedRecord).before},
	}
}

// pass applies the quota to a batch. It calls enter for admitted records in time order, including
// earlier records whose delay has ended.
func (g *producerQuota) pass(b *routers.Batch, enter func(*routers.Batch)) {
	// Records that pass at once are forwarded in runs, without a copy. A run ends where a record is delayed, or where
	// an earlier one becomes due, because the simulator needs ascending times.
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
func (g *producerQuota) admit(b *routers.Batch, i int) (at int64, ok bool) {
	tenant, units := b.Tenant[i], int64(1)
	if tenant == g.stats.exempt {
		return b.Time[i], true
	}
	if g.bytes {
		units = int64(b.Bytes[i])
	}
	return g.limiter.Admit(tenant, b.Time[i], units)
}

// delay queues record i until time at. A record that is rejected, or not due before the run ends, is only counted.
func (g *producerQuota) delay(b *routers.Batch, i int, at int64, ok bool) {
	switch {
	case g.stats.count(b.Tenant[i], at, ok):
		g.sequence++
		// The first delayed record shows which columns the stream has, and so shapes the batch for releasing records.
		if g.sequence == 1 {
			one := b.Part(i, i+1)
			g.single.set(&one)
			g.single.Sent = make([]int64, 1)
		}
		g.waiting.Push(newDelayedRecord(b, i, at, g.sequence))
		g.next = g.waiting.Items[0].at
	case ok:
		g.onUnadmitted(b.Tenant[i], b.Time[i], at-b.Time[i])
	default:
		g.onUnadmitted(b.Tenant[i], b.Time[i], collect.Never)
	}
}

// release forwards the delayed records that are due.
//
// Each goes in a batch of its own, because a batch stands for consecutive positions in the stream.
func (g *producerQuota) release(now int64, enter func(*routers.Batch)) {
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
func (g *producerQuota) close(enter func(*routers.Batch)) { g.release(g.stats.end, enter) }

// A delayedRecord is waiting for quota.
type delayedRecord struct {
	sent, at int64
	sequence int64 // breaks ties in send order

	slice                              int64
	first                              int
	key, entity, tenant, bytes, source int32
}

func newDelayedRecord(b *routers.Batch, i int, at, number int64) delayedRecord {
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
func (r *delayedRecord) fill(b *routers.Batch) {
	set := func(column []int32, x int32) {
		if column != nil {
			column[0] = x
		}
	}
	b.Slice = r.slice
	b.First = r.first
	b.Time[0] = r.at
	b.Key[0] = r.key
	b.Tenant[0] = r.tenant
	b.Sent[0] = r.sent
	set(b.Entity, r.entity)
	set(b.Bytes, r.bytes)
	set(b.Source, r.source)
}

func (r *delayedRecord) before(other *delayedRecord) bool {
	return r.at < other.at || r.at == other.at && r.sequence < other.sequence
}

// A consumerQuota wraps a consumer's rate limiter to count delays.
type consumerQuota struct {
	tenancy.Admission
	stats *quotaStats
}

// Admit implements tenancy.Admission.
func (i *consumerQuota) Admit(tenant int32, now, units int64) (at int64, ok bool) {
	if tenant == i.stats.exempt {
		return now, true
	}
	at, ok = i.Admission.Admit(tenant, now, units)
	if at != now {
		i.stats.count(tenant, at, ok)
	}
	return at, ok
}

// quotaStats counts throttled records per tenant.
type quotaStats struct {
	stream     *sharedStream
	tenants    []collect.ThrottleStats
	unfinished []int64 // per tenant, the records sent after the warm-up that producers still hold at the end
	exempt     int32   // the index that stands for records without a tenant, or -1
	end        int64   // of the run, in nanoseconds
}

func newQuotaStats(stream *sharedStream) *quotaStats {
	names := stream.tenants.Names
	return &quotaStats{
		stream:     stream,
		tenants:    make([]collect.ThrottleStats, len(names)),
		unfinished: make([]int64, len(names)),
		exempt:     int32(slices.Index(names, "")),
		end:        stream.Duration(),
	}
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

func (h *quotaStats) total() (all collect.ThrottleStats) {
	for _, tenant := range h.tenants {
		all.Add(tenant)
	}
	return all
}

func (h *quotaStats) fill(r *Result) {
	all := h.total()
	r.QuotaDelayed = new(int(all.Delayed))
	r.QuotaRejected = new(int(all.Rejected))
	r.QuotaHeld = new(int(all.Held))

	for tenant, s := range h.tenants {
		if s.Total() > 0 {
			delay := TenantDelay{Tenant: h.stream.tenantName(tenant), Delayed: s.Delayed, Rejected: s.Rejected, Held: s.Held}
			r.TenantDelays = append(r.TenantDelays, delay)
		}
	}
	throttled := func(d TenantDelay) int64 { return d.Delayed + d.Rejected + d.Held }
	slices.SortStableFunc(r.TenantDelays, func(a, b TenantDelay) int { return cmp.Compare(throttled(b), throttled(a)) })
	r.TenantDelays = slices.Clone(r.TenantDelays[:min(maxListedTenants, len(r.TenantDelays))])
}
