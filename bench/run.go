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
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition/fault"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// Run simulates each strategy of an experiment, and returns the results in the same order. They depend only on the
// experiment.
//
// The generator's keys, such as user-0, stand for real keys whose names are unknown. So their utilisation and imbalance
// are medians over other names, and the simulation has names near that median; see [Result.KeySets].
//
// A trace that has a Rate or a PeakRate is scaled with its bursts. The utilisation is that of the worst window, as in a plan,
// and the run sends the rates of that window.
//
// It returns a [*finding.FieldError] if the experiment is invalid, a [*StrategyError] if a strategy cannot be
// simulated, and the error of ctx if that ends. If a partitioner or a router breaks its rules, the StrategyError
// wraps a [*partition.Fault]. A panic outside a partitioner's function gives a [*partition.PanicError].
func Run(ctx context.Context, e *Experiment) ([]*Result, error) { return Runner{}.Run(ctx, e) }

// Sized returns the strategies of an experiment with the sizes that [Run] would give them, without simulating them. A
// caller can thus size strategies for an ordinary day, and run them on other traffic. The errors are those of Run.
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
		t := replication{spec: replicationSpec{Experiment: e, strategy: i}, stream: stream}
		if list[i], err = sized(s, t.streamInfo()); err != nil {
			return nil, &StrategyError{Strategy: i, Err: err}
		}
	}
	return list, nil
}

// HasHotKey reports whether the traffic of an experiment has a key that salting or isolation should treat: one that
// reaches half the mean load of a partition, that exceeds the limit of its thread, or that chosen salts would move, on today's
// count or on the largest. The errors are those of [Run].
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
	// Several smaller keys can overload a consumer together.
	moves := false
	stream.tenants = nil // Finding the noisy tenant would take a pass over the keys.
	info := (&replication{spec: replicationSpec{Experiment: e}, stream: stream}).streamInfo()
	info.OnHotKeys = func(keys int) { moves = moves || keys > 0 }
	for _, n := range slices.Compact([]int{e.PartitionsToday, e.maxPartitions()}) {
		info.Topic.Partitions = n
		if _, err := (&strategy.Salted{Chosen: true}).Builder(info); err != nil {
			return false, err
		}
	}
	return moves, nil
}

// A Runner controls how experiments are run. The zero value is what [Run] uses.
type Runner struct {
	Runs    int // number of seeds to take the median over; 0 means 1
	Workers int // number of goroutines, which does not affect the results; 0 means GOMAXPROCS

	// MaxTimings limits the values of [sim.Timing] that are simulated per seed. It is rounded up to an odd number,
	// and 0 means 31. Large experiments use fewer.
	MaxTimings int
	// MaxKeySets limits the sets of names over which invented keys get their medians, for a test or a first look.
	// 0 means 1,001.
	MaxKeySets int
	// KeepNames runs invented keys under their generated names, and takes the balance from the records of the run. That
	// is for a comparison with real clients, which get those very records from [Generate].
	KeepNames bool

	// Progress, if set, is called [Work].Steps times, possibly concurrently.
	Progress func()
	// Check, if set, is called regularly, and its error ends the run. It can limit the memory for a backlog.
	Check func() error
}

// A StrategyError reports that a strategy does not suit an experiment, or that simulated time overflowed.
type StrategyError struct {
	Experiment int   // index in the arguments of [Runner.Run]
	Strategy   int   // index in [Experiment.Strategies]
	Err        error // the cause, which may be a [*partition.Fault]
}

// Error returns "Strategies[index]: cause".
func (e *StrategyError) Error() string { return fmt.Sprintf("Strategies[%d]: %v", e.Strategy, e.Err) }

// Unwrap returns the cause.
func (e *StrategyError) Unwrap() error { return e.Err }

// Run is like the function [Run] for several experiments, whose results it concatenates. Neighbours with the same
// Traffic pointer and seed share the generated records, which saves time. The errors are those of Run, and that of Check.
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
	return results, nil
}

// A batch holds the replications that one seed needs for experiments with the same traffic.
type batch struct {
	specs      []replicationSpec // the timings of each strategy are adjacent
	timings    int
	partitions int // the highest count of any replication
}

// batches groups neighbouring experiments that can share their records. Grouping only neighbours keeps the results in
// order.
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

// sameStream reports whether two experiments agree in what openStream reads, apart from the partition count.
func sameStream(a, b *Experiment) bool {
	return a.Traffic == b.Traffic && a.Seed == b.Seed && a.Topic.Encoding == b.Topic.Encoding &&
		slices.Equal(a.NoisyTenants, b.NoisyTenants)
}

// newBatch lists the replications of experiments, of which the first has the given index.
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
				spec.keepNames = o.KeepNames
				b.specs = append(b.specs, spec)
			}
		}
	}
	return b
}

