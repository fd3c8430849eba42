package comparecmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
)

// A fake is a benchmark that takes no real time.
type fake struct {
	name string
	cost time.Duration
	// result returns what follows the iterations, such as "5 ns/op". It gets the names of the benchmarks that have already
	// run in the same process. If the result is "FAIL", the process fails.
	result func(side int, earlier []string) string
}

// steady returns a benchmark whose results never vary.
func steady(name string, cost time.Duration, base, head string) fake {
	return fake{name, cost, func(side int, _ []string) string { return [2]string{baseSide: base, headSide: head}[side] }}
}

// A fakeGate is a schedule for a package of fakes.
type fakeGate struct {
	*schedule
}

func startFakes(t *testing.T, count int, fakes ...fake) fakeGate {
	t.Helper()
	var g fakeGate
	run := func(_ context.Context, side int, _, pattern string) (*resultSet, error) {
		output := "Unit imbalance assume=exact better=lower\n"
		var earlier []string
		for _, f := range fakes {
			own := patternFor([]*scheduled{{benchmark: benchmark{name: f.name}}})
			if pattern != "." && !slices.Contains(strings.Split(pattern, "|"), own) {
				continue
			}
			result := f.result(side, earlier)
			if result == "FAIL" {
				return nil, errors.New("the benchmark fails")
			}
			output += fmt.Sprintf("Benchmark%s 100 %s\n", f.name, result)
			earlier = append(earlier, f.name)
		}
		results, err := readResults(strings.NewReader(output), "the output")
		assert.NilError(t, err)
		for _, f := range fakes {
			if runs := results.samples[benchmark{name: f.name}]; runs != nil {
				runs.elapsed = f.cost
				results.elapsed += f.cost
			}
		}
		return results, nil
	}
	g.schedule = &schedule{
		options: Options{Threshold: 0.1, AllowMissing: true, paired: true}, count: count,
		results: [2]*resultSet{newResults("head"), newResults("base")}, run: run,
	}
	assert.NilError(t, g.start(t.Context(), &job{path: "shop", pattern: "."}))
	assert.NilError(t, g.plan())
	return g
}

func (g fakeGate) changes(t *testing.T) []Change {
	t.Helper()
	assert.NilError(t, g.finish(t.Context(), func(share float64) { assert.Assert(t, share >= 0 && share <= 1) }))
	c, err := compareResults(g.results[baseSide], g.results[headSide], g.options)
	assert.NilError(t, err)
	return c.Benchmarks
}

// outcomes returns a line such as "Get pass, 5 runs" for each benchmark.
func (g fakeGate) outcomes(t *testing.T) (lines []string) {
	t.Helper()
	for _, b := range g.changes(t) {
		line := fmt.Sprintf("%s %s, %d runs", b.Name, b.outcome(), len(g.results[headSide].samples[benchmark{name: b.Name}].iterations))
		if b.NotTimed {
			line += ", not timed"
		}
		lines = append(lines, line)
	}
	return lines
}

const (
	quick = 60 * time.Millisecond
	slow  = 2 * longRunsBudget
)

func TestOnlyUnclearBenchmarksAreRepeated(t *testing.T) {
	fakes := []fake{
		steady("Same", quick, "100 ns/op", "105 ns/op"),
		steady("Faster", quick, "100 ns/op", "50 ns/op"),
		steady("Slower", quick, "100 ns/op", "125 ns/op"),
		steady("Allocates", quick, "100 ns/op 0 allocs/op", "100 ns/op 1 allocs/op"),
		steady("Bound", quick, "2 imbalance", "2 imbalance"),
		steady("Slow", slow, "100 ns/op", "125 ns/op"),
	}
	assert.DeepEqual(t, startFakes(t, 0, fakes...).outcomes(t), []string{
		"Same pass, 5 runs", "Faster better, 5 runs", "Slower FAIL, 30 runs", "Allocates FAIL, 30 runs", "Bound pass, 1 runs",
		"Slow pass, 1 runs, not timed",
	})
	assert.DeepEqual(t, startFakes(t, maxRuns, fakes[0], fakes[5]).outcomes(t), []string{"Same pass, 30 runs", "Slow FAIL, 30 runs"})
}

