package assignor

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/testsupport/grouptest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// TestSamplesHoldRealGroups starts groups of franz-go clients, and compares their busiest consumers with those of the
// samples. The loads are those of example:airports, as they are and shuffled, as other keys would place them.
func TestSamplesHoldRealGroups(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	airports := map[int][]int{}
	for line := range strings.Lines(string(golden.Get(t, "airports.jsonl"))) {
		var load []int
		assert.NilError(t, json.Unmarshal([]byte(line), &load))
		airports[len(load)] = load
	}
	random := rand.New(rand.NewPCG(1, 1))
	var asTheyAre, all score
	byStart := map[string]*score{}
	for _, sizes := range [][2]Size{
		{{24, 3}, {24, 5}}, {{32, 2}, {32, 12}}, {{48, 2}, {48, 9}}, {{48, 6}, {48, 16}}, {{24, 4}, {48, 8}}, {{48, 6}, {96, 14}},
		{{32, 10}, {32, 6}},
	} {
		for _, today := range []Size{{}, sizes[0]} {
			planned := sizes[1]
			samples := make([][]int, Samples)
			for i := range samples {
				samples[i] = Rule{CooperativeSticky, franzGo}.Sample(today, planned, i)
			}
			for _, gap := range []time.Duration{0, 20 * time.Millisecond, 150 * time.Millisecond} {
				start := fmt.Sprintf("resized %t, up to %v between members", today != Size{}, gap)
				if byStart[start] == nil {
					byStart[start] = new(score)
				}
				groups := grouptest.Owners(t, 10, grouptest.Start{Today: grouptest.Size(today), Planned: grouptest.Size(planned), Gap: gap})
				load := slices.Clone(airports[planned.Partitions])
				asTheyAre.add(load, samples, groups)
				for range 50 {
					all.add(load, samples, groups)
					byStart[start].add(load, samples, groups)
					shuffle(load, random)
				}
			}
		}
	}
	for start, s := range byStart {
		t.Logf("%s: %v", start, s)
	}
	t.Logf("unshuffled: %v; all: %v", asTheyAre, all)
	assert.Check(t, all.within*100 >= 70*all.groups && all.overloaded*100 <= 3*all.groups, "%v", all)
}

// A score counts real groups. They are overloaded above the lowest capacity that overloads at most 2% of the samples.
type score struct{ groups, within, overloaded int }

func (s score) String() string {
	return fmt.Sprintf("of %d, %.1f%% within the 5th to 95th percentile and %.1f%% overloaded", s.groups,
		100*float64(s.within)/float64(s.groups), 100*float64(s.overloaded)/float64(s.groups))
}

func (s *score) add(load []int, samples, groups [][]int) {
	busiest := func(owners []int) int {
		sums := make([]int, len(load))
		for p, m := range owners {
			sums[m] += load[p]
		}
		return slices.Max(sums)
	}
	var sampled []int
	for _, owners := range samples {
		sampled = append(sampled, busiest(owners))
	}
	slices.Sort(sampled)
	percentile := func(p int) int { return sampled[p*Samples/100-1] }
	for _, owners := range groups {
		s.groups++
		if b := busiest(owners); b > percentile(98) {
			s.overloaded++
		} else if b >= percentile(5) && b <= percentile(95) {
			s.within++
		}
	}
}
