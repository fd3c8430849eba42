package bench

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/routers"
)

// Run simulates each strategy of an experiment on the same traffic, and returns one result for each, in the order of
// e.Strategies. The results depend only on the experiment, including its Seed, and not on the number of CPUs.
//
// Where a key lands depends on its hash, and generated keys have arbitrary hashes. So Run repeats the placement with many key
// sets, which are random renamings of the generated keys, and reports the median utilisation and imbalance. It then simulates
// lag and latency with a key set that is close to that median. Recorded keys keep their names. See [Result.KeySets], and
// "The names of generated keys" in package [traffic].
//
// A sticky assignor, or the broker's uniform one, does not guarantee which partitions share a consumer. Run then reports the
// median utilisation over the assignments that the group can end up with, and simulates one of those that is near the median.
// See [Result.Assignments].
//
// If a recorded trace has a Rate or a PeakRate, it is scaled to that rate together with its bursts. Run then reports the
// utilisation of the worst window, as a plan does, and simulates the rates of that window.
//
// Run returns a [*finding.FieldError] if the experiment is invalid, a [*StrategyError] if a strategy cannot be simulated, and
// the error of ctx if that is cancelled. If a partitioner or a router breaks its rules, for example by returning a partition
// that does not exist, the StrategyError wraps a [*partition.Fault]. A panic outside the function of a partitioner or of
// [strategy.FromFunc] gives a [*partition.PanicError].
func Run(ctx context.Context, e *Experiment) ([]*Result, error) { return Runner{}.Run(ctx, e) }

// Sized returns the strategies of an experiment with the parameters that [Run] would choose for them from the traffic, such as
// the number of keys to isolate; see [strategy.Sizer]. It simulates nothing. Use it to configure strategies for an ordinary
// day, and then run them on other traffic, such as a surge. The errors are those of Run.
func Sized(e *Experiment) (_ []strategy.Strategy, err error) {
	defer fault.Recover(&err)
	if err := e.Validate(); err != nil {
		return nil, err
	}
	e = e.withDefaults()
	stream, err := openStream(e, e.Seed, e.maxPartitions())
	if err != nil {
		return nil, err
	}
	list := slices.Clone(e.Strategies)
	for i, s := range list {
		model := quotaModel{spec: replicationSpec{Experiment: e, strategy: i}, stream: stream}
		if list[i], err = sized(s, model.streamInfo()); err != nil {
			return nil, &StrategyError{Strategy: i, Err: err}
		}
	}
	return list, nil
}

// HasHotKey reports whether the traffic of an experiment has a key that is worth salting or isolating. That is so if a key's
// peak rate exceeds half the mean load of a partition, or alone takes a consumer thread above e.Target. It is also so if
// the chosen salts of [strategy.Salted] would move a key, with today's partition count or with the largest count of the
// experiment. The errors are those of [Run].
func HasHotKey(e *Experiment) (_ bool, err error) {
	defer fault.Recover(&err)
	if err := e.Validate(); err != nil {
		return false, err
	}
	e = e.withDefaults()
	stream, err := openStream(e, e.Seed, e.maxPartitions())
	if err != nil {
		return false, err
	}
	peaks := stream.peaks(e)
	if len(peaks.Keys) > 0 && peaks.Keys[0].Rate > sizing.HotRate(peaks.Total, e.maxPartitions(), e.loadKey().limit) {
		return true, nil
	}
	// No key is hot by itself, but several smaller ones can overload a consumer together. Chosen salts would then move some.
	moves := false
	stream.tenants = nil // Salts do not need the noisy tenant, and finding it would take a pass over the keys.
	info := streamInfo(replicationSpec{Experiment: e}, stream)
	info.OnHotKeys = func(keys int) { moves = moves || keys > 0 }
	for _, n := range slices.Compact([]int{e.PartitionsToday, e.maxPartitions()}) {
		info.Topic.Partitions = n
		if _, err := (&strategy.Salted{Chosen: true}).Builder(info); err != nil {
			return false, err
		}
	}
	return moves, nil
}

