package rebuild

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"
)

// A Replayed is one way to rebuild a read model, compared with the first: from the
// start, by one worker.
type Replayed struct {
	Name    string `json:"name"`
	Refused string `json:"refused"` // why it was not done; empty: it was
	Digest  string `json:"digest"`  // its beginning, of the whole read model
	Wrong   int    `json:"wrong"`   // entities that are not as of the first
	Counts
}

// A Timed is how long a replay in memory took. It is measured; what is told of the
// whole backlog is modelled from it.
type Timed struct {
	Workers        int     `json:"workers"`
	Processors     int     `json:"processors"` // that they share
	Events         int64   `json:"events"`
	Seconds        float64 `json:"seconds"`
	BacklogSeconds float64 `json:"backlogSeconds"`
}

// A way is how a read model is rebuilt.
type way struct {
	name   string
	topic  *Topic
	replay Replay
}

// ways returns right ways and wrong ones. The first two are timed.
func (s *Scenario) ways(ctx context.Context, log *Log) ([]way, error) {
	const projection, twice = 2, 100 // every 100th event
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
		{"a worker for each partition", right, Replay{Workers: n}},
		{"from a snapshot of half of it", right, Replay{Workers: n, From: snapshot}},
		{"from a snapshot of an older projection", right, Replay{Workers: n, From: &older}},
		{fmt.Sprintf("copied to a topic of %d partitions", other), log.Topic(other, log.ByEntity(other)), Replay{Workers: other}},
		{fmt.Sprintf("%d partitions from halfway on, not copied", other), log.Topic(max(n, other), Grown(log.ByEntity(n), log.ByEntity(other), half)), Replay{Workers: other}},
		{"keyed by session instead of entity", log.Topic(n, log.BySession(n)), Replay{Workers: n}},
		{"1 % delivered twice, with a checkpoint", right, Replay{Workers: n, Redeliver: twice, Checkpoint: true}},
		{"1 % delivered twice, without one", right, Replay{Workers: n, Redeliver: twice}},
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

// replay rebuilds the read model of a log in every way, and times the first two if
// there is a clock.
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
