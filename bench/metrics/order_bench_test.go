package metrics

import (
	"testing"

	"github.com/keyspread/keyspread/partition"
)

// Ten entities use eight slots each, at about 50% utilisation.
func BenchmarkOrderHot(b *testing.B) {
	const n, entities, fan = 4096, 10, 8
	var batches []partition.Batch
	var slots [][]int32
	var done [][]int64
	free := make([]int64, 64)
	now := int64(0)
	for k := range 100 {
		batch := partition.Batch{}
		s, d := make([]int32, n), make([]int64, n)
		for i := range n {
			draw := partition.Draw(1, 1, int64(k), i)
			e := int32(draw % entities)
			now += int64(draw >> 16 % 2000)
			s[i] = (e*5 + int32(draw>>32%fan)) % 64
			free[s[i]] = max(free[s[i]], now) + int64(partition.Draw(1, 2, int64(k), i)%64000)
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
