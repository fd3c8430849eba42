package rebuild

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"
)

// A ReplayResult compares one rebuild method with the reference, a single-worker replay from the
// start.
type Replayed struct {
	Name    string `json:"name"`
	Refused string `json:"refused"` // why the replay was rejected, if it was
	Digest  string `json:"digest"`  // hash prefix of the read model
	Wrong   int    `json:"wrong"`   // entities that differ from the reference
	Counts
}

// A Timing is the measured duration of an in-memory replay. BacklogSeconds extrapolates it to the
// full backlog.
type Timed struct {
	Workers        int     `json:"workers"`
	Processors     int     `json:"processors"` // GOMAXPROCS
	Events         int64   `json:"events"`
	Seconds        float64 `json:"seconds"`
	BacklogSeconds float64 `json:"backlogSeconds"`
}

// A method is one way to rebuild a read model.
type way struct {
	name   string
	topic  *Topic
	replay Replay
}

// methods returns correct and deliberately faulty rebuild methods. The first is the reference.
func (s *Scenario) ways(ctx context.Context, log *Log) ([]way, error) {
	const projection, twice = 2, 100 // redeliver every 100th event
	n, other := s.Partitions, 2*s.Partitions
	if s.GrowTo > 0 {
		other = s.GrowTo
	}
	half := len(log.Events) / 2
	upcasters := Upcasters(log.Versions)
	right := log.Topic(n, log.ByEntity(n))
	before, _, err := log.Until(half).Topic(n, log.ByEntity(n)).Replay(ctx, Replay{Projection: projection, Upcasters: upcasters})
	if err != nil {
		return nil, err
	}
	snapshot := before.Snapshot()
	older := *snapshot
	older.Projection--

	list := []way{
		{"from the start, one worker", right, Replay{}},
		{"one worker per partition", right, Replay{Workers: n}},
		{"from a halfway snapshot", right, Replay{Workers: n, From: snapshot}},
		{"from a snapshot of an older projection", right, Replay{Workers: n, From: &older}},
		{fmt.Sprintf("copied to a topic of %d partitions", other), log.Topic(other, log.ByEntity(other)), Replay{Workers: other}},
		{fmt.Sprintf("grown to %d partitions without copying", other), log.Topic(max(n, other), Grown(log.ByEntity(n), log.ByEntity(other), half)), Replay{Workers: other}},
		{"keyed by session instead of entity", log.Topic(n, log.BySession(n)), Replay{Workers: n}},
		{"1% redelivered, with a checkpoint", right, Replay{Workers: n, Redeliver: twice, Checkpoint: true}},
		{"1% redelivered, without a checkpoint", right, Replay{Workers: n, Redeliver: twice}},
	}
	for i := range list {
		list[i].replay.Projection, list[i].replay.Upcasters = projection, upcasters
	}
	if len(upcasters) > 0 {
		missing := append([]Upcaster{nil}, upcasters[1:]...)
		list = append(list, way{"without the upcaster of version 1", right, Replay{Workers: n, Projection: projection, Upcasters: missing}})
	}
	return list, nil
}

// replay runs every method. If clock is not nil, it times the first two.
func (r *Result) replay(ctx context.Context, s *Scenario, log *Log, clock func() time.Time) error {
	ways, err := s.ways(ctx, log)
	if err != nil {
		return err
	}
	var first *ReadModel
	for i, w := range ways {
		var begun time.Time
		if clock != nil {
			begun = clock()
		}
		m, counts, err := w.topic.Replay(ctx, w.replay)
		if refused := (*SnapshotError)(nil); errors.As(err, &refused) {
			r.Replays = append(r.Replays, Replayed{Name: w.name, Refused: refused.Error()})
			continue
		} else if err != nil {
			return err
		}
		if clock != nil && i < 2 {
			seconds := clock().Sub(begun).Seconds()
			r.Timed = append(r.Timed, Timed{max(1, w.replay.Workers), runtime.GOMAXPROCS(0), counts.Applied, seconds, seconds * float64(r.Backlog) / float64(counts.Applied)})
		}
		if first == nil {
			first = m
		}
		r.Replays = append(r.Replays, Replayed{Name: w.name, Digest: m.Digest(log.Keys).String(), Wrong: m.Wrong(first), Counts: counts})
	}
	return nil
}
