package rebuild

import (
	"context"
	"sync"
	"sync/atomic"
)

// A Replay says how the events of a [Topic] are turned into a [ReadModel]. The zero
// value replays them from the start, one worker after the other.
type Replay struct {
	Workers    int        // that work at once, each on one partition at a time; 0 is 1
	Projection int        // version of the code
	From       *Snapshot  // nil: from the start
	Upcasters  []Upcaster // nil: none is needed
	Redeliver  int        // every n'th event of the log is delivered twice, 0: none

	// Checkpoint stores with the states how far they are, and leaves out what comes
	// again.
	Checkpoint bool

	// Effect does what an event does outside; workers call it at once. It is nil in a
	// rebuild, so that nothing happens again.
	Effect func(*Event)
}

// Counts are what a [Replay] did.
type Counts struct {
	Applied    int64 `json:"applied"`
	Repeated   int64 `json:"repeated"`   // came again and were left out
	Unreadable int64 `json:"unreadable"` // for want of an upcaster
	Upcasts    int64 `json:"upcasts"`    // steps from a version to the next
	Suppressed int64 `json:"suppressed"` // effects that would have happened again
}

func (c *Counts) add(o Counts) {
	c.Applied += o.Applied
	c.Repeated += o.Repeated
	c.Unreadable += o.Unreadable
	c.Upcasts += o.Upcasts
	c.Suppressed += o.Suppressed
}

// Replay builds a read model. The result does not depend on the number of workers. The
// error is that of the context, or a [*SnapshotError].
func (t *Topic) Replay(ctx context.Context, r Replay) (*ReadModel, Counts, error) {
	if r.From != nil && r.From.Projection != r.Projection {
		return nil, Counts{}, &SnapshotError{r.From.Projection, r.Projection}
	}
	m := &ReadModel{Projection: r.Projection, Position: len(t.log.Events), stores: make([]store, len(t.partitions))}
	counts := make([]Counts, len(t.partitions))
	var next atomic.Int64
	var workers sync.WaitGroup
	for range max(1, r.Workers) {
		workers.Go(func() {
			for ctx.Err() == nil {
				p := int(next.Add(1)) - 1
				if p >= len(t.partitions) {
					return
				}
				m.stores[p], counts[p] = t.replay(p, r)
			}
		})
	}
	workers.Wait()
	if err := ctx.Err(); err != nil {
		return nil, Counts{}, err
	}
	if r.From != nil {
		m.stores = append(m.stores, r.From.untouched(m.stores))
	}
	var all Counts
	for _, c := range counts {
		all.add(c)
	}
	return m, all, nil
}

// untouched returns the states of entities that no event came to after the snapshot.
func (s *Snapshot) untouched(stores []store) store {
	rest := store{}
next:
	for entity, state := range s.states {
		for _, part := range stores {
			if part[entity] != nil {
				continue next
			}
		}
		rest[entity] = state
	}
	return rest
}

// replay is the work of one worker on one partition.
func (t *Topic) replay(p int, r Replay) (store, Counts) {
	states, counts := store{}, Counts{}
	position := int32(0) // up to which events are in the states
	if r.From != nil {
		position = int32(r.From.Position)
	}
	start := position
	for _, number := range t.partitions[p] {
		if number < start {
			continue
		}
		deliveries := 1
		if r.Redeliver > 0 && (int(number)+1)%r.Redeliver == 0 {
			deliveries = 2
		}
		for range deliveries {
			if r.Checkpoint && number < position {
				counts.Repeated++
				continue
			}
			t.deliver(number, states, r, &counts)
			position = number + 1
		}
	}
	return states, counts
}

// deliver applies an event to the state of its entity.
func (t *Topic) deliver(number int32, states store, r Replay, counts *Counts) {
	e := t.log.Events[number]
	steps, readable := upcast(&e, r.Upcasters)
	counts.Upcasts += steps
	if !readable {
		counts.Unreadable++
		return
	}
	state := states[e.Entity]
	if state == nil {
		state = new(State)
		if r.From != nil && r.From.states[e.Entity] != nil {
			*state = *r.From.states[e.Entity]
		}
		states[e.Entity] = state
	}
	state.Events++
	for f, x := range e.Fields {
		state.Totals[f] += int64(x)
	}
	t.log.apply(&state.Row, &e)
	counts.Applied++
	switch {
	case !t.log.Intents[e.Intent].Effect:
	case r.Effect == nil:
		counts.Suppressed++
	default:
		r.Effect(&e)
	}
}
