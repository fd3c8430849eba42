package rebuild

import (
	"context"
	"errors"
	"fmt"
	"runtime"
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
	Replayed    int            `json:"replayed"` // number of sampled events that each replay processes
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
		Schema: Schema, Basis: "simulated", Scenario: s.Name, Question: s.Question, RandomSeed: uint64(s.RandomSeed),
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

// A ReplayResult compares one rebuild method with the reference, a single-worker replay from the
// start.
type ReplayResult struct {
	Name    string `json:"name"`
	Refused string `json:"refused"` // why the replay was rejected, if it was
	Digest  string `json:"digest"`  // hash prefix of the read model
	Wrong   int    `json:"wrong"`   // entities that differ from the reference
	Counts
}

// A Timing is the measured duration of an in-memory replay. BacklogSeconds extrapolates it to the
// full backlog.
type Timing struct {
	Workers        int     `json:"workers"`
	Processors     int     `json:"processors"` // GOMAXPROCS
	Events         int64   `json:"events"`
	Seconds        float64 `json:"seconds"`
	BacklogSeconds float64 `json:"backlogSeconds"`
}

// A method is one way to rebuild a read model.
type method struct {
	name   string
	topic  *topic
	replay replayOptions
}

// methods returns correct and deliberately faulty rebuild methods. The first is the reference.
func (s *Scenario) methods(ctx context.Context, log *eventLog) ([]method, error) {
	const projection, twice = 2, 100 // redeliver every 100th event
	n, other := s.Partitions, 2*s.Partitions
	if s.GrowTo > 0 {
		other = s.GrowTo
	}
	half := len(log.Events) / 2
	upcasters := newUpcasters(log.Versions)
	reference := log.topic(n, log.byEntity(n))
	before, _, err := log.until(half).topic(n, log.byEntity(n)).replay(ctx,
		replayOptions{Projection: projection, Upcasters: upcasters})
	if err != nil {
		return nil, err
	}
	snapshot := before.snapshot()
	older := *snapshot
	older.Projection--

	list := []method{
		{"from the start, one worker", reference, replayOptions{}},
		{"one worker per partition", reference, replayOptions{Workers: n}},
		{"from a halfway snapshot", reference, replayOptions{Workers: n, From: snapshot}},
		{"from a snapshot of an older projection", reference, replayOptions{Workers: n, From: &older}},
		{fmt.Sprintf("copied to a topic of %d partitions", other), log.topic(other, log.byEntity(other)),
			replayOptions{Workers: other}},
		{fmt.Sprintf("grown to %d partitions without copying", other),
			log.topic(max(n, other), switchPartitioner(log.byEntity(n), log.byEntity(other), half)),
			replayOptions{Workers: other}},
		{"keyed by session instead of entity", log.topic(n, log.bySession(n)), replayOptions{Workers: n}},
		{"1% redelivered, with a checkpoint", reference, replayOptions{Workers: n, Redeliver: twice, Checkpoint: true}},
		{"1% redelivered, without a checkpoint", reference, replayOptions{Workers: n, Redeliver: twice}},
	}
	for i := range list {
		list[i].replay.Projection, list[i].replay.Upcasters = projection, upcasters
	}
	if len(upcasters) > 0 {
		missing := append([]upcaster{nil}, upcasters[1:]...)
		list = append(list, method{"without the upcaster of version 1", reference,
			replayOptions{Workers: n, Projection: projection, Upcasters: missing}})
	}
	return list, nil
}

// replay runs every method. If clock is not nil, it times the first two.
func (r *Result) replay(ctx context.Context, s *Scenario, log *eventLog, clock func() time.Time) error {
	methods, err := s.methods(ctx, log)
	if err != nil {
		return err
	}
	var first *readModel
	for i, w := range methods {
		var started time.Time
		if clock != nil {
			started = clock()
		}
		m, counts, err := w.topic.replay(ctx, w.replay)
		if refused := (*snapshotError)(nil); errors.As(err, &refused) {
			r.Replays = append(r.Replays, ReplayResult{Name: w.name, Refused: refused.Error()})
			continue
		} else if err != nil {
			return err
		}
		if clock != nil && i < 2 {
			seconds := clock().Sub(started).Seconds()
			r.Timings = append(r.Timings,
				Timing{max(1, w.replay.Workers), runtime.GOMAXPROCS(0), counts.Applied, seconds,
					seconds * float64(r.Backlog) / float64(counts.Applied)})
		}
		if first == nil {
			first = m
		}
		r.Replays = append(r.Replays,
			ReplayResult{Name: w.name, Digest: m.digest(log.Keys).String(), Wrong: m.mismatches(first), Counts: counts})
	}
	return nil
}
