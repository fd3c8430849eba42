package rebuild

import (
	"math"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
)

// backlogAt returns how many events a read model replays if it is added on day at and needs the
// last lookback days. The history has the given number of events, spread evenly over length days.
func backlogAt(events int64, length, at, lookback Days) int64 {
	return int64(math.Round(float64(events) * float64(min(at, lookback)/length)))
}

// catchUp returns the seconds until a rebuild catches up with live traffic, or false if it never
// does. Rates are in events/s.
func catchUp(backlog int64, rate, live float64) (seconds float64, ok bool) {
	if rate <= live {
		return math.Inf(1), false
	}
	return float64(backlog) / (rate - live), true
}

// A Time is the duration of a rebuild with one worker per partition.
type Time struct {
	Partitions     int      `json:"partitions"`
	Hottest        int      `json:"hottest"`        // the partition that finishes last
	HottestEvents  int64    `json:"hottestEvents"`  // events on that partition
	SpeedUp        float64  `json:"speedUp"`        // relative to a single worker
	SpeedUpBound   float64  `json:"speedUpBound"`   // min(partitions, 1 / share of the hottest entity)
	Seconds        float64  `json:"seconds"`        // hottestEvents / rate of a worker
	CatchUpSeconds *float64 `json:"catchUpSeconds"` // duration with live traffic; nil if it never catches up
}

type estimator struct {
	keys       *partition.KeyTable // event counts by entity
	spreader   *placement.Spreader
	rate, live float64 // worker throughput and live traffic, in events/s
}

func newEstimator(keys *partition.KeyTable, rate, live float64) *estimator {
	return &estimator{keys, placement.NewSpreader(keys, client, partition.Raw), rate, live}
}

// time returns the rebuild time on n partitions. To preserve event order, each partition has only
// one worker, so the partition with the most events finishes last.
func (c *estimator) time(n int) Time {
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
	if seconds, ok := catchUp(t.HottestEvents, c.rate, c.live*share); ok {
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

// A Repartition is the cost of adding partitions to an event log. Moved entities would have events
// on two partitions, so the log must be copied and the read models rebuilt.
type Repartition struct {
	From          int     `json:"from"`
	To            int     `json:"to"`
	Entities      int     `json:"entities"`
	EntitiesMoved int     `json:"entitiesMoved"`
	EventsCopied  int64   `json:"eventsCopied"`
	ReadModels    int     `json:"readModels"` // read models that must be rebuilt
	Seconds       float64 `json:"seconds"`    // rebuild time per read model
}

func (s *Scenario) repartition(keys *partition.KeyTable, c *estimator) (*Repartition, error) {
	mapping := partition.Mapping{Client: client, Encoding: partition.Raw}
	churner, err := placement.NewChurner(keys, partition.Side{Mapping: mapping, Partitions: s.Partitions}, mapping)
	if err != nil {
		return nil, err
	}
	churn := churner.Churn(s.GrowTo)
	return &Repartition{
		From: s.Partitions, To: s.GrowTo, Entities: churn.Keys, EntitiesMoved: churn.KeysMoved,
		EventsCopied: backlogAt(int64(s.History.Events), s.History.Length, s.ReadModels.At, s.ReadModels.At),
		ReadModels:   s.ReadModels.Count, Seconds: c.time(s.GrowTo).Seconds,
	}, nil
}
