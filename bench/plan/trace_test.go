package plan_test

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A stream sends a row every interval during [from, to), in seconds. It cycles through its keys.
type stream struct {
	prefix             string
	keys               int
	from, to, interval float64
	records            int64 // per row
}

func trace(t *testing.T, jitter time.Duration, streams ...stream) *traffic.Traffic {
	t.Helper()
	s, counter := new(traffic.Traffic), traffic.NewCounter()
	for _, st := range streams {
		for i := range int(math.Round((st.to - st.from) / st.interval)) {
			key := strconv.AppendInt([]byte(st.prefix), int64(i%st.keys), 10)
			if err := counter.Add(key, st.records, 0, ""); err != nil {
				t.Fatal(err)
			}
			at := int64(math.Round((st.from+float64(i)*st.interval)*1e9)) + int64(i%3)*int64(jitter)
			s.Trace = append(s.Trace, traffic.Row{Time: at, Key: int32(counter.Index(key)), Records: st.records})
		}
	}
	s.Keys = counter.Table()
	return s
}

func adviseTrace(t *testing.T, d plan.Demand, jitter time.Duration, streams ...stream) *plan.Advice {
	t.Helper()
	d.MaxPartitions = cmp.Or(d.MaxPartitions, 24)
	a, err := adviseBriefly(t.Context(), trace(t, jitter, streams...), java(t), d)
	assert.NilError(t, err)
	return a
}

func TestPeakRate(t *testing.T) {
	for name, test := range map[string]struct {
		jitter  time.Duration
		streams []stream
	}{
		"a burst across two clock minutes":    {0, []stream{{"u", 500, 0, 600, 0.1, 1}, {"v", 500, 90, 150, 1.0 / 90, 1}}},
		"a short capture with an old record":  {0, []stream{{"old", 1, 0, 1, 1, 1}, {"u", 500, 3600, 3610, 0.01, 1}}},
		"counts per minute with jitter":       {10 * time.Millisecond, []stream{{"u", 1, 0, 3600, 60, 6000}}},
		"counts per five minutes with jitter": {time.Second, []stream{{"u", 1, 0, 3600, 300, 30_000}}},
	} {
		a := adviseTrace(t, plan.Demand{ConsumerRate: 200}, test.jitter, test.streams...)
		if !scalar.EqualWithinAbs(a.Need.Rate, 100, 1) {
			t.Errorf("%s: the peak rate is %.1f/s, want 100/s", name, a.Need.Rate)
		}
	}
}

// The worst window for a partition need not be the busiest for the topic. A stated rate must not dilute it.
func TestBurstInQuietPeriod(t *testing.T) {
	for _, rate := range []float64{0, 5} {
		p := adviseTrace(t, plan.Demand{PeakRate: rate, ConsumerRate: 2, Choice: plan.Salted}, 0,
			stream{"u", 500, 0, 600, 0.2, 1}, stream{"u", 500, 600, 1200, 2, 1}, stream{"bot", 1, 1000, 1060, 0.25, 1},
		).Plans[0]
		if p.Choice != plan.Salted || p.HotKeys[0].Key.Reveal() != "bot0" || !scalar.EqualWithinAbs(p.HotKeys[0].Rate, 4, 0.01) {
			t.Errorf("rate %g: got %+v, want bot0 salted at 4/s", rate, p)
		}
	}
}

// A table passes only if the keys that it lists stay hot. A key of 40/s needs two consumers. A failure is a warning.
func TestBacktest(t *testing.T) {
	calm := stream{"u", 500, 0, 360, 0.05, 1}
	hot := func(name string, from, to float64) stream { return stream{name, 1, from, to, 0.025, 1} }
	for later, passes := range map[string]bool{"bot": true, "other": false} {
		streams := []stream{calm, hot("bot", 60, 120), hot(later, 240, 300)}
		a := adviseTrace(t, plan.Demand{ConsumerRate: 20, Choice: plan.Salted}, 0, streams...)
		p := a.Plans[0]
		assert.Check(t, p.Feasible && (p.Backtest.Outcome == plan.Passed) == passes && p.Backtest.Utilisation > 2 != passes, "%+v", p.Backtest)
		assert.Equal(t, finding.Has(a.Findings, finding.BacktestFailed), !passes)

		a = adviseTrace(t, plan.Demand{ConsumerRate: 20, AllowReorder: true}, 0, streams...)
		assert.Check(t, a.Plans[0].Choice == plan.Overflow && a.Plans[0].Backtest.Outcome == plan.Passed, summary(a))
	}
	a := advise(t, trace(t, 0, calm).Keys, plan.Demand{PeakRate: 60, ConsumerRate: 20})
	assert.Check(t, a.Plans[0].Backtest == nil)
}