func TestSlowBenchmarksAreRepeatedWhileTheyLookWorse(t *testing.T) {
	// disturbedOnce gives the first run of the head another result.
	disturbedOnce := func(first string) fake {
		return fake{"Slow", slow, func(side int, _ []string) (result string) {
			result = "100 ns/op 20 allocs/op"
			if side == headSide {
				result, first = first, result
			}
			return result
		}}
	}
	for _, c := range []struct {
		fake
		want string
	}{
		{steady("Slow", slow, "100 ns/op", "200 ns/op"), "Slow FAIL, 10 runs"},
		{steady("Slow", slow, "100 ns/op 20 allocs/op", "120 ns/op 21 allocs/op"), "Slow FAIL, 10 runs, not timed"},
		{steady("Slow", slow, "100 ns/op 200 allocs/op", "100 ns/op 201 allocs/op"), "Slow FAIL, 10 runs, not timed"},
		{disturbedOnce("300 ns/op 20 allocs/op"), "Slow pass, 2 runs, not timed"},
		{disturbedOnce("100 ns/op 25 allocs/op"), "Slow pass, 3 runs, not timed"},
	} {
		assert.DeepEqual(t, startFakes(t, 0, c.fake).outcomes(t), []string{c.want})
	}
}

// simulations returns a function with twenty cases, each of which is quick.
func simulations(base, head string) (suite []fake) {
	for i := range 20 {
		suite = append(suite, steady(fmt.Sprint("Strategy/case=", i), quickRun/2, base, head))
	}
	return suite
}

func TestASuiteOfSimulationsRunsOnce(t *testing.T) {
	const base = "100 ns/op 1.5 imbalance 20 allocs/op"
	for head, want := range map[string][2]string{
		base:                                 {"pass, 1 runs, not timed", "pass, 1 runs, not timed"},
		"100 ns/op 2 imbalance 30 allocs/op": {"FAIL, 1 runs, not timed", "FAIL, 1 runs, not timed"},
		// Only the first few are confirmed.
		"100 ns/op 1.5 imbalance 30 allocs/op": {"FAIL, 10 runs, not timed", "inconclusive, 1 runs, not timed"},
	} {
		got := startFakes(t, 0, simulations(base, head)...).outcomes(t)
		assert.Equal(t, got[0], "Strategy/case=0 "+want[0])
		assert.Equal(t, got[19], "Strategy/case=19 "+want[1])
	}
	alone := startFakes(t, 0, simulations(base, "125 ns/op 1.5 imbalance 20 allocs/op")[0])
	assert.DeepEqual(t, alone.outcomes(t), []string{"Strategy/case=0 FAIL, 30 runs"})
}

func TestABenchmarkKeepsTheNeighboursThatItNeeds(t *testing.T) {
	for _, c := range []struct {
		putCost    time.Duration
		withoutPut string
	}{{quick, "90 ns/op"}, {slow, "FAIL"}, {slow, "1 ns/op"}} {
		get := fake{"Get", quick, func(side int, earlier []string) string {
			if !slices.Contains(earlier, "Put") {
				return c.withoutPut
			}
			return [2]string{baseSide: "100 ns/op", headSide: "125 ns/op"}[side]
		}}
		changes := startFakes(t, 0, steady("Put", c.putCost, "50 ns/op", "50 ns/op"), get).changes(t)
		assert.Equal(t, changes[1].Time.Verdict, Slower)
		assert.Equal(t, changes[1].Time.Runs, maxRuns)
	}
}

// A disturbed first run must not make the whole suite run again.
func TestASlowBenchmarkIsRepeatedAlone(t *testing.T) {
	times := []string{"900 ns/op", "100 ns/op", "100 ns/op"}
	disturbed := fake{"Disturbed", slow, func(side int, earlier []string) (result string) {
		if side == baseSide {
			return "100 ns/op"
		}
		assert.Check(t, earlier == nil || len(times) == 3, "it ran after %v", earlier)
		result, times = times[0], times[1:]
		return result
	}}
	got := startFakes(t, 0, steady("Other", slow, "5 ns/op", "5 ns/op"), disturbed).outcomes(t)
	assert.Equal(t, got[1], "Disturbed pass, 2 runs, not timed")
}

