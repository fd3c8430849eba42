package bench

import (
	"errors"
	"math"

	"github.com/keyspread/keyspread/bench/internal/minheap"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// A producerQuota stands before a topic and lets each record in when its tenant's quota allows
// it. A record that waits keeps its name, and with it all that is random about it.
type producerQuota struct {
	*Admission
	quotaStats *quotaStats
	unnamed    int32 // tenant without a name, who has no quota

	// recordUnadmitted is called for a record that does not enter within the run. It would have to
	// wait for so many ns, or [metrics.Never].
	recordUnadmitted func(tenant int32, sent, wait int64)

	waiting  minheap.Heap[delayedRecord]
	next     int64 // when the first of them enters
	sequence int64 // records that had to wait so far
	part     partition.Batch
	single   copiedBatch // of a single record, with the columns that the stream has
}

// newProducerQuota returns the gate of a strategy, nil if all records enter when they are sent.
func newProducerQuota(s Strategy, at StreamInfo, stats *quotaStats, sizes bool) (*producerQuota, error) {
	policy, ok := s.(TenantPolicy)
	if !ok {
		return nil, nil
	}
	a, err := policy.Admission(at)
	if a == nil || err != nil {
		return nil, err
	}
	if a.Bytes && !sizes {
		return nil, errNoSizes
	}
	return &producerQuota{
		Admission: a, quotaStats: stats, unnamed: at.Tenants.Unnamed(), next: math.MaxInt64,
		waiting: minheap.Heap[delayedRecord]{Less: (*delayedRecord).before},
	}, nil
}

var errNoSizes = errors.New("the quota counts bytes, and records have no sizes: write workload.sizes, or a rate in records")

// pass takes records that are sent, and hands on those that enter up to then, in the
// order of their times. What is handed on together was sent one after the other.
func (g *producerQuota) pass(b *partition.Batch, enter func(*partition.Batch)) {
	from := 0 // first record that has neither entered nor been held up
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

// admit asks when record i enters, and whether.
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

// delay keeps record i until it enters, if it does within the run.
func (g *producerQuota) delay(b *partition.Batch, i int, at int64, ok bool) {
	switch {
	case g.quotaStats.count(b.Tenant[i], b.Time[i], at, ok):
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

// release lets in whose time has come.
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

// close lets in all that enter before the run ends, when everything is sent.
func (g *producerQuota) close(enter func(*partition.Batch)) { g.release(g.quotaStats.end, enter) }

// A delayedRecord enters after it was sent.
type delayedRecord struct {
	sent, at int64
	sequence int64 // among late records, in the order in which they were sent

	slice                              int64
	first                              int
	key, entity, tenant, bytes, source int32
}

func newDelayedRecord(b *partition.Batch, i int, at, number int64) delayedRecord {
	of := func(column []int32) int32 {
		if column == nil {
			return 0
		}
		return column[i]
	}
	return delayedRecord{
		sent: b.Time[i], at: at, sequence: number, slice: b.Slice, first: b.First + i,
		key: b.Key[i], entity: of(b.Entity), tenant: b.Tenant[i], bytes: of(b.Bytes), source: of(b.Source),
	}
}

// fill makes a batch of one record that of the late one.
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
