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
	Imbalance float64 // Heaviest / mean, over the slots that existed at Start or received records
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

// Records returns the records of each slot over the run.
func (l *Loads) Records() []int64 { return l.records }

// Bytes returns the bytes of each slot over the run, all 0 if sizes are unknown.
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

// rank returns the 1-based position of the q-quantile among n sorted values (the nearest-rank
// method).
func rank(q float64, n int64) int64 {
	return min(max(int64(math.Ceil(q*float64(n))), 1), n)
}
