package collect

import (
	"fmt"
	"slices"
	"testing"
	"unsafe"

	"maps"

	"github.com/keyspread/keyspread/bench/internal/orderref"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/partition/routers"
)

func TestOrderKnownSequences(t *testing.T) {
	for _, row := range sequences {
		o := NewOrder(1, 1, nil)
		b := routers.Batch{}
		done := make([]int64, len(row.sequence))
		for i, s := range row.sequence {
			b.Time, b.Key = append(b.Time, int64(i)), append(b.Key, 0)
			done[s-1] = int64(1000 + 10*i)
		}
		o.Arrive(&b, make([]int32, b.Len()), nil, done)
		o.Finish()
		got := fmt.Sprint(o.Reordered(), o.ResequencerMax())
		if want := fmt.Sprint(len(row.reordered), row.buffer); got != want {
			t.Errorf("%v: %s, want %s", row.sequence, got, want)
		}
	}
}

// A randomStream sends records to random servers. Server 0 is periodically slow.
type randomStream struct {
	batch routers.Batch
	slots []int32
	done  []int64
}

func newRandomStream(seed uint64, n, entities, servers int, work, slow int64) *randomStream {
	s := &randomStream{}
	free := make([]int64, servers)
	now := int64(0)
	for i := range n {
		draw := routers.Draw(seed, 1, 0, i)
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
	var reordered, buffer, held, delayMax int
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
		reordered += len(orderref.Reordered(sequence))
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
	return fmt.Sprint(reordered, buffer, held, delayMax)
}

func summary(o *Order) string {
	return fmt.Sprint(o.Reordered(), o.ResequencerMax(), o.Held(), o.DelayMax())
}

// These streams are long enough to make Order free memory with its sweep method.
func TestOrderOfLongStreams(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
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
			t.Fatalf("leaked %d records and %d of %d trackers", o.pending.inUse, len(o.trackers)-len(o.freeTrackers),
				len(o.trackers))
		}
	})
}

func TestOrderReclaimsMemory(t *testing.T) {
	// Entities that stop sending keep their completed records until Order.sweep frees them.
	const entities = 20_000
	o := NewOrder(entities, 2, nil)
	for e := range int32(entities) {
		now := int64(e) * 10
		b := routers.Batch{Time: []int64{now, now, now}, Key: []int32{e, e, e}}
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
	if size := unsafe.Sizeof(entityOrder{}) + unsafe.Sizeof(reorderStats{}); size > 32 {
		t.Errorf("%d bytes per entity, want at most 32", size)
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
			b := routers.Batch{Time: []int64{1, 1}, Key: []int32{e, 9}}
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
	if want := (Fanout{Entities: 5, Split: 4, Max: 160, Mean: 100}); f != want {
		t.Errorf("%+v, want %+v", f, want)
	}
	if f.MeanOfAll() != 401./5 || (Fanout{}).MeanOfAll() != 1 { // The entities use 40, 80, 120, 160 and 1 slots.
		t.Errorf("mean fan-out = %g", f.MeanOfAll())
	}
	if f.OrderedShare() != .2 {
		t.Errorf("ordered share %g", f.OrderedShare())
	}
}

// sequences lists completion orders with their known RFC 4737 and RFC 5236 metrics.
var sequences = []struct {
	sequence  []int
	reordered []int
	occupancy map[int]int
	buffer    int
}{
	{[]int{1, 2, 3, 4, 5}, nil, map[int]int{0: 5}, 0},
	{[]int{1, 2, 3, 5, 6, 7, 8, 4, 9, 10}, []int{4}, map[int]int{0: 6, 1: 1, 2: 1, 3: 1, 4: 1}, 4},
	{[]int{1, 2, 3, 4, 7, 5, 6, 8, 9, 10}, []int{5, 6}, map[int]int{0: 8, 1: 2}, 1},
	{[]int{1, 2, 3, 7, 8, 9, 10, 4, 5, 6, 11}, []int{4, 5, 6}, map[int]int{0: 5, 1: 1, 2: 1, 3: 1, 4: 3}, 4},
	{[]int{1, 4, 2, 5, 3, 6, 7, 8}, []int{2, 3}, map[int]int{0: 5, 1: 2, 2: 1}, 2},
	{[]int{2, 1, 4, 3, 6, 5}, []int{1, 3, 5}, map[int]int{0: 3, 1: 3}, 1},
	{[]int{5, 4, 3, 2, 1}, []int{4, 3, 2, 1}, map[int]int{0: 1, 1: 1, 2: 1, 3: 1, 4: 1}, 4},
	{[]int{2, 3, 4, 5, 6, 1}, []int{1}, map[int]int{0: 1, 1: 1, 2: 1, 3: 1, 4: 1, 5: 1}, 5},
}

func TestReferenceKnownSequences(t *testing.T) {
	for _, row := range sequences {
		if got := orderref.Reordered(row.sequence); !slices.Equal(got, row.reordered) {
			t.Errorf("%v: reordered %v, want %v", row.sequence, got, row.reordered)
		}
		occupancy := orderref.BufferOccupancy(row.sequence)
		if !maps.Equal(occupancy, row.occupancy) {
			t.Errorf("%v: buffer %v, want %v", row.sequence, occupancy, row.occupancy)
		}
		if largest := slices.Max(slices.Collect(maps.Keys(occupancy))); largest != row.buffer {
			t.Errorf("%v: at most %d in the buffer, want %d", row.sequence, largest, row.buffer)
		}
	}
}

func TestReorderingProperties(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 30).Draw(t, "n")
		numbers := make([]int, n)
		for i := range numbers {
			numbers[i] = i + 1
		}
		sequence := rapid.Permutation(numbers).Draw(t, "sequence")
		late := 0
		for i, s := range sequence {
			late = max(late, i+1-s)
		}
		if largest := slices.Max(slices.Collect(maps.Keys(orderref.BufferOccupancy(sequence)))); largest != late {
			t.Fatalf("peak buffer size %d differs from the largest displacement %d", largest, late)
		}
	})
}

// Ten entities use eight slots each, at about 50% utilisation.
func BenchmarkOrderHot(b *testing.B) {
	const n, entities, fan = 4096, 10, 8
	var batches []routers.Batch
	var slots [][]int32
	var done [][]int64
	free := make([]int64, 64)
	now := int64(0)
	for k := range 100 {
		batch := routers.Batch{}
		s, d := make([]int32, n), make([]int64, n)
		for i := range n {
			draw := routers.Draw(1, 1, int64(k), i)
			e := int32(draw % entities)
			now += int64(draw >> 16 % 2000)
			s[i] = (e*5 + int32(draw>>32%fan)) % 64
			free[s[i]] = max(free[s[i]], now) + int64(routers.Draw(1, 2, int64(k), i)%64000)
			d[i] = free[s[i]]
			batch.Time, batch.Key = append(batch.Time, now), append(batch.Key, e)
		}
		batches, slots, done = append(batches, batch), append(slots, s), append(done, d)
	}
	o := NewOrder(entities, 64, nil)
	i, shift := 0, int64(0)
	b.ReportAllocs()
	for b.Loop() {
		o.Arrive(&batches[i], slots[i], nil, done[i])
		if i++; i == len(batches) {
			i = 0
			shift = now + 1
			for k := range batches {
				for j := range done[k] {
					done[k][j] += shift
					batches[k].Time[j] += shift
				}
			}
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/n, "ns/record")
	b.ReportMetric(o.ReorderedShare(), "reordered")
	b.ReportMetric(float64(o.pending.inUse)/entities, "pending")
}
