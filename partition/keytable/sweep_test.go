package keytable

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
)

func TestDivisor(t *testing.T) {
	edges := []uint32{0, 1, 2, 1<<31 - 1, 1 << 31, 1<<31 + 1, 1<<32 - 2, 1<<32 - 1}
	check := func(x uint32, n int) {
		if got := newDivisor(n).remainder(x); got != uint64(x)%uint64(n) {
			t.Fatalf("%d mod %d: got %d, want %d", x, n, got, uint64(x)%uint64(n))
		}
	}
	random := rand.New(rand.NewPCG(3, 1))
	for n := 1; n <= 3000; n++ {
		for _, x := range edges {
			check(x, n)
		}
		for range 10 {
			x := random.Uint32()
			check(x, n)
			check(x-x%uint32(n), n)   // a multiple of n
			check(x-x%uint32(n)-1, n) // just below a multiple of n
		}
	}
	for range 100_000 {
		n := 1 + random.IntN(partition.MaxPartitions)>>random.IntN(31)
		x := random.Uint32()
		check(x, n)
		check(x-x%uint32(n), n)
		check(x-x%uint32(n)-1, n)
	}
}

// TestCommonMultiples checks that each count is assigned to exactly one valid multiple.
func TestCommonMultiples(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		counts := rapid.SliceOfN(rapid.OneOf(rapid.IntRange(1, 50), rapid.IntRange(1, 3000)), 1, 300).Draw(t, "counts")
		limit := rapid.IntRange(1, 4000).Draw(t, "limit")
		var covered []int
		for _, m := range commonMultiples(counts, limit) {
			if len(m.counts) == 0 || m.bins > limit && !cmp.Equal(m.counts, []int{m.bins}) {
				t.Fatalf("%d bins for %d", m.bins, m.counts)
			}
			for _, n := range m.counts {
				if m.bins%n != 0 {
					t.Fatalf("%d does not divide %d", n, m.bins)
				}
			}
			covered = append(covered, m.counts...)
		}
		slices.Sort(covered)
		if want := slices.Compact(slices.Sorted(slices.Values(counts))); !slices.Equal(covered, want) {
			t.Fatalf("got counts %d, want %d", covered, want)
		}
	})
	if got := len(commonMultiples(upTo(1000), sweepBins)); got != 262 {
		t.Errorf("1…1000 take %d multiples, want 262", got)
	}
}

func upTo(n int) []int {
	counts := make([]int, n)
	for i := range counts {
		counts[i] = i + 1
	}
	return counts
}

// weighted returns a table that includes a null key, an empty key and invalid UTF-8.
func weighted(t testing.TB, random *rand.Rand, keys int, records func() int64) *Table {
	t.Helper()
	var table Table
	for i := range keys {
		key := fmt.Appendf(nil, "user-%d", i)
		switch i {
		case 0:
			key = nil
		case 1:
			key = []byte{}
		case 2:
			key = []byte{0xff, 0x80}
		}
		if _, err := table.Add(key, records(), int64(i%7), 0); err != nil {
			t.Fatal(err)
		}
	}
	return &table
}

// TestSweep compares Sweep with Place for packed bins ("light"), counts that do not fit into those ("heavy") and
// several blocks ("many").
func TestSweep(t *testing.T) {
	largest := 500
	if testmode.Quick() {
		largest = 30
	}
	random := rand.New(rand.NewPCG(3, 3))
	for name, table := range map[string]*Table{
		"light": weighted(t, random, 500, func() int64 { return random.Int64N(1000) }),
		"heavy": weighted(t, random, 60, func() int64 { return random.Int64N(math.MaxInt64 / 60) }),
		"many":  weighted(t, random, sweepBlock+1000, func() int64 { return random.Int64N(3) }),
	} {
		counts := upTo(largest)
		if name == "many" {
			counts = []int{1, 7, 12, 997, 1000, 2999}
			if !testmode.Quick() {
				counts = append(upTo(20), 997, 1000, 2999)
			}
		}
		swept := map[string]bool{} // test each distinct mapping once
		for _, c := range partition.Clients() {
			mapping := fmt.Sprint(c.Hash(), c.Reduction(), c.Null, c.Empty, c.Keyed)
			if swept[mapping] || name == "many" && c.Name != "java" && c.Name != "ruby-kafka" {
				continue
			}
			swept[mapping] = true
			counts := counts
			if c.Dividend() == nil { // these reductions are slower
				counts = upTo(min(largest, 300))
			}
			t.Run(name+"/"+c.Name, func(t *testing.T) { checkSweep(t, table, c, counts) })
		}
	}
}

func checkSweep(t *testing.T, table *Table, c *partition.Client, counts []int) {
	d := NewDigests(table, c)
	placements := make([]partition.Placement, d.Len())
	records, keys := make([]int64, slices.Max(counts)), make([]int64, slices.Max(counts))
	var seen []int
	var wrong string
	var one sync.Mutex
	err := d.Sweep(context.Background(), table, counts, func(got Histogram) {
		one.Lock()
		defer one.Unlock()
		n := got.Partitions
		seen = append(seen, n)
		want := Histogram{n, records[:n], keys[:n], nil}
		clear(want.Records)
		clear(want.Keys)
		if _, bytes := table.Total(); bytes > 0 {
			want.Bytes = make([]int64, n)
		}
		d.Place(placements, n)
		for i, placement := range placements {
			if p, ok := placement.Partition(); ok {
				want.Records[p] += table.Records(i)
				want.Keys[p]++
				if want.Bytes != nil {
					want.Bytes[p] += table.Bytes(i)
				}
			}
		}
		if !slices.Equal(got.Records, want.Records) || !slices.Equal(got.Keys, want.Keys) || !slices.Equal(got.Bytes, want.Bytes) || (got.Bytes == nil) != (want.Bytes == nil) {
			wrong = fmt.Sprintf("at %d: got\n%+v, want\n%+v", n, got, want)
		}
	})
	if wrong != "" {
		t.Fatal(wrong)
	}
	slices.Sort(seen)
	if err != nil || !slices.Equal(seen, counts) {
		t.Errorf("%d histograms of %d counts, %v", len(seen), len(counts), err)
	}
}

