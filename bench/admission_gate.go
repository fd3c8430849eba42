package bench

import (
	"container/heap"
	"errors"
	"math"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// A gate stands before a topic and lets each record in when its tenant's quota allows
// it. A record that waits keeps its name, and with it all that is random about it.
type gate struct {
	*Admission
	heldUp *heldUp
	nobody int32 // tenant without a name, who has no quota

	// missed is called for a record that does not enter within the run. It would have to
	// wait for so many ns, or [metrics.Never].
	missed func(tenant int32, sent, wait int64)

	waiting lateRecords
	next    int64 // when the first of them enters
	late    int64 // records that had to wait so far
	part    partition.Batch
	one     copiedBatch // of a single record, with the columns that the stream has
}

// newGate returns the gate of a strategy, nil if all records enter when they are sent.
func newGate(s Strategy, at StreamFacts, heldUp *heldUp, sizes bool) (*gate, error) {
	admitting, ok := s.(Admitting)
	if !ok {
		return nil, nil
	}
	a, err := admitting.Admission(at)
	if a == nil || err != nil {
		return nil, err
	}
	if a.Bytes && !sizes {
		return nil, errNoSizes
	}
	return &gate{Admission: a, heldUp: heldUp, nobody: at.Tenants.nobody(), next: math.MaxInt64}, nil
}

var errNoSizes = errors.New("the quota counts bytes, and records have no sizes: write workload.sizes, or a rate in records")

// pass takes records that are sent, and hands on those that enter up to then, in the
// order of their times. What is handed on together was sent one after the other.
func (g *gate) pass(b *partition.Batch, enter func(*partition.Batch)) {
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
			g.holdUp(b, i, at, ok)
		}
	}
	enterUpTo(b.Len())
}

// admit asks when record i enters, and whether.
func (g *gate) admit(b *partition.Batch, i int) (at int64, ok bool) {
	tenant, units := b.Tenant[i], int64(1)
	if tenant == g.nobody {
		return b.Time[i], true
	}
	if g.Bytes {
		units = int64(b.Bytes[i])
	}
	return g.Admit(tenant, b.Time[i], units)
}

// holdUp keeps record i until it enters, if it does within the run.
func (g *gate) holdUp(b *partition.Batch, i int, at int64, ok bool) {
	switch {
	case g.heldUp.count(b.Tenant[i], b.Time[i], at, ok):
		g.late++
		if g.late == 1 {
			one := b.Part(i, i+1)
			g.one.set(&one)
			g.one.Sent = make([]int64, 1)
		}
		heap.Push(&g.waiting, newLateRecord(b, i, at, g.late))
		g.next = g.waiting[0].at
	case ok:
		g.missed(b.Tenant[i], b.Time[i], at-b.Time[i])
	default:
		g.missed(b.Tenant[i], b.Time[i], metrics.Never)
	}
}

// release lets in whose time has come.
func (g *gate) release(now int64, enter func(*partition.Batch)) {
	for g.next <= now {
		r := heap.Pop(&g.waiting).(*lateRecord)
		g.next = math.MaxInt64
		if len(g.waiting) > 0 {
			g.next = g.waiting[0].at
		}
		r.fill(&g.one.Batch)
		enter(&g.one.Batch)
	}
}

// close lets in all that enter before the run ends, when everything is sent.
func (g *gate) close(enter func(*partition.Batch)) { g.release(g.heldUp.end, enter) }

// A lateRecord enters after it was sent.
type lateRecord struct {
	sent, at int64
	number   int64 // among late records, in the order in which they were sent

	slice                              int64
	first                              int
	key, entity, tenant, bytes, source int32
}

func newLateRecord(b *partition.Batch, i int, at, number int64) *lateRecord {
	of := func(column []int32) int32 {
		if column == nil {
			return 0
		}
		return column[i]
	}
	return &lateRecord{
		sent: b.Time[i], at: at, number: number, slice: b.Slice, first: b.First + i,
		key: b.Key[i], entity: of(b.Entity), tenant: b.Tenant[i], bytes: of(b.Bytes), source: of(b.Source),
	}
}

// fill makes a batch of one record that of the late one.
func (r *lateRecord) fill(b *partition.Batch) {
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

// lateRecords are a heap, in the order in which they enter.
type lateRecords []*lateRecord

func (l lateRecords) Len() int      { return len(l) }
func (l lateRecords) Swap(i, j int) { l[i], l[j] = l[j], l[i] }
func (l lateRecords) Less(i, j int) bool {
	return l[i].at < l[j].at || l[i].at == l[j].at && l[i].number < l[j].number
}
func (l *lateRecords) Push(x any) { *l = append(*l, x.(*lateRecord)) }
func (l *lateRecords) Pop() any {
	n := len(*l) - 1
	last := (*l)[n]
	(*l)[n] = nil // its memory is free
	*l = (*l)[:n]
	return last
}
