package engine_test

import (
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/routers"
)

// Results must not depend on batch size, other observers or GOMAXPROCS.
func TestDeterminism(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	testmode.Check(t, func(t *rapid.T) {
		s := drawScenario(t)
		alone, withOthers := &recorder{}, &recorder{}
		runtime.GOMAXPROCS(1)
		one := s.run(t, 1, alone)
		runtime.GOMAXPROCS(rapid.SampledFrom([]int{2, 8}).Draw(t, "GOMAXPROCS"))
		other := s.run(t, rapid.IntRange(2, 7).Draw(t, "batch"), collect.NewOrder(3, s.last.Slots(), nil), withOthers,
			collect.NewLatency(0), collect.NewLag(s.last.Slots(), 100, longest),
			collect.NewLoads(s.last.Slots()))
		if !slices.Equal(alone.begun, withOthers.begun) || !slices.Equal(alone.done, withOthers.done) ||
			!slices.Equal(alone.slots, withOthers.slots) {
			t.Fatalf("times differ: %v and %v", alone.done, withOthers.done)
		}
		if !slices.Equal(one.Servers(), other.Servers()) {
			t.Fatalf("loads differ: %+v and %+v", one.Servers(), other.Servers())
		}
	})
}

// Multiplying all input times by k must multiply all output times by k.
func TestScaling(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawScenario(t)
		s.config.Service = sim.Service{Rate: 1e7, Distribution: sim.Constant}
		s.config.Speeds = nil
		short, long := &recorder{}, &recorder{}
		s.run(t, 4, short)
		k := rapid.Int64Range(2, 1000).Draw(t, "factor")
		c := &s.config
		c.Service.Rate /= float64(k)
		c.Duration *= k
		for i := range c.Stops {
			c.Stops[i].From *= k
			c.Stops[i].To *= k
			c.Stops[i].SessionTimeout *= k
		}
		for i := range c.Resizes {
			c.Resizes[i].At *= k
		}
		for i := range s.batch.Time {
			s.batch.Time[i] *= k
		}
		s.run(t, 4, long)
		for i, d := range short.done {
			if long.done[i] != d*k || long.begun[i] != short.begun[i]*k {
				t.Fatalf("record %d completes at %d; scaled by %d, at %d", i, d, k, long.done[i])
			}
		}
	})
}

// Every record must complete exactly once, in partition order, after a positive service time.
func TestPartitionsKeepTheirOrder(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawScenario(t)
		got := &recorder{}
		s.run(t, 5, got)
		if len(got.done) != s.batch.Len() {
			t.Fatalf("%d records of %d", len(got.done), s.batch.Len())
		}
		last := make([]int64, s.last.Slots())
		for i, slot := range got.slots {
			if got.begun[i] < max(s.batch.Time[i], last[slot]) || got.done[i] <= got.begun[i] || got.done[i] == engine.Unknown {
				t.Fatalf("record %d on slot %d arrives at %d and runs from %d to %d; its predecessor ends at %d",
					i, slot, s.batch.Time[i], got.begun[i], got.done[i], last[slot])
			}
			last[slot] = got.done[i]
		}
	})
}

// With a fixed assignment, a server must never idle while records wait, and its reported load must
// match its records.
func TestServersDoNotIdle(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawScenario(t)
		c := &s.config
		c.Speeds, c.Stops, c.Resizes = nil, nil, nil
		for i, slot := range s.slots {
			s.slots[i] = slot % int32(c.Layout.Slots())
		}
		c.Duration = rapid.Int64Range(1, longest).Draw(t, "duration")
		got := &recorder{}
		run := s.run(t, 5, got)
		present := slices.Repeat([]bool{true}, 10)
		owners := engine.RoundRobin(c.Layout, c.Members, present)
		if c.Assignor != nil {
			owners = c.Assignor(c.Layout, c.Members, present)
		}
		free, work := map[int]int64{}, map[int]int64{}
		for i, slot := range s.slots {
			server := int(slot)
			if !c.ParallelPartitions {
				server = int(owners[slot])
			}
			begun, done := got.begun[i], got.done[i]
			if begun != max(s.batch.Time[i], free[server]) {
				t.Fatalf("record %d starts at %d; its server is free at %d", i, begun, free[server])
			}
			free[server] = done
			work[server] += done - begun
		}
		for _, l := range run.Servers() {
			server := l.Member
			if c.ParallelPartitions {
				server = l.Slot
			}
			if l.Work != work[server] {
				t.Fatalf("server %d: %+v, want work %d", server, l, work[server])
			}
		}
	})
}

func TestFasterIsNeverLater(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawScenario(t)
		s.config.Service = sim.Service{Rate: 1e6, Distribution: sim.Exponential}
		s.config.Speeds, s.config.Stops = nil, nil
		s.config.Resizes, s.config.Assignor = nil, nil
		for i, slot := range s.slots {
			s.slots[i] = slot % int32(s.config.Layout.Slots())
		}
		slow, fast := &recorder{}, &recorder{}
		s.run(t, 5, slow)
		s.config.Service.Rate = 1.3e6
		s.run(t, 5, fast)
		for i := range slow.done {
			if fast.done[i] > slow.done[i] {
				t.Fatalf("record %d: %d, with faster servers %d", i, slow.done[i], fast.done[i])
			}
		}
	})
}

// Pending records stay in their partition, even if its owner changes.
func TestResize(t *testing.T) {
	got := &recorder{}
	s, err := engine.New(engine.Config{
		Layout: routers.Layout{{Partitions: 1}, {Name: "hot", Partitions: 1}}, Members: 3,
		Service: sim.Service{Rate: 1e7, Distribution: sim.Constant}, Duration: 1000,
		Resizes: []sim.Resize{{At: 150, Layout: routers.Layout{{Partitions: 2}, {Name: "hot", Partitions: 1}}}},
	}, got)
	if err != nil {
		t.Fatal(err)
	}
	// At time 150, the hot topic's slot changes from 1 to 2 and its owner from member 1 to member
	// 2. Member 0 keeps the first partition.
	b := routers.Batch{Time: []int64{0, 0, 0, 149, 150, 150, 150}, Key: make([]int32, 7)}
	s.Push(&b, []int32{0, 0, 1, 1, 0, 1, 2})
	if err := s.Finish(); err != nil {
		t.Fatal(err)
	}
	if want := []int32{0, 0, 2, 2, 0, 1, 2}; !slices.Equal(got.slots, want) {
		t.Errorf("slots %v, want %v", got.slots, want)
	}
	// Member 1 processes the record sent at 149 until 249. Only then can member 2 continue the hot
	// partition and member 1 start the new one.
	if want := []int64{100, 200, 100, 249, 300, 349, 349}; !slices.Equal(got.done, want) {
		t.Errorf("done %v, want %v", got.done, want)
	}
	if want := []int64{0, 150, 0}; !slices.Equal((&engine.Config{
		Layout:  routers.Layout{{Partitions: 1}, {Partitions: 1}},
		Resizes: []sim.Resize{{At: 150, Layout: routers.Layout{{Partitions: 2}, {Partitions: 1}}}},
	}).SlotStartTimes(), want) {
		t.Errorf("SlotStartTimes differs from %v", want)
	}
}
