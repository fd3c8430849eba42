package bench

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file simulates recorded traffic that has times, but is not replayed. The records of a sample are too sparse to queue
// as the topic's do. So each strategy is sized for all windows and judged in all windows, as a deployed one would be, and
// the rates of its worst window are then sent for the whole run.

// inWindows reports whether the experiment has such traffic. Weighted keys count too, because only a window has their rates.
func (e *Experiment) inWindows() bool {
	t := e.Traffic
	if e.weights() != nil {
		return e.recording() != nil
	}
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

// worstWindows returns the experiments for one strategy, each with a window in which the strategy may do worst.
func worstWindows(spec replicationSpec) (list []*Experiment, err error) {
	e, load := spec.Experiment, spec.recording()
	if !load.Bursty { // All windows have the same shares.
		window, err := load.During(load.Windows[0])
		return []*Experiment{e.sending(window)}, err
	}
	stream, err := openStream(e, e.Seed, e.maxPartitions())
	if err != nil {
		return nil, err
	}
	d, err := deployRoutes(spec, stream, nil)
	if err != nil {
		return nil, err
	}
	finder := windowFinder{spec, d}
	setup, calculated := finder.setup()
	tenants, noisy := finder.protectedFrom()
	if tenants != nil && tenants.Peak(noisy) != nil { // That is where a protection has to prove itself.
		window, err := load.Surge(tenants.Peak(noisy), 1)
		if window == nil {
			return nil, cmp.Or(err, errors.New("the noisy tenant has too high a rate"))
		}
		list = append(list, e.sending(window))
	}
	if list != nil && calculated {
		return list, nil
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
	if w := load.HighestWindow(split); split(w) > split(windows[0]) { // A split key is hot at another time.
		windows = append(windows, w)
	}
	// A router that decides at run time can spread a hot key at night, and still be overloaded by all keys at noon.
	if !calculated && windows[0].Total() < load.PeakRate()/runNoise {
		windows = append(windows, load.Windows[0])
	}
	if tenants != nil && !calculated { // A protection from one tenant does nothing about the bot of another.
		if w := tenants.OverloadWithout(noisy, setup); w != nil && !slices.Contains(windows, w) {
			windows = append(windows, w)
		}
	}
	if p := &d.producers.phases[0]; p.observed != nil && !calculated && spec.hasOtherWindows() {
		// A caller's router may solve the overload of hashing, and cause another one at another time.
		likely := load.Route(inStream(load, p.observed.survey().likelySlots), keyload.Keyless(p.slots).Unkeyed)
		w := load.WorstWindow(keyload.Setup{Routing: likely, Group: d.group(0)})
		if !slices.Contains(windows, w) {
			windows = append(windows, w)
		}
	}
	followed, err := finder.followKeys()
	if err != nil {
		return nil, err
	}
	if followed.worst != nil && !slices.Contains(windows, followed.worst) {
		windows = append(windows, followed.worst)
	}
	for _, w := range windows {
		window, err := load.During(w)
		if err != nil {
			return nil, err
		}
		list = append(list, e.sending(window))
	}
	for _, e := range list {
		e.followed = followed
	}
	return list, nil
}

// followedKeys holds what a [strategy.RateFollower] does over a whole recording. The router of a run knows only the hot keys
// of one window, so it promises the order of keys that are salted at another time.
type followedKeys struct {
	split map[int]bool // the keys that lose their order
	hot   int          // the number of keys that are ever split or in a separate topic

	// worst is the window in which the strategy has its highest utilisation. That need not be where key hashing is worst,
	// because the salts of a smaller key can collide.
	worst *keyload.Window
}

// A windowFinder knows what decides in which windows of a recording a strategy does worst.
type windowFinder struct {
	spec  replicationSpec
	whole *deployment // sized for the whole recording
}

// followKeys builds the strategy's router for each window of the model, and asks it about every key. Those windows include
// the busiest ones, and the peak of each hot key. The result is zero if the routing of one window holds in the others, or if
// only records can show it.
func (f windowFinder) followKeys() (followedKeys, error) {
	if !followsRates(f.whole.strategy) || !f.spec.hasOtherWindows() || routers.Adapts(f.whole.producers.last().router) {
		return followedKeys{}, nil
	}
	load := f.spec.recording()
	windows := load.Windows
	var worst *keyload.Window
	var highest float64
	split := map[int]bool{}
	windowsAway := map[int]int{} // by key, in how many windows it is in a separate topic
	for _, w := range windows {
		during, err := f.during(w)
		if err != nil {
			return followedKeys{}, err
		}
		p := during.producers.last()
		if during.prober().isStateless(p) {
			routing := load.Route(inStream(load, p.slotsOf), during.prober().unkeyed(p, load))
			setup := keyload.Setup{Routing: routing, Group: during.group(len(during.producers.phases) - 1)}
			if utilisation := setup.UtilisationIn(w); utilisation > highest {
				worst, highest = w, utilisation
			}
		}
		for key := range f.whole.stream.keys.Len() {
			if !f.whole.stream.hashes(f.spec.Topic.Client, key) {
				continue
			}
			if routers.SplitsKey(p.router, key) {
				split[key] = true
			} else if slot, fixed := routers.FixedSlot(p.router, key); fixed && int(slot) >= p.partitions {
				windowsAway[key]++
			}
		}
	}
	alwaysAway := 0
	for key, n := range windowsAway {
		if n < len(windows) { // Records in two topics have no common order.
			split[key] = true
		} else {
			alwaysAway++
		}
	}
	return followedKeys{split: split, hot: len(split) + alwaysAway, worst: worst}, nil
}

// during returns the deployment that the strategy would have in one window of the recording.
func (f windowFinder) during(w *keyload.Window) (*deployment, error) {
	window, err := f.spec.recording().During(w)
	if err != nil {
		return nil, err
	}
	spec := f.spec
	spec.Experiment = spec.sending(window)
	stream, err := openStream(spec.Experiment, spec.Seed, spec.maxPartitions())
	if err != nil {
		return nil, err
	}
	return deployRoutes(spec, stream, nil)
}

// protectedFrom returns the tenants of the recording, and the first noisy one. The tenants are nil unless the strategy is a
// protection, and the recording has that tenant.
func (f windowFinder) protectedFrom() (_ *keyload.Tenants, noisy int) {
	load := f.spec.recording()
	indexes := indexesOf[int](load.Table.TenantNames(), f.whole.stream.noisyTenants(f.spec))
	if _, protects := f.whole.strategy.(strategy.TenantPolicy); !protects || indexes == nil {
		return nil, 0
	}
	return load.Tenants(), indexes[0]
}

// setup returns the routing and the group by which a strategy's window is selected. For a router that decides at run
// time, calculated is false, and the routing is plain hashing: such a router has most to do where hashing is worst.
func (f windowFinder) setup() (_ keyload.Setup, calculated bool) {
	spec, load, n := f.spec, f.spec.recording(), f.spec.Topic.Partitions
	if spec.hasOtherWindows() {
		if routing := f.whole.routing(&f.whole.producers.phases[0], load); routing != nil {
			return typically(load, keyload.Setup{Routing: routing, Group: f.whole.group(0)}, f.whole.assignments()), true
		}
	}
	layout := routers.Layout{{Partitions: n}}
	hashing := keyload.Setup{Routing: load.Hashing(n), Group: spec.groupOn(layout, spec.Group.Consumers)}
	return typically(load, hashing, spec.assignmentsOn(layout)), false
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
			s := timings[0].strategy
			if _, protects := e.Strategies[s].(strategy.TenantPolicy); protects && byWindow != nil {
				e.Strategies = slices.Clone(e.Strategies)
				e.Strategies[s] = byWindow[0].Strategy // A deployed protection has one size in all windows.
			}
			for i := range timings {
				timings[i].Experiment = e
			}
			more, err := quiet.runBatch(ctx, batch{timings, b.timings, b.partitions})
			if err != nil {
				return nil, err
			}
			byWindow = append(byWindow, more...)
		}
		for _, other := range byWindow[1:] {
			byWindow[0] = worse(byWindow[0], other)
		}
		results = append(results, byWindow[0])
		for ; o.Progress != nil && steps*len(b.specs) < o.steps(b)*len(results)*b.timings; steps++ {
			o.Progress()
		}
	}
	return results, nil
}

