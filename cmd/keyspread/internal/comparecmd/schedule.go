package comparecmd

import (
	"cmp"
	"context"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/benchfile"
)

const (
	// maxRuns is for a benchmark whose result stays unclear, and takes about 5 s. With fewer runs, a busy CI machine often
	// leaves a slowdown of 25% inconclusive.
	maxRuns = 30
	// A time passes once the pairs within the threshold outnumber the others by clearLead. A slowdown that exceeds the
	// threshold in 4 of 5 pairs then slips through with a chance of (1/4)^5, or 0.1%. Each further pair of lead would add
	// a fifth to the time of the gate.
	clearLead = 5
	// A benchmark is always timed if one run in the base takes at most quickRun. Longer ones are timed while their runs
	// together stay within longRunsBudget, which adds about a minute. The rest are slow, and not timed.
	quickRun       = time.Second
	longRunsBudget = 5 * time.Second
	// A slow benchmark is timed after all for as long as it seems to take this many times as long. A lower factor would
	// often repeat slow benchmarks because of noise, and a higher one would miss a doubling on a busy machine.
	muchSlower = 1.5
	// Of the slow benchmarks of a job, only so many of the worst are repeated. Noise or one change can make a hundred look
	// worse, and one confirmed failure is enough.
	maxSlowRepeats = 3
	// A benchmark that is so many times as fast without the rest of its job has probably lost the data that they prepare.
	// Caches and noise rarely explain more than a factor of two.
	suspiciousSpeedup = 3
)

// A schedule runs each benchmark as often as its result needs.
//
// Every benchmark runs once on each side, which settles its exact metrics. After that, a benchmark can pass early, but a
// time can fail only after all of its runs. So looking at the results after each run adds no false alarms.
type schedule struct {
	options Options
	count   int // if not 0, every benchmark gets so many runs, and is timed
	results [2]*resultSet
	// run runs the benchmarks of a package that match a pattern, on one side. The result is empty if the side lacks the
	// package.
	run func(ctx context.Context, side int, path, pattern string) (*resultSet, error)

	jobs []*job
}

// A job is the benchmarks that a pattern selects in one package. They run in one process.
type job struct {
	path, pattern string
	benchmarks    []*scheduled  // those that both sides have
	found         bool          // the work tree has a benchmark that matches
	setup         time.Duration // the part of the base's first run that belongs to no single benchmark
	// inseparable is true if the benchmarks cannot run without each other, as when "Get" reads what "Put" has written.
	inseparable bool
}

// A scheduled benchmark is one that both sides have.
type scheduled struct {
	benchmark
	cost       time.Duration // of the base's first run; the head's would let a large slowdown escape the timing
	slow       bool
	runs       int
	settled    bool // it needs no more runs
	suspect    bool // it is timed, and has regressed if its runs so far are typical
	memoryRose bool // it allocates more, if its runs so far are typical
}

// start runs all benchmarks of a job once on each side.
func (s *schedule) start(ctx context.Context, j *job) error {
	once, err := s.runBoth(ctx, j.path, j.pattern, 0)
	if err != nil {
		return err
	}
	base, head := once[baseSide], once[headSide]
	j.found = head.benchmarks != nil
	j.setup = base.elapsed
	for _, b := range base.benchmarks {
		j.setup -= base.samples[b].elapsed
		// An earlier job has the benchmark if two patterns overlap.
		if head.samples[b] != nil && s.results[headSide].samples[b] == nil {
			j.benchmarks = append(j.benchmarks, &scheduled{benchmark: b, cost: base.samples[b].elapsed, runs: 1})
		}
	}
	for side, results := range s.results {
		results.addUnknown(once[side])
	}
	s.jobs = append(s.jobs, j)
	return nil
}

// plan decides which benchmarks need further runs. Call it after all jobs have started.
func (s *schedule) plan() error {
	if s.count == 0 {
		s.findSlow()
	}
	for _, j := range s.jobs {
		if err := s.settle(j.benchmarks); err != nil {
			return err
		}
		s.limitSlowRepeats(j)
	}
	return nil
}

// limitSlowRepeats settles all but the worst of the slow benchmarks. Allocations come first, because they have less noise.
func (s *schedule) limitSlowRepeats(j *job) {
	open := slices.DeleteFunc(j.due(), func(b *scheduled) bool { return !b.slow })
	badness := func(b *scheduled) float64 {
		if b.memoryRose {
			return math.Inf(1)
		}
		return benchfile.Median(s.ratios(b))
	}
	slices.SortStableFunc(open, func(a, b *scheduled) int { return cmp.Compare(badness(b), badness(a)) })
	for _, b := range open[min(len(open), maxSlowRepeats):] {
		b.settled = true
	}
}

// A batch is some benchmarks that are either all timed, or all slow.
type batch struct {
	benchmarks []*scheduled
	cost       time.Duration
}

