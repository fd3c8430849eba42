package partition

import (
	"fmt"
	"testing"
)

// BenchmarkReduce compares Java's modulo reduction with the consistent hashes.
func BenchmarkReduce(b *testing.B) {
	var table KeyTable
	for i := range 100_000 {
		if _, err := table.Add(fmt.Appendf(nil, "user-%d", i), 1, 0, 0); err != nil {
			b.Fatal(err)
		}
	}
	for _, name := range []string{"java", "jump", "rendezvous", "rendezvous:3/2", "ring", "maglev"} {
		d := NewDigests(&table, client(b, name))
		placements := make([]Placement, d.Len())
		for _, n := range []int{12, 100, 1000} {
			b.Run(fmt.Sprintf("client=%s/partitions=%d", name, n), func(b *testing.B) {
				for b.Loop() {
					d.Place(placements, n)
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(len(placements)), "ns/key")
			})
		}
	}
}

// BenchmarkTable measures the construction of lookup tables.
func BenchmarkTable(b *testing.B) {
	for _, n := range []int{12, 1000} {
		b.Run(fmt.Sprintf("ring=100/partitions=%d", n), func(b *testing.B) {
			for b.Loop() {
				if _, err := newRing(n, 100); err != nil {
					b.Fatal(err)
				}
			}
		})
		b.Run(fmt.Sprintf("maglev=65537/partitions=%d", n), func(b *testing.B) {
			for b.Loop() {
				if _, err := newMaglev(n, 65537); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
