package bench

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// This file simulates recorded traffic that has times, but is not replayed. The records of a sample are too sparse to queue
// as the topic's do. So each strategy is sized for all windows and judged in all windows, as a deployed one would be, and
// the rates of its worst window are then sent for the whole run.

// inWindows reports whether the experiment has such traffic.
func (e *Experiment) inWindows() bool {
	t := e.Traffic
	return (t.Trace != nil || t.Timeline != nil) && !t.Replays() && e.recording() != nil && e.recording().Timed()
}

// hasOtherWindows reports whether a run lacks some of the bursts that its keys have in the recording. The result is false if
// the run has other keys.
func (e *Experiment) hasOtherWindows() bool {
	t := e.Traffic
	sameKeys := t.KeyedBy() == traffic.ByUser && t.Hot == nil && t.Trends == traffic.Trends{}
	return sameKeys && (e.ofPeak > 0 || e.inWindows()) && e.recording().Bursty
}

// sending returns the experiment for the constant traffic of one window.
func (e Experiment) sending(window *traffic.Traffic) *Experiment {
	t := *e.Traffic
	t.Findings = t.FindingsOn(e.Topic)
	t.Keys, t.Rate = window.Keys, window.Rate
	t.Trace, t.Timeline, t.Observed, t.KeyBucket, t.PeakRate = nil, nil, nil, 0, 0
	e.Traffic, e.Peak = &t, t.ShortestPeak(t.Duration) // The busiest minute of constant traffic would be only noise.
	e.ofPeak = window.Rate / e.recording().PeakRate() * e.recording().RecordSize
	return &e
}

// worstWindows returns the experiments for one strategy. The first has the busiest consumer. A split key can be hot at
// another time, and then a second experiment shows the order that is lost. A protection runs at the peak of the largest
// tenant.
func worstWindows(spec trialSpec) (list []*Experiment, err error) {
	e, load := spec.Experiment, spec.recording()
	if !load.Bursty { // All windows have the same shares.
		window, err := load.During(load.Windows[0])
		return []*Experiment{e.sending(window)}, err
	}
	if _, protects := e.Strategies[spec.strategy].(strategy.TenantPolicy); protects {
		if peak := load.LargestTenant(); peak != nil {
			window, err := load.Surge(peak, 1)
			if window == nil {
				return nil, cmp.Or(err, errors.New("the largest tenant has too high a rate"))
			}
			return []*Experiment{e.sending(window)}, err
		}
	}

	setup, err := setupOf(spec)
	if err != nil {
		return nil, err
	}
	split := func(w *keyload.Window) (rate float64) {
		for _, p := range setup.Parts {
			if p.Share < 1 {
				rate += p.Share * w.Large[p.Position]
			}
		}
		return rate
	}
	windows := []*keyload.Window{load.WorstWindow(setup)}
	if w := load.HighestWindow(split); split(w) > split(windows[0]) {
		windows = append(windows, w)
	}
	for _, w := range windows {
		window, err := load.During(w)
		if err != nil {
			return nil, err
		}
		list = append(list, e.sending(window))
	}
	return list, nil
}

// setupOf returns the routing and the group by which a strategy's window is selected. A router that decides at run time
// has most to do where plain hashing is worst.
func setupOf(spec trialSpec) (keyload.Setup, error) {
	stream, err := openStream(spec.Experiment, spec.Seed, spec.maxPartitions())
	if err != nil {
		return keyload.Setup{}, err
	}
	t, load, n := &trial{spec: spec, stream: stream}, spec.recording(), spec.Topic.Partitions
	if err := t.prepare(t.streamInfo()); err != nil {
		return keyload.Setup{}, err
	}
	if spec.hasOtherWindows() {
		if routing := t.routing(&t.producers.phases[0], load); routing != nil {
			return keyload.Setup{Routing: routing, Group: t.group(0)}, nil
		}
	}
	return keyload.Setup{Routing: load.Hashing(n), Group: spec.groupOn(partition.Layout{{Partitions: n}}, spec.Group.Consumers)}, nil
}

// runWindows is like runBatch for such traffic. Each window has a table of keys, so the strategies run in turn.
func (o Runner) runWindows(ctx context.Context, b batch) (results []*Result, err error) {
	quiet, steps := o, 0
	quiet.Progress = nil
	for timings := range slices.Chunk(b.specs, b.timings) {
		windows, err := guarded(timings[0], worstWindows)
		if err != nil {
			return nil, err
		}
		var byWindow []*Result
		for _, e := range windows {
			for i := range timings {
				timings[i].Experiment = e
			}
			more, err := quiet.runBatch(ctx, batch{timings, b.timings, b.partitions})
			if err != nil {
				return nil, err
			}
			byWindow = append(byWindow, more...)
		}
		byWindow[0].takeWorseOrder(byWindow[len(byWindow)-1])
		results = append(results, byWindow[0])
		for ; o.Progress != nil && steps*len(b.specs) < o.steps(b)*len(results)*b.timings; steps++ {
			o.Progress()
		}
	}
	return results, nil
}

