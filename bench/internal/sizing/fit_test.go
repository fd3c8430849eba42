package sizing

import (
	"fmt"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/traffic"
)

// A key has its home, and its rate in each window.
type key struct {
	home  int
	rates []float64
}

func steady(home int, rate float64) key { return key{home, []float64{rate}} }

// A topic has its keys, largest first, on top of the same small keys in every window.
type topic struct {
	small   []float64 // by partition
	keys    []key
	owners  []int // nil for a consumer on each partition
	threads int

	bursty, reliable bool // of every key
}

func (c topic) peaks() *traffic.Peaks {
	p := &traffic.Peaks{Hashed: func(int) (byWindow [][]float64) {
		for w := range c.keys[0].rates {
			rates := slices.Clone(c.small)
			for _, k := range c.keys {
				rates[k.home] += k.rates[w]
			}
			byWindow = append(byWindow, rates)
		}
		return byWindow
	}}
	for i, k := range c.keys {
		p.Keys = append(p.Keys, traffic.Peak{
			Key: fmt.Append(nil, "key-", i), Rate: slices.Max(k.rates), Rates: k.rates, Bursty: c.bursty, Reliable: c.reliable,
		})
	}
	for _, rates := range p.Hashed(len(c.small)) {
		p.Total = max(p.Total, floats.Sum(rates))
	}
	return p
}

func (c topic) fit() *Fit {
	owners := c.owners
	for p := 0; c.owners == nil && p < len(c.small); p++ {
		owners = append(owners, p)
	}
	return NewFit(c.peaks(), func(rank int) int { return c.keys[rank].home }, owners, c.threads)
}

func TestFirstTargetLoad(t *testing.T) {
	// The third consumer has no partition, so the mean of the other two is 50 for each of their threads.
	fit := topic{small: []float64{50, 50, 50}, keys: []key{steady(0, 50)}, owners: []int{0, 0, 3}, threads: 2}.fit()
	assert.Equal(t, fmt.Sprintf("%.0f %.0f %.0f", fit.mean(), firstTargetLoad(80, 50), firstTargetLoad(40, 50)), "50 72 55")
	busy := fmt.Sprintf("%.0f %.0f %.0f", firstTargetLoad(80, 70), firstTargetLoad(80, 75), firstTargetLoad(80, 80))
	assert.Equal(t, busy, "77 80 88")
}

func TestSalt(t *testing.T) {
	const limit = 80 // The target load is 72.
	for name, c := range map[string]struct {
		topic
		want string // the rank of each listed key, and its partitions
	}{
		"hashing reaches the target load": {topic{small: []float64{20, 20, 20}, keys: []key{steady(0, 50)}}, "[]"},
		"the smaller of two keys moves, and keeps its order": {
			topic{small: []float64{20, 30, 25}, keys: []key{steady(0, 50), steady(0, 40)}}, "[{1 [2]}]",
		},
		// Two parts would give 20+50, three 30+33, and four 60+25.
		"a split key avoids the busy partition": {
			topic{small: []float64{20, 60, 10, 30}, keys: []key{steady(1, 100)}}, "[{0 [0 2 3]}]",
		},
		"a key that fits stays, and the split key goes around it": {
			topic{small: []float64{10, 10, 10, 10}, keys: []key{steady(0, 120), steady(1, 60)}}, "[{0 [0 2 3]}]",
		},
		"whole keys make room for a key that needs every partition": {
			topic{small: []float64{0, 0}, keys: []key{steady(0, 80), steady(1, 25), steady(1, 20)}}, "[{0 [0 1]} {2 [0]}]",
		},
		"a key is split if it fits on no partition": {
			topic{small: []float64{30, 30, 30}, keys: []key{steady(0, 60)}}, "[{0 [0 1 2]}]",
		},
		"a key leaves its consumer, for the emptier partition of another": {
			topic{small: []float64{0, 40, 20, 5}, keys: []key{steady(0, 40)}, owners: []int{0, 0, 1, 1}}, "[{0 [3]}]",
		},
		"the less loaded consumer takes two parts": {
			topic{small: []float64{20, 20, 0, 5}, keys: []key{steady(0, 90)}, owners: []int{0, 0, 1, 1}}, "[{0 [0 2 3]}]",
		},
		"a key that is small beside its consumer can be too large for a thread": {
			topic{small: []float64{900, 900, 900}, keys: []key{steady(0, 80)}, threads: 16}, "[{0 [0 1 2]}]",
		},
		"keys that are hot at different times share a partition": {
			topic{small: []float64{10, 10}, keys: []key{{0, []float64{60, 0}}, {0, []float64{0, 60}}}}, "[]",
		},
		// The small keys of partition 0 are at 100. Splitting the second key too would not lower that.
		"a target load out of reach splits no key in vain": {
			topic{small: []float64{100, 10, 10}, keys: []key{steady(0, 120), steady(1, 15)}}, "[{0 [1 2]}]",
		},
		"one consumer": {topic{small: []float64{9, 9}, keys: []key{steady(0, 200)}, owners: []int{0, 0}}, "[]"},
	} {
		assert.Check(t, fmt.Sprint(c.fit().Salt(limit)) == c.want, "%s: got %v, want %s", name, c.fit().Salt(limit), c.want)
	}
}

