package lag_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/reports/document"
)

var oneMember = []lag.Assignment{{ID: "a", Partitions: []int{0}}}

// A member processes 100/s of 140/s. At second 12, the log loses all that is below offset 20,200.
func TestDeletedRecords(t *testing.T) {
	watch := func(afterwards func(second int64) int64) *lag.Group {
		return history(func(second int64) lag.Sample {
			s := lag.Sample{Members: oneMember, Start: []int64{0}, Committed: []int64{second / 2 * 200}, End: []int64{30_000 + 140*second}}
			if second >= 12 {
				s.Start[0] = 20_200
			}
			if second >= 14 {
				s.Committed[0] = afterwards(second / 2 * 2)
			}
			return s
		}).Diagnose()
	}
	earliest := watch(func(second int64) int64 { return 20_200 + 100*(second-12) })
	assert.DeepEqual(t, kinds(earliest), []lag.Kind{lag.RecordsLost, lag.TooFewConsumers})
	assert.Check(t, earliest.Causes[0].Deleted == 19_000 && earliest.Causes[0].Skipped == 0, earliest.Causes[0])
	assert.Equal(t, earliest.ConsumerRate, 100.0) // The jump is no work.
	checkScreen(t, earliest)

	latest := watch(func(second int64) int64 { return 30_000 + 140*second })
	assert.DeepEqual(t, kinds(latest), []lag.Kind{lag.RecordsLost})
	assert.Check(t, latest.Status == lag.Behind && latest.Causes[0].Skipped == 30_000+140*14-20_200, latest.Causes[0])
	checkScreen(t, latest)
}

func TestDeletionThatLosesNothing(t *testing.T) {
	for name, sample := range map[string]func(second int64) lag.Sample{
		"Kafka Streams deletes what it has committed": func(second int64) lag.Sample {
			done := second / 5 * 1000
			return lag.Sample{Members: oneMember, Start: []int64{done}, Committed: []int64{done}, End: []int64{50_000 + 100*second}}
		},
		"a transaction marker expires": func(int64) lag.Sample {
			return lag.Sample{Start: []int64{901}, Committed: []int64{900}, End: []int64{901}}
		},
		"all records have expired from a partition without a commit": func(int64) lag.Sample {
			return lag.Sample{Members: oneMember, Start: []int64{900}, Committed: []int64{-1}, End: []int64{900}}
		},
	} {
		assert.Check(t, kinds(history(sample).Diagnose()) == nil, name)
	}
}

func TestTablesFurtherApartThanRetention(t *testing.T) {
	h := &lag.History{Saved: true, Partitions: partitions(1, 1), Samples: []lag.Sample{
		{Members: oneMember, Start: []int64{100_000}, Committed: []int64{199_900}, End: []int64{200_000}},
		{Members: oneMember, Start: []int64{460_000}, Committed: []int64{559_900}, End: []int64{560_000}},
	}}
	assert.Equal(t, h.Diagnose().Status, lag.KeepsUp)
}

// A member processes 100/s. The producer sends 1,170 records every 9 s, which is 130/s.
func TestProducerInBursts(t *testing.T) {
	for phase := range int64(9) {
		g := history(func(second int64) lag.Sample {
			return lag.Sample{Members: oneMember, Committed: []int64{second / 5 * 500}, End: []int64{9000 + (second+phase)/9*1170}}
		}).Diagnose()
		assert.Check(t, g.Status == lag.Behind && g.ArrivalRate > 110, "%s at %.0f/s", g.Status, g.ArrivalRate)
	}
}

func TestRecordsExpireWithoutMembers(t *testing.T) {
	g := history(func(int64) lag.Sample {
		return lag.Sample{Start: []int64{700}, Committed: []int64{200}, End: []int64{900}}
	}).Diagnose()
	assert.DeepEqual(t, kinds(g), []lag.Kind{lag.RecordsLost, lag.NoMembers})
	assert.Equal(t, g.Causes[0].Deleted, int64(500))
	checkScreen(t, g)
}

// The partition is empty by now, so there is no record on which its member could hang.
func TestExpiredPartitionIsNotStuck(t *testing.T) {
	g := history(func(second int64) lag.Sample {
		return lag.Sample{
			Members: members("a", "b"), Start: []int64{0, 9000}, Committed: []int64{second / 5 * 500, 200}, End: []int64{100 * second, 9000},
		}
	}).Diagnose()
	assert.Check(t, kinds(g)[0] == lag.RecordsLost && !slices.Contains(kinds(g), lag.StuckPartition), kinds(g))
}

