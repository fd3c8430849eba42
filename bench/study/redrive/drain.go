package redrive

import (
	"math"
)

// A Drain estimates, from mean rates, how a replayed backlog drains alongside live traffic.
type Drain struct {
	Partitions []PartitionDrain `json:"partitions"`
	// SafeRate is the highest replay rate, in messages per tick, that overloads no partition. It
	// is nil without a capacity, and 0 if live traffic leaves no headroom.
	SafeRate  *float64 `json:"safeRate"`
	SafeTicks *float64 `json:"safeTicks"` // replay duration at SafeRate; nil if unbounded
}

// A PartitionDrain is the estimate for one partition.
type PartitionDrain struct {
	Partition int      `json:"partition"`
	Keys      int      `json:"keys"`
	Backlog   int      `json:"backlog"`
	Live      float64  `json:"live"`     // new messages per tick
	Headroom  *float64 `json:"headroom"` // capacity minus Live; nil without a capacity
	Ticks     *float64 `json:"ticks"`    // Backlog / Headroom; nil if undefined
}

// drain computes the estimate from the backlog of each partition.
func (t *traffic) drain(backlog []int) Drain {
	var d Drain
	all := 0
	for p, live := range t.live() {
		d.Partitions = append(d.Partitions, PartitionDrain{Partition: p, Live: live, Backlog: backlog[p]})
		all += backlog[p]
	}
	for _, p := range t.places {
		d.Partitions[p].Keys++
	}
	if t.Topic.Capacity == 0 || all == 0 {
		return d
	}
	safe := math.Inf(1)
	for i := range d.Partitions {
		p := &d.Partitions[i]
		headroom := max(0, float64(t.Topic.Capacity)-p.Live)
		p.Headroom = &headroom
		if p.Backlog == 0 {
			continue
		}
		if headroom > 0 {
			ticks := float64(p.Backlog) / headroom
			p.Ticks = &ticks
		}
		safe = min(safe, headroom*float64(all)/float64(p.Backlog))
	}
	d.SafeRate = &safe
	if safe > 0 {
		ticks := float64(all) / safe
		d.SafeTicks = &ticks
	}
	return d
}
