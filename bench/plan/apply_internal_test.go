package plan

import (
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

func TestSamplingErrorOfALoad(t *testing.T) {
	// Two samples of 1,000 records differ in a share of 60% with a variance of 2 × 0.6 × 0.4 / 1,000.
	input := listOf(t, entry{key: keyAt(0), records: 400}, entry{key: keyAt(1), records: 600})
	assert.DeepEqual(t, plannerOf(t, Demand{PeakRate: 100}, input).busiestVariance(keyHash(2), owners{0, 1}), 4.8, rounding)
	fits := func(rate float64, a allocation) bool {
		return plannerOf(t, Demand{PeakRate: rate}, input).withinError(a)
	}
	assert.Check(t, fits(149, keyHash(2)) && !fits(150, keyHash(2)))         // 80 / (0.6 − 3 × 0.0219)
	assert.Check(t, fits(161, setup(2, 1, 4)) && !fits(162, setup(2, 1, 4))) // 80 / (0.6 − 3 × √1200 / 1000)
	assert.Check(t, fits(79, withGroup(2, 1)) && !fits(81, withGroup(2, 1)))

	input = listOf(t, entry{key: keyAt(0), records: 4}, entry{key: keyAt(1), records: 6})
	assert.Check(t, fits(165, keyHash(2)) && !fits(166, keyHash(2))) // 80 × (1 + 3 × 8%) / 0.6
}

// saved returns an advice as a plan file has it, for plain hashing.
func saved(d Demand, partitions int, plan Proposal) *Advice {
	return &Advice{Demand: d, Plans: []*Proposal{&plan}, Routing: deployedTable("", partitions).Routing}
}

func TestLoadUnderASavedPlan(t *testing.T) {
	a := saved(Demand{PeakRate: 5, ConsumerRate: 10, GrowthPerYear: 1, HorizonYears: 1}, 3, Proposal{Consumers: 1, Threads: 2, UtilisationLimit: 0.9})
	apply := func(input *traffic.Traffic) *Load {
		l, err := a.Apply(input, partition.Topic{})
		assert.NilError(t, err)
		return l
	}
	assert.Check(t, apply(withBurst(t)).Scaled)
	assert.DeepEqual(t, apply(withBurst(t)).Rate, 9.0, rounding) // The growth to 10/s is still to come.
	assert.DeepEqual(t, apply(byMinute(t, []float64{12}, []float64{12})).Rate, 12.0, rounding)
	assert.DeepEqual(t, []float64{a.LaterRate(withBurst(t), partition.Topic{}), a.LaterRate(keysWith(t, 1), partition.Topic{})},
		[]float64{9, 5}, rounding)
	assert.Check(t, !apply(keysWith(t, 1, 1, 1)).OneKey)

	a.Window = new(Window)
	assert.DeepEqual(t, a.LaterRate(withBurst(t), partition.Topic{}), 0.0, rounding)
	want := &Load{
		Utilisation: 0.6, OneKey: true, Limit: 0.9, Fits: true, HottestRate: 6, PartitionLimit: 18, Rate: 9,
		TodayRate: 9, KnownRate: 9, Partitions: 3, Consumers: 1, Threads: 2, Start: time.Unix(60, 0), Window: time.Minute,
	}
	got := apply(withBurst(t))
	key, _ := got.Limits.Find(metrics.KeyGrows) // It has 6 records/s, and a thread takes 10.
	assert.DeepEqual(t, []float64{key.Planned, *key.Target, *key.Overload}, []float64{6, 9, 10}, rounding)
	want.Limits = got.Limits
	assert.DeepEqual(t, got, want, rounding)
	assert.Check(t, !apply(byMinute(t, []float64{10.1}, []float64{10.1})).Fits, "chance never excuses an overload")

	a = saved(Demand{PeakRate: 12, ConsumerRate: 10}, 3, Proposal{Choice: NoKey, Consumers: 4})
	assert.DeepEqual(t, []float64{apply(keysWith(t, 1)).Utilisation, apply(listOf(t, entry{records: 99})).Utilisation},
		[]float64{0.4, 0.4}, rounding)
	a = saved(Demand{PeakRate: 12, ConsumerRate: 10}, 3, Proposal{Choice: ShareGroup, Consumers: 6})
	assert.DeepEqual(t, apply(keysWith(t, 1)).Utilisation, 0.6, rounding)
}

func TestExperimentOfASavedPlan(t *testing.T) {
	a := saved(Demand{PeakRate: 4, ConsumerRate: 10}, 3, Proposal{Consumers: 2})
	for _, a.Window = range []*Window{nil, {}, {Scaled: true}} {
		c, err := a.Experiment(singly(withBurst(t)), partition.Topic{Partitions: 7})
		assert.NilError(t, err)
		assert.Check(t, c.Traffic.Replays() == (a.Window != nil && !a.Window.Scaled))
		assert.DeepEqual(t, []int{c.Topic.Partitions, c.PartitionsToday, c.Group.Consumers}, []int{3, 0, 2})
	}
}

func TestLoadsOfAList(t *testing.T) {
	loads, err := placement.Loads(listOf(t, entry{key: keyAt(1), records: 1}).Keys, partition.Topic{Partitions: 2}, nil, placement.Records)
	assert.NilError(t, err)
	assert.DeepEqual(t, loads, []float64{0, 1}, rounding)
}

func TestBurstInATimeline(t *testing.T) {
	topic := topicWith(t, "java").Resized(4)
	ofPartition, _, err := placement.BusiestWindow(bucketed(t, 60), topic, nil, placement.WindowOptions{By: placement.Records})
	assert.NilError(t, err)
	assert.DeepEqual(t, []any{ofPartition.Partition, ofPartition.Start},
		[]any{int(topic.Client.Place([]byte("0"), 4)), time.Unix(180, 0)}, rounding)
	assert.Check(t, scalar.EqualWithinAbs(ofPartition.Imbalance/4, 0.75, 0.04), ofPartition.Imbalance) // The key has two thirds, and its neighbours about a quarter of the rest.
}
