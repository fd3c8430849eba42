package partition_test

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

func side(t testing.TB, client string, n int, encoding string) partition.Topic {
	t.Helper()
	c, err := partition.Lookup(client)
	if err != nil {
		t.Fatal(err)
	}
	e, err := partition.ParseKeyEncoding(encoding)
	if err != nil {
		t.Fatal(err)
	}
	return partition.Topic{Client: c, Encoding: e, Partitions: n}
}

func resize(t testing.TB, client string, n, m int) partition.Change {
	return partition.Change{From: side(t, client, n, "raw"), To: side(t, client, m, "raw")}
}

// TestChurnTheory checks exact values for the moved share, its lower bound and their ratio.
func TestChurnTheory(t *testing.T) {
	for _, row := range []struct {
		n, m                   int
		moved, optimum, excess float64
	}{
		{6, 12, 1. / 2, 1. / 2, 1}, {12, 6, 1. / 2, 1. / 2, 1}, {6, 8, 3. / 4, 1. / 4, 3}, {6, 7, 6. / 7, 1. / 7, 6},
		{6, 9, 2. / 3, 1. / 3, 2}, {8, 12, 2. / 3, 1. / 3, 2}, {12, 16, 3. / 4, 1. / 4, 3}, {12, 24, 1. / 2, 1. / 2, 1},
		{30, 60, 1. / 2, 1. / 2, 1}, {10, 11, 10. / 11, 1. / 11, 10}, {100, 101, 100. / 101, 1. / 101, 100},
		{16, 20, 4. / 5, 1. / 5, 4}, {24, 30, 4. / 5, 1. / 5, 4}, {3, 5, 4. / 5, 2. / 5, 2}, {50, 100, 1. / 2, 1. / 2, 1},
		{1, 6, 5. / 6, 5. / 6, 1},
		// Resizes from https://github.com/karafka/karafka/issues/2804 and
		// https://github.com/apache/pulsar/issues/23603.
		{5, 10, .5, .5, 1}, {10, 15, 2. / 3, 1. / 3, 2}, {10, 20, .5, .5, 1}, {12, 18, 2. / 3, 1. / 3, 2},
		{16, 17, 16. / 17, 1. / 17, 16}, {48, 64, .75, .25, 3},
	} {
		for _, client := range []string{"java", "librdkafka", "sarama", "pulsar-java", "spring-hashcode"} {
			c := resize(t, client, row.n, row.m)
			moved := c.Expected()
			if !scalar.EqualWithinAbs(moved, row.moved, 1e-12) || !scalar.EqualWithinAbs(c.Optimum(), row.optimum, 1e-12) || !scalar.EqualWithinAbs(moved/c.Optimum(), row.excess, 1e-12) {
				t.Errorf("%s %d to %d: moved %v, optimum %v; want %v, %v, excess %v",
					client, row.n, row.m, moved, c.Optimum(), row.moved, row.optimum, row.excess)
			}
		}
	}
}

// TestChurnTheoryBruteForce checks Expected and CleanSplit by enumerating all residues.
func TestChurnTheoryBruteForce(t *testing.T) {
	largest := 60
	if testmode.Quick() {
		largest = 24
	}
	for n := 1; n <= largest; n++ {
		for m := 1; m <= largest; m++ {
			residues, moved := n*m, 0
			feeders := make(map[int]map[int]bool)
			for r := range residues {
				if r%n != r%m {
					moved++
				}
				if feeders[r%m] == nil {
					feeders[r%m] = map[int]bool{}
				}
				feeders[r%m][r%n] = true
			}
			clean := true
			for to, from := range feeders {
				clean = clean && len(from) == 1 && from[to%n]
			}
			c := resize(t, "java", n, m)
			if share := c.Expected(); !scalar.EqualWithinAbs(share, float64(moved)/float64(residues), 1e-12) {
				t.Errorf("%d to %d: %v moved, want %d of %d", n, m, share, moved, residues)
			}
			if c.CleanSplit() != clean {
				t.Errorf("%d to %d: clean split %v, want %v", n, m, c.CleanSplit(), clean)
			}
		}
	}
}

