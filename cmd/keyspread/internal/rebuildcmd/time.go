package rebuildcmd

import (
	"slices"

	"github.com/keyspread/keyspread/partition"
)

// A Time is the duration of a rebuild. To keep the events of an entity in order, each partition has
// one worker, so the partition with the most events finishes last.
type Time struct {
	Partitions     int      `json:"partitions"`
	BusiestEvents  int64    `json:"busiestEvents"`  // events on that partition
	SpeedUp        float64  `json:"speedUp"`        // relative to a single worker
	SpeedUpBound   float64  `json:"speedUpBound"`   // min(partitions, 1 / share of the largest entity)
	Seconds        float64  `json:"seconds"`        // busiestEvents / rate of a worker
	CatchUpSeconds *float64 `json:"catchUpSeconds"` // duration with live traffic; nil if it never catches up
}

// An eventLog places the events of a backlog on partitions.
type eventLog struct {
	byEntity     []int64
	digests      []partition.Digest // by entity
	events       int64
	largestShare float64
}

// newEventLog takes the number of events of each entity. At least one must be positive.
func newEventLog(events []int64) *eventLog {
	l := &eventLog{byEntity: events, digests: make([]partition.Digest, len(events))}
	for entity, n := range events {
		l.digests[entity], _ = client.Digest(entityKey(entity))
		l.events += n
	}
	l.largestShare = float64(slices.Max(events)) / float64(l.events)
	return l
}

// rebuildTime returns the time on n partitions. rate is that of one worker and live that of the
// whole log, in events/s.
func (l *eventLog) rebuildTime(n int, rate, live float64) Time {
	t := Time{Partitions: n, SpeedUpBound: min(float64(n), 1/l.largestShare)}
	events := make([]int64, n)
	for entity, digest := range l.digests {
		events[client.Reduce(digest, n)] += l.byEntity[entity]
	}
	t.BusiestEvents = slices.Max(events)
	backlog := float64(t.BusiestEvents)
	t.SpeedUp = float64(l.events) / backlog
	t.Seconds = backlog / rate
	// The busiest partition also receives the largest part of the live traffic.
	if spare := rate - live/t.SpeedUp; spare > 0 {
		t.CatchUpSeconds = new(backlog / spare)
	}
	return t
}