// A Runner runs experiments with other settings than the defaults. The function [Run] uses the zero value. This takes the
// median over five random seeds:
//
//	results, err := bench.Runner{Runs: 5}.Run(ctx, e)
type Runner struct {
	// Runs is the number of random seeds with which each strategy is simulated. A result has the medians over them. The
	// default is 1, and the first seed is always the experiment's own.
	Runs int
	// Workers is the number of goroutines that simulate in parallel. It does not affect the results. The default is
	// GOMAXPROCS.
	Workers int

	// MaxTimings limits the number of timings that are simulated for each seed. A timing is one choice of the moments at which
	// the clients' timers fire, such as those for commits and metadata refresh; see [sim.Timing]. An even number is rounded
	// up, so that the median is the result of one simulation. The default is 31. Experiments with many records get fewer
	// timings, to save time.
	MaxTimings int
	// MaxKeySets limits the number of key sets, or random renamings of the generated keys, over which the medians are taken.
	// The default is 1,001. A lower number makes a test or a first look faster, and its medians less precise.
	MaxKeySets int
	// KeepNames turns the renaming off, so that generated keys keep names such as user-0. The balance is then taken from the
	// records of the run. Use it for a comparison with real clients, which get those very records from [Generate].
	KeepNames bool
	// LoadsOnly asks only for the utilisation with its range, the loads of the consumers, the bound and the ordering loss. Those
	// are the same as without it. Where they follow from the rates of the keys, no record is simulated, which makes a curve
	// over many partition counts several times as fast. The other metrics are then those of a run without records.
	LoadsOnly bool

	// Progress, if not nil, is called after each step of the work, possibly from several goroutines at once. [Runner.Estimate]
	// gives the number of steps.
	Progress func()
	// Check, if not nil, is called regularly during a simulation. If it returns an error, the run ends with that error. For
	// example, it can stop a run whose backlog takes too much memory.
	Check func() error
}

// A StrategyError reports that one strategy could not be simulated. Its parameters may be invalid or not suit the experiment,
// its router may have failed, or the simulated time may have overflowed.
type StrategyError struct {
	Experiment int   // the index of the experiment in the arguments of [Runner.Run]
	Strategy   int   // the index of the strategy in [Experiment.Strategies]
	Err        error // the cause, which may be a [*partition.Fault]
}

// Error returns "Strategies[index]: cause".
func (e *StrategyError) Error() string { return fmt.Sprintf("Strategies[%d]: %v", e.Strategy, e.Err) }

// Unwrap returns the cause.
func (e *StrategyError) Unwrap() error { return e.Err }

// Run is like the function [Run], but takes any number of experiments. It returns the results of the first experiment,
// followed by those of the second, and so on. Consecutive experiments with the same Traffic pointer, Seed, key encoding and
// NoisyTenants share their generated records, which saves time. The errors are those of the function Run, and that of Check.
func (o Runner) Run(ctx context.Context, experiments ...*Experiment) (results []*Result, err error) {
	defer fault.Recover(&err)
	if ctx == nil {
		return nil, finding.Invalid("ctx", "", "is missing")
	}
	for _, e := range experiments {
		if err := e.Validate(); err != nil {
			return nil, err
		}
	}
	for _, b := range o.batches(experiments) {
		more, err := o.runObserving(ctx, b)
		if err != nil {
			return nil, err
		}
		results = append(results, more...)
	}
	next := 0
	for _, e := range experiments {
		for _, s := range e.withDefaults().Strategies {
			results[next].complete(e, s)
			next++
		}
	}
	return results, nil
}

// A batch lists the replications that one seed needs, for experiments that have the same records. A replication is one
// simulation of one strategy, with one seed and one [sim.Timing].
type batch struct {
	specs      []replicationSpec // ordered by experiment, then by strategy, then by timing
	timings    int               // the number of replications of each strategy
	partitions int               // the highest partition count of any replication
}

// batches groups consecutive experiments that can share their records. It does not look further ahead, so that the results
// stay in the order of the experiments.
func (o Runner) batches(experiments []*Experiment) (list []batch) {
	for first := 0; first < len(experiments); {
		var group []*Experiment
		for _, e := range experiments[first:] {
			if !sameStream(experiments[first], e) {
				break
			}
			e = e.withDefaults()
			if len(group) > 0 && group[0].loadKey() == e.loadKey() {
				e.recording = group[0].recording
			}
			group = append(group, e)
		}
		list = append(list, o.newBatch(first, group))
		first += len(group)
	}
	return list
}

// sameStream reports whether two experiments have the same records. It compares the fields that openStream reads. The
// partition count may differ, because a batch opens its stream for the highest one.
func sameStream(a, b *Experiment) bool {
	return a.Traffic == b.Traffic && a.Seed == b.Seed && a.Topic.Encoding == b.Topic.Encoding &&
		slices.Equal(a.NoisyTenants, b.NoisyTenants)
}

