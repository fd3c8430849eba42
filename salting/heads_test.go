package salting_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/murmur3"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// digit uses the key's jth digit as its jth candidate.
func digit(key []byte, j, _ int) int { return int(key[j] - '0') }

// The expected partitions were worked out by hand. Only key 0, with 70% of the records, exceeds
// the 20% threshold.
func TestHeadsByHand(t *testing.T) {
	keys := table(t, "0123", "1200", "3100")
	h := salting.Heads{
		Client: client(t, "java"), Unkeyed: javaUnkeyed, Share: .2, Rates: []float64{70, 15, 15},
		Policy: salting.WChoices,
	}.WithCandidates(digit)
	b := batch(0, 0, 1, 0, 0, 0, 2, 0, 0)
	b.Source = []int32{0, 0, 0, 0, 0, 1, 0, 0, 1}
	// Producer 0's loads, one digit per partition: 1000, 1100, 1110, 1111, 2111, 2112.
	// Producer 1 starts from zero.
	r := build(t, h.Builder(), keys, 4)
	if got, want := route(r, b), []int32{0, 1, 2, 3, 0, 0, 3, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if slots, available := salting.Parts(r, 0); len(slots) != 4 || available != 4 {
		t.Errorf("parts %v of %d, want 4 of 4", slots, available)
	}
}

// The busiest partition must have at least 1/d of the largest key's records. WChoices must balance
// the load almost exactly.
func TestHeadsLowerBound(t *testing.T) {
	const n, records = 40, 20_000
	keys := referenceKeys(t, 10_000)
	for _, z := range []float64{1, 2} {
		stream := referenceStream(z, records)
		first := 0
		for _, k := range stream {
			if k == 0 {
				first++
			}
		}
		for _, policy := range []salting.HeadPolicy{salting.WChoices, salting.DChoices} {
			builder := heads(policy, zipfRates(z)).Builder()
			slots, _ := salting.Parts(build(t, builder, keys, n), 0)
			slices.Sort(slots)
			d := len(slices.Compact(slots))
			excess := routeCounting(t, builder, keys, stream, n, nil) - records/n
			if floor := math.Max(0, float64(first)/float64(d)-records/n); float64(excess) < floor {
				t.Errorf("z=%v, %v: excess %d is below the lower bound %v", z, policy, excess, floor)
			}
			if policy == salting.WChoices && excess > 5 {
				t.Errorf("z=%v, %v: excess %d, want at most one record per producer", z, policy, excess)
			}
		}
	}
}

func TestHeadsErrors(t *testing.T) {
	good := salting.Heads{Client: client(t, "java"), Unkeyed: javaUnkeyed}
	for want, change := range map[string]func(h *salting.Heads){
		"d-choices: head key share 1 must be":       func(h *salting.Heads) { h.Policy, h.Share = salting.DChoices, 1 },
		"w-choices: -1 counters":                    func(h *salting.Heads) { h.Counters = -1 },
		"w-choices: got 1 rates for 2 keys":         func(h *salting.Heads) { h.Rates = []float64{1} },
		"w-choices: rate of key 1 is NaN":           func(h *salting.Heads) { h.Rates = []float64{1, math.NaN()} },
		"w-choices: share 1e-09 needs 10000000000 ": func(h *salting.Heads) { h.Share = 1e-9 },
		"HeadPolicy(9): unknown head policy":        func(h *salting.Heads) { h.Policy = 9 },
	} {
		h := good
		change(&h)
		if _, err := h.Builder()(table(t, "49", "01"), 3); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

// The tracker must match a full scan while random counts increase.
func TestMinTracker(t *testing.T) {
	testmode.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 9).Draw(t, "partitions")
		counts := make([]int64, n)
		for i := range counts {
			counts[i] = rapid.Int64Range(0, 6).Draw(t, "count")
		}
		lowest := salting.Lowest()
		for range 60 {
			got, want := lowest(counts), slices.Index(counts, slices.Min(counts))
			if int(got) != want {
				t.Fatalf("%d of %v, want %d", got, counts, want)
			}
			counts[got] += int64(rapid.IntRange(0, 1).Draw(t, "increment of the minimum"))
			counts[rapid.IntRange(0, n-1).Draw(t, "elsewhere")] += int64(rapid.IntRange(0, 3).Draw(t, "more"))
		}
	})
}

