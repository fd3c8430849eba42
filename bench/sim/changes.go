package sim

import (
	"fmt"

	"github.com/keyspread/keyspread/partition/routers"
)

// A SpeedChange sets a member's processing speed until its next SpeedChange.
type SpeedChange struct {
	Member int     // counted from 0: the main group first, then each topic's own group
	At     int64   // ns since the start of the run
	Factor float64 // multiple of the normal speed, from 0.000001 to 1000, rounded to six decimals
}

// A Stop pauses a member of the consumer group, even in the middle of a record.
//
// With Rebalance, the member's partitions are reassigned after SessionTimeout, and the new owner
// restarts the interrupted record. The group rebalances again when the member returns. In the Kafka
// model, the member crashes, and the new owner starts at the committed offset. If SessionTimeout is
// 0, the member shuts down cleanly instead.
type Stop struct {
	Member         int   // counted from 0: the main group first, then each topic's own group
	From, To       int64 // To is 0 if the member never returns, which requires Rebalance
	Rebalance      bool  // other members take over the partitions, which otherwise wait
	SessionTimeout int64 // a stop no longer than this causes no rebalance, except with Restart

	// Restart makes the member return with a new member ID. The rebalance that it starts cannot end
	// before its old session has expired.
	Restart bool
}

// A Resize adds partitions. Layout must have the same topics as before, none with fewer
// partitions. Existing records stay in their partitions.
type Resize struct {
	At        int64          // must be positive
	Layout    routers.Layout // all topics, with their new partition counts
	Migration Migration      // how clients switch to the new layout
}

// A Migration determines whether records sent after a [Resize] wait for older records. It does not
// affect their placement.
type Migration int

const (
	// AtOnce adds partitions without waiting, which can reorder the records of keys that move.
	AtOnce Migration = iota

	// DrainFirst pauses the producers until all older records have completed, which preserves
	// order. Records buffered by a producer count as lag on their target partition.
	DrainFirst

	// NewTopic switches the producers to a new, larger topic at once. One consumer reads partition
	// n of both topics, old records first. It blocks on a new record until all old records of the
	// same entity have completed.
	NewTopic
)

// String returns "at-once", "drain-first" or "new-topic".
func (m Migration) String() string {
	switch m {
	case AtOnce:
		return "at-once"
	case DrainFirst:
		return "drain-first"
	case NewTopic:
		return "new-topic"
	}
	return fmt.Sprintf("Migration(%d)", int(m))
}

// LeavesGroup reports whether the stop causes a rebalance. Otherwise it only pauses the member.
func (s Stop) LeavesGroup() bool {
	return s.Rebalance && (s.To == 0 || s.Restart || s.From+s.SessionTimeout < s.To)
}
