package metrics

import (
	"github.com/keyspread/keyspread/bench/internal/minheap"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/resequence"
)

// Resequencing simulates a [resequence.Buffer] downstream of the consumers. Unlike the resequencer
// assumed by [Order], it has size and time limits, so some records may remain out of order.
type Resequencing struct {
	watched  denseIndex
	buffer   *resequence.Buffer[int32, struct{}]
	sent     []uint64 // records sent so far by each entity in watched
	arrived  int64    // sum of sent
	records  int64    // records that have an entity
	pending  minheap.Heap[completion]
	deferred []completion // records with an unknown completion time
}

type completion struct {
	done     int64
	arrival  int64 // arrival position, used to break ties
	entity   int32 // index among the watched entities
	sequence uint64
}

func (c *completion) before(d *completion) bool {
	return c.done < d.done || c.done == d.done && c.arrival < d.arrival
}

// NewResequencing returns a collector, or an error if limits are invalid. split is as in
// [NewOrder].
func NewResequencing(entities int, split func(entity int) bool, limits resequence.Limits) (*Resequencing, error) {
	r := &Resequencing{watched: newDenseIndex(entities, split)}
	r.sent = make([]uint64, r.watched.n)
	r.pending.Less = (*completion).before
	var err error
	r.buffer, err = resequence.New(limits, func(int64, int32, uint64, struct{}) {})
	return r, err
}

// Arrive implements sim.Observer.
func (r *Resequencing) Arrive(b *partition.Batch, _ []int32, _, done []int64) {
	for i, e := range b.Entities() {
		if e < 0 {
			continue
		}
		r.records++
		index := r.watched.index(e)
		if index < 0 {
			continue
		}
		r.advance(b.Time[i])
		r.arrived++
		r.sent[index]++
		c := completion{done[i], r.arrived, int32(index), r.sent[index]}
		if c.done == unknown {
			r.deferred = append(r.deferred, c)
		} else {
			r.pending.Push(c)
		}
	}
}

// Resolve implements sim.Observer.
func (r *Resequencing) Resolve(b *partition.Batch, _ []int32, _, done []int64) {
	from, kept := 0, 0
	for i, e := range b.Entities() {
		if e < 0 || r.watched.index(e) < 0 {
			continue
		}
		c := r.deferred[from]
		from++
		if c.done = done[i]; c.done == unknown {
			r.deferred[kept] = c
			kept++
		} else {
			r.pending.Push(c)
		}
	}
	r.deferred = r.deferred[:kept]
}

// Finish implements sim.Observer.
func (r *Resequencing) Finish() {
	r.advance(unknown)
	for at, ok := r.buffer.Due(); ok; at, ok = r.buffer.Due() {
		r.buffer.Expire(at)
	}
}

// advance passes the records completed by now to the buffer. No later arrival can complete before
// them.
func (r *Resequencing) advance(now int64) {
	for r.pending.Len() > 0 && r.pending.Items[0].done <= now {
		c := r.pending.Pop()
		for at, ok := r.buffer.Due(); ok && at < c.done; at, ok = r.buffer.Due() {
			r.buffer.Expire(at)
		}
		r.buffer.Add(c.done, c.entity, c.sequence, struct{}{})
	}
}

// Counts returns the buffer's statistics. Entities that stay on one partition may bypass the
// buffer.
func (r *Resequencing) Counts() resequence.Counts { return r.buffer.Counts() }

// LateShare returns the fraction of records that arrived after the buffer had skipped them, or 0
// without records.
func (r *Resequencing) LateShare() float64 { return share(r.buffer.Counts().Late, r.records) }

// DelayMean returns the mean buffering delay over all records in ns, or 0 without records.
func (r *Resequencing) DelayMean() float64 {
	if r.records == 0 {
		return 0
	}
	return float64(r.buffer.Counts().WaitTotal) / float64(r.records)
}
