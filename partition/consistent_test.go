package partition

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// TestJumpVectors uses values from an independent implementation of the published algorithm.
func TestJumpVectors(t *testing.T) {
	counts := []int{2, 6, 8, 10, 12, 100, 1024}
	for key, want := range map[uint64][]int{
		0:                  {0, 0, 0, 0, 0, 0, 0},
		1:                  {0, 0, 6, 6, 6, 55, 549},
		256:                {1, 3, 3, 3, 3, 16, 520},
		0xdeadbeef:         {1, 5, 5, 5, 5, 87, 285},
		0x0ddc0ffeebadf00d: {1, 2, 2, 2, 2, 72, 113},
		math.MaxUint64:     {1, 2, 7, 9, 10, 92, 313},
	} {
		for i, n := range counts {
			if got := jump(key, n); got != want[i] {
				t.Errorf("key %#x, %d buckets: got %d, want %d", key, n, got, want[i])
			}
		}
	}
}

// TestConsistentVectors uses values from an independent implementation of the documented formulas.
func TestConsistentVectors(t *testing.T) {
	ring := func(buckets, points int) *hashRing {
		r, err := newRing(buckets, points)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	maglev := func(buckets, size int) *maglevTable {
		m, err := newMaglev(buckets, size)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	weights := bucketWeights{3, 1, 50}
	ring6, ring100, maglev6, maglev100 := ring(6, 100), ring(100, 7), maglev(6, 211), maglev(100, 65537)
	for key, want := range map[uint64][]int{
		0:                  {3, 3, 3, 2, 26, 5, 89},
		1:                  {3, 93, 93, 4, 96, 2, 23},
		256:                {4, 28, 2, 0, 20, 3, 9},
		0xdeadbeef:         {1, 82, 82, 3, 28, 0, 46},
		0x0ddc0ffeebadf00d: {0, 0, 0, 2, 98, 2, 10},
		math.MaxUint64:     {4, 26, 26, 3, 27, 5, 38},
	} {
		got := []int{
			rendezvous(key, 6), rendezvous(key, 100), weights.Rendezvous(key, 100),
			ring6.Bucket(key), ring100.Bucket(key), maglev6.Bucket(key), maglev100.Bucket(key),
		}
		if !slices.Equal(got, want) {
			t.Errorf("key %#x: got %v, want %v", key, got, want)
		}
	}
}

// customClients returns the named clients, or by default a varied selection of custom mappings.
func customClients(t testing.TB, names ...string) []*Client {
	t.Helper()
	if len(names) == 0 {
		names = []string{"jump", "rendezvous", "rendezvous:3/1/0.5", "ring:1", "ring:7", "ring", "maglev:211", "maglev"}
	}
	var list []*Client
	for _, name := range names {
		list = append(list, client(t, name))
	}
	return list
}

// manyHashes is the number of evenly spaced hashes used to sample the 32-bit range.
const manyHashes = 200_000

// forEachHash calls use with the old and new partition of evenly spaced hashes.
func forEachHash(c Change, hashes uint64, use func(from, to int)) {
	at := func(s Side) func(h uint32) int {
		if prepare := s.Client.Reduction.Prepare; prepare != nil {
			return prepare(int32(s.Partitions))
		}
		return func(h uint32) int { return s.Client.Reduction.Reduce32(h, int32(s.Partitions)) }
	}
	from, to := at(c.From), at(c.To)
	for i := range hashes {
		h := uint32(i * (1 << 32) / hashes)
		use(from(h), to(h))
	}
}

func changeOf(from *Client, n int, to *Client, m int) Change {
	return Change{
		From: Side{Mapping: Mapping{Client: from}, Partitions: n},
		To:   Side{Mapping: Mapping{Client: to}, Partitions: m},
	}
}

// TestMovement compares the fraction of moved keys with reference values.
func TestMovement(t *testing.T) {
	const (
		near  = 0.003 // three standard deviations of a share of 200,000 keys
		rough = 0.04  // allows for a ring's uneven arcs
	)
	for _, row := range []struct {
		n, m    int
		optimum float64
		modulo  float64
		maglev  float64 // measured with 65537 slots and different hash functions
	}{
		{6, 7, .1429, .858, .1436}, {6, 12, .5, .498, .4990}, {10, 11, .0909, .908, .0934}, {100, 101, .0099, .990, .0158},
	} {
		for _, want := range []struct {
			client string
			moved  float64
			within float64
		}{
			{"java", row.modulo, near}, {"jump", row.optimum, near}, {"rendezvous", row.optimum, near},
			{"ring", row.optimum, rough}, {"maglev", row.maglev, near},
		} {
			c := client(t, want.client)
			change := changeOf(c, row.n, c, row.m)
			moved := 0
			forEachHash(change, manyHashes, func(from, to int) {
				if from != to {
					moved++
				}
			})
			got := float64(moved) / manyHashes
			if math.Abs(got-want.moved) > want.within {
				t.Errorf("%s, %d to %d: %.4f moved, want %.4f", want.client, row.n, row.m, got, want.moved)
			}
			if math.Abs(change.Optimum()-row.optimum) > 1e-4 {
				t.Errorf("%d to %d: optimum %v, want %v", row.n, row.m, change.Optimum(), row.optimum)
			}
		}
	}
}

// TestMonotone checks that no key moves between two partitions that survive a resize.
func TestMonotone(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom([]string{"jump", "rendezvous", "rendezvous:3/1/0.5", "ring:1", "ring:7", "ring"}).Draw(t, "client")
		c, err := Lookup(name)
		if err != nil {
			t.Fatal(err)
		}
		if !c.Reduction.Monotone {
			t.Fatalf("%s is not marked as monotone", name)
		}
		n, m := rapid.IntRange(1, 60).Draw(t, "from"), rapid.IntRange(1, 60).Draw(t, "to")
		for _, h := range rapid.SliceOfN(rapid.Uint32(), 50, 50).Draw(t, "hashes") {
			from, to := c.Reduction.Reduce32(h, int32(n)), c.Reduction.Reduce32(h, int32(m))
			if from < 0 || from >= n || to < 0 || to >= m {
				t.Fatalf("%s, hash %08x: partitions %d of %d and %d of %d", name, h, from, n, to, m)
			}
			if from != to && min(from, to) < min(n, m) && max(from, to) < min(n, m) {
				t.Fatalf("%s, hash %08x: moves from %d to %d when %d partitions become %d", name, h, from, to, n, m)
			}
		}
	})
	if client(t, "maglev").Reduction.Monotone {
		t.Error("maglev is wrongly marked as monotone")
	}
}

