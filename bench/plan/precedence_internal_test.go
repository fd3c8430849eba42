package plan

import (
	"testing"

	"gotest.tools/v3/assert"
)

// The load is even, and a thread processes 100/s.
func TestConsumersComeFirst(t *testing.T) {
	for name, c := range map[string]struct {
		d    Demand
		want string
	}{
		"a small group just above the limit stays": {Demand{PeakRate: 85, Partitions: 12, Consumers: 1}, "12 / 1 × 1"},
		"but not beyond 5 points":                  {Demand{PeakRate: 86, Partitions: 12, Consumers: 1}, "12 / 2 × 1"},
		"a large group grows sooner":               {Demand{PeakRate: 840, Partitions: 60, Consumers: 10}, "60 / 12 × 1"},
		"four times the group, and a spare":        {Demand{PeakRate: 900, Partitions: 12, Consumers: 3}, "12 / 13 × 1"},
		"threads against a far larger group":       {Demand{PeakRate: 900, Partitions: 12, Consumers: 2}, "12 / 2 × 10"},
		"threads within the user's maximum":        {Demand{PeakRate: 900, Partitions: 12, Consumers: 3, MaxConsumers: 6}, "12 / 3 × 5"},
		"consumers have today's threads":           {Demand{PeakRate: 1100, Partitions: 12, Consumers: 3, Threads: 2}, "12 / 12 × 2"},
		"a full group just above the limit stays":  {Demand{PeakRate: 8160, Partitions: 96}, "96 / 96 × 1"},
		"a half group grows to that":               {Demand{PeakRate: 8160, Partitions: 96, Consumers: 48, MaxThreads: 1}, "96 / 97 × 1"},
		"a group can ask for threads":              {Demand{PeakRate: 8160, Partitions: 96, Choice: Threads}, "96 / 96 × 2"},
		"a recovery target comes first":            {Demand{PeakRate: 8160, Partitions: 96, OutageSeconds: 1, DrainSeconds: 4}, "96 / 96 × 2"},
		"a full group beyond 5 points":             {Demand{PeakRate: 8200, Partitions: 96}, "96 / 96 × 2"},
		"a proposed count gets consumers":          {Demand{PeakRate: 1100, Partitions: 12, To: 24}, "24 / 24 × 1"},
		"unless they are above the limit":          {Demand{PeakRate: 1400, Partitions: 12, To: 16}, "16 / 12 × 3"},
		"or are a far larger group":                {Demand{PeakRate: 1100, Partitions: 12, Consumers: 2, To: 24}, "24 / 2 × 12"},
		"partitions are the way without threads":   {Demand{PeakRate: 1100, Partitions: 12, Choice: Partitions}, "36 / 18 × 1"},
	} {
		c.d.PerThread = true
		p := evenLoad(t, c.d)
		got := sizeOf(p.cheapestOf(t.Context(), p.allowed()))
		assert.Check(t, got == c.want, "%s: %s", name, got)
	}
}

func TestWhatComesBeforeOverflow(t *testing.T) {
	calm := []float64{1.1, 1.3, 0.7, 0.9, 0.5}
	d := Demand{ConsumerRate: 10, Partitions: 4, Consumers: 2}
	stable := plannerOf(t, d, singly(byMinute(t, calm, calm, calm, calm, calm, calm)))
	changing := plannerOf(t, d, singly(byMinute(t, calm, calm, append(calm, 6.1), calm, calm, calm)))
	for i, c := range []struct {
		p        *planner
		rival    candidate
		overflow allocation
		want     bool
	}{
		{stable, candidate{choice: Consumers, risk: 0.1}, keyHash(4), true},
		{stable, candidate{choice: Consumers, risk: 0.11}, keyHash(4), false},
		{stable, candidate{choice: Consumers, utilisation: 0.81}, keyHash(4), false},
		{stable, candidate{choice: Today, written: 0.86}, keyHash(4), false},
		{changing, candidate{choice: Consumers}, keyHash(4), false},
		{changing, candidate{choice: Today}, keyHash(4), false},
		{changing, candidate{choice: Today}, keyHash(8), true},
		{changing, candidate{choice: Today}, setup(4, 2, 2), true},
	} {
		overflow := &candidate{choice: Overflow, allocation: c.overflow}
		assert.Check(t, c.p.givesWay(overflow, []*candidate{&c.rival}) == c.want, "case %d", i)
	}
}

func TestHashingComesBeforeWhatATeamMayNotHave(t *testing.T) {
	p := generatedKeys(t, Demand{PeakRate: 100, Partitions: 12}, 4)
	listed := setup(12, 2, 1, route{0, []int{1}})
	for i, c := range []struct {
		a     allocation
		rival candidate
		want  bool
	}{
		{listed, candidate{allocation: withGroup(12, 6), utilisation: 0.8}, true},
		{listed, candidate{allocation: withGroup(12, 6), utilisation: 0.81}, false},
		{listed, candidate{allocation: withGroup(12, 7)}, false},
		{listed, candidate{allocation: withGroup(24, 6)}, false},
		{setup(24, 2, 1, listed.table...), candidate{allocation: withGroup(24, 6)}, true},
		{listed, candidate{choice: NoKey}, false},
		{listed, candidate{choice: Overflow}, false},
		{keyHash(12), candidate{foreseen: true}, true},
	} {
		assert.Check(t, p.givesWay(&candidate{allocation: c.a}, []*candidate{&c.rival}) == c.want, "case %d", i)
	}
}

func TestPlainConsumersComeBeforeThreadsOnANewCount(t *testing.T) {
	for i, c := range []struct {
		today          int
		a              allocation
		needsNoThreads bool
		want           bool
	}{
		{0, setup(12, 2, 4), false, false},
		{0, setup(12, 2, 4), true, true},
		{0, keyHash(12), true, false},
		{12, setup(24, 2, 4), true, true},
		{12, setup(12, 2, 4), true, false}, // Threads are still better than a repartition.
	} {
		p := generatedKeys(t, Demand{PeakRate: 100, Partitions: c.today}, 4)
		rivals := []*candidate{{needsNoThreads: c.needsNoThreads}}
		assert.Check(t, p.givesWay(&candidate{choice: Threads, allocation: c.a}, rivals) == c.want, "case %d", i)
	}
}
