package plan_test

import (
	"fmt"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/keytable"
)

// onPartitions returns ten keys for each partition, which together have the given rate.
func onPartitions(t *testing.T, rates ...int64) *keytable.Table {
	records := map[string]int64{}
	for p, rate := range rates {
		for i := range 10 {
			records[keyOn(t, fmt.Sprint("key-", i, "-"), p, len(rates))] = rate * 1e6
		}
	}
	return weighted(t, records)
}

// Range never puts the first and the last partition together. A sticky assignor can, and that consumer then gets 120%.
func TestStickyGroupMayNotDependOnLuck(t *testing.T) {
	keys := onPartitions(t, 600, 10, 10, 10, 10, 10, 10, 600)
	d := plan.Demand{PeakRate: 1260, ConsumerRate: 1000, Partitions: 8, Consumers: 4}
	ranged := advise(t, keys, d)
	assert.Check(t, ranged.Plans[0].Choice == plan.Today && ranged.Plans[0].Variation == plan.Variation{}, summary(ranged))

	for _, open := range []plan.Demand{{Assignor: assignor.CooperativeSticky}, {Assignor: assignor.Uniform}, {ConsumerClient: "franz-go"}} {
		d.Assignor, d.ConsumerClient = open.Assignor, open.ConsumerClient
		a := advise(t, keys, d)
		today, best := a.Find(plan.Today), a.Plans[0]
		assert.Check(t, today.Obstacle == plan.Overloaded && today.DependsOnLuck() && today.DecidedBy == plan.AssignmentLimit, summary(a))
		assert.Check(t, scalar.EqualWithinAbs(today.Utilisation, 0.61, 1e-6), today.Utilisation)
		assert.Check(t, best.Feasible && best.Choice == plan.Consumers && !best.DependsOnLuck(), summary(a))
		assert.Assert(t, a.OtherAssignor != nil)
		assert.Check(t, a.OtherAssignor.Consumers == 4 && a.OtherAssignor.Assignor.ServerSide() == d.Assignor.ServerSide(), a.OtherAssignor)

		load, err := a.ApplyUnder(plan.Conditions{Consumers: 4}, &traffic.Traffic{Keys: keys}, java(t))
		assert.NilError(t, err)
		assert.Check(t, !load.Fits && finding.Has(load.Findings, finding.UnluckyAssignment), "%+v", load)
		assert.Equal(t, *load.OverloadedAssignments, *today.OverloadedAssignments)
		assertFitsOwnInput(t, a, &traffic.Traffic{Keys: keys})
	}
}

func TestTodaysLoadComesFromTheRealAssignment(t *testing.T) {
	keys := onPartitions(t, 300, 300, 300, 300, 300, 300)
	d := plan.Demand{PeakRate: 1800, ConsumerRate: 1000, Partitions: 6, Consumers: 3}
	assert.Equal(t, advise(t, keys, d).Plans[0].Choice, plan.Today)

	d.Assignment = &plan.Assignment{Owners: []int{0, 0, 0, 0, 1, 2}}
	a := advise(t, keys, d)
	today := a.Find(plan.Today)
	assert.Check(t, !today.Feasible && scalar.EqualWithinAbs(today.Utilisation, 1.2, 1e-6), summary(a))
	assert.Check(t, scalar.EqualWithinAbs(today.Simulation.Utilisation, 1.2, 1e-3), today.Simulation.Utilisation)
	assert.Check(t, a.Plans[0].Feasible && a.Plans[0].Consumers > 3, summary(a))

	// More partitions cannot be undone, and a group that is large enough needs only another assignment.
	for _, d.Consumers = range []int{6, 7} {
		d.Assignment = &plan.Assignment{Owners: []int{3, 3, 3, 3, 4, 5}}
		a = advise(t, keys, d)
		best := a.Plans[0]
		assert.Check(t, !a.Find(plan.Today).Feasible && best.Feasible && best.Choice == plan.Consumers, summary(a))
		assert.Check(t, best.Partitions == 6 && best.Consumers == d.Consumers && scalar.EqualWithinAbs(best.Utilisation, 0.3, 1e-6), summary(a))
	}

	d.Assignment.Owners[0] = -1
	_, err := adviseBriefly(t.Context(), &traffic.Traffic{Keys: keys}, java(t), d)
	assert.ErrorContains(t, err, "Demand.Assignment")
}

func TestGeneratedKeysHaveTheRangeOfASimulation(t *testing.T) {
	testmode.SkipUnlessLong(t)
	for _, a := range []assignor.Assignor{assignor.Range, assignor.CooperativeSticky} {
		users := &traffic.Traffic{Users: traffic.Population{Count: 500, Top: 0.05}}
		d := plan.Demand{PeakRate: 2000, ConsumerRate: 1000, Partitions: 12, Consumers: 6, Assignor: a, MaxKeySets: 1001}
		advice, err := adviseBriefly(t.Context(), users, java(t), d)
		assert.NilError(t, err)
		e, err := advice.ExperimentUnder(plan.Conditions{PlannedInput: true}, users, java(t))
		assert.NilError(t, err)
		e.Traffic = &traffic.Traffic{Users: users.Users, Rate: e.Traffic.Rate, Duration: e.Traffic.Duration} // The plan's has one key set.
		results, err := plan.Runner().Run(t.Context(), e)
		assert.NilError(t, err)
		planned, simulated := advice.Plans[0].UtilisationRange, results[0].Intervals["utilisation"]
		near := func(x, y float64) bool { return scalar.EqualWithinAbs(x, y, 0.01) }
		assert.Check(t, planned[0] < planned[1] && slices.EqualFunc(planned[:], simulated[:], near), "%s: %v and %v", a, planned, simulated)
	}
}

func TestRetentionMustCoverTheRecovery(t *testing.T) {
	const hour = 3600
	d := plan.Demand{PeakRate: 1000, ConsumerRate: 1000, OutageSeconds: 4 * hour, DrainSeconds: 12 * hour}
	for hours, want := range map[float64]bool{0: true, 1: false, 15: false, 16: true} {
		d.RetentionSeconds = hours * hour
		a := advise(t, weighted(t, users(1000)), d)
		assert.Check(t, a.Plans[0].Feasible == want && finding.Has(a.Findings, finding.ShortRetention) == !want, hours)
	}
	d.RetentionSeconds, d.Compacted = hour, true
	assert.Check(t, advise(t, weighted(t, users(1000)), d).Plans[0].Feasible)
}

// One key needs 99.7% of a consumer, so that no count clears a backlog in time.
func TestStickyGroupIsRefusedForTheSameReason(t *testing.T) {
	testmode.SkipUnlessLong(t)
	records := map[string]int64{}
	for rank := range 200 {
		records[fmt.Sprint("merchant-", rank)] = int64(1e9 / (rank + 1))
	}
	keys := weighted(t, records)
	total, _ := keys.Total()
	d := plan.Demand{PeakRate: 0.997 * 4000 * float64(total) / 1e9, ConsumerRate: 4000, MaxPartitions: 400}
	ranged := advise(t, keys, d).Plans[0]
	d.Assignor = assignor.Uniform
	sticky := advise(t, keys, d).Plans[0]
	assert.Check(t, !ranged.Feasible && sticky.Obstacle == ranged.Obstacle, "%s and %s", ranged.Obstacle, sticky.Obstacle)
}