// runNoise is the factor by which two runs of equal load can differ in their utilisation. Without it, chance would decide
// which window a result shows.
const runNoise = 1.02

// worse returns the result of the window with the busier consumer, and gives it the worse order and delay of both.
func worse(first, other *Result) *Result {
	if other.Utilisation > runNoise*first.Utilisation {
		first, other = other, first
	}
	first.takeWorseOrder(other)
	first.Delay = worseDelay(first.Delay, other.Delay)
	for _, metric := range []string{"delayedKeyShare", "delayedTenants", "otherUtilisation"} {
		delete(first.Intervals, metric)
	}
	return first
}

// takeWorseOrder replaces the ordering metrics of r with those of another window, if that reorders more.
func (r *Result) takeWorseOrder(other *Result) {
	if other.ReorderedShare <= r.ReorderedShare {
		return
	}
	r.SplitShare = max(r.SplitShare, other.SplitShare)
	if r.RecordsMovedShare != nil && other.RecordsMovedShare != nil && *other.RecordsMovedShare > *r.RecordsMovedShare {
		r.KeysMovedShare, r.RecordsMovedShare, r.OvertakenRecords = other.KeysMovedShare, other.RecordsMovedShare, other.OvertakenRecords
	}
	r.DivertedShare, r.DivertedKeys = other.DivertedShare, other.DivertedKeys
	r.OrderingSummary = other.OrderingSummary
	r.WorstKeys = other.WorstKeys
	r.HeavyKeys = other.HeavyKeys
	r.Findings = slices.DeleteFunc(r.Findings, func(f finding.Finding) bool { return f.Code == finding.NoEffect })
	maps.DeleteFunc(r.Intervals, func(metric string, _ [2]float64) bool { return measuresOrder(metric) }) // of the replaced values
}

