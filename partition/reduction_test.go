package partition

import (
	"encoding/hex"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// An edgeKey has a hash at an int32 boundary, where reductions differ. These keys were found by
// brute force.
type edgeKey struct {
	key  string // text key
	hex  string // binary key, used instead if set
	hash hasher
	sum  uint32
	want map[string]int // client → partition among 12
}

func (e edgeKey) bytes(t *testing.T) []byte {
	if e.hex == "" {
		return []byte(e.key)
	}
	key, err := hex.DecodeString(e.hex)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

var javaHash = newHash32("javahash", 32, javaStringHash)

var edgeKeys = []edgeKey{
	{hex: "a7d6506c", hash: murmur2Hash, sum: 0x80000000, want: map[string]int{"java": 0, "unmasked-murmur2": 8}},
	{hex: "3334f6a5", hash: murmur2Hash, sum: 0x80000001, want: map[string]int{"java": 1, "unmasked-murmur2": 9}},
	{hex: "a5d4305c", hash: murmur2Hash, sum: 0xffffffff, want: map[string]int{"java": 7, "unmasked-murmur2": 3}},
	{hex: "027d5343", hash: murmur2Hash, sum: 0x7fffffff, want: map[string]int{"java": 7, "unmasked-murmur2": 7}},
	{hex: "e3871844", hash: murmur2Hash, sum: 0, want: map[string]int{"java": 0, "unmasked-murmur2": 0}},
	{hex: "039d77d8", hash: murmur2Hash, sum: 1, want: map[string]int{"java": 1, "unmasked-murmur2": 1}},
	{key: "1468509572224", hash: fnv1aHash, sum: 0x80000000, want: map[string]int{
		"sarama": 8, "sarama-reference": 0, "librdkafka-fnv1a": 8, "librdkafka-fnv1a-random": 8,
		"kafka-go-hash": 8, "kafka-go-reference": 0, "franz-go-sarama-hasher": 8,
	}},
	{key: "user-596894489", hash: fnv1aHash, sum: 0xffffffff, want: map[string]int{
		"sarama": 1, "sarama-reference": 7, "librdkafka-fnv1a": 1, "librdkafka-fnv1a-random": 1,
		"kafka-go-hash": 1, "kafka-go-reference": 7, "franz-go-sarama-hasher": 3,
	}},
	{key: "user-1289048077", hash: fnv1aHash, sum: 0x7fffffff, want: map[string]int{
		"sarama": 7, "sarama-reference": 7, "librdkafka-fnv1a": 7, "franz-go-sarama-hasher": 7,
	}},
	{key: "user-1227980079", hash: fnv1aHash, sum: 0, want: map[string]int{
		"sarama": 0, "sarama-reference": 0, "librdkafka-fnv1a": 0, "franz-go-sarama-hasher": 0,
		"pulsar-java": 9, "pulsar-go": 5, // these use Java's hashCode
	}},
	{hex: "4e85ec36", hash: crc32Hash, sum: 0x80000000, want: map[string]int{"librdkafka": 8, "sarama-crc32": 8, "kafka-go-crc32": 8, "ruby-kafka": 8}},
	{hex: "ffffffff", hash: crc32Hash, sum: 0xffffffff, want: map[string]int{"librdkafka": 3, "sarama-crc32": 3, "kafka-go-crc32": 3, "ruby-kafka": 3}},
	{hex: "9d0ad96d", hash: crc32Hash, sum: 0, want: map[string]int{"librdkafka": 0, "sarama-crc32": 0}},
	{key: "user-5059189685", hash: crc32Hash, sum: 0, want: map[string]int{"librdkafka": 0, "sarama-crc32": 0}},
	{key: "polygenelubricants", hash: javaHash, sum: 0x80000000, want: map[string]int{"spring-hashcode": 0, "pulsar-java": 0}},
	{key: "TT0124", hash: javaHash, sum: negative(1811064189), want: map[string]int{"spring-hashcode": 9, "pulsar-java": 11}},
}

// negative returns -i as the bits of an int32.
func negative(i uint32) uint32 { return -i }

func TestEdgeKeys(t *testing.T) {
	for _, edge := range edgeKeys {
		key := edge.bytes(t)
		if got := uint32(edge.hash.Sum(key).Lo); got != edge.sum {
			t.Errorf("%s of %q: got %08x, want %08x", edge.hash.Name, key, got, edge.sum)
		}
		for client, want := range edge.want {
			c, err := Lookup(client)
			if err != nil {
				t.Fatal(err)
			}
			if got := c.Place(key, 12); got != Placement(want) {
				t.Errorf("%s, %q (%s %08x): got %v, want %d", client, key, edge.hash.Name, edge.sum, got, want)
			}
		}
	}
	// Sarama's custom partitioner with crc32 differs from librdkafka, which gives 3.
	if got := absAfter.Reduce32(0xffffffff, 12); got != 1 {
		t.Errorf("abs-after of ffffffff: got %d, want 1", got)
	}
}

var moduloReductions = []reduction{mask, unsigned, absAfter, absBefore, zeroMinAbs}

// equal reports whether two reductions are the same function.
func equal(a, b reduction) bool {
	same := func(r reduction) string {
		if r.Name == absBefore.Name {
			return absAfter.Name
		}
		return r.Name
	}
	return same(a) == same(b)
}

// TestEdgeKeysCatchWrongReductions checks that edgeKeys would detect any swapped reduction.
func TestEdgeKeysCatchWrongReductions(t *testing.T) {
	checked := 0
	for _, c := range Clients() {
		for _, wrong := range moduloReductions {
			if c.reduction.Reduce32 == nil || equal(c.reduction, wrong) {
				continue
			}
			rows, noticed := 0, false
			for _, edge := range edgeKeys {
				if want, ok := edge.want[c.Name]; ok {
					rows++
					noticed = noticed || wrong.Reduce32(uint32(c.hash.Sum(edge.bytes(t)).Lo), 12) != want
				}
			}
			if rows > 1 {
				checked++
				if !noticed {
					t.Errorf("%s with %s instead of %s: no edge key shows it", c.Name, wrong.Name, c.reduction.Name)
				}
			}
		}
	}
	if checked < 40 {
		t.Errorf("only %d pairs of client and wrong reduction were checked", checked)
	}
}

// TestCountsThatHideBugs documents which partition counts hide a wrong reduction. Counts 1 and 2
// hide all of them, and other powers of two hide a missing mask.
func TestCountsThatHideBugs(t *testing.T) {
	const keys = 400
	random := rand.New(rand.NewPCG(7, 7))
	groups := []struct {
		name   string
		counts []int32
	}{
		{"1, 2", []int32{1, 2}},
		{"powers of two", []int32{4, 8, 16, 64, 128, 1024}},
		{"others", []int32{3, 6, 7, 10, 12, 24, 50, 97, 100, 1000, 10000}},
	}
	for _, mistake := range []struct {
		right, wrong reduction
		hidden       string // group of counts that hides the bug, besides 1 and 2
	}{
		{mask, unsigned, "powers of two"},
		{mask, absAfter, ""},
		{absAfter, mask, ""},
		{absAfter, unsigned, ""},
		{unsigned, absAfter, ""},
		{zeroMinAbs, mask, ""},
	} {
		for _, group := range groups {
			for _, n := range group.counts {
				negative, shown := 0, 0
				for range keys {
					h := random.Uint32()
					differs := mistake.right.Reduce32(h, n) != mistake.wrong.Reduce32(h, n)
					if h < 1<<31 {
						if differs {
							t.Fatalf("%s and %s differ for %08x, n=%d, which is not negative", mistake.right.Name, mistake.wrong.Name, h, n)
						}
						continue
					}
					negative++
					if differs {
						shown++
					}
				}
				hidden := group.name == "1, 2" || group.name == mistake.hidden
				// Omitting the sign mask moves every negative hash. Using the absolute value
				// instead leaves up to half of them in place (at n = 4).
				enough := negative / 3
				if mistake.right.Name == mask.Name && mistake.wrong.Name == unsigned.Name {
					enough = negative
				}
				if hidden && shown != 0 || !hidden && shown < enough {
					t.Errorf("%s for %s, n=%d: differs for %d of %d negative hashes, hidden: %v (random seed 7,7)",
						mistake.wrong.Name, mistake.right.Name, n, shown, negative, hidden)
				}
			}
		}
	}
}

// Boundary values to mix with the random inputs.
var (
	edgeHashes = []uint32{0, 1, 2, 1<<31 - 2, 1<<31 - 1, 1 << 31, 1<<31 + 1, math.MaxUint32 - 1, math.MaxUint32}
	edgeCounts = []int32{1, 2, 3, 6, 7, 12, 16, 97, 1 << 14, 1<<14 + 1, 1 << 30, math.MaxInt32 - 1, math.MaxInt32}
)

func drawHash(t *rapid.T) uint32 {
	return rapid.OneOf(rapid.SampledFrom(edgeHashes), rapid.Uint32()).Draw(t, "hash")
}

func drawCount(t *rapid.T) int32 {
	return rapid.OneOf(rapid.SampledFrom(edgeCounts), rapid.Int32Min(1)).Draw(t, "n")
}

func TestAbsBeforeEqualsAbsAfter(t *testing.T) {
	check := func(h uint32, n int32) error {
		if before, after := absBefore.Reduce32(h, n), absAfter.Reduce32(h, n); before != after {
			return fmt.Errorf("%08x, n=%d: abs-before gives %d, abs-after %d", h, n, before, after)
		}
		return nil
	}
	for _, h := range edgeHashes {
		for _, n := range edgeCounts {
			if err := check(h, n); err != nil {
				t.Error(err)
			}
		}
	}
	testmode.Check(t, func(t *rapid.T) {
		if err := check(drawHash(t), drawCount(t)); err != nil {
			t.Fatal(err)
		}
	})
}

func TestMaskEqualsUnsignedForPowersOfTwo(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		h := drawHash(t)
		for n := int32(1); n > 0; n <<= 1 {
			if a, b := mask.Reduce32(h, n), unsigned.Reduce32(h, n); a != b {
				t.Fatalf("%08x, n=%d: mask gives %d, unsigned %d", h, n, a, b)
			}
		}
	})
}

