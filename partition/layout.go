package partition

import "fmt"

// A Layout says what the slots of a [Router] are: partitions of one or more
// topics, topic after topic.
type Layout []Topic

// A Topic is one topic of a [Layout].
type Topic struct {
	Name       string `json:"name"`       // empty for the topic itself
	Partitions int    `json:"partitions"` // 1 to [MaxPartitions]
	Members    int    `json:"members"`    // of a consumer group of its own; 0 shares the group of the first topic
}

// A LayoutRouter router has slots that are not just the partitions it was built for.
type LayoutRouter interface {
	Router

	// Layout says what the slots are. It must not be changed.
	Layout() Layout
}

// LayoutOf returns the layout of a router that was built for so many partitions.
func LayoutOf(r Router, partitions int) Layout {
	if l, ok := r.(LayoutRouter); ok {
		return l.Layout()
	}
	return Layout{{Partitions: partitions}}
}

// Slots returns the number of slots.
func (l Layout) Slots() int {
	n := 0
	for _, t := range l {
		n += t.Partitions
	}
	return n
}

// At returns the topic and the partition behind a slot. It panics if there is no
// such slot.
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
