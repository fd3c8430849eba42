package bench

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// RunOptions say how a scenario is run. No result depends on Workers or Progress.
type RunOptions struct {
	Runs     int    // random seeds, of which results are medians; 0: 1
	Workers  int    // goroutines; 0: GOMAXPROCS
	Progress func() // called a hundred times for each of Passes, from several goroutines; may be nil

	// Estimate is called once before the work starts, unless it is nil. It gets the number of
	// records over all rows and runs, and a rough running time in seconds.
	Estimate func(records, seconds float64)

	// Memory stops a run that exceeds the limit, as an ever-growing backlog does. Nil means no limit.
	Memory *ingest.MemoryLimit

	SkipVictims bool // does not look for victims of noisy tenants, which takes as long as all else
}

// trialsPerPass is how many rows share one generated stream at most: each keeps what
// it must know of every key.
const trialsPerPass = 16

// seedStream is the stream of partition.Draw for the random seeds of further runs.
const seedStream = 300

// Passes returns how often the traffic of a scenario is generated.
func Passes(s *Scenario, o RunOptions) int {
	variants := len(s.Topic.Partitions) * len(s.Variants)
	return max(1, o.Runs) * ((variants + trialsPerPass - 1) / trialsPerPass)
}

// recordsPerSecond is a typical throughput of one worker.
const recordsPerSecond = 15e6

// estimate calls o.Estimate for the scenarios together.
func (o RunOptions) estimate(scs ...*Scenario) {
	if o.Estimate == nil {
		return
	}
	var records, seconds float64
	for _, s := range scs {
		t, _, err := s.traffic()
		if err != nil {
			return // the run reports it
		}
		cells := max(1, o.Runs) * len(s.Topic.Partitions) * len(s.Variants)
		if s.Victims != nil && !o.SkipVictims {
			cells *= 1 + max(1, len(s.Victims.Of))
		} else if s.Workload.Tenants != nil && !o.SkipVictims {
			cells *= 2
		}
		n := t.Records() * float64(cells)
		records += n
		seconds += n / recordsPerSecond / float64(min(cells, cmp.Or(o.Workers, runtime.GOMAXPROCS(0))))
	}
	o.Estimate(records, seconds)
}

// Run plays the traffic of a scenario through each of its strategies at each of its
// partition counts, and returns a result for each, by count and then in the order
// of the strategies. They are determined by the scenario to the byte.
//
// Errors are those of keys that a client cannot take, and of consumers so slow that
// times are out of range.
func Run(ctx context.Context, s *Scenario, o RunOptions) ([]*Result, error) {
	o.estimate(s)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var jobs []trialSpec
	for _, n := range s.Topic.Partitions {
		for _, r := range s.Variants {
			jobs = append(jobs, trialSpec{r, n, noTenant})
		}
	}
	runs := make([][]*Result, len(jobs)) // of each row
	for i := range runs {
		runs[i] = make([]*Result, max(1, o.Runs))
	}
	workers := o.Workers
	if workers == 0 {
		workers = runtime.GOMAXPROCS(0)
	}
	// With fewer rows than workers several seeds run at once.
	concurrent := max(1, min(max(1, o.Runs), workers/min(len(jobs), trialsPerPass)))
	places := make(chan struct{}, concurrent)
	var wait sync.WaitGroup
	for run := range max(1, o.Runs) {
		places <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		wait.Go(func() {
			defer func() { <-places }()
			seed := uint64(s.RandomSeed)
			if run > 0 {
				seed = partition.Draw(seed, seedStream, 0, run)
			}
			results, err := s.run(ctx, jobs, seed, max(1, workers/concurrent), o)
			if err != nil {
				cancel(err)
				return
			}
			for i, r := range results {
				runs[i][run] = r
			}
		})
	}
	wait.Wait()
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	results := make([]*Result, len(jobs))
	for i := range jobs {
		results[i] = median(runs[i])
	}
	markOptimal(results)
	return results, nil
}

// A Variant is a strategy with what a sweep has set in it and a way to more partitions.
type Variant struct {
	StrategyOf
	Migration      Migration // empty unless several are compared
	parameterSweep []Setting
	scenarioSweep  []Setting // set elsewhere in the scenario
	distinguishing []string  // parameters in which it differs from other rows of the strategy
	ordinal        int       // its number among rows that labels cannot tell apart; 0: there are none, or the first
}

// A trialSpec is a row at a partition count.
type trialSpec struct {
	Variant
	partitions int
	excluded   int32 // the tenant whose records are left out, or nobody
}

