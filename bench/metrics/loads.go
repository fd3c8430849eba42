package metrics

import (
	"time"

	"github.com/keyspread/keyspread/partition"
)

// A ConsumerLoad is the load of one consumer in its own busiest window, as a share of its capacity.
type ConsumerLoad struct {
	// Utilisation is 1 at full capacity. With threads, it is that of the largest key on its one thread, if that is higher.
	Utilisation float64
	// HotUtilisation is the part of Utilisation that comes from the hot keys. Those are the same keys for every routing.
	HotUtilisation float64
	Key            partition.Name // the hot key that contributes most; zero if there is none
	Partitions     []int          // that the consumer reads, in ascending order
	OtherTopic     bool           // those partitions are in a topic that the strategy adds
}

// A Timeline has the utilisation of each consumer over time.
type Timeline struct {
	Start  time.Time     // of the first step; zero if the traffic has no dates
	Step   time.Duration // in the time of the recording
	Window time.Duration // over which a utilisation is averaged, in the same time
	// Cells is indexed by consumer and then by step. Its highest utilisation is that of the [Summary].
	Cells [][]TimelineCell
	// Partitions has the partitions that each consumer reads.
	Partitions [][]int
}

// A TimelineCell is the worst window of one consumer that ends within one step.
type TimelineCell struct {
	Utilisation    float64        // 1 is full capacity; NaN if no full window ends in the step
	Key            partition.Name // the hot key that contributes most to that window; zero if none does
	KeyUtilisation float64        // that key's part of Utilisation
}

// A Resize is the share of the keys that move if a topic grows, with unchanged producers.
type Resize struct {
	Partitions     int     // the count after growing
	KeysMovedShare float64 // of the keys that the client hashes, from 0 to 1
}
