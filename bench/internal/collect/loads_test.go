package collect

import (
	"testing"

	"math/rand/v2"

	"github.com/keyspread/keyspread/partition/routers"
)

func TestKeyLoads(t *testing.T) {
	list := []int32{4, 0, 2}
	l := NewKeyLoads(NewKeyWatch(list), 3)
	l.Arrive(&routers.Batch{Key: []int32{0, 0, 1, 1, 1, 2, routers.NullKey, 4, 4}},
		[]int32{0, 2, 0, 0, 0, 0, 1, 2, 2}, nil, nil)
	l.Arrive(&routers.Batch{Key: []int32{0}}, []int32{0}, nil, nil)
	for slot, want := range []struct {
		key     int32
		records int64
		ok      bool
	}{{0, 2, true}, {0, 0, false}, {4, 2, true}} { // Key 1 has the most records on slot 0 but is not watched.
		if key, records, ok := l.Top(slot); records != want.records || ok != want.ok || ok && key != want.key {
			t.Errorf("slot %d: %d of key %d, %v; want %+v", slot, records, key, ok, want)
		}
	}
	if records, slots := l.Heaviest(); records != 3 || slots != 2 { // Key 0 has records on slots 0, 0 and 2.
		t.Errorf("the heaviest key has %d records on %d slots, want 3 on 2", records, slots)
	}
	if records, slots := NewKeyLoads(NewKeyWatch(list), 3).Heaviest(); records != 0 || slots != 0 {
		t.Errorf("empty collector: got %d records on %d slots", records, slots)
	}
	many := make([]int32, 1000)
	for i := range many {
		many[i] = int32(i)
	}
	l = NewKeyLoads(NewKeyWatch(many), 1)
	l.Arrive(&routers.Batch{Key: []int32{254, 255, 255}}, []int32{0, 0, 0}, nil, nil)
	if key, records, ok := l.Top(0); key != 254 || records != 1 || !ok {
		t.Errorf("Top(0): %d records, key %d, ok %v", records, key, ok)
	}
}

func BenchmarkKeyLoads(b *testing.B) {
	const keys, slots, records = 1_000_000, 64, 1 << 16
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.05, 1, keys-1)
	batch := routers.Batch{Key: make([]int32, records)}
	list, assigned := make([]int32, 64), make([]int32, records)
	for i := range batch.Key {
		batch.Key[i] = int32(zipf.Uint64())
		assigned[i] = batch.Key[i] % slots
	}
	for i := range list {
		list[i] = int32(i)
	}
	l := NewKeyLoads(NewKeyWatch(list), slots)
	for b.Loop() {
		l.Arrive(&batch, assigned, nil, nil)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/records, "ns/record")
}
