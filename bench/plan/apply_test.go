package plan_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/traffic"
)

func assertFitsOwnInput(t *testing.T, a *plan.Advice, input *traffic.Traffic) {
	t.Helper()
	load, err := a.Apply(input, java(t))
	assert.NilError(t, err)
	assert.Check(t, load.Fits && scalar.EqualWithinAbs(load.Utilisation, a.Plans[0].Utilisation, 1e-6),
		"got %+v, planned a utilisation of %g", load, a.Plans[0].Utilisation)
}

// One consumer handles 100/s. Calm traffic has 50/s, and a burst adds 100/s for one minute of three.
func TestApply(t *testing.T) {
	calm, burst := stream{"u", 500, 0, 180, 0.02, 1}, stream{"bot", 1, 60, 120, 0.01, 1}
	sparse := stream{"u", 500, 0, 180, 0.2, 1}
	untimed := trace(t, 0, calm, burst)
	untimed.Trace = nil
	plans := map[float64]*plan.Advice{}
	for _, rate := range []float64{0, 40, 70} {
		plans[rate] = adviseTrace(t, plan.Demand{PeakRate: rate, ConsumerRate: 100, Consumers: 1}, 0, calm)
	}
	for name, c := range map[string]struct {
		rate  float64 // stated in the plan
		later *traffic.Traffic
		want  float64
	}{
		"the same traffic":          {0, trace(t, 0, calm), 0.5},
		"a burst":                   {0, trace(t, 0, calm, burst), 1.5},
		"less traffic":              {0, trace(t, 0, sparse), 0.05},
		"no times":                  {0, untimed, 0.5},
		"a sample of a stated rate": {70, trace(t, 0, sparse), 0.7},
		"above a stated rate":       {70, trace(t, 0, calm, burst), 1.5},
		"a trace that was slowed":   {40, trace(t, 0, calm), 0.5},
		"a burst in a slowed trace": {40, trace(t, 0, calm, burst), 1.5},
	} {
		a := plans[c.rate]
		assert.Equal(t, a.Plans[0].Consumers, 1)
		load, err := a.Apply(c.later, java(t))
		assert.NilError(t, err)
		assert.Check(t, scalar.EqualWithinAbs(load.Utilisation, c.want, 0.002) && load.Fits == (c.want < 0.8), "%s: %+v", name, load)
		f, _ := finding.Find(load.Findings, finding.HiddenBursts)
		assert.Check(t, (f.Total > 0 && f.Count == f.Total) == (name == "no times"), name)
	}
}

// These plans fit a key of 15/s among 40/s of others, but not four times that traffic.
func TestApplyToEachKindOfConsumer(t *testing.T) {
	input := trace(t, 0, stream{"u", 500, 0, 120, 0.025, 1}, stream{"bot", 1, 0, 120, 1.0 / 15, 1})
	later := trace(t, 0, stream{"u", 500, 0, 120, 0.025 / 4, 1}, stream{"bot", 1, 0, 120, 1.0 / 60, 1})
	for _, choice := range []plan.Choice{plan.Threads, plan.Overflow, plan.ShareGroup} {
		d := plan.Demand{ConsumerRate: 20, PerThread: choice == plan.Threads, Partitions: 4, MaxPartitions: 8, Choice: choice}
		a, err := adviseBriefly(t.Context(), input, java(t), d)
		assert.NilError(t, err)
		p := a.Plans[0]
		assert.Assert(t, p.Feasible && p.Choice == choice, summary(a))
		assertFitsOwnInput(t, a, input)

		load, err := a.Apply(later, java(t))
		assert.NilError(t, err)
		want := 4 * p.Utilisation
		if choice == plan.Overflow {
			want = busiestConsumer(t, a.Routing, 1, p.Consumers, later, placement.Records, time.Minute) / 60 / 20
		}
		assert.Check(t, !load.Fits && scalar.EqualWithinRel(load.Utilisation, want, 0.02), "%s: %+v, want %g", choice, load, want)
	}
}

// A new key of 30/s exceeds its one thread, although its consumer has threads to spare.
func TestApplyGivesAKeyOneThread(t *testing.T) {
	d := plan.Demand{ConsumerRate: 20, PerThread: true, Partitions: 2}
	a := adviseTrace(t, d, 0, stream{"u", 500, 0, 120, 0.005, 1})
	assert.Assert(t, a.Plans[0].Threads > 5, summary(a))
	load, err := a.Apply(trace(t, 0, stream{"u", 500, 0, 120, 0.05, 1}, stream{"bot", 1, 0, 120, 1.0 / 30, 1}), java(t))
	assert.NilError(t, err)
	assert.Check(t, !load.Fits && scalar.EqualWithinRel(load.Utilisation, 1.5, 0.02), "%+v", load)
}

