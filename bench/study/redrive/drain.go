package redrive

import (
	"math"
)

// A Drain is what a backlog does to live traffic that goes on, as arithmetic has it: with
// means, and parts of messages.
type Drain struct {
	Partitions []PartitionDrain `json:"partitions"`
	// SafeRate is how many messages a tick can be sent so that no partition gets more than
	// it can handle: the least headroom ÷ share of the backlog. Null without a capacity; 0
	// if live traffic alone is too much.
	SafeRate  *float64 `json:"safeRate"`
	SafeTicks *float64 `json:"safeTicks"` // until all is sent at that rate; null if never
}

// A PartitionDrain is the part of one partition. Sent at once the backlog is its lag.
type PartitionDrain struct {
	Partition int      `json:"partition"`
	Keys      int      `json:"keys"`
	Backlog   int      `json:"backlog"`
	Live      float64  `json:"live"`     // new messages a tick
	Headroom  *float64 `json:"headroom"` // that it can handle besides; null without a capacity
	Ticks     *float64 `json:"ticks"`    // until a backlog that is sent at once is gone; null if never, or without a capacity
}

// drain looks at messages that are to be sent, by how many each partition gets.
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
