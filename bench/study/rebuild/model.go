package rebuild

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"math/bits"

	"github.com/keyspread/keyspread/partition"
)

// An entityState is one entity in a read model. It depends on event order, because the last write
// to a column wins.
type entityState struct {
	Events int64
	Totals [maxFields]int64 // sum of each event field
	Row    tableRow
}

// A readModel is the output of a replay, with one store per partition.
type readModel struct {
	Projection int // version of the projection code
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
	return fmt.Sprintf("a snapshot of projection version %d cannot seed version %d: replay from the start", e.Made, e.Wanted)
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

// mismatches counts the entities that differ from the reference or are split across stores.
func (m *readModel) mismatches(reference *readModel) (entities int) {
	stores := map[int32]int{}
	for _, part := range m.stores {
		for entity := range part {
			stores[entity]++
		}
	}
	mine, others := m.snapshot().states, reference.snapshot().states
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