// newBatch lists the replications of some experiments. first is the index that experiments[0] has in the arguments of
// [Runner.Run], which a StrategyError reports.
func (o Runner) newBatch(first int, experiments []*Experiment) (b batch) {
	for _, e := range experiments {
		b.partitions = max(b.partitions, e.maxPartitions())
	}
	for _, e := range experiments {
		// All experiments of a batch get the same timings, so that their results are comparable.
		b.timings = max(b.timings, o.timings(e, b.partitions))
	}
	for i, e := range experiments {
		for s := range e.Strategies {
			for timing := range sim.Timing(b.timings) {
				spec := replicationSpec{Experiment: e, index: first + i, strategy: s, timing: timing}
				spec.keepNames, spec.loadsOnly = o.KeepNames, o.LoadsOnly
				b.specs = append(b.specs, spec)
			}
		}
	}
	return b
}

// These constants decide how many timings are simulated. A budget is the number of records that all timings of one strategy
// may simulate together. Lower budgets and a lower maxTimings would save time, but a real system would fall outside the
// reported range more often.
const (
	// maxTimings is enough to sample the default commit interval of 5 s about every 0.16 s.
	maxTimings = 31
	// changeTimings is the minimum for a run with a rebalance, however large the run is. The first three timings are the
	// typical case and both extremes of data loss.
	changeTimings = 3
	// changeBudget applies to a run with a rebalance. It takes one worker well under a second; see [Runner.Estimate].
	changeBudget = 4_000_000
	// steadyBudget applies to all other runs. It is lower because, without a rebalance, the timers matter little, and only if
	// the backlog is small.
	steadyBudget = 400_000
)

// timings returns how many values of [sim.Timing] to simulate for each strategy and seed. The number is odd, so that the
// median is the result of one replication. Ideal queues have no timers, and so need only one. Nor do the timers change the
// loads of a stable group that its fetches and polls cannot hold up.
func (o Runner) timings(e *Experiment, partitions int) int {
	if e.Group.IdealQueues || o.LoadsOnly && !e.rebalances() && !engine.ClientsCanStall(e.Kafka, e.meanRecord()) {
		return 1
	}
	// The cost of a replication is counted in records. Setting up a key takes about as long as simulating a record. So does
	// each counter of the table that has the records of the largest keys on each partition.
	t := e.Traffic
	cost := t.Records() + float64(t.Users.Count+partitions*collect.MaxWatchedKeys)
	if t.Keys != nil && !t.Replays() {
		cost += float64(t.Keys.Len())
	}
	n := steadyBudget / cost
	if e.rebalances() {
		n = max(changeBudget/cost, changeTimings)
	}
	return int(min(n, float64(cmp.Or(o.MaxTimings, maxTimings)))) | 1
}

// seedStream identifies the random sequence from which the seeds are drawn if Runner.Runs is above 1. Any number will do that
// no other caller of [routers.Draw] uses.
const seedStream = 300