// measuresOrder reports whether a metric is part of [metrics.OrderingSummary].
func measuresOrder(metric string) bool {
	fields := reflect.VisibleFields(reflect.TypeFor[metrics.OrderingSummary]())
	return slices.ContainsFunc(fields, func(f reflect.StructField) bool { return f.Tag.Get("json") == metric })
}

// PeakOptions are the options of [AtPeak]. The zero value is valid if the traffic gives a rate.
type PeakOptions struct {
	// PeakRate is the rate of the topic in its busiest window. It is in records/s, or in bytes/s if Group.Service.PerByte is
	// set. The default is the rate that the traffic states, or else the one that its recorded times show.
	PeakRate float64
	// Growth multiplies that rate, so 1.5 means 50% more traffic. The default is 1.
	Growth float64
	// RecordBytes is the mean size of a record in bytes, for keys that were recorded without sizes or without counts.
	RecordBytes float64
	// MaxRecords limits the number of records in a run at a constant rate. The default is a million. A lower number makes a
	// test or a first look faster.
	MaxRecords int
}

// AtPeak returns a copy of e that simulates the topic at its peak rate. Use it if the traffic is only a set of keys, with or
// without times, and you do not want to choose a duration and a warm-up yourself. The command keyspread simulate prepares its
// input in the same way.
//
// A trace that has all records of the topic is replayed. Any other traffic gets a duration that gives enough records for
// Topic.Partitions, and a warm-up. AtPeak replaces the fields Traffic, Peak and Warmup.
//
// It returns a [*finding.FieldError] if the traffic or the target is invalid, if neither the options nor the traffic give a rate,
// or if that rate is too high or too low to simulate. The error is plan.ErrNoKeys if no record has a key, and a plain error if
// there are no records. A faulty partitioner gives a [*partition.Fault], and any other panic a [*partition.PanicError].
func AtPeak(e Experiment, o PeakOptions) (_ *Experiment, err error) {
	defer fault.Recover(&err)
	if err := e.checkTarget(); err != nil {
		return nil, err
	}
	in, err := keyload.Read(e.Traffic, e.Topic.Resized(0), keyload.Options{
		InBytes: e.Group.Service.PerByte, RecordBytes: o.RecordBytes, PeakRate: o.PeakRate, Window: e.Peak,
	})
	if err == nil {
		err = in.Check("PeakRate")
	}
	if err != nil {
		return nil, err
	}
	if in.Keys == 1 && in.Null == 0 {
		return nil, keyload.ErrNoKeys
	}
	peak := cmp.Or(o.Growth, 1) * in.PeakRate
	if records := peak / in.RecordSize; !(traffic.MinRate <= records && records <= traffic.MaxRate) {
		return nil, finding.Invalid("PeakRate", "use another rate or less growth", "%.3g records/s is out of range", records)
	}
	load := keyload.New(in.Sample, peak/in.Peak(), e.loadKey().limit)
	t := load.Compared(e.Topic.Partitions, e.threadRate(), o.MaxRecords)
	t.Ordering = in.Counted.Ordering
	t.Findings = finding.Merge(in.Counted.Findings, load.RateDoubts()) // A run cannot tell a measured rate from a stated one.

	// In less than a window, a hot key would have fewer time buckets, and so reach fewer partitions than it does in a plan.
	if bucket := in.Counted.KeyBucket; t.Keys == nil && 0 < bucket && bucket < keyload.DefaultWindow {
		const mostRecords = 10e6 // More would take minutes, and gigabytes for a backlog.
		if t.Rate*keyload.DefaultWindow.Seconds() > mostRecords {
			return nil, finding.Conflict("PeakRate", "Group.Service.Rate", "divide both rates by 10, which keeps each consumer's load against its capacity",
				"a minute has too many records to simulate its time buckets")
		}
		t.Duration = max(t.Duration, keyload.DefaultWindow)
	}
	// Without a warm-up, a router that learns would look worse than in a plan.
	e.Traffic, e.Peak, e.Warmup = t, load.WindowOf(t), t.Duration/keyload.WarmupOneIn
	return &e, nil
}

// RecordedPeak returns the rate of recorded traffic in its busiest window, in records/s. A window of 0 means a minute. The
// result is 0 if the records have no times, or if their times would give a false peak.
//
// It returns a [*finding.FieldError] if the traffic is invalid. A faulty partitioner gives a [*partition.Fault], and any other
// panic a [*partition.PanicError].
func RecordedPeak(t *traffic.Traffic, topic partition.Topic, window time.Duration) (_ float64, err error) {
	defer fault.Recover(&err)
	if t.Trace == nil && t.Timeline == nil {
		return 0, nil
	}
	in, err := keyload.Read(t, topic.Resized(0), keyload.Options{Window: window})
	if err != nil {
		return 0, err
	}
	return in.PeakRate, nil
}
