package collect

import (
	"slices"

	"github.com/keyspread/keyspread/partition/routers"
)

// Loads counts the records and bytes per slot.
type Loads struct{ records, bytes []int64 }

// NewLoads returns a collector.
func NewLoads(slots int) *Loads { return &Loads{make([]int64, slots), make([]int64, slots)} }

// Arrive implements engine.Observer.
func (l *Loads) Arrive(b *routers.Batch, slots []int32, _, _ []int64) {
	records := l.records
	for _, slot := range slots {
		records[slot]++
	}
	for i, bytes := range b.Bytes {
		l.bytes[slots[i]] += int64(bytes)
	}
}

// Resolve implements engine.Observer.
func (l *Loads) Resolve(*routers.Batch, []int32, []int64, []int64) {}

// Finish implements engine.Observer.
func (l *Loads) Finish() {}

// Records returns the total number of records written to each slot.
func (l *Loads) Records() []int64 { return l.records }

// Bytes returns the total bytes written to each slot, or zeros if record sizes are unknown.
func (l *Loads) Bytes() []int64 { return l.bytes }

// MaxWatchedKeys is the capacity of a [KeyWatch].
//
// A row number has to fit in a byte, and row 0 is taken.
const MaxWatchedKeys = 255

// A KeyWatch selects the keys whose records are counted individually.
type KeyWatch struct {
	keys []int32
	// row holds the row in KeyLoads.counts at index key + 1, or 0 if the key is not watched. Its last entry stands
	// for all later keys. Hot keys usually come first, so this keeps the table in the CPU cache.
	row []uint8
}

// NewKeyWatch watches the first [MaxWatchedKeys] keys in list.
func NewKeyWatch(list []int32) *KeyWatch {
	w := &KeyWatch{keys: list[:min(len(list), MaxWatchedKeys)]}
	// The three further entries are for the null key, which is -1, for key 0, and for all later keys.
	w.row = make([]uint8, 3+slices.Max(append([]int32{0}, w.keys...)))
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

// Arrive implements engine.Observer.
func (l *KeyLoads) Arrive(b *routers.Batch, slots []int32, _, _ []int64) {
	keys, row, counts, width := b.Key, l.row, l.counts, l.slots
	slots = slots[:len(keys)]
	last := int64(len(row) - 1)
	for i, k := range keys {
		// This is min(k+1, last), which the compiler would turn into an unpredictable branch.
		beyond := int64(k) + 1 - last
		counts[int(row[last+beyond&(beyond>>63)])*width+int(slots[i])]++
	}
}

// Resolve implements engine.Observer.
func (l *KeyLoads) Resolve(*routers.Batch, []int32, []int64, []int64) {}

// Finish implements engine.Observer.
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
			key = k
			records = n
			ok = true
		}
	}
	return key, records, ok
}
