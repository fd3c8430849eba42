package rebuildcmd

import (
	"math"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/partition"
)

// A Result holds the advice for a scenario, its rebuild time, and what CDC could rebuild.
type Result struct {
	Schema   string `json:"schema"`
	Basis    string `json:"basis"` // always simulated
	Scenario string `json:"scenario"`
	Advice   Advice `json:"advice"`

	EventsPerDay float64 `json:"eventsPerDay"`
	Backlog      int64   `json:"backlog"`      // events that a new read model replays
	BacklogDays  Days    `json:"backlogDays"`  // length of the history that they span
	LargestShare float64 `json:"largestShare"` // share of the backlog that belongs to the largest entity
	Time         Time    `json:"time"`         // at the scenario's partition count
	Times        []Time  `json:"times"`        // at that count and others, ascending

	CDC        Coverage `json:"cdc"`        // an event log covers everything
	IntentLost float64  `json:"intentLost"` // share of events whose intent CDC loses at any retention

	scenario *Scenario
}

// estimate evaluates a valid scenario. It fails only if the distribution of the entities is invalid.
func (s *Scenario) estimate() (*Result, error) {
	events, err := s.eventsPerEntity(s.backlog())
	if err != nil {
		return nil, err
	}
	log := newEventLog(events)
	allEvents, err := s.eventsPerEntity(s.History.eventsIn(s.ReadModels.At))
	if err != nil {
		return nil, err
	}
	intents := weighIntents(s.History.Intents, s.CDC.ReasonColumn)
	r := &Result{
		scenario: s, Schema: layout.Schema("rebuild"), Basis: "simulated", Scenario: s.Name, Advice: s.advise(intents),
		EventsPerDay: s.History.eventsPerDay(), Backlog: s.backlog(), BacklogDays: s.lookback(),
		LargestShare: log.largestShare, CDC: s.coverage(allEvents, intents), IntentLost: intents.lostShare(),
	}
	for _, n := range partitionCounts(s.Partitions) {
		t := log.rebuildTime(n, float64(s.Rate), float64(s.Live))
		r.Times = append(r.Times, t)
		if n == s.Partitions {
			r.Time = t
		}
	}
	return r, nil
}

func (h History) eventsPerDay() float64 { return float64(h.Events) / float64(h.Length) }

// eventsIn returns the number of events in a part of the history.
func (h History) eventsIn(d Days) int64 { return int64(math.Round(h.eventsPerDay() * float64(d))) }

// lookback returns the length of history that a new read model replays.
func (s *Scenario) lookback() Days { return min(s.ReadModels.Back, s.ReadModels.At) }

// backlog returns how many events a new read model replays.
func (s *Scenario) backlog() int64 { return s.History.eventsIn(s.lookback()) }

// eventsPerEntity divides events among the entities in proportion to their weights. It rounds
// the running total, so that the sum is exact.
func (s *Scenario) eventsPerEntity(total int64) ([]int64, error) {
	distribution, err := traffic.ParseDistribution(s.History.Entities.Distribution)
	if err != nil {
		return nil, err
	}
	space := traffic.KeySpace{Distribution: distribution, KeyCount: s.History.Entities.Count, Records: total}
	weights, err := space.Weights()
	if err != nil {
		return nil, err
	}
	var sum, reached float64
	for _, w := range weights {
		sum += w
	}
	events := make([]int64, len(weights))
	var assigned int64
	for i, w := range weights {
		reached += w
		events[i] = int64(math.Round(float64(space.Records)*(reached/sum))) - assigned
		assigned += events[i]
	}
	return events, nil
}

// entityKey returns the key of an entity, as other synthetic workloads name it.
func entityKey(entity int) []byte { return strconv.AppendInt([]byte("user-"), int64(entity), 10) }

// client places entities on partitions.
var client, _ = partition.Lookup("java")

// partitionCounts returns the counts to compare: powers of two and doublings of the current count,
// up to four times that count.
func partitionCounts(current int) []int {
	var list []int
	for _, first := range []int{1, current} {
		for n := first; n <= 4*current; n *= 2 {
			list = append(list, n)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}
