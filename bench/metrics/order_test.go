package metrics

import (
	"fmt"
	"slices"
	"testing"
	"unsafe"

	"github.com/keyspread/keyspread/bench/internal/orderref"
	"github.com/keyspread/keyspread/partition"
	"pgregory.net/rapid"
)

func TestOrderKnownSequences(t *testing.T) {
	for _, row := range sequences {
		o := NewOrder(1, 1, nil)
		b := partition.Batch{}
		done := make([]int64, len(row.sequence))
		for i, s := range row.sequence {
			b.Time, b.Key = append(b.Time, int64(i)), append(b.Key, 0)
			done[s-1] = int64(1000 + 10*i)
		}
		o.Arrive(&b, make([]int32, b.Len()), nil, done)
		o.Finish()
		reordered := orderref.Reordering(row.sequence)
		extent := 0
		for _, r := range reordered {
			extent = max(extent, r.Extent())
		}
		longest := 0
		if len(reordered) > 0 {
			longest = slices.Max(append(row.runs, row.open))
		}
		got := fmt.Sprint(o.Reordered(), o.ExtentMax(), o.FreeRunMax(), o.ResequencerMax())
		if want := fmt.Sprint(len(reordered), extent, longest, row.buffer); got != want {
			t.Errorf("%v: %s, want %s", row.sequence, got, want)
		}
	}
}

// A randomStream sends records to random servers. Server 0 is periodically slow.
type randomStream struct {
	batch partition.Batch
	slots []int32
	done  []int64
}

func newRandomStream(seed uint64, n, entities, servers int, work, slow int64) *randomStream {
	s := &randomStream{}
	free := make([]int64, servers)
	now := int64(0)
	for i := range n {
		draw := partition.Draw(seed, 1, 0, i)
		now += int64(draw >> 60)
		server := int(draw>>8) & 0xffff % servers
		serviceTime := int64(draw>>32) % (2 * work)
		if server == 0 && (i/2000)%2 == 0 {
			serviceTime *= slow
		}
		free[server] = max(free[server], now) + serviceTime + 1
		s.batch.Time = append(s.batch.Time, now)
		s.batch.Key = append(s.batch.Key, int32(draw%uint64(entities)))
		s.slots = append(s.slots, int32(server))
		s.done = append(s.done, free[server])
	}
	return s
}

func (s *randomStream) feed(o *Order) {
	for from := 0; from < len(s.done); from += 100 {
		to := min(from+100, len(s.done))
		part := s.batch.Part(from, to)
		o.Arrive(&part, s.slots[from:to], nil, s.done[from:to])
	}
	o.Finish()
}

// reference computes the expected summary with package orderref.
func (s *randomStream) reference(entities int) string {
	var reordered, extent, free, buffer, held, delayMax int
	var late int64
	for e := range entities {
		var indexes []int // records in order of arrival
		for i, k := range s.batch.Key {
			if int(k) == e {
				indexes = append(indexes, i)
			}
		}
		sequence := make([]int, len(indexes))
		for i := range sequence {
			sequence[i] = i + 1
		}
		slices.SortStableFunc(sequence, func(a, b int) int { return int(s.done[indexes[a-1]] - s.done[indexes[b-1]]) })
		times := make([]int64, len(indexes))
		for i, n := range sequence {
			times[i] = s.done[indexes[n-1]]
		}
		for _, r := range orderref.Reordering(sequence) {
			reordered++
			extent, late = max(extent, r.Extent()), max(late, r.LateTime(times))
		}
		runs, open := orderref.FreeRuns(sequence)
		if len(runs) > 0 {
			free = max(free, slices.Max(append(runs, open)))
		}
		for n := range orderref.BufferOccupancy(sequence) {
			buffer = max(buffer, n)
		}
		last := int64(0)
		for _, i := range indexes {
			last = max(last, s.done[i])
			if wait := int(last - s.done[i]); wait > 0 {
				held++
				delayMax = max(delayMax, wait)
			}
		}
	}
	return fmt.Sprint(reordered, extent, late, free, buffer, held, delayMax)
}

func summary(o *Order) string {
	return fmt.Sprint(o.Reordered(), o.ExtentMax(), o.LateTimeMax(), o.FreeRunMax(), o.ResequencerMax(), o.Held(), o.DelayMax())
}