func TestBoundsOnTheKeysOfATable(t *testing.T) {
	fit := topic{small: []float64{50, 10, 40}, keys: []key{steady(0, 5)}}.fit()
	fit.AtLeast = 1
	assert.Equal(t, fmt.Sprint(fit.Salt(200), fit.Isolate(200)), "[{0 [1 2]}] [{0 [0]}]")
	fit = topic{small: make([]float64, 4), keys: []key{steady(0, 100), steady(1, 90)}}.fit()
	fit.AtMost = 1
	assert.Equal(t, fmt.Sprint(fit.Salt(80)), "[{0 [0 2 3]}]")
}

func TestPin(t *testing.T) {
	for name, c := range map[string]struct {
		topic
		want string
	}{
		"the smallest neighbour that reaches the target load moves": {
			topic{small: []float64{15, 0}, keys: []key{steady(0, 45), steady(0, 9), steady(0, 7), steady(0, 2)}}, "[{0 [0]} {2 [1]}]",
		},
		"the largest key moves if its neighbours cannot": {topic{small: []float64{40, 10}, keys: []key{steady(0, 60)}}, "[{0 [1]}]"},
		"a burst takes the quietest consumer, and its emptier partition": {
			topic{small: []float64{0, 50, 20, 10}, keys: []key{steady(0, 10)}, owners: []int{0, 0, 1, 1}, bursty: true}, "[{0 [3]}]",
		},
		"keys that are hot at different times share a partition": {
			topic{small: []float64{10, 15}, keys: []key{{0, []float64{60, 0}}, {0, []float64{0, 60}}}}, "[{0 [0]} {1 [0]}]",
		},
		// The first partition has 78, and then 74 and 71.
		"small keys leave the busiest consumer until it reaches the target load": {
			topic{small: []float64{9, 30, 32}, keys: []key{steady(0, 60), steady(0, 4), steady(0, 3), steady(0, 2)}},
			"[{0 [0]} {1 [1]} {2 [2]}]",
		},
		"no key moves for next to nothing": {topic{small: []float64{9, 30}, keys: []key{steady(0, 90), steady(0, 0.1)}}, "[{0 [0]}]"},
	} {
		got := fmt.Sprint(c.fit().Pin(80))
		assert.Check(t, got == c.want, "%s: got %s, want %s", name, got, c.want)
	}
}

// No table reaches the target load of 72. Hashing has 80.5, which is within 2% of the best, but above the limit.
func TestFurtherTargetLoadReachesTheLimit(t *testing.T) {
	fit := topic{small: []float64{1, 79, 20}, keys: []key{steady(0, 79.5)}}.fit()
	assert.Equal(t, fmt.Sprint(fit.Isolate(80.5), fit.Isolate(80)), "[] [{0 [0]}]")
}

