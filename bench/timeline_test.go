package bench

import (
	"math"
	"slices"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

func hottest(cells []metrics.TimelineCell) (cell metrics.TimelineCell) {
	for _, c := range cells {
		if c.Utilisation > cell.Utilisation {
			cell = c
		}
	}
	return cell
}

func TestTimelineHasTheLoadsOfARun(t *testing.T) {
	o := Runner{MaxTimings: 3, MaxKeySets: 21}
	for _, in := range sweptInputs(t) {
		t.Run(in.name, func(t *testing.T) {
			timeline, err := o.Timeline(t.Context(), in.Experiment)
			if !in.changes {
				assert.Equal(t, err, ErrNoTimes)
				return
			}
			assert.NilError(t, err)
			list, err := o.Run(t.Context(), in.Experiment)
			assert.NilError(t, err)
			r := list[0]
			assert.Equal(t, len(timeline.Cells), len(r.ConsumerLoads))
			for i, l := range r.ConsumerLoads {
				cell := hottest(timeline.Cells[i])
				assert.Check(t, cell.Utilisation == l.Utilisation && cell.KeyUtilisation <= l.HotUtilisation*1.05, "%+v, %+v", cell, l)
				assert.DeepEqual(t, timeline.Partitions[i], l.Partitions)
			}
			steps := len(timeline.Cells[0])
			assert.Check(t, 23 <= steps && steps <= 60, steps)
			assert.Check(t, hottest(slices.Concat(timeline.Cells...)).Key == busiest(r.ConsumerLoads).Key)
		})
	}
}

// The key "early" has a partition to itself, and sends 30/s from 120 s to 180 s. A window of a minute follows that as a triangle.
func TestTimelineOfABurst(t *testing.T) {
	client := partition.FromFunc("bots", func(key []byte, n int) int { return map[string]int{"early": 1}[string(key)] % n })
	recorded := func(speed float64, change func(*traffic.Traffic)) *Experiment {
		e, err := AtPeak(Experiment{
			Traffic: withBots(t, 0), Topic: partition.Topic{Client: client, Partitions: 2}, Group: Group{Service: sim.Service{Rate: 10 * speed}},
		}, PeakOptions{PeakRate: 54 * speed, MaxRecords: 10_000})
		assert.NilError(t, err)
		change(e.Traffic)
		return e
	}
	scenario := &Experiment{
		Traffic: &traffic.Traffic{
			Users: traffic.Population{Count: 100}, Rate: 24, Duration: 10 * time.Minute,
			Hot: []traffic.HotKey{{Key: "early", Rate: 30, From: 2 * time.Minute, To: 3 * time.Minute}},
		},
		Topic: partition.Topic{Client: client, Partitions: 2}, Group: Group{Service: sim.Service{Rate: 10}},
	}
	asProfile := func(load *traffic.Traffic) {
		load.Timeline = new(traffic.Timeline)
		for _, row := range load.Trace {
			assert.NilError(t, load.Timeline.AddKey(row.Time/1e9, int(row.Key), 1, row.Bytes))
		}
		load.Trace = nil
	}
	unchanged := func(*traffic.Traffic) {}
	for name, c := range map[string]struct {
		*Experiment
		Runner
		start time.Time
	}{
		"replay":   {recorded(1, unchanged), Runner{}, traceStart},
		"metered":  {recorded(1, unchanged), Runner{KeepNames: true}, traceStart},
		"faster":   {recorded(2, unchanged), Runner{KeepNames: true}, traceStart},
		"sample":   {recorded(10, unchanged), Runner{}, traceStart},
		"profile":  {recorded(10, asProfile), Runner{}, traceStart},
		"scenario": {scenario, Runner{MaxKeySets: 5}, time.Time{}},
	} {
		t.Run(name, func(t *testing.T) {
			c.MaxTimings = 1
			timeline, err := c.Timeline(t.Context(), c.Experiment)
			assert.NilError(t, err)
			assert.Check(t, timeline.Start.Equal(c.start) && timeline.Step == 15*time.Second && timeline.Window == time.Minute)
			triangle := func(end float64) float64 { return 3 * max(0, 1-math.Abs(end-180)/60) }
			for step, cell := range timeline.Cells[1][:40] {
				if step < 3 {
					assert.Check(t, math.IsNaN(cell.Utilisation), step)
					continue
				}
				want := max(triangle(15*float64(step)), triangle(15*float64(step+1)))
				assert.Check(t, scalar.EqualWithinAbs(cell.Utilisation, want, 0.11), "step %d: %v, not %v", step, cell.Utilisation, want)
				assert.Check(t, scalar.EqualWithinAbs(cell.KeyUtilisation, cell.Utilisation, 1e-9), step)
				assert.Check(t, want < 0.5 || cell.Key.Reveal() == "early", step)
			}
		})
	}
}

func TestNoTimeline(t *testing.T) {
	short := crowded()
	short.Peak = 6 * time.Second
	_, err := Timeline(t.Context(), short)
	assert.Equal(t, err, ErrNoTimes)

	sample := inputs(t)[4]
	sample.Strategies = []strategy.Strategy{&strategy.RoundRobin{}}
	_, err = Timeline(t.Context(), sample.Experiment)
	assert.Equal(t, err, ErrNoTimeline)

	stopped := crowded()
	stopped.Group.Stops = []sim.Stop{{Member: 1, From: 1e9, To: 9e9}}
	_, err = Runner{MaxTimings: 1}.Timeline(t.Context(), stopped)
	assert.Equal(t, err, ErrNoTimeline)
}
