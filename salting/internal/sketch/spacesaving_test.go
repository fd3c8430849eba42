package sketch_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/salting/internal/sketch"
)

func newSketch(t testing.TB, counters int) *sketch.SpaceSaving {
	t.Helper()
	s, err := sketch.NewSpaceSaving(counters)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// slowSpaceSaving is a reference implementation that uses linear search.
type slowSpaceSaving struct {
	capacity int
	list     []sketch.Estimate
}

func (s *slowSpaceSaving) add(key uint64) {
	for i := range s.list {
		if s.list[i].Key == key {
			s.list[i].Count++
			return
		}
	}
	if len(s.list) < s.capacity {
		s.list = append(s.list, sketch.Estimate{Key: key, Count: 1})
		return
	}
	least := 0
	for i := range s.list {
		if s.list[i].Count < s.list[least].Count {
			least = i
		}
	}
	s.list[least] = sketch.Estimate{Key: key, Count: s.list[least].Count + 1, Error: s.list[least].Count}
}

// counts returns the counts in descending order. Unlike the keys, they do not depend on how
// eviction ties are broken.
func counts(list []sketch.Estimate) (counts []int64) {
	for _, e := range list {
		counts = append(counts, e.Count)
	}
	slices.Sort(counts)
	slices.Reverse(counts)
	return counts
}

// checkBounds checks the documented error bounds for n records and c counters.
func checkBounds(t *rapid.T, s *sketch.SpaceSaving, truth map[uint64]int64, n int64, c int) {
	t.Helper()
	if s.N() != n {
		t.Fatalf("n is %d, want %d", s.N(), n)
	}
	limit := n / int64(c)
	if unseen := s.UntrackedMax(); unseen > limit {
		t.Fatalf("UntrackedMax = %d, want at most n/c = %d", unseen, limit)
	}
	list := s.AppendAbove(nil, 0)
	if len(list) != s.Len() || len(list) > c {
		t.Fatalf("%d keys in the list, %d counters of %d taken", len(list), s.Len(), c)
	}
	for i, e := range list {
		f := truth[e.Key]
		if e.Count < f || e.LowerBound() > f || e.Error > limit || e.Error < 0 {
			t.Fatalf("key %d occurred %d times: estimate %+v, n/c = %d", e.Key, f, e, limit)
		}
		if i > 0 && list[i-1].Count < e.Count {
			t.Fatalf("%v is not in descending order", list)
		}
		if got, tracked := s.Estimate(e.Key); !tracked || got != e {
			t.Fatalf("estimate %+v, %v, in the list %+v", got, tracked, e)
		}
	}
	for key, f := range truth {
		e, tracked := s.Estimate(key)
		if f > limit && !tracked {
			t.Fatalf("key %d occurred %d times, more than n/c = %d, and has no counter", key, f, limit)
		}
		if e.Count < f {
			t.Fatalf("key %d occurred %d times, more than %d", key, f, e.Count)
		}
	}
}

func TestSpaceSaving(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		keys := rapid.SampledFrom([]uint64{1, 3, 12, 60}).Draw(t, "keys")
		// Squaring makes small keys more frequent.
		stream := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) uint64 {
			u := rapid.Uint64Range(0, keys*keys-1).Draw(t, "u")
			return u * u / (keys * keys * keys) << 40
		}), 0, 300)
		counters := rapid.IntRange(1, 20).Draw(t, "counters")
		a, _ := sketch.NewSpaceSaving(counters)
		slow := slowSpaceSaving{capacity: counters}
		truth := map[uint64]int64{}
		records := stream.Draw(t, "records")
		for _, k := range records {
			slow.add(k)
			truth[k]++
			if e := a.Add(k); e.Key != k || e.Count < truth[k] || e.LowerBound() > truth[k] {
				t.Fatalf("key %d occurred %d times, estimate %+v", k, truth[k], e)
			}
		}
		if got, want := counts(a.AppendAbove(nil, 0)), counts(slow.list); !slices.Equal(got, want) {
			t.Fatalf("counts %v, want %v", got, want)
		}
		sum := int64(0)
		for _, e := range a.AppendAbove(nil, 0) {
			sum += e.Count
		}
		if sum != int64(len(records)) {
			t.Fatalf("counts add up to %d, want %d", sum, len(records))
		}
		checkBounds(t, a, truth, int64(len(records)), counters)
	})
}

func TestSpaceSavingByHand(t *testing.T) {
	s := newSketch(t, 2)
	for _, k := range []uint64{7, 7, 8, 9, 9, 9} {
		s.Add(k)
	}
	// Key 9 evicts key 8 and inherits its count of 1 as error.
	want := []sketch.Estimate{{Key: 9, Count: 4, Error: 1}, {Key: 7, Count: 2}}
	if got := s.AppendAbove(nil, 0); !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	if e, tracked := s.Estimate(8); tracked || e.Count != 2 || e.Error != 2 {
		t.Errorf("a key without a counter: %+v, %v", e, tracked)
	}
	s.Reset()
	if s.N() != 0 || s.Len() != 0 || s.UntrackedMax() != 0 {
		t.Error("the sketch is not empty after Reset")
	}
	for _, invalid := range []int{0, -1, sketch.MaxCounters + 1} {
		if _, err := sketch.NewSpaceSaving(invalid); err == nil {
			t.Errorf("%d counters were accepted", invalid)
		}
	}
}

func TestSpaceSavingLargeStream(t *testing.T) {
	const seed, n, c = 11, 50_000, 500
	t.Logf("random seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	zipf := rand.NewZipf(random, 1.1, 1, 1<<20)
	s, truth := newSketch(t, c), map[uint64]int64{}
	for range n {
		k := zipf.Uint64()
		s.Add(k)
		truth[k]++
	}
	heavy := 0
	for k, f := range truth {
		e, tracked := s.Estimate(k)
		if f > n/c {
			if heavy++; !tracked {
				t.Errorf("key %d occurred %d times and has no counter", k, f)
			}
		}
		if tracked && (e.Count < f || e.LowerBound() > f || e.Error > n/c) {
			t.Errorf("key %d occurred %d times: %+v", k, f, e)
		}
	}
	if heavy < 20 {
		t.Errorf("%d keys are above n/c: the test is too easy", heavy)
	}
}

func BenchmarkSpaceSaving(b *testing.B) {
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.1, 1, 1<<20)
	stream := make([]uint64, 1<<16)
	for i := range stream {
		stream[i] = zipf.Uint64()
	}
	for _, counters := range []int{100, 3200, 100_000} {
		b.Run(size(counters), func(b *testing.B) {
			s := newSketch(b, counters)
			b.ReportAllocs()
			i := 0
			for b.Loop() {
				s.Add(stream[i&(1<<16-1)])
				i++
			}
		})
	}
}

func size(n int) string { return "counters=" + strconv.Itoa(n) }
