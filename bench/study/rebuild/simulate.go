package rebuild

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Schema identifies the JSON format of a [Result].
const Schema = "keyspread/rebuild/v1"

// maxReplayed limits the number of events replayed in memory.
const maxReplayed = 200_000

// A Result holds the duration and coverage of a rebuild. Timings are measured; everything else is
// simulated.
type Result struct {
	Schema       string  `json:"schema"`
	Basis        string  `json:"basis"`
	Scenario     string  `json:"scenario"`
	Question     string  `json:"question"`
	RandomSeed   uint64  `json:"randomSeed"`
	Events       int64   `json:"events"`  // in the whole history
	Backlog      int64   `json:"backlog"` // events that a new read model must replay
	BackDays     float64 `json:"backDays"`
	EventsPerDay float64 `json:"eventsPerDay"`
	Partitions   int     `json:"partitions"`
	Rate         float64 `json:"rate"` // events/s per worker
	Live         float64 `json:"live"` // new events/s during the rebuild

	HottestEntity string  `json:"hottestEntity"`
	HottestShare  float64 `json:"hottestShare"`

	Times       []Time         `json:"times"`
	Replayed    int            `json:"replayed"` // sample size of each replay
	Replays     []ReplayResult `json:"replays"`
	AsOf        []AsOf         `json:"asOf"`
	Feed        FeedResult     `json:"feed"`
	Repartition *Repartition   `json:"repartition"` // nil unless GrowTo is set
	Timings     []Timing       `json:"timed"`       // measured; empty without a clock
	Warnings    []string       `json:"warnings"`
}

// Simulate evaluates a scenario. If clock is nil, nothing is timed and the result is
// deterministic.
func Simulate(ctx context.Context, s *Scenario, clock func() time.Time) (*Result, error) {
	keys, err := s.entities()
	if err != nil {
		return nil, err
	}
	r := &Result{
		Schema: Schema, Basis: "modelled", Scenario: s.Name, Question: s.Question, RandomSeed: uint64(s.RandomSeed),
		Events: int64(s.History.Events), Backlog: s.backlog(), BackDays: float64(s.lookback()),
		EventsPerDay: s.History.eventsPerDay(),
		Partitions:   s.Partitions, Rate: float64(s.Rate), Live: float64(s.Live),
		Feed: s.feed(keys), Timings: []Timing{}, Warnings: []string{},
	}
	top := hottest(keys)
	r.HottestEntity, r.HottestShare = string(keys.Key(top)), float64(keys.Records(top))/float64(r.Backlog)

	times := newEstimator(keys, r.Rate, r.Live)
	for _, n := range s.counts() {
		r.Times = append(r.Times, times.time(n))
	}
	if s.GrowTo > 0 {
		if r.Repartition, err = s.repartition(keys, times); err != nil {
			return nil, err
		}
	}
	r.Replayed = int(min(r.Backlog, maxReplayed))
	log, err := newLog(keys, s.History.Intents, s.History.Versions, r.Replayed, r.RandomSeed)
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
		if err := checkCompatible(s.History.Versions, transitive); err != nil {
			r.Warnings = append(r.Warnings, fmt.Sprintf("A rebuild needs upcasters, because %v.", err))
			break
		}
	}
	return r, nil
}

// counts returns the partition counts to compare: the planned count, doublings of the current
// count and powers of two.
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
