package bench

import (
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
)

// A meter finds the balance of routed records. It only ranks namings, so it is simpler than the simulator's: its windows
// slide by half of their length, and it follows only the largest keys onto their threads.
type meter struct {
	group   keyload.Group
	watched map[int32]bool // the largest keys; nil if a key cannot be too much for its thread alone
	inBytes bool
	from    int64                   // the end of the warm-up
	half    int64                   // of a window
	end     int64                   // of the present half
	lanes   [2]map[[2]int32]float64 // the work of the watched keys on each slot, in the previous and the present half
	work    [2][]float64            // the same by consumer
	slots   []float64               // work over the whole run
	busiest float64                 // work of one thread in one window
}

func newMeter(t *trial) *meter {
	m := &meter{group: t.group(0), inBytes: t.config.Service.PerByte, from: t.config.MeteredFrom()}
	m.half = max(1, min(int64(t.spec.Peak), t.stream.Duration()-m.from)/2)
	m.end = m.from + m.half
	m.slots = make([]float64, len(m.group.Owners))
	for i := range m.work {
		m.work[i] = make([]float64, slices.Max(m.group.Owners)+1)
		m.lanes[i] = map[[2]int32]float64{}
	}
	if m.group.Threads > 1 && !m.group.Unordered {
		m.watched = map[int32]bool{}
		for _, key := range t.stream.load(t.spec.Experiment, nil).Large {
			m.watched[int32(key)] = true
		}
	}
	return m
}

func (m *meter) add(b *partition.Batch, slots []int32) {
	for i, slot := range slots {
		size := 1.0
		if m.inBytes {
			size = float64(b.Bytes[i])
		}
		m.slots[slot] += size
		if b.Time[i] < m.from {
			continue
		}
		for b.Time[i] >= m.end {
			m.slide()
		}
		m.work[1][m.group.Owners[slot]] += size
		if m.watched[b.Key[i]] {
			m.lanes[1][[2]int32{b.Key[i], slot}] += size
		}
	}
}

// slide closes the window that ends with the present half.
func (m *meter) slide() {
	for consumer, work := range m.work[1] {
		m.busiest = max(m.busiest, (m.work[0][consumer]+work)/float64(m.group.Threads))
	}
	for lane, work := range m.lanes[1] {
		m.busiest = max(m.busiest, m.lanes[0][lane]+work)
	}
	m.work[0], m.work[1] = m.work[1], m.work[0]
	m.lanes[0], m.lanes[1] = m.lanes[1], m.lanes[0]
	clear(m.work[1])
	clear(m.lanes[1])
	m.end += m.half
}

func (m *meter) balance() keyload.Balance {
	m.slide()
	utilisation := m.busiest / (2 * time.Duration(m.half).Seconds()) / m.group.Rate
	return keyload.Balance{Utilisation: utilisation, Imbalance: metrics.Imbalance(m.slots)}
}