// Nothing is committed. That is a fault only once it has lasted for longer than any usual commit interval.
func TestStandstillWithoutCommits(t *testing.T) {
	diagnose := func(members []lag.Assignment, minutes int64) *lag.Group {
		h := &lag.History{Period: 30 * time.Second, Partitions: partitions(2, 1), Standalone: members == nil}
		for second := range 60*minutes + 1 {
			end := 100 + 10*second
			h.Add(lag.Sample{Time: time.Unix(second, 0), Members: members, Committed: []int64{0, 0}, End: []int64{end, end}})
		}
		g := h.Diagnose()
		checkScreen(t, g)
		return g
	}
	assert.DeepEqual(t, kinds(diagnose(members("a", "b"), 9)), []lag.Kind{lag.CannotTell})
	assert.DeepEqual(t, kinds(diagnose(members("a", "b"), 10)), []lag.Kind{lag.GroupStopped})
	assert.DeepEqual(t, kinds(diagnose(nil, 9)), []lag.Kind{lag.CannotTell})
	assert.DeepEqual(t, kinds(diagnose(nil, 10)), []lag.Kind{lag.NoMembers})
}

// The abandoned groups lag by millions, and half of those lags grow. One running group has just begun to fall behind.
func TestIncidentAmongAbandonedGroups(t *testing.T) {
	var groups []*lag.Group
	add := func(name string, members []lag.Assignment, backlog, arrivals, rate int64) {
		h := history(func(second int64) lag.Sample {
			return lag.Sample{Members: members, Committed: []int64{second / 5 * 5 * rate}, End: []int64{backlog + arrivals*second}}
		})
		h.Name = name
		groups = append(groups, h.Diagnose())
	}
	for i := range int64(52) {
		add(fmt.Sprint("abandoned-", i), nil, 1e6*(i+1), i%2*100, 0)
	}
	add("healthy", oneMember, 0, 100, 100)
	add("recovering", oneMember, 1e5, 100, 200)
	add("just-crashed", nil, 3000, 100, 0)
	add("overloaded", oneMember, 2000, 140, 100)
	slices.SortStableFunc(groups, lag.WorstFirst)
	assert.DeepEqual(t, []string{groups[0].Name, groups[1].Name, groups[55].Name}, []string{"overloaded", "just-crashed", "healthy"})

	var screen strings.Builder
	assert.NilError(t, document.Encode(&screen, document.Text, screenOf(groups...)))
	for text, times := range map[string]int{"abandoned-": 2, "recovering": 1, "healthy": 1, "53 have no members": 1} {
		assert.Check(t, strings.Count(screen.String(), text) == times, "%q in\n%s", text, &screen)
	}
}

func TestPartitionWithoutLeader(t *testing.T) {
	// Partition 0 receives 100 records per second, and member b has only the partition without a leader.
	watch := func(speed int64) *lag.History {
		h := history(func(second int64) lag.Sample {
			return lag.Sample{
				Members: members("a", "b"), Committed: []int64{speed * second, -1}, Start: []int64{0, -1},
				End: []int64{100*second + 50*(100-speed), -1},
			}
		})
		h.Leaderless = map[int]int64{1: 700}
		return h
	}
	h := watch(100)
	g := h.Diagnose()
	assert.DeepEqual(t, kinds(g), []lag.Kind{lag.NoLeader})
	assert.Check(t, g.Status == lag.Unknown && g.Trend == lag.Unclear && g.LagIsPartial && !h.CaughtUp(), "%+v", g)
	assert.Check(t, g.Partitions[0].Leaderless && g.Partitions[0].Offset == 700, "%+v", g.Partitions[0])
	h.Samples = h.Samples[:31]
	assert.Check(t, h.Settled(), "more time than the period would not change the answer")
	checkScreen(t, g)

	g = watch(50).Diagnose()
	assert.Equal(t, g.Status, lag.Behind)
	assert.DeepEqual(t, kinds(g), []lag.Kind{lag.NoLeader, lag.CannotTell}) // No other partition shows that partition 0 is hot.
	checkScreen(t, g)
}