// TestReductionsByDefinition compares each reduction with its formula in 64-bit arithmetic.
func TestReductionsByDefinition(t *testing.T) {
	abs := func(i int64) int64 { return max(i, -i) }
	testmode.Check(t, func(t *rapid.T) {
		h, n := drawHash(t), drawCount(t)
		i, u, wide := int64(int32(h)), int64(h), int64(n)
		spring := abs(i) % wide
		if i == math.MinInt32 {
			spring = 0
		}
		for _, c := range []struct {
			r    reduction
			want int64
		}{
			{mask, u % (1 << 31) % wide},
			{unsigned, u % wide},
			{absAfter, abs(i % wide)},
			{absBefore, abs(i) % wide},
			{zeroMinAbs, spring},
		} {
			if got := c.r.Reduce32(h, n); int64(got) != c.want {
				t.Fatalf("%s of %08x, n=%d: got %d, want %d", c.r.Name, h, n, got, c.want)
			}
		}
	})
}

func TestPlacementsAreInRange(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		n := drawCount(t)
		word := rapid.OneOf(rapid.SampledFrom([]uint64{0, 1, math.MaxInt64, 1 << 63, math.MaxUint64}), rapid.Uint64())
		hi, lo := word.Draw(t, "hi"), word.Draw(t, "lo")
		for _, c := range Clients() {
			if c.IgnoresKey() {
				continue
			}
			d := Digest{Hi: hi, Lo: lo}
			if c.hash.Bits < 128 {
				d.Hi = 0
			}
			if c.hash.Bits < 64 {
				d.Lo &= 1<<c.hash.Bits - 1
			}
			if p := c.Reduce(d, int(n)); p < 0 || p >= int(n) {
				t.Fatalf("%s, digest %x, n=%d: partition %d is out of range", c.Name, d, n, p)
			}
		}
	})
}

