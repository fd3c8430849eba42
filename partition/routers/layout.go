package routers

import "fmt"

// A Layout lists the topics that a [Router] writes to. Their partitions are numbered consecutively
// across all topics, and these numbers are called slots.
type Layout []Destination

// A Destination is one topic of a [Layout].
type Destination struct {
	Name       string `json:"name"`       // empty for the main topic
	Partitions int    `json:"partitions"` // 1 to [partition.MaxPartitions]
	Consumers  int    `json:"consumers"`  // size of a separate consumer group; 0 shares the main topic's group
}

// A LayoutRouter is a Router that may use additional topics or partitions.
type LayoutRouter interface {
	Router

	// Layout returns the router's topics. The caller must not modify the result.
	Layout() Layout
}

// LayoutOf returns r's layout. The default is one topic with the given partition count.
func LayoutOf(r Router, partitions int) Layout {
	if l, ok := r.(LayoutRouter); ok {
		return l.Layout()
	}
	return Layout{{Partitions: partitions}}
}

// Slots returns the total number of partitions in all topics.
func (l Layout) Slots() int {
	n := 0
	for _, t := range l {
		n += t.Partitions
	}
	return n
}

// SlotsIn returns the number that each slot of l has in grown, which has the same topics and at
// least as many partitions in each.
func (l Layout) SlotsIn(grown Layout) (slots []int32) {
	first := 0
	for i, topic := range l {
		for p := range topic.Partitions {
			slots = append(slots, int32(first+p))
		}
		first += grown[i].Partitions
	}
	return slots
}

// At returns the topic index and partition of a slot. It panics if the slot is out of range.
func (l Layout) At(slot int) (topic, partition int) {
	rest := slot
	for i, t := range l {
		if rest < t.Partitions {
			return i, rest
		}
		rest -= t.Partitions
	}
	panic(fmt.Sprintf("slot %d is out of range: the layout has %d", slot, l.Slots()))
}
