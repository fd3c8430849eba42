package comparecmd

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/finding"
)

func captured(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name + ".txt")
	assert.NilError(t, err)
	return string(data)
}

func compare(base, head string, o Options) (*Comparison, error) {
	before, err := readResults(strings.NewReader(base), "base.txt")
	if err != nil {
		return nil, err
	}
	after, err := readResults(strings.NewReader(head), "head.txt")
	if err != nil {
		return nil, err
	}
	return compareResults(before, after, o)
}

func without(text, pattern string) string {
	return regexp.MustCompile(pattern).ReplaceAllString(text, "")
}

// The expected values come from "benchstat -format csv base.txt slow.txt".
func TestAgreesWithBenchstat(t *testing.T) {
	c, err := compare(captured(t, "base"), captured(t, "slow"), Options{Threshold: 0.1})
	assert.NilError(t, err)
	var got []string
	for _, b := range c.Benchmarks {
		got = append(got, fmt.Sprintf("%s %s %.4g %.4g p=%.3f %s %v", b.Package, b.Name, b.Time.BaseSeconds,
			b.Time.HeadSeconds, b.Time.P, b.Time.Verdict, *b.Allocs))
	}
	assert.DeepEqual(t, got, []string{
		"example.com/shop/parse Hash-2 6.444e-06 1.042e-05 p=0.002 slower {0 0 false false}",
		"example.com/shop/parse Encode-2 1.383e-07 1.69e-07 p=0.190 inconclusive {0 1 true false}",
		"example.com/shop/store Hash-2 9.765e-07 8.396e-07 p=0.190 unchanged {0 0 false false}",
	})
}

// The slowdown of the first benchmark is 62%.
func TestThreshold(t *testing.T) {
	for threshold, slower := range map[float64]bool{0.1: true, 0.7: false} {
		c, err := compare(captured(t, "base"), captured(t, "slow"), Options{Threshold: threshold})
		assert.NilError(t, err)
		assert.Equal(t, c.Benchmarks[0].Time.Verdict == Slower, slower)
	}
	c, err := compare(captured(t, "slow"), captured(t, "base"), Options{Threshold: 0.1})
	assert.NilError(t, err)
	assert.Equal(t, c.Benchmarks[0].Time.Verdict, Faster)
}

func TestErrors(t *testing.T) {
	base, same := captured(t, "base"), captured(t, "same")
	var got strings.Builder
	for _, c := range []struct{ name, head string }{
		{"empty", ""},
		{"no match", captured(t, "none")},
		{"failed", same + captured(t, "fail")},
		{"panicked", captured(t, "panic")},
		{"printed", captured(t, "print")},
		{"truncated", same[:strings.LastIndex(same, " ns/op")]},
		{"killed", same[:strings.LastIndex(same, "PASS")] + same},
		{"removed", without(same, `BenchmarkEncode.*\n`)},
		{"added", same + "BenchmarkNew-2 1 5 ns/op\n"},
		{"other -cpu", strings.ReplaceAll(same, "-2 ", "-8 ")},
		{"other machine", strings.ReplaceAll(same, "AMD EPYC", "Apple M4")},
		{"two machines", same + strings.ReplaceAll(same, "AMD EPYC", "Apple M4")},
		{"no -benchmem", without(same, `\d+ B/op.*`)},
		{"no times", without(same, `[\d.]+ ns/op`)},
		{"not a number", same + "BenchmarkHash-2 1 NaN ns/op\n"},
	} {
		_, err := compare(base, c.head, Options{})
		assert.Assert(t, err != nil, c.name)
		fmt.Fprintf(&got, "%s\n\t%v\n", c.name, err)
	}
	golden.Assert(t, got.String(), "errors.golden")
}

func TestPartialComparisons(t *testing.T) {
	base, slow := captured(t, "base"), captured(t, "slow")
	c, err := compare(base, without(slow, `BenchmarkEncode.*\n`), Options{AllowMissing: true})
	assert.NilError(t, err)
	assert.Equal(t, len(c.Benchmarks), 2)
	const encode = `"Encode-2" of "example.com/shop/parse"`
	assert.DeepEqual(t, c.Findings, []finding.Finding{{Code: MissingBenchmark, Subject: encode, Other: "head.txt"}})

	_, err = compare(base, "BenchmarkOther 1 5 ns/op\n", Options{AllowMissing: true, AllocsOnly: true})
	assert.ErrorContains(t, err, "no benchmark is in both files")

	untimed := without(base, `[\d.]+ ns/op`)
	c, err = compare(untimed, untimed, Options{})
	assert.NilError(t, err)
	assert.Equal(t, c.Findings[1], finding.Finding{Code: MissingUnit, Subject: encode, Other: "ns/op"})

	base, same := without(base, `\d+ B/op.*`), without(captured(t, "same"), `\d+ B/op.*`)
	c, err = compare(base, same, Options{})
	assert.NilError(t, err)
	assert.DeepEqual(t, c.Findings, []finding.Finding{{Code: MissingUnit, Other: "allocs/op"}})
	_, err = compare(base, same, Options{AllocsOnly: true})
	assert.ErrorContains(t, err, "nothing to compare")
}

