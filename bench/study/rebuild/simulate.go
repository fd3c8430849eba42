package rebuild

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Schema names the JSON form of a [Result].
const Schema = "keyspread/rebuild/v1"

// MaxReplayed is how many events of a history are really replayed.
const MaxReplayed = 200_000

// A Result is what rebuilding a read model takes, and what can be rebuilt. All of it is
// modelled, but for Timed.
type Result struct {
	Schema       string  `json:"schema"`
	Basis        string  `json:"basis"` // modelled
	Scenario     string  `json:"scenario"`
	Question     string  `json:"question"`
	RandomSeed   uint64  `json:"randomSeed"`
	Events       int64   `json:"events"`  // of the whole history
	Backlog      int64   `json:"backlog"` // of these, what a new read model replays
	BackDays     float64 `json:"backDays"`
	EventsPerDay float64 `json:"eventsPerDay"`
	Partitions   int     `json:"partitions"`
	Rate         float64 `json:"rate"` // events/s that one worker writes
	Live         float64 `json:"live"` // events/s that come meanwhile

	HottestEntity string  `json:"hottestEntity"`
	HottestShare  float64 `json:"hottestShare"`

	Times       []Time       `json:"times"`
	Replayed    int          `json:"replayed"` // events of each replay, a sample unless it is the backlog
	Replays     []Replayed   `json:"replays"`
	AsOf        []AsOf       `json:"asOf"`
	Feed        FeedResult   `json:"feed"`
	Repartition *Repartition `json:"repartition"` // null unless a change is planned
	Timed       []Timed      `json:"timed"`       // measured; empty without a clock
	Warnings    []string     `json:"warnings"`
}

// Simulate rebuilds a read model of a scenario. Without a clock nothing is timed, and
// one random seed gives one result.
func Simulate(ctx context.Context, s *Scenario, clock func() time.Time) (*Result, error) {
	keys, err := s.entities()
	if err != nil {
		return nil, err
	}
	r := &Result{
		Schema: Schema, Basis: "modelled", Scenario: s.Name, Question: s.Question, RandomSeed: uint64(s.RandomSeed),
		Events: int64(s.History.Events), Backlog: s.backlog(), BackDays: float64(s.reach()),
		EventsPerDay: s.History.EventsPerDay(),
		Partitions:   s.Partitions, Rate: float64(s.Rate), Live: float64(s.Live),
		Feed: s.feed(keys), Timed: []Timed{}, Warnings: []string{},
	}
	top := hottest(keys)
	r.HottestEntity, r.HottestShare = string(keys.Key(top)), float64(keys.Records(top))/float64(r.Backlog)

	clockOf := newReplayClock(keys, r.Rate, r.Live)
	for _, n := range s.counts() {
		r.Times = append(r.Times, clockOf.time(n))
	}
	if s.GrowTo > 0 {
		if r.Repartition, err = s.repartition(keys, clockOf); err != nil {
			return nil, err
		}
	}
	r.Replayed = int(min(r.Backlog, MaxReplayed))
	log, err := NewLog(keys, s.History.Intents, s.History.Versions, r.Replayed, r.RandomSeed)
	if err != nil {
		return nil, err
	}
	if err := r.replay(ctx, s, log, clock); err != nil {
		return nil, err
	}
	if r.AsOf, err = s.asOf(keys); err != nil {
		return nil, err
	}
	for _, transitive := range []bool{false, true} {
		if err := Compatible(s.History.Versions, transitive); err != nil {
			r.Warnings = append(r.Warnings, fmt.Sprintf("%v: a rebuild needs its upcasters", err))
			break
		}
	}
	return r, nil
}

// counts returns the partition counts that are compared: those of the scenario, the
// doubles of the present one, to which a topic grows best, and powers of two.
func (s *Scenario) counts() []int {
	var list []int
	if s.GrowTo > 0 {
		list = append(list, s.GrowTo)
	}
	for _, first := range []int{1, s.Partitions} {
		for n := first; n <= 4*max(s.Partitions, s.GrowTo); n *= 2 {
			list = append(list, n)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}
