package metrics

import (
	"math/rand/v2"
	"testing"

	"github.com/keyspread/keyspread/partition"
)

func BenchmarkKeyLoads(b *testing.B) {
	const keys, slots, records = 1_000_000, 64, 1 << 16
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.05, 1, keys-1)
	batch := partition.Batch{Key: make([]int32, records)}
	list, assigned := make([]int32, 64), make([]int32, records)
	for i := range batch.Key {
		batch.Key[i] = int32(zipf.Uint64())
		assigned[i] = batch.Key[i] % slots
	}
	for i := range list {
		list[i] = int32(i)
	}
	l := NewKeyLoads(NewKeyWatch(keys, list), slots)
	for b.Loop() {
		l.Arrive(&batch, assigned, nil, nil)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/records, "ns/record")
}
