package metrics

import (
	"math"
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// Loads counts the records and bytes per slot, and measures imbalance per time window.
type Loads struct {
	records, bytes []int64
	since          []int64
	length         int64

	window  []int64 // records per slot in the current window
	end     int64   // end of the current window
	windows []Window
}

// A Window holds the load statistics of one time window.
type Window struct {
	Start     int64   // ns since the start of the run
	Records   int64   // number of arrivals, at least 1
	Heaviest  int64   // records on the busiest slot
	Slot      int     // busiest slot; the lowest one on a tie
	Imbalance float64 // Heaviest / mean load; the mean omits idle slots created after Start
}

// NewLoads returns a collector. since holds the creation time of each slot, and window is the
// positive window length in ns.
func NewLoads(since []int64, window int64) *Loads {
	n := len(since)
	return &Loads{
		records: make([]int64, n), bytes: make([]int64, n), since: since,
		length: window, window: make([]int64, n), end: window,
	}
}

// Arrive implements sim.Observer.
func (l *Loads) Arrive(b *partition.Batch, slots []int32, _, _ []int64) {
	times := b.Time
	if b.Bytes != nil {
		for i, slot := range slots {
			l.bytes[slot] += int64(b.Bytes[i])
		}
	}
	for len(times) > 0 {
		n := len(times)
		if times[n-1] >= l.end {
			n, _ = slices.BinarySearch(times, l.end)
		}
		window := l.window
		for _, slot := range slots[:n] {
			window[slot]++
		}
		times, slots = times[n:], slots[n:]
		if len(times) > 0 {
			l.closeWindow()
			l.end = times[0] - times[0]%l.length + l.length
		}
	}
}

// Resolve implements sim.Observer.
func (l *Loads) Resolve(*partition.Batch, []int32, []int64, []int64) {}

// Finish implements sim.Observer.
func (l *Loads) Finish() { l.closeWindow() }

func (l *Loads) closeWindow() {
	w := Window{Start: l.end - l.length}
	activeSlots := 0
	for slot, n := range l.window {
		if l.since[slot] <= w.Start || n > 0 {
			activeSlots++
		}
		w.Records += n
		if n > w.Heaviest {
			w.Heaviest, w.Slot = n, slot
		}
		l.records[slot] += n
		l.window[slot] = 0
	}
	if w.Records > 0 {
		w.Imbalance = float64(w.Heaviest) * float64(activeSlots) / float64(w.Records)
		l.windows = append(l.windows, w)
	}
}

// Records returns the total number of records written to each slot.
func (l *Loads) Records() []int64 { return l.records }

// Bytes returns the total bytes written to each slot, or zeros if record sizes are unknown.
func (l *Loads) Bytes() []int64 { return l.bytes }

// Windows returns the non-empty windows in time order.
func (l *Loads) Windows() []Window { return l.windows }

// WindowImbalance returns the q-quantile of the per-window imbalance for q in (0, 1], or NaN
// without records.
func (l *Loads) WindowImbalance(q float64) float64 {
	if len(l.windows) == 0 {
		return math.NaN()
	}
	all := make([]float64, len(l.windows))
	for i, w := range l.windows {
		all[i] = w.Imbalance
	}
	slices.Sort(all)
	return all[rank(q, int64(len(all)))-1]
}

// MaxWatchedKeys is the capacity of a [KeyWatch].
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

// Arrive implements sim.Observer.
func (l *KeyLoads) Arrive(b *partition.Batch, slots []int32, _, _ []int64) {
	keys, row, counts, width := b.Key, l.row, l.counts, l.slots
	slots = slots[:len(keys)]
	last := int64(len(row) - 1)
	for i, k := range keys {
		// This is min(k+1, last), which the compiler would turn into an unpredictable branch.
		beyond := int64(k) + 1 - last
		counts[int(row[last+beyond&(beyond>>63)])*width+int(slots[i])]++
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
