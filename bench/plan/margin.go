package plan

import (
	"math"
	"slices"
)

// margins says how much more an allocation can take.
type margins struct{ model }

// headroom returns what a candidate survives: more traffic, a new key and an outage.
func (m margins) headroom(c *candidate) *Headroom {
	h := &Headroom{Rate: m.limitRate(c), NewKeyRate: m.roomForNewKey(c.allocation)}
	if seconds := (backlogs(m)).promisedCatchUp(c); !math.IsInf(seconds, 1) {
		h.CatchUpSeconds = &seconds
	}
	return h
}

// roomForNewKey returns the highest rate of a new key that overloads nothing, wherever it lands.
func (m margins) roomForNewKey(a allocation) float64 {
	d := m.demand
	if a.overflow != nil { // The key can use what all partitions have left below their budgets.
		return max(0, float64(a.partitions)*a.overflow.PartitionRate-m.traffic.PeakRate())
	}
	if a.isolates() && a.consumers == a.partitions { // A new key cannot reach the consumers of the isolated ones.
		a.table = slices.Clone(a.table)
		for i := range a.table {
			a.table[i].partitions = nil
		}
	}
	// The name of the key is unknown, so it is assumed to land on the busiest consumer and the busiest partition.
	room := min(d.ConsumerRate*float64(a.threads)-m.busiestConsumer(a), d.writeRate()-m.written(a))
	if a.hasThreads() { // A key can use only one thread, however much room the others have.
		room = min(room, d.ConsumerRate)
	}
	return max(0, room)
}
