package bench

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/keytable"
)

// twoHotRates are the rates of eight partitions. A consumer of two is at 120% if it gets both hot ones, and at 70% to 75% if not.
var twoHotRates = []float64{60, 60, 10, 11, 12, 13, 14, 15}

// twoHot returns an experiment with those rates, for four consumers that process 100 records/s.
func twoHot(t *testing.T, a assignor.Assignor) *Experiment {
	t.Helper()
	keys := new(keytable.Table)
	for p, rate := range twoHotRates {
		_, err := keys.Add(fmt.Appendf(nil, "k%d", p), int64(1000*rate), 0, 0)
		assert.NilError(t, err)
	}
	lastDigit := partition.FromFunc("last digit", func(key []byte, n int) int { return int(key[len(key)-1]-'0') % n })
	return &Experiment{
		Traffic: &traffic.Traffic{Keys: keys, Rate: 195, Duration: time.Minute},
		Topic:   partition.Topic{Client: lastDigit, Partitions: len(twoHotRates)},
		Group:   Group{Consumers: 4, Assignor: a, Service: sim.Service{Rate: 100}},
	}
}

func runTypically(t *testing.T, e *Experiment) *Result {
	t.Helper()
	list, err := Runner{MaxTimings: 1, MaxKeySets: 51}.Run(t.Context(), e)
	assert.NilError(t, err)
	return list[0]
}

func TestAStickyGroupIsJudgedOverItsAssignments(t *testing.T) {
	for _, g := range []Group{
		{Assignor: assignor.CooperativeSticky},
		{Assignor: assignor.Uniform, GrownFrom: assignor.Size{Partitions: 8, Members: 2}},
		{Library: "franz-go"},
		{Library: "kafka-streams"},
	} {
		e := twoHot(t, g.Assignor)
		e.Group.Library, e.Group.GrownFrom = g.Library, g.GrownFrom
		rule := e.withDefaults().Group.rule()
		var busiest []float64
		var overloaded float64
		for i := range assignor.Samples {
			loads := make([]float64, 4)
			for p, owner := range rule.Sample(g.GrownFrom, assignor.Size{Partitions: 8, Members: 4}, i) {
				loads[owner] += twoHotRates[p] / 100
			}
			if busiest = append(busiest, slices.Max(loads)); busiest[i] > 1 {
				overloaded++
			}
		}
		slices.Sort(busiest)

		r := runTypically(t, e)
		assert.Equal(t, r.Assignments, assignor.Samples)
		assert.DeepEqual(t, r.Utilisation, busiest[99], rounding)
		assert.DeepEqual(t, r.Intervals["utilisation"], [2]float64{busiest[19], busiest[179]}, rounding)
		assert.Assert(t, r.RangesOverNames("utilisation"))
		assert.Equal(t, r.OverloadedShare, overloaded/assignor.Samples)
		assert.Equal(t, finding.Has(r.Findings, finding.UnluckyAssignment), r.OverloadedShare > 0.02 && r.Utilisation <= 1)
	}
}

func TestTheRecordsMeetTheTypicalAssignment(t *testing.T) {
	for _, a := range []assignor.Assignor{assignor.Sticky, assignor.Uniform} {
		// The assignor alone would give these two partitions to one consumer of a new sticky group.
		e := twoHot(t, a)
		e.Topic.Client = partition.FromFunc("apart", func(key []byte, _ int) int { return []int{0, 4, 1, 2, 3, 5, 6, 7}[key[1]-'0'] })
		r := runTypically(t, e)
		assert.Assert(t, r.Utilisation < 0.8 && *r.LatencyP99Seconds < 2, "%s: %v, %g s", a, r, *r.LatencyP99Seconds)
		for _, l := range r.ConsumerLoads {
			assert.Assert(t, !slices.Equal(l.Partitions, []int{0, 4}))
		}
	}
}

func TestOneAssignmentHasNoRange(t *testing.T) {
	for name, change := range map[string]func(*Experiment){
		"range":             func(e *Experiment) { e.Group.Assignor = assignor.Range },
		"a consumer each":   func(e *Experiment) { e.Group.Consumers = 8 },
		"parallel":          func(e *Experiment) { e.Group.ParallelPartitions = true },
		"known":             func(e *Experiment) { e.Group.Owners = []int{0, 1, 2, 3, 0, 1, 2, 3} },
		"a scripted change": func(e *Experiment) { e.Changes = []Change{{At: time.Second, Consumers: 5}} },
		"share group":       func(e *Experiment) { e.Strategies = []strategy.Strategy{&strategy.ShareGroup{}} },
	} {
		e := twoHot(t, assignor.CooperativeSticky)
		change(e)
		r := runTypically(t, e)
		assert.Check(t, r.Assignments == 0 && r.OverloadedShare == 0 && !r.RangesOverNames("utilisation"), name)
	}
}

func TestKnownOwnersWinWhileTheCountsFit(t *testing.T) {
	e := twoHot(t, assignor.RoundRobin)
	e.Group.Owners = []int{0, 0, 0, 1, 2, 2, 3, 3}
	r := runTypically(t, e)
	assert.DeepEqual(t, r.Utilisation, 1.3, rounding)
	assert.DeepEqual(t, r.ConsumerLoads[0].Partitions, []int{0, 1, 2})
	assert.Assert(t, *r.LatencyP99Seconds > 10, "the records must queue at that consumer")

	e.Group.Consumers = 2
	assert.DeepEqual(t, runTypically(t, e).Utilisation, 0.99, rounding)
}

func TestTheRangeOfGeneratedKeysCoversTheAssignments(t *testing.T) {
	for _, s := range []strategy.Strategy{&strategy.KeyHash{}, &strategy.Overflow{}} {
		e := healthy(s)
		e.Traffic.Users.Distribution, e.Traffic.Duration = traffic.HotSet{Keys: 1, Records: 50}, time.Minute
		e.Topic.Partitions, e.Group.Consumers, e.Group.Assignor = 12, 4, assignor.CooperativeSticky
		r := runTypically(t, e)
		ends := r.Intervals["utilisation"]
		assert.Check(t, r.Assignments > 0 && r.KeySets > 0)
		assert.Check(t, ends[0] < r.Utilisation && r.Utilisation < ends[1], "%v: %v", r, ends)
		if _, hashes := s.(*strategy.KeyHash); hashes { // Hashes are as random as an assignment, so range has the same median.
			e.Group.Assignor = assignor.Range
			assert.Check(t, scalar.EqualWithinRel(r.Utilisation, runTypically(t, e).Utilisation, 0.05))
		}
	}
}

func TestInvalidAssignments(t *testing.T) {
	for field, g := range map[string]Group{
		"Group.Library":   {Library: "nonsense"},
		"Group.GrownFrom": {GrownFrom: assignor.Size{Members: 2}},
		"Group.Owners[1]": {Owners: []int{0, -1}},
	} {
		e := healthy()
		g.Service = e.Group.Service
		e.Group = g
		invalid, ok := errors.AsType[*finding.FieldError](e.Validate())
		assert.Assert(t, ok, field)
		assert.Equal(t, invalid.Field, field)
	}
}
