package dedupsim

import (
	"context"
	"fmt"
	"runtime"

	"golang.org/x/sync/errgroup"
)

// progressSteps is the number of progress calls per run.
const progressSteps = 100

func runOne(ctx context.Context, p SimulateParameters, o SimulateOptions) (*Run, error) {
	if err := p.check(); err != nil {
		return nil, err
	}
	c, err := newSimulation(ctx, &p)
	if err != nil {
		return nil, err
	}
	c.progress = o.Progress
	return c.r, c.run()
}

// parallel returns the number of concurrent runs. To bound memory, they hold at most maxMessages
// in total.
func parallel(sets []SimulateParameters) int {
	largest := int64(1)
	for i := range sets {
		largest = max(largest, sets[i].Messages, int64(len(sets[i].Trace)))
	}
	return int(max(1, min(int64(runtime.GOMAXPROCS(0)), int64(len(sets)), maxMessages/largest)))
}

// runAll runs the sets in parallel and labels each run, or the error, with its distinguishing settings.
func runAll(ctx context.Context, sets []SimulateParameters, o SimulateOptions) ([]*Run, error) {
	labels := differences(sets)
	wrap := func(i int, err error) error {
		return fmt.Errorf("%sdedup simulate: %w", labelPrefix(labels[i]), err)
	}
	for i, p := range sets { // fail before any long run starts
		if err := p.check(); err != nil {
			return nil, wrap(i, err)
		}
	}
	runs := make([]*Run, len(sets))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallel(sets))
	for i, p := range sets {
		group.Go(func() (err error) {
			if runs[i], err = runOne(ctx, p, o); err != nil {
				return wrap(i, err)
			}
			runs[i].Label = labels[i]
			return nil
		})
	}
	return runs, group.Wait()
}

func labelPrefix(label string) string {
	if label == "" {
		return ""
	}
	return label + ": "
}
