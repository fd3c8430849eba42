package salting_test

import (
	"crypto/sha256"
	"fmt"
	"hash"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"strconv"
	"testing"

	"github.com/twmb/murmur3"
	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// The expected values come from the simulator published with the partial key grouping papers (ICDE
// 2015, https://github.com/anisnasir/SLBSimulator), and an independent program confirmed them. As
// in the papers, "key grouping" is plain key hashing, W is the partition count, m is the record
// count, I is the maximum load minus the mean, and "state" is the number of distinct (key,
// partition) pairs.

// referenceStream returns Zipf-distributed key indexes with exponent z. Index 0 is key
// k1.
func referenceStream(z float64, records int) []int32 {
	const keys = 10_000
	cdf := make([]float64, keys)
	sum := 0.0
	for r := range cdf {
		sum += math.Pow(float64(r+1), -z)
		cdf[r] = sum
	}
	for r := range cdf {
		cdf[r] /= sum
	}
	state := uint64(1)
	stream := make([]int32, records)
	for i := range stream {
		state += 0x9E3779B97F4A7C15
		x := state
		x = (x ^ x>>30) * 0xBF58476D1CE4E5B9
		x = (x ^ x>>27) * 0x94D049BB133111EB
		u := float64((x^x>>31)>>11) / (1 << 53)
		stream[i] = int32(min(sort.SearchFloat64s(cdf, u), keys-1))
	}
	return stream
}

// digest is the SHA-256 of a stream in the form of the authors' input files.
func digest(stream []int32) string {
	var h hash.Hash = sha256.New()
	line := make([]byte, 0, 16)
	for _, k := range stream {
		line = append(line[:0], "1\tk"...)
		line = strconv.AppendInt(line, int64(k)+1, 10)
		h.Write(append(line, '\n'))
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}

// referenceKeys are k1, k2, ….
func referenceKeys(t testing.TB, n int) *keytable.Table {
	keys := new(keytable.Table)
	for i := range n {
		add(t, keys, fmt.Sprintf("k%d", i+1))
	}
	return keys
}

func add(t testing.TB, keys *keytable.Table, key string) {
	t.Helper()
	if _, err := keys.Add([]byte(key), 0, 0, 0); err != nil {
		t.Fatal(err)
	}
}

// referenceHash is the reference simulator's partitioner.
func referenceHash(seed uint64, key []byte, n int) int {
	hi, _ := murmur3.SeedSum128(seed, seed, key)
	p := int(int32(uint32(hi))) % n
	return max(p, -p)
}

// grouping is a client that hashes keys like the reference simulator.
var grouping = partition.FromFunc("key grouping", func(key []byte, n int) int { return referenceHash(13, key, n) })

// pair returns a key's two candidates in the reference simulator.
func pair(key []byte, n int) (first, second int) {
	return referenceHash(43, key, n), referenceHash(47, key, n)
}

// routeReference routes a stream of five producers in batches and returns the
// largest load and the number of distinct pairs of key and partition.
func routeReference(
	t testing.TB, build routers.Builder, keys *keytable.Table, stream []int32, n int,
) (maximum, state int) {
	t.Helper()
	seen := make([]bool, keys.Len()*n)
	maximum = routeCounting(t, build, keys, stream, n, func(key, slot int32) { seen[int(key)*n+int(slot)] = true })
	r, err := build(keys, n)
	if err != nil {
		t.Fatal(err)
	}
	for key := range keys.Len() {
		count := countTrue(seen[key*n : (key+1)*n])
		if state += count; count > 1 && !routers.SplitsKey(r, key) {
			t.Fatalf("key %d is on %d partitions, but Splits is false", key, count)
		}
	}
	return maximum, state
}

// routeCounting routes a stream from five producers and returns the largest load. It calls visit,
// if not nil, for each record.
func routeCounting(
	t testing.TB, build routers.Builder, keys *keytable.Table, stream []int32, n int, visit func(key, slot int32),
) (maximum int) {
	t.Helper()
	r, err := build(keys, n)
	if err != nil {
		t.Fatal(err)
	}
	const length = 4096
	loads := make([]int, n)
	slots := make([]int32, length)
	b := routers.Batch{Time: make([]int64, length), Source: make([]int32, length)}
	for from := 0; from < len(stream); from += length {
		b.First = from
		b.Key = stream[from:min(from+length, len(stream))]
		b.Time, b.Source = b.Time[:len(b.Key)], b.Source[:len(b.Key)]
		for i := range b.Source {
			b.Source[i] = int32((from + i) % 5)
		}
		r.Route(&b, slots[:len(b.Key)])
		for i, slot := range slots[:len(b.Key)] {
			loads[slot]++
			if visit != nil {
				visit(b.Key[i], slot)
			}
		}
	}
	return slices.Max(loads)
}

func countTrue(s []bool) (n int) {
	for _, b := range s {
		if b {
			n++
		}
	}
	return n
}

type maxState struct{ max, state int }

func TestReferenceRuns(t *testing.T) {
	counts := []int{5, 10, 50, 100}
	keys := referenceKeys(t, 10_000)
	for _, run := range []struct {
		z      float64
		sha256 string
		first  []int32
		counts []int
		kg     []maxState
		pkg    []maxState
	}{
		{
			0.8, "da98438c2f3d6ae4aa05869226fabe48cb8e53612b1066d3b0cf88f4f0abff3d",
			[]int32{973, 2916, 8815, 390, 389, 3201, 5730, 716, 86, 3775}, []int{36669, 21090, 15391},
			[]maxState{{259047, 10000}, {161744, 10000}, {71835, 10000}, {59400, 10000}},
			[]maxState{{200002, 18048}, {100003, 19054}, {20017, 19458}, {18367, 18942}},
		},
		{
			1.0, "9b5d8d1a9542fb888afe2c04d9d55f1f0ce5b657dfcf07c77850b48785d55352",
			[]int32{144, 831, 7529, 43, 43, 982, 3011, 94, 9, 1332}, []int{101974, 50982, 34020},
			[]maxState{{354292, 10000}, {247480, 10000}, {153725, 10000}, {141786, 10000}},
			[]maxState{{200001, 17965}, {100003, 18814}, {51440, 15806}, {51007, 15091}},
		},
		{
			1.4, "3be5ef9abd14f0c095264897e1421a0818bb6ae08767e44bf5cdc785eaa7ff88",
			[]int32{4, 15, 1115, 2, 2, 18, 79, 3, 1, 25}, []int{328177, 124329, 70462},
			[]maxState{{635830, 8498}, {493553, 8498}, {408070, 8498}, {401134, 8498}},
			[]maxState{{201099, 9442}, {166066, 9640}, {164211, 8982}, {164090, 9151}},
		},
		{
			2.0, "58c5dddedda265cdc9e2919e42b26cdefee6d89d563344db4be47259e32f4a02",
			[]int32{1, 2, 21, 1, 1, 3, 5, 1, 1, 3}, []int{606863, 151932, 68256},
			[]maxState{{879965, 1318}, {725544, 1318}, {676982, 1318}, {675524, 1318}},
			[]maxState{{314472, 1382}, {303516, 1355}, {303439, 1396}, {303432, 1432}},
		},
	} {
		if testmode.Quick() && run.z != 1 {
			continue
		}
		stream := reference(run.z)
		if got := digest(stream); got != run.sha256 {
			t.Errorf("z=%v: the stream's SHA-256 is %s, want %s", run.z, got, run.sha256)
			continue
		}
		number := make([]int, 10_000)
		for i, k := range stream {
			number[k]++
			if i < len(run.first) && k+1 != run.first[i] {
				t.Errorf("z=%v: record %d is k%d, want k%d", run.z, i, k+1, run.first[i])
			}
		}
		if !slices.Equal(number[:3], run.counts) {
			t.Errorf("z=%v: %v records of k1, k2, k3, want %v", run.z, number[:3], run.counts)
		}
		for i, n := range counts {
			unkeyed := javaUnkeyed
			maximum, state := routeReference(t, routers.NewMapping(grouping, unkeyed), keys, stream, n)
			if got := (maxState{maximum, state}); got != run.kg[i] {
				t.Errorf("z=%v, W=%d: key grouping %v, want %v", run.z, n, got, run.kg[i])
			}
			two := salting.TwoChoices{Client: grouping, Unkeyed: unkeyed}.WithCandidates(candidate)
			maximum, state = routeReference(t, two.Builder(), keys, stream, n)
			if got := (maxState{maximum, state}); got != run.pkg[i] {
				t.Errorf("z=%v, W=%d: two choices %v, want %v", run.z, n, got, run.pkg[i])
			}
			if floor := (number[0] + 1) / 2; maximum < floor {
				t.Errorf("z=%v, W=%d: two choices have a maximum of %d, below half of k1's %d", run.z, n, maximum, number[0])
			}
		}
	}
}

func TestReferenceHash(t *testing.T) {
	same := map[int]int{5: 1952, 10: 945, 50: 213, 100: 107}
	for i, n := range []int{5, 10, 50, 100} {
		for key, want := range map[string][4][2]int{
			"k1": {{0, 3}, {5, 3}, {15, 3}, {15, 53}},
			"k2": {{1, 0}, {1, 0}, {1, 0}, {51, 0}},
		} {
			if first, second := pair([]byte(key), n); first != want[i][0] || second != want[i][1] {
				t.Errorf("W=%d: candidates of %s are %d and %d, want %v", n, key, first, second, want[i])
			}
		}
		if got, want := referenceHash(13, []byte("k1"), n), []int{3, 8, 48, 48}[i]; got != want {
			t.Errorf("W=%d: key grouping sends k1 to %d, want %d", n, got, want)
		}
		r, err := salting.TwoChoices{Client: grouping, Unkeyed: javaUnkeyed}.WithCandidates(candidate).Builder()(referenceKeys(t, 10_000), n)
		if err != nil {
			t.Fatal(err)
		}
		coincide := 0
		for key := range 10_000 {
			if !routers.SplitsKey(r, key) {
				coincide++
			}
		}
		if coincide != same[n] {
			t.Errorf("W=%d: %d keys have identical candidates, want %d", n, coincide, same[n])
		}
	}
}

// lognormalStream returns a stream of 10 million records whose keys are named in
// the order of their first appearance.
func lognormalStream(mu, sigma float64) (stream []int32, keys int) {
	random := rand.New(rand.NewPCG(1, 2))
	number := make(map[int64]int32)
	stream = make([]int32, 10_000_000)
	for i := range stream {
		v := int64(math.Round(math.Exp(mu + sigma*random.NormFloat64())))
		k, ok := number[v]
		if !ok {
			k = int32(len(number))
			number[v] = k
		}
		stream[i] = k
	}
	return stream, len(number)
}

func TestLognormalReferenceRuns(t *testing.T) {
	testmode.SkipUnlessLong(t)
	for _, run := range []struct {
		name      string
		mu, sigma float64
		keys      int
		p1        float64
		kg        []float64 // key hashing: (maximum load - mean) / records, to four digits
		pkg       []int     // two choices: maximum load - mean, in records
	}{
		{"LN1", 1.789, 2.366, 16401, .147093, []float64{.1027, .1307, .1354, .1449}, []int{12, 57225, 552548, 635534}},
		{"LN2", 2.245, 1.133, 1101, .070155, []float64{.0974, .1319, .0814, .0719}, []int{9, 58126, 221096, 250777}},
	} {
		stream, n := lognormalStream(run.mu, run.sigma)
		if n != run.keys {
			t.Errorf("%s: %d keys, want %d", run.name, n, run.keys)
			continue
		}
		number := make([]int, n)
		for _, k := range stream {
			number[k]++
		}
		p1 := float64(slices.Max(number)) / float64(len(stream))
		if !scalar.EqualWithinAbs(p1, run.p1, 5e-7) {
			t.Errorf("%s: the most frequent key has %.6f of the records, want %.6f", run.name, p1, run.p1)
		}
		keys := referenceKeys(t, n)
		for i, w := range []int{5, 10, 50, 100} {
			mean := float64(len(stream)) / float64(w)
			maximum := routeCounting(t, routers.NewMapping(grouping, javaUnkeyed), keys, stream, w, nil)
			if got := (float64(maximum) - mean) / float64(len(stream)); !scalar.EqualWithinAbs(got, run.kg[i], 5.1e-5) {
				t.Errorf("%s, W=%d: key grouping I/m = %.5f, want %.4f", run.name, w, got, run.kg[i])
			}
			two := salting.TwoChoices{Client: grouping, Unkeyed: javaUnkeyed}.WithCandidates(candidate)
			maximum = routeCounting(t, two.Builder(), keys, stream, w, nil)
			if got := maximum - len(stream)/w; got != run.pkg[i] {
				t.Errorf("%s, W=%d: two choices I = %d, want %d", run.name, w, got, run.pkg[i])
			}
			if floor := max(0, p1/2-1/float64(w)); float64(maximum-len(stream)/w)/float64(len(stream)) < floor {
				t.Errorf("%s, W=%d: two choices is below the lower bound %v", run.name, w, floor)
			}
		}
	}
}