func TestTableIsCheckedAgainstAllWindows(t *testing.T) {
	// Each key has its peak alone, but both have 50 in a window that the peaks lack.
	fit := topic{small: []float64{10, 10}, keys: []key{{0, []float64{60, 0}}, {0, []float64{0, 60}}}}.fit()
	for want, busiest := range map[string][]float64{"[{1 [1]}]": {110, 70}, "[]": {110, 120, 120, 120, 120, 120, 120}} {
		fit.peaks.Worst = func(map[int][]int, bool, []int, []bool) traffic.WorstWindow {
			w := traffic.WorstWindow{Busiest: busiest[0], Hashed: []float64{110, 10}, Keys: []float64{50, 50}, KeyPeaks: []float64{60, 60}}
			busiest = busiest[1:]
			return w
		}
		assert.Equal(t, fmt.Sprint(fit.Salt(80)), want)
		assert.Equal(t, len(busiest), 0)
	}
}

func TestSpreadMovesNoOtherKey(t *testing.T) {
	c := topic{small: []float64{20, 10, 30, 15}, keys: []key{steady(1, 200), steady(0, 30)}}
	for salts, want := range map[int]string{0: "[[0 3]]", 1: "[[3]]", 3: "[[0 2 3]]", 9: "[[0 1 2 3]]"} {
		assert.Equal(t, fmt.Sprint(c.fit().Spread(c.peaks().Keys[1:], []int{0}, salts)), want, "%d salts", salts)
	}
}

func TestIsolate(t *testing.T) {
	const limit = 80 // The target load is 72.
	even, pairs := slices.Repeat([]float64{30}, 8), []int{0, 0, 1, 1, 2, 2, 3, 3}
	for name, c := range map[string]struct {
		topic
		inPlace, separate int
	}{
		"hashing reaches the target load": {topic{small: even, keys: []key{steady(0, 40)}}, 0, 0},
		"one key reaches the target load": {topic{small: even, keys: []key{steady(0, 60), steady(1, 30)}}, 1, 1},
		"the neighbours need room":        {topic{small: even, keys: []key{steady(0, 60), steady(1, 40)}}, 2, 1},
		"the next key delays too":         {topic{small: even, keys: []key{steady(0, 150), steady(1, 60)}}, 2, 2},
		"a flood":                         {topic{small: even, keys: []key{steady(0, 2000)}}, 1, 1},
		"a flood hides no bot":            {topic{small: even, keys: []key{steady(0, 9000), steady(1, 70)}}, 2, 2},
		"a key exceeds its thread":        {topic{small: even, keys: []key{steady(0, 150), steady(1, 75)}, threads: 8}, 1, 1},
		"a bot shares its consumer":       {topic{small: even, keys: []key{steady(0, 2000), steady(1, 10)}, owners: pairs}, 1, 1},
		"even traffic":                    {topic{small: even, keys: []key{steady(0, 1), steady(1, 1)}}, 0, 0},
		"only a separate topic exceeds half of the partitions": {
			topic{small: even, keys: []key{steady(0, 104), steady(1, 103), steady(2, 102), steady(3, 101), steady(4, 100), steady(5, 70)}}, 4, 5,
		},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, len(c.fit().Isolate(limit)), c.inPlace)
			assert.Equal(t, c.fit().Separate(limit), c.separate)
		})
	}
}

// Isolating the second key would lower the peak from 145 to 113, but overload all six remaining partitions.
func TestIsolationDoesNotSpreadAnOverload(t *testing.T) {
	fit := topic{small: slices.Repeat([]float64{85}, 8), keys: []key{steady(0, 2000), steady(1, 48)}}.fit()
	assert.Equal(t, len(fit.Isolate(80)), 2)
	fit.Capacity = 100
	assert.Equal(t, len(fit.Isolate(80)), 1)
}
