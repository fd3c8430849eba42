package metrics

import (
	"container/heap"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting/resequence"
)

// Resequencing plays a [resequence.Buffer] downstream of the consumers: every record
// of a watched entity is handed to it when it is done. What [Order] says of a
// re-sequencer is one with room and time without end; here both are limited, so that
// the added latency and memory stand against the order that is restored. It is an
// observer of a simulation.
type Resequencing struct {
	watched watched
	buffer  *resequence.Buffer[int32, struct{}]
	sent    []uint64 // records of each watched entity
	arrived int64    // records of watched entities
	records int64    // of any entity
	pending completions
	aside   []completion // records that have no time yet
}

// A completion is a record of a watched entity that is done, or will be.
type completion struct {
	done     int64
	arrival  int64 // number among watched records
	entity   int32 // as watched
	sequence uint64
}

// completions is a heap, in the order in which records are done; those of one time in
// the order in which they arrived.
type completions []completion

func (c completions) Len() int      { return len(c) }
func (c completions) Swap(i, j int) { c[i], c[j] = c[j], c[i] }
func (c completions) Less(i, j int) bool {
	return c[i].done < c[j].done || c[i].done == c[j].done && c[i].arrival < c[j].arrival
}
func (c *completions) Push(x any) { *c = append(*c, x.(completion)) }
func (c *completions) Pop() any {
	last := (*c)[len(*c)-1]
	*c = (*c)[:len(*c)-1]
	return last
}

// NewResequencing returns a collector for so many entities. Of them only those that
// may reach several slots need to be watched; nil: all. The error is that of the
// limits.
func NewResequencing(entities int, split func(entity int) bool, limits resequence.Limits) (*Resequencing, error) {
	r := &Resequencing{watched: newWatched(entities, split)}
	r.sent = make([]uint64, r.watched.n)
	var err error
	r.buffer, err = resequence.New(limits, func(int64, int32, uint64, struct{}) {})
	return r, err
}

// Arrive implements the observer.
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
			r.aside = append(r.aside, c)
		} else {
			heap.Push(&r.pending, c)
		}
	}
}

// Resolve implements the observer.
func (r *Resequencing) Resolve(b *partition.Batch, _ []int32, _, done []int64) {
	from, kept := 0, 0
	for i, e := range b.Entities() {
		if e < 0 || r.watched.index(e) < 0 {
			continue
		}
		c := r.aside[from]
		from++
		if c.done = done[i]; c.done == unknown {
			r.aside[kept] = c
			kept++
		} else {
			heap.Push(&r.pending, c)
		}
	}
	r.aside = r.aside[:kept]
}

// Finish implements the observer.
func (r *Resequencing) Finish() {
	r.advance(unknown)
	for at, ok := r.buffer.Due(); ok; at, ok = r.buffer.Due() {
		r.buffer.Expire(at)
	}
}

// advance hands the buffer what is done by a time: nothing that arrives later can be
// done earlier.
func (r *Resequencing) advance(now int64) {
	for len(r.pending) > 0 && r.pending[0].done <= now {
		c := heap.Pop(&r.pending).(completion)
		for at, ok := r.buffer.Due(); ok && at < c.done; at, ok = r.buffer.Due() {
			r.buffer.Expire(at)
		}
		r.buffer.Add(c.done, c.entity, c.sequence, struct{}{})
	}
}

// The results, once the run is finished. Nothing is lost in a simulation, so that every
// number that was given up comes later, too late.

// Counts returns what the buffer did. Records of entities that are not watched went by
// it.
func (r *Resequencing) Counts() resequence.Counts { return r.buffer.Counts() }

// LateShare returns the share of all records that came when their turn was over: what
// is left out of order, or has to be dropped; 0 if there are no records.
func (r *Resequencing) LateShare() float64 { return share(r.buffer.Counts().Late, r.records) }

// DelayMean returns how long a record waits on average, in ns, over all records; 0 if
// there are none.
func (r *Resequencing) DelayMean() float64 {
	if r.records == 0 {
		return 0
	}
	return float64(r.buffer.Counts().WaitTotal) / float64(r.records)
}