// findSlow spends the budget on the cheapest benchmarks, and marks the others as slow.
func (s *schedule) findSlow() {
	var batches []*batch
	for _, j := range s.jobs {
		batches = append(batches, s.batchesOf(j)...)
	}
	slices.SortStableFunc(batches, func(a, b *batch) int { return cmp.Compare(a.cost, b.cost) })
	var spent time.Duration
	for _, batch := range batches {
		if batch.cost > quickRun {
			spent += batch.cost
		}
		for _, b := range batch.benchmarks {
			b.slow = spent > longRunsBudget
		}
	}
}

// batchesOf gives each benchmark a batch of its own, apart from those with exact metrics. Those count together for each
// function, and with the setup, because a suite of simulations has many short cases, which every run would simulate again.
func (s *schedule) batchesOf(j *job) (batches []*batch) {
	suites := map[string]*batch{}
	for _, b := range j.benchmarks {
		if s.results[baseSide].exactMetrics(b.benchmark) == nil {
			batches = append(batches, &batch{[]*scheduled{b}, b.cost})
			continue
		}
		suite := suites[functionOf(b.name)]
		if suite == nil {
			suite = &batch{cost: j.setup}
			suites[functionOf(b.name)] = suite
			batches = append(batches, suite)
		}
		suite.benchmarks = append(suite.benchmarks, b)
		suite.cost += b.cost
	}
	return batches
}

func functionOf(name string) string {
	function, _, _ := strings.Cut(name, "/")
	return function
}

// finish repeats the benchmarks until all are settled, and calls progress with the share of the work that is done.
// A round takes every job in turn, so that a disturbance of the machine spoils one run of many benchmarks, and not many
// runs of one.
func (s *schedule) finish(ctx context.Context, progress func(share float64)) error {
	var done time.Duration
	for round, busy := 1, true; busy; round++ {
		busy = false
		for _, j := range s.jobs {
			due := j.due()
			if due == nil {
				continue
			}
			busy = true
			if err := s.repeat(ctx, j, due, round); err != nil {
				return err
			}
			done += j.costOf(due)
			progress(float64(done) / float64(1+done+s.remaining()))
		}
	}
	for _, j := range s.jobs {
		for _, b := range j.benchmarks {
			s.results[headSide].samples[b.benchmark].untimed = b.slow && !s.seemsMuchSlower(b)
		}
	}
	return nil
}

// due returns the benchmarks that need another run.
func (j *job) due() (due []*scheduled) {
	for _, b := range j.benchmarks {
		if !b.settled {
			due = append(due, b)
		}
	}
	return due
}

// repeat adds a pair of runs to some benchmarks of a job.
func (s *schedule) repeat(ctx context.Context, j *job, due []*scheduled, round int) error {
	pattern := j.pattern
	selected := j.withPredecessors(due)
	separate := len(selected) < len(j.benchmarks) && !j.inseparable
	if separate {
		pattern = patternFor(selected)
	}
	once, err := s.runBoth(ctx, j.path, pattern, round)
	if separate && (err != nil || s.missesNeighbours(due, once)) {
		j.inseparable = true
		once, err = s.runBoth(ctx, j.path, j.pattern, round)
	}
	if err != nil {
		return err
	}
	for _, b := range due {
		b.runs++
		// If a benchmark skips itself on one side, the other side's run would shift all later pairs.
		if once[baseSide].samples[b.benchmark] == nil || once[headSide].samples[b.benchmark] == nil {
			continue
		}
		for side, results := range s.results {
			results.samples[b.benchmark].add(once[side].samples[b.benchmark])
		}
	}
	return s.settle(due)
}

// withPredecessors adds the benchmarks that come before a suspect, unless they are slow. They may prepare the data on which
// the regression shows, as "Put" does for "Get".
func (j *job) withPredecessors(due []*scheduled) (selected []*scheduled) {
	beforeSuspect := false
	for _, b := range slices.Backward(j.benchmarks) {
		isDue := slices.Contains(due, b)
		if isDue || beforeSuspect && !b.slow {
			selected = append(selected, b)
		}
		beforeSuspect = beforeSuspect || isDue && b.suspect
	}
	return selected
}

// runBoth lets the sides take turns at going first, so that neither always finds the caches warm.
func (s *schedule) runBoth(ctx context.Context, path, pattern string, round int) (once [2]*resultSet, err error) {
	for turn := range once {
		side := (round + turn) % len(once)
		once[side], err = s.run(ctx, side, path, pattern)
		if err != nil {
			break
		}
	}
	return once, err
}

// missesNeighbours reports whether some benchmark behaved differently when it ran without the rest of its job.
func (s *schedule) missesNeighbours(due []*scheduled, once [2]*resultSet) bool {
	for _, b := range due {
		for side, results := range s.results {
			now, before := once[side].samples[b.benchmark], results.samples[b.benchmark]
			if now == nil {
				return true
			}
			// A slow benchmark is here because of a single odd time, which is no standard.
			timed := !b.slow && now.seconds != nil && before.seconds != nil
			if timed && suspiciousSpeedup*now.seconds[0] < slices.Min(before.seconds) {
				return true
			}
		}
	}
	return false
}