// These lines are from two runs of the README's go test -bench on the same code.
func TestSingleRunsAreComparedWithoutTheirTimes(t *testing.T) {
	const base = `Unit imbalance assume=exact better=lower
BenchmarkPostgres 171 700000 ns/op 2515 B/op 42 allocs/op
BenchmarkBolt 100 700000 ns/op 38257 B/op 181 allocs/op
BenchmarkMemory 541028 270 ns/op 15 B/op 1 allocs/op
BenchmarkSalted 40 2000000 ns/op 1.5 imbalance
`
	const same = `Unit imbalance assume=exact better=lower
BenchmarkPostgres 15 7000000 ns/op 3076 B/op 42 allocs/op
BenchmarkBolt 232 500000 ns/op 38178 B/op 183 allocs/op
BenchmarkMemory 564780 260 ns/op 16 B/op 1 allocs/op
BenchmarkSalted 44 1900000 ns/op 1.5 imbalance
`
	worse := strings.NewReplacer("16 B/op 1 allocs/op", "24 B/op 2 allocs/op", "1.5 imbalance", "2.2 imbalance").Replace(same)
	for head, want := range map[string]string{
		same: "[pass pass pass pass]", worse: "[pass pass FAIL FAIL]", "cpu: another\n" + same: "[pass pass pass pass]",
	} {
		c, err := compare(base, head, Options{Threshold: 0.1})
		assert.NilError(t, err)
		var got []outcome
		for _, b := range c.Benchmarks {
			got = append(got, b.outcome())
		}
		assert.Equal(t, fmt.Sprint(got), want)
		assert.DeepEqual(t, c.Findings, []finding.Finding{{Code: TooFewRuns, Value: 4, Limit: MinRuns}})
	}
}

func TestAllocations(t *testing.T) {
	lines := func(counts ...int) (text string) {
		for _, n := range counts {
			text += fmt.Sprintf("BenchmarkA 1 %d allocs/op\n", n)
		}
		return text
	}
	for _, c := range []struct {
		base, head string
		want       bool
	}{
		{lines(0), lines(1), true},
		{lines(1), lines(0), false},
		{lines(10_000, 10_000), lines(10_001, 10_001), true},
		{lines(0, 0, 3, 0, 0, 0, 0, 0), lines(3, 3, 3, 3, 3, 3, 3, 3), true},
		{lines(2240, 2241, 2240), lines(2241, 2242, 2241), false},
	} {
		got, err := compare(c.base, c.head, Options{AllocsOnly: true})
		assert.NilError(t, err)
		assert.Equal(t, got.Benchmarks[0].Allocs.Increased, c.want, "%s%s", c.base, c.head)
	}
}

// TestDetection simulates 50 runs whose times vary by 15%.
func TestDetection(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	runs := func(ns float64) (text string) {
		for range 50 {
			text += fmt.Sprintf("BenchmarkA 1 %f ns/op\n", ns*math.Exp(0.15*random.NormFloat64()))
		}
		return text
	}
	for i, want := range []Verdict{Faster, Unchanged, Slower} {
		ratio, hits := 75+25*i, 0
		for range 100 {
			c, err := compare(runs(100), runs(float64(ratio)), Options{Threshold: 0.1})
			assert.NilError(t, err)
			if c.Benchmarks[0].Time.Verdict == want {
				hits++
			}
		}
		assert.Assert(t, hits >= 98, "%d%% of the time is %s in %d of 100 comparisons", ratio, want, hits)
	}
}