// These streams are long enough to trigger sweeping and pruning.
func TestOrderOfLongStreams(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		seed := rapid.Uint64().Draw(t, "seed")
		entities := rapid.SampledFrom([]int{1, 3, 100, 3000}).Draw(t, "entities")
		servers := rapid.SampledFrom([]int{2, 3, 8, 40}).Draw(t, "servers")
		work := rapid.Int64Range(1, int64(12*servers)).Draw(t, "work")
		slow := rapid.SampledFrom([]int64{1, 3, 50}).Draw(t, "slow")
		n := rapid.SampledFrom([]int{300, 1000, 4000}).Draw(t, "records")
		s := newRandomStream(seed, n, entities, servers, work, slow)
		o := NewOrder(entities, servers, nil)
		s.feed(o)
		if got, want := summary(o), s.reference(entities); got != want {
			t.Fatalf("%s, want %s", got, want)
		}
		if o.pending.inUse != 0 || len(o.freeTrackers) != len(o.trackers) {
			t.Fatalf("leaked %d records and %d of %d trackers", o.pending.inUse, len(o.trackers)-len(o.freeTrackers), len(o.trackers))
		}
	})
}

func TestOrderReclaimsMemory(t *testing.T) {
	s := newRandomStream(1, 60_000, 1, 3, 10, 3) // one server falls behind and catches up again
	o := NewOrder(1, 3, nil)
	largest := 0
	for from := 0; from < len(s.done); from += 100 {
		part := s.batch.Part(from, from+100)
		o.Arrive(&part, s.slots[from:from+100], nil, s.done[from:from+100])
		if rest := len(o.trackers[0].jumps); rest > 3*o.trackers[0].size+200 {
			t.Fatalf("%d jumps for %d pending records", rest, o.trackers[0].size)
		}
		largest = max(largest, o.trackers[0].size)
	}
	if largest < 100 {
		t.Errorf("at most %d records were pending, too few to need pruning", largest)
	}
	// Only a sweep reclaims the records of inactive entities.
	const entities = 20_000
	o = NewOrder(entities, 2, nil)
	for e := range int32(entities) {
		now := int64(e) * 10
		b := partition.Batch{Time: []int64{now, now, now}, Key: []int32{e, e, e}}
		o.Arrive(&b, []int32{0, 1, 0}, nil, []int64{now + 5, now + 3 + int64(e%4), now + 9})
	}
	if records := len(o.pending.records); records > entities/2 {
		t.Errorf("%d records retained for inactive entities", records)
	}
	if trackers := len(o.trackers); trackers > entities/16 {
		t.Errorf("%d trackers retained for inactive entities", trackers)
	}
}

func TestOrderMemory(t *testing.T) {
	if size := unsafe.Sizeof(entityOrder{}) + unsafe.Sizeof(reorderStats{}); size > 40 {
		t.Errorf("%d bytes per entity, want at most 40", size)
	}
	if size := unsafe.Sizeof(pendingRecord{}); size > 16 {
		t.Errorf("%d bytes per pending record, want at most 16", size)
	}
}

func TestDenseIndex(t *testing.T) {
	for _, n := range []int{1, 63, 64, 65, 1000} {
		for every := 1; every < 9; every++ {
			w := newDenseIndex(n, func(i int) bool { return i%every == 0 })
			if (every == 1 || n == 1) != w.all {
				t.Fatalf("n %d, every %d: all is %v", n, every, w.all)
			}
			index := 0
			for i := range n {
				want := -1
				if i%every == 0 {
					want = index
					index++
				}
				if got := w.index(int32(i)); got != want {
					t.Fatalf("n %d, every %d: %d has number %d, want %d", n, every, i, got, want)
				}
			}
			next := 0
			w.each(func(entity, number int) {
				if entity != next*every || number != next {
					t.Fatalf("n %d, every %d: %d is number %d", n, every, entity, number)
				}
				next++
			})
			if next != index {
				t.Fatalf("n %d, every %d: %d of %d", n, every, next, index)
			}
		}
	}
}

// 200 slots need more than one bitset word.
func TestFanout(t *testing.T) {
	o := NewOrder(10, 200, func(e int) bool { return e < 5 })
	for e := range int32(5) {
		for slot := range e * 40 {
			b := partition.Batch{Time: []int64{1, 1}, Key: []int32{e, 9}}
			o.Arrive(&b, []int32{slot, 7}, nil, []int64{2, 2})
		}
	}
	o.Finish()
	for e, want := range []int{0, 40, 80, 120, 160, 0, 0, 0, 0, 1} {
		if got := o.FanoutOf(e); got != want {
			t.Errorf("entity %d uses %d slots, want %d", e, got, want)
		}
	}
	f := o.Fanout()
	if want := (Fanout{Entities: 5, Split: 4, Max: 160, Mean: 100, Records: 800, Ordered: 400}); f != want {
		t.Errorf("%+v, want %+v", f, want)
	}
	if f.MeanOfAll() != 401./5 || (Fanout{}).MeanOfAll() != 1 { // 40, 80, 120, 160 and 1
		t.Errorf("mean fan-out = %g", f.MeanOfAll())
	}
	if f.OrderedShare() != .2 || f.OrderedRecordShare() != .5 {
		t.Errorf("ordered shares %g and %g", f.OrderedShare(), f.OrderedRecordShare())
	}
}