// TestExpectedOfReductions compares predicted and observed movement between reductions of the same
// hash.
func TestExpectedOfReductions(t *testing.T) {
	oldCounts := []int{1, 2, 5, 6, 8, 12, 16, 50, 64}
	if testmode.Quick() {
		oldCounts = []int{6}
	}
	const step = 200_003 // prime spacing between sampled hashes
	for _, pair := range [][2]string{
		{"java", "unmasked-murmur2"}, {"unmasked-murmur2", "java"}, {"sarama", "sarama-reference"},
		{"librdkafka-fnv1a", "franz-go-sarama-hasher"}, {"sarama", "librdkafka-fnv1a"}, {"pulsar-java", "spring-hashcode"},
		{"flink", "flink"}, {"kinesis", "kinesis"},
	} {
		for _, n := range oldCounts {
			for _, m := range []int{1, 2, 6, 7, 12, 16, 24, 96, 100} {
				c := partition.Change{From: side(t, pair[0], n, "raw"), To: side(t, pair[1], m, "raw")}
				want := c.Expected()
				moved, total := 0, 0
				source := make([]int, m) // old partition + 1 for each new one; -1 if its keys come from several
				for h := uint64(0); h < 1<<32; h += step {
					d := partition.Digest{Lo: h}
					switch c.From.Client.HashBits() {
					case 31:
						d.Lo = h >> 1
					case 128:
						d = partition.Digest{Hi: h << 32}
					}
					from, to := c.From.Client.Reduce(d, n), c.To.Client.Reduce(d, m)
					if total++; from != to {
						moved++
					}
					switch {
					case source[to] == 0:
						source[to] = 1 + from
					case source[to] != 1+from:
						source[to] = -1
					}
				}
				if got := float64(moved) / float64(total); !scalar.EqualWithinAbs(got, want, 0.004) {
					t.Errorf("%s/%d to %s/%d: %v moved, want %v", pair[0], n, pair[1], m, got, want)
				}
				clean := m%n == 0 && !slices.Contains(source, -1)
				if pair[0] == "flink" && n > 1 && m > 85 {
					continue // the number of key groups changes from 128 to 256; see CleanSplit
				}
				if c.CleanSplit() != clean {
					t.Errorf("%s/%d to %s/%d: clean split %v, want %v (fed by %v)",
						pair[0], n, pair[1], m, c.CleanSplit(), clean, source)
				}
			}
		}
	}
}