// patternFor returns a pattern for go test -bench that selects some benchmarks.
func patternFor(benchmarks []*scheduled) string {
	var alternatives []string
	for _, b := range benchmarks {
		// The number at the end is usually the core count, which a pattern does not see. On one core, it is part of the name.
		suffix := procsSuffix.FindString(b.name)
		parts := strings.Split("Benchmark"+strings.TrimSuffix(b.name, suffix), "/")
		for i, part := range parts {
			parts[i] = "^" + regexp.QuoteMeta(part)
		}
		alternatives = append(alternatives, strings.Join(parts, "$/")+"("+suffix+")?$")
	}
	// The first alternative that matches decides. After "A/b/c", go test would take "A/b" for a mere parent, and not measure it.
	slices.SortStableFunc(alternatives, func(a, b string) int { return strings.Count(a, "/") - strings.Count(b, "/") })
	return strings.Join(alternatives, "|")
}

// settle decides for each benchmark whether it has run often enough.
func (s *schedule) settle(benchmarks []*scheduled) error {
	base, head := s.results[baseSide], s.results[headSide]
	judge := &Comparison{Options: s.options, sameSetup: true}
	for _, b := range benchmarks {
		change, err := judge.compareBenchmark(b.benchmark, base, head)
		if err != nil {
			return err
		}
		// One more allocation among hundreds counts only if it repeats, which takes a second run.
		b.memoryRose = b.runs == 1 && change.Allocs != nil && change.Allocs.Head > change.Allocs.Base
		hasFailed := false
		for _, f := range change.figures() {
			if f.isExact() {
				hasFailed = hasFailed || f.outcome == regressed
			} else if f.metric != timeMetric {
				b.memoryRose = b.memoryRose || f.outcome >= suspected
			}
		}
		hasTime := change.Time != nil || change.NotTimed
		switch {
		case s.count > 0:
			b.settled = b.runs >= s.count
		case b.slow || !hasTime:
			looksWorse := b.memoryRose || hasTime && s.seemsMuchSlower(b)
			b.settled = hasFailed || !looksWorse || b.runs >= minPairs
		default:
			looksWorse := b.memoryRose || !s.isClearlyInTime(b, change)
			b.settled = !looksWorse || b.runs >= runLimit(b, change)
			b.suspect = b.memoryRose || benchfile.Median(s.ratios(b)) > 1+s.options.Threshold
		}
	}
	return nil
}

// runLimit doubles the runs of a time that would only just fail. On a busy machine, chance alone takes one of 40 unchanged
// benchmarks below alpha in about every sixth gate, and further runs then clear most of those.
func runLimit(b *scheduled, change Change) int {
	const beyondChance = alpha / 100 // One of 40 benchmarks reaches this by chance in one gate of 500.
	justFails := change.Time != nil && change.Time.Verdict == Slower && change.Time.P > beyondChance
	if justFails || b.runs > maxRuns {
		return 2 * maxRuns
	}
	return maxRuns
}

// ratios returns the head's time divided by the base's, for each pair of runs.
func (s *schedule) ratios(b *scheduled) []float64 {
	base, head := s.results[baseSide].samples[b.benchmark].seconds, s.results[headSide].samples[b.benchmark].seconds
	pairs := min(len(base), len(head))
	return floats.DivTo(make([]float64, pairs), head[:pairs], base[:pairs])
}

// seemsMuchSlower ignores the first pair once there are others, because that pair was singled out for being extreme.
func (s *schedule) seemsMuchSlower(b *scheduled) bool {
	ratios := s.ratios(b)
	if len(ratios) > 1 {
		ratios = ratios[1:]
	}
	return benchfile.Median(ratios) > max(muchSlower, 1+s.options.Threshold)
}

// isClearlyInTime reports whether so few pairs exceed the threshold that more runs would hardly end in a failure. It is
// Wald's sequential test for the signs of the pairs, which needs no assumption about the noise.
func (s *schedule) isClearlyInTime(b *scheduled, change Change) bool {
	if change.Time == nil || change.Time.Verdict == Slower || change.Time.Verdict == Inconclusive {
		return false
	}
	ratios := s.ratios(b)
	exceeding := floats.Count(func(ratio float64) bool { return ratio > 1+s.options.Threshold }, ratios)
	within := len(ratios) - exceeding
	return within-exceeding >= clearLead
}

// remaining estimates how long all jobs still take, if the machine is quiet and nothing has regressed.
func (s *schedule) remaining() (total time.Duration) {
	for _, j := range s.jobs {
		total += s.remainingIn(j)
	}
	return total
}

func (s *schedule) remainingIn(j *job) time.Duration {
	// A slow benchmark is usually due because of noise, which one more run ends.
	due := slices.DeleteFunc(j.due(), func(b *scheduled) bool { return b.slow })
	if len(due) == 0 {
		return 0
	}
	expected := cmp.Or(s.count, clearLead)
	return time.Duration(max(1, expected-due[0].runs)) * j.costOf(due)
}

// costOf estimates the time for one run of some benchmarks on both sides.
func (j *job) costOf(due []*scheduled) time.Duration {
	oneSide := j.setup
	for _, b := range due {
		oneSide += b.cost
	}
	return 2 * oneSide
}