// TestWeightIncrease checks that raising a bucket's weight moves keys only to that bucket.
func TestWeightIncrease(t *testing.T) {
	before, after := bucketWeights{1, 1, 1, 1}, bucketWeights{1, 1.5, 1, 1}
	moved := 0
	for key := range uint64(20000) {
		from, to := before.Rendezvous(key, 5), after.Rendezvous(key, 5)
		if from != to {
			moved++
			if to != 1 {
				t.Fatalf("key %d moves from %d to %d when bucket 1 gains weight", key, from, to)
			}
		}
	}
	// The bucket's share rises from 1/5 to 1.5/5.5.
	if got, want := float64(moved)/20000, 1.5/5.5-.2; math.Abs(got-want) > 4*math.Sqrt(want/20000) {
		t.Errorf("%.4f moved, want %.4f", got, want)
	}
}

func TestRendezvousWithoutWeights(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		key, n := rapid.Uint64().Draw(t, "key"), rapid.IntRange(1, 300).Draw(t, "n")
		w := bucketWeights(slices.Repeat([]float64{rapid.SampledFrom([]float64{1, 1, 2.5}).Draw(t, "weight")}, n))
		if got, want := w.Rendezvous(key, n), rendezvous(key, n); got != want {
			t.Fatalf("with equal weights %d, without %d", got, want)
		}
	})
}

// TestShares compares observed and predicted partition shares with a chi-squared test (α below
// about 1e-6).
func TestShares(t *testing.T) {
	counts := []int{1, 2, 6, 12, 100}
	if testing.Short() {
		counts = []int{12}
	}
	for _, c := range append(customClients(t), client(t, "java")) {
		for _, n := range counts {
			got := make([]float64, n)
			forEachHash(changeOf(c, n, c, n), manyHashes, func(p, _ int) { got[p]++ })
			want := slices.Repeat([]float64{1 / float64(n)}, n)
			if c.Reduction.Shares != nil {
				want = c.Reduction.Shares(n)
			}
			sum, x2 := 0.0, 0.0
			for p, share := range want {
				sum += share
				x2 += (got[p] - manyHashes*share) * (got[p] - manyHashes*share) / math.Max(manyHashes*share, 1)
			}
			df := float64(n - 1)
			if bound := df + 7*math.Sqrt(2*df) + 20; x2 > bound {
				t.Errorf("%s, %d partitions: chi-square %.1f, want up to %.1f", c.Name, n, x2, bound)
			}
			if math.Abs(sum-1) > 1e-9 {
				t.Errorf("%s, %d partitions: shares add up to %v", c.Name, n, sum)
			}
		}
	}
}