// takeWorseOrder replaces the ordering metrics of r with those of another window, if that reorders more.
func (r *Result) takeWorseOrder(other *Result) {
	if other.ReorderedShare <= r.ReorderedShare {
		return
	}
	r.SplitShare = max(r.SplitShare, other.SplitShare)
	if r.RecordsMovedShare != nil && other.RecordsMovedShare != nil {
		r.RecordsMovedShare = new(max(*r.RecordsMovedShare, *other.RecordsMovedShare))
	}
	r.OrderingSummary = other.OrderingSummary
	r.WorstKeys = other.WorstKeys
	r.HeavyKeys = other.HeavyKeys
	r.Findings = slices.DeleteFunc(r.Findings, func(f finding.Finding) bool { return f.Code == finding.NoEffect })
	for field := range reflect.TypeOf(r.OrderingSummary).Fields() {
		delete(r.Intervals, field.Tag.Get("json")) // They are the ranges of the replaced values.
	}
}

// PeakOptions configure [AtPeak]. The zero value is valid.
type PeakOptions struct {
	PeakRate    float64 // in the unit of Group.Service; the default is that of the traffic, or the one that its times show
	Growth      float64 // the factor by which that rate grows; 0 means 1
	RecordBytes float64 // the mean size, for keys that have no sizes or no counts
	MaxRecords  int     // limits a run at a constant rate, for a test or a first look; 0 means a million
}

// AtPeak completes an experiment whose traffic is only keys, with or without times, as the command simulate does. It replays
// a trace that has all records of the topic. Other traffic gets a duration that is long enough for Topic.Partitions, and a
// warm-up. keysExpire is true if keys are used for a while and then never again, so that no strategy can list the hot ones.
//
// It returns a [*finding.FieldError] for invalid traffic, and if neither the options nor the traffic give a rate.
func AtPeak(e Experiment, o PeakOptions) (_ *Experiment, keysExpire bool, err error) {
	defer partition.Recover(&err)
	in, err := keyload.Read(e.Traffic, e.Topic.Resized(0), keyload.Options{
		InBytes: e.Group.Service.PerByte, RecordBytes: o.RecordBytes, PeakRate: o.PeakRate, Window: e.Peak,
	})
	if err == nil {
		err = in.Check("PeakRate")
	}
	if err != nil {
		return nil, false, err
	}
	if in.Keys == 1 && in.Null == 0 {
		return nil, false, keyload.ErrNoKeys
	}
	peak := cmp.Or(o.Growth, 1) * in.PeakRate
	if records := peak / in.RecordSize; !(traffic.MinRate <= records && records <= traffic.MaxRate) {
		return nil, false, finding.Invalid("PeakRate", "use another rate or less growth", "%.3g records/s is out of range", records)
	}
	load := keyload.New(in.Sample, peak/in.Peak(), e.loadKey().limit)
	t := load.Compared(e.Topic.Partitions, e.threadRate(), o.MaxRecords)
	t.Ordering = in.Counted.Ordering
	t.Findings = finding.Merge(in.Counted.Findings, load.RateDoubts()) // A run cannot tell a measured rate from a stated one.

	// In less than a window, a hot key would have fewer time buckets, and so reach fewer partitions than it does in a plan.
	if bucket := in.Counted.KeyBucket; t.Keys == nil && 0 < bucket && bucket < keyload.DefaultWindow {
		const mostRecords = 10e6 // More would take minutes, and gigabytes for a backlog.
		if t.Rate*keyload.DefaultWindow.Seconds() > mostRecords {
			return nil, false, finding.Conflict("PeakRate", "Group.Service.Rate", "divide both rates by 10, which keeps the utilisation",
				"a minute has too many records to simulate its time buckets")
		}
		t.Duration = max(t.Duration, keyload.DefaultWindow)
	}
	// Without a warm-up, a router that learns would look worse than in a plan.
	e.Traffic, e.Peak, e.Warmup = t, load.WindowOf(t), t.Duration/keyload.WarmupOneIn
	return &e, load.KeysExpire(), nil
}
