package lag_test

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
)

// Each partition gets 10 records per second, which the threads finish at once, except for the one that waits.
func TestReportedWaits(t *testing.T) {
	start := time.Unix(1_800_000_000, 0)
	for name, c := range map[string]struct {
		waiting, watched, age int // partitions; seconds; seconds before the watch
		outage, noMembers     bool
		want                  []lag.Kind
		lag                   int64
	}{
		"one record":        {waiting: 1, watched: 30, age: 3600, want: []lag.Kind{lag.StuckPartition}, lag: 1},
		"one sample":        {waiting: 1, age: 3600, want: []lag.Kind{lag.StuckPartition}, lag: 1},
		"just begun":        {waiting: 1, age: 5, want: []lag.Kind{lag.CannotTell}, lag: 1},
		"a clock ahead":     {waiting: 1, watched: 30, age: -3600, want: []lag.Kind{lag.StuckPartition}, lag: 1},
		"one in each":       {waiting: 3, watched: 30, want: []lag.Kind{lag.StuckPartition}, lag: 3},
		"an outage":         {waiting: 3, watched: 30, outage: true, want: []lag.Kind{lag.GroupStopped}, lag: 903},
		"the group is down": {waiting: 1, age: 3600, noMembers: true, want: []lag.Kind{lag.NoMembers, lag.StuckPartition}, lag: 1},
	} {
		t.Run(name, func(t *testing.T) {
			h := &lag.History{Name: "g", Period: 30 * time.Second, Partitions: partitions(3, 1)}
			for second := range int64(c.watched + 1) {
				end := 228 + 10*second
				s := lag.Sample{
					Time: start.Add(time.Duration(second) * time.Second), End: []int64{end, end, end},
					Committed: []int64{end, end, end}, Finished: map[int]int64{}, Waits: map[int]lag.Wait{},
				}
				if !c.noMembers {
					s.Members = []lag.Assignment{{ID: "m", Partitions: []int{0, 1, 2}}}
				}
				for p := range c.waiting {
					s.Committed[p] = 17
					s.Finished[p] = map[bool]int64{false: end - 18, true: 210}[c.outage]
					s.Waits[p] = lag.Wait{Offset: 17, Since: start.Add(-time.Duration(c.age) * time.Second)}
				}
				h.Add(s)
			}
			g := h.Diagnose()
			assert.DeepEqual(t, kinds(g), c.want)
			assert.Equal(t, g.Lag, c.lag)
			assert.Equal(t, h.Settled(), c.watched > 0)
			if c.watched > 0 && !c.outage {
				assert.Equal(t, g.Rate, 30.0)
			}
			summary := strings.Join(g.Summary(), " ")
			assert.Assert(t, strings.Contains(summary, "a/0/17") && strings.Contains(summary, "archive --settled"), summary)
			checkScreen(t, g)
		})
	}
}

// At every commit, another record is in its first retry.
func TestShortWaitsAreNoFault(t *testing.T) {
	h := &lag.History{Name: "g", Period: 30 * time.Second, Partitions: partitions(1, 1)}
	for second := range int64(31) {
		now, offset := time.Unix(1_800_000_000+second, 0), 100*second
		h.Add(lag.Sample{
			Time: now, Members: []lag.Assignment{{ID: "m", Partitions: []int{0}}},
			Committed: []int64{offset}, End: []int64{offset + 50},
			Finished: map[int]int64{0: 49}, Waits: map[int]lag.Wait{0: {Offset: offset, Since: now.Add(-time.Second)}},
		})
	}
	assert.Equal(t, h.Diagnose().Status, lag.KeepsUp)
}

// The member processes 20/s on each of two partitions, which receive 30/s each. Half of that work is no capacity.
func TestAMemberWithAWaitShowsNoCapacity(t *testing.T) {
	start := time.Unix(1_800_000_000, 0)
	h := &lag.History{Name: "g", Period: 30 * time.Second, Partitions: partitions(2, 1)}
	for second := range int64(61) {
		done, end := 20*second, 1000+30*second
		h.Add(lag.Sample{
			Time: start.Add(time.Duration(second) * time.Second), Members: []lag.Assignment{{ID: "m", Partitions: []int{0, 1}}},
			Committed: []int64{0, done}, End: []int64{end, end},
			Finished: map[int]int64{0: done}, Waits: map[int]lag.Wait{0: {Since: start}},
		})
	}
	g := h.Diagnose()
	assert.DeepEqual(t, kinds(g), []lag.Kind{lag.StuckPartition})
	assert.Equal(t, g.ConsumerRate, 0.0)
	assert.Assert(t, strings.Contains(g.Figures(), "grows by 20 records/s"), g.Figures())
}