// TestExpectedOfCustomMappings compares predicted and observed movement for every pair of
// mappings.
func TestExpectedOfCustomMappings(t *testing.T) {
	const hashes = 10_000 // gives a standard deviation of at most 0.005
	all := append(customClients(t), client(t, "java"))
	compared := 0
	for _, from := range all {
		for _, to := range all {
			for _, count := range [][2]int{{1, 5}, {6, 6}, {6, 12}, {24, 10}, {100, 101}} {
				change := changeOf(from, count[0], to, count[1])
				want, why := change.Expected()
				if math.IsNaN(want) {
					if from == to || from.Name[:2] != to.Name[:2] {
						t.Errorf("%s to %s: %s", from.Name, to.Name, why)
					}
					continue
				}
				compared++
				moved := 0
				source := make([]int, count[1]) // old partition + 1 for each new one; -1 if its keys come from several
				forEachHash(change, hashes, func(a, b int) {
					if a != b {
						moved++
					}
					switch {
					case source[b] == 0:
						source[b] = 1 + a
					case source[b] != 1+a:
						source[b] = -1
					}
				})
				if got := float64(moved) / hashes; math.Abs(got-want) > 0.02 {
					t.Errorf("%s/%d to %s/%d: %.4f moved, want %.4f: %s", from.Name, count[0], to.Name, count[1], got, want, why)
				}
				if from.Name == "ring:1" { // with so few points, a split can be clean by chance
					continue
				}
				if clean := count[1]%count[0] == 0 && !slices.Contains(source, -1); change.CleanSplit() != clean {
					t.Errorf("%s/%d to %s/%d: clean split %v, want %v (%s)",
						from.Name, count[0], to.Name, count[1], change.CleanSplit(), clean, change.Split())
				}
			}
		}
	}
	if compared < 300 {
		t.Errorf("only %d changes have a prediction", compared)
	}
}

// TestMaglevSlots checks that slot counts differ by at most one.
func TestMaglevSlots(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.SampledFrom([]int{2, 3, 5, 7, 11, 211, 1009}).Draw(t, "size")
		n := rapid.IntRange(1, size).Draw(t, "buckets")
		m, err := newMaglev(n, size)
		if err != nil {
			t.Fatal(err)
		}
		shares := m.Shares(n)
		for b, s := range shares {
			if slots := int(math.Round(s * float64(size))); slots != size/n && slots != size/n+1 {
				t.Fatalf("bucket %d of %d has %d of %d slots", b, n, slots, size)
			}
		}
	})
}

// TestRingIsUneven checks that V points per bucket give a coefficient of variation of about
// 1/√V.
func TestRingIsUneven(t *testing.T) {
	for _, points := range []int{1, 25, 100, 400} {
		const buckets = 1000
		r, err := newRing(buckets, points)
		if err != nil {
			t.Fatal(err)
		}
		square := 0.0
		for _, s := range r.Shares() {
			square += (s*buckets - 1) * (s*buckets - 1)
		}
		// The relative standard error is about 1/√2000. It is a few times larger with one point,
		// where arc lengths have a long tail.
		got, want := math.Sqrt(square/buckets), 1/math.Sqrt(float64(points))
		if math.Abs(got/want-1) > 0.2 {
			t.Errorf("%d points: coefficient of variation %.4f, want about %.4f", points, got, want)
		}
	}
}

// TestRingAgainstSearch compares ring lookups with a linear search.
func TestRingAgainstSearch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		buckets, points := rapid.IntRange(1, 40).Draw(t, "buckets"), rapid.IntRange(1, 20).Draw(t, "points")
		r, err := newRing(buckets, points)
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range rapid.SliceOfN(rapid.Uint64(), 20, 20).Draw(t, "keys") {
			place := splitMix(key)
			best, nearest := -1, uint64(math.MaxUint64)
			for b := range buckets {
				for p := range uint64(points) {
					at := splitMix(splitMix(uint64(b)) + (p+1)*0x9E3779B97F4A7C15)
					if distance := at - place; best < 0 || distance < nearest {
						best, nearest = b, distance
					}
				}
			}
			if got := r.Bucket(key); got != best {
				t.Fatalf("key %d: bucket %d, want %d", key, got, best)
			}
		}
	})
}

// splitMix is the output function of SplitMix64.
func splitMix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xBF58476D1CE4E5B9
	x = (x ^ x>>27) * 0x94D049BB133111EB
	return x ^ x>>31
}

