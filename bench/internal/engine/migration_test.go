package engine_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/routers"
)

// The topic grows from one partition to two at time 150, and each record takes 100 ns. Key 0 has a
// backlog until 300. Key 1, which moves, has one until 400. Key 2 has none.
func TestMigrations(t *testing.T) {
	for _, c := range []struct {
		migration sim.Migration
		done      []int64
		overtaken int64
	}{
		{sim.AtOnce, []int64{100, 200, 300, 400, 250, 350, 500}, 1},
		{sim.DrainFirst, []int64{100, 200, 300, 400, 500, 600, 500}, 0},
		{sim.NewTopic, []int64{100, 200, 300, 400, 250, 500, 500}, 0},
	} {
		t.Run(c.migration.String(), func(t *testing.T) {
			got, change := &recorder{}, collect.NewMigrationStats(150)
			order := collect.NewOrder(3, 2, nil)
			s, err := engine.New(engine.Config{
				Layout: routers.Layout{{Partitions: 1}}, Members: 2, ParallelPartitions: true,
				Service: sim.Service{Rate: 1e7, Distribution: sim.Constant}, Duration: 1000,
				Resizes: []sim.Resize{{At: 150, Layout: routers.Layout{{Partitions: 2}}, Migration: c.migration}},
			}, got, change, order)
			if err != nil {
				t.Fatal(err)
			}
			b := routers.Batch{Time: []int64{0, 0, 0, 1, 150, 151, 152}, Key: []int32{0, 0, 0, 1, 2, 1, 0}}
			s.Push(&b, []int32{0, 0, 0, 0, 1, 1, 0})
			if err := s.Finish(); err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(got.done, c.done) {
				t.Errorf("done %v, want %v", got.done, c.done)
			}
			blocked, longest := change.Blocked()
			if order.Reordered() != c.overtaken || blocked != 2 || longest != 249 || change.Drained() != 400 ||
				change.Backlog() != 3 || change.SentWhileDraining() != 3 {
				t.Errorf("overtaken %d, blocked %d for %d, drained %d, backlog %d, sent while draining %d",
					order.Reordered(), blocked, longest, change.Drained(), change.Backlog(), change.SentWhileDraining())
			}
		})
	}
}

// Each record's completion time must satisfy AtOnce ≤ NewTopic ≤ DrainFirst, with equality for
// records sent before the resize.
func TestMigrationsTakeLonger(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawScenario(t)
		if len(s.config.Resizes) != 1 {
			t.Skip("needs exactly one resize")
		}
		s.config.Stops = nil
		resize := &s.config.Resizes[0]
		var before *recorder
		for _, resize.Migration = range []sim.Migration{sim.AtOnce, sim.NewTopic, sim.DrainFirst} {
			now := &recorder{}
			s.run(t, 5, now)
			for i, sent := range s.batch.Time {
				if before != nil && (now.done[i] < before.done[i] || sent < resize.At && now.done[i] != before.done[i]) {
					t.Fatalf("%v: record %d sent at %d completes at %d; with the previous migration at %d", resize.Migration, i,
						sent, now.done[i], before.done[i])
				}
			}
			before = now
		}
	})
}

// With key hashing, DrainFirst and NewTopic must preserve order, even during stops and rebalances.
func TestMigrationsKeepOrder(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawScenario(t)
		s.batch.Entity = nil
		for i, key := range s.batch.Key { // Route by key.
			layout := s.config.Layout
			for _, g := range s.config.Resizes {
				if g.At <= s.batch.Time[i] {
					layout = g.Layout
				}
			}
			s.slots[i] = (key + 1) % int32(layout[0].Partitions)
		}
		for i := range s.config.Resizes {
			s.config.Resizes[i].Migration = rapid.SampledFrom([]sim.Migration{sim.DrainFirst, sim.NewTopic}).Draw(t,
				"ordered migration")
		}
		order := collect.NewOrder(3, s.last.Slots(), nil)
		s.run(t, 5, order)
		if order.Reordered() > 0 {
			t.Fatalf("%d records were overtaken", order.Reordered())
		}
	})
}
