package engine_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/routers"
)

// A scenario is a small random configuration with its records.
type scenario struct {
	config  engine.Config
	last    routers.Layout
	batch   routers.Batch // all records, seven per time slice
	slots   []int32       // each record's slot, numbered as in the layout when it arrives
	records []*record
}

const longest = 4000 // ns

func drawScenario(t *rapid.T) *scenario {
	s := &scenario{}
	c := &s.config
	c.Seed = rapid.Uint64().Draw(t, "seed")
	c.Duration = longest
	c.Members = rapid.IntRange(1, 3).Draw(t, "members")
	c.ParallelPartitions = rapid.Bool().Draw(t, "parallel partitions")
	c.Layout = routers.Layout{{Partitions: rapid.IntRange(1, 4).Draw(t, "partitions")}}
	if rapid.Bool().Draw(t, "second topic") {
		c.Layout = append(c.Layout, routers.Destination{
			Name: "hot", Partitions: rapid.IntRange(1, 2).Draw(t, "more"), Consumers: rapid.IntRange(0, 2).Draw(t, "own members"),
		})
	}
	members := c.Members
	for _, topic := range c.Layout[1:] {
		members += topic.Consumers
	}
	c.Service = rapid.SampledFrom([]sim.Service{
		{Rate: 1e7, Distribution: sim.Constant},
		{Rate: 1e7, Distribution: sim.Exponential},
		{Rate: 1e8, PerByte: true, Distribution: sim.Constant},
		{Rate: 1e8, PerByte: true, Distribution: sim.Exponential},
		{Distribution: sim.FromQuantiles, Quantiles: []sim.Quantile{
			{Share: 0, Time: 1}, {Share: 0.5, Time: 20}, {Share: 0.9, Time: 200}, {Share: 1, Time: 900},
		}},
		{Distribution: sim.FromQuantiles, Quantiles: []sim.Quantile{{Share: 1, Time: 30}}},
	}).Draw(t, "service")
	drawChanges(t, c, members)
	s.last = c.Layout
	if len(c.Resizes) > 0 {
		s.last = c.Resizes[len(c.Resizes)-1].Layout
	}
	s.drawRecords(t)
	return s
}

func drawChanges(t *rapid.T, c *engine.Config, members int) {
	time := rapid.Int64Range(1, longest)
	for range rapid.IntRange(0, 2).Draw(t, "speeds") {
		c.Speeds = append(c.Speeds, sim.SpeedChange{
			Member: rapid.IntRange(0, members-1).Draw(t, "member"),
			At:     time.Draw(t, "at"),
			Factor: rapid.SampledFrom([]float64{0.1, 0.333, 1, 3, 0.7}).Draw(t, "factor"),
		})
	}
	if len(c.Speeds) == 2 && c.Speeds[0].At >= c.Speeds[1].At {
		c.Speeds = c.Speeds[:1]
	}
	end := make([]int64, members)
	gone := make([]bool, members) // members that never return; each group keeps at least one
	for range rapid.IntRange(0, 3).Draw(t, "stops") {
		m := rapid.IntRange(0, members-1).Draw(t, "stopped")
		s := sim.Stop{Member: m, From: end[m] + time.Draw(t, "from")/2, Rebalance: rapid.Bool().Draw(t, "rebalance")}
		if s.Rebalance {
			s.SessionTimeout = rapid.SampledFrom([]int64{0, 5, 300, 1000}).Draw(t, "timeout")
		}
		s.To = s.From + rapid.SampledFrom([]int64{1, 7, 200, 900, 2500}).Draw(t, "for")
		if s.Rebalance && m > 0 && m < c.Members && rapid.Bool().Draw(t, "gone") {
			s.To, gone[m] = 0, true
		}
		c.Stops = append(c.Stops, s)
		end[m] = s.To + 1
		if gone[m] {
			break
		}
	}
	layout, at := c.Layout, int64(0)
	migration := rapid.SampledFrom([]sim.Migration{sim.AtOnce, sim.DrainFirst, sim.NewTopic})
	for range rapid.IntRange(0, 2).Draw(t, "resizes") {
		grown := append(routers.Layout{}, layout...)
		for i := range grown {
			grown[i].Partitions += rapid.IntRange(0, 2).Draw(t, "grown")
		}
		at += time.Draw(t, "resize time") / 2
		at = max(at, 1)
		if n := len(c.Resizes); n > 0 && c.Resizes[n-1].At >= at {
			break
		}
		c.Resizes = append(c.Resizes, sim.Resize{At: at, Layout: grown, Migration: migration.Draw(t, "migration")})
		layout = grown
	}
	if rapid.Bool().Draw(t, "reversed owners") {
		c.Assignor = reversed
	}
}

// reversed reverses the first topic's round-robin assignment if the slot count is even, so that
// resizes change owners.
func reversed(l routers.Layout, n int, present []bool) []int32 {
	owners := engine.RoundRobin(l, n, present)
	if l.Slots()%2 == 0 {
		for i, j := 0, l[0].Partitions-1; i < j; i, j = i+1, j-1 {
			owners[i], owners[j] = owners[j], owners[i]
		}
	}
	return owners
}