// TestSweepCounts covers duplicate counts, very large counts and empty tables.
func TestSweepCounts(t *testing.T) {
	huge := 3_000_000
	if testmode.Quick() {
		huge = 100_000
	}
	random := rand.New(rand.NewPCG(3, 4))
	java := client(t, "java")
	for _, keys := range []int{0, 1, 2, 3, 5000} {
		table := weighted(t, random, keys, func() int64 { return random.Int64N(10) })
		checkSweep(t, table, java, []int{1})
		checkSweep(t, table, partition.Jump(), []int{3})
		checkSweep(t, table, java, []int{7, 13, 40_000, 80_000, huge})
		var calls atomic.Int64
		if err := NewDigests(table, java).Sweep(context.Background(), table, []int{6, 12, 6}, func(Histogram) { calls.Add(1) }); err != nil || calls.Load() != 2 {
			t.Errorf("%d calls for 6, 12 and 6, %v", calls.Load(), err)
		}
	}
}

// TestSweepStops checks cancellation for modulo and range reductions.
func TestSweepStops(t *testing.T) {
	table := weighted(t, rand.New(rand.NewPCG(3, 5)), 100, func() int64 { return 1 })
	for _, name := range []string{"java", "kinesis"} {
		c, err := partition.Lookup(name)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		var calls atomic.Int64
		err = NewDigests(table, c).Sweep(ctx, table, upTo(1000), func(Histogram) {
			if calls.Add(1) == 3 {
				cancel()
			}
		})
		// Workers may finish calls that are already in progress.
		if most := 3 + 2*int64(runtime.GOMAXPROCS(0)); !errors.Is(err, context.Canceled) || calls.Load() > most {
			t.Errorf("%s: got %d calls and error %v after cancelling in call 3", name, calls.Load(), err)
		}
	}
}

var sweepKeys = flag.Int("sweep-keys", 1_000_000, "number of keys in BenchmarkSweep")

// BenchmarkSweep measures the CPU time to sweep 1 to 1000 partitions on one core. The baselines
// are extrapolated from every tenth count.
//
//	ns/key/count      cost of Sweep
//	x-modulo          speedup over a hash % n loop that counts records and keys
//	x-modulo-records  speedup over a loop that counts only records
func BenchmarkSweep(b *testing.B) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	random := rand.New(rand.NewPCG(42, 2))
	var table Table
	for i := range *sweepKeys {
		if _, err := table.Add(fmt.Appendf(nil, "user-%d", i), 1+int64(random.ExpFloat64()*100), 0, 0); err != nil {
			b.Fatal(err)
		}
	}
	java := client(b, "java")
	d := NewDigests(&table, java)
	counts := upTo(1000)
	sweep, modulo, recordsOnly := time.Duration(math.MaxInt64), time.Duration(math.MaxInt64), time.Duration(math.MaxInt64)
	for b.Loop() {
		start := cpuTime()
		if err := d.Sweep(context.Background(), &table, counts, func(Histogram) {}); err != nil {
			b.Fatal(err)
		}
		sweep = min(sweep, cpuTime()-start)

		start = cpuTime()
		for n := 10; n <= 1000; n += 10 {
			records, keys := make([]int64, n), make([]int64, n)
			for i, h := range d.narrow {
				p := h & 0x7fffffff % uint32(n)
				records[p] += table.records[i]
				keys[p]++
			}
		}
		modulo = min(modulo, 10*(cpuTime()-start))

		start = cpuTime()
		for n := 10; n <= 1000; n += 10 {
			records := make([]int64, n)
			for i, h := range d.narrow {
				records[h&0x7fffffff%uint32(n)] += table.records[i]
			}
		}
		recordsOnly = min(recordsOnly, 10*(cpuTime()-start))
	}
	b.ReportMetric(float64(sweep)/float64(*sweepKeys)/float64(len(counts)), "ns/key/count")
	b.ReportMetric(float64(modulo)/float64(sweep), "x-modulo")
	b.ReportMetric(float64(recordsOnly)/float64(sweep), "x-modulo-records")
	b.ReportMetric(0, "ns/op")
}

// A worker holds all histograms of a batch at once, so the batches bound the memory.
func TestBatchesDivideTheBins(t *testing.T) {
	for _, row := range []struct {
		bins, workers int
		want          []int // histograms per batch
	}{{10, 1, []int{6}}, {10, 2, []int{3, 3}}, {1 << 19, 1, []int{4, 2}}, {1 << 22, 1, []int{1, 1, 1, 1, 1, 1}}} {
		var got []int
		for _, batch := range batched(slices.Repeat([]countGroup{{bins: row.bins}}, 6), row.workers) {
			got = append(got, len(batch))
		}
		assert.DeepEqual(t, got, row.want)
	}
}
