package collect

import (
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/partition/routers"
)

// stepsPerWindow is how often a window of [SlotPeaks] moves on within its length. With fewer steps, the windows would more
// often cut a burst in two.
const stepsPerWindow = 4

// SlotPeaks keeps the rates of all slots in the windows in which one slot, or the whole topic, is busiest. A consumer is about
// busiest in one of those, whichever slots it reads.
type SlotPeaks struct {
	inBytes    bool
	from, step int64                     // in ns
	steps      int64                     // the number that have ended
	recent     [stepsPerWindow][]float64 // the amount of each slot in the latest steps, as a ring
	peaks      [][]float64               // by slot, the amounts in its busiest window; the last is for the topic
}

// NewSlotPeaks returns a collector for the records from a time on. The times are in ns.
func NewSlotPeaks(slots int, from, window int64, inBytes bool) *SlotPeaks {
	p := &SlotPeaks{inBytes: inBytes, from: from, step: max(1, window/stepsPerWindow)}
	for i := range p.recent {
		p.recent[i] = make([]float64, slots)
	}
	p.peaks = slices.Repeat([][]float64{make([]float64, slots)}, slots+1)
	return p
}

// Add counts records, which must be in time order.
func (p *SlotPeaks) Add(b *routers.Batch, slots []int32) {
	for i, at := range b.Time {
		if at < p.from {
			continue
		}
		if at >= p.from+(p.steps+1)*p.step {
			p.advance((at - p.from) / p.step)
		}
		amount := 1.0
		if p.inBytes {
			amount = float64(b.Bytes[i])
		}
		p.recent[p.steps%stepsPerWindow][slots[i]] += amount
	}
}

// advance ends the current step, and begins a later one.
func (p *SlotPeaks) advance(to int64) {
	window := make([]float64, len(p.recent[0]))
	for _, amounts := range p.recent {
		floats.Add(window, amounts)
	}
	for slot, amount := range window {
		if amount > p.peaks[slot][slot] {
			p.peaks[slot] = window
		}
	}
	if topic := &p.peaks[len(window)]; floats.Sum(window) > floats.Sum(*topic) {
		*topic = window
	}
	for step := p.steps + 1; step <= min(to, p.steps+stepsPerWindow); step++ {
		clear(p.recent[step%stepsPerWindow])
	}
	p.steps = to
}

// Finish returns the rates per second, by window and then by slot.
func (p *SlotPeaks) Finish() (byWindow [][]float64) {
	p.advance(p.steps + 1)
	seen := map[*float64]bool{}
	for _, amounts := range p.peaks {
		if !seen[&amounts[0]] {
			seen[&amounts[0]] = true
			byWindow = append(byWindow, floats.ScaleTo(make([]float64, len(amounts)), 1e9/float64(stepsPerWindow*p.step), amounts))
		}
	}
	return byWindow
}
