package metrics

import (
	"math"
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// Loads counts what arrives at each slot, over the run and in windows of time. It
// is an observer of a simulation.
type Loads struct {
	records, bytes []int64
	since          []int64
	length         int64

	window  []int64 // of each slot in the window that is open
	end     int64   // of that window
	windows []Window
}

// A Window is a stretch of the run.
type Window struct {
	Start     int64   // ns since the start of the run
	Records   int64   // that arrived in it, 1 or more
	Heaviest  int64   // of them on one slot
	Slot      int     // the first such slot
	Imbalance float64 // ≥ 1: heaviest / mean of the slots that existed when it began or got records
}

// NewLoads returns a collector for slots of which each exists from a time on.
// Windows have the given length in ns, 1 or more, and begin at 0.
func NewLoads(since []int64, window int64) *Loads {
	n := len(since)
	return &Loads{
		records: make([]int64, n), bytes: make([]int64, n), since: since,
		length: window, window: make([]int64, n), end: window,
	}
}

// Arrive implements the observer.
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
			l.close()
			l.end = times[0] - times[0]%l.length + l.length
		}
	}
}

// Resolve implements the observer.
func (l *Loads) Resolve(*partition.Batch, []int32, []int64, []int64) {}

// Finish implements the observer.
func (l *Loads) Finish() { l.close() }

// close adds up the open window.
func (l *Loads) close() {
	w := Window{Start: l.end - l.length}
	exist := 0
	for slot, n := range l.window {
		if l.since[slot] <= w.Start || n > 0 {
			exist++
		}
		w.Records += n
		if n > w.Heaviest {
			w.Heaviest, w.Slot = n, slot
		}
		l.records[slot] += n
		l.window[slot] = 0
	}
	if w.Records > 0 {
		w.Imbalance = float64(w.Heaviest) * float64(exist) / float64(w.Records)
		l.windows = append(l.windows, w)
	}
}

// Records returns the records of each slot over the run.
func (l *Loads) Records() []int64 { return l.records }

// Bytes returns the bytes of each slot over the run, all 0 if sizes are unknown.
func (l *Loads) Bytes() []int64 { return l.bytes }

// Windows returns the windows in which anything arrived, in rising order.
func (l *Loads) Windows() []Window { return l.windows }

// WindowImbalance returns the quantile of the windows' imbalance: the smallest
// that at least a share q of them, in (0, 1], do not exceed. It is NaN without
// windows.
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

// rank returns which of n values in rising order, counted from 1, is their
// q-quantile: the first that at least a share q of them do not exceed.
func rank(q float64, n int64) int64 {
	return min(max(int64(math.Ceil(q*float64(n))), 1), n)
}
