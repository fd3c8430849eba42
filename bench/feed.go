package bench

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/routers"
)

// feed sends the whole stream to the replications. It generates the next block
// of records while the replications process the current one.
//
// Generating the records once saves time, and working in blocks keeps the memory independent of the run's length. Each
// replication sees its batches in order on one goroutine at a time, so the number of workers cannot change a result.
func (o Runner) feed(ctx context.Context, stream *traffic.Stream, replications []*replication) error {
	progress := progressReporter{progress: o.Progress, duration: stream.Duration(), steps: stepsPerReplication * len(replications)}
	replications = slices.DeleteFunc(slices.Clone(replications), func(t *replication) bool { return !t.simulates })
	current, next := new(block), new(block)
	for current.fill(stream); current.n > 0 && len(replications) > 0; current, next = next, current {
		var generator sync.WaitGroup
		generator.Go(func() { next.fill(stream) })
		_, err := parallelMap(o.Workers, replications, func(t *replication) (struct{}, error) {
			for i := range current.n {
				t.deployment.producers.push(&current.batches[i].Batch)
			}
			return struct{}{}, nil
		})
		generator.Wait()
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		progress.advance(current.until)
		if o.Check == nil {
			continue
		}
		if err := o.Check(); err != nil {
			return fmt.Errorf("after %s of simulated time: %w", units.FormatSeconds(seconds(current.until)), err)
		}
	}
	progress.advance(stream.Duration())
	return nil
}

// stepsPerReplication is fixed, so that [Runner.Estimate] can tell the number of steps before any record exists.
const stepsPerReplication = 100

// A progressReporter calls progress at equal steps of simulated time.
type progressReporter struct {
	progress    func()
	duration    int64
	done, steps int
}

func (s *progressReporter) advance(now int64) {
	for s.progress != nil && s.done < s.steps && float64(now) >= float64(s.duration)*(float64(s.done+1)/float64(s.steps)) {
		s.done++
		s.progress()
	}
}

// blockBatches is the number of batches that each replication processes before it waits for the other replications.
//
// It does not affect results. A larger block makes the workers wait less often, but takes more memory, and delays
// cancellation and [Runner.Check].
const blockBatches = 16

// A block holds copies of consecutive batches, because the stream reuses its buffers.
type block struct {
	batches [blockBatches]copiedBatch
	n       int
	until   int64
}

// fill reads the next batches. It leaves b empty at the end of the stream.
func (b *block) fill(s *traffic.Stream) {
	var next routers.Batch
	for b.n = 0; b.n < blockBatches && s.Next(&next); b.n++ {
		b.batches[b.n].set(&next)
		b.until = next.Time[next.Len()-1]
	}
}

// A copiedBatch is a batch that owns its memory.
type copiedBatch struct {
	routers.Batch
	columns [5][]int32
	time    []int64
}

func (c *copiedBatch) set(b *routers.Batch) {
	c.time = append(c.time[:0], b.Time...)
	c.Batch = routers.Batch{
		Slice: b.Slice, First: b.First, Time: c.time,
		Key: c.copy(0, b.Key), Entity: c.copy(1, b.Entity), Tenant: c.copy(2, b.Tenant), Bytes: c.copy(3, b.Bytes),
		Source: c.copy(4, b.Source),
	}
}

// copy copies a column into buffer number i. A nil column stays nil, because that means that the stream lacks it.
func (c *copiedBatch) copy(i int, column []int32) []int32 {
	if column == nil {
		return nil
	}
	c.columns[i] = append(c.columns[i][:0], column...)
	return c.columns[i]
}
