package salting_test

import (
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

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
	const n, records = 40, 200_000
	keys := referenceKeys(t, 10_000)
	for _, z := range []float64{1, 2} {
		stream := reference(z)[:records]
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
		"d-choices: head key share 1 must be": func(h *salting.Heads) { h.Policy, h.Share = salting.DChoices, 1 },
		"w-choices: -1 counters":              func(h *salting.Heads) { h.Counters = -1 },
		"w-choices: got 1 rates for 2 keys":   func(h *salting.Heads) { h.Rates = []float64{1} },
		"w-choices: rate of key 1 is NaN":     func(h *salting.Heads) { h.Rates = []float64{1, math.NaN()} },
		"w-choices: share 1e-09 needs":        func(h *salting.Heads) { h.Share = 1e-9 },
		"HeadPolicy(9): unknown head policy":  func(h *salting.Heads) { h.Policy = 9 },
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
	rapid.Check(t, func(t *rapid.T) {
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
