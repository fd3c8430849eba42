package bench

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/partition"
)

// RunOptions controls a simulation. Results do not depend on Workers.
type RunOptions struct {
	Runs     int    // number of random seeds to take the median over; 0 means 1
	Workers  int    // number of goroutines; 0 means GOMAXPROCS
	Progress func() // if set, called 100 times per pass, possibly concurrently; see [Passes]

	// Estimate, if set, is called once before the simulation. It receives the total number of
	// records and a rough running time.
	Estimate func(records, seconds float64)

	// Memory, if set, stops a run that uses too much memory, for example because of a growing
	// backlog.
	Memory *ingest.MemoryLimit

	SkipVictims bool // skips the extra simulations that identify victims of noisy tenants

	batchSize  int // records per batch; 0 selects the default
	maxTimings int // 0 selects the default
}

// trialsPerPass limits how many trials run together on one generated workload. Each trial needs
// memory for every key.
const trialsPerPass = 16

// seedStream identifies the random sequence that supplies seeds for additional runs.
const seedStream = 300

// Passes returns the number of times that [Run] generates the workload.
func Passes(s *scenario.Scenario, o RunOptions) int {
	variants := len(s.Topic.Partitions) * len(s.Variants) * o.timings(s)
	return max(1, o.Runs) * ((variants + trialsPerPass - 1) / trialsPerPass)
}

// recordsPerSecond is a typical throughput of one worker.
const recordsPerSecond = 15e6

// estimate calls o.Estimate once, with the total for all scenarios.
func (o RunOptions) estimate(scs ...*scenario.Scenario) {
	if o.Estimate == nil {
		return
	}
	var records, seconds float64
	for _, s := range scs {
		t, err := s.Traffic()
		if err != nil {
			return // Run reports this error.
		}
		trials := max(1, o.Runs) * len(s.Topic.Partitions) * len(s.Variants) * o.timings(s)
		if s.Victims != nil && !o.SkipVictims {
			trials *= 1 + max(1, len(s.Victims.Of))
		} else if s.Workload.Tenants != nil && !o.SkipVictims {
			trials *= 2
		}
		n := t.Records() * float64(trials)
		records += n
		seconds += n / recordsPerSecond / float64(min(trials, cmp.Or(o.Workers, runtime.GOMAXPROCS(0))))
	}
	o.Estimate(records, seconds)
}

// Run simulates every strategy of a scenario at every partition count. Results are ordered by
// partition count, then by strategy, and depend only on the scenario and its random seed.
//
// It fails if a strategy cannot route the workload, if simulated time overflows, or if ctx ends.
func Run(ctx context.Context, s *scenario.Scenario, o RunOptions) ([]*Result, error) {
	o.estimate(s)
	var specs []trialSpec
	each := o.timings(s)
	for _, n := range s.Topic.Partitions {
		for _, variant := range s.Variants {
			for timing := range each {
				specs = append(specs, trialSpec{variant, n, noTenant, sim.Timing(timing)})
			}
		}
	}
	bySeed := make([][]*Result, max(1, o.Runs))
	// If one seed cannot occupy all workers, run several seeds at once.
	workers := cmp.Or(o.Workers, runtime.GOMAXPROCS(0))
	seeds := max(1, min(len(bySeed), workers/min(len(specs), trialsPerPass)))
	o.Workers = max(1, workers/seeds)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(seeds)
	for i := range bySeed {
		seed := uint64(s.Seed)
		if i > 0 {
			seed = partition.Draw(seed, seedStream, 0, i)
		}
		own := slices.Clone(specs)
		for j := range own { // Each seed also has timings of its own.
			own[j].timing += sim.Timing(i * each)
		}
		group.Go(func() error {
			for pass := range slices.Chunk(own, trialsPerPass) {
				results, err := runPass(ctx, s, pass, seed, o)
				if err != nil {
					return err
				}
				bySeed[i] = append(bySeed[i], results...)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	results := make([]*Result, len(specs)/each)
	for i := range results {
		var runs []*Result
		for _, all := range bySeed {
			runs = append(runs, all[i*each:(i+1)*each]...)
		}
		results[i] = median(runs, each)
		results[i].warnOfDelivery()
	}
	return results, nil
}

// runPass is the pipeline: scenario → workload → strategy → sim → metrics → result.
func runPass(ctx context.Context, s *scenario.Scenario, specs []trialSpec, seed uint64, o RunOptions) ([]*Result,
	error) {
	// The scenario defines a workload, which all trials share.
	stream, err := openStream(ctx, s, seed, o)
	if err != nil {
		return nil, err
	}
	// Each trial connects a strategy's router to simulated consumers and metric collectors.
	trials, err := parallelMap(o.Workers, specs, func(spec trialSpec) (*trial, error) {
		return newTrial(s, spec, stream, seed)
	})
	if err != nil {
		return nil, err
	}
	if err := feed(ctx, stream.Stream, trials, o); err != nil {
		return nil, err
	}
	return parallelMap(o.Workers, trials, (*trial).result)
}

func openStream(ctx context.Context, s *scenario.Scenario, seed uint64, o RunOptions) (*sharedStream, error) {
	t, err := s.Traffic()
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return nil, err
	}
	t.BatchSize = o.batchSize
	stream, err := t.Open(seed)
	if err != nil {
		return nil, err
	}
	shared := &sharedStream{Stream: stream, rates: stream.Rates()}
	shared.watch = watchKeys(s, shared.rates)
	if shared.keys, err = s.EncodeKeys(stream.Keys()); err != nil {
		return nil, err
	}
	if names := stream.Tenants(); names != nil {
		shared.tenants = &strategy.TenantInfo{Names: names, Rates: stream.TenantRates(), Owner: stream.TenantOf}
		err = watchTenants(s, shared)
	} else if s.Victims != nil {
		err = fmt.Errorf("victims: %w", strategy.ErrNoTenants)
	}
	if o.SkipVictims {
		shared.noisy = nil
	}
	return shared, err
}

// parallelMap applies f to every item. It returns the error of the first failing item in
// input order, so that error messages do not depend on scheduling.
func parallelMap[In, Out any](workers int, items []In, f func(In) (Out, error)) ([]Out, error) {
	results, errs := make([]Out, len(items)), make([]error, len(items))
	var group errgroup.Group
	group.SetLimit(workers)
	for i, item := range items {
		group.Go(func() error {
			results[i], errs[i] = f(item)
			return errs[i]
		})
	}
	if group.Wait() != nil {
		return nil, cmp.Or(errs...)
	}
	return results, nil
}

// A trialSpec selects a strategy variant and a partition count.
type trialSpec struct {
	scenario.Variant
	partitions int
	excluded   int32 // tenant whose records are left out (see trial.baselines), or noTenant
	timing     sim.Timing
}
