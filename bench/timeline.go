package bench

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
)

var (
	// ErrNoTimes is returned by [Timeline] if the traffic shows no change over time, because it has only counts or constant
	// rates, or because it lasts less than two windows.
	ErrNoTimes = keyload.ErrNoTimes
	// ErrNoTimeline is returned by [Timeline] if the traffic changes over time, but the utilisation does not follow from the
	// traffic of each window. That happens if a consumer is stopped, or if a quota holds records back. It also happens if the
	// run simulates only one window of a recording, unless the keys alone decide the loads.
	ErrNoTimeline = errors.New("the utilisation does not follow from the traffic of each window")
)

// Timeline simulates the first strategy of an experiment, and returns the utilisation of each consumer over time, for example
// for a heat map. The consumers are those of [Result.ConsumerLoads], in the same order, and the highest cell of each has the
// utilisation given there. The errors are [ErrNoTimes], [ErrNoTimeline] and those of [Run].
func Timeline(ctx context.Context, e *Experiment) (*metrics.Timeline, error) {
	return Runner{}.Timeline(ctx, e)
}

// Timeline is like the function [Timeline], but uses the Runner's settings, so that its figures agree with those of
// [Runner.Run].
func (o Runner) Timeline(ctx context.Context, e *Experiment) (_ *metrics.Timeline, err error) {
	defer fault.Recover(&err)
	if err := e.Validate(); err != nil {
		return nil, err
	}
	first := *e
	first.Strategies = e.Strategies[:min(1, len(e.Strategies))]
	first.followsTime = true
	results, err := o.Run(ctx, &first)
	if errors.Is(err, ErrNoTimes) { // That is no fault of the strategy.
		return nil, ErrNoTimes
	} else if err != nil {
		return nil, err
	}
	return results[0].timeline(results[0].ConsumerLoads)
}

// meterSteps has the simulator follow its meters over time, if the run has the times of the traffic. It returns [ErrNoTimes]
// before the run, unless the recording has times that the run lacks.
func meterSteps(d *deployment) (steps keyload.Steps, err error) {
	e := d.experiment
	if e.ofPeak > 0 && e.recording().Timed() {
		return steps, nil
	} else if d.stream.rates.Steady() {
		return steps, ErrNoTimes
	}
	start, speed := int64(0), 1.0
	if e.Traffic.Replays() {
		start, speed = e.Traffic.Trace[0].Time, cmp.Or(e.Traffic.Speed, 1)
	}
	recorded := func(ns int64) int64 { return int64(math.Round(float64(ns) * speed)) }
	c := &d.config
	steps, err = keyload.NewSteps(start, start+recorded(c.MeteredFrom()), start+recorded(c.Duration),
		recorded(c.WindowLength()), recorded(int64(time.Second)))
	steps.Dated = e.Traffic.Replays()
	for step := range steps.Count {
		c.StepEnds = append(c.StepEnds, int64(float64(steps.End(step)-start)/speed))
	}
	return steps, err
}

// A timelineMaker follows the consumers of a run over time.
type timelineMaker struct {
	experiment  *Experiment
	stream      *sharedStream
	consumers   []consumerUsage
	calculation *calculation  // nil if the meter of the simulator gives the utilisation
	sim         *engine.Sim   // nil if its meters have not followed the time
	steps       keyload.Steps // of those meters
}

// timeline returns the result of [Timeline], once the run is over. The loads are those of the consumers in a result.
func (m timelineMaker) timeline(loads []metrics.ConsumerLoad) (*metrics.Timeline, error) {
	var sources []int
	for _, u := range m.consumers {
		sources = append(sources, u.source)
	}
	c := m.calculation
	if c == nil {
		return m.meteredTimeline(sources, loads)
	} else if c.setup.Routing == nil {
		return nil, ErrNoTimeline
	}
	l, err := c.load.Timeline(c.setup, inModel(c.load, m.stream.hotKeys(m.experiment)))
	if err != nil {
		if m.experiment.ofPeak > 0 && m.experiment.recorded() == nil { // The model has only the window of the run.
			return nil, ErrNoTimeline
		}
		return nil, err
	}
	return l.Describe(sources, loads, func(key int) partition.Name { return m.stream.keyName(streamKey(c.load, key)) }), nil
}

func (m timelineMaker) meteredTimeline(sources []int, loads []metrics.ConsumerLoad) (*metrics.Timeline, error) {
	if m.sim == nil {
		return nil, ErrNoTimeline
	}
	l := &keyload.Timeline{Steps: m.steps}
	for _, u := range m.sim.Usages() {
		l.Usages = append(l.Usages, u.Steps)
	}
	// The mean of a consumer that is stopped for half of the run is twice its busiest window.
	aboveAllWindows := func(u consumerUsage) bool {
		return u.Utilisation > keyload.WindowError*keyload.Highest(l.Usages[u.source])
	}
	if slices.ContainsFunc(m.consumers, aboveAllWindows) {
		return nil, ErrNoTimeline
	}
	return l.Describe(sources, loads, m.stream.keyName), nil
}