// The threshold is 20%, so a producer detects a head key from its fifth record. Key 1 stays below it.
func TestDetectedHeadsByHand(t *testing.T) {
	h := salting.Heads{Client: client(t, "java"), Unkeyed: javaUnkeyed, Share: .2}.WithCandidates(digit)
	r := build(t, h.Builder(), table(t, "00", "31"), 4)
	assert.Equal(t, fmt.Sprint(salting.Parts(r, 0)), "[0 0] 4")
	assert.Check(t, routers.SplitsKey(r, 0), "any key may become a head key")
	b := batch(0, 0, 0, 0, 0, 1, 0, 0)
	b.Source = repeat(1, b.Len())
	assert.DeepEqual(t, route(r, b), []int32{0, 0, 0, 0, 1, 3, 2, 1})
	assert.Equal(t, fmt.Sprint(salting.Parts(r, 0)), "[0 1 2 3] 4")
	assert.Equal(t, fmt.Sprint(salting.Parts(r, 1)), "[3 1] 4")
}

// One key has a quarter of the records on 10 partitions. With d candidates, B = 1 − 0.9^d must be at least
// 0.25 + 0.75·B², or a third. That fails for d = 3, where B is 0.27, and holds for d = 4, where B is 0.34.
func TestDChoicesByHand(t *testing.T) {
	java, keys := client(t, "java"), table(t, "a", "b", "c", "d", "e", "f", "user-1042")
	want := []int32{4} // Java puts user-1042 on partition 24 of 50.
	for _, seed := range []uint64{7, routers.Draw(7, 112, 0, 2), routers.Draw(7, 112, 0, 3)} {
		want = append(want, int32(murmur3.SeedSum64(seed, []byte("user-1042"))%10))
	}
	for _, rates := range [][]float64{{.1, .1, .1, .1, .1, .1, .2}, nil} {
		h := salting.Heads{Client: java, Unkeyed: javaUnkeyed, Policy: salting.DChoices, Share: .2, Rates: rates, Seed: 7}
		r := build(t, h.Builder(), keys, 10)
		route(r, batch(6, 6, 6, 6, 6, 6, 6, 6)) // Detection must recover from this start.
		route(r, batch(slices.Repeat([]int32{0, 1, 2, 3, 4, 5}, 4)...))
		route(r, batch(slices.Repeat([]int32{0, 1, 2, 6, 3, 4, 5, 6}, 10)...))
		got, _ := salting.Parts(r, 6)
		assert.DeepEqual(t, got, want)
	}
}

func TestHeadKeyWithOnePartitionIsNotSplit(t *testing.T) {
	keys := table(t, "0000", "0001", "0100", "0000a")
	h := salting.Heads{Client: client(t, "java"), Unkeyed: javaUnkeyed}.WithCandidates(digit)
	for _, h.Rates = range [][]float64{nil, {1}} {
		for _, n := range []int{1, 2} {
			assert.Equal(t, routers.SplitsKey(build(t, h.Builder(), table(t, "00"), n), 0), n > 1)
		}
	}
	// As in TestDChoicesByHand, a single head key has four candidates.
	h.Policy, h.Share = salting.DChoices, 0.25
	for head, want := range []bool{false, true, true} {
		h.Rates = []float64{100, 100, 100, 100}
		h.Rates[head]++
		r := build(t, h.Builder(), keys, 10)
		assert.Equal(t, routers.SplitsKey(r, head), want)
		assert.Check(t, !routers.SplitsKey(r, 3))
	}
}

// The routers store partitions in the smallest integer type that holds them.
func TestChoicesReachTheLastPartition(t *testing.T) {
	fromEnd := func(_ []byte, j, n int) int { return n - 1 - j }
	java := client(t, "java")
	for _, builder := range []routers.Builder{
		salting.TwoChoices{Client: java, Unkeyed: javaUnkeyed}.WithCandidates(fromEnd).Builder(),
		salting.Heads{Client: java, Unkeyed: javaUnkeyed, Share: .1}.WithCandidates(fromEnd).Builder(),
	} {
		for _, n := range []int32{128, 129, 32_768, 32_769} {
			assert.DeepEqual(t, route(build(t, builder, users(t, 1), int(n)), batch(0, 0)), []int32{n - 1, n - 2})
		}
	}
}