// Limits for the number of timings. The budgets are in records per strategy. All but changeTimings trade running time
// for coverage: with fewer timings, a real run falls outside the reported range more often.
const (
	// maxTimings samples a commit interval of 5 s about every 0.16 s.
	maxTimings = 31
	// changeTimings are the typical case and both extremes of data loss, which even the largest run needs.
	changeTimings = 3
	// changeBudget is well under a second of one worker's time; see [Runner.Estimate].
	changeBudget = 4_000_000
	// steadyBudget is lower, because without a change, timing matters little, and only for a small backlog.
	steadyBudget = 400_000
)

// timings returns how many values of [sim.Timing] to simulate. The number is odd, so that a median
// is the result of a run.
func (o Runner) timings(e *Experiment, partitions int) int {
	if e.Group.IdealQueues {
		return 1
	}
	// A key costs about as much as a record, and a partition as much as its row of watched keys.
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

// replicationsPerPass limits how many replications run together on one generated workload. Each replication needs memory for every key,
// and each further pass generates the traffic again. The value does not affect results.
func (b batch) replicationsPerPass() int {
	const (
		keysPerPass  = 8_000_000 // of all replications together, which then take about 200 MB
		fewest, most = 4, 16     // With fewer, generating would take most of the time. More would save little of it.
	)
	t := b.specs[0].Traffic
	keys := max(1, t.Users.Count, cmp.Or(t.Keys, new(keytable.Table)).Len())
	// A replication also holds each record until its commit, by default for 5 s. Such a record takes as much memory as two keys.
	uncommitted := t.Records() * min(1, 5/t.Length().Seconds())
	keys = max(keys, int(min(2*uncommitted, keysPerPass)))
	return min(max(keysPerPass/keys, fewest), most)
}

// seedStream identifies the random sequence that supplies seeds for additional runs.
//
// Any number will do that no other use of [routers.Draw] has.
const seedStream = 300

// runBatch runs a batch with every seed, and returns one result per strategy.
func (o Runner) runBatch(ctx context.Context, b batch) ([]*Result, error) {
	if b.specs[0].inWindows() {
		return o.runWindows(ctx, b)
	}
	bySeed := make([][]*Result, max(1, o.Runs))

	// If one seed cannot occupy all workers, several seeds run at once.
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

// runSeed returns the result of each replication in the run with the given index.
func (o Runner) runSeed(ctx context.Context, b batch, run int) (results []*Result, err error) {
	seed := b.specs[0].Seed
	// The first run keeps the experiment's seed, so more runs add to a single run and do not replace it.
	if run > 0 {
		seed = routers.Draw(seed, seedStream, 0, run)
	}
	specs := slices.Clone(b.specs)
	for i := range specs { // Each seed also has timings of its own.
		specs[i].timing += sim.Timing(run * b.timings)
	}
	for pass := range slices.Chunk(specs, b.replicationsPerPass()) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		stream, err := openStream(pass[0].Experiment, seed, b.partitions)
		if err != nil {
			return nil, err
		}
		more, err := o.runPass(ctx, stream, pass)
		if err != nil {
			return nil, err
		}
		results = append(results, more...)
	}
	return results, nil
}

// runPass is the pipeline: traffic → strategy → sim → metrics → result.
func (o Runner) runPass(ctx context.Context, stream *sharedStream, specs []replicationSpec) ([]*Result, error) {
	stream.maxKeySets = o.MaxKeySets
	replications, err := parallelMap(o.Workers, specs, func(spec replicationSpec) (*replication, error) {
		m, err := stream.mediansFor(ctx, spec)
		if err != nil {
			return nil, err
		}
		return stream.newReplication(spec, m)
	})
	if err != nil {
		return nil, err
	}
	if err := o.feed(ctx, stream.Stream, replications); err != nil {
		return nil, err
	}
	return parallelMap(o.Workers, replications, (*replication).result)
}

// A failer is a replication or its spec.
type failer interface{ fail(error) error }

// guarded returns f(item), and attributes an error or a panic to the strategy of the item.
func guarded[In failer, Out any](item In, f func(In) (Out, error)) (_ Out, err error) {
	defer func() {
		if err != nil {
			err = item.fail(err)
		}
	}()
	defer fault.Recover(&err)
	return f(item)
}

// parallelMap applies f to every item, as guarded does. It returns the error of the first failing item in
// input order, so that error messages do not depend on scheduling.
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

// Work is the size of a call to [Runner.Run].
type Work struct {
	Records float64 // simulated in all replications together
	Seconds float64 // a rough running time
	Steps   int     // calls of [Runner.Progress]
}

// Estimate returns the work for experiments, which must be valid.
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

// steps counts the calls of Progress for a batch.
func (o Runner) steps(b batch) int {
	passes := (len(b.specs) + b.replicationsPerPass() - 1) / b.replicationsPerPass()
	return max(1, o.Runs) * passes * stepsPerPass
}
