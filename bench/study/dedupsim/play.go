package dedupsim

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
)

// progressSteps is the number of progress calls per run.
const progressSteps = 100

func runOne(ctx context.Context, p SimulateParameters, o SimulateOptions) (*Run, error) {
	if err := p.check(); err != nil {
		return nil, fmt.Errorf("dedup simulate: %w", err)
	}
	c, err := newSimulation(ctx, &p)
	if err != nil {
		return nil, fmt.Errorf("dedup simulate: %w", err)
	}
	c.progress = o.Progress
	if err := c.run(); err != nil {
		return nil, fmt.Errorf("dedup simulate: %w", err)
	}
	return c.r, nil
}

// playAll plays sets of parameters beside each other. A run is a function of its
// parameters, so that how many are played at a time changes no figure. It returns the
// runs in the order of the sets, or the first set that failed and its error; of a
// context that is done the index is -1.
func playAll(ctx context.Context, sets []SimulateParameters, o SimulateOptions) (runs []*Run, failed int, err error) {
	for i, p := range sets { // what is wrong with parameters is known at once
		if err := p.check(); err != nil {
			return nil, i, fmt.Errorf("dedup simulate: %w", err)
		}
	}
	within, stop := context.WithCancel(ctx)
	defer stop()
	runs = make([]*Run, len(sets))
	errs := make([]error, len(sets))
	next := make(chan int)
	var workers sync.WaitGroup
	for range parallel(sets) {
		workers.Go(func() {
			for i := range next {
				if runs[i], errs[i] = runOne(within, sets[i], o); errs[i] != nil {
					stop()
				}
			}
		})
	}
	for i := range sets {
		next <- i
	}
	close(next)
	workers.Wait()
	if err := ctx.Err(); err != nil {
		return nil, -1, fmt.Errorf("dedup simulate: %w", err)
	}
	for i, err := range errs {
		if err != nil && !errors.Is(err, context.Canceled) { // one that another run stopped
			return nil, i, err
		}
	}
	return runs, -1, nil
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
