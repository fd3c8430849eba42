package partition

import "fmt"

// A Layout lists the topics that a [Router] writes to. Their partitions are numbered consecutively
// across all topics, and these numbers are called slots.
type Layout []Topic

// A Topic is one topic of a [Layout].
type Topic struct {
	Name       string `json:"name"`       // empty for the main topic
	Partitions int    `json:"partitions"` // 1 to [MaxPartitions]
	Members    int    `json:"members"`    // size of a separate consumer group; 0 shares the main topic's group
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
