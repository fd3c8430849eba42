package keytable

import (
	"fmt"
	"slices"
	"testing"

	"github.com/keyspread/keyspread/partition"
)

func client(t testing.TB, name string) *partition.Client {
	t.Helper()
	c, err := partition.Lookup(name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestDigestsWithoutModulo checks that Digests.Place and Sweep agree with Client.Place.
func TestDigestsWithoutModulo(t *testing.T) {
	var table Table
	for i := range 500 {
		if _, err := table.Add(fmt.Appendf(nil, "user-%d", i), int64(i), 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := table.Add(nil, 7, 0, 0); err != nil {
		t.Fatal(err)
	}
	counts := []int{1, 2, 7, 12, 100}
	for _, c := range []*partition.Client{partition.Jump(), client(t, "kinesis")} {
		d := NewDigests(&table, c)
		placements := make([]partition.Placement, d.Len())
		want := map[int][]int64{}
		for _, n := range counts {
			d.Place(placements, n)
			want[n] = make([]int64, n)
			for i, p := range placements {
				if one := c.Place(table.Key(i), n); one != p || d.PlaceKey(i, n) != p {
					t.Fatalf("%s, key %q, n=%d: Digests.Place = %v, Client.Place = %v", c.Name, table.Key(i), n, p, one)
				}
				if p.Decided() {
					want[n][p] += table.Records(i)
				}
			}
		}
		got := make(chan Histogram, len(counts))
		if err := d.Sweep(t.Context(), &table, counts, func(h Histogram) {
			h.Records = slices.Clone(h.Records)
			got <- h
		}); err != nil {
			t.Fatal(err)
		}
		close(got)
		seen := 0
		for h := range got {
			seen++
			if !slices.Equal(h.Records, want[h.Partitions]) {
				t.Errorf("%s at %d: a sweep counts %v, want %v", c.Name, h.Partitions, h.Records, want[h.Partitions])
			}
		}
		if seen != len(counts) {
			t.Errorf("%s: %d counts, want %d", c.Name, seen, len(counts))
		}
	}
}

// librdkafka's murmur2 partitioner hashes the null key as an empty key.
func TestDigestsHashTheNullKeyAsEmpty(t *testing.T) {
	var table Table
	for _, key := range [][]byte{[]byte("a"), nil, []byte("user-1042"), {}} {
		if _, err := table.Add(key, 1, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	d := NewDigests(&table, client(t, "librdkafka-murmur2"))
	for i, key := range []string{"a", "", "user-1042", ""} {
		if want := partition.Murmur2([]byte(key)); d.narrow[i] != want {
			t.Errorf("key %d %q: got %08x, want %08x", i, key, d.narrow[i], want)
		}
	}
}

// BenchmarkReduce compares Java's modulo reduction with jump consistent hashing, at 100 partitions.
func BenchmarkReduce(b *testing.B) {
	var table Table
	for i := range 100_000 {
		if _, err := table.Add(fmt.Appendf(nil, "user-%d", i), 1, 0, 0); err != nil {
			b.Fatal(err)
		}
	}
	for _, name := range []string{"java", "jump"} {
		b.Run("client="+name, func(b *testing.B) {
			d := NewDigests(&table, client(b, name))
			placements := make([]partition.Placement, d.Len())
			for b.Loop() {
				d.Place(placements, 100)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(len(placements)), "ns/key")
		})
	}
}