func TestMemoryNoise(t *testing.T) {
	for _, c := range []struct {
		base, head    string
		allocs, bytes bool
	}{
		{"68483199 B/op 599106", "68527046 B/op 599239", false, false},
		{"68483199 B/op 599106", "68527046 B/op 611000", true, false},
		{"0 B/op 0", "1 B/op 1", true, false},
		{"32 B/op 2", "48 B/op 3", true, true},
		{"16 B/op 1", "24 B/op 1", false, true},
		{"16 B/op 1", "19 B/op 1", false, false},
		{"4096 B/op 1", "1024 B/op 1", false, false},
		{"0 B/op 0", "11 B/op 0", false, false},
		{"3 B/op 0", "900 B/op 0", false, true},
	} {
		for _, runs := range []int{1, 11} {
			file := func(memory string) string {
				// The first of several runs is disturbed.
				return strings.Repeat("BenchmarkA 1 5 ns/op 0 B/op 0 allocs/op\n", min(1, runs-1)) +
					strings.Repeat("BenchmarkA 1 5 ns/op "+memory+" allocs/op\n", runs)
			}
			got, err := compare(file(c.base), file(c.head), Options{AllocsOnly: runs == 1})
			assert.NilError(t, err)
			b := got.Benchmarks[0]
			assert.Check(t, b.Allocs.Increased == c.allocs && b.Bytes.Increased == c.bytes, "%v, %d runs", c, runs)
		}
	}
}

// The head takes twice the time, so it runs half as many iterations, and each gets twice the share of the setup.
func TestSetupIsNotAnAllocationRegression(t *testing.T) {
	runs := func(iterations, setupBytes, loopBytes int) (text string) {
		for i := range 10 {
			n := iterations + 2*i
			text += fmt.Sprintf("BenchmarkA %d %d B/op 0 allocs/op\n", n, setupBytes/n+loopBytes)
		}
		return text
	}
	for _, c := range []struct {
		name, base, head string
		increased        bool
	}{
		{"only the setup allocates", runs(320, 65536, 0), runs(160, 65536, 0), false},
		{"the loop starts to allocate too", runs(320, 65536, 0), runs(160, 65536, 100), true},
		{"only the loop allocates", runs(320, 0, 200), runs(160, 0, 300), true},
	} {
		got, err := compare(c.base, c.head, Options{AllocsOnly: true})
		assert.NilError(t, err)
		bytes := got.Benchmarks[0].Bytes
		assert.Check(t, bytes.Increased == c.increased && bytes.Inconclusive == !c.increased, c.name)
	}
}

// The base has no B/op, like a baseline that is written by hand.
func TestOtherCoreCount(t *testing.T) {
	for _, cores := range [][2]string{{"-4", "-16"}, {"", "-2"}, {"-2", ""}} {
		base := strings.Repeat("BenchmarkA/bytes=8-40"+cores[0]+" 1 599106 allocs/op\n", 2)
		head := strings.Repeat("BenchmarkA/bytes=8-40"+cores[1]+" 1 800 B/op 599239 allocs/op\n", 2)
		got, err := compare(base, head, Options{AllocsOnly: true})
		assert.NilError(t, err)
		assert.Check(t, !got.Benchmarks[0].Allocs.Increased && got.Benchmarks[0].Bytes == nil, cores)
	}
}

// The machine's speed varies fourfold, and two pairs are disturbed. The expected values are SciPy's, for the logarithms d
// of the ratios: exp(trim_mean(d, 0.2)), and ttest_ind(d, zeros(10), trim=0.2, equal_var=False).
func TestPairsAgreeWithSciPy(t *testing.T) {
	base := timed(100, 210, 150, 98, 400, 120, 305, 101, 180, 99)
	head := timed(126, 255, 199, 120, 310, 151, 390, 300, 221, 127)
	c, err := compare(base, head, Options{Threshold: 0.1, paired: true})
	assert.NilError(t, err)
	got := c.Benchmarks[0].Time
	assert.Equal(t, fmt.Sprintf("%.4f %.3e %s", got.Ratio, got.P, got.Verdict), "1.2552 6.693e-06 slower")
}

func timed(nanoseconds ...float64) (text string) {
	for _, ns := range nanoseconds {
		text += fmt.Sprintf("BenchmarkA 1 %f ns/op\n", ns)
	}
	return text
}

// The simulated machine changes its speed from pair to pair, and takes twice the time for one run in twenty.
func TestPairsDetectMoreOnABusyMachine(t *testing.T) {
	failures := func(slowdown float64, paired bool) (n int) {
		random := rand.New(rand.NewPCG(1, 2))
		run := func(ns float64) string {
			if random.IntN(20) == 0 {
				ns *= 2
			}
			return timed(ns * math.Exp(0.08*random.NormFloat64()))
		}
		for range 100 {
			var base, head string
			for range 30 {
				ns := 100 * math.Exp(0.3*random.NormFloat64())
				base += run(ns)
				head += run(slowdown * ns)
			}
			c, err := compare(base, head, Options{Threshold: 0.1, paired: paired})
			assert.NilError(t, err)
			if c.Benchmarks[0].Time.Verdict == Slower {
				n++
			}
		}
		return n
	}
	assert.Equal(t, failures(1, true), 0)
	paired, unpaired := failures(1.25, true), failures(1.25, false)
	assert.Assert(t, paired >= 98 && unpaired < 80, "of 100 slowdowns, pairs detect %d, and medians %d", paired, unpaired)
}

