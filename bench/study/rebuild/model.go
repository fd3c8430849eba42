package rebuild

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/bits"

	"github.com/keyspread/keyspread/partition"
)

// A State is what a read model holds of an entity. The order of events matters: the
// last one decides a column.
type State struct {
	Events int64            // applied
	Totals [maxFields]int64 // of each field of the events
	Row    Row
}

// A ReadModel is what replays build. Each partition has a store of its own, as its
// worker has.
type ReadModel struct {
	Projection int // version of the code that made it
	Position   int // events with lower numbers are in it
	stores     []store
}

// A store holds entities by their index.
type store map[int32]*State

// A Snapshot is a read model from which a replay can go on.
type Snapshot struct {
	Projection int
	Position   int
	states     store
}

// Snapshot returns the read model as one store.
func (m *ReadModel) Snapshot() *Snapshot {
	s := &Snapshot{m.Projection, m.Position, store{}}
	for _, part := range m.stores {
		for entity, state := range part {
			s.states[entity] = state
		}
	}
	return s
}

// A SnapshotError says that a snapshot has nothing to say to a projection: another
// version of the code would have made other states of the same events.
type SnapshotError struct{ Made, Wanted int }

func (e *SnapshotError) Error() string {
	return fmt.Sprintf("a snapshot of projection version %d cannot seed version %d: replay from the start", e.Made, e.Wanted)
}

// A Digest is of a whole read model: Σ SHA-256(entity, state) modulo 2^256, whatever
// the order of entities and stores.
type Digest [4]uint64 // lowest word first

// String returns the beginning, which is enough to compare by eye.
func (d Digest) String() string {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], d[3])
	return hex.EncodeToString(b[:])
}

func (d *Digest) add(sum [sha256.Size]byte) {
	var carry uint64
	for i := range d {
		d[i], carry = bits.Add64(d[i], binary.LittleEndian.Uint64(sum[8*i:]), carry)
	}
}

// Digest returns the digest of the read model; keys are those of its log.
func (m *ReadModel) Digest(keys *partition.KeyTable) Digest {
	var d Digest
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

// Wrong returns how many entities are not as in another read model, those that are in
// several stores among them.
func (m *ReadModel) Wrong(right *ReadModel) (entities int) {
	stores := map[int32]int{}
	for _, part := range m.stores {
		for entity := range part {
			stores[entity]++
		}
	}
	mine, others := m.Snapshot().states, right.Snapshot().states
	for entity, state := range others {
		if own := mine[entity]; own == nil || *own != *state || stores[entity] > 1 {
			entities++
		}
	}
	for entity := range mine {
		if others[entity] == nil {
			entities++
		}
	}
	return entities
}