func TestTimelineAgreesWithTrace(t *testing.T) {
	for _, seconds := range testmode.FirstIfQuick([]int{2, 90}) {
		counter, timeline := traffic.NewCounter(), new(traffic.Timeline)
		var rows []traffic.Row
		for i := range 200 * seconds {
			tenant := fmt.Append(nil, max(19, i%40)) // One tenant has half of the records.
			key, err := counter.Put(fmt.Append(nil, i%200), 1, 0, tenant, keytable.Extra{})
			assert.NilError(t, err)
			assert.NilError(t, timeline.AddKey(int64(i/200), key, 1, 0))
			rows = append(rows, traffic.Row{Time: int64(i) * 5e6, Key: int32(key), Records: 1})
		}
		d := plan.Demand{ConsumerRate: 60, MaxPartitions: 50, Choice: plan.PerTenant}
		franz := topicOf(t, "franz-go")
		want, err := adviseBriefly(t.Context(), &traffic.Traffic{Keys: counter.Table(), Trace: rows}, franz, d)
		assert.NilError(t, err)
		got, err := adviseBriefly(t.Context(), &traffic.Traffic{Keys: counter.Table(), Timeline: timeline}, franz, d)
		assert.NilError(t, err)
		assert.Assert(t, scalar.EqualWithinAbs(got.Need.Rate, 200, 0.2) && got.Plans[0].Feasible)
		assert.Equal(t, got.Plans[0].Partitions, want.Plans[0].Partitions, "%d seconds", seconds)
	}
}

// adviseTimeline plans from a timeline. Each record is a time in seconds and a key.
func adviseTimeline(t *testing.T, records [][2]int) (*plan.Advice, error) {
	counter, timeline := traffic.NewCounter(), new(traffic.Timeline)
	for _, r := range records {
		key, err := counter.Put(fmt.Append(nil, r[1]), 1, 0, nil, keytable.Extra{})
		if err := cmp.Or(err, timeline.AddKey(int64(r[0]), key, 1, 0)); err != nil {
			t.Fatal(err)
		}
	}
	return adviseBriefly(t.Context(), &traffic.Traffic{Keys: counter.Table(), Timeline: timeline}, java(t),
		plan.Demand{By: placement.Records, ConsumerRate: 1000, Utilisation: 0.8, MaxPartitions: 50})
}

func TestTimelineLimits(t *testing.T) {
	var steady, job [][2]int
	for i := range 60_000 {
		steady = append(steady, [2]int{i / 100, i % 5000})
	}
	for i := range 1000 {
		job = append(job, [2]int{300, 5000 + i%20})
	}
	capped := func(records [][2]int) bool {
		a, err := adviseTimeline(t, records)
		assert.NilError(t, err)
		return slices.Contains(a.Findings, finding.Finding{Code: finding.HiddenBursts, Count: 16})
	}
	assert.Assert(t, !capped(steady) && capped(append(job, steady...)))

	_, err := adviseTimeline(t, append(steady, [2]int{-400 * 86400, 0}))
	assert.ErrorContains(t, err, "a few timestamps are far from the others")
}

func TestCoarseTimesNeedARate(t *testing.T) {
	for step, asks := range map[time.Duration]bool{24 * time.Hour: true, time.Hour: true, time.Minute: false} {
		recorded, err := traffic.FromRecords(func(yield func(traffic.Record) bool) {
			for i := range 4000 {
				yield(traffic.Record{Key: fmt.Append(nil, i%500), Time: time.Unix(0, 0).Add(step * time.Duration(i/1000))})
			}
		})
		assert.NilError(t, err)
		_, err = plan.New(recorded, java(t), plan.Demand{ConsumerRate: 10})
		invalid, _ := errors.AsType[*finding.FieldError](err)
		assert.Equal(t, invalid != nil && invalid.Field == "Demand.PeakRate", asks, "step %v: %v", step, err)
		_, err = plan.New(recorded, java(t), plan.Demand{ConsumerRate: 10, WindowSeconds: step.Seconds()})
		assert.NilError(t, err)
	}
}

func TestTimestampZero(t *testing.T) {
	const now = 1.7e9
	a := adviseTrace(t, plan.Demand{ConsumerRate: 100}, 0,
		stream{"unset", 1, 0, 1, 1, 1}, stream{"u", 500, now, now + 120, 0.125, 1})
	assert.Check(t, a.Plans[0].Feasible && !a.Window.Replayed)
	assert.Check(t, scalar.EqualWithinAbs(a.Need.Rate, 8, 0.1), "rate %g", a.Need.Rate)
}