// serviceTimes obtains each record's service time by running it alone on an idle server.
func (s *scenario) serviceTimes() []int64 {
	works := make([]int64, s.batch.Len())
	for i := range works {
		probe := &recorder{}
		alone, err := engine.New(engine.Config{Layout: routers.Layout{{Partitions: 1}}, Members: 1, Service: s.config.Service,
			Seed: s.config.Seed, Duration: 1 << 40}, probe)
		if err != nil {
			panic(err)
		}
		one := s.batch.Part(i, i+1)
		one.Slice, one.First = s.position(i)
		alone.Push(&one, []int32{0})
		if err := alone.Finish(); err != nil {
			panic(err)
		}
		works[i] = probe.done[0] - probe.begun[0]
	}
	return works
}

// position returns record i's time slice and its index within that slice.
func (s *scenario) position(i int) (slice int64, first int) { return int64(i / 7), i % 7 }

func (s *scenario) drawRecords(t *rapid.T) {
	n := rapid.IntRange(1, 120).Draw(t, "records")
	gap := rapid.SampledFrom([]int64{1, 10, 60, 200}).Draw(t, "gap")
	entities := rapid.Bool().Draw(t, "entities")
	bytes := s.config.Service.PerByte || rapid.Bool().Draw(t, "bytes")
	time := int64(0)
	for i := range n {
		time += rapid.Int64Range(0, gap).Draw(t, "after")
		layout := s.config.Layout
		for _, g := range s.config.Resizes {
			if g.At <= time {
				layout = g.Layout
			}
		}
		slot := rapid.IntRange(0, layout.Slots()-1).Draw(t, "slot")
		key := rapid.Int32Range(-1, 2).Draw(t, "key")
		s.batch.Time = append(s.batch.Time, time)
		s.batch.Key = append(s.batch.Key, key)
		s.slots = append(s.slots, int32(slot))
		if entities {
			s.batch.Entity = append(s.batch.Entity, rapid.Int32Range(-1, 1).Draw(t, "entity"))
		}
		if bytes {
			s.batch.Bytes = append(s.batch.Bytes, rapid.Int32Range(1, 60).Draw(t, "size"))
		}
		topic, p := layout.At(slot)
		s.records = append(s.records, &record{
			index: i, time: time, slot: slotOf(s.last, topic, p), entity: s.batch.Entities()[i],
		})
	}
	for i, work := range s.serviceTimes() {
		s.records[i].work = work
	}
}

// run simulates the scenario with the given maximum batch size.
func (s *scenario) run(t rapid.TB, batch int, observers ...engine.Observer) *engine.Sim {
	run, err := engine.New(s.config, observers...)
	if err != nil {
		t.Fatalf("%+v: %v", s.config, err)
	}
	for from := 0; from < s.batch.Len(); {
		slice, first := s.position(from)
		to := min(from+batch, s.batch.Len(), from+7-first)
		part := s.batch.Part(from, to)
		part.Slice, part.First = slice, first
		run.Push(&part, s.slots[from:to])
		from = to
	}
	if err := run.Finish(); err != nil {
		t.Fatal(err)
	}
	return run
}

// A recorder is an Observer that stores every record's slot and times.
type recorder struct {
	slots       []int32
	begun, done []int64
	open        []int // indexes of deferred records
	finished    int
}

func (e *recorder) Arrive(b *routers.Batch, slots []int32, begun, done []int64) {
	for i := range b.Time {
		if done[i] == engine.Unknown {
			e.open = append(e.open, len(e.done))
		}
		e.slots, e.begun, e.done = append(e.slots, slots[i]), append(e.begun, begun[i]), append(e.done, done[i])
	}
}

func (e *recorder) Resolve(b *routers.Batch, slots []int32, begun, done []int64) {
	var open []int
	for i, at := range e.open {
		if e.slots[at] != slots[i] {
			panic("Resolve reported records out of arrival order")
		}
		e.begun[at], e.done[at] = begun[i], done[i]
		if done[i] == engine.Unknown {
			open = append(open, at)
		}
	}
	if len(e.open) != b.Len() {
		panic("Resolve did not report exactly the deferred records")
	}
	e.open = open
}

func (e *recorder) Finish() { e.finished++ }

func TestAgainstReference(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		s := drawScenario(t)
		got := &recorder{}
		s.run(t, rapid.IntRange(1, 9).Draw(t, "batch"), got)
		runReference(s.config, s.last, s.records)
		for i, r := range s.records {
			if got.begun[i] != r.begun || got.done[i] != r.done || int(got.slots[i]) != r.slot {
				t.Fatalf("record %d (time %d, slot %d, work %d): begun %d done %d in slot %d, reference: %d and %d\n%+v",
					i, r.time, r.slot, r.work, got.begun[i], got.done[i], got.slots[i], r.begun, r.done, s.config)
			}
		}
		if got.finished != 1 || len(got.open) != 0 {
			t.Fatalf("Finish called %d times, %d records unresolved", got.finished, len(got.open))
		}
	})
}
