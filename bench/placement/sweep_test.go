package placement_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

func counts(first, last int) []int {
	var list []int
	for n := first; n <= last; n++ {
		list = append(list, n)
	}
	return list
}

// A compact spread must equal a full spread in every field that it keeps.
func TestSpreaderSweep(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 1))
	keys, records := [][]byte{nil, {}, {0xff}}, []int64{70, 80, 90}
	for i := range 300 {
		keys, records = append(keys, fmt.Appendf(nil, "user-%d", i)), append(records, int64(random.ExpFloat64()*20))
	}
	const hot = 150
	heavy := append([]int64{}, records...)
	heavy[hot] = 2000
	for name, records := range map[string][]int64{"even": records, "hot key": heavy,
		"no records": make([]int64, len(records))} {
		for _, c := range []string{"java", "librdkafka", "ruby-kafka", "sarama", "spring-hashcode", "kafka-go",
			"kinesis", "flink"} {
			s := spreader(t, table(t, keys, records), client(t, c), partition.Raw)
			list := []int{1, 2, 7, 12, 31, 64, 150, 997, 12} // includes a duplicate
			swept := s.Sweep(list...)
			for i, n := range list {
				want := s.Spread(n)
				want.Load, want.TopKeys, want.Occupancy, want.TenantCount, want.Tenants = []traffic.Load{},
					[]placement.TopKey{}, nil, 0, nil
				if diff := cmp.Diff(want, swept[i], names); diff != "" {
					t.Fatalf("%s, %s at %d (-spread +sweep):\n%s", name, c, n, diff)
				}
			}
		}
	}
}

// The hot key must be found even if it is not among the largest keys overall.
func TestSpreaderSweepManyKeys(t *testing.T) {
	testmode.SkipUnlessLong(t)
	var keys keytable.Table
	for i := range 300_000 {
		if _, err := keys.Add(fmt.Appendf(nil, "user-%d", i), 1, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	s := spreader(t, &keys, client(t, "java"), partition.Raw)
	list := []int{900_001, 900_002, 900_003, 900_004}
	swept := s.Sweep(list...)
	for i, n := range list {
		if diff := cmp.Diff(s.Spread(n).HotKey, swept[i].HotKey, names); diff != "" {
			t.Errorf("at %d (-spread +sweep):\n%s", n, diff)
		}
	}
}

// Spreads switches to compact results above its limits.
func TestSpreadsSweeps(t *testing.T) {
	s := spreader(t, table(t, [][]byte{[]byte("a"), []byte("b")}, []int64{3, 1}),
		client(t, "java"), partition.Raw)
	s.Test = true
	for _, row := range []struct {
		counts          []int
		compact, tested bool
	}{
		{counts(1, 2), false, true},
		{counts(1, 64), false, false},
		{counts(1, 65), true, false},
		{slices.Repeat([]int{62_501}, 64), true, false},
	} {
		results := s.Spreads(row.counts...)
		assert.Equal(t, len(results), len(row.counts))
		if r := results[1]; r.Compact() != row.compact || (r.PlacementTest != nil) != row.tested ||
			r.Partitions != row.counts[1] {
			t.Errorf("%d counts: compact %v, tested %v at %d",
				len(row.counts), r.Compact(), r.PlacementTest != nil, r.Partitions)
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := placement.Spreads(ctx, s.traffic, s.topic, counts(1, 100), s.Options); !errors.Is(err, context.Canceled) {
		t.Errorf("after cancelling: %v", err)
	}
}

// The lower bound is the largest key's share times the partition count.
func TestLowerBound(t *testing.T) {
	s := spreader(t, table(t, [][]byte{[]byte("a"), []byte("b"), nil}, []int64{3, 1, 4}),
		client(t, "java"), partition.Raw)
	for n, want := range map[int]float64{1: 1, 4: 1.5, 8: 3} { // The share is of all 8 records.
		r := s.Spread(n)
		if *r.Floor != want || *r.Imbalance < *r.Floor {
			t.Errorf("at %d: floor %v, imbalance %v, want %v", n, *r.Floor, *r.Imbalance, want)
		}
	}
}

// BenchmarkSpreaderSweep computes spreads for 1 to 1,000 partitions.
func BenchmarkSpreaderSweep(b *testing.B) {
	for _, size := range []int{5000, 1_000_000} {
		b.Run(fmt.Sprintf("keys=%d", size), func(b *testing.B) {
			random := rand.New(rand.NewPCG(42, 1))
			var keys keytable.Table
			for i := range size {
				if _, err := keys.Add(fmt.Appendf(nil, "user-%d", i), int64(random.ExpFloat64()*100), 0, 0); err != nil {
					b.Fatal(err)
				}
			}
			s := spreader(b, &keys, client(b, "java"), partition.Raw)
			list := counts(1, 1000)
			for b.Loop() {
				s.Spreads(list...)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(size)/float64(len(list)), "ns/key/count")
		})
	}
}