func encodedKeys(t *testing.T, keys int, key func(i int) string, e partition.KeyEncoding) *keytable.Table {
	t.Helper()
	var table keytable.Table
	var buf []byte
	for i := range keys {
		var err error
		if buf, err = e.AppendKey(buf[:0], key(i)); err != nil {
			t.Fatal(err)
		}
		if _, err := table.Add(buf, 1, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	return &table
}

// TestExpectedOfUnrelatedHashes checks that 1 − 1/max(N, M) holds for independent hashes and
// fails for correlated ones.
func TestExpectedOfUnrelatedHashes(t *testing.T) {
	const keys = 4000
	kinds := map[string]func(i int) string{
		"names": func(i int) string { return fmt.Sprintf("user-%d", i) },
		"ids":   func(i int) string { return fmt.Sprint(1000000 + i) },
		"hex":   func(i int) string { return fmt.Sprintf("%016x", uint64(i)*0x9e3779b97f4a7c15) },
	}
	tables := map[string]*keytable.Table{}
	for _, row := range []struct {
		from, to, fromEncoding, toEncoding string
		reason                             string // why Expected should return NaN
	}{
		{"librdkafka", "java", "raw", "raw", ""}, {"sarama", "java", "raw", "raw", ""}, {"librdkafka", "sarama", "raw", "raw", ""},
		{"kafkajs-legacy", "kafkajs", "raw", "raw", ""}, {"java", "spring-hashcode", "raw", "raw", ""}, {"librdkafka", "pulsar-go", "raw", "raw", ""},
		{"java", "java", "raw", "json", ""}, {"java", "java", "avro-string:1", "avro-string:2", ""}, {"kafkajs-legacy", "kafkajs-legacy", "raw", "avro-string:7", ""},
		{"java", "librdkafka", "raw", "avro-string:7", ""},
		{"sarama", "spring-hashcode", "raw", "raw", "fnv1a and javahash are correlated"}, {"pulsar-go", "sarama", "raw", "raw", "javahash-utf8 and fnv1a are correlated"},
		{"librdkafka", "librdkafka", "avro-string:1", "avro-string:2", "crc32 does not mix"}, {"sarama", "sarama", "avro-string:1", "avro-string:2", "fnv1a does not mix"},
		{"sarama", "sarama", "raw", "json", "fnv1a does not mix"},
	} {
		wrong := false
		// Keys are encoded once for all pairs, and hashed once for all counts.
		type hashed struct{ from, to *keytable.Digests }
		digests := map[string]hashed{}
		for kind, key := range kinds {
			hash := func(client, encoding string) *keytable.Digests {
				s := side(t, client, 2, encoding)
				if tables[kind+encoding] == nil {
					tables[kind+encoding] = encodedKeys(t, keys, key, s.Encoding)
				}
				return keytable.NewDigests(tables[kind+encoding], s.Client)
			}
			digests[kind] = hashed{hash(row.from, row.fromEncoding), hash(row.to, row.toEncoding)}
		}
		before, after := make([]partition.Placement, keys), make([]partition.Placement, keys)
		for _, counts := range [][2]int{{2, 2}, {6, 8}, {12, 12}, {16, 16}, {7, 12}, {64, 64}} {
			c := partition.Change{From: side(t, row.from, counts[0], row.fromEncoding), To: side(t, row.to, counts[1], row.toEncoding)}
			want := c.Expected()
			if math.IsNaN(want) != (row.reason != "") {
				t.Errorf("%v: expected %v", row, want)
			}
			naive := 1 - 1/float64(max(counts[0], counts[1]))
			// Six binomial standard deviations.
			tolerance := 6 * math.Sqrt(naive*(1-naive)/keys)
			for kind, d := range digests {
				d.from.Place(before, counts[0])
				d.to.Place(after, counts[1])
				moved := 0
				for i := range keys {
					if before[i] != after[i] {
						moved++
					}
				}
				off := !scalar.EqualWithinAbs(float64(moved)/keys, naive, tolerance)
				wrong = wrong || off
				if row.reason == "" && off {
					t.Errorf("%s/%d %s to %s/%d %s, %s: %v moved, want %v",
						row.from, counts[0], row.fromEncoding, row.to, counts[1], row.toEncoding, kind, float64(moved)/keys, want)
				}
			}
		}
		if row.reason != "" && !wrong {
			t.Errorf("%v: marked as correlated, but behaves as independent", row)
		}
	}
}

// TestUnmaskedExpectation checks the predictions for clients that differ only in sign handling.
func TestUnmaskedExpectation(t *testing.T) {
	for n, want := range map[int]float64{12: .5, 16: 0, 6: .5, 1: 0} {
		c := partition.Change{From: side(t, "java", n, "raw"), To: side(t, "unmasked-murmur2", n, "raw")}
		if got := c.Expected(); !scalar.EqualWithinAbs(got, want, 1e-12) {
			t.Errorf("at %d: %v moved, want %v", n, got, want)
		}
	}
	for n, stay := range map[int]float64{6: 4. / 6, 12: 7. / 12, 50: 26. / 50} {
		c := partition.Change{From: side(t, "sarama", n, "raw"), To: side(t, "sarama-reference", n, "raw")}
		if got := c.Expected(); !scalar.EqualWithinAbs(got, 1-stay, 1e-12) {
			t.Errorf("sarama at %d: %v moved, want %v", n, got, 1-stay)
		}
	}
}

func TestNoExpectation(t *testing.T) {
	for what, c := range map[string]partition.Change{
		"ignored keys":      {From: side(t, "kafka-go", 6, "raw"), To: side(t, "java", 6, "raw")},
		"equal hash codes":  {From: side(t, "flink", 6, "int32"), To: side(t, "flink", 6, "int64")},
		"correlated hashes": {From: side(t, "spring-hashcode", 6, "int32"), To: side(t, "spring-hashcode", 6, "int64")},
	} {
		if share := c.Expected(); !math.IsNaN(share) {
			t.Errorf("%s: %v moved, want NaN", what, share)
		}
	}
	if share := resize(t, "kinesis", 6, 6).Expected(); share != 0 {
		t.Errorf("%v moved without a change", share)
	}
}

func TestCleanSplitBetweenClients(t *testing.T) {
	for _, row := range []struct {
		from, to string
		n, m     int
		want     bool
	}{
		{"java", "java", 6, 18, true},
		{"java", "java", 12, 18, false},
		{"java", "java", 12, 6, false},
		{"kinesis", "kinesis", 4, 12, true},
		{"java", "kafkajs", 12, 12, true},
		{"java", "unmasked-murmur2", 8, 16, true},
		{"java", "unmasked-murmur2", 6, 12, false},
		{"java", "sarama", 6, 12, false},
		{"java", "kafka-go", 6, 12, false},
	} {
		c := partition.Change{From: side(t, row.from, row.n, "raw"), To: side(t, row.to, row.m, "raw")}
		if c.CleanSplit() != row.want {
			t.Errorf("%+v: got %v", row, !row.want)
		}
	}
}

// TestExpectedBounds checks that movement is symmetric and at least the optimum. For modulo
// reductions, it equals the optimum only if one count divides the other.
func TestExpectedBounds(t *testing.T) {
	clients := partition.Clients()
	testmode.Check(t, func(rt *rapid.T) {
		c := rapid.SampledFrom(clients).Draw(rt, "client")
		if c.IgnoresKey() {
			return
		}
		limit := 2000
		n, m := rapid.IntRange(1, limit).Draw(rt, "n"), rapid.IntRange(1, limit).Draw(rt, "m")
		change := partition.Change{
			From: partition.Topic{Client: c, Partitions: n},
			To:   partition.Topic{Client: c, Partitions: m},
		}
		back := partition.Change{From: change.To, To: change.From}
		moved := change.Expected()
		again := back.Expected()
		if !scalar.EqualWithinAbs(moved, again, 1e-12) {
			rt.Fatalf("%s: %d to %d moves %v, back %v", c.Name, n, m, moved, again)
		}
		// Flink's key groups divide unevenly, so they can move less than the optimum.
		if moved < change.Optimum()-0.13 || moved > 1 {
			rt.Fatalf("%s: %d to %d moves %v, optimum %v", c.Name, n, m, moved, change.Optimum())
		}
		if change.CleanSplit() && back.CleanSplit() && n != m {
			rt.Fatalf("%s: %d to %d and back are both clean", c.Name, n, m)
		}
		if c.Hash() == "murmur2" {
			if moved < change.Optimum()-1e-12 {
				rt.Fatalf("%s: %d to %d moves %v, less than the optimum %v", c.Name, n, m, moved, change.Optimum())
			}
			if multiple := max(n, m)%min(n, m) == 0; multiple != scalar.EqualWithinAbs(moved, change.Optimum(), 1e-12) {
				rt.Fatalf("%s: %d to %d: multiple %v, moved %v, optimum %v", c.Name, n, m, multiple, moved, change.Optimum())
			}
		}
	})
}
