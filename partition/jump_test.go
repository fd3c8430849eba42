package partition

import (
	"math"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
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

// manyHashes is the number of evenly spaced hashes used to sample the 32-bit range.
const manyHashes = 200_000

// forEachHash calls use with the old and new partition of evenly spaced hashes.
func forEachHash(c Change, hashes uint64, use func(from, to int)) {
	for i := range hashes {
		h := uint32(i * (1 << 32) / hashes)
		use(c.From.Client.reduction.Reduce32(h, int32(c.From.Partitions)),
			c.To.Client.reduction.Reduce32(h, int32(c.To.Partitions)))
	}
}

func changeOf(from *Client, n int, to *Client, m int) Change {
	return Change{
		From: Topic{Client: from, Partitions: n},
		To:   Topic{Client: to, Partitions: m},
	}
}

// TestMovement compares the fraction of moved keys with reference values.
func TestMovement(t *testing.T) {
	const tolerance = 0.003 // three standard deviations of a share of 200,000 keys
	for _, row := range []struct {
		n, m    int
		optimum float64
		modulo  float64
	}{
		{6, 7, .1429, .858}, {6, 12, .5, .498}, {10, 11, .0909, .908}, {100, 101, .0099, .990},
	} {
		for _, want := range []struct {
			client string
			moved  float64
		}{
			{"java", row.modulo}, {"jump", row.optimum},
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
			if !scalar.EqualWithinAbs(got, want.moved, tolerance) {
				t.Errorf("%s, %d to %d: %.4f moved, want %.4f", want.client, row.n, row.m, got, want.moved)
			}
			if !scalar.EqualWithinAbs(change.Optimum(), row.optimum, 5e-5) {
				t.Errorf("%d to %d: optimum %v, want %v", row.n, row.m, change.Optimum(), row.optimum)
			}
		}
	}
}

// TestMonotone checks that no key moves between two partitions that survive a resize.
func TestMonotone(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		c := Jump()
		n, m := rapid.IntRange(1, 60).Draw(t, "from"), rapid.IntRange(1, 60).Draw(t, "to")
		for _, h := range rapid.SliceOfN(rapid.Uint32(), 50, 50).Draw(t, "hashes") {
			from, to := c.reduction.Reduce32(h, int32(n)), c.reduction.Reduce32(h, int32(m))
			if from < 0 || from >= n || to < 0 || to >= m {
				t.Fatalf("hash %08x: partitions %d of %d and %d of %d", h, from, n, to, m)
			}
			if from != to && min(from, to) < min(n, m) && max(from, to) < min(n, m) {
				t.Fatalf("hash %08x: moves from %d to %d when %d partitions become %d", h, from, to, n, m)
			}
		}
	})
}

// TestShares compares observed and predicted partition shares with a chi-squared test (α below
// about 1e-6).
func TestShares(t *testing.T) {
	counts := []int{1, 2, 6, 12, 100}
	if testmode.Quick() {
		counts = []int{12}
	}
	for _, c := range []*Client{Jump(), client(t, "java")} {
		for _, n := range counts {
			got := make([]float64, n)
			forEachHash(changeOf(c, n, c, n), manyHashes, func(p, _ int) { got[p]++ })
			want := slices.Repeat([]float64{1 / float64(n)}, n)
			x2 := 0.0
			for p, share := range want {
				x2 += (got[p] - manyHashes*share) * (got[p] - manyHashes*share) / math.Max(manyHashes*share, 1)
			}
			df := float64(n - 1)
			if bound := df + 7*math.Sqrt(2*df) + 20; x2 > bound {
				t.Errorf("%s, %d partitions: chi-square %.1f, want up to %.1f", c.Name, n, x2, bound)
			}
		}
	}
}

// TestExpectedOfJump compares predicted and observed movement for every pair of
// mappings.
func TestExpectedOfJump(t *testing.T) {
	const hashes = 10_000 // gives a standard deviation of at most 0.005
	all := []*Client{Jump(), client(t, "java")}
	for _, from := range all {
		for _, to := range all {
			for _, count := range [][2]int{{1, 5}, {6, 6}, {6, 12}, {24, 10}, {100, 101}} {
				change := changeOf(from, count[0], to, count[1])
				want := change.Expected()
				if math.IsNaN(want) {
					t.Fatalf("%s to %s: no formula", from.Name, to.Name)
				}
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
				if got := float64(moved) / hashes; !scalar.EqualWithinAbs(got, want, 0.02) {
					t.Errorf("%s/%d to %s/%d: %.4f moved, want %.4f", from.Name, count[0], to.Name, count[1], got, want)
				}
				if clean := count[1]%count[0] == 0 && !slices.Contains(source, -1); change.CleanSplit() != clean {
					t.Errorf("%s/%d to %s/%d: clean split %v, want %v",
						from.Name, count[0], to.Name, count[1], change.CleanSplit(), clean)
				}
			}
		}
	}
}

func TestLookupJump(t *testing.T) {
	c := client(t, "jump")
	if c != Jump() || slices.Contains(Clients(), c) {
		t.Error("Lookup must know jump, and Clients must omit it")
	}
	// These partitions come from an independent implementation.
	for key, want := range map[string][2]Placement{
		"user-1042": {2, 2}, "user-8831": {3, 3}, "user-2207": {2, 7}, "user-77519": {3, 3},
	} {
		if got := [2]Placement{c.Place([]byte(key), 6), c.Place([]byte(key), 12)}; got != want {
			t.Errorf("%s on 6 and 12 partitions: got %v, want %v", key, got, want)
		}
	}
	if _, err := Lookup("jmup"); err == nil || !strings.Contains(err.Error(), "did you mean jump") {
		t.Errorf("got error %v, want a suggestion", err)
	}
}

// FuzzLookup checks that Lookup never panics, canonical names round-trip and placements are in
// range.
func FuzzLookup(f *testing.F) {
	for _, name := range []string{"java", "jump", "jump:3", "jmup", "", "JAVA"} {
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
		if err := c.Allows(2); err == nil && c.hash.Bits == 32 {
			if p := c.Place([]byte("user-1"), 2); p.Decided() && p > 1 {
				t.Fatalf("%s puts a key in partition %v of 2", c.Name, p)
			}
		}
	})
}
