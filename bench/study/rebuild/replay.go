package rebuild

import (
	"context"

	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"math/bits"

	"github.com/keyspread/keyspread/partition"
	"golang.org/x/sync/errgroup"
)

// replayOptions configures a replay. The zero value replays from the start with one worker.
type replayOptions struct {
	Workers    int            // partitions replayed concurrently
	Projection int            // version of the code that builds the read model
	From       *modelSnapshot // optional starting point
	Upcasters  []upcaster     // indexed by source version
	Redeliver  int            // if n > 0, every nth event is delivered twice

	// Checkpoint tracks the position in each partition and skips redelivered events.
	Checkpoint bool

	// Effect performs an event's side effect and may be called concurrently. A rebuild leaves it
	// nil.
	Effect func(*event)
}

// Counts holds the event counts of a replay.
type Counts struct {
	Applied    int64 `json:"applied"`
	Repeated   int64 `json:"repeated"`   // redeliveries skipped by the checkpoint
	Unreadable int64 `json:"unreadable"` // events with a missing upcaster
	Upcasts    int64 `json:"upcasts"`    // conversions from one schema version to the next
	Suppressed int64 `json:"suppressed"` // side effects that were not repeated
}

func (c *Counts) add(o Counts) {
	c.Applied += o.Applied
	c.Repeated += o.Repeated
	c.Unreadable += o.Unreadable
	c.Upcasts += o.Upcasts
	c.Suppressed += o.Suppressed
}

// replay builds a read model. The result does not depend on the number of workers. It returns a
// *snapshotError or the context's error.
func (t *topic) replay(ctx context.Context, r replayOptions) (*readModel, Counts, error) {
	if r.From != nil && r.From.Projection != r.Projection {
		return nil, Counts{}, &snapshotError{r.From.Projection, r.Projection}
	}
	m := &readModel{Projection: r.Projection, Position: len(t.log.Events), stores: make([]store, len(t.partitions))}
	counts := make([]Counts, len(t.partitions))
	var group errgroup.Group
	group.SetLimit(max(1, r.Workers))
	for p := range t.partitions {
		group.Go(func() error {
			if ctx.Err() == nil {
				m.stores[p], counts[p] = t.replayPartition(p, r)
			}
			return ctx.Err()
		})
	}
	if err := group.Wait(); err != nil {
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

// untouched returns the entities that have no events after the snapshot.
func (s *modelSnapshot) untouched(stores []store) store {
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

func (t *topic) replayPartition(p int, r replayOptions) (store, Counts) {
	states, counts := store{}, Counts{}
	position := int32(0) // the checkpoint: events below this index have been applied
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
func (t *topic) deliver(number int32, states store, r replayOptions, counts *Counts) {
	e := t.log.Events[number]
	steps, readable := upcast(&e, r.Upcasters)
	counts.Upcasts += steps
	if !readable {
		counts.Unreadable++
		return
	}
	state := states[e.Entity]
	if state == nil {
		state = new(entityState)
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

// An entityState is one entity in a read model. It depends on event order, because the last write
// to a column wins.
type entityState struct {
	Events int64
	Totals [maxFields]int64 // sum of each event field
	Row    tableRow
}

// A readModel is the output of a replay, with one store per partition.
type readModel struct {
	Projection int // version of the code that builds the read model
	Position   int // index of the first event not yet applied
	stores     []store
}

// A store maps entity indexes to their state.
type store map[int32]*entityState

// A modelSnapshot is a saved read model from which a replay can resume.
type modelSnapshot struct {
	Projection int
	Position   int
	states     store
}

// snapshot merges the stores of all partitions.
func (m *readModel) snapshot() *modelSnapshot {
	s := &modelSnapshot{m.Projection, m.Position, store{}}
	for _, part := range m.stores {
		maps.Copy(s.states, part)
	}
	return s
}

// A snapshotError reports a snapshot made by a different projection version.
type snapshotError struct{ Made, Wanted int }

func (e *snapshotError) Error() string {
	return fmt.Sprintf("a snapshot of projection version %d cannot seed version %d: replay from the start",
		e.Made, e.Wanted)
}

// A digest is an order-independent hash of a read model: Σ SHA-256(entity, state) modulo 2^256.
type digest [4]uint64 // lowest word first

// String returns the top 64 bits in hexadecimal.
func (d digest) String() string {
	return fmt.Sprintf("%016x", d[3])
}

func (d *digest) add(sum [sha256.Size]byte) {
	var carry uint64
	for i := range d {
		d[i], carry = bits.Add64(d[i], binary.LittleEndian.Uint64(sum[8*i:]), carry)
	}
}

// digest hashes the read model. keys must be the log's key table.
func (m *readModel) digest(keys *partition.KeyTable) digest {
	var d digest
	var text []byte
	for _, part := range m.stores {
		for entity, state := range part {
			key := keys.Key(int(entity))
			text = binary.AppendUvarint(text[:0], uint64(len(key)))
			text = append(text, key...)
			text, _ = binary.Append(text, binary.LittleEndian, state)
			d.add(sha256.Sum256(text))
		}
	}
	return d
}

// mismatches counts the entities that differ from the reference or have state in several
// partitions.
func (m *readModel) mismatches(reference *readModel) (entities int) {
	stores := map[int32]int{}
	for _, part := range m.stores {
		for entity := range part {
			stores[entity]++
		}
	}
	actual, others := m.snapshot().states, reference.snapshot().states
	for entity, state := range others {
		if own := actual[entity]; own == nil || *own != *state || stores[entity] > 1 {
			entities++
		}
	}
	for entity := range actual {
		if others[entity] == nil {
			entities++
		}
	}
	return entities
}
