package rebuild

import (
	"math"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/partition"
)

// Backlog returns how many of a history's events are replayed by a read model that
// begins at some time and reaches so far back, events having arrived evenly. A read
// model that comes in year 5 replays 5 years, not all that there will be.
func Backlog(events int64, length, at, back Days) int64 {
	return int64(math.Round(float64(events) * float64(min(at, back)/length)))
}

// CatchUp returns the seconds until a rebuild has caught up with live traffic, rates
// in events/s; never, and ok is false, unless it is faster.
//
//	seconds = backlog / (rate − live)
func CatchUp(backlog int64, rate, live float64) (seconds float64, ok bool) {
	if rate <= live {
		return math.Inf(1), false
	}
	return float64(backlog) / (rate - live), true
}

// A Time is how long a rebuild takes with one worker for each partition.
type Time struct {
	Partitions     int      `json:"partitions"`
	Hottest        int      `json:"hottest"`        // the partition that is done last
	HottestEvents  int64    `json:"hottestEvents"`  // what its worker replays
	SpeedUp        float64  `json:"speedUp"`        // over one worker: events / hottestEvents
	SpeedUpBound   float64  `json:"speedUpBound"`   // min(partitions, 1 / share of the hottest entity)
	Seconds        float64  `json:"seconds"`        // hottestEvents / rate of a worker
	CatchUpSeconds *float64 `json:"catchUpSeconds"` // the same beside live traffic; null: never
}

// A replayClock says how long replays of some keys take.
type replayClock struct {
	keys       *partition.KeyTable // entities with their events
	spreader   *bench.Spreader
	rate, live float64 // events/s: of one worker, and new ones of all entities
}

func newReplayClock(keys *partition.KeyTable, rate, live float64) *replayClock {
	return &replayClock{keys, bench.NewSpreader(keys, client, partition.Raw), rate, live}
}

// time returns the time on n partitions: the hottest bounds it, since the order of an
// entity's events leaves each partition to one worker.
func (c *replayClock) time(n int) Time {
	events, _ := c.keys.Total()
	t := Time{Partitions: n, SpeedUp: 1, SpeedUpBound: float64(n)}
	for _, l := range c.spreader.Spread(n).Load {
		if l.Records > t.HottestEvents {
			t.Hottest, t.HottestEvents = l.Partition, l.Records
		}
	}
	if t.HottestEvents == 0 {
		return t
	}
	share := float64(t.HottestEvents) / float64(events)
	t.SpeedUp = 1 / share
	t.SpeedUpBound = min(float64(n), float64(events)/float64(c.keys.Records(hottest(c.keys))))
	t.Seconds = float64(t.HottestEvents) / c.rate
	if seconds, ok := CatchUp(t.HottestEvents, c.rate, c.live*share); ok {
		t.CatchUpSeconds = &seconds
	}
	return t
}

// hottest returns the entity with most events.
func hottest(keys *partition.KeyTable) (entity int) {
	for i := range keys.Len() {
		if keys.Records(i) > keys.Records(entity) {
			entity = i
		}
	}
	return entity
}