// runBatch simulates a batch with every seed. It returns one result for each strategy, with the medians over all seeds and
// timings. A recording that has times but is not replayed takes another path, which first finds each strategy's worst windows.
func (o Runner) runBatch(ctx context.Context, b batch) ([]*Result, error) {
	if b.specs[0].inWindows() {
		return o.runWindows(ctx, b)
	}
	bySeed := make([][]*Result, max(1, o.Runs))

	// If the replications of one pass are too few to keep all workers busy, several seeds run at once and divide the workers.
	workers := cmp.Or(o.Workers, runtime.GOMAXPROCS(0))
	seeds := max(1, min(len(bySeed), workers/min(len(b.specs), b.replicationsPerPass())))
	o.Workers = max(1, workers/seeds)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(seeds)
	for i := range bySeed {
		group.Go(func() (err error) {
			defer fault.Recover(&err)
			bySeed[i], err = o.runSeed(ctx, b, i)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}

	var results []*Result
	for from := 0; from < len(b.specs); from += b.timings {
		var runs []*Result
		for _, all := range bySeed {
			runs = append(runs, all[from:from+b.timings]...)
		}
		results = append(results, median(runs, b.timings))
	}
	return results, nil
}

// runSeed simulates a batch with one seed, and returns a result for each element of b.specs. run counts the seeds from 0.
func (o Runner) runSeed(ctx context.Context, b batch, run int) (results []*Result, err error) {
	seed := b.specs[0].Seed
	// The first run uses the experiment's own seed. So raising Runner.Runs adds samples, and keeps those that there were.
	if run > 0 {
		seed = routers.Draw(seed, seedStream, 0, run)
	}
	specs := slices.Clone(b.specs)
	for i := range specs { // Each seed gets other timings, so that more seeds also cover more timings.
		specs[i].timing += sim.Timing(run * b.timings)
	}
	for len(specs) > 0 {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		stream, err := openStream(specs[0].Experiment, seed, b.partitions)
		if err != nil {
			return nil, err
		}
		n := withinBacklog(specs[:min(len(specs), b.replicationsPerPass())], stream)
		more, err := o.runPass(ctx, stream, specs[:n])
		if err != nil {
			return nil, err
		}
		results, specs = append(results, more...), specs[n:]
	}
	return results, nil
}

// runPass simulates several replications on the same records, and returns their results. It is the core of the package, and
// has three steps:
//
//   - Build each replication. For generated keys, that includes evaluating its strategy over the key sets, and choosing one
//     near the median. If the assignor guarantees no assignment, one of those is chosen in the same way.
//   - Feed the records to all replications. Each routes them with its strategy, and simulates its consumers.
//   - Let the consumers finish their backlog, and collect the metrics.
func (o Runner) runPass(ctx context.Context, stream *sharedStream, specs []replicationSpec) ([]*Result, error) {
	stream.maxKeySets = o.MaxKeySets
	replications, err := parallelMap(o.Workers, specs, func(spec replicationSpec) (*replication, error) {
		m, err := stream.mediansFor(ctx, spec)
		if err != nil {
			return nil, err
		}
		g, err := sampleGroup(ctx, spec, stream, m)
		if err != nil {
			return nil, err
		}
		return stream.newReplication(spec, m, g)
	})
	if err != nil {
		return nil, err
	}
	if err := o.feed(ctx, stream.Stream, replications); err != nil {
		return nil, err
	}
	return parallelMap(o.Workers, replications, (*replication).result)
}

// A failer can wrap an error in a StrategyError that names its strategy. Both replication and replicationSpec are failers.
type failer interface{ fail(error) error }

// guarded calls f(item). If f returns an error or panics, guarded returns a StrategyError for the item's strategy. A caller's
// own strategy runs on our goroutines, where the caller could not recover from a panic.
func guarded[In failer, Out any](item In, f func(In) (Out, error)) (_ Out, err error) {
	defer func() {
		if err != nil {
			err = item.fail(err)
		}
	}()
	defer fault.Recover(&err)
	return f(item)
}

// parallelMap calls f for every item through guarded, on up to workers goroutines, and returns the results in the order of the
// items. If several calls fail, it returns the error of the earliest item, so that the error does not depend on scheduling.
func parallelMap[In failer, Out any](workers int, items []In, f func(In) (Out, error)) ([]Out, error) {
	results, errs := make([]Out, len(items)), make([]error, len(items))
	var group errgroup.Group
	group.SetLimit(workers)
	for i, item := range items {
		group.Go(func() error {
			results[i], errs[i] = guarded(item, f)
			return errs[i]
		})
	}
	if group.Wait() != nil {
		return nil, cmp.Or(errs...)
	}
	return results, nil
}

// Work is an estimate of the size of a call of [Runner.Run], for example for a progress bar.
type Work struct {
	Records float64 // the number of records in all simulations together
	Seconds float64 // a rough running time, based on a typical machine
	Steps   int     // the number of calls of [Runner.Progress]
}

// Estimate returns the work that [Runner.Run] would do for the experiments, without simulating them. They must be valid, so
// call [Experiment.Validate] first.
func (o Runner) Estimate(experiments ...*Experiment) (w Work) {
	const recordsPerSecond = 15e6 // a typical throughput of one worker
	runs := max(1, o.Runs)
	for _, b := range o.batches(experiments) {
		e := b.specs[0]
		replications := runs * len(b.specs)
		records := e.Traffic.Records() * float64(replications)
		workers := min(replications, cmp.Or(o.Workers, runtime.GOMAXPROCS(0)))
		w.Records += records
		w.Seconds += records / recordsPerSecond / float64(workers)
		w.Steps += o.steps(b)
	}
	return w
}

// steps returns how often a batch calls Progress, over all of its seeds and passes.
func (o Runner) steps(b batch) int { return max(1, o.Runs) * len(b.specs) * stepsPerReplication }
