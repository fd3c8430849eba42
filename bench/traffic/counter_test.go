package traffic

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/keytable"
)

func TestCounter(t *testing.T) {
	c := NewCounter()
	for _, add := range []struct {
		key            []byte
		records, bytes int64
		tenant         string
	}{
		{[]byte("a"), 1, 10, "x"},
		{nil, 2, 0, "y"},
		{[]byte{}, 3, 0, "x"},
		{[]byte("a"), 4, 5, "z"},
		{nil, 5, 1, "y"},
		{[]byte("a"), 0, 0, "y"},
	} {
		if err := c.Add(add.key, add.records, add.bytes, add.tenant); err != nil {
			t.Fatal(err)
		}
	}
	want := []string{`"a" 5 15 x`, `null 7 1 y`, `"" 3 0 x`}
	if diff := cmp.Diff(want, content(c.Table())); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	tenants := []keytable.TenantLoad{{Tenant: "x", Records: 1, Bytes: 10}, {Tenant: "y"}, {Tenant: "z", Records: 4, Bytes: 5}}
	if diff := cmp.Diff(tenants, slices.Collect(c.Table().Tenants(0))); diff != "" || c.Table().SharedKeys() != 1 {
		t.Errorf("%d shared keys; tenants of the first (-want +got):\n%s", c.Table().SharedKeys(), diff)
	}
}

func TestShrinkKeepsTenantTotals(t *testing.T) {
	c, want, got := NewCounter(), map[string]int64{}, map[string]int64{}
	random := rand.New(rand.NewPCG(1, 2))
	for range 60_000 {
		tenant := fmt.Sprint(random.IntN(1 + random.IntN(7)))
		want[tenant]++
		if err := c.Add(fmt.Append(nil, random.IntN(20_000)), 1, 0, tenant); err != nil {
			t.Fatal(err)
		}
		c.Shrink(500_000)
	}
	keys := c.Table()
	for i := range keys.Len() {
		for load := range keys.Tenants(i) {
			got[load.Tenant] += load.Records
		}
	}
	if diff := cmp.Diff(want, got); diff != "" || keys.Sampling() == nil {
		t.Errorf("%d keys; records by tenant (-want +got):\n%s", keys.Len(), diff)
	}
}

func TestCounterOverflow(t *testing.T) {
	c := NewCounter()
	if err := c.Add([]byte("a"), math.MaxInt64, 0, ""); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"a", "b"} {
		if err := c.Add([]byte(key), 1, 0, "x"); err == nil {
			t.Errorf("%s: no error", key)
		}
	}
	if diff := cmp.Diff([]string{`"a" 9223372036854775807 0`}, content(c.Table())); diff != "" {
		t.Errorf("a failed Add changed the table (-want +got):\n%s", diff)
	}
}

// TestCounterAgainstMap adds enough keys to grow the index several times.
func TestCounterAgainstMap(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	want := map[string]int64{}
	single := NewCounter()
	for range 200_000 {
		key := fmt.Sprint(random.IntN(1 << random.IntN(18)))
		n := random.Int64N(100)
		want[key] += n
		if err := single.Add([]byte(key), n, 1, ""); err != nil {
			t.Fatal(err)
		}
	}
	table := single.Table()
	if table.Len() != len(want) {
		t.Errorf("%d keys, want %d", table.Len(), len(want))
	}
	for i := range table.Len() {
		if key := string(table.Key(i)); table.Records(i) != want[key] {
			t.Errorf("key %s: %d records, want %d", key, table.Records(i), want[key])
		}
	}
}

// TestCounterEqualHashes forces every key to the same hash.
func TestCounterEqualHashes(t *testing.T) {
	c := NewCounter()
	for round := range 2 {
		for i := range 2000 {
			key := fmt.Append(nil, i)
			if _, err := c.add(key, math.MaxUint32, 1, 0, nil); err != nil {
				t.Fatal(err)
			}
			if i >= c.Len() || string(c.table.Key(i)) != string(key) || c.table.Records(i) != int64(1+round) {
				t.Fatalf("round %d: key %d has the wrong index or count", round, i)
			}
		}
	}
}

func TestCounterMemory(t *testing.T) {
	testmode.SkipUnlessLong(t)
	const limit = 90 // bytes per key
	if got := bytesPerKey(t, 500_000); got > limit {
		t.Errorf("%.1f bytes per key, want at most %d", got, limit)
	}
}

// BenchmarkCounterMemory reports the live heap per distinct 23-byte key.
func BenchmarkCounterMemory(b *testing.B) {
	const keys = 1_000_000
	b.Run(strconv.Itoa(keys), func(b *testing.B) {
		for b.Loop() {
			b.ReportMetric(bytesPerKey(b, keys), "B/key")
		}
	})
}

func bytesPerKey(tb testing.TB, keys int) float64 {
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	c := NewCounter()
	key := make([]byte, 0, 23)
	for i := range keys {
		key = fmt.Appendf(key[:0], "user-%018d", i)
		if err := c.Add(key, 1, 0, ""); err != nil {
			tb.Fatal(err)
		}
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	runtime.KeepAlive(c)
	return float64(after.HeapAlloc-before.HeapAlloc) / float64(keys)
}

func TestSampledKeysOfATenant(t *testing.T) {
	const keys, tenants = 25_000, 10
	random := rand.New(rand.NewPCG(1, 2))
	c := NewCounter()
	for i := range 2 * keys {
		assert.NilError(t, c.Add(fmt.Append(nil, i/2), 1, 0, fmt.Sprint(random.IntN(tenants))))
		c.Shrink(1 << 18)
	}
	table, got := c.Table(), 0
	for i := range table.Len() {
		for load := range table.Tenants(i) {
			got += table.RepresentsFor(i, load)
		}
	}
	const want = keys * (2 - 1.0/tenants) // pairs of a key and a tenant
	assert.Assert(t, table.Len() < keys/10)
	assert.Assert(t, scalar.EqualWithinRel(float64(got), want, 0.15), "%d pairs, want %v", got, want)
}
