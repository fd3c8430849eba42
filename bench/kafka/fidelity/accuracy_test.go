package fidelity

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/units"
)

// A miss is a figure outside its tolerance. The test fails if a miss is not listed, or if a listed one disappears.
type miss struct{ name, metric, cause string }

var knownMisses = []miss{
	{"eviction", "lagMax", "The size of the last batch before the eviction varies more than the model predicts."},
	{"eviction", "duplicateRecords", "The evicted member's last batch is repeated, and its size varies."},
	{"join-kip-848", "committedLagMax", "The recorded run is 2% above the simulated range. The cause is not known."},
	{"noisy-tenant", "tenantP99MaxSeconds", "The recorded run fell behind its schedule. The cause is not known."},
	{"share-group-backlog", "reorderedShare", "The recorded run is below the simulated range. The cause is not known."},
}

// A metric agrees if the simulation is within the larger of two tolerances of the measured median.
type metric struct {
	name, label        string
	relative, absolute float64
	format             func(float64) string
}

var compared = []metric{
	{"latencyP99Seconds", "p99 latency", 0.1, 0.025, seconds},
	{"tenantP99MaxSeconds", "worst tenant p99", 0.1, 0.025, seconds},
	{"lagMax", "max lag", 0.1, 15, count},
	{"committedLagMax", "committed lag", 0.1, 15, count},
	{"reorderedShare", "reordered", 0, 0.01, units.FormatPercent},
	{"duplicateRecords", "duplicates", 0, 0, count},
	{"lostRecords", "lost", 0, 0, count},
}

func count(x float64) string { return units.FormatCount(int64(math.Round(x))) }

// seconds keeps three digits, because two cannot show an error of 10%.
func seconds(x float64) string {
	if x < 0.9995 {
		return fmt.Sprintf("%.0f ms", x*1000)
	}
	return fmt.Sprintf("%#.3g s", x)
}

// A span is a value with its minimum and maximum.
type span struct{ value, low, high float64 }

func (m metric) agrees(simulated span, measured float64) bool {
	return simulated.low <= measured && measured <= simulated.high ||
		math.Abs(simulated.value-measured) <= max(m.relative*measured, m.absolute)
}

func (m metric) text(s span) string {
	if m.format(s.low) == m.format(s.high) {
		return m.format(s.value)
	}
	return fmt.Sprintf("%s (%s–%s)", m.format(s.value), m.format(s.low), m.format(s.high))
}

func (m metric) simulated(r *bench.Result) (s span, ok bool) {
	value := r.Value(m.name)
	if value == nil {
		return span{}, false
	}
	if interval, ok := r.Intervals[m.name]; ok {
		return span{*value, interval[0], interval[1]}, true
	}
	return span{*value, *value, *value}, true
}

func (m metric) measured(runs []figures) (s span, ok bool) {
	var values []float64
	for _, f := range runs {
		if value, ok := f[m.name]; ok {
			values = append(values, value)
		}
	}
	n := len(values)
	if n == 0 {
		return span{}, false
	}
	slices.Sort(values)
	return span{(values[(n-1)/2] + values[n/2]) / 2, values[0], values[n-1]}, true
}

func TestAccuracy(t *testing.T) {
	cases, measurements := readCases(t), readMeasurements(t)
	var table, descriptions, causes strings.Builder
	var total, missed int
	unseen := slices.Clone(knownMisses)
	for _, c := range cases {
		recorded := measurements[c.Name]
		delete(measurements, c.Name)
		if recorded.Digest != c.digest(t) {
			t.Errorf("%s is new or has changed; run make fidelity CASES='^%[1]s$'", c.Name)
			continue
		}
		results, err := bench.Run(t.Context(), c.Scenario, bench.RunOptions{SkipVictims: true})
		assert.NilError(t, err)
		fmt.Fprintf(&descriptions, "| [%s](testdata/%[1]s.yaml) | %s | %d |\n", c.Name, c.Question, len(recorded.Runs))
		label := c.Name
		for _, m := range compared {
			measured, ok := m.measured(recorded.Runs)
			if !ok {
				continue
			}
			simulated, ok := m.simulated(results[0])
			if !ok {
				t.Errorf("%s: the simulation does not give %s", c.Name, m.name)
				continue
			}
			if simulated == (span{}) && measured == (span{}) {
				continue
			}
			total++
			verdict := "yes"
			if !m.agrees(simulated, measured.value) {
				missed, verdict = missed+1, "**no**"
				i := slices.IndexFunc(unseen, func(k miss) bool { return k.name == c.Name && k.metric == m.name })
				if i >= 0 {
					fmt.Fprintf(&causes, "- **%s, %s.** %s\n", c.Name, m.label, unseen[i].cause)
					unseen = slices.Delete(unseen, i, i+1)
				} else {
					t.Errorf("%s: %s is simulated as %s, but measured as %s; fix the model or add it to knownMisses",
						c.Name, m.name, m.text(simulated), m.text(measured))
				}
			}
			fmt.Fprintf(&table, "| %s | %s | %s | %s | %s |\n",
				label, m.label, m.text(simulated), m.text(measured), verdict)
			label = ""
		}
	}
	for _, k := range unseen {
		t.Errorf("%s: %s is not a miss; remove it from knownMisses", k.name, k.metric)
	}
	for name := range measurements {
		t.Errorf("%s has no scenario; remove it from %s", name, measuredFile)
	}
	if missed == 0 {
		causes.WriteString("There are none.\n")
	}
	page := fmt.Sprintf(readme, total-missed, total, len(cases), &table, &causes, &descriptions)
	golden.Assert(t, page, "../README.md")
}

const readme = `# Accuracy of the simulator

<!-- Generated by accuracy_test.go. Do not edit. -->

The simulation agrees with Java clients on Apache Kafka 4.4.0 in %d of %d figures from %d cases.

A measured figure is the median of the runs, with their minimum and maximum. A simulated figure has a range if timing
decides the outcome. They agree if the median is inside that range or within the tolerance. The tolerance is 10%% or
25 ms for latency, 10%% or 15 records for lag, and one percentage point for the reordered share. Duplicates and lost
records have no tolerance. Figures that are always zero on both sides are neither shown nor counted.

| case | metric | simulated | measured | agrees |
|---|---|--:|--:|---|
%s
## Misses

%s
## Cases

| case | description | runs |
|---|---|--:|
%s
## Method

` + "`make fidelity`" + ` measures all cases in about 20 minutes and writes this page.
It needs JDK 17, Maven and an idle machine.
` + "`make test`" + ` compares the simulator with the [recorded runs](testdata/measured.json).

[Runner.java](testdata/Runner.java) uses one producer, and one thread per member with a poll loop and auto-commit.
Clients have default settings unless the scenario changes them. Processing is a sleep. Values have 100 bytes unless
the scenario gives sizes. Brokers and clients share one machine, so there is no network delay. The traffic starts at a
random time after the group is stable. A run is repeated if the producer or the processing falls behind its schedule.

The simulator's own collectors compute latency, max lag and the reordered share from the measured times. Committed lag
is the peak of the log end offset minus the committed offset, on the worst partition. A lost record is one that the
broker acknowledged and that the group skipped.
`
