package rebuild

import (
	"errors"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"
)

var (
	testIntents = []Intent{
		{Name: "paid", Changes: "balance", Weight: 5, Effect: true}, {Name: "charged", Changes: "balance"},
		{Name: "moved", Changes: "address"}, {Name: "asked"}, {Name: "closed", Deletes: true, Weight: 0.3},
	}
	testVersions = []Version{{Fields: []Field{{Name: "id"}}}, {Fields: []Field{{Name: "amount"}, {Name: "id"}}}}
)

func testLog(t interface{ Fatal(...any) }, events int, seed uint64, counts ...int64) *eventLog {
	log, err := newLog(entities(t, counts...), testIntents, testVersions, events, seed)
	if err != nil {
		t.Fatal(err)
	}
	return log
}

// Every replay of a log keyed by entity must build the same read model.
func TestDigest(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		log := testLog(rt, rapid.IntRange(1, 2000).Draw(rt, "events"), rapid.Uint64().Draw(rt, "seed"), 50, 20, 10, 5, 3, 2,
			1, 1)
		upcasters := newUpcasters(log.Versions)
		want, _ := replay(t, log.topic(1, log.byEntity(1)), replayOptions{Upcasters: upcasters})
		n := rapid.IntRange(1, 40).Draw(rt, "partitions")
		r := replayOptions{
			Workers: rapid.IntRange(0, 9).Draw(rt, "workers"), Upcasters: upcasters,
			Redeliver: rapid.IntRange(0, 20).Draw(rt, "redeliver"), Checkpoint: true,
		}
		if part := rapid.IntRange(0, len(log.Events)).Draw(rt, "snapshot"); part > 0 {
			before := log.until(part)
			m, _ := replay(t, before.topic(3, before.byEntity(3)), replayOptions{Upcasters: upcasters})
			r.From = m.snapshot()
		}
		got, counts := replay(t, log.topic(n, log.byEntity(n)), r)
		if got.digest(log.Keys) != want.digest(log.Keys) || got.mismatches(want) != 0 {
			rt.Errorf("%d of %d entities are wrong; %+v", got.mismatches(want), log.Keys.Len(), counts)
		}
	})
}

// The digest must depend on event order, or TestDigest would prove nothing.
func TestOrder(t *testing.T) {
	log := testLog(t, 100, 1, 1)
	reference, _ := replay(t, log.topic(1, log.byEntity(1)), replayOptions{})
	last := len(log.Events) - 1
	for log.columns[log.Events[last].Intent] == unchanged {
		last--
	}
	log.Events[0], log.Events[last] = log.Events[last], log.Events[0]
	swapped, _ := replay(t, log.topic(1, log.byEntity(1)), replayOptions{})
	if reference.digest(log.Keys) == swapped.digest(log.Keys) {
		t.Error("swapping two events did not change the digest")
	}
}

// A rebuild must suppress side effects.
func TestEffects(t *testing.T) {
	log := testLog(t, 1000, 1, 3, 2, 1)
	topic := log.topic(4, log.byEntity(4))
	want := int64(0)
	for _, e := range log.Events {
		if log.Intents[e.Intent].Effect {
			want++
		}
	}
	var sent atomic.Int64
	_, live := replay(t, topic, replayOptions{Workers: 4, Effect: func(*event) { sent.Add(1) }})
	_, rebuild := replay(t, topic, replayOptions{Workers: 4})
	if sent.Load() != want || live.Suppressed != 0 || rebuild.Suppressed != want {
		t.Errorf("%d effects: live ran %d and suppressed %d, rebuild suppressed %d",
			want, sent.Load(), live.Suppressed, rebuild.Suppressed)
	}
}

func TestSnapshotOfAnotherProjection(t *testing.T) {
	log := testLog(t, 10, 1, 1)
	topic := log.topic(1, log.byEntity(1))
	m, _ := replay(t, topic, replayOptions{Projection: 1})
	_, _, err := topic.replay(t.Context(), replayOptions{Projection: 2, From: m.snapshot()})
	if snapshotErr := (*snapshotError)(nil); !errors.As(err, &snapshotErr) ||
		*snapshotErr != (snapshotError{Made: 1, Wanted: 2}) {
		t.Errorf("got %v", err)
	}
}
