package metrics

import "github.com/keyspread/keyspread/partition"

// MaxWatchedKeys is how many keys a [KeyWatch] has at most.
const MaxWatchedKeys = 255

// A KeyWatch is a choice of keys whose records are counted one by one.
type KeyWatch struct {
	keys   []int32
	number []uint8 // of the null key, then of each key; 0: not watched
}

// NewKeyWatch watches some of so many keys, the first [WatchedKeys] of the list.
func NewKeyWatch(keys int, list []int32) *KeyWatch {
	w := &KeyWatch{keys: list[:min(len(list), MaxWatchedKeys)], number: make([]uint8, 1+keys)}
	for i, k := range w.keys {
		w.number[1+k] = uint8(1 + i)
	}
	return w
}

// KeyLoads counts the records of watched keys on each slot. It is an observer of a
// simulation.
type KeyLoads struct {
	*KeyWatch
	slots  int
	counts []int64 // of what is not watched, then of each key, by slot
}

// NewKeyLoads returns a collector. Several may share a watch.
func NewKeyLoads(w *KeyWatch, slots int) *KeyLoads {
	return &KeyLoads{w, slots, make([]int64, (1+len(w.keys))*slots)}
}

// Arrive implements the observer.
func (l *KeyLoads) Arrive(b *partition.Batch, slots []int32, _, _ []int64) {
	keys, number, counts := b.Key, l.number, l.counts
	slots = slots[:len(keys)]
	for i, k := range keys {
		counts[int(number[k+1])*l.slots+int(slots[i])]++
	}
}

// Resolve implements the observer.
func (l *KeyLoads) Resolve(*partition.Batch, []int32, []int64, []int64) {}

// Finish implements the observer.
func (l *KeyLoads) Finish() {}

// Heaviest returns the records of the watched key that has most, and how many slots
// they are on; 0 if there are none.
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

// Top returns the watched key with most records on a slot, the first of several in
// the list; false if none has any.
func (l *KeyLoads) Top(slot int) (key int32, records int64, ok bool) {
	for i, k := range l.keys {
		if n := l.counts[(1+i)*l.slots+slot]; n > records {
			key, records, ok = k, n, true
		}
	}
	return key, records, ok
}