func TestCountsOutOfRangePanic(t *testing.T) {
	java := client(t, "java")
	beyond := uint64(MaxPartitions) + 1 // converts to a negative int on 32-bit platforms
	for _, n := range []int{math.MinInt, -1, 0, int(beyond)} {
		if CheckCount(n) == nil {
			t.Errorf("CheckCount(%d) returned no error", n)
		}
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("Place with n=%d did not panic", n)
				}
			}()
			java.Place([]byte("key"), n)
		}()
	}
}

// TestFlinkKeyGroups checks the boundaries at which the number of key groups doubles.
func TestFlinkKeyGroups(t *testing.T) {
	for parallelism, want := range map[int]int{
		1: 128, 2: 128, 85: 128, 86: 256, 170: 256, 171: 256, 172: 512, 341: 512, 342: 1024,
		21845: 32768, 21846: 32768, 32768: 32768, MaxPartitions: 32768,
	} {
		if got := flinkKeyGroups(parallelism); got != want {
			t.Errorf("parallelism %d: got %d, want %d", parallelism, got, want)
		}
	}
}

// TestKnownImbalance measures the imbalances that the warning quotes, and checks that nearby counts
// are balanced.
func TestKnownImbalance(t *testing.T) {
	var keys [][]byte
	for i := range int64(100_000) {
		keys = append(keys, strconv.AppendInt([]byte("user-"), i, 10))
	}
	imbalance := func(c *Client, n int) float64 {
		load := make([]int, n)
		for _, key := range keys {
			load[c.Place(key, n)]++
		}
		return float64(slices.Max(load)*n) / float64(len(keys))
	}
	warned := 0
	for _, name := range []string{"java", "librdkafka", "sarama", "kafkajs-legacy", "spring-hashcode", "pulsar-java", "pulsar-go"} {
		c := client(t, name)
		if c.KnownImbalance(31) == 0 {
			if got := imbalance(c, 31); got > 1.1 {
				t.Errorf("%s: imbalance %.2f at 31, and no warning", c.Name, got)
			}
			continue
		}
		warned++
		for _, n := range []int{30, 31, 32, 60, 62, 64, 93, 124} {
			want := c.KnownImbalance(n)
			if got := imbalance(c, n); !scalar.EqualWithinAbs(got, want, 0.1) {
				t.Errorf("%s at %d: imbalance %.2f, but the warning quotes %v", c.Name, n, got, want)
			}
		}
		for _, n := range []int{12, 24, 29, 33, 36, 48, 61, 63} {
			if got := imbalance(c, n); c.KnownImbalance(n) != 0 || got > 1.1 {
				t.Errorf("%s at %d: imbalance %.2f, known imbalance %v", c.Name, n, got, c.KnownImbalance(n))
			}
		}
	}
	if warned < 3 {
		t.Errorf("%d clients have a warning, want spring-hashcode, pulsar-java and pulsar-go", warned)
	}
}

func TestDividend(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 2))
	remainders := map[string]bool{}
	for _, c := range Clients() {
		r := c.reduction
		if c.Dividend() == nil {
			continue
		}
		remainders[r.Name] = true
		for _, h := range append([]uint32{0, 1, 1<<31 - 1, 1 << 31, 1<<31 + 1, 1<<32 - 1}, random.Uint32(), random.Uint32(), random.Uint32()) {
			for _, n := range []int{1, 2, 3, 12, 1000, 1 << 20, 1<<31 - 1} {
				if got, want := int(c.Dividend()(h)%uint32(n)), r.Reduce32(h, int32(n)); got != want {
					t.Errorf("%s of %#x at %d: the dividend gives %d, the reduction %d", r.Name, h, n, got, want)
				}
			}
		}
	}
	for _, name := range []string{"mask", "unsigned", "abs-after", "abs-before", "zero-min-abs"} {
		if !remainders[name] {
			t.Errorf("%s has no dividend", name)
		}
	}
}
