package bench

import (
	"iter"
	"math"
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// keyMembers tells apart the small keys for which one key of a table stands; see [keytable.Sampling]. They share their
// partition in a run, but two records of different members have no order to lose.
//
// Each member is an entity of [collect.Order]. The first has the index of its key, and the others follow all keys.
type keyMembers struct {
	starts   []int32 // by key, the entity of its second member, and then the number of entities; nil if no key has several
	entities []int32 // of the latest batch
	seen     []bool  // by key, whether it has had a record
	keysSeen int     // the number of those keys
}

// maxMembers limits the members of all keys together, each of which takes 24 bytes. A key then still has more members than
// records in a run of the usual length.
const maxMembers = 4_000_000

// hasMergedKeys reports whether the records of a run are drawn from a table in which a key can stand for several.
func hasMergedKeys(t *traffic.Traffic, stream *sharedStream) bool {
	return t.Keys != nil && t.Keys.Sampling() != nil && !t.Replays() && t.KeyedBy() == traffic.ByUser && stream.Entities() == 0
}

// mergedEntries yields each key of a stream that stands for several, with its index in the table from which the stream is drawn.
func mergedEntries(table *keytable.Table) iter.Seq2[int, int] {
	return func(yield func(key, entry int) bool) {
		key := 0
		for entry := range table.Len() {
			if entry == table.NullIndex() { // A stream has no index for it.
				continue
			}
			if table.Represents(entry) > 1 && !yield(key, entry) {
				return
			}
			key++
		}
	}
}

// newKeyMembers returns the members for a stream that has so many keys, and is drawn from a table. It divides only the keys
// that mayReorder accepts, or all if it is nil.
func newKeyMembers(keys int, table *keytable.Table, mayReorder func(key int) bool) keyMembers {
	starts, most := make([]int32, keys+1), max(1, maxMembers/keys)
	for key, entry := range mergedEntries(table) {
		if mayReorder == nil || mayReorder(key) {
			starts[key+1] = int32(min(table.Represents(entry), most) - 1)
		}
	}
	starts[0] = int32(keys)
	for key := range keys {
		starts[key+1] += starts[key]
	}
	if starts[keys] == starts[0] {
		return keyMembers{}
	}
	return keyMembers{starts: starts, seen: make([]bool, keys)}
}

// further returns the number of members that are not the first of their key.
func (m *keyMembers) further() int {
	if m.starts == nil {
		return 0
	}
	return int(m.starts[len(m.starts)-1] - m.starts[0])
}

// keyOf returns the key of which an entity is a member.
func (m *keyMembers) keyOf(entity int) int {
	if m.starts == nil || entity < int(m.starts[0]) {
		return entity
	}
	return sort.Search(len(m.starts), func(key int) bool { return int(m.starts[key]) > entity }) - 1
}

// memberOf draws the member of a key that has sent a record, counting from 0. The time of the record selects the member, so a
// deferred record gets the same one again.
func (m *keyMembers) memberOf(key int32, time int64) int32 {
	if m.starts == nil {
		return 0
	}
	return int32(routers.DrawAt(uint64(time), int(key)) % uint64(1+m.starts[key+1]-m.starts[key]))
}

// label returns a batch in which each record has a member of its key as its entity. The result is valid until the next call.
func (m *keyMembers) label(b *routers.Batch) *routers.Batch {
	if m.starts == nil {
		return b
	}
	m.entities = slices.Grow(m.entities[:0], b.Len())
	for i, key := range b.Entities() {
		entity := key
		if key >= 0 {
			if !m.seen[key] {
				m.seen[key] = true
				m.keysSeen++
			}
			if member := m.memberOf(key, b.Time[i]); member > 0 {
				entity = m.starts[key] + member - 1
			}
		}
		m.entities = append(m.entities, entity)
	}
	labelled := *b
	labelled.Entity = m.entities
	return &labelled
}

// keysSent estimates the distinct keys that a run has sent, given how many entities have records. The result is the same for
// all strategies, whichever keys they divide.
func (m *keyMembers) keysSent(t *traffic.Traffic, entities int) int {
	sent := float64(entities)
	if m.starts != nil {
		sent = float64(m.keysSeen)
	}
	// Arrivals are random, so a key that expects λ records has one or more with the chance 1 − exp(−λ).
	seen := func(records float64) float64 { return -math.Expm1(-records) }
	total, _ := t.Keys.Total()
	scale := t.Rate * t.Duration.Seconds() * (1 - t.NullShare) / float64(total)
	for _, entry := range mergedEntries(t.Keys) {
		keys, records := float64(t.Keys.Represents(entry)), scale*float64(t.Keys.Records(entry))
		sent += keys*seen(records/keys) - seen(records)
	}
	return int(math.Round(sent))
}
