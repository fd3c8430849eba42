//go:build large

package filter

import (
	"fmt"
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// BenchmarkSets times each set at a million keys, with the hash alone as a baseline.
func BenchmarkSets(b *testing.B) {
	const n = 1 << 20
	keys := make([]dedup.Key, 2*n)
	for i := range keys {
		keys[i] = dedup.Key(fmt.Sprintf("%08x-0000-4000-8000-%012x", uint32(i)*2654435761, i))
	}
	s := newSeed([16]byte{})
	var sink uint64
	b.Run("set=murmur3-only", func(b *testing.B) {
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			h, _ := s.hash(keys[i%len(keys)])
			sink += h
		}
	})
	for name, set := range sets(b, n) {
		b.Run("set="+name+"/op=add", func(b *testing.B) {
			b.ReportAllocs()
			i := 0
			for ; b.Loop(); i++ {
				_ = set.Add(keys[i%n])
				if i%n == n-1 && name != "bloom" && name != "rotating" {
					b.StopTimer() // start a new set, because a cuckoo filter would overflow
					set = sets(b, n)[name]
					b.StartTimer()
				}
			}
			for ; i < n; i++ {
				_ = set.Add(keys[i])
			}
		})
		b.Run("set="+name+"/op=hit", func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				set.MayContain(keys[i%n])
			}
		})
		b.Run("set="+name+"/op=miss", func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				set.MayContain(keys[n+i%n])
			}
		})
	}
	_ = sink
}
