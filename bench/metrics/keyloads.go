package metrics

import "github.com/keyspread/keyspread/partition"

// MaxWatchedKeys is the capacity of a [KeyWatch].
const MaxWatchedKeys = 255

// A KeyWatch selects the keys whose records are counted individually.
type KeyWatch struct {
	keys []int32
	row  []uint8 // row in KeyLoads.counts, indexed by key + 1; 0 if not watched
}

// NewKeyWatch watches the first [MaxWatchedKeys] keys in list. keys is the size of the key table.
func NewKeyWatch(keys int, list []int32) *KeyWatch {
	w := &KeyWatch{keys: list[:min(len(list), MaxWatchedKeys)], row: make([]uint8, 1+keys)}
	for i, k := range w.keys {
		w.row[1+k] = uint8(1 + i)
	}
	return w
}

// KeyLoads counts the records of each watched key on each slot.
type KeyLoads struct {
	*KeyWatch
	slots  int
	counts []int64 // one row of slots per watched key; row 0 counts all other keys
}

// NewKeyLoads returns a collector. Several collectors may share w.
func NewKeyLoads(w *KeyWatch, slots int) *KeyLoads {
	return &KeyLoads{w, slots, make([]int64, (1+len(w.keys))*slots)}
}

// Arrive implements sim.Observer.
func (l *KeyLoads) Arrive(b *partition.Batch, slots []int32, _, _ []int64) {
	keys, number, counts := b.Key, l.row, l.counts
	slots = slots[:len(keys)]
	for i, k := range keys {
		counts[int(number[k+1])*l.slots+int(slots[i])]++
	}
}

// Resolve implements sim.Observer.
func (l *KeyLoads) Resolve(*partition.Batch, []int32, []int64, []int64) {}

// Finish implements sim.Observer.
func (l *KeyLoads) Finish() {}

// Heaviest returns the record count of the largest watched key and the number of slots it uses.
func (l *KeyLoads) Heaviest() (records int64, slots int) {
	for i := range l.keys {
		sum, reached := int64(0), 0
		for _, n := range l.counts[(1+i)*l.slots : (2+i)*l.slots] {
			sum += n
			reached += int(min(n, 1))
		}
		if sum > records {
			records, slots = sum, reached
		}
	}
	return records, slots
}

// Top returns the watched key with the most records on a slot, if any. Ties go to the key listed
// first.
func (l *KeyLoads) Top(slot int) (key int32, records int64, ok bool) {
	for i, k := range l.keys {
		if n := l.counts[(1+i)*l.slots+slot]; n > records {
			key, records, ok = k, n, true
		}
	}
	return key, records, ok
}