func TestLongRunsAreTimedWithinTheBudget(t *testing.T) {
	long := func(name string, seconds time.Duration) fake {
		return steady(name, seconds*time.Second, "100 ns/op", "125 ns/op")
	}
	assert.DeepEqual(t, startFakes(t, 0, long("A", 4), long("B", 2), long("C", 1), long("D", 3)).outcomes(t), []string{
		"A pass, 1 runs, not timed", "B FAIL, 30 runs", "C FAIL, 30 runs", "D FAIL, 30 runs",
	})
}

// Both schedules see the same times: those of a machine on which runs vary by 10%, and one in twenty takes twice as long.
func TestStoppingEarlyKeepsTheVerdicts(t *testing.T) {
	const trials = 150
	for _, slowdown := range []float64{1, 1.08, 1.25} {
		var earlyFailures, fullFailures, runs int
		for trial := range uint64(trials) {
			gate := func(count int) *Time {
				random := rand.New(rand.NewPCG(trial, 1))
				noisy := fake{"A", quick, func(side int, _ []string) string {
					ns := [2]float64{baseSide: 100, headSide: 100 * slowdown}[side] * math.Exp(0.1*random.NormFloat64())
					if random.IntN(20) == 0 {
						ns *= 2
					}
					return fmt.Sprintf("%f ns/op", ns)
				}}
				return startFakes(t, count, noisy).changes(t)[0].Time
			}
			early, full := gate(0), gate(maxRuns)
			runs += early.Runs
			if full.Verdict == Slower {
				fullFailures++
			}
			if early.Verdict == Slower {
				earlyFailures++
				assert.Equal(t, full.Verdict, Slower, "stopping early has caused an alarm")
			}
		}
		switch slowdown {
		case 1:
			assert.Check(t, runs < trials*maxRuns/2, "%d runs", runs)
		case 1.25:
			assert.Check(t, earlyFailures == fullFailures && fullFailures > trials*9/10, "%d of %d", earlyFailures, fullFailures)
		}
	}
}

// Two thirds of the first pairs are disturbed, which is just enough to fail, and the later ones are not.
func TestANarrowFailureIsCheckedAgain(t *testing.T) {
	gate := func(count int) *Time {
		runs := 0
		unlucky := fake{"A", quick, func(side int, _ []string) string {
			if side == baseSide {
				return "100 ns/op"
			}
			runs++
			if runs <= maxRuns && runs%3 != 0 {
				return "130 ns/op"
			}
			return "95 ns/op"
		}}
		return startFakes(t, count, unlucky).changes(t)[0].Time
	}
	assert.Equal(t, gate(maxRuns).Verdict, Slower)
	assert.Equal(t, gate(0).Verdict, Unchanged)
}

func TestPatternFor(t *testing.T) {
	due := []*scheduled{{benchmark: benchmark{name: "Hash/bytes=8-40"}}, {benchmark: benchmark{name: "Match/a|b(c)"}}}
	assert.Equal(t, patternFor(due), `^BenchmarkHash$/^bytes=8(-40)?$|^BenchmarkMatch$/^a\|b\(c\)()?$`)
	due[1].name = "Hash"
	assert.Equal(t, patternFor(due), `^BenchmarkHash()?$|^BenchmarkHash$/^bytes=8(-40)?$`)
}

func TestALongRunSaysHowToShortenIt(t *testing.T) {
	for count, want := range map[int]string{2: "takes about 8 s", 30: "takes about 2 min", 45: "shop takes 3 min of that; to shorten"} {
		var fakes []fake
		for i := range count {
			fakes = append(fakes, steady(fmt.Sprint("A", i), quickRun/2, "5 ns/op", "5 ns/op"))
		}
		source, stderr := cmdtest.Reader(t, "")
		announceRest(startFakes(t, 0, fakes...).schedule, source.Console)
		assert.Check(t, is.Contains(stderr.String(), want))
		assert.Equal(t, strings.Contains(stderr.String(), "--allocs-only"), count == 45)
	}
}