func TestFewRunsAreNotPaired(t *testing.T) {
	c, err := compare(timed(100, 108, 93, 104, 97), timed(131, 117, 133, 120, 125), Options{Threshold: 0.1, paired: true})
	assert.NilError(t, err)
	assert.Equal(t, c.Benchmarks[0].Time.Verdict, Slower)
}

func TestExactMetrics(t *testing.T) {
	const units = "Unit skew assume=exact better=lower\nUnit hits assume=exact better=higher\nUnit keys assume=exact\n" +
		"Unit noisy better=lower\n"
	// An exact metric needs no second run, and the options for times must not hide it.
	modes := []struct {
		Options
		measured string
		runs     int
	}{
		{Options{Threshold: 0.1}, "5 ns/op 0 allocs/op", 5},
		{Options{Threshold: 0.5}, "5 ns/op 0 allocs/op", 5},
		{Options{AllocsOnly: true}, "5 ns/op 0 allocs/op", 1},
		{Options{Threshold: 0.1}, "", 1},
	}
	for _, c := range []struct{ base, head, want string }{
		{"2 skew 10 hits", "2.3 skew 8 hits", "[{hits 10 8 true} {skew 2 2.3 true}]"},
		{"2 skew 10 hits", "2.08 skew 20 hits", "[{hits 10 20 false} {skew 2 2.08 false}]"},
		{"1 skew", "1.09 skew", "[{skew 1 1.09 true}]"}, // One of 12 partitions gets no record.
		{"0 skew", "0.01 skew", "[{skew 0 0.01 true}]"},
		{"1 keys 1 noisy 1 hits", "9 keys 9 noisy 9 skew 1 hits", "[{hits 1 1 false}]"},
	} {
		for _, mode := range modes {
			file := func(values string) string {
				return units + strings.Repeat("BenchmarkA 1 "+mode.measured+" "+values+"\n", mode.runs)
			}
			got, err := compare(file(c.base), file(c.head), mode.Options)
			assert.NilError(t, err)
			assert.Equal(t, fmt.Sprint(got.Benchmarks[0].Exact), c.want, "%+v", mode)
			assert.Equal(t, len(got.Findings), 0, "%+v", mode)
		}
	}
}

func TestAnExactMetricCannotBreakUnnoticed(t *testing.T) {
	file := func(values string) string {
		return "Unit skew assume=exact better=lower\nUnit lag assume=exact better=lower\nBenchmarkA 1 2 lag " + values + "\n"
	}
	_, err := compare(file("1.1 skew"), file("NaN skew"), Options{})
	assert.ErrorContains(t, err, "head.txt reports NaN skew")
	c, err := compare(file("1.1 skew"), file("9 renamed"), Options{})
	assert.NilError(t, err)
	assert.Equal(t, view(&report{Comparison: c}).Findings[0].Text,
		`Benchmark "A" reports no skew, so that was not compared. Check that it was removed or renamed on purpose.`)
}

// The first benchmark lacks b.ResetTimer, and the second fills a map.
func TestSingleRunsDoNotFailOnTheirIterations(t *testing.T) {
	c, err := compare("BenchmarkA 43 5 ns/op 800 B/op 2335 allocs/op\nBenchmarkB 900000 5 ns/op 74 B/op 1 allocs/op\n",
		"BenchmarkA 36 5 ns/op 950 B/op 2789 allocs/op\nBenchmarkB 950000 5 ns/op 119 B/op 1 allocs/op\n", Options{})
	assert.NilError(t, err)
	assert.Check(t, c.Benchmarks[0].outcome() == suspected && c.Benchmarks[1].outcome() == suspected, "%+v", c.Benchmarks)
}

// The bound of a workload has no time, but -benchmem gives it allocations.
func TestABoundNeedsNoTime(t *testing.T) {
	const output = "Unit utilisation assume=exact better=lower\nBenchmarkA/strategy=bound 1 1.5 utilisation 0 B/op 0 allocs/op\n"
	results, err := readResults(strings.NewReader(output), "the output")
	assert.NilError(t, err)
	c, err := compareResults(results, results, Options{})
	assert.NilError(t, err)
	assert.Equal(t, len(c.Findings), 0)
}