// run runs all rows with one random seed.
func (s *Scenario) run(ctx context.Context, jobs []trialSpec, seed uint64, workers int, o RunOptions) ([]*Result, error) {
	t, _, err := s.traffic()
	if err != nil {
		return nil, err
	}
	stream, err := t.Open(seed)
	if err != nil {
		return nil, err
	}
	of := &sharedStream{Stream: stream, keys: stream.Keys(), rates: stream.Rates()}
	of.watch = s.watch(of.rates)
	if names := stream.Tenants(); names != nil {
		of.tenants = &TenantInfo{Names: names, Rates: stream.TenantRates(), Owner: stream.TenantOf}
		if err := s.watchTenants(of); err != nil {
			return nil, err
		}
		if o.SkipVictims {
			of.noisy = nil
		}
	} else if s.Victims != nil {
		return nil, fmt.Errorf("victims: %w", ErrNoTenants)
	}
	if !s.keysEncoded() && s.Encoding != partition.Raw {
		if of.keys, err = writtenKeys(of.keys, s.Encoding); err != nil {
			return nil, err
		}
	}
	var results []*Result
	each := 1 + len(of.noisy) // cells of a row
	for from := 0; from < len(jobs); from += trialsPerPass {
		part := jobs[from:min(from+trialsPerPass, len(jobs))]
		cells := make([]*trial, each*len(part))
		if err := inParallel(workers, len(cells), func(i int) (err error) {
			job := part[i/each]
			if i%each > 0 {
				job.excluded = of.noisy[i%each-1]
			}
			cells[i], err = s.cell(job, of, seed)
			return err
		}); err != nil {
			return nil, err
		}
		if err := play(ctx, stream, cells, workers, o); err != nil {
			return nil, err
		}
		more := make([]*Result, len(part))
		if err := inParallel(workers, len(part), func(i int) (err error) {
			more[i], err = cells[i*each].result(cells[i*each+1 : (i+1)*each])
			return err
		}); err != nil {
			return nil, err
		}
		results = append(results, more...)
	}
	return results, nil
}

// writtenKeys returns a table of the same keys, whose texts are encoded.
func writtenKeys(texts *partition.KeyTable, encoding partition.KeyEncoding) (*partition.KeyTable, error) {
	if texts.Hidden() != nil {
		return nil, fmt.Errorf("topic.keyEncoding %s: of these keys only hashes are known, in the encoding in which the profile was made: leave keyEncoding out", encoding)
	}
	keys, err := texts.Encode(encoding)
	if err != nil {
		return nil, fmt.Errorf("key encoding %s: %w", encoding, err)
	}
	return keys, nil
}

// play sends the records of a stream to all cells. The next records are made while
// cells work on some.
func play(ctx context.Context, stream *workload.Stream, cells []*trial, workers int, o RunOptions) error {
	local, err := stream.From(0)
	if err != nil {
		return err
	}
	free, full := make(chan *block, 2), make(chan *block, 2)
	free <- new(block)
	free <- new(block)
	ctx, cancel := context.WithCancel(ctx)
	var wait sync.WaitGroup
	defer wait.Wait()
	defer cancel()
	wait.Go(func() {
		defer close(full)
		for {
			select {
			case <-ctx.Done():
				return
			case b := <-free:
				if !b.fill(local) {
					return
				}
				full <- b
			}
		}
	})
	steps := progressReporter{o.Progress, stream.Duration(), 0}
	for b := range full {
		if err := inParallel(workers, len(cells), func(i int) error {
			for j := range b.batches[:b.n] {
				cells[i].send(&b.batches[j].Batch)
			}
			return nil
		}); err != nil {
			return err
		}
		steps.advance(b.until)
		free <- b
		if err := o.Memory.CheckLive(); err != nil {
			return fmt.Errorf("after %v of simulated time: %w", time.Duration(b.until).Round(time.Second), err)
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	if err := inParallel(workers, len(cells), func(i int) error {
		cells[i].flush()
		return nil
	}); err != nil {
		return err
	}
	steps.advance(stream.Duration())
	return ctx.Err()
}

// A progressReporter calls progress a hundred times.
type progressReporter struct {
	progress func()
	duration int64
	done     int64
}

func (s *progressReporter) advance(now int64) {
	for s.progress != nil && s.done < 100 && float64(now) >= float64(s.duration)/100*float64(s.done+1) {
		s.done++
		s.progress()
	}
}

// blockBatches is how many batches are handed to the cells at once.
const blockBatches = 16

// A block is some copied batches.
type block struct {
	batches [blockBatches]copiedBatch
	n       int
	until   int64
}

// fill copies the next batches of a stream and returns false if there are none.
func (b *block) fill(s *workload.Stream) bool {
	var next partition.Batch
	for b.n = 0; b.n < blockBatches && s.Next(&next); b.n++ {
		b.batches[b.n].set(&next)
		b.until = next.Time[next.Len()-1]
	}
	return b.n > 0
}

// A copiedBatch has columns of its own.
type copiedBatch struct {
	partition.Batch
	columns [5][]int32
	time    []int64
}

func (c *copiedBatch) set(b *partition.Batch) {
	c.time = append(c.time[:0], b.Time...)
	c.Batch = partition.Batch{
		Slice: b.Slice, First: b.First, Time: c.time,
		Key: c.copy(0, b.Key), Entity: c.copy(1, b.Entity), Tenant: c.copy(2, b.Tenant), Bytes: c.copy(3, b.Bytes), Source: c.copy(4, b.Source),
	}
}

func (c *copiedBatch) copy(i int, column []int32) []int32 {
	if column == nil {
		return nil
	}
	c.columns[i] = append(c.columns[i][:0], column...)
	return c.columns[i]
}

// inParallel calls do for 0 to n-1 and returns the error of the lowest.
func inParallel(workers, n int, do func(i int) error) error {
	errs := make([]error, n)
	if workers == 1 || n == 1 {
		for i := range n {
			if errs[i] = do(i); errs[i] != nil {
				return errs[i]
			}
		}
		return nil
	}
	next := make(chan int, n)
	for i := range n {
		next <- i
	}
	close(next)
	var wait sync.WaitGroup
	for range min(workers, n) {
		wait.Go(func() {
			for i := range next {
				errs[i] = do(i)
			}
		})
	}
	wait.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}
