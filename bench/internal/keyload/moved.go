package keyload

// Moved adds up what a change moves. Every figure for "keys moved" and "traffic moved" comes from here.
//
// Records without a key count only in All, even if the client gives them a partition. They have no order and no state
// that a move could break.
type Moved struct {
	Keys, KeysMoved       float64 // the distinct keys that have a partition to leave, and those that leave it
	Records, RecordsMoved float64 // of those keys, in any one scale
	All                   float64 // all records, including those without a key
}

// Add counts some keys with their records, which move with the given chance. That is 0 or 1 if their names are known.
func (m *Moved) Add(keys, records, chance float64) {
	m.Keys += keys
	m.KeysMoved += chance * keys
	m.Records += records
	m.RecordsMoved += chance * records
}

// KeyShare returns the share of the keys that move.
func (m Moved) KeyShare() float64 { return share(m.KeysMoved, m.Keys) }

// RecordShare returns the share of all records that the moved keys have.
func (m Moved) RecordShare() float64 { return share(m.RecordsMoved, m.All) }

// Chance returns the chance of a move that is known to happen or not.
func Chance(moves bool) float64 {
	if moves {
		return 1
	}
	return 0
}

// Moved adds up the moves of the large and the small keys.
func (t *Traffic) Moved(moves Moves) Moved {
	m := Moved{All: t.records.Total()}
	m.Add(t.smallKeys, 0, moves.SmallKeys)
	m.Add(0, t.records.Small, moves.SmallRecords)
	for position, large := range moves.Large {
		m.Add(1, t.records.Large[position], Chance(large))
	}
	return m
}