// A load above the limit fits only if the sample is too small to be sure of it.
func TestApplyAllowsForSamplingError(t *testing.T) {
	a := adviseTrace(t, plan.Demand{ConsumerRate: 100, Consumers: 1}, 0, stream{"u", 500, 0, 120, 0.02, 1})
	for rate, fits := range map[float64]bool{81: true, 90: false} {
		load, err := a.Apply(trace(t, 0, stream{"u", 500, 0, 120, 1 / rate, 1}), java(t))
		assert.NilError(t, err)
		assert.Check(t, load.Utilisation > load.Limit && load.Fits == fits, "%g/s: %+v", rate, load)
	}
}

func TestBursts(t *testing.T) {
	busy := stream{"u", 500, 0, 600, 0.02, 1}
	for name, c := range map[string]struct {
		streams []stream
		want    float64
	}{
		"steady traffic":              {[]stream{busy}, 0},
		"half of one minute":          {[]stream{busy, {"bot", 1, 300, 360, 0.02, 1}}, 0.5},
		"a short session at night":    {[]stream{busy, {"owl", 1, 3000, 3030, 1, 1}}, 0},
		"a session in sparse traffic": {[]stream{{"u", 500, 0, 3600, 6, 1}, {"owl", 1, 3000, 3010, 1, 1}}, 0},
	} {
		partition, doubts, err := placement.BusiestWindow(trace(t, 0, c.streams...), java(t).Resized(4), nil, placement.WindowOptions{By: placement.Records})
		assert.NilError(t, err)
		partition = cmp.Or(partition, &placement.Window{Seconds: 3600}) // One window covers all of the sparse traffic.
		key := partition.Burst
		assert.Check(t, finding.Has(doubts, finding.HiddenBursts) == (partition.Seconds > 60), name)
		assert.Check(t, scalar.EqualWithinAbs(key.Share, c.want, 0.02), "%s: %+v", name, key)
		if c.want > 0 { // The key's partition also has a quarter of the other half.
			assert.Check(t, key.Key.Reveal() == "bot0" && scalar.EqualWithinAbs(partition.Imbalance/4, 0.625, 0.03), "%s: %+v", name, partition)
		}
	}
}

func invalidField(err error) string {
	if invalid, ok := errors.AsType[*finding.FieldError](err); ok {
		return invalid.Field
	}
	return ""
}

func TestApplyNeedsARouting(t *testing.T) {
	hot := stream{"bot", 1, 0, 60, 0.1, 1}
	infeasible := adviseTrace(t, plan.Demand{ConsumerRate: 5}, 0, hot)
	_, err := infeasible.Apply(trace(t, 0, hot), java(t))
	assert.Equal(t, invalidField(err), "Plans")

	text, err := json.Marshal(adviseTrace(t, plan.Demand{ConsumerRate: 100}, 0, hot))
	assert.NilError(t, err)
	var restored plan.Advice
	assert.NilError(t, json.Unmarshal(text, &restored))
	_, err = restored.Apply(trace(t, 0, hot), java(t))
	assert.Equal(t, invalidField(err), "Routing")
}

func TestSimulationFieldsAreNotIgnored(t *testing.T) {
	// The trace has 500 records/s for 20 s.
	shaped := func(set func(*traffic.Traffic)) (rate float64, b *placement.Balance) {
		s := trace(t, 0, stream{"u", 50, 0, 20, 0.002, 1})
		set(s)
		a, err := adviseBriefly(t.Context(), s, java(t), plan.Demand{ConsumerRate: 2000, Partitions: 1, MaxPartitions: 1})
		assert.NilError(t, err)
		b, err = placement.Spread(t.Context(), s, java(t).Resized(4), placement.Options{})
		assert.NilError(t, err)
		return a.Demand.PeakRate, b
	}
	rate, b := shaped(func(s *traffic.Traffic) { s.Hot = []traffic.HotKey{{Key: "bot", Rate: 500}} })
	assert.Check(t, scalar.EqualWithinRel(rate, 1000, 0.03), rate)
	assert.Check(t, scalar.EqualWithinRel(b.TopKeys[0].Share, 0.5, 0.03), b.TopKeys[0].Share)
	rate, _ = shaped(func(s *traffic.Traffic) { s.Speed = 3 })
	assert.Check(t, scalar.EqualWithinRel(rate, 1500, 0.03), rate)
	_, b = shaped(func(s *traffic.Traffic) { s.NullShare = 0.5 })
	assert.Check(t, scalar.EqualWithinRel(float64(b.Undecided[0].Records), 5000, 0.03), float64(b.Undecided[0].Records))
	_, b = shaped(func(s *traffic.Traffic) { s.Key, s.Tenants.Count = traffic.ByTenant, 3 })
	assert.Equal(t, b.Keys, 3)
	assert.Equal(t, b.TenantCount, 3)
	_, b = shaped(func(s *traffic.Traffic) { s.Sizes = traffic.FixedSize(100) })
	assert.Equal(t, b.Bytes, 100*b.Records)
	_, b = shaped(func(s *traffic.Traffic) { s.Duration = 10 * time.Second })
	assert.Check(t, scalar.EqualWithinRel(float64(b.Records), 5000, 0.03), float64(b.Records))
}

