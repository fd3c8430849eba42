package dedupsim

import (
	"context"
	"fmt"
	"runtime"
	"strings"

	"golang.org/x/sync/errgroup"
)

// SimulateOptions holds settings that do not affect results.
type SimulateOptions struct {
	// Progress, if set, is called 100 times per run, possibly concurrently.
	Progress func()
}

// RunCount returns the number of simulations that [Simulate] runs for the given number of
// parameter sets, plus those that [SweepTTL] runs if ttls > 1.
func RunCount(sets, ttls int) int {
	if ttls > 1 {
		return sets + 2*ttls
	}
	return sets
}

// Simulate runs the parameter sets in parallel. It labels each run with the parameters that differ
// between sets.
func Simulate(ctx context.Context, sets []SimulateParameters, o SimulateOptions) (*SimulateResult, error) {
	runs, err := runAll(ctx, sets, o)
	if err != nil {
		return nil, err
	}
	r := &SimulateResult{
		Schema: SimulateSchema, Basis: "simulated", Runs: runs, ByTTL: []TTLPoint{},
		Warnings: []string{}, Advice: []string{},
	}
	for _, run := range r.Runs {
		run.advise(r)
	}
	return r, nil
}

// A setting is a parameter that can appear in a run's label.
type setting struct {
	name string
	text func(p *SimulateParameters) string
}

var settings = []setting{
	{"seed", func(p *SimulateParameters) string { return fmt.Sprint(p.Seed) }},
	{"key", func(p *SimulateParameters) string { return p.Key }},
	{"messages", func(p *SimulateParameters) string { return fmt.Sprint(p.Messages) }},
	{"rate", func(p *SimulateParameters) string { return fmt.Sprintf("%g/s", p.Rate) }},
	{"redelivered", func(p *SimulateParameters) string { return fmt.Sprintf("%g%%", 100*p.Redelivered) }},
	{"redeliveries", func(p *SimulateParameters) string { return fmt.Sprint(p.Redeliveries) }},
	{"delay", func(p *SimulateParameters) string { return p.Delay.String() }},
	{"ttl", func(p *SimulateParameters) string { return p.TTL.String() }},
	{"lease", func(p *SimulateParameters) string { return p.Lease.String() }},
	{"sliding", func(p *SimulateParameters) string { return fmt.Sprint(p.Sliding) }},
	{"tiers", func(p *SimulateParameters) string { return tiersOf(p.Hot, p.Durable) }},
	{"durable-ttl", func(p *SimulateParameters) string { return p.DurableTTL.String() }},
	{"claims", func(p *SimulateParameters) string { return p.Claims }},
	{"promotion", func(p *SimulateParameters) string { return p.Promotion }},
	{"in-progress", func(p *SimulateParameters) string { return p.InProgress }},
	{"filter", func(p *SimulateParameters) string { return p.Filter }},
	{"false-positives", func(p *SimulateParameters) string { return fmt.Sprint(p.FalsePositives) }},
	{"failure-policy", func(p *SimulateParameters) string {
		if p.Outage == nil {
			return ""
		}
		return p.FailurePolicy.String()
	}},
	{"capacity", func(p *SimulateParameters) string {
		if p.Capacity == 0 {
			return "none"
		}
		return fmt.Sprintf("%g/s", p.Capacity)
	}},
	{"processing-time", func(p *SimulateParameters) string { return p.ProcessingTime.String() }},
	{"slow", func(p *SimulateParameters) string { return fmt.Sprintf("%g%%", 100*p.SlowShare) }},
	{"outage", func(p *SimulateParameters) string {
		if p.Outage == nil {
			return "none"
		}
		return fmt.Sprintf("%s..%s", p.Outage.From, p.Outage.Until)
	}},
	{"outage-tier", func(p *SimulateParameters) string {
		if p.Outage == nil {
			return "none"
		}
		return p.Outage.Tier
	}},
	{"flush", func(p *SimulateParameters) string { return joinDurations(p.FlushHot) }},
	{"filter-rebuild", func(p *SimulateParameters) string { return p.FilterRebuild.String() }},
}

// differences returns a label for each set, listing the settings that vary.
func differences(sets []SimulateParameters) []string {
	labels := make([]string, len(sets))
	for _, s := range settings {
		differ := false
		for i := range sets {
			differ = differ || s.text(&sets[i]) != s.text(&sets[0])
		}
		for i := range sets {
			if differ {
				labels[i] = strings.TrimSpace(labels[i] + " " + s.name + "=" + s.text(&sets[i]))
			}
		}
	}
	return labels
}

func tiersOf(hot, durable bool) string {
	switch {
	case hot && durable:
		return "both"
	case hot:
		return "hot"
	case durable:
		return "durable"
	}
	return "none"
}

func joinDurations(list []Duration) string {
	var texts []string
	for _, s := range list {
		texts = append(texts, s.String())
	}
	return strings.Join(texts, ",")
}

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

// parallel returns how many simulations may run at once. To bound memory, they hold at most
// maxMessages together.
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

// SweepTTL simulates each TTL with and without a durable tier. To isolate the effect of the TTL,
// it disables crashes, outages, flushes and filters.
func SweepTTL(ctx context.Context, p SimulateParameters, ttls []Duration, o SimulateOptions) ([]TTLPoint, error) {
	var sets []SimulateParameters
	for _, ttl := range ttls {
		alone := p
		alone.Hot, alone.Durable, alone.TTL = true, false, ttl
		alone.Filter = FilterNone
		alone.Causes = Causes{LostAck: 1}
		alone.Outage, alone.FailurePolicy, alone.FlushHot = nil, 0, nil
		both := alone
		both.Durable, both.DurableTTL = true, 0
		sets = append(sets, alone, both)
	}
	runs, err := runAll(ctx, sets, o)
	if err != nil {
		return nil, err
	}
	points := make([]TTLPoint, 0, len(ttls))
	for i, ttl := range ttls {
		one, two := runs[2*i], runs[2*i+1]
		point := TTLPoint{
			TTL: ttl, Redeliveries: one.Redeliveries, Duplicates: one.expired(), WithDurable: two.expired(),
			PeakEntries: one.PeakEntries,
		}
		if s := ratio(point.Duplicates, point.Redeliveries); s != nil {
			point.Share = *s
		}
		if len(p.Trace) == 0 && p.Redelivered > 0 {
			point.Expected = p.Delay.laterThan(ttl, p.Tick)
		}
		points = append(points, point)
	}
	return points, nil
}

// expired returns the number of duplicates caused by expired records.
func (run *Run) expired() int64 {
	for _, cause := range run.Reasons {
		if cause.Reason == reasonTexts[duplicateExpired].Reason {
			return cause.Count
		}
	}
	return 0
}