// TestCustomDigests checks that Digests.Place and Sweep agree with Client.Place.
func TestCustomDigests(t *testing.T) {
	var table KeyTable
	for i := range 500 {
		if _, err := table.Add(fmt.Appendf(nil, "user-%d", i), int64(i), 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := table.Add(nil, 7, 0, 0); err != nil {
		t.Fatal(err)
	}
	counts := []int{1, 2, 7, 12, 100}
	for _, c := range customClients(t) {
		d := NewDigests(&table, c)
		placements := make([]Placement, d.Len())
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

func TestLookupCustom(t *testing.T) {
	for name, want := range map[string]string{
		"jump": "jump", "rendezvous": "rendezvous", "rendezvous:1/1": "rendezvous", "rendezvous:3/1.50/1": "rendezvous:3/1.5",
		"ring": "ring:100", "ring:100": "ring:100", "ring:0100": "ring:100", "ring:1": "ring:1", "maglev": "maglev:65537", "maglev:7": "maglev:7",
	} {
		c, err := Lookup(name)
		if err != nil || c.Name != want || !c.Custom || c.Unit != "partition" || c.System != "Kafka" {
			t.Errorf("%s: got %v, %v; want %s", name, c, err, want)
			continue
		}
		if again := client(t, c.Name); again != c {
			t.Errorf("%s and %s resolve to different clients", name, c.Name)
		}
	}
	for name, want := range map[string]string{
		"jump:3": "client jump has no parameter", "ring:": "the parameter is missing", "ring:0": "want 1 to 10000", "ring:10001": "want 1 to 10000",
		"ring:x": `"x" is not a number of points`, "maglev:65536": "must be prime, such as 65537", "maglev:1": "want a prime", "maglev:x": "not a number of slots",
		"maglev:99999999": "want a prime from 2 to 4194304", "rendezvous:0/1": `"0" is not a weight`, "rendezvous:1,2": "is not a weight", "rendezvous:NaN": "is not a weight",
		"Ring": "did you mean ring", "jmup": "did you mean jump",
	} {
		if _, err := Lookup(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q", name, err, want)
		}
	}
	for name, most := range map[string]int{"jump": MaxPartitions, "rendezvous": 10000, "ring": 10485, "ring:1": 1 << 20, "maglev": 65537} {
		c := client(t, name)
		if c.Allows(most) != nil || c.Allows(most+1) == nil {
			t.Errorf("%s: limit %d: got %v at the limit and %v above it", name, most, c.Allows(most), c.Allows(most+1))
		}
	}
	for _, c := range Clients() {
		if c.Custom || strings.Contains(c.Name, ":") {
			t.Errorf("Clients includes the custom mapping %s", c.Name)
		}
	}
}

func TestInvalidTableSizes(t *testing.T) {
	for _, row := range []struct{ buckets, points int }{{0, 1}, {1, 0}, {1, 10_001}, {105, 10_000}, {math.MaxInt32, 1}} {
		if _, err := newRing(row.buckets, row.points); err == nil {
			t.Errorf("accepted a ring of %d buckets with %d points", row.buckets, row.points)
		}
	}
	for _, row := range []struct{ buckets, size int }{{0, 7}, {8, 7}, {1, 9}, {1, 1}, {1, 1 << 23}} {
		if _, err := newMaglev(row.buckets, row.size); err == nil {
			t.Errorf("accepted a Maglev table of %d buckets with %d slots", row.buckets, row.size)
		}
	}
}

// FuzzLookup checks that Lookup never panics, canonical names round-trip and placements are in
// range.
func FuzzLookup(f *testing.F) {
	for _, name := range []string{"java", "jump", "ring:7", "maglev:211", "rendezvous:3/1e-3", "bounded:1.25/3", "ring:", "maglev:-1", "rendezvous:1//2", "bounded:1.0000000001", "JAVA"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		c, err := Lookup(name)
		if err != nil {
			return
		}
		if again, err := Lookup(c.Name); err != nil || again != c {
			t.Fatalf("%q has the canonical name %s, which resolves to %v, %v", name, c.Name, again, err)
		}
		if err := c.Allows(2); err == nil && c.Hash.Bits == 32 {
			if p := c.Place([]byte("user-1"), 2); p.Decided() && p > 1 {
				t.Fatalf("%s puts a key in partition %v of 2", c.Name, p)
			}
		}
	})
}

// BenchmarkReduce compares Java's modulo reduction with the consistent hashes, at 100 partitions.
func BenchmarkReduce(b *testing.B) {
	var table KeyTable
	for i := range 100_000 {
		if _, err := table.Add(fmt.Appendf(nil, "user-%d", i), 1, 0, 0); err != nil {
			b.Fatal(err)
		}
	}
	for _, name := range []string{"java", "jump", "rendezvous", "ring", "maglev"} {
		b.Run("client="+name, func(b *testing.B) {
			d := NewDigests(&table, client(b, name))
			placements := make([]Placement, d.Len())
			for b.Loop() {
				d.Place(placements, 100)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(len(placements)), "ns/key")
		})
	}
}