func TestCoarseTimesHideBursts(t *testing.T) {
	calm := stream{"u", 500, 0, 600, 0.1, 1}
	hourly := trace(t, 0, stream{"u", 500, 0, 4 * 3600, 2, 1})
	for i, row := range hourly.Trace {
		hourly.Trace[i].Time -= row.Time % int64(time.Hour)
	}
	stretched := trace(t, 0, stream{"old", 1, 0, 1, 1, 1}, stream{"u", 500, 4e7, 4e7 + 600, 0.125, 1})
	stretched.Timeline = new(traffic.Timeline)
	for _, row := range stretched.Trace {
		assert.NilError(t, stretched.Timeline.AddKey(row.Time/1e9, int(row.Key), 1, 0))
	}
	stretched.Trace = nil
	for _, coarse := range []*traffic.Traffic{hourly, stretched} {
		for rate, blocked := range map[float64]bool{0: true, 10: false} {
			load, err := adviseTrace(t, plan.Demand{PeakRate: rate, ConsumerRate: 100}, 0, calm).Apply(coarse, java(t))
			assert.NilError(t, err)
			f, _ := finding.Find(load.Findings, finding.HiddenBursts)
			assert.Check(t, f.Duration > 0, "%+v", load)
			assert.Check(t, finding.Blocked(load.Findings) == blocked && load.Fits != blocked, "%+v", load)
		}
		_, doubts, err := placement.BusiestWindow(coarse, java(t).Resized(4), nil, placement.WindowOptions{By: placement.Records})
		assert.NilError(t, err)
		f, _ := finding.Find(doubts, finding.HiddenBursts)
		assert.Check(t, f.Duration > 0, doubts)
	}
}

// With 2% of the times missing, only the average is left. That must not pass for traffic with a visible burst.
func TestMissingTimesHideNoBurst(t *testing.T) {
	calm := stream{"u", 500, 0, 600, 0.1, 1}
	d := plan.Demand{PeakRate: 10, ConsumerRate: 100}
	deployed := adviseTrace(t, d, 0, calm)
	for blocked, streams := range map[bool][]stream{false: {calm}, true: {calm, {"hot", 1, 300, 360, 0.2, 1}}} {
		recorded := trace(t, 0, streams...)
		recorded.Trace = recorded.Trace[len(recorded.Trace)/50:]
		advice, err := plan.Advise(t.Context(), recorded, java(t), d)
		assert.NilError(t, err)
		load, err := deployed.Apply(recorded, java(t))
		assert.NilError(t, err)
		_, doubts, err := placement.BusiestWindow(recorded, java(t).Resized(4), nil, placement.WindowOptions{By: placement.Records})
		assert.NilError(t, err)
		e := bench.Experiment{Traffic: recorded, Topic: java(t).Resized(4), Group: bench.Group{Service: sim.Service{Rate: d.ConsumerRate}}}
		compared, err := bench.AtPeak(e, bench.PeakOptions{PeakRate: d.PeakRate})
		assert.NilError(t, err)
		for _, list := range [][]finding.Finding{compared.Traffic.Findings, advice.Findings, load.Findings, doubts} {
			assert.Check(t, finding.Has(list, finding.HiddenBursts) && finding.Blocked(list) == blocked, "%v", list)
		}
	}
}

// For one minute, 3,000 keys of partition 2 double the traffic with one record each.
func TestBurstOfManyKeys(t *testing.T) {
	topic := java(t).Resized(4)
	var records []traffic.Record
	for i := range 30_000 {
		records = append(records, traffic.Record{Key: fmt.Append(nil, "u", i%500), Time: time.UnixMilli(int64(20 * i))})
	}
	for i := 0; len(records) < 33_000; i++ {
		if key := fmt.Append(nil, "job", i); topic.Client.Place(key, 4) == 2 {
			records = append(records, traffic.Record{Key: key, Time: time.UnixMilli(int64(20 * (len(records) - 15_000)))})
		}
	}
	recorded, err := traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)
	partition, _, err := placement.BusiestWindow(recorded, topic, nil, placement.WindowOptions{By: placement.Records})
	assert.NilError(t, err)
	assert.Check(t, partition.Burst.Share == 0 && partition.Partition == 2 && scalar.EqualWithinAbs(partition.Imbalance/4, 0.625, 0.03), "%+v", partition)
}
